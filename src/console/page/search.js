// Finds records of a topic, in all of its partitions at once. The node searches for a moment and says where to go on: so
// the page shows how far it is, and ends it by not asking any more.
import { ask, askAnew } from "./ask.js";
import { announce, byId, formById, setText } from "./dom.js";
import { count, plural } from "./format.js";
import { keepPlace } from "./place.js";
import { appendRecords } from "./record_rows.js";

const kPage = 100; // records; then somebody looks at them
const kAskedFor = 50;

// A time of the form, which is one of here.
const milliseconds = (text) => (text === "" ? undefined : new Date(text).getTime());

// `onBegin()` clears what is shown; `onError(error)` shows one, or with undefined none. Returns what searches for the
// place of a link.
export function setUpSearch({ topicField, onBegin, onError }) {
  const form = formById("find-form");
  const { text, field, since, until } = form.elements;
  const stop = byId("find-stop");
  const more = byId("find-more");
  const progress = /** @type {HTMLProgressElement} */ (byId("find-progress"));
  const note = byId("records-range");
  let search; // {parameters, at, scanned, found}

  const showSearching = (searching) => {
    stop.hidden = progress.hidden = !searching;
    more.hidden = searching || search === undefined || search.at === "";
  };

  function report({ done, left }) {
    const seen = `${plural(search.scanned, "record")} of ${search.parameters.topic}`;
    const found = search.found === 0 ? "Nothing found" : `${plural(search.found, "record")} found`;
    setText(note, done ? `${found} in all ${seen}.` : `${found} in ${seen}; ${count(left)} to go.`);
    progress.value = search.scanned + left === 0 ? 1 : search.scanned / (search.scanned + left);
  }

  async function goOn() {
    const signal = askAnew();
    signal.addEventListener("abort", () => showSearching(false));
    const enough = search.found + kPage;
    showSearching(true);
    try {
      for (let done = false; !done && search.found < enough;) {
        const answer = await ask("/search.json", { ...search.parameters, limit: kAskedFor, ...(search.at === undefined ? {} : { at: search.at }) }, signal);
        ({ done } = answer);
        search.at = answer.at;
        search.scanned += answer.scanned;
        search.found += answer.records.length;
        appendRecords(answer.records.map((record) => ({ ...record, topic: answer.topic })), onError);
        report(answer);
        const [error] = answer.errors;
        if (error !== undefined) {
          onError({ reason: `Partition ${error.partition}`, message: error.error, details: error,
            place: { ...search.place, partition: error.partition } });
        }
      }
      announce(note.textContent);
    } catch (error) {
      if (!signal.aborted) onError(error);
    }
    if (!signal.aborted) showSearching(false);
  }

  function begin() {
    const topic = topicField.value.trim();
    onBegin();
    if (topic === "") {
      setText(note, "Choose a topic first.");
      return topicField.focus();
    }
    const place = { topic, text: text.value, field: field.value.trim(), since: since.value, until: until.value };
    const parameters = { topic, text: place.text, field: place.field };
    for (const [name, value] of [["from_ms", milliseconds(since.value)], ["until_ms", milliseconds(until.value)]]) {
      if (value !== undefined) parameters[name] = value;
    }
    search = { parameters, place, at: undefined, scanned: 0, found: 0 };
    keepPlace(place);
    goOn();
  }

  form.addEventListener("submit", (event) => {
    event.preventDefault();
    begin();
  });
  stop.addEventListener("click", () => askAnew());
  more.addEventListener("click", goOn);
  return (link) => {
    topicField.value = link.topic;
    for (const input of [text, field, since, until]) input.value = link[input.name] ?? "";
    begin();
  };
}
