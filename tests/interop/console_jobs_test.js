// What people open the console for, on a node with more than a thousand topics: each job in at most four clicks.
// Screenshots go beside the packages.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { after, before, test } from "node:test";

import { openPage } from "./browser.js";
import { scratchPath, startNode } from "./cairn_nodes.js";
import { coordinatorOf, joinGroup } from "./group_member.js";
import { run, until } from "./serf_agents.js";

const kCairn = process.env.PROGRAM;
const kTopics = Number(process.env.CAIRN_TOPICS ?? 1_100);
const kMostClicks = 4;
let node;
let page;

before(async () => {
  node = await startNode("stone", ["--bootstrap", "--metrics-max-partitions", "10000"]);
  await until("it serves", async () => (await node.ask("cluster", "why"))?.waits.length === 0, node.lines);
});

after(() => node?.child.kill("SIGKILL"));

async function call(method, request) {
  const response = await fetch(`http://${node.rpc}/cairn.v1.${method}`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(request),
  });
  assert.equal(response.status, 200, await response.text());
}

// `cairn produce --jsonl` takes them.
async function produce(topic, records) {
  const file = scratchPath("records.jsonl");
  writeFileSync(file, records.map((record) => JSON.stringify(record) + "\n").join(""));
  await run(kCairn, ["produce", topic, "--addr", node.rpc, "--jsonl", "--file", file]);
}

// Runs `steps(click)`, which ends when the answer is in the page.
async function job(t, steps) {
  let clicks = 0;
  const begin = performance.now();
  await steps(async (locator) => {
    ++clicks;
    await locator.click();
  });
  t.diagnostic(`${clicks} clicks, ${Math.round(performance.now() - begin)} ms`);
  assert.ok(clicks <= kMostClicks, `${clicks} clicks`);
}
const link = (name) => page.locator(".bar nav").getByRole("link", { name });
const button = (name, options = {}) => page.getByRole("button", { name, ...options });

test("a new node shows how the first record gets in, and then the record", async () => {
  page = await openPage(`http://${node.rpc}/`);
  await page.getByRole("heading", { name: "Write the first record" }).waitFor();
  await page.shot("first-visit");
  const commands = (await page.locator("#start-steps code").allInnerTexts()).filter((text) =>
    /cairn (topic|produce|consume)/.test(text),
  );
  assert.equal(commands.length, 3);
  const shell = (command) => run("sh", ["-c", command.replaceAll("cairn ", `${kCairn} `)]);
  await shell(commands[0]);
  await shell(commands[1]);
  assert.equal((await shell(commands[2])).stdout, "hello, world\n");
  await button("Show it").click();
  await page.locator("#record-rows").getByText("hello, world").waitFor();
  assert.deepEqual(page.faults, []);
  await page.context().close();
});

test("there are more than a thousand topics, all of which are found", async () => {
  const names = Array.from({ length: kTopics }, (_, i) => `shop-${String(i).padStart(4, "0")}.events`);
  for (let i = 0; i < names.length; i += 50) {
    await Promise.all(names.slice(i, i + 50).map((name) => call("Admin/CreateTopic", { name, partitionCount: 1 })));
  }
  await call("Admin/CreateTopic", { name: "zebra-orders", partitionCount: 3 });
  await produce(
    "zebra-orders",
    Array.from({ length: 500 }, (_, i) => ({
      key: `order-${i}`,
      value: `{"id":${i},"customer":{"name":"c${i % 7}"}}`,
    })),
  );
  await until(
    "a group is behind",
    () => node.ask("group", "reset", "billing", "--topic", "zebra-orders", "--to", "earliest", "--create"),
    node.lines,
  );
  await until(
    "it has a member",
    async () =>
      joinGroup(await coordinatorOf(node.rpc, "billing"), "billing", "invoices", [["zebra-orders", [0, 1, 2]]]),
    node.lines,
  );

  page = await openPage(`http://${node.rpc}/#topics`);
  await page.getByText(`1 to 50 of ${(kTopics + 3).toLocaleString("en")} topics`).waitFor();
  await button("Next topics").click();
  await page.getByText("51 to 100 of").waitFor();
  await page.getByLabel("Filter", { exact: true }).fill("ZEBRA");
  await page.locator("#topic-rows").getByText("zebra-orders").waitFor();
  await page.getByLabel("Filter", { exact: true }).fill("1099.events");
  await page.locator("#topic-rows").getByText("shop-1099.events").waitFor();
  assert.equal(await page.locator("#topic-rows > tr").count(), 1);
  await page.getByLabel("Filter", { exact: true }).fill("");
  await page.shot("thousand-topics");
  await page.view("Overview");
});

test("a view downloads only what it shows", async (t) => {
  const sizeOf = async (route) => (await (await page.waitForResponse(route)).body()).length;
  for (const view of ["Topics", "Nodes", "Overview"]) {
    await page.view(view);
    // A request of the previous view may be under way, and "Nodes" first ranks all topics.
    for (let i = 0; i < 2; ++i) await sizeOf(/\/metrics/);
    const [metrics, status] = await Promise.all([sizeOf(/\/metrics.*whole=$/), sizeOf(/\/status.json/)]);
    t.diagnostic(`${view}: ${metrics} bytes of metrics and ${status} of status in each refresh`);
    assert.ok(metrics + status < 100_000, view);
  }
});

