// Makes the calls of a plan with grpc-js at its default settings; ../README.md has the formats.
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import grpc from "@grpc/grpc-js";
import loader from "@grpc/proto-loader";

const [address, planFile, workers, stopFile] = process.argv.slice(2);
const api = grpc.loadPackageDefinition(
  loader.loadSync("log/v1/log.proto", { includeDirs: [process.env.API], longs: Number, defaults: true }),
);
const log = new api.log.v1.Log(address, grpc.credentials.createInsecure());
const kOk = { code: 0, details: "", metadata: new grpc.Metadata() };

function requestOf(call, index) {
  const record = { key: Buffer.from(`${call.id}:${index}`), value: Buffer.alloc(call.bytes) };
  return {
    topic: call.topic,
    partition: call.partition,
    record,
    ...(index === call.bad && { expectedOffset: 2 ** 50 }),
  };
}

function cancelLater(call, cancel) {
  if (call.cancelMs >= 0) setTimeout(cancel, call.cancelMs).unref();
}

// The status can arrive while responses are still buffered, so this also waits for their end.
async function statusOf(stream) {
  stream.on("error", () => {});
  const [status] = await Promise.all(["status", "end"].map((event) => new Promise((done) => stream.once(event, done))));
  return status;
}

async function unary(call, options, see) {
  for (let index = 0; index < call.count; ++index) {
    const [error, response] = await new Promise((resolve) => {
      const running = log.Produce(requestOf(call, index), options, (...result) => resolve(result));
      cancelLater(call, () => running.cancel());
    });
    if (error) return error;
    see(`${response.offset} ${call.id}:${index} ${call.bytes}`);
  }
  return kOk;
}

async function write(call, options, see) {
  const stream = log.ProduceStream(options);
  const ended = statusOf(stream);
  cancelLater(call, () => stream.cancel());
  let answered = 0;
  stream.on("data", (response) => see(`${response.offset} ${call.id}:${answered++} ${call.bytes}`)).pause();
  setTimeout(() => stream.resume(), call.pauseMs);

  for (let index = 0; index < call.count; ++index) {
    if (stream.write(requestOf(call, index))) continue;
    if (await Promise.race([new Promise((resolve) => stream.once("drain", resolve)), ended])) break;
  }
  await sleep(call.pauseMs / 2);
  stream.end();
  return ended;
}

async function read(call, options, see) {
  const stream = log.ConsumeStream({ topic: call.topic, partition: call.partition, stopAtEnd: true }, options);
  const ended = statusOf(stream);
  cancelLater(call, () => stream.cancel());
  await sleep(call.pauseMs);

  let left = call.count;
  stream.on("data", ({ record }) => {
    if (left === 0) return;
    see(`${record.offset} ${record.key} ${record.value.length}`);
    if (--left === 0) stream.cancel();
  });
  const status = await ended;
  return left === 0 ? kOk : status;
}

async function run(line) {
  const [kind, id, topic, ...numbers] = line.split(" ");
  const [partition, count, bytes, bad, pauseMs, cancelMs, deadlineMs] = numbers.map(Number);
  const call = { id, topic, partition, count, bytes, bad, pauseMs, cancelMs };
  const digest = createHash("sha256");
  let seen = 0;

  const status = await { unary, write, read }[kind](call, { deadline: Date.now() + deadlineMs }, (record) => {
    digest.update(`${record}\n`);
    ++seen;
  });
  const details = status.metadata.get("grpc-status-details-bin")[0]?.toString("hex") ?? "";
  console.log(
    `call ${id} ${seen} ${digest.digest("hex")} ${status.code} x${details} ${JSON.stringify(status.details)}`,
  );
  if (status.code !== 0) await sleep(50);
}

const plan = readFileSync(planFile, "utf8").trimEnd().split("\n").reverse();
await Promise.all(
  Array.from({ length: Number(workers) }, async () => {
    while (plan.length > 0 && !existsSync(stopFile)) await run(plan.pop());
  }),
);
log.close();
