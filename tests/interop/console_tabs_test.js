// The pages of topics, groups and queues, and their URLs, on a node with ACL rules.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { after, before, test } from "node:test";

import { openPage } from "./browser.js";
import { scratchPath, startNode } from "./cairn_nodes.js";
import { run, until } from "./serf_agents.js";

const kPassword = "a long enough password";
const kOddGroup = "eu/<img src=x> 100% #1?";
let node;
let page;

/** @param {string} name @param {string} text */
function file(name, text) {
  writeFileSync(scratchPath(name), text);
  return scratchPath(name);
}
const password = file("password", kPassword);
/** @param {string} line words without spaces @param {...string} more */
const cairn = async (line, ...more) =>
  (
    await run(process.env.PROGRAM, [...line.split(" "), ...more], {
      env: { PATH: process.env.PATH, CAIRN_ADDR: node.rpc, CAIRN_USER: "admin", CAIRN_PASSWORD_FILE: password },
    })
  ).stdout;
/** @param {string} username @param {string} address */
const open = (username, address, options = {}) =>
  openPage(`http://${node.rpc}/#${address}`, { httpCredentials: { username, password: kPassword }, ...options });
/** @param {string} address */
const visit = (address, tab = page) => tab.goto(`http://${node.rpc}/#${address}`);
/** @param {string} selector @param {RegExp} pattern */
const shows = (selector, pattern, tab = page) =>
  until(
    pattern,
    async () =>
      (await tab.locator(selector).isVisible()) && pattern.test((await tab.text(selector)).replace(/\s+/g, " ").trim()),
    tab.faults,
  );
/** @param {string} name */
const button = (name) => page.getByRole("button", { name, exact: true });
/** @param {string} name */
const link = (name) => page.locator("main").getByRole("link", { name, exact: true });

before(async () => {
  node = await startNode("cairn-0.cairn-headless.production.svc.cluster.local", [
    "--passwords",
    "--admin-password-file",
    password,
    "--acl-rules",
  ]);
  await cairn("user set writer --new-password-file", password);
  await cairn("topic create shop-orders shop-orders-eu mails -p 2");
  await cairn("produce shop-orders -f", file("orders", "pear\nfig\n"));
  await cairn("produce mails -f", file("mails", "welcome\n"));
  await cairn("group reset --topic shop-orders --to earliest --create", kOddGroup);
  await cairn("queue create mailers --topics mails --lock 5m");
  await cairn("consume mails --queue mailers -f -n 1 --exec", "exit 65");
  await cairn(
    "schema register shop-orders-value",
    file("o.avsc", '{"type":"record","name":"Order","fields":[{"name":"id","type":"int","doc":"<b>x</b>"}]}'),
  );
  for (const subject of ["shop-orders-key", "shop-orders-eu-value"])
    await cairn(`schema register ${subject}`, file("k.proto", 'syntax = "proto3"; message Key { int64 id = 1; }'));
  for (const rule of [
    "allow writer write --topics shop-*",
    "allow audit read --topics *",
    "allow intern read --topics shop-orders",
    "deny intern all --topics shop*",
    "allow other read --topics shop,shop-orders-* --groups shop-*",
  ])
    await cairn(`acl ${rule}`);
  await cairn("quota set --topics shop-* --stored-bytes 500GB");
  page = await open("admin", "topic/shop-orders");
});

after(() => node?.child.kill("SIGKILL"));

test("a search in the records tab survives a reload and the way back, and stays with its topic", async () => {
  await page.tab("Records");
  await shows("#records-range", /^2 records of shop-orders/);
  await page.locator('[name="text"]').fill("pear");
  await button("Search").click();
  await page.reload();
  await shows("#topic-records", /1 record found.*pear/);
  await page.tab("Settings");
  assert.equal(page.url(), `http://${node.rpc}/#topic/shop-orders/settings`);
  await visit("topic/mails/records");
  await shows("#topic-records", /1 record of mails.*welcome/);
  await page.goBack();
  await page.goBack();
  await shows("#topic-records", /1 record found.*pear/);
});

test("the keyboard moves between tabs, and keeps its focus", async () => {
  await link("Settings").focus();
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await shows("#topic-schema", /Avro, version 1/);
  assert.equal(await page.evaluate(() => document.activeElement.textContent), "Schema");
});

