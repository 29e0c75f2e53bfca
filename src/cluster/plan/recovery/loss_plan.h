// Chooses the logs from which groups continue when too many of their voters may have lost entries
// (docs/adr/0047), are lost (docs/adr/0055), or went back in time (docs/adr/0087). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/types.h"
#include "cluster/plan/commands/recovery_commands.h"
#include "cluster/plan/metadata.h"
#include "consensus/raft/raft_core.h"
#include "kafka/fields.h"

namespace cairn::cluster {

// The lost voters may have held elections that no survivor has heard of. Clients and the archive
// must see a later term than any of theirs.
inline constexpr int32_t kUnseenTerms = 100;

// What tells the histories of a group's replicas apart.
struct ReplicaHistory {
  bool went_back = false;
  bool has_conflict = false;  // a leader contradicts its committed entries
  Index configuration_index = {};
  Index committed = {};    // 0: unknown
  std::string terms = {};  // EncodeTerms

  static void Fields(auto& self, auto& v) {
    v("went_back", self.went_back);
    v("has_conflict", self.has_conflict);
    v("configuration_index", self.configuration_index);
    v("committed", self.committed);
    v("terms", self.terms);
  }
};

// The end of one replica's log.
struct ReplicaEnd {
  GroupId group;
  consensus::LastEntry last;
  Offset end_offset = {};
  bool awaits_lost_entries = false;
  std::vector<NodeId> voters = {};
  Term term = {};  // the highest that its node knows of the group
  kafka::Tagged<std::vector<int64_t>> open_producers = {};  // with an open transaction
  // A loss is accepted, and the replica stays closed until it has loaded the archive's records.
  kafka::Tagged<bool> awaits_archive = {};
  // Later entries may be uncommitted, and a lost leader may have replaced them.
  kafka::Tagged<int64_t> committed_end = {};
  kafka::Tagged<ReplicaHistory> history = {};  // absent before 0.8

  bool went_back() const { return history && history->went_back; }

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("last_term", self.last.term);
    v("last_index", self.last.index);
    v("end_offset", self.end_offset);
    v("awaits_lost_entries", self.awaits_lost_entries);
    v("voters", self.voters);
    v("term", self.term);
    v("open_producers", self.open_producers, kafka::FieldRule().Tag(0));
    v("awaits_archive", self.awaits_archive, kafka::FieldRule().Tag(1));
    v("committed_end", self.committed_end, kafka::FieldRule().Tag(2));
    v("history", self.history, kafka::FieldRule().Tag(3));
  }
};

struct ReplicaEnds {
  std::vector<ReplicaEnd> replicas;
  // The node's disk went back in time, and it has not opened its partitions yet.
  kafka::Tagged<bool> is_starting = {};

  static void Fields(auto& self, auto& v) {
    v("replicas", self.replicas);
    v("is_starting", self.is_starting, kafka::FieldRule().Tag(0));
  }
};

// What the operator has chosen for a loss (docs/adr/0063).
struct LossChoice {
  bool loads_archive = true;
  bool leaves_gap = true;
};

// Sent to the surviving replicas before their groups continue.
struct LossNotice {
  LossChoice choice;
  std::vector<GroupId> groups = {};
  // The best logs of those that continue by an election. Their replicas are opened again.
  std::vector<ReplicaEnd> elected = {};
  // The same, for groups whose replica on the receiving node is replaced by an empty one.
  kafka::Tagged<std::vector<ReplicaEnd>> rebuilt = {};

  static void Fields(auto& self, auto& v) {
    v("loads_archive", self.choice.loads_archive);
    v("leaves_gap", self.choice.leaves_gap);
    v("groups", self.groups);
    v("elected", self.elected);
    v("rebuilt", self.rebuilt, kafka::FieldRule().Tag(0));
  }
};

struct LossDecision {
  NodeId source;  // has the most up-to-date log; 0: no replica is left
  ReplicaEnd end;
  // Replicas that may have more: silent ones, and standbys that are ahead. The group continues only
  // without any.
  std::vector<NodeId> awaited;
  // The nodes that are fenced, so that `source` can continue alone.
  std::vector<NodeId> lost = {};
  // The other voters are no majority. ReplicaEnd::term is then the highest of all replicas.
  bool continues_alone = false;
  // The replicas that cannot catch up from `source`, and are deleted and copied again.
  std::vector<NodeId> rebuilt = {};
  // Of the controller's group: the partitions can be compared only once it has a leader.
  bool precedes_partitions = false;
  // Some of `awaited` have committed entries that `source` lacks, so an operator must choose.
  bool has_two_histories = false;

  // The end of the records that will be loaded from the archive; nullopt: it has no newer ones.
  std::optional<Offset> archived_end = {};
  std::string archive_error = {};  // why that is unknown; the group does not continue then
  Offset next_offset = {};         // of the first new record
  // Transactions that may end up partial, or why they are unknown.
  std::vector<std::string> transactions = {};
  std::string transactions_error = {};
  // Other topics that stay offline, and need one of the nodes in `lost` for a quorum.
  std::vector<std::string> affected_topics = {};

  bool continues() const { return source != NodeId() && awaited.empty() && archive_error.empty(); }
  // Records from here on are lost.
  Offset kept_end() const { return archived_end.value_or(end.end_offset); }
  // The records before it are certainly those that were acknowledged.
  Offset committed_end() const {
    if (archived_end || !end.committed_end) return kept_end();
    return Offset(static_cast<uint64_t>(*end.committed_end));
  }
};

// One decision for each group that its intact replicas cannot continue. Silent nodes in `without`
// are not awaited, but the controller's group always needs a majority. A group with two histories
// continues only with that of the node `kept`.
std::vector<LossDecision> PlanLoss(const Metadata& metadata,
                                   const std::map<NodeId, ReplicaEnds>& ends,
                                   const std::set<NodeId>& without, NodeId kept = NodeId());

// Keeps the decisions of one topic. The first that fences a node gets the topics that this affects.
void KeepTopic(const Metadata& metadata, TopicNumber topic, std::vector<LossDecision>& decisions);

// The command for the decisions whose source continues alone; nullopt if there are none.
std::optional<RecoverPartitions> RecoveryOf(const std::vector<LossDecision>& decisions);

}  // namespace cairn::cluster
