// Creates, edits, empties and deletes topics, with the RPCs that `cairn` uses.
import { call } from "./ask.js";
import { input, openDialog, quoted, select } from "./dialog.js";
import { el } from "./dom.js";
import { inExactUnit, kSizeUnits, kTimeUnits } from "./format.js";

export const kCleanupPolicies = {
  CLEANUP_POLICY_DELETE: "delete",
  CLEANUP_POLICY_COMPACT: "compact",
  CLEANUP_POLICY_COMPACT_AND_DELETE: "compact,delete",
  CLEANUP_POLICY_NONE: "none",
};

/**
 * A number with its unit. Without a value, the cluster's default is offered too.
 * @param {Record<string, number>} units
 * @param {string | undefined} text
 */
function limitField(label, name, units, text, hint = undefined) {
  const [amount, chosen] =
    text === undefined ? ["", ""] : Number(text) < 0 ? ["", "-1"] : inExactUnit(Number(text), units);
  const options = [
    ...(text === undefined ? [["", "default"]] : []),
    ...Object.keys(units).map((unit) => [unit, unit]),
    ["-1", "unlimited"],
  ];
  const unit = select(`${name}_unit`, options, chosen, { "aria-label": `${label}: unit` });
  const number = input(name, { type: "number", min: "0", step: "any", value: String(amount) });
  const update = () => {
    number.disabled = unit.value === "" || unit.value === "-1";
    number.required = !number.disabled;
  };
  unit.addEventListener("change", update);
  update();
  return { label, input: number, beside: unit, hint };
}

/** @param {Record<string, any>} [now] the topic's settings */
const settingFields = (now = {}) => [
  { label: "Cleanup policy", input: select("cleanup_policy", Object.entries(kCleanupPolicies), now.cleanupPolicy) },
  limitField("Retention", "retention_ms", kTimeUnits, now.retentionMs),
  limitField(
    "Size limit per partition",
    "retention_bytes",
    kSizeUnits,
    now.retentionBytes,
    "The oldest records are deleted first.",
  ),
  {
    label: "Other Kafka configs",
    input: el("textarea", {
      name: "configs",
      rows: "2",
      spellcheck: "false",
      placeholder: "delete.retention.ms=1h",
    }),
    hint: "One KEY=VALUE on each line.",
  },
];

/**
 * The settings that differ from `now`, for the request and as flags. The others keep following their defaults.
 * @param {Record<string, any>} now
 */
function changesOf(values, now) {
  const settings = {};
  let flags = "";
  for (const { field, name, units } of [
    { field: "retentionMs", name: "retention_ms", units: kTimeUnits },
    { field: "retentionBytes", name: "retention_bytes", units: kSizeUnits },
  ]) {
    const unit = values[`${name}_unit`];
    const value = unit === "-1" ? -1 : Math.round(Number(values[name]) * units[unit]);
    if (unit === "" || value === Number(now[field])) continue;
    settings[field] = String(value);
    flags += ` --${name.replace("_", "-")} ${value <= 0 ? value : inExactUnit(value, units).join("")}`;
  }
  if (values.cleanup_policy !== (now.cleanupPolicy ?? "CLEANUP_POLICY_DELETE")) {
    settings.cleanupPolicy = values.cleanup_policy;
    flags += ` --cleanup-policy ${kCleanupPolicies[values.cleanup_policy]}`;
  }
  const lines = linesOf(values.configs);
  return {
    request: () => {
      if (Object.values(settings).includes("0"))
        throw new Error('A limit of 0 keeps no records. For no limit, choose "unlimited".');
      return { ...settings, kafkaConfigs: Object.fromEntries(lines.map(splitPair).map(withoutUnit)) };
    },
    flags: flags + lines.map((line) => ` --config ${quoted(line)}`).join(""),
  };
}

// The API takes plain numbers, so the page repeats the rule of CheckUnitIsGiven in base/quantity.h.
const kConfigUnits = [
  { ending: ".ms", leastBare: 3_600_000, units: { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 } },
  { ending: ".bytes", leastBare: 1_000_000, units: { B: 1, kB: 1000, ...kSizeUnits } },
];

/**
 * Converts the value of a config to a plain number. Rejects a small retention that has no unit.
 * @param {string[]} pair
 */
function withoutUnit([name, text]) {
  const kind = kConfigUnits.find(({ ending }) => name.endsWith(ending));
  const [, digits, unit] = /^(-0+|\d+) *([a-z]*)$/i.exec(text) ?? [];
  if (kind === undefined || digits === undefined) return [name, text]; // the node checks it
  if (Object.hasOwn(kind.units, unit)) return [name, String(BigInt(digits) * BigInt(kind.units[unit]))];

  const deletes = /retention\.(ms|bytes)$/.test(name) || (name === "min.compaction.lag.ms" && Number(digits) > 0);
  const number = Number(digits);
  const isDaysInSeconds = number % 86_400 === 0 && number <= 3653 * 86_400 && number % 3_600_000 !== 0;
  if (unit !== "" || (deletes && (number < kind.leastBare || (kind.ending === ".ms" && isDaysInSeconds))))
    throw new Error(`${name}=${text} needs one of these units: ${Object.keys(kind.units).join(", ")}.`);
  return [name, text];
}

