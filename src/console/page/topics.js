// The topics, page by page, each of which opens to its partitions. The node looks for them: there may be thousands.
import { byId, el, inputById, reconcile, setAttribute, setText } from "./dom.js";
import { bytes, count, kNothing, short } from "./format.js";
import { alterTopic, deleteTopic } from "./manage.js";
import { partitionKey } from "./metrics.js";
import { kPageSize, makePager } from "./pager.js";

const open = new Set(); // names of topics whose partitions are shown
let redraw = () => {};
/** @type {(topic: string, partition: number) => void} */
let browse = () => {};
let refresh = () => {};
let pages;

// `onBrowse(topic, partition)` opens the records; `onChange()` shows all of this again; `onAsk()` asks for the topics.
export function setUpTopics({ onBrowse, onChange, onAsk }) {
  refresh = onAsk;
  browse = onBrowse;
  redraw = onChange;
  byId("topic-table").append(el("tbody", { role: "rowgroup", id: "topic-rows" }));
  pages = makePager(byId("topic-pages"), "topic", refresh);
  for (const input of [inputById("topic-filter"), inputById("topic-unwell")]) {
    input.addEventListener("input", () => {
      pages.restart();
      refresh();
    });
  }
}

// What /status.json is asked for, for the page that is shown.
export const topicQuery = () => ({ find: inputById("topic-filter").value.trim(), unwell: inputById("topic-unwell").checked ? "1" : "0",
  skip: String(pages.skip()), limit: String(kPageSize) });

// Shows one topic, with its partitions.
export function openTopic(name) {
  inputById("topic-unwell").checked = false;
  inputById("topic-filter").value = name;
  pages.restart();
  open.add(name);
}

// Topics whose partitions have to be asked for one by one: they are open, and were left out.
export const topicsToAsk = (status) =>
  status.topics.filter(({ name, partitions }) => open.has(name) && partitions === null).map(({ name }) => name);

// A partition, with what the metrics know of it beside what the status says.
function merged(topic, partition, metrics) {
  const seen = metrics.get(partitionKey({ topic: topic.name, partition: partition.partition })) ?? {};
  const lags = partition.members.map((member) => member.lag_entries).filter((lag) => lag !== null);
  return {
    ...seen,
    ...partition,
    logStart: partition.log_start ?? seen.logStart,
    highWatermark: partition.high_watermark ?? seen.highWatermark,
    followerLag: lags.length > 0 ? Math.max(...lags) : seen.followerLag,
  };
}

const total = (rows, field) => {
  const known = rows.map(field).filter((value) => value != null);
  return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0);
};
const largest = (rows, field) => {
  const known = rows.map(field).filter((value) => value != null);
  return known.length === 0 ? null : Math.max(...known);
};
const recordsIn = ({ highWatermark, logStart }) => (highWatermark == null || logStart == null ? null : highWatermark - logStart);

// Replicas that are behind, and consumers that are, where somebody measures it.
function lagText(followers, consumers) {
  const text = followers === null ? kNothing : count(followers);
  return consumers === null ? text : `${text} · consumers ${count(consumers)}`;
}

function stateOf(topic) {
  if (topic.leaderless > 0) return [`${count(topic.leaderless)} without leader`, "bad"];
  if (topic.under_replicated === null) return ["not known", "warn"];
  if (topic.under_replicated > 0) return [`${count(topic.under_replicated)} under-replicated`, "warn"];
  return ["in sync", "ok"];
}

const kTopicColumns = ["Partitions", "Copies", "Records", "In /s", "Out /s", "Size", "Lag"];

function makeTopic({ topic }) {
  const name = topic.name;
  const button = el("button", { type: "button", class: "opener", "aria-expanded": "false", onclick: () => {
    if (!open.delete(name)) open.add(name);
    redraw();
  } }, name);
  const cells = kTopicColumns.map((label) => el("td", { role: "cell", class: "number", "data-label": label }, kNothing));
  const state = el("span");
  const element = el("tr", { role: "row" }, el("th", { role: "rowheader", scope: "row", class: "code" }, button), ...cells,
    el("td", { role: "cell", "data-label": "State" }, state));
  const update = ({ topic: now, rows }) => {
    setAttribute(button, "aria-expanded", open.has(name));
    const values = [count(now.partition_count), count(now.replication_factor), count(total(rows, recordsIn)),
      short(total(rows, (row) => row.inRecords)), short(total(rows, (row) => row.outRecords)), bytes(total(rows, (row) => row.size)),
      lagText(largest(rows, (row) => row.followerLag), total(rows, (row) => row.consumerLag))];
    cells.forEach((cell, i) => setText(cell, values[i]));
    const [word, kind] = stateOf(now);
    setText(state, word);
    setAttribute(state, "class", `state ${kind}`);
  };
  return { element, update };
}

