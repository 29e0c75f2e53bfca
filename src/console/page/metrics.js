// The text of /metrics (Prometheus, version 0.0.4) as numbers, and what two of them say about the
// time between.
import { totalOf } from "./format.js";

const kUnescaped = { "\\\\": "\\", '\\"': '"', "\\n": "\n" };

function parseLabels(text) {
  const labels = {};
  for (const [, name, value] of text.matchAll(/([a-zA-Z_]\w*)="((?:[^"\\]|\\.)*)"/g)) {
    labels[name] = value.replace(/\\./g, (escape) => kUnescaped[escape] ?? escape);
  }
  return labels;
}

// The series of the metrics in `wanted`, as Map(name → [{labels, value}]). A histogram's are those
// of its _bucket.
export function parseMetrics(text, wanted) {
  const metrics = new Map();
  for (const line of text.split("\n")) {
    if (line === "" || line[0] === "#") continue;
    const brace = line.indexOf("{");
    const space = line.lastIndexOf(" ");
    const name = line.slice(0, brace < 0 ? space : brace);
    if (!wanted.has(name)) continue;
    const labels = brace < 0 ? {} : parseLabels(line.slice(brace + 1, line.lastIndexOf("}")));
    if (!metrics.has(name)) metrics.set(name, []);
    metrics.get(name).push({ labels, value: Number(line.slice(space + 1)) });
  }
  return metrics;
}

export const partitionKey = ({ topic, partition }) => `${topic}/${partition}`;

// The sum of a metric's series, or of those that `take` takes; null when the metric is not there.
/** @param {(labels: Record<string, string>) => boolean} take */
export function sum(metrics, name, take = () => true) {
  const series = metrics.get(name);
  if (series === undefined) return null;
  return series.reduce((total, { labels, value }) => (take(labels) ? total + value : total), 0);
}

// Map(upper bound → observations up to it) of a histogram, whatever its other labels.
export function buckets(metrics, name) {
  const result = new Map();
  for (const { labels, value } of metrics.get(name + "_bucket") ?? []) {
    const bound = labels.le === "+Inf" ? Infinity : Number(labels.le);
    result.set(bound, (result.get(bound) ?? 0) + value);
  }
  return result;
}

// What was counted between two readings of a counter; a process that began anew counts from 0.
export const growth = (before, now) => (now == null ? null : now >= (before ?? now) ? now - (before ?? now) : now);

// As histogram_quantile of Prometheus: linear within the bucket. null without observations.
export function quantile(counts, q) {
  const sorted = [...counts].sort(([a], [b]) => a - b);
  const total = sorted.at(-1)?.[1] ?? 0;
  if (total <= 0) return null;
  const rank = q * total;
  let [lower, below] = [0, 0];
  for (const [bound, upTo] of sorted) {
    if (upTo >= rank) {
      if (bound === Infinity) return lower;
      return lower + ((bound - lower) * (rank - below)) / Math.max(upTo - below, 1e-9);
    }
    [lower, below] = [bound, upTo];
  }
  return lower;
}

const kCounters = [
  "cairn_partition_produced_records_total",
  "cairn_partition_produced_bytes_total",
  "cairn_partition_consumed_records_total",
  "cairn_partition_consumed_bytes_total",
];
const kGauges = [
  "cairn_partition_high_watermark",
  "cairn_partition_log_start",
  "cairn_partition_size_bytes",
  "cairn_raft_follower_lag_entries",
  "cairn_consumer_lag_records",
];
const kHistograms = ["cairn_produce_duration_seconds", "cairn_fsync_duration_seconds"];
const kRequests = "cairn_rpc_requests_total";
const kDiskFree = "cairn_disk_free_bytes";
const kMemory = "cairn_process_resident_memory_bytes";
const kExpiry = "cairn_tls_certificate_expiry_timestamp_seconds";
const kExpiryWarning = "cairn_tls_expiry_warning_timestamp_seconds";
const kCommitted = "cairn_group_committed_offset";
const kGroupLag = "cairn_group_lag_records";
const kOutcomes = "cairn_queue_outcomes_total";
const kGroupGauges = { members: "cairn_group_members", state: "cairn_group_state" };
const kGroups = "cairn_groups";
const kGroupStates = ["Empty", "PreparingRebalance", "CompletingRebalance", "Stable"];
const kLeftOut = "cairn_metrics_partitions_left_out_total";
const kZoneBytes = "cairn_zone_bytes_total";
const kWanted = new Set([
  kZoneBytes,
  kLeftOut,
  ...Object.values(kGroupGauges),
  kCommitted,
  kGroupLag,
  kOutcomes,
  kGroups,
  ...kCounters,
  ...kGauges,
  ...kHistograms.map((name) => name + "_bucket"),
  kRequests,
  kMemory,
  kDiskFree,
  kExpiry,
  kExpiryWarning,
  "cairn_connections",
]);

