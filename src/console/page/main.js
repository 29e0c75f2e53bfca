// Asks the node how things are, every other second, and has it shown.
import { ask } from "./ask.js";
import { loadBalance, setUpBalance } from "./balance.js";
import { makeCharts } from "./charts.js";
import { loadClients, setUpClients, showZones } from "./clients.js";
import { byId, chosenValue, setText } from "./dom.js";
import { clock, plural, scaled, scaledBytes, scaledTime } from "./format.js";
import { loadGroup, setUpGroupPage, showGroupPage } from "./group_page.js";
import { listedGroups, loadPermittedGroups, setUpGroups, showGroups, takeGroups } from "./groups.js";
import { fetchAsUser, logIn, logOut } from "./login.js";
import {
  ClusterMetrics,
  kMetricsOfColumn,
  metricsQuery,
  readingsOf,
  secondsUntilFull,
  summariesOf,
} from "./metrics.js";
import { showAlerts, showIdentity, showMembers, showNodes } from "./overview.js";
import { placeRecords, setUpRecords } from "./records.js";
import { loadSession, may, session } from "./session.js";
import { largestTopics, setUpSummary, showSummary } from "./summary.js";
import { loadTenants, setUpTenants } from "./tenants.js";
import { loadedTopic, loadTopic, resetTopicTab, setUpTopicPage, showTopicPage } from "./topic_page.js";
import { metricsForOrder, setUpTopics, showTopics, topicQuery } from "./topics.js";
import { loadSchemas, setUpSchemas } from "./schemas.js";
import { loadTransactions, setUpTransactions } from "./transactions.js";
import { loadUsers, setUpUsers } from "./users.js";
import { currentView, goTo, setUpViews, viewArgument } from "./views.js";

const kEveryMs = 2_000;
const kSoonMs = 200; // until it is known of whom to ask
const kSessionEveryMs = 30_000;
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
  {
    title: "Produce latency",
    lines: [
      { name: "p50", field: "produceP50" },
      { name: "p99", field: "produceP99" },
    ],
    show: scaledTime,
  },
  { title: "Fsync", lines: [{ name: "p99", field: "fsyncP99" }], show: scaledTime },
  {
    title: "Replica lag",
    lines: [{ field: "lag" }],
    show: (number) => scaled(number, number === 1 ? " entry" : " entries").map((part) => part.trim()),
  },
  { title: "RPC errors", lines: [{ field: "errors" }], show: perSecond },
]);

let status; // the last answer of /status.json
let answeredMs; // when it came

const inTime = () => AbortSignal.timeout(kTimeoutMs);
const get = (path) => fetchAsUser(path, { cache: "no-store", signal: inTime() });

// The status has no nodes for a user who may not describe the cluster.
const seesCluster = () => status?.nodes !== undefined && status.node.id !== null;

// ---- status ----

function showBanner(text) {
  const banner = byId("banner");
  banner.hidden = text === undefined;
  if (text !== undefined) setText(banner, text);
  document.body.classList.toggle("stale", text !== undefined);
}

function show() {
  showGroups();
  showGroupPage();
  if (currentView() === "topic") showTopicPage(metrics.partitions(), listedGroups());
  if (status === undefined) return;
  showIdentity(status);
  if (status.listed) showTopics(status, metrics.partitions(), listedGroups());
  if (status.nodes === undefined) return;
  showAlerts(status, metrics);
  showNodes(status, metrics, (id) => untilFull.get(id));
  showMembers(status);
  showSummary(status, metrics);
  if (currentView() === "clients") showZones(metrics.zoneRates());
}

// Hides the views that the user may not see.
function showSession() {
  byId("user-line").hidden = session.user === null;
  setText(byId("user"), session.user ?? "");
  byId("user").title = byId("user").textContent;
  byId("logout").hidden = !session.has_password;
  byId("user-label").hidden = session.has_password;
  byId("users-link").hidden = !may("cluster");
  document.body.classList.toggle("restricted", !may("describe"));
  const needs = { overview: "describe", nodes: "describe", users: "cluster" }[currentView()];
  if (needs !== undefined && !may(needs)) goTo("topics", { replace: true });
}

let questions = 0; // of these, only the last one's answer is shown
let sessionMs = -Infinity;