/** @param {string} text */
export const linesOf = (text) =>
  text
    .split(/\r?\n/)
    .map((line) => line.trim())
    .filter((line) => line !== "");

/** @param {string} line */
export function splitPair(line) {
  const equals = line.indexOf("=");
  if (equals < 1) throw new Error(`"${line}" is not NAME=VALUE`);
  return [line.slice(0, equals).trim(), line.slice(equals + 1).trim()];
}

export function createTopic(onDone) {
  openDialog({
    title: "New topic",
    verb: "Create",
    onDone,
    fields: [
      { label: "Name", input: input("name", { required: true, maxlength: "249", pattern: "[a-zA-Z0-9._\\-]+" }) },
      {
        label: "Partitions",
        input: input("partitions", { type: "number", min: "1", max: "10000", value: "1", required: true }),
        hint: "Records with the same key go to the same partition, in order.",
      },
      ...settingFields(),
    ],
    command: (values) =>
      `cairn topic create ${quoted(values.name || "NAME")} --partitions ${values.partitions}` +
      changesOf(values, {}).flags,
    apply: async (values) => {
      await call("cairn.v1.Admin/CreateTopic", {
        name: values.name,
        partitionCount: Number(values.partitions),
        settings: changesOf(values, {}).request(),
      });
      return `Created ${values.name}.`;
    },
  });
}

/** @param {{name: string, partitionCount: number, settings: Record<string, any>}} topic as DescribeTopic returns it */
export function alterTopic({ name, partitionCount, settings }, onDone) {
  const grows = (values) => Number(values.partitions) !== partitionCount;
  openDialog({
    title: `Edit ${name}`,
    verb: "Save",
    onDone,
    fields: [
      {
        label: "Partitions",
        input: input("partitions", {
          type: "number",
          min: String(partitionCount),
          max: "10000",
          value: String(partitionCount),
          required: true,
        }),
        hint: "Can only be increased. Existing keys may then map to different partitions.",
      },
      ...settingFields(settings),
    ],
    command: (values) =>
      `cairn topic alter ${quoted(name)}${grows(values) ? ` --partitions ${values.partitions}` : ""}` +
      changesOf(values, settings).flags,
    apply: async (values) => {
      await call("cairn.v1.Admin/AlterTopic", {
        name,
        settings: changesOf(values, settings).request(),
        ...(grows(values) && { partitionCount: Number(values.partitions) }),
      });
      return `Saved ${name}.`;
    },
  });
}

/**
 * A dialog that requires `name` to be typed.
 * @param {string} name
 * @param {import("./dialog.js").DialogOptions} options
 */
export function confirmByName(name, options) {
  openDialog({
    ...options,
    danger: true,
    text: `${options.text} Type the name to confirm.`,
    fields: [{ label: "Name", input: input("name", { required: true }) }],
    apply: (values) => {
      if (values.name !== name) throw new Error(`this is not "${name}"`);
      return options.apply(values);
    },
  });
}

export const deleteTopic = (name, onDone) =>
  confirmByName(name, {
    title: `Delete ${name}`,
    text: "This permanently deletes the topic and all its records.",
    verb: "Delete",
    onDone,
    command: () => `cairn topic delete ${quoted(name)}`,
    apply: () => call("cairn.v1.Admin/DeleteTopic", { name }).then(() => `Deleted ${name}.`),
  });

export const emptyTopic = (name, onDone) =>
  confirmByName(name, {
    title: `Empty ${name}`,
    text: "This permanently deletes all records, and keeps the topic and its configuration.",
    verb: "Delete records",
    onDone,
    command: () => `cairn topic delete-records ${quoted(name)} --before end`,
    apply: () =>
      call("cairn.v1.Admin/DeleteRecords", { topic: name, last: "0" }).then(() => `Deleted the records of ${name}.`),
  });

/**
 * @param {string} topic
 * @param {{partition: number, leader: number, replicas: number[]}} row
 * @param {(id: number) => string} nodeName
 * @param {() => void} onDone
 */
export const transferLeader = (topic, { partition, leader, replicas }, nodeName, onDone) =>
  openDialog({
    title: `Transfer the leadership of ${topic}/${partition}`,
    text: "This pins the partition: balancing leaves it alone until you unpin it.",
    verb: "Transfer",
    onDone,
    fields: [
      {
        label: "New leader",
        input: select(
          "node",
          replicas.filter((id) => id !== leader).map((id) => [String(id), nodeName(id)]),
        ),
      },
    ],
    command: ({ node }) =>
      `cairn cluster transfer ${quoted(topic)} ${partition} --to ${quoted(nodeName(Number(node)))}`,
    apply: ({ node }) =>
      call("cairn.v1.Admin/TransferLeadership", { topic, partition, node: Number(node) }).then(
        (answer) => `${nodeName(answer.leader)} leads ${topic}/${partition}.`,
      ),
  });
