// The console shows a mirror topic as read-only, with its lag, until it is promoted.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { kScreenshots, openPage } from "./browser.js";
import { startNode } from "./cairn_nodes.js";
import { run } from "./serf_agents.js";

const cairn = (node, ...words) => run(process.env.PROGRAM, [...words, "--addr", node.rpc]);

let east;
let west;
let page;

before(async () => {
  [east, west] = [await startNode("east", ["--bootstrap"]), await startNode("west", ["--bootstrap"])];
  await cairn(east, "topic", "create", "orders");
  await cairn(west, "mirror", "run", "--once", "--from", east.rpc);
  page = await openPage(`http://${west.rpc}/#topics`);
});
after(() => [east, west].forEach((node) => node?.child.kill("SIGKILL")));

test("a mirror topic shows its lag, and offers no way to produce", async () => {
  await page.getByRole("row", { name: /orders mirror.* ago/ }).waitFor();
  await page.screenshot({ path: `${kScreenshots}/standby-topics.png` });
  await page.getByRole("link", { name: "orders" }).click();
  await page.getByText(`read-only mirror of ${east.rpc}. Its lag was 0 offsets`).waitFor();
  await page.screenshot({ path: `${kScreenshots}/standby-topic.png` });
  assert.deepEqual(await page.locator("#topic-actions button").allTextContents(), ["Edit…", "Delete…"]);
  const asked = page.waitForResponse(/ListMirrors/);
  await page.goto(`http://${west.rpc}/?topic=orders#records`);
  await (await asked).finished();
  assert.ok(await page.locator("#produce").isHidden());
});

test("a promoted topic looks ordinary", async () => {
  await cairn(west, "mirror", "promote", "orders", "--force");
  await page.reload();
  await page.locator("#produce").waitFor();
  await page.goto(`http://${west.rpc}/#topic/orders`);
  await page.locator("#topic-actions").getByText("Produce…").waitFor();
  assert.ok(await page.locator("#topic-mirror").isHidden());
});