// Returns when to ask again, in ms.
async function pollStatus() {
  const question = ++questions;
  try {
    if (Date.now() - sessionMs > kSessionEveryMs) {
      await loadSession(inTime());
      sessionMs = Date.now();
    }
    showSession();
    const listed = currentView() === "topics";
    const [answer] = await Promise.all([
      ask(
        "/status.json",
        { permitted: 1, ...(listed ? topicQuery(metrics.partitions(), listedGroups()) : { limit: 0 }) },
        inTime(),
      ),
      currentView() === "topic" && loadTopic(viewArgument(), inTime()),
    ]);
    if (question !== questions) return kEveryMs;
    status = { ...answer, listed };
  } catch (error) {
    if (question !== questions) return kEveryMs;
    const since = answeredMs === undefined ? "" : ` since ${clock(answeredMs)}; the data shown is from that time`;
    showBanner(
      error.code === undefined
        ? `This node does not answer${since}. Trying again.`
        : `The node says: ${error.message}${since}.`,
    );
    return kEveryMs;
  }
  answeredMs = Date.now();
  showBanner();
  setText(byId("as-of"), clock(answeredMs));
  show();
  return kEveryMs;
}

// ---- metrics ----

let relayAgainMs = 0; // a node that does not pass on others' metrics is not asked to until then

const kFewPartitions = 50; // their series are always loaded, so that a new view has its rates at once
const kRankEveryMs = 30_000;
let rankedMs = -Infinity;

// The series that the current view shows.
function metricsSelection() {
  if (status.totals.partitions <= kFewPartitions) return {};
  if (currentView() === "nodes") {
    const due = Date.now() - rankedMs > kRankEveryMs;
    if (due) rankedMs = Date.now();
    return { topics: largestTopics(metrics), whole: due ? kMetricsOfColumn.Size : [] };
  }
  rankedMs = -Infinity;
  if (currentView() === "topics") return { topics: status.topics.map(({ name }) => name), whole: metricsForOrder() };
  return { topics: currentView() === "topic" ? [viewArgument()] : [] };
}

async function readMetrics(node, query) {
  const own = node === status.node.id;
  if (!own && Date.now() < relayAgainMs) return false;
  try {
    const response = await get(`/metrics?${new URLSearchParams({ ...(!own && { node }), ...query })}`);
    if (!own && (response.status === 404 || response.status === 400)) relayAgainMs = Date.now() + kRelayAgainMs;
    if (!response.ok) return false;
    metrics.take(node, await response.text(), performance.now());
    return true;
  } catch {
    return false;
  }
}

// A user without permissions on the cluster gets the figures of the displayed topics, from their replicas.
async function pollTopicMetrics() {
  const topics = { topics: status?.topics, topic: [loadedTopic()] }[currentView()]?.filter(Boolean) ?? [];
  const nodes = new Set(topics.flatMap(({ partitions }) => partitions ?? []).flatMap(({ replicas }) => replicas));
  const names = topics.map(({ name }) => name).join();
  const read = async (node) => {
    try {
      const response = await get(`/topic-metrics?${new URLSearchParams({ node, topics: names })}`);
      if (response.ok) return metrics.take(node, await response.text(), performance.now());
    } catch {
      // The figures of that node are unknown, as after an error status.
    }
    nodes.delete(node);
  };
  await Promise.all([...nodes].map(read));
  metrics.keepOnly(nodes);
  if (nodes.size > 0) show();
  return topics.length === 0 ? kSoonMs : kEveryMs;
}

async function pollMetrics() {
  if (!seesCluster()) return pollTopicMetrics();
  const asked = status.nodes
    .filter(({ id, reachable }) => id === status.node.id || reachable === true)
    .map(({ id }) => id);
  const query = metricsQuery(metricsSelection());
  const read = await Promise.all(asked.map((node) => readMetrics(node, query)));
  if (!seesCluster()) return kEveryMs;
  const answered = new Set(asked.filter((_, i) => read[i]));
  metrics.keepOnly(answered);
  const scope =
    answered.size === 0
      ? "not known now"
      : answered.size === status.nodes.length
        ? `of ${answered.size === 1 ? "the one node" : `all ${answered.size} nodes`}`
        : answered.size === 1 && answered.has(status.node.id)
          ? `of this node alone`
          : `of ${plural(answered.size, "node")} of ${status.nodes.length}`;
  setText(
    byId("rates-scope"),
    metrics.leavesOutPartitions() ? `${scope}, without the partitions beyond --metrics-max-partitions` : scope,
  );
  charts.push(metrics.summary());
  const groups = metrics.groups();
  const all = metrics.groupCount();
  const partial =
    all === null ||
    status.controller_error !== undefined ||
    (answered.size < status.nodes.length && status.totals.leaderless > 0) ||
    answered.size < asked.length;
  takeGroups(
    groups,
    partial
      ? "Some consumer groups may be missing, because their coordinators do not respond."
      : all > groups.size
        ? `${plural(all - groups.size, "more group")} not listed: find them by their full names.`
        : "",
  );
  show();
  return kEveryMs;
}

