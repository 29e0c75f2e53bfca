// An operator finds the busiest applications, and the bytes between zones, in the console.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { after, test } from "node:test";

import { openPage } from "./browser.js";
import { startNode } from "./cairn_nodes.js";
import { until } from "./serf_agents.js";

const children = [];
after(() => children.forEach((child) => child.kill("SIGKILL")));

test("the clients view lists applications and connections as text, and sums the zones", async () => {
  const node = await startNode("one", ["--bootstrap", "--rack", "zone-a", "--rack-networks", "zone-b=127.0.0.0/8"]);
  children.push(node.child);
  await until("it serves", async () => (await node.ask("cluster", "why"))?.waits.length === 0, node.lines);
  assert.ok(await node.ask("topic", "create", "orders"));
  const kcat = (id, ...words) => {
    children.push(
      spawn("kcat", ["-b", node.rpc, "-X", `client.id=${id}`, ...words], { stdio: ["pipe", "ignore", "ignore"] }),
    );
    return children.at(-1);
  };
  const kMarkup = "<img src=x onerror=alert(1)>";
  for (const id of ["billing-1", "billing-2"]) kcat(id, "-X", "client.rack=zone-a", "-C", "-t", "orders");
  const producer = kcat(kMarkup, "-P", "-t", "orders");
  const writes = setInterval(() => producer.stdin.write(`${"x".repeat(20_000)}\n`), 100);
  after(() => clearInterval(writes));
  producer.stdin.on("error", () => clearInterval(writes));

  const page = await openPage(`http://${node.rpc}/#clients`);
  const applications = page.getByRole("region", { name: "Applications" });
  await applications.getByRole("row", { name: /^billing .*reads orders/ }).waitFor();
  await applications.getByRole("rowheader", { name: kMarkup }).waitFor();
  const producers = page.locator("#zones").getByRole("row", { name: /^producer/ });
  await producers
    .locator('[data-label="Across zones"]')
    .getByText(/[kKM]i?B\/s/)
    .waitFor();
  await page.shot("clients");

  await page.getByLabel("Show").selectOption("connections");
  const connections = page.getByRole("region", { name: "Connections" });
  await connections.getByRole("rowheader", { name: "billing-2" }).first().waitFor();
  await page.shot("connections");
  await page.locator("#clients-form").getByLabel("Zone").selectOption("cross");
  await connections.getByRole("row", { name: /^billing-2 .*reads orders/ }).waitFor({ state: "detached" });
  await connections.getByRole("rowheader", { name: kMarkup }).first().waitFor();

  await page.locator("#clients-form").getByLabel("Text").fill("nobody");
  await page.keyboard.press("Enter");
  await page.getByText("No connection matches.").waitFor();
  assert.deepEqual(page.faults, []);
});
