// The record browser. Browsing is a search without a condition: the node searches for a moment and says where to
// continue, so the page can show progress, and stops by not asking again.
import { ask, askAnew, call } from "./ask.js";
import { buttonById, byId, confirmAction, el, formById, inputById, setAttribute, setText } from "./dom.js";
import { download } from "./download.js";
import { count, moment, plural } from "./format.js";
import { keepPlace, linkTo, placeOfLink, queryOf } from "./place.js";
import { produceRecord } from "./produce.js";
import { appendRecords, clearRecords, openFirst, prependRecords, redrawRecords, shownRecords } from "./record_rows.js";
import { actionsOn } from "./session.js";
import { currentView, goTo, showsRecords, viewArgument } from "./views.js";

const kPage = 50; // records
const kMostPerRequest = 500;
const kMostSaved = 100_000; // records; the browser holds the file in memory
const kMostNamed = 5; // records that a file lacks
const kFollowEveryMs = 1_000;
const kPartitionsEveryMs = 3_000;
const kOffered = 20; // topics

/**
 * @typedef {Record<string, string>} Place what the address bar holds; see place.js
 * @typedef {{place: Place, at?: string, ends?: string, done: boolean, scanned: number, found: number, left: number,
 * failed: boolean, hasSkipped?: boolean, follows?: boolean}} Search
 */

const form = formById("find-form");
const fields = form.elements;
/** @type {Search | undefined} */
let search;
let running = false;

// ---- the form and the address ----

// The address has UTC, so that a link shows the same records in every time zone.
const toUtc = (local) => (local === "" ? "" : new Date(local).toISOString());
const toLocal = (text) =>
  Number.isNaN(new Date(text).getTime()) ? "" : moment(new Date(text).getTime()).slice(0, 19).replace(" ", "T");

function adjustForm() {
  byId("field-label").hidden = fields.field.disabled = fields.match.value !== "field";
  byId("offset-label").hidden = fields.offset.disabled = fields.order.value !== "offset";
  fields.partition.required = fields.order.value === "offset";
  fields.text.required = fields.match.value === "key";
  fields.text.placeholder = { anywhere: "All records", key: "Key", field: "Any value" }[fields.match.value];
}

/** @returns {Place} */
function placeOfForm() {
  const match = fields.match.value;
  const order = fields.order.value;
  const place = {
    topic: fields.topic.value.trim(),
    partition: fields.partition.value,
    offset: order === "offset" ? fields.offset.value : "",
    [match === "key" ? "key" : "text"]: fields.text.value,
    field: match === "field" ? fields.field.value.trim() : "",
    order: order === "oldest" ? order : "",
    since: toUtc(fields.since.value),
    until: toUtc(fields.until.value),
  };
  return Object.fromEntries(Object.entries(place).filter(([, value]) => value !== ""));
}

/** @param {Place} place */
function fillForm({
  topic,
  partition = "",
  offset = "",
  text = "",
  field = "",
  key = "",
  order,
  since = "",
  until = "",
}) {
  const values = {
    topic,
    partition: partition || (offset && "0"),
    offset,
    field,
    text: key || text,
    since: toLocal(since),
    until: toLocal(until),
    match: key ? "key" : field ? "field" : "anywhere",
    order: offset ? "offset" : order === "oldest" ? order : "newest",
  };
  for (const [name, value] of Object.entries(values)) fields[name].value = value;
  adjustForm();
}

/** @param {Place} place */
const hasCondition = (place) => ["text", "field", "key", "since", "until"].some((name) => name in place);
/** @param {Place} place */
const isNewestFirst = (place) => !("offset" in place) && !("order" in place);

/** The parameters of /search.json, without the order and the position. @param {Place} place */
function conditionsOf({ topic, partition, text, field, key, since, until }) {
  const ms = (time) => time && Math.max(0, new Date(time).getTime());
  return Object.fromEntries(
    Object.entries({ topic, partition, text, field, key, from_ms: ms(since), until_ms: ms(until) }).filter(
      ([, value]) => value !== undefined,
    ),
  );
}

// ---- searching ----

