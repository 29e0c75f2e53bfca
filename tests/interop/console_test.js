// The console, in a real browser, against real nodes. Screenshots go beside the packages.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";

import { kScreenshots, openPage } from "./browser.js";
import { scratchPath, startNode } from "./cairn_nodes.js";
import { coordinatorOf, joinGroup } from "./group_member.js";
import { run, until } from "./serf_agents.js";

const kCairn = process.env.PROGRAM;
const kHostile = `<img src=x onerror="window.hacked=1"><script>window.hacked=2</script>"'>javascript:window.hacked=3`;
let nodes;
let page; // at the first node, for all but the last tests

// Records as lines of JSON, as `cairn produce --jsonl` takes them.
async function produce(node, topic, records, options = []) {
  const file = scratchPath("records.jsonl");
  writeFileSync(file, records.map((record) => JSON.stringify(record) + "\n").join(""));
  await run(kCairn, ["produce", topic, "--addr", node.rpc, "--jsonl", "--file", file, ...options]);
}
const numbered = (first, count) => Array.from({ length: count }, (_, i) => ({ key: `key-${first + i}`, value: `{"number":${first + i},"city":"Zürich"}` }));

const at = (text) => until(text, async () => (await page.text("body")).includes(text), page.faults);
const rows = () => page.locator("#record-rows > tr:not(.detail)");
const rowCount = (count) => until(`${count} rows`, async () => (await rows().count()) === count, page.faults);
const search = (tab = page) => tab.getByRole("button", { name: "Search", exact: true }).click();
// The topic's partition 0 from its first record.
async function browse(topic) {
  await page.view("Records");
  await page.locator('[name="topic"]').fill(topic);
  await page.getByLabel("Match").selectOption("anywhere");
  await page.locator('[name="text"]').fill("");
  await page.getByLabel("Order").selectOption("oldest");
  await page.locator('#find-form [name="partition"]').fill("0");
  await search();
}
const opener = (offset, tab = page) => tab.getByRole("button", { name: new RegExp(`^${offset}: open`) });

before(async () => {
  const first = await startNode("stone", ["--bootstrap", "--rack", "r1"]);
  const more = await Promise.all(["slate", "granite"].map((name, i) =>
    startNode(name, ["--start-join-addrs", first.address, "--rack", `r${i + 2}`])));
  nodes = [first, ...more];
  await until("three nodes", async () => (await first.nodes())?.length === 3, first.lines);
  for (const [topic, partitions] of [["orders", "3"], ["clicks.raw", "1"], ["hostile", "1"]]) {
    await until(`${topic} is there`, async () => (await first.ask("topic", "create", topic, "--partitions", partitions)) ??
      (await first.ask("topic", "describe", topic)), first.lines);
  }
  await until("all in sync", async () => (await first.ask("cluster", "why"))?.waits.length === 0 &&
    (await first.ask("cluster", "status"))?.partitions.every(({ replicas }) => replicas.length === 3), first.lines);
  page = await openPage(`http://${first.rpc}/`);
});

after(() => nodes?.forEach(({ child }) => child.kill("SIGKILL")));

test("nodes, topics, leaders and members are shown as the command line has them", async () => {
  await at("Every partition has its leader");
  await page.view("Nodes");
  await until("it is up to date", async () => (await page.text("#member-rows")).match(/alive/g)?.length === 3, page.faults);
  assert.equal(await page.locator("#node-cards > li").count(), 3);
  const cluster = await nodes[0].ask("cluster", "status");
  for (const node of cluster.nodes) {
    const card = page.locator("#node-cards > li", { has: page.getByRole("heading", { name: node.name, exact: true }) });
    await until(`${node.name} is active`, async () =>
      new RegExp(`active[^]*node ${node.id}[^]*${node.address}`).test(await card.innerText()), page.faults);
  }
  assert.equal(await page.locator("#member-rows > tr").count(), 3);
  await until("all are alive", async () => (await page.locator("#member-rows .state.ok").count()) === 3, page.faults);
  await page.view("Topics");
  await page.getByRole("link", { name: "orders" }).click();
  const rows = page.getByRole("region", { name: "Partitions of the topic" }).locator("tbody tr");
  const replicas = async () => Promise.all((await rows.all()).map((row) => row.locator(".replica").evaluateAll((chips) =>
    chips.map((chip) => chip.textContent + (chip.classList.contains("leads") ? " leads" : "")))));
  // Leaders may move in between.
  await until("the leaders are those of the command line", async () => {
    const { controller, partitions, nodes: members } = await nodes[0].ask("cluster", "status");
    const nameOf = (id) => members.find((member) => member.id === id)?.name;
    const orders = partitions.filter(({ topic }) => topic === "orders");
    const shown = await replicas();
    return (await page.text("#controller")).includes(`(${controller})`) && shown.length === orders.length &&
      orders.every(({ partition, leader }) => shown[partition].length === 3 && shown[partition].includes(`${nameOf(leader)} leads`));
  }, page.faults);
});

