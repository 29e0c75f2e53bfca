// Records, untruncated, as a file.
import { wholeOf } from "./ask.js";

// As `cairn consume --format json` prints them, and `cairn produce --jsonl` takes them.
export const toJsonLines = (records) =>
  records
    .map(({ topic, partition, offset, ...rest }) => JSON.stringify({ topic, partition, offset, ...rest }) + "\n")
    .join("");

// Spreadsheets run a cell that begins like a formula; with an apostrophe before it, it is text.
const asText = (text) => (/^[=+\-@\t\r]/.test(text) && !/^[+-]?\d+(\.\d+)?$/.test(text) ? `'${text}` : text);
// Some spreadsheets also split at semicolons and tabs.
const cell = (value) => {
  const text = asText(String(value ?? ""));
  return /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
};

const kColumns = [
  "topic",
  "partition",
  "offset",
  "time",
  "key",
  "value",
  "key_base64",
  "value_base64",
  "headers",
  "tombstone",
];

// RFC 4180; the mark before it tells spreadsheets that it is UTF-8.
export const toCsv = (records) =>
  "\ufeff" +
  [
    kColumns,
    ...records.map((record) =>
      kColumns.map((name) => {
        if (name === "time") return new Date(record.timestamp_ms).toISOString();
        if (name === "headers") return record.headers === undefined ? "" : JSON.stringify(record.headers);
        if (name === "tombstone") return record.value === null ? "true" : "";
        return record[`${name}_json`] ?? record[name]; // as a schema reads it
      }),
    ),
  ]
    .map((row) => row.map(cell).join(",") + "\r\n")
    .join("");

/**
 * Saves the records in the order of their offsets, so that a copy ends with the same value for each key. Returns a
 * description of each record that could not be read in full, and is left out.
 * @param {any[]} records
 * @param {string} format
 * @returns {Promise<string[]>}
 */
export async function download(records, format) {
  const all = [];
  const missing = [];
  for (const record of [...records].sort((a, b) => a.partition - b.partition || a.offset - b.offset)) {
    try {
      all.push(await wholeOf(record, { forFile: true }));
    } catch (error) {
      missing.push(`partition ${record.partition}, offset ${record.offset} (${error.message})`);
    }
  }
  const csv = format === "csv";
  const file = new Blob([csv ? toCsv(all) : toJsonLines(all)], { type: csv ? "text/csv" : "application/jsonl" });
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = `${records[0].topic}.${csv ? "csv" : "jsonl"}`;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  return missing;
}