test("sorting covers the topics of all pages", async () => {
  await page.view("Topics");
  const sort = async (column, first) => {
    await page.locator("#topic-table").getByRole("button", { name: column, exact: true }).click();
    await page.locator("#topic-rows > tr").first().getByText(first).waitFor();
  };
  for (const column of ["Partitions", "Size", "Records", "Consumer lag"]) {
    await sort(column, "zebra-orders");
    if (column === "Size") await page.shot("sorted-topics");
    await sort("Topic", "default");
  }
  await sort("Topic", "zebra-orders");
  await page.view("Overview");
});

test("find an order of yesterday", (t) =>
  job(t, async (click) => {
    await click(link("Records"));
    await page.getByRole("combobox", { name: "Topic" }).fill("zebra-orders");
    await page.locator('[name="text"]').fill("order-437");
    await page.getByLabel("Since").fill(new Date(Date.now() - 86_400_000).toISOString().slice(0, 19));
    await click(button("Search", { exact: true }));
    await page.locator("#records-range", { hasText: "1 record found in all" }).waitFor();
  }));

test("copy a link to a record, and save what is shown", async (t) => {
  await job(t, async (click) => {
    await click(button("open the record"));
    await click(button("Copy link"));
    assert.match(page.url(), /topic=zebra-orders&partition=\d&offset=\d+#records/);
  });
  await job(t, async (click) => {
    const [saved] = await Promise.all([page.waitForEvent("download"), click(button("Save"))]);
    assert.equal(saved.suggestedFilename(), "zebra-orders.jsonl");
  });
});

test("see which group is behind, and whether it catches up", async (t) => {
  await job(t, async (click) => {
    await click(link("Overview"));
    await page.locator("#behind-groups li", { hasText: "billing" }).getByText("500 records to read").waitFor();
    await click(page.getByRole("link", { name: "billing" }));
    await page.getByRole("region", { name: "Offsets of billing" }).getByText("invoices").first().waitFor();
  });
  // That takes several readings.
  await page.locator("#group-facts").getByText("does not catch up").waitFor();
});

test("see what fills a disk, and keep less of it", (t) =>
  job(t, async (click) => {
    await click(link("Nodes"));
    await page.getByText("disk free").waitFor();
    await click(page.locator("#largest-topics").getByRole("link", { name: "zebra-orders" }));
    await click(button("Edit…"));
    await page.locator('[name="retention_ms_unit"]').selectOption({ label: "days" });
    await page.locator('[name="retention_ms"]').fill("2");
    await click(page.getByRole("dialog").getByRole("button", { name: "Save" }));
    await page.getByRole("dialog").waitFor({ state: "detached" });
  }));

test("make a topic", (t) =>
  job(t, async (click) => {
    await click(link("Topics"));
    await click(button("New topic…"));
    await page.getByRole("dialog").getByLabel("Name").fill("made-here");
    await click(button("Create"));
    await page.getByRole("dialog").waitFor({ state: "detached" });
  }));

test("see the rates of the last hour", (t) =>
  job(t, async (click) => {
    await click(link("Overview"));
    await click(page.getByLabel("Last hour"));
    await page.locator(".chart", { hasText: "Records in" }).waitFor();
  }));

test("learn what to do about a line", (t) =>
  job(t, async (click) => {
    await click(page.locator("#behind").getByText("What to do"));
    await page.locator(".runbook").getByText("start or repair the application").waitFor();
  }));

test("links of earlier versions lead to the same places", async () => {
  for (const [address, title] of [
    ["/#members", "Members"],
    ["/#nodes", "Nodes"],
    ["/#overview", "Health"],
    ["/#groups", "Consumer groups and queues"],
  ]) {
    const old = await openPage(`http://${node.rpc}${address}`);
    await old.getByRole("heading", { name: title, exact: true }).waitFor();
    await old.context().close();
  }
  const old = await openPage(`http://${node.rpc}/?topic=zebra-orders&partition=0&offset=3#records`);
  await old.locator("#record-rows pre").waitFor();
  assert.match(await old.locator("#record-rows > tr").first().innerText(), /^3\s/);
  // "Back" leads to the view before.
  await old.view("Nodes");
  await old.goBack();
  await old.getByRole("heading", { name: "Records", exact: true }).waitFor();
  await old.context().close();
});

test("what a screen reader gets has a name for each view, list and control", async () => {
  for (const view of ["Overview", "Topics", "Groups", "Records", "Nodes", "Users"]) {
    await page.view(view);
    assert.equal(await link(view).getAttribute("aria-current"), "page");
    const nameless = await page.evaluate(() =>
      [...document.querySelectorAll("button, input, select, [role=region], table")]
        .filter(
          (element) =>
            element.checkVisibility() &&
            !(
              element.getAttribute("aria-label") ||
              element.getAttribute("aria-labelledby") ||
              element.labels?.length ||
              element.caption ||
              element.textContent.trim()
            ),
        )
        .map((element) => element.outerHTML),
    );
    assert.deepEqual(nameless, [], view);
  }
  assert.deepEqual(page.faults, []);
});
