// The consumer groups, each of which opens to its members and to what it has read. How far they are
// behind is in the metrics of all nodes; who is in them, the node that coordinates a group says.
// Names are whatever clients call themselves: they are shown as text.
import { makeCharts } from "./charts.js";
import { byId, el, inputById, reconcile, setAttribute, setText } from "./dom.js";
import { count, kNothing, plural, scaled, short, span } from "./format.js";
import { resetGroup } from "./manage.js";
import { partitionKey } from "./metrics.js";
import { kPageSize, makePager } from "./pager.js";

const kPast = 60; // readings, as many as a chart shows

const open = new Map(); // name → {answer} or {error} of /groups.json; null until there is one
const named = new Set(); // asked for by name, whether or not the metrics have them
const past = new Map(); // name → its last readings
let reopen = () => {};
let pages;

// `onFilter()` shows all of this again; `onOpen()` asks for the groups that are open, too.
export function setUpGroups({ onFilter, onOpen }) {
  reopen = onOpen;
  byId("group-table").append(el("tbody", { role: "rowgroup", id: "group-rows" }));
  pages = makePager(byId("group-pages"), "group", onFilter);
  inputById("group-name").addEventListener("input", () => {
    pages.restart();
    onFilter();
  });
  byId("groups-form").addEventListener("submit", (event) => {
    event.preventDefault();
    if (inputById("group-name").value !== "") openGroup(inputById("group-name").value);
  });
}

// Shows a group with its details, whether or not it is listed.
export function openGroup(name) {
  named.add(name);
  if (!open.has(name)) open.set(name, null);
  inputById("group-name").value = name;
  pages.restart();
  reopen();
}

const kOrder = { bad: 0, warn: 1, ok: 2, plain: 3 };

// [{name, lag, word, kind}] of groups that have something left to read, those that need help first.
export function groupsBehind(metrics) {
  const behind = [...metrics.groups()].filter(([, { lag }]) => lag > 0).map(([name, { lag, members }]) => {
    const [word, kind] = progressOf(past.get(name) ?? [], members);
    return { name, lag, word, kind };
  });
  return behind.sort((a, b) => kOrder[a.kind] - kOrder[b.kind] || b.lag - a.lag);
}

export const groupsToAsk = () => [...open.keys()];

// What /groups.json said of a group: {answer} or {error}.
export function takeGroup(name, said) {
  if (open.has(name)) open.set(name, said);
}

// Remembers a reading of each group, for its charts.
export function takeReadings(groups, ms = performance.now()) {
  for (const name of past.keys()) if (!groups.has(name)) past.delete(name);
  for (const [name, { lag, read }] of groups) {
    if (!past.has(name)) past.set(name, []);
    const readings = past.get(name);
    readings.push({ lag, read, ms });
    if (readings.length > kPast) readings.shift();
  }
}

// ---- one group ----

const kTrendMs = 30_000; // what came in and was read for so long tells where it goes
const kOnItsWay = 5; // seconds of reading that are no delay

// Whether a group keeps up, in words, and of which kind that is; from readings {lag, read, ms}.
export function progressOf(readings, members) {
  const last = readings.at(-1);
  if (last === undefined || last.lag === null) return ["", "plain"];
  if (last.lag === 0) return ["caught up", "ok"];
  if (members === 0) return ["no consumers", "warn"];
  const first = readings.find(({ lag, ms }) => lag !== null && last.ms - ms <= kTrendMs);
  const seconds = (last.ms - first.ms) / 1000;
  if (seconds < 4) return ["", "plain"];
  const growth = (last.lag - first.lag) / seconds;
  if (last.lag <= (last.read ?? 0) * kOnItsWay) return ["keeps up", "ok"];
  if (growth >= 0.5) return [`falls behind by ${short(growth)}/s`, "bad"];
  if (growth > -0.5) return ["does not catch up", "warn"];
  return [`caught up in ${span(last.lag / -growth)}`, "ok"];
}

