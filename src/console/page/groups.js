// The consumer groups, each of which opens to its members and offsets. The list comes from the metrics of all nodes, and the details
// from the group's coordinator. Clients choose all names, so they are shown as text.
import { ask, call } from "./ask.js";
import { makeCharts } from "./charts.js";
import { byId, el, inputById, reconcile, setAttribute, setText } from "./dom.js";
import { count, kNothing, plural, scaled, short, span } from "./format.js";
import { deleteGroup, resetGroup, skipRecord } from "./group_actions.js";
import { partitionKey, sumLags } from "./metrics.js";
import { kPageSize, makePager } from "./pager.js";
import { createQueue, makeQueueButtons } from "./queue_actions.js";
import { makeQueueTable } from "./queue_table.js";
import { actionsOn, session } from "./session.js";
import { makeSortable, sortedBy } from "./sorting.js";
import { makeTable, stateCell } from "./tables.js";
import { goTo } from "./views.js";

const kPast = 60; // readings, as many as a chart shows
const kMostDescribed = 50; // groups, for a user who cannot read the metrics

const open = new Map(); // name → {answer, actions} or {error}; null until there is a response
const named = new Set(); // asked for by name, whether or not they are listed
const past = new Map(); // name → its last readings
let listed = new Map(); // as ClusterMetrics.groups
let missing = "Loading…"; // why the list is incomplete; "" if it is complete
let reopen = () => {};
let pages;
let order;

export const listedGroups = () => listed;
export const groupsNote = () => missing;

// `onFilter()` shows all of this again; `onOpen()` asks for the groups that are open, too.
export function setUpGroups({ onFilter, onOpen }) {
  reopen = onOpen;
  byId("new-queue").addEventListener("click", () => createQueue(openGroup));
  byId("group-table").append(el("tbody", { role: "rowgroup", id: "group-rows" }));
  pages = makePager(byId("group-pages"), "group", onFilter);
  const restart = () => {
    pages.restart();
    onFilter();
  };
  order = makeSortable(document.querySelectorAll("#group-table th"), restart);
  inputById("group-name").addEventListener("input", restart);
  byId("groups-form").addEventListener("submit", (event) => {
    event.preventDefault();
    if (inputById("group-name").value !== "") openGroup(inputById("group-name").value);
  });
}

// Shows a group with its details, whether or not it is listed.
export function openGroup(name) {
  goTo("groups");
  named.add(name);
  if (!open.has(name)) open.set(name, null);
  inputById("group-name").value = name;
  pages.restart();
  reopen();
}

const kOrder = { bad: 0, warn: 1, ok: 2, plain: 3 };

// [{name, lag, word, kind}] of groups that have something left to read, those that need help first.
export function groupsBehind() {
  const behind = [...listed].filter(([, { lag }]) => lag > 0).map(([name, { lag, members }]) => {
    const [word, kind] = progressOfGroup(name, members);
    return { name, lag, word, kind };
  });
  return behind.sort((a, b) => kOrder[a.kind] - kOrder[b.kind] || b.lag - a.lag);
}

export const loadOpenGroups = (signal) => Promise.all([...open.keys()].map(async (name) => {
  const said = await ask("/groups.json", { group: name }, signal).then(async (answer) => {
    const objects = [`group:${name}`, ...new Set(answer.partitions.map(({ topic }) => topic))];
    return { answer, actions: new Map(await Promise.all(objects.map(async (object) => /** @type {const} */ ([object, await actionsOn(object)])))) };
  }).catch((error) => ({ error: error.message }));
  if (open.has(name)) open.set(name, said);
}));

