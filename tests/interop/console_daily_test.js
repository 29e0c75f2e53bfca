// The daily jobs in the console, on a node with TLS, passwords and a policy: as an administrator, and as a user who may
// only read.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";

import { openPage } from "./browser.js";
import { scratchPath, startNode } from "./cairn_nodes.js";
import { run, until } from "./serf_agents.js";

const kPassword = "a long enough password";
const kHourMs = 3_600_000;
const certs = scratchPath("certs");
let node;
let page; // of the administrator

function file(name, text) {
  writeFileSync(scratchPath(name), text);
  return scratchPath(name);
}
const password = file("password", kPassword);
const cairn = async (...words) =>
  (
    await run(process.env.PROGRAM, [
      ...words,
      "--addr",
      node.rpc,
      "--tls-ca-file",
      `${certs}/ca.pem`,
      "--user",
      "admin",
      "--password-file",
      password,
    ])
  ).stdout;
const produce = (topic, records) =>
  cairn(
    "produce",
    topic,
    "--jsonl",
    "--file",
    file("records", records.map((record) => JSON.stringify(record) + "\n").join("")),
  );
const open = (username, address, options = {}) =>
  openPage(`https://${node.rpc}${address}`, {
    ignoreHTTPSErrors: true,
    httpCredentials: { username, password: kPassword },
    ...options,
  });
const button = (name, within = page) => within.getByRole("button", { name, exact: true });
const values = (tab = page) => tab.locator("#record-rows td.value").allInnerTexts();
const textOf = async (locator) => (await locator.innerText()).replace(/\s+/g, " ");
const shows = (locator, pattern) => until(pattern, async () => pattern.test(await textOf(locator)), page.faults);
const region = (name, tab = page) => tab.getByRole("region", { name, exact: true });
const audit = () =>
  readFileSync(scratchPath("audit"), "utf8")
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line));

async function openTopic(name, tab = "Consumers") {
  await page.view("Topics");
  await page.locator("#topic-rows").getByRole("link", { name, exact: true }).click();
  await page.tab(tab);
}

before(async () => {
  await run(process.env.PROGRAM, ["certs", "init", "--dir", certs]);
  await run(process.env.PROGRAM, ["certs", "issue", "stone", "--node", "--dir", certs]);
  const model = file(
    "model.conf",
    `[request_definition]
r = sub, obj, act
[policy_definition]
p = sub, obj, act
[policy_effect]
e = some(where (p.eft == allow))
[matchers]
m = r.sub == p.sub && keyMatch(r.obj, p.obj) && regexMatch(r.act, p.act)
`,
  );
  const policy = file(
    "policy.csv",
    "p, admin, *, .*\np, viewer, orders*, consume\np, viewer, group:billing, describe\n",
  );
  node = await startNode("stone", [
    "--passwords",
    "--admin-password-file",
    password,
    "--acl-model-file",
    model,
    "--acl-policy-file",
    policy,
    "--server-tls-cert-file",
    `${certs}/stone.pem`,
    "--server-tls-key-file",
    `${certs}/stone-key.pem`,
    "--audit-log",
    scratchPath("audit"),
  ]);
  await cairn("user", "set", "viewer", "--new-password-file", password);
  await cairn("topic", "create", "orders", "-p", "3", "--retention-ms", "-1", "--retention-bytes", "10GB");
  await cairn(
    "topic",
    "create",
    "prices",
    "-p",
    "5",
    "--cleanup-policy",
    "compact",
    "-c",
    "delete.retention.ms=3600000",
  );
  await produce(
    "orders",
    Array.from({ length: 600 }, (_, i) => ({
      key: `order-${i}`,
      value: `refund ${i}`,
      timestamp_ms: Date.UTC(2026, 0, 1) + i * kHourMs,
    })),
  );
  await produce(
    "prices",
    [
      ["SKU-1", "10"],
      ["SKU-1", "11"],
      ["SKU-2", "5"],
      ["SKU-2", null],
      ["SKU-17", "99"],
    ].map(([key, value]) => ({ key, value })),
  );
  for (const [group, to] of [
    ["billing", "earliest"],
    ["shipping", "latest"],
  ])
    await cairn("group", "reset", group, "--topic", "orders", "--to", to, "--create");
  page = await open("admin", "/#topics");
});

after(() => node?.child.kill("SIGKILL"));

