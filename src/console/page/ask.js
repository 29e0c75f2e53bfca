// Requests to the node. A new request for records cancels the previous one, so that a late response is never shown.
import { fetchAsUser } from "./login.js";

const kWhole = 1 << 20;

let question = new AbortController();

export function askAnew() {
  question.abort();
  question = new AbortController();
  return question.signal;
}

/**
 * A proxy answers with a page of its own when it cannot reach a node, or has lost its response.
 * @param {Response} response
 */
async function readJson(response) {
  const text = await response.text();
  try {
    return JSON.parse(text);
  } catch {
    throw new Error(`a proxy returned status ${response.status}; the request may or may not have been carried out`);
  }
}

// The answer; an error has `reason` and `details` where the server gave them.
export async function ask(path, parameters, signal) {
  const response = await fetchAsUser(`${path}?${new URLSearchParams(parameters)}`, { signal, cache: "no-store" });
  const answer = await readJson(response);
  signal?.throwIfAborted(); // another question was asked meanwhile
  if (response.ok) return answer;
  throw Object.assign(new Error(answer.error), {
    code: answer.code,
    reason: answer.reason,
    details: answer.details ?? {},
  });
}

/**
 * Calls an RPC, such as "cairn.v1.Admin/ListUsers". No other website can send this content type.
 * @param {string} method
 * @param {AbortSignal} [signal]
 */
export async function call(method, request, signal) {
  const response = await fetchAsUser(`/${method}`, {
    method: "POST",
    headers: { "Content-Type": "application/json", "Connect-Protocol-Version": "1" },
    body: JSON.stringify(request),
    signal,
  });
  const answer = await readJson(response);
  if (!response.ok) throw new Error(answer.message ?? `the node returned ${response.status}`);
  return answer;
}

/**
 * A request to the schema registry; an error has the HTTP `status`.
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 * @param {AbortSignal} [signal]
 */
export async function askRegistry(method, path, body, signal) {
  const response = await fetchAsUser(path, {
    method,
    signal,
    cache: "no-store",
    ...(body && { headers: { "Content-Type": "application/vnd.schemaregistry.v1+json" }, body: JSON.stringify(body) }),
  });
  const answer = await response.json().catch(() => undefined);
  signal?.throwIfAborted();
  if (response.ok && answer !== undefined) return answer;
  throw Object.assign(new Error(answer?.message ?? `the node returned ${response.status}`), {
    status: response.status,
  });
}

export const isCut = (record) =>
  [record, ...(record.headers ?? [])].some((part) =>
    ["key", "value", "name", "key_json", "value_json"].some((name) => part[`${name}_bytes`] !== undefined),
  ) || record.headers_count !== undefined;

const gone = ({ partition, offset }) => new Error(`offset ${offset} of partition ${partition} is no longer available`);

/**
 * Bytes as /records.json shows them: text if they are UTF-8, and else base64.
 * @param {string} name
 * @param {string | undefined} base64 undefined for null
 */
function asField(name, base64) {
  if (base64 === undefined) return { [name]: null };
  try {
    const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
    return { [name]: new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes) };
  } catch {
    return { [`${name}_base64`]: base64 };
  }
}

/** A record of any size, without its decoded form. @param {{topic: string, partition: number, offset: number}} place */
async function storedRecord({ topic, partition, offset }) {
  const { record } = await call("log.v1.Log/Consume", { topic, partition, offset: String(offset) });
  if (Number(record.offset) !== offset) throw gone({ partition, offset });
  const headers = record.headers.map(({ name, value }) => ({ name, ...asField("value", value) }));
  return {
    topic,
    partition,
    offset,
    timestamp_ms: Number(record.timestampMs),
    ...(record.key !== undefined && asField("key", record.key)),
    ...asField("value", record.value),
    ...(headers.length > 0 && { headers }),
  };
}

/**
 * The record with all that it holds. One that is too large to show is an error, unless it is wanted `forFile`.
 * @param {any} record
 * @param {{forFile?: boolean}} [options]
 */
export async function wholeOf(record, { forFile = false } = {}) {
  if (!isCut(record)) return record;
  const { topic, partition, offset } = record;
  const answer = await ask("/records.json", { topic, partition, offset, limit: 1, cut: kWhole, max_bytes: kWhole });
  const [found] = answer.records;
  if (found === undefined || found.offset !== offset) throw gone(record);
  if (isCut(found)) {
    if (!forFile)
      throw new Error(`the record at offset ${offset} is too large for a page; \`cairn consume\` shows it in full`);
    // A node of release 0.7 would return a tombstone as an empty value.
    return { ...(await storedRecord(record)), ...(found.value === null && { value: null }) };
  }
  return { ...found, topic, partition };
}