/** The metrics that a column of the topic list needs from all topics, to sort by it. */
export const kMetricsOfColumn = {
  "In /s": [kCounters[0]],
  "Out /s": [kCounters[2]],
  Size: [kGauges[2]],
  Records: kGauges.slice(0, 2),
  "Consumer lag": [kGauges[4]],
};
export const kMaxQueryLength = 8_000; // half of what a node accepts as headers

/**
 * The parameters of /metrics. The node sums the partitions of other topics, except in the metrics `whole`.
 * @param {{topics?: string[], whole?: string[]}} selection without `topics`, nothing is summed
 */
export function metricsQuery({ topics, whole = [] }) {
  const names = [...kWanted].map((name) => name.replace(/_bucket$/, "")).join();
  return topics === undefined || topics.join().length > kMaxQueryLength
    ? { names }
    : { names, topics: topics.join(), whole: whole.join() };
}

// What ended otherwise, but for what clients do on purpose.
const isError = ({ code }) => code !== "OK" && code !== "CANCELLED";

// The readings of one node, of which the last two count.
class NodeMetrics {
  take(text, nowMs) {
    this.before = this.now;
    this.now = { metrics: parseMetrics(text, kWanted), ms: nowMs };
  }

  get seconds() {
    return this.before === undefined ? 0 : (this.now.ms - this.before.ms) / 1000;
  }

  rate(name, take) {
    if (this.seconds <= 0) return null;
    const grown = growth(sum(this.before.metrics, name, take), sum(this.now.metrics, name, take));
    return grown === null ? null : grown / this.seconds;
  }

  grownBuckets(name) {
    if (this.seconds <= 0) return new Map();
    const before = buckets(this.before.metrics, name);
    return new Map([...buckets(this.now.metrics, name)].map(([bound, n]) => [bound, growth(before.get(bound), n)]));
  }

  // Without the sum of the topics that were not requested.
  ofPartitions(name) {
    return (this.now.metrics.get(name) ?? []).filter(({ labels }) => labels.topic !== "");
  }

  partitionRates(name) {
    if (this.seconds <= 0) return [];
    const before = new Map((this.before.metrics.get(name) ?? []).map((one) => [partitionKey(one.labels), one.value]));
    return this.ofPartitions(name)
      .filter(({ labels }) => before.has(partitionKey(labels)))
      .map(({ labels, value }) => {
        const key = partitionKey(labels);
        return [key, growth(before.get(key), value) / this.seconds];
      });
  }
}

const add = (a, b) => (a == null ? b : b == null ? a : a + b);

/**
 * The lag of a group, in all and by topic.
 * @param {{topic: string, lag: ?number, partitions?: number}[]} rows its partitions
 */
export function sumLags(rows) {
  const topics = new Map();
  for (const { topic, lag } of rows) topics.set(topic, totalOf([topics.has(topic) ? topics.get(topic) : 0, lag]));
  return {
    partitions: rows.reduce((total, { partitions = 1 }) => total + partitions, 0),
    lag: totalOf([...topics.values()]),
    topics,
  };
}

// The readings of all nodes that could be read.
export class ClusterMetrics {
  nodes = new Map();

  take(node, text, nowMs) {
    if (!this.nodes.has(node)) this.nodes.set(node, new NodeMetrics());
    this.nodes.get(node).take(text, nowMs);
  }

  keepOnly(nodes) {
    for (const node of this.nodes.keys()) if (!nodes.has(node)) this.nodes.delete(node);
  }

  rate(name, take) {
    return [...this.nodes.values()].reduce((total, node) => add(total, node.rate(name, take)), null);
  }

