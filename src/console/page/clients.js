// The connections of all nodes, and the bytes between zones. Clients choose their texts, so those are shown as text.
import { call } from "./ask.js";
import { byId, formById, setText } from "./dom.js";
import { bytes, count, kNothing, plural, short, span } from "./format.js";
import { makeTable } from "./tables.js";

const kMostShown = 100;
const kKinds = ["replication", "copy", "forwarding", "producer", "consumer", "control"];

/** @typedef {import("./tables.js").Column} Column */
/** @type {Record<string, ReturnType<typeof makeTable>>} */
const tables = {};
/** @type {(id: number) => string} */
let nodeName = String;
let questions = 0; // only the last one's answer is shown

/** @param {number} rate */
const perSecond = (rate) => `${bytes(Math.round(rate))}/s`;

/** @param {Record<string, any>} client */
function usesOf({ producesTo, consumesFrom, groups, hasMoreNames }) {
  const uses = Object.entries({ writes: producesTo, reads: consumesFrom, group: groups })
    .filter(([, names]) => names.length > 0)
    .map(([verb, names]) => `${verb} ${names.join(", ")}`);
  return (uses.join("; ") || kNothing) + (hasMoreNames ? " and more" : "");
}

/** @param {Record<string, any>} client */
const softwareOf = ({ software, softwareVersion, protocol }) =>
  software === "" ? protocol : [software, softwareVersion].filter(Boolean).join("/");

/** @type {Column[]} */
const kIdentity = [
  { label: "Client ID", kind: "code foreign", text: ({ clientId }) => clientId || kNothing },
  { label: "User", kind: "code foreign", text: ({ user }) => user || kNothing },
  { label: "Software", kind: "foreign", text: softwareOf },
];

/** @type {Column[]} */
const kActivity = [
  { label: "Requests /s", kind: "number", text: ({ requestsPerSecond }) => short(requestsPerSecond) },
  { label: "In", kind: "number", text: ({ receivedBytesPerSecond }) => perSecond(receivedBytesPerSecond) },
  { label: "Out", kind: "number", text: ({ sentBytesPerSecond }) => perSecond(sentBytesPerSecond) },
  { label: "Across zones", kind: "number", text: ({ crossZoneBytesPerSecond }) => perSecond(crossZoneBytesPerSecond) },
  {
    label: "Throttled",
    kind: "number",
    text: ({ throttledShare }) => (throttledShare > 0 ? `${Math.ceil(throttledShare * 100)} %` : kNothing),
  },
  { label: "Uses", kind: "code foreign", text: usesOf },
];

/** @param {Record<string, any>} response */
function noteOf({ clients, omittedConnections, onlyOwn }) {
  const omitted = Number(omittedConnections);
  return [
    clients.length === 0 && "No connection matches.",
    omitted > 0 && `${plural(omitted, "less busy connection")} not shown.`,
    onlyOwn && "You see only your own connections.",
    "Rates cover the last 5 to 10 seconds.",
  ]
    .filter(Boolean)
    .join(" ");
}

/** @param {string} text */
function showWarning(text) {
  byId("clients-warning").hidden = text === "";
  setText(byId("clients-warning"), text);
}

/** Asks for the busiest clients that match the form, and shows them. */
export async function loadClients() {
  const { rows, field, wanted, zone } = formById("clients-form").elements;
  const filter = wanted.value.trim() === "" ? {} : { [field.value]: wanted.value.trim() };
  const shown = rows.value;
  const question = ++questions;
  const response = await call("cairn.v1.Admin/ListClients", {
    ...filter,
    crossZone: zone.value === "cross",
    byApplication: shown === "applications",
    limit: kMostShown,
  }).catch((error) => ({ error }));
  if (question !== questions) return;

  for (const name of ["applications", "connections"]) {
    tables[name].update(name === shown ? (response.clients ?? []) : []);
  }
  setText(byId("clients-note"), response.error ? "" : noteOf(response));
  showWarning(
    response.error
      ? `The clients are unknown: ${response.error.message}`
      : response.silentNodes.map(({ name, error }) => `The clients of ${name} are missing: ${error}.`).join(" "),
  );
}

/** @param {?{labels: Record<string, string>, rate: number}[]} rates of all nodes; null before the second reading */
export function showZones(rates) {
  /** @param {string} kind @param {string} path */
  const total = (kind, path) =>
    rates
      .filter(({ labels }) => (kind === "total" || labels.kind === kind) && labels.path === path)
      .reduce((all, { rate }) => all + rate, 0);
  const kinds = rates === null ? [] : [...kKinds, "total"];
  tables.zones.update(
    kinds.map((kind) => ({
      kind,
      cross: total(kind, "cross"),
      local: total(kind, "local"),
      unknown: total(kind, "unknown"),
    })),
  );
}

/** @param {(id: number) => string} nameOfNode */
export function setUpClients(nameOfNode) {
  nodeName = nameOfNode;
  tables.applications = makeTable(
    "Applications",
    [
      ...kIdentity,
      { label: "Connections", kind: "number", text: ({ connections }) => count(connections) },
      ...kActivity,
    ],
    ({ user, clientId, protocol, software, softwareVersion }) =>
      JSON.stringify([user, clientId, protocol, software, softwareVersion]),
  );
  tables.connections = makeTable(
    "Connections",
    [
      ...kIdentity,
      { label: "Address", kind: "code", text: ({ address }) => address },
      {
        label: "Zone",
        kind: "foreign",
        text: ({ zone, rack }) => (rack === "" || rack === zone ? zone : `${zone} (${rack})`),
      },
      { label: "Node", kind: "foreign", text: ({ node }) => nodeName(node) },
      { label: "Age", kind: "number", text: ({ ageMs }) => span(Number(ageMs) / 1000) },
      { label: "Idle", kind: "number", text: ({ idleMs }) => span(Number(idleMs) / 1000) },
      ...kActivity,
    ],
    ({ node, address }) => `${node} ${address}`,
  );
  byId("clients-note").before(tables.applications.element, tables.connections.element);

  tables.zones = makeTable(
    "Bytes within and between zones",
    [
      { label: "Traffic", text: ({ kind }) => kind },
      { label: "Across zones", kind: "number", text: ({ cross }) => perSecond(cross) },
      { label: "Within a zone", kind: "number", text: ({ local }) => perSecond(local) },
      { label: "Zone unknown", kind: "number", text: ({ unknown }) => perSecond(unknown) },
    ],
    ({ kind }) => kind,
  );
  byId("zones-note").before(tables.zones.element);

  const form = formById("clients-form");
  form.addEventListener("change", loadClients);
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    loadClients();
  });
}