test("what is produced moves the charts and the topics", async () => {
  const chart = (title) => page.locator(".chart", { hasText: title }).locator(".big").first();
  await page.view("Overview");
  // Of records that go in, the leader tells.
  await run(kCairn, ["cluster", "transfer", "clicks.raw", "0", "--to", "1", "--addr", nodes[0].rpc]);
  let sent = 0;
  const moves = (title) => until(`${title} moves`, async () => {
    await produce(nodes[0], "clicks.raw", numbered(sent, 200));
    sent += 200;
    return /[1-9]/.test(await chart(title).innerText());
  }, page.faults);
  for (const title of ["Records in", "Bytes in", "Produce latency", "Fsync"]) await moves(title);
  await until("consumers move the charts", async () => {
    await run(kCairn, ["consume", "clicks.raw", "--addr", nodes[0].rpc]);
    return /[1-9]/.test(await chart("Records out").innerText());
  }, page.faults);
  assert.notEqual(await page.locator(".chart path.line").first().getAttribute("d"), "");
  assert.match(await page.locator(".chart svg").first().getAttribute("aria-label"), /^Records in: now .*\/s; at most/);
  await page.view("Topics");
  const row = page.locator("#topic-rows > tr", { hasText: "clicks.raw" });
  await until("the topic's records", async () => (await row.innerText()).includes(sent.toLocaleString("en")), page.faults);
});

// Through a node that does not coordinate them, as well as through the one that does.
test("groups are shown from every node, with members, what they read and what is left", async () => {
  await produce(nodes[0], "orders", numbered(0, 40), ["--partition", "1"]);
  await until("there are coordinators", () => coordinatorOf(nodes[0].rpc, "billing"), nodes[0].lines);
  for (const group of ["billing", kHostile]) {
    await until(`${group} has read something`, () =>
      nodes[0].ask("group", "reset", group, "--topic", "orders:1", "--to", "30", "--create"), nodes[0].lines);
    const client = group === kHostile ? kHostile : "invoices";
    await until(`${group} has a member`, async () =>
      joinGroup(await coordinatorOf(nodes[0].rpc, group), group, client, [["orders", [1, 0]]]), nodes[0].lines);
  }
  const coordinator = await coordinatorOf(nodes[0].rpc, "billing");
  for (const node of nodes) {
    const tab = await openPage(`http://${node.rpc}/#groups`);
    const what = node.rpc === coordinator ? "the coordinator" : "another node";
    const row = tab.locator("#group-rows > tr", { hasText: "billing" });
    await until(`the list of ${what}`, async () => /billing\s+1\s+2\s+\S+\s+10\s+[^]*Stable/.test(await row.innerText()), tab.faults);
    await tab.getByRole("link", { name: "billing" }).click();
    const members = tab.getByRole("region", { name: "Members of billing" });
    await until(`members by ${what}`, async () => /invoices\s+\/127\.0\.0\.1\s+orders 0–1/.test(await members.innerText()), tab.faults);
    const partitions = tab.getByRole("region", { name: "Offsets of billing" });
    await until(`partitions by ${what}`, async () =>
      /orders\s+0\s+–\s+\d+\s+0\s+invoices\s+orders\s+1\s+30\s+40\s+10\s+invoices/.test(await partitions.innerText()), tab.faults);
    const lag = tab.locator("#group-body .chart", { hasText: "Lag" });
    await until(`lag over time by ${what}`, async () => /^Lag: now 10 records;/.test(await lag.locator("svg").getAttribute("aria-label")), tab.faults);
    assert.deepEqual(tab.faults.filter(isFault), []);
    await tab.context().close();
  }

  await page.view("Groups");
  await page.getByRole("link", { name: kHostile }).click();
  const members = page.getByRole("region", { name: `Members of ${kHostile}` });
  await until("names are text", async () => (await members.innerText()).includes(kHostile), page.faults);
  assert.equal(await page.locator("main img, main script").count(), 0);
  assert.equal(await page.evaluate(() => window.hacked), undefined);
  await page.view("Groups");
  await page.locator("#group-name").fill("BILL");
  await until("only what has it in its name", async () => (await page.locator("#group-rows > tr").count()) === 1, page.faults);
  await page.locator("#group-name").fill("nobody's");
  await page.getByRole("button", { name: "Find" }).click();
  await at("there is no such consumer group");
  await page.view("Groups");
  await page.locator("#group-name").fill("");
});

