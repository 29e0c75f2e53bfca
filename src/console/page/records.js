// The record browser: pages through a partition, or follows its end.
import { ask, askAnew } from "./ask.js";
import { buttonById, byId, el, formById, inputById, setAttribute, setText } from "./dom.js";
import { download } from "./download.js";
import { count, plural } from "./format.js";
import { keepPlace, linkTo, placeOfLink } from "./place.js";
import { appendRecords, openFirst, redrawRecords, replaceRecords, shownRecords } from "./record_rows.js";
import { setUpSearch } from "./search.js";
import { goTo as goToView } from "./views.js";

const kPage = 50; // records
const kTail = 20; // that are there already when following begins
const kMost = 500; // that are asked for at a time
const kWaitMs = 20_000;
const kRetryMs = 2_000;

const form = formById("records-form");
const box = byId("records-box");
let shown; // the last answer of a partition
let following = false;

const place = () => ({ topic: form.elements.topic.value.trim(), partition: form.elements.partition.value || "0" });
const askRecords = (parameters, signal) => ask("/records.json", parameters, signal);
const recordsOf = (answer) => answer.records.map((record) => ({ ...record, topic: answer.topic, partition: answer.partition }));

// Not `disabled`: that would take the focus away from who pages with the keyboard.
const allow = (id, allowed) => setAttribute(byId(id), "aria-disabled", !allowed);
const whenAllowed = (act) => (event) => event.currentTarget.getAttribute("aria-disabled") !== "true" && act();

function showRange(answer, text) {
  shown = answer;
  allow("previous", !following && answer.start > answer.log_start);
  allow("next", !following && answer.next_offset < answer.high_watermark);
  buttonById("follow").disabled = false;
  const held = answer.high_watermark === answer.log_start ? "it is empty"
    : `it holds ${count(answer.log_start)} to ${count(answer.high_watermark - 1)}`;
  setText(byId("records-range"), `${text} ${answer.topic}, partition ${answer.partition}: ${held}.`);
}

function showError(error) {
  const line = byId("records-error");
  line.hidden = error === undefined;
  line.replaceChildren();
  if (error === undefined) return;
  line.append(el("span", { class: "word" }, error.reason ?? "No answer"), el("p", {}, error.message));
  const { log_start: first, leader_addr: leader } = error.details ?? {};
  if (error.reason === "OFFSET_OUT_OF_RANGE") {
    line.append(el("button", { type: "button", class: "small", onclick: () => show(place(), Number(first)) }, "Go to the first record"));
  }
  // Said by the server, and still no more than a host and a port.
  if (/^[\w.[\]:-]+:\d+$/.test(leader ?? "")) {
    line.append(el("a", { href: linkTo(error.place ?? place(), `${location.protocol}//${leader}`) }, `Look there: ${leader}`));
  }
}

// What was shown is of another question.
function showFailure(error) {
  replaceRecords([], showError);
  shown = undefined;
  for (const id of ["previous", "next"]) allow(id, false);
  setText(byId("records-range"), "");
  showError(error);
}

// ---- what the buttons do ----

async function offsetOfForm(where, signal) {
  const from = form.elements.from.value;
  if (from === "offset") return form.elements.offset.value || "0";
  if (from === "earliest") return "earliest";
  const end = await askRecords({ ...where, offset: "latest", limit: 1 }, signal);
  return Math.max(end.log_start, end.high_watermark - kPage);
}

async function show(where, offset) {
  stopFollowing();
  const signal = askAnew();
  try {
    const from = offset ?? (await offsetOfForm(where, signal));
    const answer = await askRecords({ ...where, offset: from, limit: kPage }, signal);
    answer.start = answer.records[0]?.offset ?? answer.next_offset;
    showError();
    replaceRecords(recordsOf(answer), showError);
    keepPlace({ ...where, offset: answer.start });
    const last = answer.records.at(-1)?.offset;
    showRange(answer, answer.records.length === 0 ? "No records here." : `Offsets ${count(answer.start)} to ${count(last)} of`);
  } catch (error) {
    if (!signal.aborted) showFailure(error);
  }
}

