// What all groups of a node count and report together. Every field may be used by any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "consensus/raft/changed_groups.h"
#include "consensus/raft/cpu_delay.h"
#include "consensus/raft/decision_log.h"
#include "consensus/raft/disk_comparison.h"
#include "consensus/raft/disk_reserve.h"
#include "consensus/raft/slow_disk_mark.h"
#include "log/bulk_budget.h"
#include "telemetry/duties.h"
#include "telemetry/instruments.h"

namespace cairn::consensus {

struct RaftCounters {
  telemetry::Histogram sync_ns{telemetry::Metric::kFsyncDuration};  // of one commit group
  telemetry::Histogram group_entries{telemetry::Metric::kCommitGroup};
  telemetry::Counter journaled_writes;  // one for each log of a commit group
  telemetry::Counter direct_writes;
  telemetry::Counter elections;  // stood for
  telemetry::Counter leader_changes;
  telemetry::Counter slow_disk_handovers;  // begun
  telemetry::Counter snapshots_sent;
  telemetry::Counter snapshots_received;
  telemetry::Counter sent_entry_bytes;      // to followers
  telemetry::Counter followed_entry_bytes;  // appended as a follower
  telemetry::Counter loaded_entry_bytes;    // read from the archive for a leader's references
  std::atomic<bool> no_space{false};        // a write has found the disk full since the start
  DiskReserve reserve;
  SlowDiskMark slow_disk;
  DiskComparison disks;
  CpuDelay cpu_delay;
  // Shared with the logs.
  const std::shared_ptr<log::BulkBudget> bulk_budget = std::make_shared<log::BulkBudget>();
  DecisionLog decisions;
  std::function<std::string(NodeId)>
      node_text;  // with its name; set before the first use, or empty
  std::shared_ptr<telemetry::DutyTable> duties;  // set before the first use; may be null
  // A replica has changed its phase or leader, or has begun to serve.
  ChangedGroups changed_groups;
  // Rises after a log has found damage. Shared with the logs.
  const std::shared_ptr<std::atomic<uint64_t>> damage_finds =
      std::make_shared<std::atomic<uint64_t>>(0);
};

}  // namespace cairn::consensus