// Lists the groups for a user who may describe them, but not the cluster.
export async function loadPermittedGroups(signal) {
  try {
    const { groups = [] } = await call("cairn.v1.Groups/ListGroups", {});
    const described = await Promise.all(groups.map(async ({ group, state, members = 0 }, i) => {
      const answer = i < kMostDescribed ? await ask("/groups.json", { group }, signal).catch(() => undefined) : undefined;
      return [group, { state, members, read: null, ...sumLags(answer?.partitions ?? []) }];
    }));
    takeGroups(new Map(described), groups.length > kMostDescribed ? `The lag is shown for the first ${kMostDescribed} groups; open another one to see its lag.` : "");
  } catch (error) {
    takeGroups(new Map(), `The consumer groups are unknown: ${error.message}`);
  }
}

/** Takes the current list, and remembers a reading of each group. @param {Map<string, any>} groups @param {string} note why it is incomplete */
export function takeGroups(groups, note) {
  const ms = performance.now();
  listed = groups;
  missing = note;
  for (const name of past.keys()) if (!groups.has(name)) past.delete(name);
  for (const [name, { lag, read }] of groups) {
    if (!past.has(name)) past.set(name, []);
    const readings = past.get(name);
    readings.push({ lag, read, ms });
    if (readings.length > kPast) readings.shift();
  }
}

// ---- one group ----

// Lag rises between commits and drops at each, so only its lowest values over several commits show a trend.
const kTrendMs = 70_000;
const kLeastTrendSeconds = 12;
const kOnItsWay = 10; // seconds of reading that are no delay

/** Whether a group keeps up, as [word, kind]. @param {{lag: ?number, read: ?number, ms: number}[]} readings */
export function progressOf(readings, members) {
  const last = readings.at(-1);
  if (last === undefined || last.lag === null) return ["", "plain"];
  if (last.lag === 0) return ["caught up", "ok"];
  if (members === 0) return ["no consumers", "warn"];
  const recent = readings.filter(({ lag, ms }) => lag !== null && last.ms - ms <= kTrendMs);
  const seconds = (last.ms - recent[0].ms) / 1000;
  if (seconds < kLeastTrendSeconds) return ["", "plain"];
  const lowest = (some) => some.reduce((low, one) => (one.lag < low.lag ? one : low));
  const middle = last.ms - seconds * 500;
  const [before, now] = [lowest(recent.filter(({ ms }) => ms < middle)), lowest(recent.filter(({ ms }) => ms >= middle))];
  const read = recent.reduce((sum, one) => sum + (one.read ?? 0), 0) / recent.length;
  if (now.lag <= read * kOnItsWay) return ["keeps up", "ok"];
  const growth = (now.lag - before.lag) / Math.max((now.ms - before.ms) / 1000, seconds / 2);
  if (growth >= 0.5) return [`falls behind by ${short(growth)}/s`, "bad"];
  if (growth > -0.5) return ["does not catch up", "warn"];
  return [`caught up in ${span(last.lag / -growth)}`, "ok"];
}

// A stable group without members is a queue whose workers are no Kafka clients.
export const progressOfGroup = (name, members) => progressOf(past.get(name) ?? [], listed.get(name)?.state === "Stable" ? members || 1 : members);

const kStateKinds = { Stable: "ok", Empty: "plain", PreparingRebalance: "warn", CompletingRebalance: "warn" };
const kGroupColumns = ["Members", "Partitions", "Read /s", "Lag"];

function makeGroup({ name }) {
  const button = el("button", { type: "button", class: "opener", "aria-expanded": "false", onclick: () => {
    if (!open.delete(name)) open.set(name, null);
    else named.delete(name);
    reopen();
  } }, name);
  const cells = kGroupColumns.map((label) => el("td", { role: "cell", class: "number", "data-label": label }, kNothing));
  const progress = stateCell((members) => progressOfGroup(name, members))();
  const state = stateCell((word) => [word ?? "unknown", kStateKinds[word] ?? "warn"])();
  const element = el("tr", { role: "row" }, el("th", { role: "rowheader", scope: "row", class: "code foreign" }, button), ...cells,
    el("td", { role: "cell", "data-label": "Progress" }, progress.element), el("td", { role: "cell", "data-label": "State" }, state.element));
  const update = ({ seen, answer }) => {
    setAttribute(button, "aria-expanded", open.has(name));
    // An open group shows the sum of the rows below it.
    const sums = answer?.left_out === 0 ? sumLags(answer.partitions) : seen;
    const members = answer?.members.length ?? seen?.members;
    const values = [count(members), count(sums?.partitions), short(seen?.read ?? null), count(sums?.lag)];
    cells.forEach((cell, i) => setText(cell, values[i]));
    progress.update(members);
    state.update(answer?.state ?? seen?.state);
  };
  return { element, update };
}