  /** The bytes a second by kind and path; null before the second reading. */
  zoneRates() {
    const rates = [...this.nodes.values()].flatMap((node) => {
      const series = node.seconds > 0 ? (node.now.metrics.get(kZoneBytes) ?? []) : [];
      return series.map(({ labels }) => {
        const isSame = (other) => Object.keys(labels).every((name) => other[name] === labels[name]);
        return { labels, rate: node.rate(kZoneBytes, isSame) };
      });
    });
    return rates.length === 0 ? null : rates;
  }

  quantile(name, q, nodes = [...this.nodes.values()]) {
    const total = new Map();
    for (const node of nodes) {
      for (const [bound, n] of node.grownBuckets(name)) total.set(bound, (total.get(bound) ?? 0) + n);
    }
    return quantile(total, q);
  }

  // What the charts show now; null: not known.
  summary() {
    const [produce, fsync] = kHistograms;
    return {
      inRecords: this.rate(kCounters[0]),
      inBytes: this.rate(kCounters[1]),
      outRecords: this.rate(kCounters[2]),
      outBytes: this.rate(kCounters[3]),
      produceP50: this.quantile(produce, 0.5),
      produceP99: this.quantile(produce, 0.99),
      fsyncP99: this.quantile(fsync, 0.99),
      errors: this.rate(kRequests, isError),
      lag: [...this.nodes.values()].reduce((total, node) => add(total, sum(node.now.metrics, kGauges[3])), null),
    };
  }

  ofNode(id) {
    const node = this.nodes.get(id);
    if (node === undefined) return {};
    const earliest = (name) =>
      (node.now.metrics.get(name) ?? []).filter(({ value }) => value > 0).sort((a, b) => a.value - b.value)[0];
    const due = earliest(kExpiryWarning);
    return {
      expirySeconds: earliest(kExpiry)?.value,
      dueCertificate: due && { subject: due.labels.subject, expirySeconds: due.value },
      inRecords: node.rate(kCounters[0]),
      outRecords: node.rate(kCounters[2]),
      fsyncP99: this.quantile(kHistograms[1], 0.99, [node]),
      diskFree: sum(node.now.metrics, kDiskFree),
      memory: sum(node.now.metrics, kMemory),
      connections: sum(node.now.metrics, "cairn_connections"),
    };
  }

  // Whether a node has more partitions than --metrics-max-partitions.
  leavesOutPartitions() {
    return this.rate(kLeftOut) > 0;
  }

  hasRecords() {
    return [...this.nodes.values()].some((node) => sum(node.now.metrics, kGauges[0]) > 0);
  }

  // Consumer groups of all nodes, listed or not; null: not known.
  groupCount() {
    return [...this.nodes.values()].reduce((total, node) => add(total, sum(node.now.metrics, kGroups)), null);
  }

  // Map(name → {members, state, partitions, lag, topics, read}) of the groups that their coordinators list. `topics`
  // maps each topic to its lag. The coordinators compute the lags; a sum is null if the lag of a committed partition is
  // missing.
  groups() {
    const result = new Map();
    for (const node of this.nodes.values()) {
      const own = new Map();
      const at = (name) => own.get(name) ?? own.set(name, { lags: new Map(), read: null }).get(name);
      const series = (name) => node.now.metrics.get(name) ?? [];
      for (const [field, name] of Object.entries(kGroupGauges)) {
        for (const { labels, value } of series(name)) at(labels.group)[field] = value;
      }
      const key = (labels) => `${partitionKey(labels)} ${labels.partitions} ${labels.group}`;
      const before = new Map(
        (node.before?.metrics.get(kCommitted) ?? []).map(({ labels, value }) => [key(labels), value]),
      );
      for (const { labels, value } of series(kCommitted)) {
        const group = at(labels.group);
        group.lags.set(partitionKey(labels), { topic: labels.topic, lag: null });
        const earlier = before.get(key(labels));
        // A group that was reset has read nothing.
        if (earlier !== undefined && node.seconds > 0)
          group.read = add(group.read, Math.max(0, value - earlier) / node.seconds);
      }
      // One slow job holds back the start offset of a queue, so its rate is that of the accepted jobs.
      const accepted = (metrics) =>
        new Map(
          (metrics?.get(kOutcomes) ?? [])
            .filter(({ labels }) => labels.outcome === "accepted")
            .map(({ labels, value }) => [labels.group, value]),
        );
      const acceptedBefore = accepted(node.before?.metrics);
      for (const [name, value] of accepted(node.now.metrics)) {
        at(name).queue = true;
        at(name).read =
          acceptedBefore.has(name) && node.seconds > 0
            ? Math.max(0, value - acceptedBefore.get(name)) / node.seconds
            : null;
      }
      for (const { labels, value } of series(kGroupLag)) {
        at(labels.group).lags.set(partitionKey(labels), {
          topic: labels.topic,
          lag: Number.isNaN(value) ? null : value,
          partitions: Number(labels.partitions ?? 1),
        });
      }
      // While one coordinator takes over from another, both may list a group.
      for (const [name, { lags, read, members, state, queue }] of own)
        result.set(name, {
          members,
          state: kGroupStates[state],
          read,
          ...(queue && { queue }),
          ...sumLags([...lags.values()]),
        });
    }
    return result;
  }