test("topics are made, changed and deleted, and groups set back, with the command that does the same", async () => {
  const dialog = page.getByRole("dialog");
  const described = async (name) => nodes[0].ask("topic", "describe", name);
  const closed = () => until("the dialog is gone", async () => (await dialog.count()) === 0, page.faults);
  await page.view("Topics");
  await page.getByRole("button", { name: "New topic…" }).click();
  await dialog.getByLabel("Name").fill("made-here");
  await dialog.getByLabel("Partitions").fill("2");
  assert.equal(await dialog.locator("code").innerText(), "cairn topic create made-here --partitions 2");
  await page.shot("new-topic");
  await dialog.getByRole("button", { name: "Create" }).click();
  await closed();
  await page.locator("#topic-rows").getByRole("link", { name: "made-here" }).click();
  await page.getByRole("button", { name: "Edit…" }).click();
  await dialog.getByLabel("Partitions").fill("3");
  await dialog.locator('[name="retention_ms_unit"]').selectOption({ label: "days" });
  await dialog.locator('[name="retention_ms"]').fill("2");
  await dialog.getByRole("button", { name: "Save" }).click();
  await closed();
  await until("it is changed", async () => {
    const topic = await described("made-here");
    return topic?.partitions.length === 3 && JSON.stringify(topic).includes("172800000");
  }, page.faults);
  await page.getByRole("button", { name: "Delete…" }).click();
  await dialog.getByLabel("Name").fill("other");
  await dialog.getByRole("button", { name: "Delete" }).click();
  await at('this is not "made-here"');
  await dialog.getByLabel("Name").fill("made-here");
  await dialog.getByRole("button", { name: "Delete" }).click();
  await closed();
  await page.locator("#topic-table").waitFor();
  await until("it is gone", async () => !(await page.text("#topic-rows")).includes("made-here"), page.faults);

  await until("a group without members", () => nodes[0].ask("group", "reset", "idle", "--topic", "orders:1", "--to", "30", "--create"), nodes[0].lines);
  await page.view("Groups");
  await page.locator("#group-rows").getByRole("link", { name: "idle" }).click();
  await page.getByRole("button", { name: "Reset offsets…" }).click();
  assert.equal(await dialog.locator("code").innerText(), "cairn group reset idle --topic orders --to earliest");
  await dialog.getByText("Partition 1 will resume at offset 0.").waitFor();
  await dialog.getByRole("button", { name: "Reset", exact: true }).click();
  await closed();
  await until("it reads on from the beginning", async () =>
    /orders\s+1\s+0\s+40/.test(await page.getByRole("region", { name: "Offsets of idle" }).innerText()), page.faults);
});