// "orders 0–3, 7; clicks 1"
function readsText(reads) {
  return reads.map(({ topic, partitions }) => {
    const sorted = [...partitions].sort((a, b) => a - b);
    const runs = [];
    for (const number of sorted) {
      const run = runs.at(-1);
      if (run !== undefined && number === run[1] + 1) run[1] = number;
      else runs.push([number, number]);
    }
    return `${topic} ${runs.map(([first, last]) => (first === last ? first : `${first}–${last}`)).join(", ")}`;
  }).join("; ");
}

function makeDetails({ name }) {
  const note = el("p", { class: "note" });
  const chartBox = el("div", { class: "charts" });
  const charts = makeCharts(chartBox, [
    { title: "Lag", lines: [{ field: "lag" }], show: (number) => scaled(number, " records").map((part) => part.trim()) },
    { title: "Read", lines: [{ field: "read" }], show: (number) => [scaled(number)[0], `${scaled(number)[1]}/s`] },
  ], past.get(name) ?? []);
  let drawn = past.get(name)?.at(-1);
  const failure = el("p", { class: "alert bad", role: "alert", hidden: true });
  const fail = (error) => {
    failure.hidden = false;
    setText(failure, error.message);
  };
  const members = makeTable(`Members of ${name}`, [
    { label: "Client", kind: "code foreign", text: (member) => member.client_id },
    { label: "Host", kind: "code foreign", text: (member) => member.host },
    { label: "Assignment", kind: "foreign", text: ({ reads }) => (reads.length === 0 ? "none" : readsText(reads)) },
    { label: "Member ID", kind: "code foreign", text: (member) => member.instance ?? member.id },
  ], (member) => member.id);
  let topics = []; // whose offsets the user may reset
  const makeSkip = (row) => {
    const element = el("button", { type: "button", class: "small", title: `Skip the next record of ${row.topic}, partition ${row.partition}`, onclick: () => {
      failure.hidden = true;
      skipRecord(name, row, reopen).catch(fail);
    } }, "Skip…");
    return { element, update: ({ topic, lag }) => { element.hidden = !(lag > 0) || !topics.includes(topic); } };
  };
  const partitions = makeTable(`Offsets of ${name}`, [
    { label: "Topic", make: ({ topic }) => ({ element: el("a", { class: "code foreign", href: `#topic/${topic}` }, topic), update: () => {} }) },
    ...[["Partition", "partition"], ["Committed", "committed"], ["End", "end"], ["Lag", "lag"]].map(([label, field]) =>
      ({ label, kind: "number", text: (row) => count(row[field]) })),
    { label: "Client", kind: "code foreign", text: (row) => row.client },
    { label: "Next record", kind: "optional", unsorted: true, make: makeSkip },
  ], partitionKey);
  const backlog = makeQueueTable(name);
  const queueButtons = makeQueueButtons(name, reopen);
  const blocked = el("p", { class: "alert bad", hidden: true });
  const reset = el("button", { type: "button", class: "small", hidden: true, onclick: () => resetGroup(name, topics, reopen) }, "Reset offsets…");
  const remove = el("button", { type: "button", class: "small", hidden: true, onclick: () => deleteGroup(name, () => {
    open.delete(name);
    named.delete(name);
    listed.delete(name);
    reopen();
  }) }, "Delete group…");
  const update = ({ said, answer }) => {
    const rows = answer?.partitions ?? [];
    const mayDo = (action, object = `group:${name}`) => said?.actions?.get(object)?.includes(action) ?? false;
    topics = mayDo("consume") ? [...new Set(rows.map(({ topic }) => topic))].filter((topic) => mayDo("consume", topic)) : [];
    reset.hidden = topics.length === 0;
    remove.hidden = !mayDo("delete");
    queueButtons.update(answer?.queue, mayDo);
    const reading = past.get(name)?.at(-1);
    if (reading !== undefined && reading !== drawn) charts.push(reading);
    drawn = reading;
    chartBox.hidden = reading === undefined;
    const notes = [];
    if (said === null) notes.push("Loading members…");
    else if (answer === undefined) notes.push(said.error);
    else {
      if (answer.queue) notes.push(answer.state === "Empty" ? "This queue has no workers." : "This group is a queue. Only its Kafka clients are members.");
      else if (answer.members.length === 0) notes.push("The group has no members.");
      if (answer.queue?.paused) notes.push("It is paused.");
      if (rows.length === 0) notes.push("The group has no committed offsets.");
      if (answer.left_out > 0) notes.push(`${plural(answer.left_out, "partition")} more are not shown.`);
    }
    setText(note, notes.join(" "));
    const clients = new Map(answer?.members.map((member) => [member.id, member.client_id]));
    members.update(answer?.members ?? []);
    const shown = rows.map((row) => ({ ...row, client: row.member === null ? kNothing : clients.get(row.member) ?? row.member }));
    partitions.update(answer?.queue ? [] : shown);
    backlog.update(answer?.queue ? shown : []);
    const problems = [answer?.queue?.dead_letter_error && `Failed jobs wait: ${answer.queue.dead_letter_error}.`, answer?.queue?.warning && `The queue ${answer.queue.warning}.`].filter(Boolean);
    blocked.hidden = problems.length === 0;
    setText(blocked, problems.join(" "));
  };
  const element = el("tr", { role: "row", class: "detail" }, el("td", { role: "cell", colspan: String(kGroupColumns.length + 3) },
    el("div", { class: "details" }, note, el("div", { class: "controls" }, ...queueButtons.elements, reset, remove), failure, blocked, chartBox, members.element, partitions.element, backlog.element)));
  return { element, update };
}

