// Tokens of a real OpenID Connect provider, presented by kafkajs, gRPC for JavaScript, plain HTTP, the cairn command
// and a browser.
import assert from "node:assert/strict";
import { createHmac, createPrivateKey, sign } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";

import grpc from "@grpc/grpc-js";
import loader from "@grpc/proto-loader";
import kafkajs from "kafkajs";

import { openPage } from "./browser.js";
import { scratchPath, startNode } from "./cairn_nodes.js";
import { kAudience, kServices, startProvider } from "./oidc_provider.js";
import { run, says, start, until } from "./serf_agents.js";

const kClockSkewSeconds = 30;
const kAudit = scratchPath("audit.jsonl");
const kFlags = [
  "--oidc-file",
  scratchPath("oidc.yaml"),
  "--acl-rules",
  "--super-users",
  "admin,sso-admin",
  "--audit-log",
  kAudit,
  "--group-initial-delay-ms",
  "0",
];
let provider, stranger, node;

const encode = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
const partsOf = (token) =>
  token
    .split(".")
    .slice(0, 2)
    .map((part) => JSON.parse(Buffer.from(part, "base64url")));

// A token of the service with other claims, signed by the provider's key.
async function reissued(service, changes) {
  const [header, claims] = partsOf(await provider.token(service));
  const text = `${encode(header)}.${encode({ ...claims, ...changes })}`;
  const key = createPrivateKey({ key: provider.keys.find(({ kid }) => kid === header.kid), format: "jwk" });
  return `${text}.${sign("sha256", Buffer.from(text), key).toString("base64url")}`;
}
const expiringIn = (seconds) => reissued("shop", { exp: Math.ceil(Date.now() / 1000) + seconds - kClockSkewSeconds });

const call = (token, method, request = {}) =>
  fetch(`http://${node.rpc}/${method}`, {
    method: "POST",
    body: JSON.stringify(request),
    headers: { "content-type": "application/json", authorization: `Bearer ${token}` },
  });
const listTopics = (token) => call(token, "cairn.v1.Admin/ListTopics");

async function cairn(service, ...words) {
  const file = scratchPath(`${service}.token`);
  writeFileSync(file, `${await provider.token(service)}\r\n`);
  return (await run(process.env.CAIRN, [...words, "--addr", node.rpc, "--token-file", file])).stdout;
}

const kafkaWith = (token, options = {}) =>
  new kafkajs.Kafka({
    brokers: [node.rpc],
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { retries: 0 },
    sasl: { mechanism: "oauthbearer", oauthBearerProvider: async () => ({ value: await token() }) },
    ...options,
  });

function grpcClient(file, path) {
  const definition = grpc.loadPackageDefinition(loader.loadSync(file, { includeDirs: [process.env.API] }));
  const Client = path.split(".").reduce((inner, name) => inner[name], definition);
  return new Client(node.rpc, grpc.credentials.createInsecure());
}
function bearer(token) {
  const metadata = new grpc.Metadata();
  metadata.set("authorization", `Bearer ${token}`);
  return metadata;
}

before(async () => {
  [provider, stranger] = [await startProvider(), await startProvider()];
  writeFileSync(
    kFlags[1],
    `issuers:
  - issuer: ${provider.issuer}
    audience: ${kAudience}
    groups_claim: groups
    prefix: sso-
    console_client_id: console
    console_scope: openid cairn
`,
  );
  node = await startNode("sso", kFlags);
  await cairn("admin", "topic", "create", "orders");
  await until("the rules can be set", () =>
    cairn("admin", "acl", "allow", "sso-shop", "all", "--topics", "orders").catch(() => false),
  );
  await cairn("admin", "acl", "allow", "sso-brief", "all", "--topics", "orders", "--groups", "*");
  await cairn("admin", "acl", "allow", "Group:sso-analysts", "describe,alter", "--topics", "orders", "--cluster");
});
after(() => [provider, stranger].forEach((one) => one?.stop()));

