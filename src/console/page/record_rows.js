// The table of records, each of which opens to all that it holds. What a record holds is shown as text, whatever it is.
import { isCut, wholeOf } from "./ask.js";
import { buttonById, byId, chosenValue, confirmAction, el, setText } from "./dom.js";
import { bytes, count, indented, kNothing, moment, zoned } from "./format.js";
import { keepPlace, linkTo } from "./place.js";

const kMaxRows = 500; // while following; older ones are removed
const kPreview = 240; // characters of a value in its row
const kHexShown = 4096; // bytes

/** @type {RegExp | undefined} finds the text that was searched for */
let needle;
/** @type {(error: Error) => void} */
let onError = () => {};

/** A pattern for `text` in any letter case, with any of its characters as JSON escapes. @param {string} text */
function patternOf(text) {
  const literal = (characters) => characters.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  const unitEscapes = (character) =>
    character.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
  const forms = (character) => {
    const short = character === "/" ? "\\/" : JSON.stringify(character).slice(1, -1);
    const escapes = [character, character.toLowerCase(), character.toUpperCase()].map(unitEscapes);
    return [...new Set([short, character, ...escapes])].map(literal).join("|");
  };
  return new RegExp(`(${[...text].map((character) => `(?:${forms(character)})`).join("")})`, "i");
}

// `text`, with each occurrence of the searched text marked.
function marked(text) {
  if (needle === undefined) return [text];
  return text.split(needle).map((part, i) => (i % 2 === 0 ? part : el("mark", {}, part)));
}

const kMostColoured = 50_000; // characters

