// An administrator edits users, ACL rules and quotas, sorts tables and transfers a leader. Then the cluster loses its
// quorum.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { after, before, test } from "node:test";

import { openPage } from "./browser.js";
import { scratchPath, startNode } from "./cairn_nodes.js";
import { run, until } from "./serf_agents.js";

const kPasswords = { admin: "a long enough password", shop: "pässword of the shop" };
const nodes = [];
let page;

const cairn = async (user, ...words) =>
  (
    await run(process.env.PROGRAM, words, {
      env: { CAIRN_ADDR: nodes[0].rpc, CAIRN_USER: user, CAIRN_PASSWORD_FILE: scratchPath(user) },
    })
  ).stdout;
const succeeds = (...words) =>
  cairn(...words).then(
    () => true,
    () => false,
  );
const button = (name, within = page) => within.getByRole("button", { name, exact: true });
const region = (name) => page.getByRole("region", { name, exact: true }).last();
const firstCells = (name) => region(name).getByRole("rowheader").allInnerTexts();

// Returns the words of the equivalent command.
async function submit(opener, fields, verb) {
  await opener.click();
  const dialog = page.getByRole("dialog");
  for (const [name, value] of Object.entries(fields)) {
    const field = dialog.locator(`[name="${name}"]`);
    if (name === "operation") await dialog.getByLabel(value, { exact: true }).check();
    else
      await ((await field.evaluate(({ tagName }) => tagName === "SELECT"))
        ? field.selectOption(value)
        : field.fill(value));
  }
  const command = await dialog.locator("code").innerText();
  await page.shot(`admin-${command.split(" ").slice(1, 3).join("-")}`);
  await button(verb, dialog).click();
  await dialog.waitFor({ state: "detached" });
  return command.replaceAll("'", "").split(" ").slice(1);
}

before(async () => {
  for (const [user, password] of Object.entries(kPasswords)) writeFileSync(scratchPath(user), password);
  const flags = ["--passwords", "--admin-password-file", scratchPath("admin"), "--acl-rules"];
  const certs = scratchPath("certs");
  for (const words of [["init"], ["issue", "node", "--node"]])
    execFileSync(process.env.PROGRAM, ["certs", ...words, "--dir", certs]);
  for (const [kind, name] of Object.entries({ cert: "node", key: "node-key", ca: "ca" }))
    flags.push(`--peer-tls-${kind}-file=${certs}/${name}.pem`);
  for (const name of ["one", "two", "three"])
    nodes.push(
      await startNode(name, [
        ...flags,
        ...(name === "one" ? ["--bootstrap"] : ["--start-join-addrs", nodes[0].address]),
      ]),
    );
  await until(
    "three nodes",
    () => succeeds("admin", "topic", "create", "orders", "-p", "3", "-r", "3"),
    nodes[0].lines,
  );
  page = await openPage(`http://${nodes[0].rpc}/#users`, {
    httpCredentials: { username: "admin", password: kPasswords.admin },
  });
});
after(() => nodes.forEach(({ child }) => child.kill("SIGKILL")));

test("a new user logs in with each mechanism, within its new rule and quota", async () => {
  await submit(button("New user…"), { name: "shop", password: kPasswords.shop, repeated: kPasswords.shop }, "Save");
  for (const mechanism of ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]) {
    const settings = [
      "security.protocol=SASL_PLAINTEXT",
      `sasl.mechanism=${mechanism}`,
      "sasl.username=shop",
      `sasl.password=${kPasswords.shop}`,
    ];
    await run("kcat", ["-L", "-m", "60", "-b", nodes[0].rpc, ...settings.flatMap((setting) => ["-X", setting])]);
  }
  assert.equal(await succeeds("shop", "topic", "create", "shop-a"), false);
  const allow = await submit(button("New rule…"), { principal: "shop", operation: "all", pattern: "shop-*" }, "Add");
  const limit = await submit(button("New quota…"), { key: "partitions", topics: "shop-*", limit: "2" }, "Save");
  const state = async () => (await cairn("admin", "acl", "list")) + (await cairn("admin", "quota", "list"));
  const fromForms = await state();
  for (const command of [allow, limit]) await cairn("admin", ...command);
  assert.equal(await state(), fromForms, "the commands are equivalent");
  assert.equal(await succeeds("shop", "topic", "create", "shop-a", "-p", "3"), false);
  await submit(button("Edit…", region("Quotas")), { limit: "3" }, "Save");
  await cairn("shop", "topic", "create", "shop-a", "-p", "3");
});

test("a header sorts by value, and again in reverse", async () => {
  await submit(button("New quota…"), { user: "shop", limit: "900", unit: "KiB" }, "Save");
  await submit(button("New quota…"), { user: "*", limit: "2", unit: "MiB" }, "Save");
  await region("Quotas").getByText("each user").waitFor();
  await button("Limit").click();
  assert.deepEqual(await firstCells("Quotas"), ["each user", "user shop", "topics shop-*"]);
  await button("Limit").click();
  assert.deepEqual(await firstCells("Quotas"), ["topics shop-*", "user shop", "each user"]);
  await page.shot("admin-users");
});

test("the quota, the rule and the user are removed", async () => {
  await submit(button("Remove…", region("Quotas")).first(), {}, "Remove");
  await cairn("shop", "topic", "create", "shop-b");
  await submit(button("Remove…", region("ACL rules")), {}, "Remove");
  assert.equal(await succeeds("shop", "topic", "create", "shop-c"), false);
  await submit(button("Delete…", region("Users with passwords")).last(), { name: "shop" }, "Delete");
  assert.equal(await succeeds("shop", "topic", "list"), false);
});

test("a leader is transferred", async () => {
  await until(
    "a settled cluster",
    async () => JSON.parse(await cairn("admin", "cluster", "why", "-o", "json")).waits.length === 0,
    nodes[0].lines,
  );
  await page.goto(`http://${nodes[0].rpc}/#topic/orders`);
  const name = (await submit(button("Transfer…").first(), {}, "Transfer")).at(-1);
  const members = JSON.parse(await cairn("admin", "cluster", "status", "-o", "json")).nodes;
  const to = members.find((member) => member.name === name).id;
  await until(
    "the new leader",
    async () =>
      JSON.parse(await cairn("admin", "cluster", "status", "--topic", "orders", "-o", "json")).partitions[0].leader ===
      to,
    nodes[0].lines,
  );
  assert.deepEqual(
    page.faults.filter((fault) => fault.startsWith("script")),
    [],
  );
});

test("a failed node is one finding, and a change without a quorum shows its error", async () => {
  nodes[2].child.kill("SIGKILL");
  await page.view("Overview");
  await page.locator("#alerts .bad").getByText("three").first().waitFor();
  await until("one finding", async () => (await page.locator("#alerts > li").count()) === 1, nodes[0].lines);
  await page.shot("admin-node-down");
  nodes[1].child.kill("SIGKILL");
  await page.view("Topics");
  await page.locator("#quorum").waitFor();
  await button("State", page.locator("#topic-table")).click();
  await page.shot("admin-topics-without-quorum");
  await page.view("Users");
  await button("Remove…", region("Quotas")).first().click();
  await button("Remove").click();
  await page
    .getByRole("dialog")
    .getByRole("alert")
    .getByText(/controller/)
    .waitFor({ timeout: 60_000 });
  await page.shot("admin-without-quorum");
  await page.context().close();
});