function showError(error) {
  const line = byId("records-error");
  line.hidden = error === undefined;
  if (error === undefined) return;
  line.replaceChildren(el("span", { class: "word" }, error.reason ?? "Error"), el("p", {}, error.message));
  // The server names the leader, and the link is still limited to a host and a port.
  const leader = error.details?.leader_addr ?? "";
  if (/^[\w.[\]:-]+:\d+$/.test(leader))
    line.append(el("a", { href: linkTo(search.place, `${location.protocol}//${leader}`) }, `Open on ${leader}`));
}

/** Requests the records that follow, and advances `state`. @param {Search} state */
async function step(state, parameters, signal) {
  const { place } = state;
  const answer = await ask(
    "/search.json",
    {
      ...conditionsOf(place),
      order: isNewestFirst(place) ? "newest" : "oldest",
      ...(state.at && { at: state.at }),
      ...parameters,
    },
    signal,
  );
  // A follower gets the records behind an open transaction in a later round.
  const isHeldBack = answer.note !== undefined && answer.errors.length === 0 && !state.follows;
  Object.assign(state, {
    at: answer.at,
    done: answer.done,
    left: answer.left,
    ends: answer.ends,
    scanned: state.scanned + answer.scanned,
    found: state.found + answer.records.length,
    failed: state.failed || answer.errors.length > 0 || isHeldBack,
    hasSkipped: state.hasSkipped || (answer.note !== undefined && answer.errors.length > 0),
  });
  if (isHeldBack) showError({ reason: "Open transaction", message: answer.note });
  const [error, ...others] = answer.errors;
  if (error !== undefined) {
    showError({
      reason: `Partition ${error.partition}${others.length > 0 ? ` and ${others.length} more` : ""}`,
      message: error.error,
      details: error,
    });
  }
  return answer.records.map((record) => ({ ...record, topic: place.topic }));
}

/** @param {Search} state */
function summaryOf({ place, done, found, scanned, left, failed }) {
  const order = isNewestFirst(place) ? "newest first" : "oldest first";
  const incomplete = failed ? " The result is incomplete." : "";
  if (!hasCondition(place))
    return (
      `${found === 0 && done ? "No records" : `${plural(found, "record")} of ${place.topic}, ${order}`}.` + incomplete
    );
  const matches = found === 0 ? "Nothing found" : `${plural(found, "record")} found`;
  const [first] = shownRecords();
  // Only the newest record of the key in the whole topic is its current value.
  const isCurrent = "key" in place && first !== undefined && !failed && Object.keys(place).length === 2;
  const current = !isCurrent
    ? ""
    : first.value === null
      ? " The key is deleted: its newest record is a tombstone."
      : " The first is the current value of the key.";
  return (
    `${matches} in ${done && !failed ? "all " : ""}${plural(scanned, "record")} of ${place.topic}` +
    `${done ? "" : `; ${count(left)} to go`}.${current}${incomplete}`
  );
}

function showRunning(now) {
  running = now;
  const more = byId("find-more");
  // One button for both, so that it keeps the keyboard focus.
  more.hidden = search === undefined || (search.done && !now);
  setText(more, now ? "Stop" : "Load more");
  byId("find-progress").hidden = !now;
}

async function loadMore() {
  const signal = askAnew();
  signal.addEventListener("abort", () => showRunning(false));
  const enough = search.found + kPage;
  showRunning(true);
  try {
    while (!search.done && search.found < enough) {
      appendRecords(await step(search, { limit: enough - search.found }, signal));
      setText(byId("records-range"), summaryOf(search));
      setAttribute(byId("find-progress"), "value", search.scanned / (search.scanned + search.left || 1));
    }
  } catch (error) {
    if (signal.aborted) return;
    showError(error);
    if (search.scanned === 0) search.done = true;
  }
  showRunning(false);
}

function startSearch() {
  askAnew();
  const place = placeOfForm();
  search = {
    place,
    at: place.offset && `${place.partition}:${place.offset}`,
    done: false,
    scanned: 0,
    found: 0,
    left: 0,
    failed: false,
  };
  keepPlace(place);
  clearRecords({ needle: place.text ?? "", onError: showError });
  showError();
  setText(byId("records-range"), "");
  byId("produce").hidden = true;
  byId("records-tools").hidden = false;
  // If the question fails, the node still rejects a record for a mirror topic.
  const readOnly = call("cairn.v1.Mirrors/ListMirrors", { topic: place.topic }).then(
    ({ mirrors = [] }) => mirrors.some(({ promoted }) => !promoted),
    () => false,
  );
  Promise.all([actionsOn(place.topic), readOnly]).then(([actions, isMirror]) => {
    if (search.place === place)
      byId("produce").hidden =
        isMirror || !actions.includes("produce") || ["__groups", "__transactions"].includes(place.topic);
  });
}