test("the schema tab has the topic's own subjects, formatted and as text", async () => {
  assert.deepEqual(await page.locator("#topic-schema h3").allInnerTexts(), ["shop-orders-key", "shop-orders-value"]);
  const lines = await page.locator("#topic-schema pre > *").allTextContents();
  for (const line of ["  int64 id = 1;", '    {"name": "id", "type": "int", "doc": "<b>x</b>"}'])
    assert.ok(lines.includes(line), lines.join("\n"));
  assert.equal(await page.locator("#topic-schema .json-name").first().innerText(), "syntax");
});

test("the ACL tab has exact, prefix and wildcard rules, and adds several operations at once", async () => {
  await page.tab("ACLs");
  await shows("#topic-acls", /^4 rules match/);
  assert.deepEqual(
    (await page.locator("#topic-acls tbody tr").allInnerTexts()).map((row) => row.replace(/\s+/g, " ")).sort(),
    [
      "User:audit allow read topic * * wildcard",
      "User:intern allow, overridden read topic shop-orders * exact",
      "User:intern deny all topic shop* * prefix",
      "User:writer allow write topic shop-* * prefix",
    ],
  );
  await button("New rule…").click();
  await page.locator('[name="principal"]').fill("<b>ann</b>");
  for (const name of ["read", "write"]) await page.getByRole("checkbox", { name }).check();
  await shows("dialog code", /read,write --topics shop-orders$/);
  await page.shot("tabs-new-rule");
  await button("Add").click();
  await shows("#topic-acls", /^6 rules match.*<b>ann<\/b>/);
  await page.view("Users");
  await page.locator("#acl-filter").fill("shop-returns");
  await shows("#acls", /writer allow write topic shop-\*/);
  await shows("#quotas", /500 GB/);
});

test("a tab that cannot be loaded does not look empty", async () => {
  const broken = await open("admin", "topic/shop-orders");
  await broken.route(/ListAcls|\/schemas\?/, (route) =>
    route.fulfill({ status: 503, json: { message: "no controller" } }),
  );
  for (const name of ["Schema", "ACLs"]) {
    await broken.tab(name);
    await shows(`#topic-${name.toLowerCase()}`, /^The \w+ are unknown: no controller$/, broken);
  }
  await broken.context().close();
});

test("a group has a URL, whatever its name", async () => {
  await visit("topic/shop-orders/consumers");
  await link(kOddGroup).click();
  await page.reload();
  await shows("#group-facts", /Lag 2/);
  assert.equal(await page.text("#group-title"), kOddGroup);
  assert.equal(await page.locator("main img").count(), 0);
});

