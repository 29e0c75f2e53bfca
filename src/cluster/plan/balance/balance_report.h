// BalanceReport: the moves under way and those to come, for operators. The answer to
// calls::Balance. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "cluster/plan/balance/move.h"
#include "cluster/plan/health/network_faults.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"
#include "kafka/fields.h"

namespace cairn::cluster {

// These bound the controller's time and the size of the answer.
inline constexpr size_t kMaxPreviewMoves = 2'000;
inline constexpr size_t kMaxReportedMoves = 20'000;

struct BalanceRequest {
  bool preview = false;  // also plan the moves to come

  static void Fields(auto& self, auto& v) { v("preview", self.preview); }
};

struct BalanceReport {
  struct Load {
    int64_t replicas = 0;
    int64_t leaders = 0;
    uint64_t bytes = 0;
    int32_t disk_percent = -1;  // -1: unknown

    static void Fields(auto& self, auto& v) {
      v("replicas", self.replicas);
      v("leaders", self.leaders);
      v("bytes", self.bytes);
      v("disk_percent", self.disk_percent);
    }
  };
  struct Node {
    NodeId id;
    std::string not_leading = {};  // WhyNotToLead
    Load now = {};
    Load after = {};  // the moves under way and the planned ones

    static void Fields(auto& self, auto& v) {
      v("id", self.id);
      v("not_leading", self.not_leading);
      v("now", self.now);
      v("after", self.after);
    }
  };
  struct Move {
    GroupId group;
    std::vector<NodeId> from = {};
    std::vector<NodeId> to = {};
    uint8_t reason = 0;  // a MoveReason
    uint64_t bytes = 0;  // to be copied in all
    // The rest is set for moves under way.
    std::vector<NodeId> voters = {};
    NodeId leader = {};
    bool from_archive = false;
    uint64_t bytes_left = 0;
    uint64_t bytes_per_second = 0;                       // since it began; 0: unknown
    kafka::Tagged<std::vector<NodeId>> limited_by = {};  // the ends whose bulk budget is the limit

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("from", self.from);
      v("to", self.to);
      v("reason", self.reason);
      v("bytes", self.bytes);
      v("voters", self.voters);
      v("leader", self.leader);
      v("from_archive", self.from_archive);
      v("bytes_left", self.bytes_left);
      v("bytes_per_second", self.bytes_per_second);
      v("limited_by", self.limited_by, kafka::FieldRule().Tag(0));
    }
  };

  // What the loss of a node would leave unrepaired.
  struct Exposure {
    NodeId node;
    int64_t without_node = 0;    // replicas whose partitions are on all other nodes already
    int64_t without_space = 0;   // replicas that no other disk can take
    uint64_t missing_bytes = 0;  // the size of the latter

    static void Fields(auto& self, auto& v) {
      v("node", self.node);
      v("without_node", self.without_node);
      v("without_space", self.without_space);
      v("missing_bytes", self.missing_bytes);
    }
  };
  // Without member initializers, which clang rejects in an optional of the enclosing class.
  struct Outlook {
    std::vector<NodeId> unstable;     // active nodes that neither give nor take replicas now
    std::vector<Exposure> exposures;  // of all active nodes; only in a preview

    static void Fields(auto& self, auto& v) {
      v("unstable", self.unstable);
      v("exposures", self.exposures);
    }
  };

  std::string waits_for;  // WhyBalanceWaits
  int64_t hold_left_ms = 0;
  std::vector<Node> nodes;
  std::vector<Move> moving;
  std::vector<Move> planned;
  bool truncated = false;               // there are more moves than the lists hold
  kafka::Tagged<Outlook> outlook = {};  // absent before 0.5

  static void Fields(auto& self, auto& v) {
    v("waits_for", self.waits_for);
    v("hold_left_ms", self.hold_left_ms);
    v("nodes", self.nodes);
    v("moving", self.moving);
    v("planned", self.planned);
    v("truncated", self.truncated);
    v("outlook", self.outlook, kafka::FieldRule().Tag(0));
  }
};

// The preview shows what the rules would do without a pause or a hold.
BalanceReport ReportBalance(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                            const BalanceRequest& request);

// The replicas that end a move: the partition's present voters, or `factor` of them.
std::vector<NodeId> ReplicasToCancel(const BalanceReport::Move& move, size_t factor);
// Whether the move only deletes copies. Taking it back raises the replication factor again.
bool FollowsLowerFactor(const Metadata& metadata, const BalanceReport::Move& move);

// The lines of `cairn cluster why` about moves, disks and racks.
std::vector<Wait> BalanceWaits(const Metadata& metadata, const Observed& observed, int64_t now_ms);

}  // namespace cairn::cluster
