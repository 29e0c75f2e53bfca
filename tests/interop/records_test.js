// A seeded property: awkward records go in through each path, come out through each, and are loaded again. Their keys,
// values, tombstones, headers, partitions and order stay the same. CAIRN_RECORDS_SEED selects other records.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";

import grpc from "@grpc/grpc-js";
import loader from "@grpc/proto-loader";
import kafkajs from "kafkajs";

import { openPage } from "./browser.js";
import { scratchPath, startNode } from "./cairn_nodes.js";
import { run, until } from "./serf_agents.js";

const kSeed = Number(process.env.CAIRN_RECORDS_SEED ?? 1);
const kPartitions = 3;
const kRandomRecords = 8; // with the fixed ones, they fit on one page of the console
const kTexts = [
  "a",
  " a ",
  "null",
  "Müller 🙂",
  '{"tenant":"a","id":1}',
  '"\\',
  "=1+1",
  "\ufeffmark",
  "\x1b[31m",
  "a\tb",
];
// The console's form cannot express these.
const kOtherBytes = ["", "line\r\n", "\0", Buffer.from([0xff, 0xfe, 0]), Buffer.from([0xed, 0xa0, 0x80])];

let node;
let page;
let log;
let kafka;
let producer;

const cairn = (...words) => run(process.env.PROGRAM, [...words, "--addr", node.rpc], { maxBuffer: 1 << 26 });
const bytesOf = (text, encoding) => (text == null ? null : Buffer.from(text, encoding));
const base64 = (bytes) => bytes?.toString("base64") ?? null;

async function post(method, request) {
  const response = await fetch(`http://${node.rpc}/${method}`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(request),
  });
  const answer = await response.json();
  assert.ok(response.ok, answer.message);
  return answer;
}

// KafkaJS has the partitioner of the Java client.
const partitionOf = (key) =>
  kafkajs.Partitioners.DefaultPartitioner()({
    topic: "",
    partitionMetadata: Array.from({ length: kPartitions }, (_, partitionId) => ({ partitionId, leader: 1 })),
    message: { key },
  });

// A record has `partition`, and `key`, `value` and `header` as bytes or null. Only with `isPlaced` does its writer name
// the partition.
function makeRecords(seed, { onlyText }) {
  let state = seed;
  const below = (limit) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * limit);
  };
  const choices = onlyText ? kTexts : [...kTexts, ...kOtherBytes];
  const pick = () => Buffer.from(choices[below(choices.length)]);
  const make = (key, value, isPlaced) => ({
    key,
    value,
    header: below(3) === 0 ? (onlyText ? Buffer.from("ü=x") : pick()) : null,
    isPlaced,
    partition: isPlaced ? below(kPartitions) : partitionOf(key),
  });

  const key = pick();
  const records = [pick(), null, Buffer.alloc(0), null].map((value) => make(key, value, false));
  records.push(make(null, pick(), true));
  for (let i = 0; i < kRandomRecords; ++i) records.push(make(pick(), below(4) === 0 ? null : pick(), below(4) === 0));
  return records;
}

// The order within each partition is kept.
const comparable = (records) =>
  records
    .map(({ partition, key, value, header }) => [partition, base64(key), base64(value), base64(header)])
    .sort(([a], [b]) => a - b);

const partitions = [...Array(kPartitions).keys()];
const jsonLines = (text) =>
  text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
const fieldOf = (object, name) => bytesOf(object?.[`${name}_base64`], "base64") ?? bytesOf(object?.[name]);
const fromLine = (line) => ({
  partition: line.partition,
  key: fieldOf(line, "key"),
  value: fieldOf(line, "value"),
  header: fieldOf(line.headers?.[0], "value"),
});
const fromMessage = (partition, record, encoding) => ({
  partition,
  key: bytesOf(record.key, encoding),
  value: record.tombstone ? null : bytesOf(record.value ?? "", encoding),
  header: bytesOf(record.headers?.[0]?.value, encoding),
});

async function loadLines(topic, text, ...flags) {
  writeFileSync(scratchPath("lines"), text);
  return cairn("produce", topic, "--jsonl", "--file", scratchPath("lines"), ...flags);
}

async function openRecords(topic, count) {
  await page.goto(`http://${node.rpc}/#topic/${topic}/records`);
  await page
    .locator("#records-range")
    .getByText(count ? `${count} records of ${topic},` : "No records")
    .waitFor();
}

async function save() {
  const [file] = await Promise.all([page.waitForEvent("download"), page.click("#download")]);
  return readFileSync(await file.path(), "utf8");
}

