// One seed of the simulator: a cluster under load and faults, then healed and examined.
#pragma once

#include <cstdint>
#include <string>

#include "sim/checks/coverage.h"
#include "sim/clients/kafka_counts.h"
#include "sim/faults.h"
#include "sim/workloads/backup_counts.h"
#include "sim/workloads/workload_set.h"

namespace cairn::sim {

// A node that is silent for this long is replaced: short, so that it happens in a short run.
inline constexpr int64_t kSimGraceMs = 20'000;

struct SimOptions {
  uint64_t seed = 1;
  size_t nodes = 5;
  int64_t duration_ms = 60'000;  // of faults, in simulated time
  FaultSet faults;
  void (*prepare)(World& world) = nullptr;  // runs before the first machine starts
  WorkloadSet workloads = {WorkloadKind::kClients, WorkloadKind::kCompaction};
  int64_t rest_ms = 15'000;  // with racks: how long nothing may move at the end
  bool verbose = false;      // every event of note to stderr
};

struct SimResult {
  std::string finding;  // empty: none
  uint64_t trace_hash = 0;
  uint64_t commits = 0;  // entries
  uint64_t acknowledged = 0;
  uint64_t reads = 0;
  uint64_t streamed = 0;       // batches that came to clients by ConsumeStream
  uint64_t archived = 0;       // reads of records that only the archive had
  uint64_t compacted = 0;      // records that compaction removed, where no crash has forgotten it
  uint64_t tables = 0;         // read by clients from the beginning of a compacted topic
  uint64_t restored = 0;       // records that the heirs of the lost cluster showed
  uint64_t group_commits = 0;  // of offsets, acknowledged
  uint64_t generations = 0;    // of the consumer group
  uint64_t flips = 0;          // bits on disks
  uint64_t repairs = 0;        // of logs, from other replicas
  uint64_t moves = 0;          // of replicas, for balance
  uint64_t committed = 0;      // transactions
  uint64_t aborted = 0;
  KafkaCounts kafka_direct;
  KafkaCounts kafka_gateway;
  BackupCounts backups;
  int64_t simulated_ms = 0;
  int64_t served_ms = 0;   // from healing until every partition took a write
  int64_t settled_ms = 0;  // and until all replicas were in place
  Faults::Counts faults{};
  Coverage coverage;
};

// Lets the seed choose the node count if it is 0, and the workloads if there are none. The run is
// the same as with these values given.
SimOptions ChooseBySeed(SimOptions options);

// Requires at least one node.
SimResult RunSim(const SimOptions& options);

// The command that repeats the run.
std::string ReplayCommand(const SimOptions& options);

// One JSON object on one line, with the options and the result.
std::string ToJson(const SimOptions& options, const SimResult& result);

}  // namespace cairn::sim
