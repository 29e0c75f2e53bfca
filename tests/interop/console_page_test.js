// What the console's page computes, without a browser.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { linesOf } from "./page/diff.js";
import { toCsv, toJsonLines } from "./page/download.js";
import { bytes, bytesLike, clock, indented, kSizeUnits, kTimeUnits, scaled, settingText, time } from "./page/format.js";
import { groupsBehind, progressOf, takeGroups } from "./page/groups.js";
import {
  ClusterMetrics,
  growth,
  parseMetrics,
  quantile,
  readingsOf,
  secondsUntilFull,
  summariesOf,
} from "./page/metrics.js";
import { blocksOf, sectionFor, sectionsOf } from "./page/runbook.js";

test("rates and quantiles are those of the time between two answers, over all nodes", () => {
  const text = (records, fast, slow, errors) => `# HELP x y
cairn_partition_produced_records_total{topic="a\\"b",partition="0"} ${records}
cairn_partition_produced_records_total{topic="c",partition="1"} ${records}
cairn_produce_duration_seconds_bucket{le="0.001"} ${fast}
cairn_produce_duration_seconds_bucket{le="0.01"} ${fast + slow}
cairn_produce_duration_seconds_bucket{le="+Inf"} ${fast + slow}
cairn_rpc_requests_total{method="/x",code="OK"} 7
cairn_rpc_requests_total{method="/x",code="NOT_FOUND"} ${errors}
cairn_rpc_requests_total{method="/x",code="CANCELLED"} ${errors * 9}
cairn_other 1
`;
  const [series] = parseMetrics(text(5, 0, 0, 0), new Set(["cairn_partition_produced_records_total"])).values();
  assert.deepEqual(series[0], { labels: { topic: 'a"b', partition: "0" }, value: 5 });
  const metrics = new ClusterMetrics();
  assert.equal(metrics.summary().inRecords, null);
  metrics.take(1, text(1000, 500, 500, 3), 0);
  metrics.take(2, text(0, 0, 0, 0), 0);
  assert.equal(metrics.summary().inRecords, null, "nothing is known of one answer");
  metrics.take(1, text(1200, 590, 510, 5), 2000);
  metrics.take(2, text(100, 0, 0, 0), 1000);
  const { inRecords, produceP50, produceP99, errors, fsyncP99 } = metrics.summary();
  assert.equal(inRecords, 200 + 200, "2 x 200 in 2 s, and 2 x 100 in 1 s");
  assert.equal(errors, 1);
  assert.ok(Math.abs(produceP50 - 0.001 * (50 / 90)) < 1e-9, `${produceP50}`);
  assert.ok(Math.abs(produceP99 - (0.001 + 0.009 * 0.9)) < 1e-9, `${produceP99}`);
  assert.equal(fsyncP99, null);
  assert.equal(metrics.partitions().get("c/1").inRecords, 100 + 100);
  assert.equal(growth(10, 4), 4, "a process that began anew");
  assert.equal(
    quantile(
      new Map([
        [1, 0],
        [Infinity, 0],
      ]),
      0.5,
    ),
    null,
  );
  assert.equal(
    quantile(
      new Map([
        [1, 1],
        [Infinity, 5],
      ]),
      0.99,
    ),
    1,
    "no more is known",
  );
});

test("a group's lag is the sum of what its coordinator reports, or unknown", () => {
  const metrics = new ClusterMetrics();
  assert.equal(metrics.groupCount(), null);
  const series = (name, topic, partition, value) =>
    `cairn_group_${name}{group="a \\"b\\" {c}",topic="${topic}",partition="${partition}"} ${value}\n`;
  const coordinator = (committed) => `cairn_groups{state="Stable"} 1
cairn_groups{state="Empty"} 2
cairn_group_state{group="a \\"b\\" {c}"} 3
cairn_group_members{group="a \\"b\\" {c}"} 2
${series("committed_offset", "orders", 0, committed)}\
${series("lag_records", "orders", 0, 40)}${series("lag_records", "orders", 1, 5)}`;
  const only = () => metrics.groups().get('a "b" {c}');
  metrics.take(1, coordinator(60), 0);
  assert.deepEqual(only(), {
    partitions: 2,
    lag: 45,
    topics: new Map([["orders", 45]]),
    read: null,
    members: 2,
    state: "Stable",
  });
  metrics.take(1, coordinator(80) + series("committed_offset", "leaderless", 0, 5), 2000);
  assert.deepEqual([only().read, only().lag, ...only().topics], [10, null, ["orders", 45], ["leaderless", null]]);
  metrics.take(1, coordinator(0), 4000);
  assert.equal(only().read, 0, "it was reset");
  assert.equal(metrics.groupCount(), 3);
});