const writers = {
  async kafka(topic, { key, value, header, partition, isPlaced }) {
    const message = { key, value, ...(header && { headers: { h: header } }), ...(isPlaced && { partition }) };
    await producer.send({ topic, messages: [message] });
  },
  async grpc(topic, { key, value, header, partition, isPlaced }) {
    const record = { key, value, tombstone: value === null, headers: header ? [{ name: "h", value: header }] : [] };
    const response = await log.produce({ topic, partition: isPlaced ? partition : -1, record });
    assert.equal(response.partition, partition);
  },
  async http(topic, { key, value, header, partition, isPlaced }) {
    const record = {
      key: base64(key),
      value: base64(value),
      headers: header && [{ name: "h", value: base64(header) }],
    };
    if (value?.length === 0) delete record.value;
    const response = await post("log.v1.Log/Produce", { topic, partition: isPlaced ? partition : -1, record });
    assert.equal(response.partition, partition);
  },
  async cli(topic, { key, value, header, partition, isPlaced }) {
    const headers = header && [{ name: "h", value_base64: base64(header) }];
    const line = JSON.stringify({ key_base64: base64(key), value_base64: base64(value), headers });
    await loadLines(topic, line, ...(isPlaced ? ["--partition", String(partition)] : []));
  },
  async console(topic, { key, value, header, partition, isPlaced }) {
    await page.locator("#topic-actions").getByText("Produce…").click();
    const dialog = page.getByRole("dialog");
    await dialog.locator("[name=key]").fill(key?.toString() ?? "");
    if (value === null) await dialog.getByLabel("Tombstone").check();
    else await dialog.locator("[name=value]").fill(value.toString());
    if (header) await dialog.locator("[name=headers]").fill(`h=${header}`);
    if (isPlaced) await dialog.locator("[name=partition]").fill(String(partition));
    if (value === null) {
      assert.match(await dialog.locator("code").innerText(), /"value":null.* --jsonl( --partition \d)?$/);
      await page.shot("produce-tombstone");
    }
    await dialog.getByRole("button", { name: "Produce", exact: true }).click();
    await dialog.waitFor({ state: "detached" });
  },
};

// Each returns the records, and a function that loads its own output into another topic.
const readers = {
  async kafka(topic, count) {
    const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 50 });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    const records = [];
    await consumer.run({
      eachMessage: async ({ partition, message: { key, value, headers } }) =>
        records.push({ partition, key, value, header: headers.h ?? null, isPlaced: true }),
    });
    await until("Kafka's consumer has all records", () => records.length >= count);
    await consumer.disconnect();
    const load = async (copy) => {
      for (const record of records) await writers.kafka(copy, record);
    };
    return { records, load };
  },
  grpc: (topic) => readByCalls(topic, log.consume, log.produce),
  http: (topic) =>
    readByCalls(
      topic,
      (request) => post("log.v1.Log/Consume", request),
      (request) => post("log.v1.Log/Produce", request),
      "base64",
    ),
  cli: async (topic) => readLines((await cairn("consume", topic, "--format", "json")).stdout),
  async console(topic, count) {
    await openRecords(topic, count);
    return readLines(await save());
  },
};

const readLines = (text) => ({
  records: jsonLines(text).map(fromLine),
  load: (copy) => loadLines(copy, text, "--keep-partitions"),
});

async function readByCalls(topic, consume, produce, encoding) {
  const read = [];
  for (const partition of partitions) {
    const { records = [] } = await consume({ topic, partition, maxRecords: 1000 });
    if (records.length > 0) read.push({ partition, records });
  }
  return {
    records: read.flatMap(({ partition, records }) => records.map((one) => fromMessage(partition, one, encoding))),
    load: (copy) => Promise.all(read.map((request) => produce({ topic: copy, ...request }))),
  };
}

before(async () => {
  node = await startNode("stone", ["--bootstrap", "--group-initial-delay-ms", "0"]);
  await until("it serves", async () => (await node.ask("cluster", "why"))?.waits.length === 0, node.lines);
  page = await openPage(`http://${node.rpc}/`);

  const { Log } = grpc.loadPackageDefinition(loader.loadSync(join(process.env.API, "log/v1/log.proto"))).log.v1;
  const client = new Log(node.rpc, grpc.credentials.createInsecure());
  log = { client, produce: promisify(client.Produce).bind(client), consume: promisify(client.Consume).bind(client) };

  kafka = new kafkajs.Kafka({ brokers: [node.rpc], logLevel: kafkajs.logLevel.NOTHING });
  producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
});

after(async () => {
  log?.client.close();
  await producer?.disconnect();
});

