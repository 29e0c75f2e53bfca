// The commands with which partitions recover from the loss of their quorum (docs/adr/0055). A part
// of command.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"
#include "cluster/plan/codec/json_rule.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// Bounds a record of the controller's log. The sender has further rounds for the rest.
inline constexpr size_t kMaxPartitionsPerRecovery = 10'000;

// A leader's committed voters, and the node whose vote it is about to add or remove. An outdated
// note, and one that a recovery rules out, changes nothing.
struct RecordVoters {
  struct Note {
    TopicNumber topic;
    PartitionId partition;
    std::vector<NodeId> voters;  // ascending
    int64_t index = 0;           // the leader's commit index
    int64_t since = 0;           // the index of the configuration's entry; 0: unknown
    NodeId changing = {};        // 0: none

    static void Fields(auto& self, auto& v) {
      v("topic", self.topic);
      v("partition", self.partition);
      v("voters", self.voters);
      v("index", self.index, field::kNotNegative);
      v("since", self.since, field::kNotNegative);
      v("changing", self.changing, field::IfSet());
    }
    friend bool operator==(const Note&, const Note&) = default;
  };
  std::vector<Note> notes;

  static constexpr std::string_view kName = "record_voters";
  Feature Needs() const { return feature::kOnlineRecovery; }
  static void Fields(auto& self, auto& v) {
    v("partitions", self.notes, field::List(kMaxPartitionsPerRecovery));
  }
  friend bool operator==(const RecordVoters&, const RecordVoters&) = default;
};

// Fences nodes, and lets partitions continue without them. A partition is skipped if its topic is
// gone, or if it has no source and FindLosslessRecovery finds nothing. Errors: INVALID_ARGUMENT for
// an unknown node or an impossible source.
struct RecoverPartitions {
  struct Partition {
    TopicNumber topic;
    PartitionId partition;
    NodeId source = {};  // as in PartitionRecovery; 0: recover without loss
    int32_t term = 0;

    static void Fields(auto& self, auto& v) {
      v("topic", self.topic);
      v("partition", self.partition);
      v("source", self.source, field::IfSet());
      v("term", self.term, field::kPositive.IfSet());
    }
    friend bool operator==(const Partition&, const Partition&) = default;
  };
  std::vector<NodeId> nodes;
  // kLeaving fences only the nodes without which a partition continues. A source requires kLost.
  Fence fence = Fence::kLeaving;
  std::vector<Partition> partitions = {};

  static constexpr std::string_view kName = "recover_partitions";
  Feature Needs() const { return feature::kOnlineRecovery; }
  static void Fields(auto& self, auto& v) {
    v("nodes", self.nodes);
    v("fence", self.fence);
    v("partitions", self.partitions, field::List(kMaxPartitionsPerRecovery));
  }
  friend bool operator==(const RecoverPartitions&, const RecoverPartitions&) = default;
};

// Forgets the recoveries for which IsRecoveryComplete holds.
struct RetireRecoveries {
  static constexpr std::string_view kName = "retire_recoveries";
  Feature Needs() const { return feature::kRetiredRecoveries; }
  static void Fields(auto& /*self*/, auto& /*v*/) {}
  friend bool operator==(const RetireRecoveries&, const RetireRecoveries&) = default;
};

// True from a recovery until a leader has recorded voters that follow it. Only then may a replica
// apply it.
bool IsRecoveryPending(const Metadata& metadata, const PartitionInfo& partition);
// True if the partition has a recovery, and no replica with the earlier voters can be elected any
// more.
bool IsRecoveryComplete(const Metadata& metadata, const PartitionInfo& partition);

// How the partition can continue without the nodes in `gone`, and keep every committed record.
// nullopt unless exactly half of its voters remain, and its record rules out every configuration
// in which the others are a quorum.
std::optional<PartitionRecovery> FindLosslessRecovery(const PartitionInfo& partition,
                                                      const std::vector<NodeId>& gone);

// The effects of the commands, for Apply.
void Change(Metadata& metadata, const RecordVoters& command);
void Change(Metadata& metadata, const RetireRecoveries& command);
absl::Status Change(Metadata& metadata, const RecoverPartitions& command);

}  // namespace cairn::cluster