test("tokens of each algorithm name their subject and groups", async () => {
  const visible = {};
  for (const service of Object.keys(kServices)) {
    const { topics } = await (await listTopics(await provider.token(service))).json();
    visible[service] = topics.some(({ name }) => name === "orders");
  }
  assert.deepEqual(visible, { shop: true, bulk: false, billing: true, admin: true, brief: true });
});

test("bad tokens are rejected by every protocol, and audited without their text", async (t) => {
  const good = await provider.token("shop");
  const [header, claims] = partsOf(good);
  const symmetric = `${encode({ ...header, alg: "HS256" })}.${encode(claims)}`;
  const bad = {
    expired: await expiringIn(-5),
    "not yet valid": await reissued("shop", { nbf: claims.exp }),
    "without expiry": await reissued("shop", { exp: undefined }),
    altered: `${encode(header)}.${encode({ ...claims, sub: "admin" })}.${good.split(".")[2]}`,
    unsigned: `${encode({ ...header, alg: "none" })}.${encode(claims)}.`,
    "signed with the public key":
      `${symmetric}.` + createHmac("sha256", provider.keys[0].n).update(symmetric).digest("base64url"),
    "another audience": await provider.token("shop", "urn:other"),
    "another issuer": await stranger.token("shop"),
  };
  const admin = grpcClient("cairn/v1/admin.proto", "cairn.v1.Admin");
  t.after(() => admin.close());
  const denials = () =>
    readFileSync(kAudit, "utf8")
      .split("\n")
      .filter((line) => line.includes('"allowed":false') && line.includes("token"));
  for (const [what, token] of Object.entries(bad)) {
    const earlier = denials().length;
    assert.equal((await listTopics(token)).status, 401, what);
    const error = await new Promise((resolve) => admin.ListTopics({}, bearer(token), resolve));
    assert.equal(error?.code, grpc.status.UNAUTHENTICATED, what);
    // kafkajs ignores the challenge of RFC 7628, so its next request closes the connection.
    await assert.rejects(
      kafkaWith(() => token)
        .admin()
        .listTopics(),
      /Closed connection/,
      what,
    );
    await until(`the token that is ${what} is audited`, () => denials().length >= earlier + 3);
    assert.ok(!readFileSync(kAudit, "utf8").includes(token.split(".")[1]));
  }
});

test("a Kafka client authenticates again on its connections, without a rebalance", async (t) => {
  let tokens = 0;
  const kafka = kafkaWith(() => ++tokens && provider.token("brief"), {
    reauthenticationThreshold: 1000,
    retry: { retries: 5 },
  });
  const [producer, consumer] = [
    kafka.producer({ retry: { retries: 0 } }),
    kafka.consumer({ groupId: "readers", maxWaitTimeInMs: 100 }),
  ];
  t.after(() => Promise.all([producer.disconnect(), consumer.disconnect()]));
  let [sent, received, joins] = [0, 0, 0];
  consumer.on(consumer.events.GROUP_JOIN, () => ++joins);
  await Promise.all([producer.connect(), consumer.subscribe({ topic: "orders", fromBeginning: true })]);
  await consumer.run({ eachMessage: async () => void ++received });
  const first = tokens;
  await until("tokens were renewed", async () => {
    await producer.send({ topic: "orders", messages: [{ value: String(++sent) }] });
    return tokens >= first + 8;
  });
  await until("all records have arrived", () => received === sent);
  assert.equal(joins, 1);
});

test("a Kafka connection cannot change its subject", async () => {
  const services = ["brief", "brief"];
  const admin = kafkaWith(() => provider.token(services.shift() ?? "admin"), {
    reauthenticationThreshold: 1000,
  }).admin();
  await admin.listTopics();
  await until(
    "the node rejects it",
    async () => {
      await admin.listTopics().catch(() => {});
      return node.lines.some((line) => line.includes("authenticated again as another user"));
    },
    node.lines,
  );
  await admin.disconnect();
});

