// The list of topics, page by page. The node filters them, because there may be thousands.
import { byId, el, inputById, reconcile, setText } from "./dom.js";
import { bytes, count, kNothing, short, totalOf } from "./format.js";
import { createTopic } from "./manage.js";
import { partitionKey } from "./metrics.js";
import { kPageSize, makePager } from "./pager.js";
import { may, session } from "./session.js";
import { stateCell } from "./tables.js";

let pages;

/** @param {() => void} refresh requests the topics again */
export function setUpTopics(refresh) {
  byId("topic-table").append(el("tbody", { role: "rowgroup", id: "topic-rows" }));
  byId("new-topic").addEventListener("click", () => createTopic(refresh));
  pages = makePager(byId("topic-pages"), "topic", refresh);
  for (const id of ["topic-filter", "topic-unwell", "topic-internal"]) {
    byId(id).addEventListener("input", () => {
      pages.restart();
      refresh();
    });
  }
}

// The parameters of /status.json for the page that is shown.
export const topicQuery = () => ({ find: inputById("topic-filter").value.trim(), unwell: Number(inputById("topic-unwell").checked),
  internal: Number(inputById("topic-internal").checked), skip: pages.skip(), limit: kPageSize });

const known = (values) => values.filter((value) => value != null);
const largest = (values) => (known(values).length === 0 ? null : Math.max(...known(values)));

export const replicaLagOf = ({ members }) => largest(members.map((member) => member.lag_entries));

/** Compaction leaves gaps, so the offsets give only an upper bound. */
export const recordsText = (topic, records) => `${topic.compacted && records > 0 ? "≤ " : ""}${count(records)}`;
export const offsetsIn = (row) => (row.high_watermark === null ? null : row.high_watermark - row.log_start);

/**
 * The figures of a topic, by label. Offsets are those of the leaders, and the consumer lag is that of the slowest group or stream.
 * @param {Map<string, any>} measured of ClusterMetrics.partitions @param {Map<string, any>} groups
 */
export function figuresOf(topic, measured, groups) {
  const rows = topic.partitions ?? [];
  const seen = (field) => rows.map(({ partition }) => measured.get(partitionKey({ topic: topic.name, partition }))?.[field]);
  const lags = [...groups.values()].filter(({ topics }) => topics.has(topic.name)).map(({ topics }) => topics.get(topic.name));
  return {
    Partitions: count(topic.partition_count), Replicas: count(topic.replication_factor), Records: recordsText(topic, totalOf(rows.map(offsetsIn))),
    "In /s": short(totalOf(seen("inRecords"))), "Out /s": short(totalOf(seen("outRecords"))), Size: bytes(totalOf(seen("size"))),
    "Replica lag": count(largest(rows.map(replicaLagOf))),
    "Consumer lag": lags.includes(null) || topic.leaderless > 0 ? kNothing : count(largest([...lags, totalOf(known(seen("consumerLag")))])),
  };
}

export function stateOf(topic) {
  if (topic.leaderless > 0) return [`${count(topic.leaderless)} without leader`, "bad"];
  if (topic.under_replicated === null) return ["unknown", "warn"];
  if (topic.under_replicated > 0) return [`${count(topic.under_replicated)} under-replicated`, "warn"];
  return ["in sync", "ok"];
}

function makeTopic({ topic: { name, internal }, figures: first }) {
  const badge = el("span", { class: "badge" }, internal ? "internal" : "compacted");
  const cells = Object.keys(first).map((label) => el("td", { role: "cell", class: "number", "data-label": label }));
  const state = stateCell(stateOf)();
  const element = el("tr", { role: "row" }, el("th", { role: "rowheader", scope: "row" }, el("a", { class: "code", href: `#topic/${name}` }, name), " ", badge),
    ...cells, el("td", { role: "cell", "data-label": "State" }, state.element));
  const update = ({ topic, figures }) => {
    badge.hidden = !topic.internal && !topic.compacted;
    Object.values(figures).forEach((text, i) => setText(cells[i], text));
    state.update(topic);
  };
  return { element, update };
}

// `status` is the response to topicQuery().
export function showTopics(status, measured, groups) {
  byId("new-topic").hidden = !session.may_create_topics;
  const items = status.topics.map((topic) => ({ topic, figures: figuresOf(topic, measured, groups) }));
  reconcile(byId("topic-rows"), items, ({ topic }) => topic.name, makeTopic);
  const { find, unwell } = topicQuery();
  setText(byId("topics-note"), items.length > 0 ? "" : unwell ? "No matching topic is leaderless or under-replicated."
    : find !== "" ? "No topic matches the filter." : may("describe") ? "There are no topics." : "There are no topics that you have access to.");
  pages.show(status.totals.topics_found);
}
