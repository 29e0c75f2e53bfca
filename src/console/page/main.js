// Asks the node how things are, every other second, and has it shown.
import { makeCharts } from "./charts.js";
import { byId, chosenValue, el, reconcile, setText } from "./dom.js";
import { clock, plural, scaled, scaledBytes, scaledTime } from "./format.js";
import { groupsToAsk, setUpGroups, showGroups, takeGroup, takeReadings } from "./groups.js";
import { setUpManagement } from "./manage.js";
import { ClusterMetrics, readingsOf, secondsUntilFull, summariesOf } from "./metrics.js";
import { showAlerts, showIdentity, showMembers, showNodes } from "./overview.js";
import { browseRecords, setUpRecords } from "./records.js";
import { setUpSummary, showSummary } from "./summary.js";
import { setUpTopics, showTopics, topicQuery, topicsToAsk } from "./topics.js";
import { currentView, goTo, setUpViews } from "./views.js";

const kEveryMs = 2_000;
const kSoonMs = 200; // until it is known of whom to ask
const kRefusedEveryMs = 10_000;
const kTimeoutMs = 8_000;
const kRelayAgainMs = 60_000;

const metrics = new ClusterMetrics();
const perSecond = (number) => {
  const [shown, unit] = scaled(number);
  return [shown, `${unit}/s`];
};
const charts = makeCharts(byId("charts"), [
  { title: "Records in", lines: [{ field: "inRecords" }], show: perSecond },
  { title: "Records out", lines: [{ field: "outRecords" }], show: perSecond },
  { title: "Bytes in", lines: [{ field: "inBytes" }], show: (number) => scaledBytes(number, "/s") },
  { title: "Bytes out", lines: [{ field: "outBytes" }], show: (number) => scaledBytes(number, "/s") },
  { title: "Produce latency", lines: [{ name: "p50", field: "produceP50" }, { name: "p99", field: "produceP99" }], show: scaledTime },
  { title: "Fsync", lines: [{ name: "p99", field: "fsyncP99" }], show: scaledTime },
  { title: "Replica lag", lines: [{ field: "lag" }], show: (number) => scaled(number, " entries").map((part) => part.trim()) },
  { title: "RPC errors", lines: [{ field: "errors" }], show: perSecond },
]);

let status; // the last answer of /status.json
let answeredMs; // when it came

const get = (path) => fetch(path, { cache: "no-store", signal: AbortSignal.timeout(kTimeoutMs) });

// ---- status ----

function showBanner(text) {
  const banner = byId("banner");
  banner.hidden = text === undefined;
  if (text !== undefined) setText(banner, text);
  document.body.classList.toggle("stale", text !== undefined);
}

function show() {
  if (status === undefined) return;
  showIdentity(status);
  showAlerts(status);
  showNodes(status, metrics, (id) => untilFull.get(id));
  if (status.listed) showTopics(status, metrics);
  showGroups(metrics);
  showMembers(status);
  showSummary(status, metrics);
}

// Who may not see the cluster may still see groups and records.
function showRefusal(text) {
  status = undefined;
  metrics.keepOnly(new Set());
  showGroups(metrics);
  showBanner();
  document.body.classList.add("refused");
  if (["topics", "nodes"].includes(currentView())) goTo("overview");
  const make = () => ({
    element: el("li", { class: "alert bad" }, el("span", { class: "word" }, "Refused"),
      el("p", {}, el("strong", {}, text), " Viewing the cluster state requires the describe permission. You can look up ",
        el("a", { href: "#groups" }, "consumer groups"), " and ", el("a", { href: "#records" }, "records"), " by name, if you have access to them.")),
    update: () => {},
  });
  reconcile(byId("alerts"), [text], (one) => `refused ${one}`, make);
}

async function askForPartitions(answer) {
  await Promise.all(topicsToAsk(answer).map(async (name) => {
    const response = await get(`/status.json?topic=${encodeURIComponent(name)}`);
    if (!response.ok) return;
    const [topic] = (await response.json()).topics;
    if (topic !== undefined) Object.assign(answer.topics.find((one) => one.name === name), topic);
  }));
}

let questions = 0; // of these, only the last one's answer is shown