// ---- all of them ----

export function showGroups() {
  const groups = listed;
  const wanted = inputById("group-name").value.trim().toLowerCase();
  const valueOf = (name) => {
    const { members, partitions, read, lag, state } = groups.get(name) ?? {};
    if (order.label === "Progress") return kOrder[progressOfGroup(name, members)[1]];
    return { Group: name, Members: members, Partitions: partitions, "Read /s": read, Lag: lag, State: state }[order.label ?? "Lag"];
  };
  const names = sortedBy([...new Set([...groups.keys(), ...named])].sort(), valueOf, order.label === undefined || order.descending)
    .filter((name) => named.has(name) || name.toLowerCase().includes(wanted));
  const items = [];
  for (const name of names.slice(pages.skip(), pages.skip() + kPageSize)) {
    const said = open.get(name) ?? null;
    const answer = said?.answer;
    items.push({ kind: "group", name, seen: groups.get(name), answer });
    if (open.has(name)) items.push({ kind: "details", name, said, answer });
  }
  reconcile(byId("group-rows"), items, ({ kind, name }) => `${kind} ${name}`,
    (item) => (item.kind === "group" ? makeGroup(item) : makeDetails(item)));
  byId("new-queue").hidden = !session?.may_create_topics;
  byId("group-table").hidden = items.length === 0;
  setText(byId("groups-note"), missing || (items.length > 0 ? "" : wanted === "" ? "There are no consumer groups." : "No group matches the filter."));
  pages.show(names.length);
}