  // [{topic, size, inBytes}], the largest first; sizes are those of all copies together.
  topicSizes() {
    const topics = new Map();
    const at = (topic) => topics.get(topic) ?? topics.set(topic, { topic, size: 0, inBytes: null }).get(topic);
    for (const node of this.nodes.values()) {
      for (const { labels, value } of node.ofPartitions(kGauges[2])) at(labels.topic).size += value;
      for (const [key, rate] of node.partitionRates(kCounters[1])) {
        const topic = at(key.slice(0, key.lastIndexOf("/")));
        topic.inBytes = add(topic.inBytes, rate);
      }
    }
    return [...topics.values()].sort((a, b) => b.size - a.size);
  }

  // Map("topic/partition" → what is known of it). Rates are of all nodes together; of offsets, sizes
  // and lags the largest counts, which is the leader's.
  partitions() {
    const result = new Map();
    const at = (key) => result.get(key) ?? result.set(key, {}).get(key);
    const fields = { inRecords: kCounters[0], outRecords: kCounters[2] };
    const gauges = {
      highWatermark: kGauges[0],
      logStart: kGauges[1],
      size: kGauges[2],
      followerLag: kGauges[3],
      consumerLag: kGauges[4],
    };
    for (const node of this.nodes.values()) {
      for (const [field, name] of Object.entries(fields)) {
        for (const [key, rate] of node.partitionRates(name)) at(key)[field] = add(at(key)[field], rate);
      }
      for (const [field, name] of Object.entries(gauges)) {
        for (const { labels, value } of node.ofPartitions(name)) {
          const row = at(partitionKey(labels));
          row[field] = Math.max(row[field] ?? 0, value);
        }
      }
    }
    return result;
  }
}

// The readings of /history.txt: [{ms, text}], the oldest first.
export const readingsOf = (history) =>
  history
    .split(/^# AT /m)
    .slice(1)
    .map((part) => {
      const end = part.indexOf("\n");
      return { ms: Number(part.slice(0, end)), text: part.slice(end + 1) };
    });

// What the charts show of an hour, a summary for each minute, from Map(node → readings).
export function summariesOf(histories) {
  const minute = ({ ms }) => Math.round(ms / 60_000);
  const all = [...histories.values()].flat().map(minute);
  const metrics = new ClusterMetrics();
  const summaries = [];
  for (let at = Math.min(...all); at <= Math.max(...all); ++at) {
    for (const [node, readings] of histories) {
      const reading = readings.find((one) => minute(one) === at);
      if (reading === undefined)
        metrics.nodes.delete(node); // it was off: a rate over that time says nothing
      else metrics.take(node, reading.text, reading.ms);
    }
    summaries.push(metrics.summary());
  }
  return summaries;
}

const kTrendSeconds = 600; // a disk that fills for less may as well be emptied again

// In how many seconds the disk is full, if it continues as in the last hour; null: it does not fill, or that is not
// known.
export function secondsUntilFull(readings) {
  const free = readings
    .map(({ ms, text }) => ({ ms, free: sum(parseMetrics(text, new Set([kDiskFree])), kDiskFree) }))
    .filter((one) => one.free !== null);
  if (free.length < 2) return null;
  const [first, last] = [free[0], free.at(-1)];
  const seconds = (last.ms - first.ms) / 1000;
  const used = first.free - last.free;
  return seconds < kTrendSeconds || used <= 0 ? null : (last.free * seconds) / used;
}
