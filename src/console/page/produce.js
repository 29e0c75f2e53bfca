// Produces one record.
import { call } from "./ask.js";
import { input, openDialog, quoted } from "./dialog.js";
import { el } from "./dom.js";
import { count } from "./format.js";
import { linesOf, splitPair } from "./manage.js";

const utf8 = (text) => new TextEncoder().encode(text);
const base64 = (text) => btoa(Array.from(utf8(text), (byte) => String.fromCharCode(byte)).join(""));

/** The partition that Kafka's default partitioner and `cairn produce` choose: MurmurHash2, as in client/partitioner.h. @param {string} key @param {number} partitions */
export function partitionForKey(key, partitions) {
  const bytes = utf8(key);
  const mix = (number) => Math.imul(number, 0x5bd1e995);
  const word = (at) => bytes.subarray(at, at + 4).reduce((sum, byte, i) => sum | byte << 8 * i, 0);
  let hash = 0x9747b28c ^ bytes.length;
  let at = 0;
  for (; at + 4 <= bytes.length; at += 4) hash = mix(hash) ^ mix(mix(word(at)) ^ mix(word(at)) >>> 24);
  if (at < bytes.length) hash = mix(hash ^ word(at));
  hash = mix(hash ^ hash >>> 13);
  return ((hash ^ hash >>> 15) & 0x7fffffff) % partitions;
}

/** @param {string} topic */
export function produceRecord(topic, onDone) {
  openDialog({
    title: `Produce to ${topic}`, verb: "Produce", onDone,
    fields: [
      { label: "Key", input: input("key", { placeholder: "None" }) },
      { label: "Value", input: el("textarea", { name: "value", rows: "5", spellcheck: "false" }) },
      { label: "Headers", input: el("textarea", { name: "headers", rows: "2", spellcheck: "false" }), hint: "One NAME=VALUE on each line." },
      { label: "Partition", input: input("partition", { type: "number", min: "0", placeholder: "By key" }) },
    ],
    command: ({ key, value, headers, partition }) => `printf '%s\\n' ${quoted(JSON.stringify({ ...(key !== "" && { key }), value,
      ...(headers.includes("=") && { headers: linesOf(headers).filter((line) => line.indexOf("=") > 0).map(splitPair).map(([name, text]) => ({ name, value: text })) }),
    }))} | cairn produce ${quoted(topic)} --jsonl${partition === "" ? "" : ` --partition ${partition}`}`,
    apply: async ({ key, value, headers, partition: chosen }) => {
      const record = { ...(key !== "" && { key: base64(key) }), value: base64(value),
        headers: linesOf(headers).map(splitPair).map(([name, text]) => ({ name, value: base64(text) })) };
      const { partitionCount } = (await call("cairn.v1.Admin/DescribeTopic", { name: topic })).topic;
      const partition = chosen !== "" ? Number(chosen) : key !== "" ? partitionForKey(key, partitionCount) : Math.floor(Math.random() * partitionCount);
      const { offset } = await call("log.v1.Log/Produce", { topic, partition, record });
      return `Produced to partition ${partition} at offset ${count(Number(offset ?? 0))}.`;
    },
  });
}