// ---- the last hour ----

const kHistoryEveryMs = 60_000;
const untilFull = new Map(); // node → seconds
const kLeastHistory = 4; // minutes
let spanChosen = false;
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
  if (!seesCluster()) return kSoonMs;
  const read = await Promise.all(status.nodes.filter(({ reachable }) => reachable !== false).map(readHistory));
  const histories = new Map(read.filter(([, readings]) => readings.length > 0));
  untilFull.clear();
  for (const [id, readings] of histories) untilFull.set(id, secondsUntilFull(readings));
  summaries = histories.size === 0 ? [] : summariesOf(histories);
  // The charts open with the stored hour, once it has more to show than they would collect.
  if (!spanChosen && summaries.length >= kLeastHistory)
    /** @type {HTMLInputElement} */ (document.querySelector('input[value="hour"]')).checked = true;
  spanChosen = true;
  showHour();
  return kHistoryEveryMs;
}

// ---- groups ----

async function pollGroups() {
  if (status === undefined) return kSoonMs;
  const lists = !may("describe") && ["groups", "group", "topics", "topic"].includes(currentView());
  await Promise.all([
    currentView() === "group" && loadGroup(viewArgument(), inTime()),
    lists && loadPermittedGroups(inTime()),
  ]);
  show();
  return kEveryMs;
}

async function pollTransactions() {
  if (currentView() === "groups") await loadTransactions();
  return kEveryMs;
}

// ---- clients ----

async function pollClients() {
  if (currentView() === "clients") await loadClients();
  return kEveryMs;
}

// ---- balance ----

// Without a controller, the alerts say why.
async function pollBalance() {
  if (currentView() === "nodes" && seesCluster() && status.controller_error === undefined) await loadBalance();
  return kEveryMs;
}

// ---- for ever ----

// Nothing is asked while nobody looks.
const wakeUps = new Map(); // poll → ends its pause
async function keep(poll) {
  for (;;) {
    let woken = false;
    wakeUps.set(poll, () => {
      woken = true;
    });
    const afterMs = await poll();
    await new Promise((resolve) => {
      wakeUps.set(poll, resolve);
      setTimeout(resolve, woken ? 0 : afterMs);
    });
    if (document.hidden)
      await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
  }
}

// Other topics are shown, whose series may not be loaded.
async function reload() {
  await pollStatus();
  if (status?.totals.partitions > kFewPartitions) wakeUps.get(pollMetrics)?.();
}

async function onViewChange() {
  resetTopicTab();
  show();
  placeRecords();
  loadSchemas();
  await reload();
  if (currentView() === "users") {
    loadUsers();
    loadTenants();
  }
  pollGroups();
  pollBalance();
  pollTransactions();
  pollClients();
}

await logIn();
byId("logout").addEventListener("click", logOut);
setUpTopics(reload);
setUpTopicPage(pollStatus);
setUpGroups(showGroups);
setUpGroupPage(pollGroups);
setUpUsers(() => status?.node.has_admin_file ?? false);
setUpTenants();
setUpBalance();
setUpSchemas();
setUpTransactions();
setUpClients((id) => status?.nodes?.find((node) => node.id === id)?.name ?? String(id));
setUpViews(onViewChange);
setUpRecords();
setUpSummary();
for (const choice of document.querySelectorAll('input[name="span"]')) {
  choice.addEventListener("change", () => {
    spanChosen = true;
    showHour();
  });
}
await onViewChange();
await Promise.all([
  keep(pollStatus),
  keep(pollMetrics),
  keep(pollGroups),
  keep(pollHistory),
  keep(pollBalance),
  keep(pollTransactions),
  keep(pollClients),
]);