test("a stream ends when its token expires", async (t) => {
  const log = grpcClient("log/v1/log.proto", "log.v1.Log");
  t.after(() => log.close());
  const stream = log.ConsumeStream({ topic: "orders", offset: 0 }, bearer(await expiringIn(3)));
  const error = await new Promise((resolve) => stream.on("data", () => {}).on("error", resolve));
  assert.equal(error.code, grpc.status.UNAUTHENTICATED);
  assert.match(error.details, /expired/);
});

test("a group member whose token expires keeps its generation", async (t) => {
  const groups = grpcClient("cairn/v1/groups.proto", "cairn.v1.Groups");
  t.after(() => groups.close());
  const join = async (token, known = {}) => {
    const stream = groups.Join(bearer(token));
    const ended = new Promise((resolve) => stream.on("error", resolve));
    stream.write({ open: { group: "renewing", topics: ["orders"], ...known } });
    const { assigned } = await new Promise((resolve) => stream.on("data", resolve));
    return { stream, ended, known: { member: assigned.member, generation: assigned.generation } };
  };
  const first = await join(await reissued("admin", { exp: Math.ceil(Date.now() / 1000) + 8 - kClockSkewSeconds }));
  assert.equal((await first.ended).code, grpc.status.UNAUTHENTICATED);
  const second = await join(await provider.token("admin"), first.known);
  second.stream.cancel();
  assert.deepEqual(second.known, first.known);
});

test("the cairn command continues a stream with a new token", async () => {
  const file = scratchPath("renewed.token");
  const short = await expiringIn(4);
  writeFileSync(file, short);
  const reader = start(process.env.CAIRN, ["consume", "orders", "--follow", "--addr", node.rpc, "--token-file", file]);
  const produce = async (text) =>
    call(await provider.token("shop"), "log.v1.Log/Produce", { topic: "orders", record: { value: btoa(text) } });
  await produce("before");
  await says(reader, /^before$/);
  writeFileSync(file, await provider.token("shop"));
  await until("the first token has expired", async () => (await listTopics(short)).status === 401);
  await produce("after");
  await says(reader, /^after$/);
  assert.equal(reader.lines.filter((line) => line === "before").length, 1);
  reader.child.kill();
});

test("a waiting worker whose token expires is not told that it has lost its permission", async () => {
  await cairn("admin", "topic", "create", "jobs");
  await cairn("admin", "acl", "allow", "sso-shop", "read", "--topics", "jobs", "--groups", "workers");
  const receive = (token, waitMs) =>
    call(token, "cairn.v1.Queues/Receive", { group: "workers", topics: ["jobs"], worker: "one", waitMs });
  await until("the queue exists", async () => (await receive(await provider.token("shop"), 0)).ok);
  const short = await expiringIn(4);
  const waiting = receive(short, 20_000);
  await until("the token has expired", async () => (await listTopics(short)).status === 401);
  await call(await provider.token("admin"), "log.v1.Log/Produce", { topic: "jobs", record: { value: btoa("job") } });
  assert.match(await (await waiting).text(), /the login has ended during the wait/);
});

test("the console logs in at the provider, and shows rules and quotas", async () => {
  await cairn("admin", "quota", "set", "--topics", "orders*", "--partitions", "1");
  provider.configure(`http://${node.rpc}/`);
  const page = await openPage(`http://${node.rpc}/#/users`);
  await page.locator('[name="login"]').fill("ada");
  await page.locator('[name="password"]').fill("any");
  await page.getByRole("button", { name: "Sign-in" }).click();
  await page.getByRole("button", { name: "Continue" }).click();
  await page.getByText("sso-ada").first().waitFor();
  await page.view("Users");
  await page.getByRole("rowheader", { name: "Group:sso-analysts" }).first().waitFor();
  await page.getByRole("rowheader", { name: "topics orders*" }).waitFor();
  await page.shot("single-sign-on");
  assert.equal(new URL(page.url()).search, "");
  assert.equal(await page.evaluate("JSON.stringify([localStorage, sessionStorage])"), "[{},{}]");
  assert.deepEqual(
    page.faults.filter((fault) => /^script|Content Security/.test(fault) && !fault.includes(provider.issuer)),
    [],
  );
});

