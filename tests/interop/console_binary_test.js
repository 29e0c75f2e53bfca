// Binary records, written by the libraries that programs use, are shown, found, saved and printed as JSON.
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";

import { encode as encodeMessagePack } from "@msgpack/msgpack";
import avro from "avsc";
import { encode as encodeCbor } from "cborg";
import protobuf from "protobufjs";

import { openPage } from "./browser.js";
import { scratchPath, startNode } from "./cairn_nodes.js";
import { run, until } from "./serf_agents.js";

const kCairn = process.env.PROGRAM;
const kProto = `syntax = "proto3";
package shop;
message Customer { string name = 1; int64 number = 2; }
message Order { int64 id = 1; Customer customer = 2; repeated string skus = 3; }
`;
const kAvro = {
  type: "record",
  name: "Order",
  fields: [
    { name: "id", type: "long" },
    {
      name: "customer",
      type: {
        type: "record",
        name: "Customer",
        fields: [
          { name: "name", type: "string" },
          { name: "number", type: "long" },
        ],
      },
    },
    { name: "skus", type: { type: "array", items: "string" } },
  ],
};
const order = (id) => ({
  id,
  customer: { name: `customer-${id}`, number: 9007199254740000 + id },
  skus: ["A-1", "Zürich"],
});

const schemas = scratchPath("schemas");
let node;
let page;

const withId = (number, bytes) => Buffer.concat([Buffer.from([0, 0, 0, 0, number]), bytes]);

before(async () => {
  mkdirSync(schemas);
  writeFileSync(scratchPath("shop.proto"), kProto);
  await run("protoc", [
    `--proto_path=${scratchPath(".")}`,
    "--include_imports",
    `--descriptor_set_out=${schemas}/by-protobuf.desc`,
    scratchPath("shop.proto"),
  ]);
  writeFileSync(`${schemas}/by-protobuf.message`, "shop.Order");
  writeFileSync(`${schemas}/by-avro.avsc`, JSON.stringify(kAvro));
  writeFileSync(`${schemas}/by-cbor.cbor`, "");
  writeFileSync(`${schemas}/by-msgpack.msgpack`, "");
  node = await startNode("stone", ["--bootstrap", "--record-schemas", schemas]);
  await until("it serves", async () => (await node.ask("cluster", "why"))?.waits.length === 0, node.lines);

  const message = protobuf.parse(kProto, { keepCase: true }).root.lookupType("shop.Order");
  const type = avro.Type.forSchema(kAvro);
  const encoders = {
    "by-protobuf": (one) => Buffer.from(message.encode(message.fromObject(one)).finish()),
    "by-avro": (one) => type.toBuffer(one),
    "by-cbor": (one) => Buffer.from(encodeCbor(one)),
    "by-msgpack": (one) => Buffer.from(encodeMessagePack(one)),
  };
  for (const [topic, encode] of Object.entries(encoders)) {
    await run(kCairn, ["topic", "create", topic, "--addr", node.rpc]);
    const values = [encode(order(1)), encode(order(2)), encode(order(3)).subarray(0, 9)];
    if (topic === "by-avro") values.push(withId(7, encode(order(4))));
    // the second message of the file
    if (topic === "by-protobuf") values.push(withId(7, Buffer.concat([Buffer.from([2, 2]), encode(order(4))])));
    const file = scratchPath("records.jsonl");
    writeFileSync(
      file,
      values.map((value) => JSON.stringify({ value_base64: value.toString("base64") }) + "\n").join(""),
    );
    await run(kCairn, ["produce", topic, "--addr", node.rpc, "--jsonl", "--file", file]);
  }
  page = await openPage(`http://${node.rpc}/#records`);
});

after(() => node?.child.kill("SIGKILL"));

const row = (number) => page.locator("#record-rows > tr:not(.detail)").nth(number);

for (const topic of ["by-protobuf", "by-avro", "by-cbor", "by-msgpack"]) {
  test(`${topic.slice(3)}: shown, found by a field, saved and printed`, async () => {
    await page.getByRole("combobox", { name: "Topic" }).fill(topic);
    await page.getByLabel("Match").selectOption("anywhere");
    await page.locator('[name="text"]').fill("");
    await page.getByLabel("Order").selectOption("oldest");
    await page.getByRole("button", { name: "Search", exact: true }).click();
    await row(0).getByText(`"customer-1"`).waitFor();
    await page.getByRole("button", { name: /^0:/ }).click();
    const shown = await page.locator("#record-rows pre").innerText();
    assert.match(shown, /"number": "?9007199254740001"?/, "with all its digits");
    assert.deepEqual(JSON.parse(shown).skus, ["A-1", "Zürich"]);
    await page.getByText("decoded with its schema").waitFor();
    // One that was cut off is shown as bytes, with the reason.
    assert.match(await row(2).innerText(), /\s[0-9a-f]{2} [0-9a-f]{2} /);
    await page.getByRole("button", { name: /^2:/ }).click();
    await page.getByText(/not text: it (ends too early|is not a valid shop.Order message)/).waitFor();
    await page.shot(topic);

    await page.locator('[name="text"]').fill("customer-2");
    await page.getByLabel("Match").selectOption("field");
    await page.locator('input[name="field"]').fill("customer.name");
    await page.getByRole("button", { name: "Search", exact: true }).click();
    await page.locator("#records-range", { hasText: /^1 record found in \d.*incomplete/ }).waitFor();
    await page.getByText("the record at offset 2 cannot be searched").waitFor();
    const [saved] = await Promise.all([
      page.waitForEvent("download"),
      page.getByRole("button", { name: "Save" }).click(),
    ]);
    const record = JSON.parse(readFileSync(await saved.path(), "utf8"));
    assert.equal(JSON.parse(record.value_json).customer.name, "customer-2");
    assert.ok(record.value_base64 ?? record.value, "with its bytes");

    const options = ["--addr", node.rpc, "--record-schemas", schemas];
    const search = ["consume", topic, ...options, "--field", "customer.name", "--find", "customer-2"];
    await assert.rejects(run(kCairn, search), /cannot search the record at offset 2/);
    const { stdout } = await run(kCairn, [...search, "--allow-undecoded"]);
    assert.equal(JSON.parse(stdout).customer.name, "customer-2");
  });
}

test("a schema registry's number before a record is no obstacle", async () => {
  for (const topic of ["by-avro", "by-protobuf"]) {
    const { stdout } = await run(kCairn, [
      "consume",
      topic,
      "--addr",
      node.rpc,
      "--record-schemas",
      schemas,
      "--from",
      "3",
      "--format",
      "json",
    ]);
    const record = JSON.parse(stdout);
    assert.equal(JSON.parse(record.value_json).customer.name, "customer-4");
    assert.match(record.value_note, /registry schema 7/);
  }
  assert.deepEqual(page.faults, []);
});
