// Resets the offsets of a consumer group, skips one record, or deletes the group.
import { ask, call } from "./ask.js";
import { input, openDialog, quoted, select } from "./dialog.js";
import { el } from "./dom.js";
import { count } from "./format.js";
import { confirmByName } from "./manage.js";

const kStopFirst = "The group must have no members: stop its consumers first.";
const kPreviewed = 12; // partitions

/** From 2001 to 2096, in seconds or in a smaller unit. @param {number} number */
const looksLikeUnixTime = (number) => [1, 1e3, 1e6, 1e9].some((unit) => number / unit >= 1e9 && number / unit < 4e9);

/** @param {string} group @param {string[]} topics */
export function resetGroup(group, topics, onDone) {
  const time = input("time", { type: "datetime-local", step: "1", required: true, "aria-label": "Time" });
  const offset = input("offset", { type: "number", min: "0", required: true, "aria-label": "Offset" });
  const partition = input("partition", { type: "number", min: "0", placeholder: "All" });
  const where = select("to", [
    ["earliest", "the first record"],
    ["latest", "the end"],
    ["time", "a time"],
    ["offset", "an offset"],
  ]);
  const update = () => {
    time.hidden = time.disabled = where.value !== "time";
    offset.hidden = offset.disabled = where.value !== "offset";
    partition.required = where.value === "offset";
  };
  where.addEventListener("change", update);
  update();
  const ms = (values) => new Date(values.time).getTime();
  const reset = (values, dryRun) =>
    call("cairn.v1.Groups/ResetOffsets", {
      group,
      topic: values.topic,
      partitions: values.partition === "" ? [] : [Number(values.partition)],
      dryRun,
      ...({ time: { timestampMs: String(ms(values)) }, offset: { offset: values.offset } }[values.to] ?? {
        [values.to]: true,
      }),
    });
  // The node moves an offset outside the log to its start or end, which would repeat or skip the backlog.
  const plan = async (values) => {
    const { offsets } = await reset(values, true);
    const moves = offsets.map((one) => ({ partition: one.partition ?? 0, to: Number(one.offset ?? 0) }));
    const wanted = Number(values.offset);
    const moved = values.to === "offset" && moves.find(({ to }) => to !== wanted);
    if (!moved) return moves;

    const side = wanted > moved.to ? "beyond the end" : "before the start";
    const advice = looksLikeUnixTime(wanted) ? ' For a Unix time, choose "a time".' : "";
    throw new Error(
      `Offset ${values.offset} is ${side} of partition ${moved.partition}, which is ${count(moved.to)}.${advice}`,
    );
  };
  openDialog({
    title: `Reset offsets of ${group}`,
    text: kStopFirst,
    verb: "Reset",
    danger: true,
    onDone,
    fields: [
      {
        label: "Topic",
        input: select(
          "topic",
          topics.map((topic) => [topic, topic]),
        ),
      },
      { label: "Partition", input: partition },
      { label: "Resume from", input: where, beside: el("span", {}, time, offset) },
    ],
    command: (values) =>
      `cairn group reset ${quoted(group)} --topic ${quoted(values.topic)}` +
      `${values.partition === "" ? "" : `:${values.partition}`} --to ${
        { time: values.time ? `${ms(values)}ms` : "TIME", offset: values.offset || "OFFSET" }[values.to] ?? values.to
      }`,
    preview: async (values) => {
      const [moves, { partitions }] = await Promise.all([
        plan(values),
        call("cairn.v1.Groups/DescribeGroup", { group }),
      ]);
      const committed = new Map(
        partitions.filter((row) => row.topic === values.topic).map((row) => [row.partition, row.committed]),
      );
      const lines = moves.map(({ partition: number, to }) => {
        const before = committed.get(number);
        const now = before === undefined ? "It has no offset yet." : `It is at ${count(Number(before))} now.`;
        return `Partition ${number} will resume at offset ${count(to)}. ${now}`;
      });
      return [
        ...lines.slice(0, kPreviewed),
        ...(lines.length > kPreviewed ? [`… and ${count(lines.length - kPreviewed)} more.`] : []),
      ].join("\n");
    },
    apply: async (values) => {
      await plan(values);
      await reset(values, false);
      return `Reset the offsets of ${group}.`;
    },
  });
}

/** Shows the record that the group would read next, and moves its offset past it. @param {string} group */
export async function skipRecord(group, { topic, partition }, onDone) {
  const committed = async () =>
    (await ask("/groups.json", { group })).partitions.find((row) => row.topic === topic && row.partition === partition)
      ?.committed;
  const before = await committed();
  // Retention or compaction may have removed the record at the committed offset.
  const read = (offset) => ask("/records.json", { topic, partition, offset, limit: 1, cut: 400 });
  const {
    records: [record],
  } = await read(before ?? "earliest").catch((error) =>
    error.reason === "OFFSET_OUT_OF_RANGE" && before < Number(error.details.log_start)
      ? read("earliest")
      : Promise.reject(error),
  );
  if (record === undefined) throw new Error("the group has no record left to read in this partition");
  const shown = (name) =>
    record[`${name}_json`] ??
    record[name] ??
    (record[`${name}_base64`] === undefined ? "null" : `${record[`${name}_base64`]} (base64)`);
  openDialog({
    title: `Skip offset ${count(record.offset)} of ${topic}, partition ${partition}`,
    text: `${group} will never read this record. ${kStopFirst}`,
    verb: "Skip",
    danger: true,
    onDone,
    command: () => `cairn group reset ${quoted(group)} --topic ${topic}:${partition} --to ${record.offset + 1}`,
    preview: async () => `Key: ${shown("key")}\nValue: ${shown("value")}`,
    apply: async () => {
      if ((await committed()) !== before)
        throw new Error("the group has committed another offset meanwhile; close this dialog and try again");
      await call("cairn.v1.Groups/ResetOffsets", {
        group,
        topic,
        partitions: [partition],
        offset: String(record.offset + 1),
      });
      return `${group} will resume at offset ${count(record.offset + 1)}.`;
    },
  });
}

export const deleteGroup = (group, onDone) =>
  confirmByName(group, {
    title: `Delete ${group}`,
    text: `This deletes the group's committed offsets. ${kStopFirst}`,
    verb: "Delete",
    onDone,
    command: () => `cairn group delete ${quoted(group)}`,
    apply: () => call("cairn.v1.Groups/DeleteGroup", { group }).then(() => `Deleted ${group}.`),
  });