// Of the partition that is shown, whatever the form says by now.
const turn = (offsetOf) => () => {
  if (shown !== undefined) show({ topic: shown.topic, partition: shown.partition }, offsetOf(shown));
};

function stopFollowing() {
  if (!following) return;
  askAnew();
  following = false;
  byId("follow").setAttribute("aria-pressed", "false");
  if (shown !== undefined) showRange(shown, "Followed");
}

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

async function follow() {
  const signal = askAnew();
  following = true;
  byId("follow").setAttribute("aria-pressed", "true");
  const where = place();
  let next;
  let received = 0;
  while (!signal.aborted) {
    try {
      if (next === undefined) {
        const end = await askRecords({ ...where, offset: "latest", limit: 1 }, signal);
        next = Math.max(end.log_start, end.high_watermark - kTail);
        replaceRecords([], showError);
      }
      const answer = await askRecords({ ...where, offset: next, limit: kMost, wait_ms: kWaitMs }, signal);
      const atEnd = box.scrollHeight - box.scrollTop - box.clientHeight < 8;
      showError();
      appendRecords(recordsOf(answer), showError);
      if (atEnd) box.scrollTop = box.scrollHeight;
      next = answer.next_offset;
      received += answer.records.length;
      answer.start = answer.records[0]?.offset ?? next;
      showRange(answer, `Following, ${plural(received, "record")} so far.`);
    } catch (error) {
      if (signal.aborted) return;
      showError(error);
      // What is wrong with the question stays wrong; records that retention took are skipped.
      if (error.reason === "OFFSET_OUT_OF_RANGE") next = undefined;
      else if (error.code !== undefined && error.code !== "UNAVAILABLE") return stopFollowing();
      await pause(kRetryMs);
    }
  }
}

const kOffered = 20; // topics, of those that have what was typed in their names

// Offers topics; the field takes any name, for users with the right to read a topic and not to list them.
async function offerTopics() {
  const typed = form.elements.topic.value.trim();
  const answer = await ask("/status.json", { find: typed, limit: kOffered }).catch(() => ({ topics: [] }));
  if (typed !== form.elements.topic.value.trim()) return; // the answer to the next letter follows
  byId("topic-names").replaceChildren(...answer.topics.map(({ name }) => el("option", { value: name })));
}

// Shows a partition from its start.
export function browseRecords(topic, partition) {
  form.elements.topic.value = topic;
  form.elements.partition.value = partition;
  form.elements.from.value = "earliest";
  form.elements.offset.disabled = true;
  goToView("records");
  form.elements.topic.focus({ preventScroll: true });
  show(place());
}

// Shows what a link is to.
/** @param {Record<string, string>} link */
async function goTo({ topic, partition, offset }) {
  form.elements.topic.value = topic;
  form.elements.partition.value = partition ?? "0";
  if (offset === undefined) return show(place());
  form.elements.from.value = "offset";
  form.elements.offset.disabled = false;
  form.elements.offset.value = offset;
  await show(place(), offset);
  openFirst();
}

export function setUpRecords() {
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    show(place());
  });
  for (const when of ["focus", "input"]) form.elements.topic.addEventListener(when, offerTopics);
  form.elements.from.addEventListener("change", () => {
    form.elements.offset.disabled = form.elements.from.value !== "offset";
  });
  byId("previous").addEventListener("click", whenAllowed(turn(({ log_start: first, start }) => Math.max(first, start - kPage))));
  byId("next").addEventListener("click", whenAllowed(turn(({ next_offset: next }) => next)));
  byId("follow").addEventListener("click", () => (following ? stopFollowing() : follow()));
  for (const choice of document.querySelectorAll('input[name="view"]')) choice.addEventListener("change", redrawRecords);
  byId("download").addEventListener("click", () => download(shownRecords(), inputById("download-format").value).catch(showError));
  const find = setUpSearch({
    topicField: form.elements.topic,
    onBegin: () => {
      stopFollowing();
      showFailure();
    },
    onError: showError,
  });
  const link = placeOfLink();
  if (link.topic === undefined) return;
  if (["text", "field", "since", "until"].some((name) => link[name] !== undefined)) find(link);
  else goTo(link);
}