test("groups say whether they keep up", () => {
  const readings = (...lags) => lags.map((lag, i) => ({ lag, read: 10, ms: i * 20_000 }));
  const cases = [
    [[0], "caught up"],
    [[500, 960], "falls behind by 23/s"],
    [[2000, 1600], "caught up in 80 s"],
    [[900, 900], "does not catch up"],
    [[40, 45], "keeps up"],
    [[7], ""],
  ];
  for (const [lags, text] of cases) assert.equal(progressOf(readings(...lags), 2)[0], text);
  assert.equal(progressOf(readings(7, 7), 0)[0], "no consumers");
});

test("a group that commits every 5 seconds is never reported as behind", () => {
  for (let phase = 0; phase < 5; phase += 0.5) {
    const readings = [];
    const committed = (second) => Math.floor((second + phase) / 5) * 5 * 50;
    for (let second = 0; second < 120; second += 2) {
      readings.push({
        lag: (second + phase) * 50 - committed(second),
        read: second === 0 ? null : (committed(second) - committed(second - 2)) / 2,
        ms: second * 1000,
      });
      assert.match(progressOf(readings, 1)[1], /ok|plain/, `at ${second} s, in phase ${phase}`);
    }
  }
});

test("an hour is put together from the readings of all nodes, and a disk that fills is foreseen", () => {
  const reading = (minute, records, free) =>
    `# AT ${minute * 60_000}\ncairn_partition_produced_records_total ${records}\ncairn_disk_free_bytes ${free}\n`;
  const first = readingsOf(
    reading(10, 0, 9000) + reading(11, 600, 8900) + reading(12, 1200, 8800) + reading(30, 0, 7000),
  );
  const second = readingsOf(reading(11, 0, 5) + reading(12, 60, 5));
  const summaries = summariesOf(
    new Map([
      [1, first],
      [2, second],
    ]),
  );
  assert.deepEqual(
    summaries.slice(0, 4).map(({ inRecords }) => inRecords),
    [null, 10, 11, null],
  );
  assert.equal(summaries.length, 21);
  assert.equal(secondsUntilFull(first), (7000 * 20 * 60) / 2000);
  assert.equal(secondsUntilFull(second), null);
});

test("numbers have units and few digits", () => {
  assert.deepEqual(
    [0, 0.5, 9.994, 999, 999.6, 12_345, 3e9].map((number) => scaled(number).join("")),
    ["0", "0.50", "9.99", "999", "1.00k", "12.3k", "3.00G"],
  );
  assert.deepEqual([null, 0, 1023, 1024, 5e6].map(bytes), ["–", "0 B", "1023 B", "1.00 KiB", "4.77 MiB"]);
  assert.deepEqual([undefined, 0.00025, 0.0123, 2.5].map(time), ["–", "250 µs", "12.3 ms", "2.50 s"]);
  assert.deepEqual(
    [1e10, 2 ** 26, -1].map((size) => settingText(size, kSizeUnits)),
    ["10 GB", "64 MiB", "unlimited"],
  );
  assert.deepEqual(
    [2_592_000_000, 3_600_000].map((ms) => settingText(ms, kTimeUnits)),
    ["30 days", "1 hour"],
  );
  assert.match(clock(0), /^\d\d:\d\d:00$/);
});

