// Reconcile: what the controller should do next, and what it waits for.
//
// Pure and deterministic. The controller calls it whenever something changed and every few seconds,
// proposes the commands, and calls it again when they are applied: whatever event was missed, the
// next call sees the difference between what is wanted and what is. When all is well it returns
// neither commands nor waits. What many partitions wait for is one wait.
//
// It only says where replicas should be (SetReplicas); the leaders of the groups bring that about
// (NextStep). A partition gets a new target only while its leader reports, and while its group is
// what the last target said: one change of a partition at a time. The exceptions are a target that
// cannot be reached because a node in it does not work, and a change that was taken back.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/plan/balance/move.h"
#include "cluster/plan/balance/node_fitness.h"
#include "cluster/plan/command.h"
#include "cluster/plan/health/network_faults.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"

namespace cairn::cluster {

// Partitions that change at one time, over the whole cluster.
inline constexpr size_t kMaxMoves = 64;
// Logs that one node receives at a time: it has to serve meanwhile. Smaller logs do not count.
inline constexpr size_t kMaxCopiesPerNode = 4;
inline constexpr uint64_t kSmallLogBytes = 1 << 20;
// More are summed up in one.
inline constexpr size_t kMaxWaits = 1000;

// A new preferred leader of a partition.
struct LeaderChoice {
  GroupId group;
  NodeId leader;
  std::string reason;
};

struct ReconcilePlan {
  std::vector<Command> commands;
  std::vector<Wait> waits;
  std::vector<ReplicaMove> moves;  // those of the commands that change where replicas are
  std::vector<LeaderChoice> leaders = {};
};

struct ReconcileOptions {
  bool balances = false;                // replicas also move by the rules of balance.h
  std::optional<DiskMarks> marks = {};  // absent: those of the settings
};

ReconcilePlan Reconcile(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                        const ReconcileOptions& options = {});

}  // namespace cairn::cluster