for (const [number, writer] of Object.keys(writers).entries()) {
  test(`records written by ${writer} are the same on every path, and in every copy (seed ${kSeed})`, async () => {
    const records = makeRecords(kSeed * 10 + number, { onlyText: writer === "console" });
    const copies = Object.keys(readers).map((reader) => `${writer}-copied-by-${reader}`);
    await cairn("topic", "create", writer, ...copies, "--partitions", String(kPartitions));
    if (writer === "console") await openRecords(writer, 0);
    for (const record of records) await writers[writer](writer, record);

    for (const [reader, read] of Object.entries(readers)) {
      const output = await read(writer, records.length);
      assert.deepEqual(comparable(output.records), comparable(records), `read by ${reader}`);
      const copy = `${writer}-copied-by-${reader}`;
      await output.load(copy);
      assert.deepEqual(comparable((await readers.grpc(copy)).records), comparable(records), `copied by ${reader}`);
    }
  });
}

test("an export includes records that are too large for a page", async () => {
  await cairn("topic", "create", "large", "--max-record-bytes", "3MB");
  const headers = Array.from({ length: 300 }, (_, i) => ({ name: `h${i}`, value: i % 2 ? "ü" : null }));
  const lines = [
    { key: "text", value: `\ufeff${"ü".repeat(600_000)}` },
    { key: "bytes", value_base64: Buffer.alloc(1_200_000, 0xff).toString("base64") },
    { key: "headers", value: null, headers },
    { key: "small", value: "" },
  ];
  await loadLines("large", lines.map((line) => JSON.stringify(line)).join("\n"));
  await openRecords("large", lines.length);
  const stored = (line) => ({
    key: line.key,
    value: line.value,
    value_base64: line.value_base64,
    headers: line.headers,
  });
  assert.ok(JSON.stringify(jsonLines(await save()).map(stored)) === JSON.stringify(lines));

  await cairn("topic", "delete-records", "large", "--before", "1");
  assert.deepEqual(
    jsonLines(await save()).map(({ key }) => key),
    ["bytes", "headers", "small"],
  );
  await page.locator("#records-error").getByText("The file lacks 1 record: partition 0, offset 0").waitFor();
  await page.shot("export-incomplete");
});

test("following a topic includes the partitions that are added meanwhile", async () => {
  await cairn("topic", "create", "growing");
  await page.goto(`http://${node.rpc}/#topic/growing/records`);
  await page.getByRole("button", { name: "Follow" }).click();
  await page.getByText("Following growing").waitFor();
  await cairn("topic", "alter", "growing", "--partitions", "2");
  writeFileSync(scratchPath("added.txt"), "in the added partition\n");
  await cairn("produce", "growing", "--partition", "1", "--file", scratchPath("added.txt"));
  await page.getByText("in the added partition").waitFor();
  await page.getByRole("button", { name: "Follow", pressed: true }).click();
});

test("a search finds and marks text that JSON has escaped", async () => {
  await cairn("topic", "create", "escaped");
  const values = ['{"name":"M\\u00fcller"}', '{"url":"https:\\/\\/example.org\\/a"}', '{"name":"Muller"}'];
  await loadLines("escaped", values.map((value) => JSON.stringify({ value })).join("\n"));
  await openRecords("escaped", values.length);
  for (const [text, written] of [
    ["https://example.org/a", "https:\\/\\/example.org\\/a"],
    ["MÜLLER", "M\\u00fcller"],
  ]) {
    await page.locator('[name="text"]').fill(text);
    await page.getByRole("button", { name: "Search", exact: true }).click();
    await page.locator("#record-rows mark").getByText(written).waitFor();
    await page.getByText("1 record found in all").waitFor();
  }
  await page.shot("search-escaped");
});

test("a reset shows the old offset, and rejects an offset outside the log", async () => {
  await cairn("consume", "escaped", "--group", "billing", "--count", "1");
  await page.view("Groups");
  await page.locator("#group-rows").getByRole("link", { name: "billing" }).click();
  await page.getByRole("button", { name: "Reset offsets…" }).click();
  const dialog = page.getByRole("dialog");
  await dialog.locator("[name=to]").selectOption("offset");
  await dialog.locator("[name=partition]").fill("0");
  await dialog.locator("[name=offset]").fill("2");
  await dialog.getByText("will resume at offset 2. It is at 1 now.").waitFor();
  await dialog.locator("[name=offset]").fill("50");
  await dialog.getByText("Offset 50 is beyond the end of partition 0, which is 3.").waitFor();
  await page.shot("reset-outside");

  await dialog.locator("[name=offset]").fill("1795341600000");
  await dialog.getByRole("button", { name: "Reset", exact: true }).click();
  await dialog.getByRole("alert").getByText("For a Unix time").waitFor();
  assert.equal((await node.ask("group", "describe", "billing")).partitions[0].committed, 1);
});