test("the console names its audience at the login", async () => {
  const page = await openPage(`http://${node.rpc}/livez`);
  const login = page.waitForRequest((request) => request.url().includes("code_challenge"));
  await page.goto(`http://${node.rpc}/`, { waitUntil: "commit" });
  assert.equal(new URL((await login).url()).searchParams.get("audience"), kAudience);
});

test("the manual's recipes accept tokens in their providers' forms, until the issuer is removed", async (t) => {
  const forms = {
    "Amazon Cognito": {
      aud: undefined,
      token_use: "access",
      client_id: "CONSOLE_CLIENT_ID",
      "cognito:groups": ["readers"],
    },
    Auth0: {
      aud: ["API_IDENTIFIER", "https://TENANT.auth0.com/userinfo"],
      sub: "app@clients",
      permissions: ["readers"],
    },
    "Microsoft Entra ID": { aud: "APPLICATION_ID", oid: "17", roles: ["readers"], _claim_names: { groups: "src1" } },
    Okta: { aud: "api://default", sub: "ann@example.com", groups: ["Everyone", "readers"] },
    Kubernetes: { aud: ["cairn"], sub: "system:serviceaccount:readers:app", "kubernetes.io": { namespace: "readers" } },
  };
  const manual = readFileSync(`${process.env.API}/../docs/ops/sso.md`, "utf8");
  const own = readFileSync(kFlags[1], "utf8");
  // With the keys in a file, the node contacts none of these issuers.
  writeFileSync(scratchPath("keys.json"), JSON.stringify({ keys: provider.keys }));
  let text = own;
  const tokens = [];
  for (const [name, claims] of Object.entries(forms)) {
    const recipe = manual.split(`### ${name}\n`)[1].match(/issuers:\n([^`]*)/)[1];
    const prefix = `p${tokens.length}-`;
    text += `${recipe.replace("sso-", prefix)}    jwks_file: ${scratchPath("keys.json")}\n`;
    await cairn("admin", "acl", "allow", `Group:${prefix}readers`, "read", "--topics", "orders");
    tokens.push(await reissued("shop", { ...claims, iss: recipe.match(/issuer: (.*)/)[1] }));
  }
  writeFileSync(kFlags[1], text);
  for (const token of tokens) {
    await until(`a token of ${partsOf(token)[1].iss} has its group`, async () =>
      /"orders"/.test(await (await listTopics(token)).text()),
    );
  }

  const log = grpcClient("log/v1/log.proto", "log.v1.Log");
  const admin = kafkaWith(() => tokens[0]).admin({ retry: { retries: 0 } });
  t.after(() => Promise.all([log.close(), admin.disconnect()]));
  await admin.connect();
  assert.deepEqual(await admin.listTopics(), ["orders"]);
  const stream = log.ConsumeStream({ topic: "orders", offset: 0 }, bearer(tokens[0]));
  const error = await new Promise((resolve) =>
    stream.once("data", () => writeFileSync(kFlags[1], own)).on("error", resolve),
  );
  assert.match(error.details, /issuer was removed/);
  await assert.rejects(admin.listTopics());
});

test("a rotated key is fetched, and kept for a start without the provider", async () => {
  provider.rotateKeys();
  const token = await provider.token("shop");
  await until("the node knows the new key", async () => (await listTopics(token)).ok);
  provider.stop();
  node.child.kill("SIGTERM");
  await node.ended;
  node = await startNode("sso", kFlags, node);
  await until("the node serves", async () => (await listTopics(token)).ok);
});