test("records are paged through, opened and followed", async () => {
  await produce(nodes[1], "orders", numbered(0, 120), ["--partition", "0"]);
  await browse("orders");
  await rowCount(50);
  assert.match(await rows().first().innerText(), /0\s[^]*key-0[^]*Zürich/);
  await page.getByRole("button", { name: "Load more" }).click();
  await rowCount(100);
  assert.match(await rows().nth(50).innerText(), /key-50\s/);
  await opener(1).click();
  assert.equal(await page.locator("#record-rows pre").innerText(), '{\n  "number": 1,\n  "city": "Zürich"\n}');
  await page.getByLabel("Hex").check();
  assert.match(await page.locator("#record-rows pre").innerText(), /^000000 {2}7b 22 6e 75 6d 62 65 72 22 3a 31 2c 22 63 69 74 {2}\{"number":1,"cit/);
  await page.getByRole("radio", { name: "Text" }).check();

  await page.getByLabel("Order").selectOption("offset");
  await page.locator('[name="offset"]').fill("500");
  await search();
  await at("There is no record at offset 500: the partition ends before offset 120.");

  await page.locator('#find-form [name="partition"]').fill("");
  await page.getByRole("button", { name: "Follow" }).click();
  await rowCount(50);
  for (const partition of ["0", "1"]) {
    await produce(nodes[2], "orders", [{ value: `hot off press ${partition}` }], ["--partition", partition]);
    await rows().first().getByText(`hot off press ${partition}`).waitFor();
  }
  assert.equal(await rows().count(), 52);
  await page.getByRole("button", { name: "Follow", pressed: true }).click();
  await page.getByRole("button", { name: "Follow", pressed: false }).waitFor();
});

test("records are found in all partitions, linked to and saved", async () => {
  await produce(nodes[0], "orders", [{ key: "needle-1", value: `{"customer":{"id":77},"note":"${"x".repeat(5000)}"}` }], ["--partition", "2"]);
  await page.locator('[name="text"]').fill("NEEDLE");
  await page.getByRole("button", { name: "Search", exact: true }).click();
  await at("1 record found in all");
  await page.locator('[name="text"]').fill("77");
  await page.getByLabel("Match").selectOption("field");
  await page.locator('input[name="field"]').fill("customer.id");
  await page.getByRole("button", { name: "Search", exact: true }).click();
  await at("1 record found in all");
  assert.match(await rows().first().innerText(), /0\s+2\s[^]*needle-1/);
  const [saved] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Save" }).click()]);
  const record = JSON.parse(readFileSync(await saved.path(), "utf8"));
  assert.equal(JSON.parse(record.value).note.length, 5000, "whole, not as it is shown");

  await rows().first().click();
  await page.getByRole("button", { name: "Copy link" }).click();
  const link = page.url();
  assert.match(link, /topic=orders&partition=2&offset=0/);
  const colleague = await openPage(link);
  await colleague.locator("#record-rows pre", { hasText: '"id":77' }).waitFor();
  await colleague.context().close();

  // The pages of what is shown, whatever is typed meanwhile; a question that fails leaves no old rows.
  await browse("orders");
  await rowCount(50);
  await page.locator('[name="topic"]').fill("clicks.raw");
  await page.getByRole("button", { name: "Load more" }).click();
  await at("100 records of orders");
  await browse("ordres");
  await at("ordres");
  await rowCount(0);
  await browse("orders");
  await rowCount(50);
});

test("an answer that comes late is not shown over a later one", async () => {
  let release;
  const held = new Promise((resolve) => {
    page.route(/search\.json.*at=0%3A60&/, async (route) => {
      resolve();
      await new Promise((resolve) => (release = resolve));
      await route.continue().catch(() => {}); // nobody waits for it any more
    });
  });
  await page.getByLabel("Order").selectOption("offset");
  await page.locator('[name="offset"]').fill("60");
  await search();
  await held;
  await page.getByRole("button", { name: "Follow" }).click();
  await rowCount(50);
  release();
  const asOf = await page.text("#as-of");
  await until("a new status", async () => (await page.text("#as-of")) !== asOf, page.faults);
  await produce(nodes[2], "orders", [{ value: "still followed" }], ["--partition", "0"]);
  await at("still followed");
  assert.equal(await rows().count(), 51);
  await page.getByRole("button", { name: "Follow", pressed: true }).click();
  await page.unrouteAll();
});

test("what a record holds is text, whatever it is", async () => {
  const header = { name: kHostile, value: kHostile };
  await produce(nodes[0], "hostile", [{ key: kHostile, value: kHostile, headers: [header] }, { value: "\u202e\u0000\ud83d\ude00" },
    { value_base64: Buffer.from([0xff, 0, 1]).toString("base64") }, { value: "x".repeat(100_000) }, { value: null }, { value: "" }]);
  await browse("hostile");
  await rowCount(6);
  await opener(0).click();
  await opener(3).click();
  assert.equal(await page.locator("#record-rows pre").first().innerText(), kHostile);
  const [first] = await page.locator("#record-rows .headers").all();
  assert.equal((await first.innerText()).split(kHostile).length - 1, 3, "key, and name and value of the header");
  await page.getByRole("button", { name: "Show all" }).click();
  await until("the whole value", async () => (await page.locator("#record-rows pre").last().innerText()).length === 100_000, page.faults);
  const lines = await page.locator("#record-rows > tr:not(.detail)").allInnerTexts();
  assert.match(lines[2], /ff 00 01/);
  assert.match(lines[4], /null$/);
  assert.match(lines[5], /empty$/);
  await page.shot("hostile");
  assert.equal(await page.locator("#records img, #records script").count(), 0);
  assert.equal(await page.evaluate(() => window.hacked), undefined);
  // A topic that is not there, named by whoever sends a link.
  await browse(kHostile);
  await at("INVALID_TOPIC_NAME");
  assert.equal(await page.evaluate(() => window.hacked), undefined);
});

test("the keyboard is enough", async () => {
  const keyboard = await openPage(`http://${nodes[0].rpc}/`);
  await keyboard.locator("#alerts").getByText("Every partition").waitFor();
  const tabTo = async (what, found) => {
    for (let i = 0; i < 90; ++i) {
      await keyboard.keyboard.press("Tab");
      if (await keyboard.evaluate(found)) return;
    }
    assert.fail(`no way by Tab to ${what}`);
  };
  await tabTo("the link that skips the menu", () => document.activeElement.textContent === "Skip to the content");
  await keyboard.keyboard.press("Enter");
  assert.equal(await keyboard.evaluate(() => document.activeElement.id), "main");
  await keyboard.reload();
  await keyboard.locator("#alerts").getByText("Every partition").waitFor();
  await tabTo("the topics", () => document.activeElement.hash === "#topics");
  await keyboard.keyboard.press("Enter");
  await keyboard.locator("#topic-rows").getByText("orders").waitFor();
  assert.equal(await keyboard.evaluate(() => document.activeElement.textContent), "Topics", "one goes on where the view begins");
  await tabTo("the topic", () => document.activeElement.hash === "#topic/orders");
  assert.notEqual(await keyboard.evaluate(() => getComputedStyle(document.activeElement).outlineStyle), "none", "the focus is visible");
  await keyboard.keyboard.press("Enter");
  await keyboard.getByRole("button", { name: "Partition 0" }).waitFor();
  await tabTo("its first partition", () => document.activeElement.textContent === "Partition 0");
  await keyboard.keyboard.press("Space");
  await keyboard.locator("#record-rows").getByText("key-119", { exact: true }).waitFor();
  assert.equal(await keyboard.evaluate(() => document.activeElement.name), "text", "one is where the records are asked for");
  await keyboard.getByRole("button", { name: "Load more" }).waitFor();
  await tabTo("the next page", () => document.activeElement.id === "find-more");
  await keyboard.keyboard.press("Enter");
  await keyboard.locator("#record-rows").getByText("key-30", { exact: true }).waitFor();
  // What is shown anew every other second does not take the focus away.
  const asOf = await keyboard.text("#as-of");
  await until("a new status", async () => (await keyboard.text("#as-of")) !== asOf, keyboard.faults);
  assert.equal(await keyboard.evaluate(() => document.activeElement.id), "find-more");
  assert.deepEqual(keyboard.faults.filter(isFault), []);
  await keyboard.context().close();
});

test("it fits a phone, in light and in dark", async () => {
  for (const [name, colorScheme, width] of [["phone-light", "light", 360], ["phone-dark", "dark", 360], ["tablet", "light", 800]]) {
    const phone = await openPage(`http://${nodes[0].rpc}/`, { viewport: { width, height: 740 }, colorScheme, isMobile: width < 500, hasTouch: true });
    const fits = async (view) => {
      await phone.shot(`${name}-${view}`);
      assert.equal(await phone.overflow(), 0, `${name}: ${view}`);
    };
    if (name === "phone-light") await until("rates", async () => /\d/.test(await phone.locator(".chart .big").first().innerText()), phone.faults);
    await fits("overview");
    await phone.view("Topics");
    await phone.getByRole("link", { name: "orders" }).waitFor();
    await fits("topics");
    await phone.getByRole("link", { name: "orders" }).click();
    await phone.tab("Consumers");
    await phone.getByRole("region", { name: "Consumer groups of the topic" }).waitFor();
    await fits("topic");
    await phone.view("Groups");
    await phone.getByRole("link", { name: "billing" }).click();
    await phone.getByRole("region", { name: "Members of billing" }).waitFor();
    await fits("groups");
    await phone.view("Records");
    await phone.locator('[name="topic"]').fill("hostile");
    await search(phone);
    await opener(0, phone).click();
    await fits("records");
    await phone.view("Nodes");
    await phone.locator("#member-rows").getByText("granite").waitFor();
    await fits("nodes");
    await phone.view("Users");
    await phone.getByText("There is no policy").waitFor();
    await fits("users");
    const [ground, ink] = await phone.evaluate(() => ["background-color", "color"].map((property) =>
      getComputedStyle(document.body).getPropertyValue(property).match(/\d+/g).slice(0, 3).map(Number).reduce((a, b) => a + b)));
    assert.equal(ground < ink, colorScheme === "dark", name);
    assert.deepEqual(phone.faults.filter(isFault), []);
    await phone.context().close();
  }
});

test("nothing went wrong in the page so far, and it looks as it should", async () => {
  await browse("orders");
  await rowCount(50);
  for (const view of ["Overview", "Topics", "Groups", "Records", "Nodes"]) {
    await page.view(view);
    if (view === "Topics") await page.getByRole("link", { name: "orders" }).waitFor();
    await page.shot(`light-${view.toLowerCase()}`);
    await page.emulateMedia({ colorScheme: "dark" });
    await page.shot(`dark-${view.toLowerCase()}`);
    await page.emulateMedia({ colorScheme: "light" });
    assert.equal(await page.overflow(), 0, view);
  }
  // The browser itself writes down that an answer was an error; those of records are asked for above.
  assert.deepEqual(page.faults.filter(isFault), [], `screenshots are in ${kScreenshots}`);
});

// A node may not pass on the metrics of the others, errors were provoked, and the page of a topic may poll once more after its deletion.
const isFault = (fault) => !/Failed to load resource: the server responded with a status of (400|404|503).*\/(metrics\?node=|history\.txt\?node=|records\.json|search\.json|groups\.json|status\.json\?topic=made-here|cairn\.v1\.Admin\/DescribeTopic)/.test(fault);

test("a node that dies is shown, and so is that the page's own is gone", async () => {
  nodes[2].child.kill("SIGKILL");
  await page.view("Nodes");
  await until("granite is unreachable", async () => /granite[^]*unreachable/.test(await page.text("#node-cards")), page.faults);
  await page.view("Overview");
  await at("has not answered for");
  assert.equal(await page.locator("#alerts .alert.bad").count(), 1, "one alert for one cause");
  await until("it is said aloud", async () => (await page.locator("#announcer").innerText()).includes("granite"), page.faults);
  await page.locator("#alerts .alert.bad").getByText("What to do").click();
  await page.locator(".runbook").getByRole("heading", { name: "CairnNodeDown" }).waitFor();
  await at("Start the process.");
  await page.shot("runbook");
  await page.view("Topics");
  await page.getByLabel("Unhealthy only").check();
  await until("partitions miss a copy", async () => (await page.text("#topic-rows")).includes("under-replicated"), page.faults);
  await page.shot("node-down");
  await page.view("Overview");
  nodes[1].child.kill("SIGKILL");
  await page.locator("#alerts > li").first().getByText(/No quorum.*(granite and slate|slate and granite) do not respond/).waitFor();
  await page.shot("alone");
  await page.view("Groups");
  await at("Some consumer groups may be missing");
  await page.view("Topics");
  const orders = page.locator("#topic-rows > tr", { hasText: "orders" });
  await page.getByLabel("Unhealthy only").uncheck();
  await orders.getByText(/without leader|unknown/).waitFor();
  for (const label of ["Records", "Consumer lag"]) await orders.locator(`[data-label="${label}"]`).getByText("–").waitFor();
  await page.shot("alone-topics");
  assert.match(await page.text("#quorum"), /^No quorum/);
  await page.view("Nodes");
  assert.equal(await page.locator("#node-cards").getByText("unreachable").count(), 2);
  await page.shot("alone-nodes");
  await page.setViewportSize({ width: 360, height: 740 });
  await page.view("Overview");
  await page.shot("alone-phone");
  assert.equal(await page.overflow(), 0);
  nodes[0].child.kill("SIGKILL");
  await page.locator("#banner", { hasText: "This node does not answer since" }).waitFor();
  await page.shot("offline");
});

test("with certificates each sees what it may, and others a refusal that says why", async () => {
  const directory = scratchPath("certs");
  await run(kCairn, ["certs", "init", "--dir", directory]);
  await run(kCairn, ["certs", "issue", "secure", "--node", "--dir", directory]);
  for (const name of ["ops", "reader", "mallory"]) await run(kCairn, ["certs", "issue", name, "--dir", directory]);
  writeFileSync(scratchPath("model.conf"), `[request_definition]
r = sub, obj, act
[policy_definition]
p = sub, obj, act
[policy_effect]
e = some(where (p.eft == allow))
[matchers]
m = r.sub == p.sub && keyMatch(r.obj, p.obj) && regexMatch(r.act, p.act)
`);
  writeFileSync(scratchPath("policy.csv"), "p, ops, *, .*\np, reader, orders, consume\np, reader, group:readers, consume\n");
  const files = (name) => ["cert", "key", "ca"].map((file) =>
    `${directory}/${file === "ca" ? "ca" : file === "key" ? `${name}-key` : name}.pem`);
  const flags = (prefix, name) => files(name).flatMap((file, i) => [`--${prefix}tls-${["cert", "key", "ca"][i]}-file`, file]);
  const secure = await startNode("secure", [...flags("server-", "secure"), ...flags("peer-", "secure"),
    "--acl-model-file", scratchPath("model.conf"), "--acl-policy-file", scratchPath("policy.csv")]);
  const as = (name) => flags("", name);
  await run(kCairn, ["topic", "create", "orders", "--addr", secure.rpc, ...as("ops")]);
  await produce(secure, "orders", [{ value: "for the reader" }], as("ops"));
  const origin = `https://${secure.rpc}`;
  const open = (name) => openPage(`${origin}/`, {
    ignoreHTTPSErrors: true, // the authority is ours
    clientCertificates: [{ origin, certPath: files(name)[0], keyPath: files(name)[1] }],
  });
  const show = async (tab) => {
    await tab.view("Records");
    await tab.locator('[name="topic"]').fill("orders");
    await search(tab);
  };

  const ops = await open("ops");
  await ops.view("Topics");
  await ops.locator("#topic-rows").getByText("orders").waitFor();
  await show(ops);
  await ops.locator("#record-rows").getByText("for the reader").waitFor();
  assert.deepEqual(ops.faults, []);

  const reader = await open("reader");
  await reader.locator("#topic-rows").getByText("orders").waitFor();
  await show(reader);
  await reader.locator("#record-rows").getByText("for the reader").waitFor();
  const findGroup = async (tab, group) => {
    await tab.view("Groups");
    await tab.locator("#group-name").fill(group);
    await tab.getByRole("button", { name: "Find" }).click();
  };
  await findGroup(reader, "readers");
  await reader.getByText("there is no such consumer group").waitFor();
  await findGroup(reader, "others");
  await reader.getByText("reader not permitted to describe to group:others").waitFor();

  const mallory = await open("mallory");
  await mallory.getByText("There are no topics that you have access to.").waitFor();
  await show(mallory);
  await mallory.getByText("mallory not permitted to consume to orders").waitFor();
  assert.equal(await mallory.locator("#record-rows > tr").count(), 0);
  await mallory.shot("refused");
});