const kStateKinds = { Stable: "ok", Empty: "plain", PreparingRebalance: "warn", CompletingRebalance: "warn" };
const kGroupColumns = ["Members", "Partitions", "Read /s", "Lag"];

// A partition of the group: the end is the furthest that anybody knows, which is its leader.
function furthest(row, partitions) {
  const seen = partitions.get(partitionKey(row))?.highWatermark;
  const ends = [row.end, seen].filter((end) => end != null);
  const end = ends.length === 0 ? null : Math.max(...ends);
  const read = row.committed ?? partitions.get(partitionKey(row))?.logStart ?? null;
  return { ...row, end, lag: end === null || read === null ? null : Math.max(0, end - read) };
}

const total = (values) => {
  const known = values.filter((value) => value != null);
  return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0);
};

function makeGroup({ name }) {
  const button = el("button", { type: "button", class: "opener", "aria-expanded": "false", onclick: () => {
    if (!open.delete(name)) open.set(name, null);
    else named.delete(name);
    reopen();
  } }, name);
  const cells = kGroupColumns.map((label) => el("td", { role: "cell", class: "number", "data-label": label }, kNothing));
  const state = el("span");
  const progress = el("span");
  const element = el("tr", { role: "row" }, el("th", { role: "rowheader", scope: "row", class: "code foreign" }, button), ...cells,
    el("td", { role: "cell", "data-label": "Progress" }, progress), el("td", { role: "cell", "data-label": "State" }, state));
  const update = ({ seen, answer, rows }) => {
    setAttribute(button, "aria-expanded", open.has(name));
    const lag = seen?.lag ?? (rows && total(rows.map((row) => row.lag)));
    const values = [count(answer?.members.length ?? seen?.members), count(seen?.partitions ?? rows?.length), short(seen?.read ?? null), count(lag)];
    cells.forEach((cell, i) => setText(cell, values[i]));
    const [going, kind] = progressOf(past.get(name) ?? [], answer?.members.length ?? seen?.members);
    setText(progress, going === "" ? kNothing : going);
    setAttribute(progress, "class", going === "" ? "" : `state ${kind}`);
    const word = answer?.state ?? seen?.state;
    setText(state, word ?? "not known");
    setAttribute(state, "class", `state ${kStateKinds[word] ?? "warn"}`);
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

function makeRow(columns) {
  const cells = columns.map((kind, i) => el(i === 0 ? "th" : "td", { scope: i === 0 ? "row" : undefined, class: kind }));
  return { element: el("tr", {}, ...cells), update: ({ values }) => cells.forEach((cell, i) => setText(cell, values[i])) };
}

// A table within what opens: {element, update(items)}, with items {key, values}.
function makeTable(caption, columns) {
  const kinds = columns.map(([, kind]) => kind);
  const body = el("tbody");
  const table = el("table", {}, el("caption", { class: "unseen" }, caption),
    el("thead", {}, el("tr", {}, ...columns.map(([label, kind]) =>
      el("th", { scope: "col", class: kind === "number" ? kind : undefined }, label)))), body);
  const element = el("div", { class: "scroller", tabindex: "0", role: "region", "aria-label": caption }, table);
  return { element, update: (items) => reconcile(body, items, ({ key }) => key, () => makeRow(kinds)) };
}

function makeDetails({ name }) {
  const note = el("p", { class: "note" });
  const chartBox = el("div", { class: "charts" });
  const charts = makeCharts(chartBox, [
    { title: "Lag", lines: [{ field: "lag" }], show: (number) => scaled(number, " records").map((part) => part.trim()) },
    { title: "Read", lines: [{ field: "read" }], show: (number) => [scaled(number)[0], `${scaled(number)[1]}/s`] },
  ], past.get(name) ?? []);
  let drawn = past.get(name)?.at(-1);
  const members = makeTable(`Members of ${name}`, [["Client", "code foreign"], ["Host", "code foreign"], ["Reads", "foreign"], ["Member", "code foreign"]]);
  const partitions = makeTable(`Offsets of ${name}`, [["Topic", "code foreign"], ["Partition", "number"], ["Committed", "number"],
    ["End", "number"], ["Lag", "number"], ["Read by", "code foreign"]]);
  let topics = [];
  const reset = el("button", { type: "button", class: "small", hidden: true, "aria-label": `Reset offsets of ${name}`, onclick: () => resetGroup(name, topics, reopen) }, "Reset offsets…");
  const update = ({ said, answer, rows }) => {
    topics = [...new Set((rows ?? []).map(({ topic }) => topic))];
    reset.hidden = topics.length === 0;
    const reading = past.get(name)?.at(-1);
    if (reading !== undefined && reading !== drawn) charts.push(reading);
    drawn = reading;
    chartBox.hidden = reading === undefined;
    members.element.hidden = !(answer?.members.length > 0);
    partitions.element.hidden = !(rows?.length > 0);
    const notes = [];
    if (said === null) notes.push("Loading members…");
    else if (answer === undefined) notes.push(said.error);
    else {
      if (answer.members.length === 0) notes.push("The group has no members.");
      if (rows.length === 0) notes.push("The group has no committed offsets.");
      if (answer.left_out > 0) notes.push(`${plural(answer.left_out, "partition")} more are not shown.`);
    }
    setText(note, notes.join(" "));
    if (answer === undefined) return;
    const clients = new Map(answer.members.map((member) => [member.id, member.client_id]));
    members.update(answer.members.map((member) => ({ key: member.id, values: [member.client_id, member.host,
      member.reads.length === 0 ? "nothing" : readsText(member.reads), member.instance ?? member.id] })));
    partitions.update(rows.map((row) => ({ key: partitionKey(row), values: [row.topic, count(row.partition), count(row.committed),
      count(row.end), count(row.lag), row.member === null ? "nobody" : clients.get(row.member) ?? row.member] })));
  };
  const element = el("tr", { role: "row", class: "detail" },
    el("td", { role: "cell", colspan: String(kGroupColumns.length + 3) }, el("div", { class: "details" }, note, el("div", { class: "controls" }, reset), chartBox, members.element, partitions.element)));
  return { element, update };
}

// ---- all of them ----

// `metrics` may know nothing: who may not see the cluster asks for groups by name.
export function showGroups(metrics) {
  const groups = metrics.groups();
  const ends = metrics.partitions();
  const wanted = inputById("group-name").value.trim().toLowerCase();
  const lagOf = (name) => groups.get(name)?.lag ?? -1;
  const names = [...new Set([...groups.keys(), ...named])].sort().sort((a, b) => lagOf(b) - lagOf(a))
    .filter((name) => named.has(name) || name.toLowerCase().includes(wanted));
  const items = [];
  for (const name of names.slice(pages.skip(), pages.skip() + kPageSize)) {
    const said = open.get(name) ?? null;
    const answer = said?.answer;
    const rows = answer?.partitions.map((row) => furthest(row, ends));
    items.push({ kind: "group", name, seen: groups.get(name), answer, rows });
    if (open.has(name)) items.push({ kind: "details", name, said, answer, rows });
  }
  reconcile(byId("group-rows"), items, ({ kind, name }) => `${kind} ${name}`,
    (item) => (item.kind === "group" ? makeGroup(item) : makeDetails(item)));
  byId("group-table").hidden = items.length === 0;
  const notes = [];
  const all = metrics.groupCount();
  if (items.length === 0 && all !== null) notes.push(wanted === "" ? "There are no consumer groups." : "No listed group matches the filter.");
  if (all > groups.size) notes.push(`${plural(all - groups.size, "group")} more are not listed: find them by their full names.`);
  if (all === null && groups.size === 0) notes.push("Find a group by its full name.");
  setText(byId("groups-note"), notes.join(" "));
  pages.show(names.length);
}
