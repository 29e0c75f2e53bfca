// Produces one record, as text or encoded with a schema.
import { askRegistry, call } from "./ask.js";
import { input, openDialog, quoted, select } from "./dialog.js";
import { el } from "./dom.js";
import { count } from "./format.js";
import { linesOf, splitPair } from "./manage.js";
import { kTypes } from "./schema_actions.js";

const kSchemasMs = 3000; // the dialog waits for the registry
const kByKey = -1; // the partition that lets the node choose

const utf8 = (text) => new TextEncoder().encode(text);
const base64 = (text) => btoa(Array.from(utf8(text), (byte) => String.fromCharCode(byte)).join(""));

/**
 * The fields that choose the schema of the key or the value.
 * @param {"key" | "value"} part
 * @param {string} topic
 * @param {any[]} schemas
 */
function schemaFields(part, topic, schemas) {
  const offered = schemas.filter(({ subject }) => subject !== `${topic}-${part === "key" ? "value" : "key"}`);
  if (offered.length === 0) return [];
  const choice = select(
    `${part}Schema`,
    [
      ["", "None: store the text"],
      ...offered.map(({ subject, version, schemaType }) => [
        subject,
        `${subject}, version ${version} (${kTypes[schemaType]})`,
      ]),
    ],
    `${topic}-${part}`,
  );
  const message = input(`${part}Message`, { placeholder: "First message", "aria-label": `Message of the ${part}` });
  const update = () => {
    message.hidden = message.disabled =
      offered.find(({ subject }) => subject === choice.value)?.schemaType !== "PROTOBUF";
  };
  choice.addEventListener("change", update);
  update();
  return [
    {
      label: `Schema of the ${part}`,
      input: choice,
      beside: message,
      hint: `With a schema, write the ${part} as JSON.`,
    },
  ];
}

/** The key or the value in base64. @param {"key" | "value"} part @param {Record<string, string>} values */
async function encoded(part, values) {
  const subject = values[`${part}Schema`];
  if (!subject) return base64(values[part]);
  const answer = await askRegistry("POST", `/subjects/${encodeURIComponent(subject)}/versions/latest/encode`, {
    json: values[part],
    message: values[`${part}Message`],
  }).catch((error) => Promise.reject(new Error(`Cannot encode the ${part} with ${subject}: ${error.message}`)));
  return answer.base64;
}

/** @param {string} topic */
export async function produceRecord(topic, onDone) {
  const { schemas, text } = await askRegistry(
    "GET",
    `/schemas?latestOnly=true&subjectPrefix=${encodeURIComponent(topic)}-`,
    undefined,
    AbortSignal.timeout(kSchemasMs),
  ).then(
    (all) => ({ schemas: all.filter(({ subject }) => subject.lastIndexOf("-") === topic.length), text: undefined }),
    (error) => ({
      schemas: [],
      text: `The record is stored as text, because the topic's schemas cannot be read: ${error.message}`,
    }),
  );
  const valueInput = el("textarea", { name: "value", rows: "5", spellcheck: "false" });
  const keyInput = input("key", { placeholder: "None" });
  const tombstone = el("input", { type: "checkbox", name: "tombstone" });
  tombstone.addEventListener("change", () => {
    valueInput.disabled = keyInput.required = tombstone.checked;
  });
  openDialog({
    title: `Produce to ${topic}`,
    text,
    verb: "Produce",
    onDone,
    fields: [
      { label: "Key", input: keyInput },
      ...schemaFields("key", topic, schemas),
      {
        label: "Value",
        input: valueInput,
        beside: el("label", { class: "inline" }, tombstone, "Tombstone (null), a deletion in a compacted topic"),
      },
      ...schemaFields("value", topic, schemas),
      {
        label: "Headers",
        input: el("textarea", { name: "headers", rows: "2", spellcheck: "false" }),
        hint: "One NAME=VALUE on each line.",
      },
      { label: "Partition", input: input("partition", { type: "number", min: "0", placeholder: "By key" }) },
    ],
    command: ({ key, value, headers, tombstone: isTombstone, ...flags }) =>
      `printf '%s\\n' ${quoted(
        JSON.stringify({
          ...(key !== "" && { key }),
          value: isTombstone ? null : value,
          ...(headers.includes("=") && {
            headers: linesOf(headers)
              .filter((line) => line.indexOf("=") > 0)
              .map(splitPair)
              .map(([name, content]) => ({ name, value: content })),
          }),
        }),
      )} | cairn produce ${quoted(topic)} --jsonl${Object.entries(flags)
        .filter(([, word]) => word !== "")
        .map(([name, word]) => ` --${name.replace(/[A-Z]/, "-$&").toLowerCase()} ${quoted(word)}`)
        .join("")}`,
    apply: async (values) => {
      const key = values.key === "" ? undefined : await encoded("key", values);
      const record = {
        key,
        // A node of release 0.7 rejects this field, whereas it would store null as an empty value.
        ...(values.tombstone ? { tombstone: true } : { value: await encoded("value", values) }),
        headers: linesOf(values.headers)
          .map(splitPair)
          .map(([name, content]) => ({ name, value: base64(content) })),
      };
      const { partition, offset } = await call("log.v1.Log/Produce", {
        topic,
        partition: values.partition === "" ? kByKey : Number(values.partition),
        record,
      });
      return `Produced to partition ${partition ?? values.partition} at offset ${count(Number(offset ?? 0))}.`;
    },
  });
}