// Indented JSON with its names and literals coloured; other text as it is.
function coloured(text) {
  const json = indented(text);
  if (json.length > kMostColoured) return [json];
  if (!/^[[{]\n/.test(json)) return marked(json);
  return json
    .split(/("[^"\\]*(?:\\.[^"\\]*)*":?|[\w.+-]+)/)
    .flatMap((token, i) =>
      i % 2 === 0
        ? token
        : el(
            "span",
            { class: token.endsWith(":") ? "json-name" : token.startsWith('"') ? undefined : "json-literal" },
            ...marked(token),
          ),
    );
}

const fromBase64 = (text) => Uint8Array.from(atob(text), (character) => character.charCodeAt(0));

// A key, a value or a header's part as {text | bytes | null, size}. What the node has read by a schema is text, and its
// bytes are in `raw`; `note` says why it could not, or what else there is to know.
/**
 * @typedef {{text?: string, raw?: Uint8Array, nothing?: boolean, size: number, cut: boolean, note?: string,
 * byItsSchema?: boolean}} Part
 * @returns {Part}
 */
export function field(object, name) {
  const what = stored(object, name);
  const json = object[`${name}_json`];
  const note = object[`${name}_note`];
  if (json !== undefined)
    return {
      ...what,
      text: json,
      note,
      byItsSchema: true,
      cut: what.cut || object[`${name}_json_bytes`] !== undefined,
    };
  return note === undefined ? what : { ...what, text: undefined, note }; // bytes, also where they could be letters
}

function stored(object, name) {
  if (object[`${name}_base64`] !== undefined) {
    const raw = fromBase64(object[`${name}_base64`]);
    return { raw, size: object[`${name}_bytes`] ?? raw.length, cut: object[`${name}_bytes`] !== undefined };
  }
  const text = object[name];
  if (text == null) return { nothing: true, size: 0, cut: false };
  const raw = new TextEncoder().encode(text);
  return { text, raw, size: object[`${name}_bytes`] ?? raw.length, cut: object[`${name}_bytes`] !== undefined };
}

const hexByte = (byte) => byte.toString(16).padStart(2, "0");

// As `hexdump -C` shows it.
function hexDump(raw) {
  const lines = [];
  for (let at = 0; at < Math.min(raw.length, kHexShown); at += 16) {
    const part = [...raw.slice(at, Math.min(at + 16, kHexShown))];
    const hex = part.map(hexByte).join(" ").padEnd(47);
    const text = part.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : "·")).join("");
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hex}  ${text}`);
  }
  if (raw.length > kHexShown) lines.push(`… ${count(raw.length - kHexShown)} bytes more`);
  return lines.join("\n");
}

const inHex = () => chosenValue("view") === "hex";

/** @param {Part} part */
function preview({ nothing, text, raw, size }) {
  if (nothing) return "null";
  if (size === 0) return "empty";
  if (text !== undefined && !inHex()) {
    // A match that the row is too narrow for is moved to its start.
    const match = needle === undefined ? -1 : text.search(needle);
    const from = match > kPreview / 4 ? match - 20 : 0;
    return `${from > 0 ? "…" : ""}${text.slice(from, from + kPreview)}${text.length > from + kPreview ? "…" : ""}`;
  }
  return [...raw.slice(0, kPreview / 4)].map(hexByte).join(" ");
}

function fillCell(cell, what) {
  const faint = what.nothing || what.size === 0;
  cell.classList.toggle("faint", faint);
  cell.replaceChildren(el("span", {}, ...marked(preview(what))));
}

const whole = (what) => (what.nothing ? "null" : what.text !== undefined && !inHex() ? what.text : hexDump(what.raw));

const withCutMark = (what) => whole(what) + (what.cut ? `… (${bytes(what.size)} in all)` : "");

async function copy(text, otherwise) {
  try {
    await navigator.clipboard.writeText(text); // not there without TLS, but on loopback
    confirmAction("Copied.");
  } catch {
    confirmAction(otherwise());
  }
}

// What opens below a row: all of it.
function details(record) {
  const value = field(record, "value");
  const shown = value.text !== undefined && !inHex() ? coloured(value.text) : [whole(value)];
  const pre = el("pre", { tabindex: "0", "aria-label": `Value of the record at offset ${record.offset}` }, ...shown);
  const kind = value.byItsSchema
    ? ", decoded with its schema"
    : value.text === undefined && !value.nothing
      ? ", not text"
      : "";
  const size = el(
    "span",
    { class: "note" },
    (value.cut ? `the first ${bytes(value.raw.length)} of ${bytes(value.size)}` : bytes(value.size)) +
      kind +
      (value.note === undefined ? "" : `: ${value.note}`),
  );
  const button = (label, onclick) => el("button", { type: "button", class: "small", onclick }, label);
  const buttons = [
    button("Copy", async () => {
      try {
        await copy(whole(field(await wholeOf(record), "value")), () => {
          getSelection().selectAllChildren(pre);
          return "Selected. Copy it with the keyboard.";
        });
      } catch (error) {
        onError(error);
      }
    }),
    button("Copy link", () => {
      const place = { topic: record.topic, partition: record.partition, offset: record.offset };
      keepPlace(place);
      return copy(linkTo(place), () => "The link is in the address bar.");
    }),
  ];
  if (isCut(record)) {
    buttons.push(
      button("Show all", async () => {
        try {
          const all = await wholeOf(record);
          for (const name of Object.keys(record)) delete record[name]; // also what says that it was cut
          Object.assign(record, all);
          pre.closest("td").replaceChildren(details(record));
        } catch (error) {
          onError(error);
        }
      }),
    );
  }
  const headers = (record.headers ?? []).map((header) =>
    el(
      "div",
      {},
      el("dt", {}, withCutMark(field(header, "name"))),
      el("dd", {}, ...marked(withCutMark(field(header, "value")))),
    ),
  );
  if (record.headers_count !== undefined)
    headers.push(el("div", {}, el("dt", {}, "…"), el("dd", {}, `${count(record.headers_count)} headers in all`)));
  const key = field(record, "key");
  const facts = el(
    "dl",
    { class: "headers" },
    el(
      "div",
      {},
      el("dt", { class: "faint" }, "key"),
      el(
        "dd",
        { class: key.nothing ? "faint" : undefined },
        key.nothing ? "none" : withCutMark(key),
        key.note && ` (${key.note})`,
      ),
    ),
    el("div", {}, el("dt", { class: "faint" }, "time"), el("dd", {}, zoned(record.timestamp_ms))),
    ...headers,
  );
  return el("div", { class: "details" }, facts, el("div", { class: "controls" }, size, ...buttons), pre);
}

function makeRow(record) {
  const key = el("td", { role: "cell", class: "code key", "data-label": "Key" });
  const value = el("td", { role: "cell", class: "code value", "data-label": "Value" });
  const opener = el(
    "button",
    {
      type: "button",
      class: "opener",
      "aria-expanded": "false",
      "aria-label": `${count(record.offset)}: open the record at this offset`,
      onclick: () => toggle(),
    },
    count(record.offset),
  );
  const element = el(
    "tr",
    {
      role: "row",
      onclick: (event) => {
        // Anywhere in the row, unless something is selected there.
        if (event.target !== opener && getSelection().isCollapsed) toggle();
      },
    },
    el("th", { role: "rowheader", scope: "row", class: "number" }, opener),
    el("td", { role: "cell", class: "number", "data-label": "Partition" }, count(record.partition)),
    el("td", { role: "cell", class: "when", "data-label": "Time" }, moment(record.timestamp_ms)),
    key,
    value,
  );
  let below;
  const toggle = () => {
    opener.setAttribute("aria-expanded", String(below === undefined));
    if (below !== undefined) {
      below.remove();
      below = undefined;
      return;
    }
    below = el("tr", { role: "row", class: "detail" }, el("td", { role: "cell", colspan: "5" }, details(record)));
    element.after(below);
  };
  const update = () => {
    const its = field(record, "key");
    if (its.nothing) setText(key, kNothing);
    else fillCell(key, its);
    fillCell(value, field(record, "value"));
    below?.firstChild.replaceChildren(details(record));
  };
  update();
  return {
    record,
    element,
    update,
    open: () => below === undefined && toggle(),
    remove: () => {
      below?.remove();
      element.remove();
    },
  };
}

// ---- the table ----

let made = [];

export const shownRecords = () => made.map(({ record }) => record);

function showTable() {
  byId("records-box").hidden = made.length === 0;
  buttonById("download").disabled = made.length === 0;
}

// The records have `topic` and `partition`.
export function appendRecords(records) {
  const rows = records.map(makeRow);
  made.push(...rows);
  byId("record-rows").append(...rows.map(({ element }) => element));
  showTable();
}

export function prependRecords(records) {
  const rows = records.map(makeRow);
  made.unshift(...rows);
  byId("record-rows").prepend(...rows.map(({ element }) => element));
  made.splice(kMaxRows).forEach((row) => row.remove());
  showTable();
}

/**
 * Begins another search. `onError` gets the errors of opening a record.
 * @param {{needle: string, onError: (error: Error) => void}} search
 */
export function clearRecords(search) {
  needle = search.needle === "" ? undefined : patternOf(search.needle);
  onError = search.onError;
  made.forEach((row) => row.remove());
  made = [];
  showTable();
}

export const openFirst = () => made[0]?.open();
export const redrawRecords = () => made.forEach((row) => row.update());