async function runSearch() {
  startSearch();
  const { place } = search;
  await loadMore();
  if (search.place !== place) return;
  const [first] = shownRecords();
  const [[, end] = []] = positionsOf(search.ends ?? "");
  if (!("offset" in place) || hasCondition(place) || first?.offset === Number(place.offset)) {
    if ("offset" in place || "key" in place) openFirst();
  } else if (end !== undefined && (first !== undefined || search.done)) {
    // Another record must not pass for the one that a link names.
    const why =
      Number(place.offset) >= Number(end)
        ? `the partition ends before offset ${count(Number(end))}`
        : "retention or compaction has removed it";
    showError({ reason: "Not found", message: `There is no record at offset ${count(Number(place.offset))}: ${why}.` });
  }
}

// ---- following ----

/** "0:17,1:4" as entries. @param {string} text */
const positionsOf = (text) =>
  text
    .split(",")
    .filter(Boolean)
    .map((one) => /** @type {[string, string]} */ (one.split(":")));

/**
 * Returns a function that puts the partitions into `next` that the topic has gained since its first call.
 * @param {Search["place"]} place @param {Map<string, string>} next
 */
function watchPartitions({ topic, partition }, next) {
  let known;
  let askedMs = -Infinity;
  return async (signal) => {
    if ((partition ?? "") !== "" || Date.now() - askedMs < kPartitionsEveryMs) return;
    const answer = await call("cairn.v1.Admin/DescribeTopic", { name: topic }, signal).catch(() => null);
    if (answer === null) return; // the search reports the cause, and the next round asks again
    const { partitionCount } = answer.topic;
    askedMs = Date.now();
    for (known ??= partitionCount; known < partitionCount; ++known) {
      if (!next.has(String(known))) next.set(String(known), "0");
    }
  };
}

async function follow() {
  fields.order.value = "newest";
  adjustForm();
  startSearch();
  const signal = askAnew();
  const button = byId("follow");
  setAttribute(button, "aria-pressed", true);
  const state = search;
  byId("find-more").hidden = true;
  signal.addEventListener("abort", () => setAttribute(button, "aria-pressed", false));
  const next = new Map(); // partition → offset
  const addNewPartitions = watchPartitions(state.place, next);
  while (!signal.aborted) {
    let waits = true;
    try {
      const first = next.size === 0;
      await addNewPartitions(signal);
      state.at = [...next].map((position) => position.join(":")).join(",");
      Object.assign(state, { failed: false, follows: true });
      const records = await step(state, first ? { limit: kPage } : { order: "oldest", limit: kMostPerRequest }, signal);
      for (const [partition, offset] of [...positionsOf(state.ends), ...(first ? [] : positionsOf(state.at))])
        next.set(partition, offset);
      // A partition is read again in the next round, but a record that could not be searched is not.
      if (!state.failed && !state.hasSkipped) showError();
      prependRecords(first ? records : records.reverse());
      setText(
        byId("records-range"),
        `Following ${state.place.topic}: ${plural(state.found, "record")} so far, newest first.`,
      );
      waits = state.done || state.failed;
    } catch (error) {
      if (signal.aborted) return;
      showError(error);
      // An invalid request stays invalid.
      if (error.code !== undefined && !["UNAVAILABLE", "RESOURCE_EXHAUSTED"].includes(error.code)) askAnew();
    } finally {
      state.done = true; // its position is not one for "Load more" or "Save"
    }
    if (waits) await new Promise((resolve) => setTimeout(resolve, kFollowEveryMs));
  }
}

function stopFollowing() {
  askAnew();
  setText(byId("records-range"), `Stopped following ${search.place.topic}.`);
}

// ---- saving ----

