// The console lists subjects, shows the differences of versions, and decodes records without configuration.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { after, before, test } from "node:test";

import avro from "avsc";

import { kScreenshots, openPage } from "./browser.js";
import { scratchPath, startNode } from "./cairn_nodes.js";
import { run } from "./serf_agents.js";

const kCairn = process.env.PROGRAM;
const kOddSubject = "shop/<img src=x> 100%.proto";
const order = (...more) => ({ type: "record", name: "Order", namespace: "shop", fields: [
  { name: "customer", type: "string", doc: "<b>who</b> pays" }, { name: "items", type: { type: "array", items: "string" } }, ...more] });
const kVersions = [order({ name: "id", type: "int" }), order({ name: "id", type: "long" }),
  order({ name: "id", type: "long" }, { name: "note", type: ["null", "string"], default: null })];

let node;
let page;

async function register(subject, file, text) {
  writeFileSync(scratchPath(file), text);
  await run(kCairn, ["schema", "register", subject, scratchPath(file), "--addr", node.rpc]);
}
const lines = async (tag) => (await page.locator(`#subject-text ${tag}`).allTextContents()).map((line) => line.trim());

before(async () => {
  node = await startNode("stone", ["--bootstrap"]);
  page = await openPage(`http://${node.rpc}/#schemas`);
});
after(() => node?.child.kill("SIGKILL"));

test("an empty registry names its URL", async () => {
  await page.getByText(`schema.registry.url=http://${node.rpc}`).waitFor();
});

test("a subject shows what each version has changed", async () => {
  for (const version of kVersions) await register("orders-value", "order.avsc", JSON.stringify(version));
  await register(kOddSubject, "odd.proto", 'syntax = "proto3";\nmessage Odd {}\n');
  await page.reload();
  await page.getByRole("link", { name: "orders-value" }).waitFor();
  await page.screenshot({ path: `${kScreenshots}/schemas.png` });
  await page.getByRole("link", { name: "orders-value" }).click();
  await page.getByText("from version 2 to 3: 1 added, 0 removed").waitFor();
  assert.deepEqual(await lines("ins"), ['{"name": "note", "type": ["null", "string"], "default": null}']);
  await page.getByLabel("Compare with").selectOption("1");
  await page.getByText("from version 1 to 3: 2 added, 1 removed").waitFor();
  assert.deepEqual(await lines("del"), ['{"name": "id", "type": "int"}']);
  assert.deepEqual(await lines("b"), []);
  await page.screenshot({ path: `${kScreenshots}/subject.png` });
});

test("the name of a subject stays text, also in its link", async () => {
  await page.getByRole("link", { name: "Schemas" }).click();
  await page.locator("#subject-filter").fill("IMG");
  await page.getByRole("link", { name: "orders-value" }).waitFor({ state: "detached" });
  await page.getByRole("link", { name: kOddSubject }).click();
  await page.reload();
  await page.getByText("message Odd {}").waitFor();
  assert.equal(await page.locator("#subject-title").textContent(), kOddSubject);
});

test("records are decoded by their schema IDs", async () => {
  const value = Buffer.concat([Buffer.from([0, 0, 0, 0, 1]), avro.Type.forSchema(kVersions[0]).toBuffer({ customer: "Ann", items: [], id: 4711 })]);
  writeFileSync(scratchPath("records.jsonl"), JSON.stringify({ value_base64: value.toString("base64") }));
  await run(kCairn, ["produce", "default", "--addr", node.rpc, "--jsonl", "--file", scratchPath("records.jsonl")]);
  await page.goto(`http://${node.rpc}/?topic=default#records`);
  await page.getByText(/"id":\s*4711/).first().waitFor();
  assert.deepEqual(page.faults, []);
});
