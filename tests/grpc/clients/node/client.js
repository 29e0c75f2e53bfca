// grpc-js; ../README.md says what it does. API names the folder of the .proto files.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

import grpc from "@grpc/grpc-js";
import loader from "@grpc/proto-loader";

const [address, topic, certificates] = process.argv.slice(2);
// grpc-js sends the host as the TLS server name, and Node.js rejects an IP address there.
const target = certificates ? address.replace("127.0.0.1", "localhost") : address;
const kLimitMs = 60_000;
const files = ["log/v1/log.proto", "grpc/health/v1/health.proto", "cairn/status/details.proto"];
const api = grpc.loadPackageDefinition(
  loader.loadSync(files, {
    includeDirs: [process.env.API],
    longs: Number,
    enums: String,
    defaults: true,
  }),
);

function credentials() {
  if (!certificates) return grpc.credentials.createInsecure();
  const [ca, key, certificate] = ["ca", "client-key", "client"].map((name) =>
    readFileSync(join(certificates, `${name}.pem`)),
  );
  return grpc.credentials.createSsl(ca, key, certificate);
}

const limit = (ms = kLimitMs) => ({ deadline: Date.now() + ms });

// Calls a unary method.
const call = (client, method, request) =>
  new Promise((resolve, reject) =>
    client[method](request, limit(), (error, response) => (error ? reject(error) : resolve(response))),
  );

// The error that a call ends with.
const failure = (promise) =>
  promise.then(
    () => {
      throw new Error("a call that had to fail did not");
    },
    (error) => error,
  );

const nameOf = ({ code }) => grpc.status[code];

function reason({ metadata }) {
  const [bytes] = metadata.get("grpc-status-details-bin");
  const { Status, ErrorInfo } = api.cairn.status;
  const { details } = Status.deserialize(bytes);
  const info = details.find(({ type_url }) => type_url.endsWith("/google.rpc.ErrorInfo"));
  return ErrorInfo.deserialize(info.value).reason;
}

const request = (to, text) => ({ topic: to, record: { value: Buffer.from(text) } });

// The size of a value that was written and read again, if it is the same.
async function thereAndBack(client, value) {
  const { offset } = await call(client, "Produce", request("large", value));
  const { record } = await call(client, "Consume", { topic: "large", offset });
  return record.value.equals(Buffer.from(value)) ? record.value.length : undefined;
}

const log = new api.log.v1.Log(target, credentials());
const seen = { client: `grpc-js ${createRequire(import.meta.url)("@grpc/grpc-js/package.json").version}` };

seen.produce = (await call(log, "Produce", request(topic, "value 0"))).offset;

const producing = log.ProduceStream(limit());
const sent = (async () => {
  for (let i = 1; i <= 1000; ++i) {
    if (!producing.write(request(topic, `value ${i}`))) await once(producing, "drain");
  }
  producing.end();
})();
let next = 1;
for await (const { offset } of producing) next += offset === next;
await sent;
seen.produce_stream = next - 1;

const stream = log.ConsumeStream({ topic }, limit());
const records = stream[Symbol.asyncIterator]();
const read = async () => (await records.next()).value.record.value.toString();
seen.consume_stream = 0;
for (let i = 0; i <= 1000; ++i) seen.consume_stream += (await read()) === `value ${i}`;
await call(log, "Produce", request(topic, "value 1001"));
seen.follow = await read();
stream.cancel();
seen.cancel = nameOf(await failure(records.next()));

const beyond = await failure(call(log, "Consume", { topic, offset: 5000 }));
seen.beyond_the_end = nameOf(beyond);
seen.reason = reason(beyond);

const same = (bytes) => bytes;
seen.unknown_method = nameOf(
  await failure(
    new Promise((resolve, reject) =>
      log.makeUnaryRequest("/log.v1.Log/Unknown", same, same, Buffer.alloc(0), limit(), (error) =>
        error ? reject(error) : resolve(),
      ),
    ),
  ),
);

const empty = log.ConsumeStream({ topic: "empty" }, limit(300));
seen.deadline = nameOf(await failure(empty[Symbol.asyncIterator]().next()));

seen.large = await thereAndBack(log, "0123456789abcdef".repeat(3 << 16));
const compressing = new api.log.v1.Log(target, credentials(), {
  "grpc.default_compression_algorithm": grpc.compressionAlgorithms.gzip,
});
seen.gzip = await thereAndBack(compressing, "a".repeat(100_000));

const health = new api.grpc.health.v1.Health(target, credentials());
const service = { service: "log.v1.Log" };
seen.health = (await call(health, "Check", service)).status;
const watch = health.Watch(service, limit());
watch.on("error", () => {}); // that it is cancelled
seen.watch = (await once(watch, "data"))[0].status;
watch.cancel();

console.log(JSON.stringify(seen));
for (const client of [log, compressing, health]) client.close();