// A copy on a node, and what is the matter with it.
function replicaState(row, id) {
  const member = row.members.find(({ node }) => node === id);
  if (row.members.length === 0) return ["", "plain"];
  if (member === undefined) return ["pending", "warn"];
  if (member.damaged) return ["damaged", "bad"];
  if (!member.reachable) return ["unreachable", "bad"];
  if (member.lag_entries > 0) return [`${short(member.lag_entries)} behind`, member.in_sync ? "plain" : "warn"];
  if (member.in_sync === false) return ["out of sync", "warn"];
  return member.voter ? ["", "plain"] : ["standby", "plain"];
}

function makeReplica() {
  const element = el("span", {});
  const update = ({ row, id }) => {
    const [word, kind] = replicaState(row, id);
    const leads = row.leader === id;
    setText(element, [String(id), leads && "leads", word].filter(Boolean).join(" "));
    setAttribute(element, "class", `replica ${kind}${leads ? " leads" : ""}`);
  };
  return { element, update };
}

const kPartitionColumns = ["Partition", "Replicas", "First offset", "End", "In /s", "Lag"];

function makePartition({ topic, row }) {
  const cells = kPartitionColumns.map((label, i) => el(i === 0 ? "th" : "td",
    i === 0 ? { scope: "row", class: "number" } : { class: label === "Replicas" ? undefined : "number" }));
  const button = el("button", { type: "button", class: "small", onclick: () => browse(topic.name, row.partition),
    "aria-label": `Browse the records of ${topic.name}, partition ${row.partition}` }, "Browse");
  const update = ({ row: now }) => {
    setText(cells[0], count(now.partition));
    const ids = now.leader === null || now.replicas.includes(now.leader) ? now.replicas : [now.leader, ...now.replicas];
    reconcile(cells[1], ids.map((id) => ({ row: now, id })), ({ id }) => id, makeReplica);
    const values = [count(now.logStart), count(now.highWatermark), short(now.inRecords ?? null),
      lagText(now.followerLag ?? null, now.consumerLag ?? null)];
    values.forEach((value, i) => setText(cells[i + 2], value));
  };
  return { element: el("tr", {}, ...cells, el("td", {}, button)), update };
}

function makePartitions({ topic }) {
  const body = el("tbody");
  const asking = el("p", { class: "note" }, "Loading partitions…");
  const table = el("table", {}, el("caption", { class: "unseen" }, `Partitions of ${topic.name}`),
    el("thead", {}, el("tr", {}, ...kPartitionColumns.map((label) =>
      el("th", { scope: "col", class: label === "Replicas" ? undefined : "number" }, label)), el("th", { scope: "col" }, el("span", { class: "unseen" }, "Records")))), body);
  const box = el("div", { class: "scroller", tabindex: "0", role: "region", "aria-label": `Partitions of ${topic.name}` }, table, asking);
  const update = ({ topic: now, rows }) => {
    asking.hidden = now.partitions !== null;
    table.hidden = !asking.hidden;
    reconcile(body, rows.map((row) => ({ topic: now, row })), ({ row }) => row.partition, makePartition);
  };
  const failure = el("span", { role: "alert" });
  const change = () => alterTopic(topic.name, refresh).catch((error) => setText(failure, error.message));
  const buttons = el("div", { class: "controls toolbar" }, el("button", { type: "button", class: "small", "aria-label": `Change ${topic.name}`, onclick: change }, "Change…"),
    el("button", { type: "button", class: "small", "aria-label": `Delete ${topic.name}`, onclick: () => deleteTopic(topic.name, refresh) }, "Delete…"), failure);
  return { element: el("tr", { role: "row", class: "detail" }, el("td", { role: "cell", colspan: "9" }, buttons, box)), update };
}

// `status` is an answer to topicQuery().
export function showTopics(status, metrics) {
  const partitions = metrics.partitions();
  const items = [];
  for (const topic of status.topics) {
    const rows = (topic.partitions ?? []).map((partition) => merged(topic, partition, partitions));
    items.push({ kind: "topic", topic, rows });
    if (open.has(topic.name)) items.push({ kind: "partitions", topic, rows });
  }
  reconcile(byId("topic-rows"), items, ({ kind, topic }) => `${kind} ${topic.name}`,
    (item) => (item.kind === "topic" ? makeTopic(item) : makePartitions(item)));
  setText(byId("topics-note"), items.length > 0 ? "" : status.totals.topics === 0 ? "There are no topics."
    : inputById("topic-unwell").checked ? "No matching topic is leaderless or under-replicated." : "No topic matches the filter.");
  pages.show(status.totals.topics_found);
}