test("a queue is marked, and its page has its settings and leads to its dead letters", async () => {
  await link("Groups").click();
  await shows("#group-rows", /mailers queue/);
  await page.shot("tabs-groups");
  await link("mailers").click();
  assert.match(page.url(), /#queue\/mailers$/);
  await shows("#group-body", /Dead-lettered 1 .*lock.duration.ms 5 minutes/);
  assert.deepEqual(await page.locator("#group-actions .destructive").allInnerTexts(), [
    "Purge…",
    "Reset offsets…",
    "Delete queue…",
  ]);
  await link("mailers-dead-letters").click();
  await page.locator("#record-rows .opener").click();
  await shows("#record-rows .headers", /__dlq/);
  const lineCounts = await page.locator("#record-rows dt").evaluateAll((names) =>
    names.map((name) => {
      const range = new Range();
      range.selectNodeContents(name);
      return range.getClientRects().length;
    }),
  );
  assert.equal(Math.max(...lineCounts), 1, "a header's name is broken");
  await page.shot("tabs-dead-letter");
});

test("Delete does not look like Edit, and the header is one row despite long names", async () => {
  const colourOf = (name) => button(name).evaluate((element) => getComputedStyle(element).color);
  assert.notEqual(await colourOf("Delete…"), await colourOf("Edit…"));
  for (const width of [1024, 1360]) {
    await page.setViewportSize({ width, height: 700 });
    assert.ok((await page.locator(".bar").boundingBox()).height < 60);
    assert.equal(await page.overflow(), 0);
  }
});

test("every page fits a desktop, and a phone in dark mode", async () => {
  const phone = await open("admin", "topics", { viewport: { width: 390, height: 800 }, colorScheme: "dark" });
  const tabs = Object.entries({
    partitions: /Partition 1/,
    records: /pear/,
    consumers: /100%/,
    settings: /Retention.*retention\.ms/,
    schema: /Order/,
    acls: /wildcard/,
  });
  for (const [name, address, pattern] of [
    ...tabs.map(([tab, text]) => [tab, `topic/shop-orders/${tab}`, text]),
    ["group", `group/${encodeURIComponent(kOddGroup)}`, /Committed/],
    ["queue", "queue/mailers", /5 minutes/],
  ]) {
    for (const [device, tab] of Object.entries({ desktop: page, phone })) {
      await visit(address, tab);
      await shows("main", pattern, tab);
      await tab.shot(`tabs-${device}-${name}`);
      assert.equal(await tab.overflow(), 0, `${device}: ${name}`);
    }
  }
  assert.deepEqual([...page.faults, ...phone.faults], []);
  await phone.context().close();
});

test("a user who may only write gets no tab that would be denied", async () => {
  const writer = await open("writer", "topic/shop-orders/records");
  await shows("#topic-denied", /requires the permission read/, writer);
  await shows("#topic-tabs", /^Partitions Consumers Settings Schema$/, writer);
  await writer.shot("tabs-writer");
  await visit("topic/shop-orders/acls", writer);
  await shows("#topic-denied", /may not list/, writer);
  await writer.tab("Schema");
  await shows("#topic-schema", /Order/, writer);
  assert.deepEqual(writer.faults, []);
  await writer.context().close();
});

test("a team sees the size and the rate of its own topics, and of no others", async () => {
  const writer = await open("writer", "topic/shop-orders");
  await shows("#topic-facts", /In \/s \d.* Size [\d.]+ \w*B/, writer);
  await visit("topics", writer);
  await shows("#topic-rows", /shop-orders-eu .*[\d.]+ \w*B/, writer);
  const series = await writer.evaluate(async () => (await fetch("/topic-metrics?topics=mails,shop-orders")).text());
  assert.deepEqual(new Set(series.match(/topic="[^"]*"/g)), new Set(['topic="shop-orders"']));
  assert.deepEqual(writer.faults, []);
  await writer.context().close();
});

test("the overview counts the topics of the list, and the users include admin", async () => {
  await visit("topics");
  await shows("#topic-rows", /shop-orders/);
  const listed = await page.locator("#topic-rows tr").count();
  await visit("overview");
  await shows("#totals", new RegExp(`Topics ${listed} `));
  await visit("users");
  await shows("main", /admin in the node's admin_password_file writer/);
});

test("on a phone, a topic takes two lines and a compatibility level fits its tile", async () => {
  const phone = await open("admin", "topics", { viewport: { width: 390, height: 800 } });
  await shows("#topic-rows", /shop-orders/, phone);
  await phone.shot("phone-topics");
  assert.ok((await phone.locator("#topic-rows tr").first().boundingBox()).height < 70);
  await visit("subject/shop-orders-value", phone);
  await shows("#subject-tiles", /BACKWARD/, phone);
  await phone.shot("phone-subject");
  const overflows = (tiles) => tiles.filter((tile) => tile.scrollWidth > tile.clientWidth).length;
  assert.equal(await phone.locator("#subject-tiles dd").evaluateAll(overflows), 0);
  await phone.context().close();
});

test("a schema is deleted", async () => {
  await visit("subject/shop-orders-key");
  await button("Delete…").click();
  await button("Delete").click();
  await shows("#subject-tiles", /Deleted/);
  assert.doesNotMatch(await cairn("schema list"), /shop-orders-key/);
});

test("a queue is deleted with its settings", async () => {
  await visit("queue/mailers");
  await button("Delete queue…").click();
  await page.getByRole("dialog").getByLabel("Name").fill("mailers");
  await button("Delete").click();
  await shows("#toast", /Deleted mailers/);
  assert.doesNotMatch(await cairn("export --only groups"), /mailers/);
});

test("the items of the runbook are a list", async () => {
  await page.route(/runbook\.md/, (route) =>
    route.fulfill({
      body: "## CairnGroupFallsBehind\n\n* **Messages:** `slow`\n* **Means:** One\n  two.\n* **Do:** Three.\n",
    }),
  );
  await page.view("Overview");
  await page.locator("#behind summary").click();
  await shows("#behind .runbook", /Three/);
  assert.deepEqual(await page.locator("#behind .runbook li").allInnerTexts(), ["Means: One two.", "Do: Three."]);
});
