// Changes topics and groups, by the calls that `cairn` makes, with the rights of who looks at the page. Each form shows
// the command that does the same. Only requests with a type of their own are taken, which no other website can send.
import { announce, byId, el, setText } from "./dom.js";

export async function call(method, request) {
  const response = await fetch(`/cairn.v1.${method}`, { method: "POST", headers: { "Content-Type": "application/json", "Connect-Protocol-Version": "1" },
    body: JSON.stringify(request) });
  const answer = await response.json();
  if (!response.ok) throw new Error(answer.message ?? `the node returned ${response.status}`);
  return answer;
}

// As a shell takes it.
const quoted = (word) => (/^[\w./:=,-]+$/.test(word) && !word.startsWith("-") ? word : `'${word.replaceAll("'", `'\\''`)}'`);
const commandOf = (words) => ["cairn", ...words].join(" ");

// ---- the dialog ----

// `fields`: elements with a name, some with another `beside` them; `command(values)`: words behind "cairn"; `apply(values)`: does it. `onDone()` follows.
/**
 * @typedef {Record<string, any>} Values
 * @typedef {{label: string, input: HTMLElement, beside?: HTMLElement, hint?: string}} Field
 * @param {{title: string, text?: string, fields: Field[], verb: string, danger?: boolean,
 *   command: (values: Values) => (string | number)[], apply: (values: Values) => Promise<unknown>, onDone: () => void}} options
 */
function openDialog({ title, text, fields, verb, danger, command, apply, onDone }) {
  const error = el("p", { class: "alert bad", role: "alert", hidden: true });
  const shown = el("code");
  const submit = el("button", { type: "submit", class: danger ? "danger" : undefined }, verb);
  const form = el("form", { method: "dialog", autocomplete: "off" }, el("h2", {}, title), ...(text ? [el("p", {}, text)] : []),
    ...fields.map(({ label, input, beside, hint }) => el("div", { class: "field" }, el("label", {}, label, input), ...(beside ? [beside] : []),
      ...(hint ? [el("span", { class: "note" }, hint)] : []))),
    el("p", { class: "note" }, "Equivalent command: ", shown), error,
    el("div", { class: "controls" }, submit, el("button", { type: "button", onclick: () => dialog.close() }, "Cancel")));
  const dialog = el("dialog", { "aria-label": title, onclose: () => dialog.remove() }, form);
  const values = () => Object.fromEntries(new FormData(form));
  const show = () => setText(shown, commandOf(command(values())));
  form.addEventListener("input", show);
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    submit.disabled = true;
    try {
      await apply(values());
      dialog.close();
      announce(`${title}: done.`);
      onDone();
    } catch (failure) {
      error.hidden = false;
      setText(error, failure.message);
    }
    submit.disabled = false;
  });
  document.body.append(dialog);
  show();
  dialog.showModal();
}

const input = (name, attributes = {}) => el("input", { name, ...attributes });
const select = (name, options, chosen) => el("select", { name, "aria-label": "Unit" },
  ...options.map(([value, label]) => el("option", { value, selected: value === chosen }, label)));

// ---- settings: numbers with units, and -1 for no limit ----

const kTimes = [["60000", "minutes"], ["3600000", "hours"], ["86400000", "days"], ["-1", "forever"]];
const kSizes = [["1048576", "MiB"], ["1073741824", "GiB"], ["-1", "no limit"]];

const unitOf = (value, units) => units.findLast(([size]) => size !== "-1" && value % Number(size) === 0)?.[0] ?? units[0][0];

// Without a value the cluster's default is offered, too.
function limitField(label, name, units, value, hint) {
  const all = value === undefined ? [["", "default"], ...units] : units;
  const unit = select(`${name}_unit`, all, value === undefined ? "" : value < 0 ? "-1" : unitOf(value, units));
  const number = input(name, { type: "number", min: "0", step: "any", value: value >= 0 ? String(value / Number(unit.value)) : "" });
  const update = () => {
    number.disabled = unit.value === "" || unit.value === "-1";
    number.required = !number.disabled;
  };
  unit.addEventListener("change", update);
  update();
  return { label, input: number, beside: unit, hint };
}

const limitOf = (values, name) => (values[`${name}_unit`] === "-1" ? -1 : Math.round(Number(values[name]) * Number(values[`${name}_unit`])));

/** @param {{retentionMs?: string, retentionBytes?: string}} [settings] */
const settingFields = ({ retentionMs, retentionBytes } = {}) => [
  limitField("Keep records for", "retention_ms", kTimes, retentionMs && Number(retentionMs)),
  limitField("Size limit per partition", "retention_bytes", kSizes, retentionBytes && Number(retentionBytes), "The oldest records are deleted first."),
];
const chosen = (values) => [["retentionMs", "retention_ms"], ["retentionBytes", "retention_bytes"]].filter(([, name]) => values[`${name}_unit`] !== "");
const settingsOf = (values) => Object.fromEntries(chosen(values).map(([field, name]) => [field, String(limitOf(values, name))]));
const settingFlags = (values) => chosen(values).flatMap(([, name]) => [`--${name.replace("_", "-")}`, limitOf(values, name)]);

// ---- topics ----

export function createTopic(onDone) {
  openDialog({
    title: "New topic", verb: "Create", onDone,
    fields: [
      { label: "Name", input: input("name", { required: true, maxlength: "249", pattern: "[a-zA-Z0-9._\\-]+", spellcheck: "false", autocapitalize: "off" }) },
      { label: "Partitions", input: input("partitions", { type: "number", min: "1", max: "10000", value: "1", required: true }),
        hint: "Records with the same key go to the same partition, in order." },
      ...settingFields(),
    ],
    command: (values) => ["topic", "create", quoted(values.name || "NAME"), "--partitions", values.partitions, ...settingFlags(values)],
    apply: (values) => call("Admin/CreateTopic", { name: values.name, partitionCount: Number(values.partitions), settings: settingsOf(values) }),
  });
}

export async function alterTopic(name, onDone) {
  const { topic } = await call("Admin/DescribeTopic", { name });
  openDialog({
    title: `Change ${name}`, verb: "Change", onDone,
    fields: [
      { label: "Partitions", input: input("partitions", { type: "number", min: String(topic.partitionCount), max: "10000", value: String(topic.partitionCount), required: true }),
        hint: "Can only be increased. Existing keys may then map to different partitions." },
      ...settingFields(topic.settings),
    ],
    command: (values) => ["topic", "alter", quoted(name), ...(Number(values.partitions) === topic.partitionCount ? [] : ["--partitions", values.partitions]),
      ...settingFlags(values)],
    apply: (values) => call("Admin/AlterTopic", { name, settings: settingsOf(values),
      ...(Number(values.partitions) === topic.partitionCount ? {} : { partitionCount: Number(values.partitions) }) }),
  });
}

export function deleteTopic(name, onDone) {
  openDialog({
    title: `Delete ${name}`, text: "This deletes all its records. Type the topic name to confirm.", verb: "Delete", danger: true, onDone,
    fields: [{ label: "Name", input: input("name", { required: true, spellcheck: "false", autocapitalize: "off" }) }],
    command: () => ["topic", "delete", quoted(name)],
    apply: (values) => {
      if (values.name !== name) throw new Error(`this is not "${name}"`);
      return call("Admin/DeleteTopic", { name });
    },
  });
}

// ---- groups ----

export function resetGroup(group, topics, onDone) {
  /** @param {Values} values */
  const to = ({ to: where, time }) => (where !== "time" ? { [where]: true } : { timestampMs: String(new Date(time).getTime()) });
  const time = input("time", { type: "datetime-local", step: "1", disabled: true, required: true, "aria-label": "Time" });
  const where = el("select", { name: "to", onchange: () => { time.disabled = where.value !== "time"; } },
    ...[["earliest", "the first record"], ["latest", "the end"], ["time", "a time"]].map(([value, label]) => el("option", { value }, label)));
  openDialog({
    title: `Reset offsets of ${group}`, text: "The group must have no members: stop its consumers first.", verb: "Set", onDone,
    fields: [{ label: "Topic", input: el("select", { name: "topic" }, ...topics.map((topic) => el("option", {}, topic))) },
      { label: "Resume from", input: where, beside: time }],
    command: (values) => ["group", "reset", quoted(group), "--topic", quoted(values.topic ?? "TOPIC"), "--to",
      values.to !== "time" ? values.to : values.time ? `${new Date(values.time).getTime()}ms` : "TIME"],
    apply: (values) => call("Groups/ResetOffsets", { group, topic: values.topic, ...to(values) }),
  });
}

// ---- where it begins ----

export function setUpManagement(onDone) {
  byId("new-topic").addEventListener("click", () => createTopic(onDone));
}