test("a topic has a page with its consumers and its configuration", async () => {
  await shows(page.locator("#topic-rows > tr", { hasText: "orders" }).locator('[data-label="Consumer lag"]'), /^600$/);
  await openTopic("orders");
  assert.match(page.url(), /#topic\/orders\/consumers$/);
  await page.reload();
  await shows(region("Consumer groups of the topic"), /billing 0 600 no consumers shipping 0 0 caught up/);
  await page.tab("Settings");
  await shows(region("Configuration of the topic"), /Size limit per partition retention.bytes 10 GB topic/);
  await page.shot("topic-page");
  await openTopic("prices", "Settings");
  await shows(
    region("Configuration of the topic"),
    /Cleanup policy cleanup.policy compact topic.*delete.retention.ms 3600000/,
  );
  await shows(page.locator("#topic-facts"), /Records ≤ 5/);
  await button("Edit…").click();
  await page.getByLabel("Other Kafka configs").fill("delete.retention.ms=2");
  await button("Save", page.getByRole("dialog")).click();
  await page.getByRole("dialog").getByText("needs one of these units").waitFor();
  await page.getByLabel("Other Kafka configs").fill("delete.retention.ms=2h");
  assert.equal(
    await page.locator("dialog code").innerText(),
    "cairn topic alter prices --config delete.retention.ms=2h",
  );
  await page.shot("edit-topic");
  await button("Save", page.getByRole("dialog")).click();
  await page.locator("#toast").getByText("Saved prices.").waitFor();
  await shows(region("Configuration of the topic"), /Retention [^]*? default.*delete.retention.ms 7200000/);
});

test("internal topics are hidden, and cannot be changed", async () => {
  await page.view("Topics");
  await page.locator("#topic-rows").getByText("orders").waitFor();
  assert.doesNotMatch(await page.text("#topic-rows"), /__groups/);
  await page.getByLabel("Internal topics").check();
  await openTopic("__groups");
  assert.deepEqual(await page.locator("#topic-actions button").allInnerTexts(), []);
});

test("the newest records of all partitions come first", async () => {
  await openTopic("orders", "Records");
  await button("Load more").click();
  await page.getByText("100 records of orders, newest first").waitFor();
  assert.deepEqual(
    await values(),
    Array.from({ length: 100 }, (_, i) => `refund ${599 - i}`),
  );
});

test("Save writes every match, not only those that are shown", async () => {
  await page.locator('[name="text"]').fill("REFUND");
  await button("Search").click();
  await page.getByText("50 records found").waitFor();
  assert.equal(await page.locator("#record-rows mark").first().innerText(), "refund");
  const [saved] = await Promise.all([page.waitForEvent("download"), button("Save").click()]);
  assert.equal(
    new Set(
      readFileSync(await saved.path(), "utf8")
        .trim()
        .split("\n"),
    ).size,
    600,
  );
  await page.locator("#toast").getByText("Saved 600 records.").waitFor();
});

test("a link to a time shows the same records in every time zone", async () => {
  const berlin = await open("admin", "/?topic=orders&order=oldest#records", { timezoneId: "Europe/Berlin" });
  await berlin.getByLabel("Since").fill("2026-01-01T10:00");
  await button("Search", berlin).click();
  const { search, hash } = new URL(berlin.url());
  const newYork = await open("admin", `/${search}${hash}`, { timezoneId: "America/New_York" });
  for (const tab of [berlin, newYork])
    await until("the record of 09:00 UTC", async () => (await values(tab))[0] === "refund 9");
  assert.equal(await newYork.getByLabel("Since").inputValue(), "2026-01-01T04:00");
  for (const tab of [berlin, newYork]) await tab.context().close();
});

test("the current value of a key is found", async () => {
  await page.view("Records");
  await page.locator('[name="topic"]').fill("prices");
  await page.getByLabel("Match").selectOption("key");
  await page.locator('[name="text"]').fill("SKU-1");
  await button("Search").click();
  await page.getByText("The first is the current value").waitFor();
  assert.deepEqual(await values(), ["11", "10"]);
  await page.locator('[name="text"]').fill("SKU-2");
  await button("Search").click();
  await page.getByText("The key is deleted").waitFor();
});

test("a test record is produced to the partition of its key, and its header is shown in full", async () => {
  const dialog = page.getByRole("dialog");
  const trace = `${"x".repeat(597)}END`;
  await button("Produce…").click();
  await dialog.getByLabel("Key").fill("SKU-1");
  await dialog.getByLabel("Value").fill('{"price": 12,\n"city": "Zürich"}');
  await dialog.getByLabel("Headers").fill(`trace=${trace}`);
  await page.shot("produce");
  await button("Produce", dialog).click();
  await page
    .locator("#toast")
    .getByText(/Produced to partition \d at offset/)
    .waitFor();
  await page.locator("#record-rows > tr").first().getByText("Zürich").click();
  await page.locator("#record-rows .headers").getByText(trace).waitFor();
  await page.shot("record");
  const records = (await cairn("consume", "prices", "-k", "SKU-1", "-o", "json"))
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  assert.equal(new Set(records.map(({ partition }) => partition)).size, 1);
  assert.deepEqual(
    [records[2].value, records[2].headers],
    ['{"price": 12,\n"city": "Zürich"}', [{ name: "trace", value: trace }]],
  );
});

test("one record is skipped after a look at it", async () => {
  const committed = async () =>
    JSON.parse(await cairn("group", "describe", "billing", "-o", "json")).partitions.map((row) => row.committed);
  await openTopic("orders");
  await page.getByRole("link", { name: "billing" }).click();
  await button("Skip…").nth(1).click();
  await page
    .getByRole("dialog")
    .getByText(`Value: ${(await cairn("consume", "orders", "-p", "1", "-n", "1")).trim()}`)
    .waitFor();
  await page.shot("skip");
  await button("Skip").click();
  await page.locator("#toast").getByText("billing will resume at offset 1.").waitFor();
  assert.deepEqual(await committed(), [0, 1, 0]);
  await until("it is audited", () =>
    audit().some(({ operation, object }) => operation === "ResetOffsets" && object === "group:billing"),
  );
});

test("users are listed, and their permissions checked", async () => {
  await page.view("Users");
  await button("viewer").click();
  await page.locator('[name="resource"]').fill("orders-2027");
  await button("Check").click();
  await shows(
    page.locator("#check-result"),
    /describe allowed produce denied consume allowed create denied alter denied delete denied/,
  );
  await page.shot("users");
});

test("a user sees only the topics, groups and buttons that they may use, and causes no denial", async () => {
  const viewer = await open("viewer", "/");
  await shows(viewer.locator("#topic-rows"), /^orders 3 1 600 .* 599 in sync ?$/);
  assert.equal(await viewer.text("#user"), "viewer");
  assert.deepEqual(await viewer.locator(".bar nav a:visible").allInnerTexts(), [
    "Topics",
    "Groups",
    "Records",
    "Schemas",
    "Clients", // their own connections
  ]);
  assert.equal(await viewer.locator("#new-topic").isVisible(), false);
  await viewer.shot("viewer");
  await viewer.getByRole("link", { name: "orders" }).click();
  await viewer.tab("Consumers");
  assert.deepEqual(await viewer.locator("#topic-actions button").allInnerTexts(), []);
  await viewer.getByRole("link", { name: "billing" }).click();
  await region("Offsets of billing", viewer).waitFor();
  assert.deepEqual(await viewer.locator("main button:not(.sort):visible").allInnerTexts(), []);
  assert.deepEqual(viewer.faults, []);
  assert.equal(await viewer.evaluate(async () => (await fetch("/permissions.json?user=admin")).status), 403);
  const status = await viewer.evaluate(async () => (await fetch("/status.json?permitted=1")).json());
  assert.deepEqual(
    [status.nodes, status.members, status.waits, status.totals],
    [undefined, undefined, undefined, { topics_found: 1 }],
  );
  const denials = () =>
    audit()
      .filter(({ allowed }) => !allowed)
      .map(({ operation }) => operation);
  await until("the one denial is audited", () => denials().includes("GetAccessPolicy"));
  assert.deepEqual(denials(), ["GetAccessPolicy"]);
  await viewer.context().close();
});

test("a group is deleted, and a topic emptied", async () => {
  const dialog = page.getByRole("dialog");
  await openTopic("orders");
  await button("Empty…").click();
  await dialog.getByLabel("Name").fill("orders");
  await button("Delete records").click();
  await shows(page.locator("#topic-facts"), /Records 0 .*Consumer lag 0/);
  await page.getByRole("link", { name: "billing" }).click();
  await button("Delete group…").click();
  await dialog.getByLabel("Name").fill("billing");
  await button("Delete", dialog).click();
  await page.locator("#toast").getByText("Deleted billing.").waitFor();
  assert.equal(await cairn("group", "list"), "shipping  Empty\n");
  // A request for the group may still have been under way.
  assert.deepEqual(
    page.faults.filter((fault) => !/404.*groups\.json/.test(fault)),
    [],
  );
});

test("charts have a time axis", async () => {
  await page.view("Overview");
  await shows(page.locator("#charts .axis").first(), /^(\d\d:\d\d:\d\d ?){3}$/);
  await page.getByLabel("Last hour").check();
  await shows(page.locator("#charts .axis").first(), /^(\d\d:\d\d ?){3}$/);
});