test("JSON gets lines and keeps its digits, and what is saved stays text", () => {
  assert.equal(
    indented('{"a":[1.50,12345678901234567890],"b":{ },"c":"x, {\\"y\\"}"}'),
    '{\n  "a": [\n    1.50,\n    12345678901234567890\n  ],\n  "b": {},\n  "c": "x, {\\"y\\"}"\n}',
  );
  assert.equal(indented("{no JSON"), "{no JSON");
  const record = { topic: "t", partition: 1, offset: 2, timestamp_ms: 0, key: "=1+1", value: 'a,"b"' };
  assert.equal(
    toCsv([record, { ...record, key: undefined, value: "-5" }, { ...record, key: "k", value: null }])
      .split("\r\n")
      .slice(1)
      .join("\n"),
    [`'=1+1,"a,""b""",,,,`, ",-5,,,,", "k,,,,,true"].map((rest) => `t,1,2,1970-01-01T00:00:00.000Z,${rest}\n`).join(""),
  );
  assert.match(toCsv([{ ...record, value: "a;=1+1;b" }]), /,"a;=1\+1;b",/);
  assert.deepEqual(JSON.parse(toJsonLines([record])), record);
});

test("each line of what is amiss leads to its section of the runbook", () => {
  const sections = sectionsOf(readFileSync(`${process.env.API}/../docs/ops/runbook.md`, "utf8"));
  const cases = {
    "node 3 (granite) has not answered for 42 s; 3 partitions have no leader and cannot accept writes; restart it":
      "CairnNodeDown",
    "partition orders/2 no leader has reported; these replicas are silent: node 2 (b)": "CairnPartitionsWithoutLeader",
    "node 1 (stone) its clock is 3 hours ahead of that of node 2 (slate)": "CairnClockWrong",
    "node 1 (stone) its disk is full: /data has no space for records": "CairnDiskFull",
    "node 1 (stone) its disk rejects writes: Read-only file system": "CairnDiskFails",
    "node 1 (stone) its archive: AccessDenied": "The archive",
    'node 1 (stone) background duty "archiving" has been failing for 9 s: the archive: AccessDenied': "The archive",
    'node 1 (stone) background duty "retention" has been waiting for 700 s: partition t/0': "CairnDutyNotDone",
    "node 1 (stone) has not reported on its duties for 11 s": "CairnDutyNotDone",
    "node 1 (stone) is cut off from 2 (slate) for 9 s; allow connections between them": "Network partitions",
    "node slate is being drained": "While the cluster changes",
    "no controller the controller does not answer. Showing this node's local view": "CairnNoController",
    "words that nobody has written down": "While the cluster changes",
    CairnGroupFallsBehind: "CairnGroupFallsBehind",
  };
  for (const [line, title] of Object.entries(cases)) assert.equal(sectionFor(sections, line).title, title, line);
  assert.deepEqual(blocksOf(["", "a", "b", "**Do:** c", "| d |", "| e |", "", "1. f", "   g", "2. h"]), [
    ["a", "b"],
    ["**Do:** c"],
    ["| d |", "| e |"],
    ["1. f", "   g"],
    ["2. h"],
  ]);
});

test("a group that keeps up is not listed as lagging", (context) => {
  let ms = 0;
  context.mock.method(performance, "now", () => ms);
  for (; ms < 30_000; ms += 2_000)
    takeGroups(
      new Map([
        ["busy", { lag: 500, read: 400, members: 1 }],
        ["stuck", { lag: 500, read: 0, members: 1 }],
      ]),
      "",
    );
  assert.deepEqual(
    groupsBehind().map(({ name }) => name),
    ["stuck"],
  );
});

test("a short schema has a line for each field", () => {
  assert.deepEqual(linesOf({ schema: '{"name":"A","fields":[{"name":"}"},{"type":["null","int"]}]}' }), [
    "{",
    '  "name": "A",',
    '  "fields": [',
    '    {"name": "}"},',
    '    {"type": ["null", "int"]}',
    "  ]",
    "}",
  ]);
  const protobuf = (schema) => linesOf({ schema, schemaType: "PROTOBUF" });
  assert.deepEqual(protobuf('import "a;b"; message A { int32 a = 1; message B {} } // c; d'), [
    'import "a;b";',
    "message A {",
    "  int32 a = 1;",
    "  message B {}",
    "}",
    "// c; d",
  ]);
  const formatted = ["message A {", "", "    int32 a = 1; // b; c", "}"];
  assert.deepEqual(protobuf(formatted.join("\n")), formatted);
});

test("a quota keeps the kind of unit that it was set in", () => {
  assert.deepEqual(
    [500e9, 500 * 2 ** 30, 1.5e12].map((limit) => bytesLike(limit, limit)),
    ["500 GB", "500 GiB", "1.50 TB"],
  );
});