// Returns when to ask again, in ms.
async function pollStatus() {
  const question = ++questions;
  const listed = currentView() === "topics";
  const since = answeredMs === undefined ? "" : ` since ${clock(answeredMs)}; the data shown is from that time`;
  let response;
  try {
    response = await get(`/status.json?${new URLSearchParams(listed ? topicQuery() : { limit: "0" })}`);
    const answer = await response.json();
    if (question !== questions) return kEveryMs;
    if (response.status === 401 || response.status === 403) {
      showRefusal(answer.error);
      return kRefusedEveryMs;
    }
    if (!response.ok) {
      showBanner(`The node says: ${answer.error}${since}.`);
      return kEveryMs;
    }
    await askForPartitions(answer);
    if (question !== questions) return kEveryMs;
    status = { ...answer, listed };
  } catch {
    if (question !== questions) return kEveryMs;
    showBanner(`This node does not answer${since}. Trying again.`);
    return kEveryMs;
  }
  answeredMs = Date.now();
  showBanner();
  setText(byId("as-of"), clock(answeredMs));
  document.body.classList.remove("refused");
  show();
  return kEveryMs;
}

// ---- metrics ----

let relayAgainMs = 0; // a node that does not pass on others' metrics is not asked to until then

async function readMetrics(node) {
  const own = node === status.node.id;
  if (!own && Date.now() < relayAgainMs) return false;
  try {
    const response = await get(own ? "/metrics" : `/metrics?node=${node}`);
    if (!own && (response.status === 404 || response.status === 400)) relayAgainMs = Date.now() + kRelayAgainMs;
    if (!response.ok) return false;
    metrics.take(node, await response.text(), performance.now());
    return true;
  } catch {
    return false;
  }
}

async function pollMetrics() {
  if (status === undefined || status.node.id === null) return kSoonMs;
  const asked = status.nodes.filter(({ id, reachable }) => id === status.node.id || reachable === true).map(({ id }) => id);
  const read = await Promise.all(asked.map(readMetrics));
  if (status === undefined) return kEveryMs;
  const answered = new Set(asked.filter((_, i) => read[i]));
  metrics.keepOnly(answered);
  const scope = answered.size === 0 ? "not known now"
    : answered.size === status.nodes.length ? `of ${answered.size === 1 ? "the one node" : `all ${answered.size} nodes`}`
    : answered.size === 1 && answered.has(status.node.id) ? `of this node alone`
    : `of ${plural(answered.size, "node")} of ${status.nodes.length}`;
  setText(byId("rates-scope"), scope);
  charts.push(metrics.summary());
  takeReadings(metrics.groups());
  show();
  return kEveryMs;
}

// ---- the last hour ----

const kHistoryEveryMs = 60_000;
const untilFull = new Map(); // node → seconds
let summaries = []; // one for each minute

async function readHistory({ id }) {
  const own = id === status.node.id;
  try {
    const response = await get(own ? "/history.txt" : `/history.txt?node=${id}`);
    return [id, response.ok ? readingsOf(await response.text()) : []];
  } catch {
    return [id, []];
  }
}

const wantsHour = () => chosenValue("span") === "hour";
const showHour = () => charts.showHour(wantsHour() ? summaries : undefined);

async function pollHistory() {
  if (status === undefined || status.node.id === null) return kSoonMs;
  const read = await Promise.all(status.nodes.filter(({ reachable }) => reachable !== false).map(readHistory));
  const histories = new Map(read.filter(([, readings]) => readings.length > 0));
  untilFull.clear();
  for (const [id, readings] of histories) untilFull.set(id, secondsUntilFull(readings));
  summaries = histories.size === 0 ? [] : summariesOf(histories);
  showHour();
  return kHistoryEveryMs;
}

// ---- groups ----

async function askForGroup(name) {
  try {
    const response = await get(`/groups.json?group=${encodeURIComponent(name)}`);
    const answer = await response.json();
    takeGroup(name, response.ok ? { answer } : { error: answer.error });
  } catch {
    // The node does not answer, which is said above; what is known of the group stays.
  }
}

async function pollGroups() {
  await Promise.all(groupsToAsk().map(askForGroup));
  showGroups(metrics);
  return kEveryMs;
}

// ---- for ever ----

// Nothing is asked while nobody looks.
async function keep(poll) {
  for (;;) {
    const afterMs = await poll();
    await new Promise((resolve) => setTimeout(resolve, afterMs));
    if (document.hidden) await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
  }
}

setUpViews(pollStatus);
setUpManagement(pollStatus);
setUpTopics({
  onAsk: pollStatus,
  onBrowse: browseRecords,
  onChange: async () => {
    if (status === undefined) return;
    show();
    if (topicsToAsk(status).length > 0) await askForPartitions(status).then(show, () => {});
  },
});
setUpGroups({
  onFilter: () => showGroups(metrics),
  onOpen: () => {
    showGroups(metrics);
    pollGroups();
  },
});
setUpRecords();
setUpSummary();
for (const choice of document.querySelectorAll('input[name="span"]')) choice.addEventListener("change", showHour);
await Promise.all([keep(pollStatus), keep(pollMetrics), keep(pollGroups), keep(pollHistory)]);