// Saves all matches of a search, or else the records that are shown.
async function save() {
  const records = shownRecords();
  const rest = { ...search, done: search.done || !hasCondition(search.place) };
  const signal = rest.done ? undefined : askAnew();
  buttonById("download").disabled = true;
  try {
    if (signal !== undefined) {
      signal.addEventListener("abort", () => showRunning(false));
      showRunning(true);
      while (!rest.done && records.length < kMostSaved) {
        records.push(...(await step(rest, { limit: kMostPerRequest }, signal)));
        confirmAction(`Collecting matches: ${count(records.length)} so far.`);
      }
      showRunning(false);
    }
    const missing = await download(records, inputById("download-format").value);
    const saved = `Saved ${plural(records.length - missing.length, "record")}.`;
    confirmAction(saved);
    const gaps = [];
    if (missing.length > 0)
      gaps.push(
        `The file lacks ${plural(missing.length, "record")}: ${missing.slice(0, kMostNamed).join(", ")}` +
          `${missing.length > kMostNamed ? ", …" : "."}`,
      );
    if (!rest.done) gaps.push('There may be more matches; export them with "cairn consume".');
    if (gaps.length > 0) showError({ reason: "Incomplete", message: [saved, ...gaps].join(" ") });
  } catch (error) {
    if (!signal?.aborted) showError(error);
    if (signal !== undefined && !signal.aborted) showRunning(false);
  }
  buttonById("download").disabled = shownRecords().length === 0;
}

// ---- entry points ----

// The field accepts any name; these are only suggestions.
async function offerTopics() {
  const typed = fields.topic.value.trim();
  const answer = await ask("/status.json", { find: typed, limit: kOffered, permitted: 1, internal: 0 }).catch(() => ({
    topics: [],
  }));
  if (typed !== fields.topic.value.trim()) return; // the response for the next letter follows
  byId("topic-names").replaceChildren(...answer.topics.map(({ name }) => el("option", { value: name })));
}

/** Shows the newest records of a topic, or of one partition. @param {string} topic @param {number} [partition] */
export function browseRecords(topic, partition) {
  const place = { topic, partition: String(partition ?? "") };
  if (showsRecords()) {
    fillForm(place);
    runSearch();
  } else {
    goTo(`topic/${topic}/records`, { query: `?${queryOf(place)}` });
  }
  fields.text.focus({ preventScroll: true });
}

/** Shows the record that the user has just produced. */
export function showProduced() {
  if (search !== undefined && byId("follow").getAttribute("aria-pressed") !== "true") browseRecords(search.place.topic);
}

/**
 * Moves the browser to the view "Records" or to a topic's tab, and runs the search that the URL names. Call it when the
 * view changes.
 */
export async function placeRecords() {
  const topic = currentView() === "topic" && showsRecords() ? viewArgument() : undefined;
  const parent = byId(topic === undefined ? "records-view" : "topic-records");
  if (!parent.contains(byId("records"))) parent.append(byId("records"));
  byId("topic-label").hidden = byId("records-title").hidden = topic !== undefined;
  if (!showsRecords()) return;
  const link = placeOfLink();
  if (topic === undefined) {
    if (link.topic !== undefined) {
      fillForm(link);
      runSearch();
    } else if (search !== undefined) {
      keepPlace(search.place);
    }
    return;
  }
  const signal = askAnew();
  clearRecords({ needle: "", onError: showError });
  setText(byId("records-range"), "");
  fillForm([link, search?.place].find((place) => place?.topic === topic) ?? { topic });
  if ((await actionsOn(topic)).includes("consume") && !signal.aborted) runSearch();
}

export function setUpRecords() {
  // On a phone, the filters would push the records off the screen.
  const filters = /** @type {HTMLDetailsElement} */ (byId("find-filters"));
  filters.open = matchMedia("(min-width: 701px)").matches;
  filters.addEventListener(
    "invalid",
    () => {
      filters.open = true;
    },
    true,
  );
  form.addEventListener("change", adjustForm);
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    runSearch();
  });
  for (const when of ["focus", "input"]) fields.topic.addEventListener(when, offerTopics);
  byId("find-more").addEventListener("click", () => (running ? askAnew() : loadMore()));
  byId("follow").addEventListener("click", () =>
    byId("follow").getAttribute("aria-pressed") === "true" ? stopFollowing() : follow(),
  );
  byId("produce").addEventListener("click", () => produceRecord(search.place.topic, showProduced));
  byId("download").addEventListener("click", save);
  for (const choice of document.querySelectorAll('input[name="view"]'))
    choice.addEventListener("change", redrawRecords);
}
