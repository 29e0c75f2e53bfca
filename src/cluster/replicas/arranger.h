// Arranger: makes this node hold the replicas that the metadata wants. No other class opens, closes
// or removes them, or reopens them after a repair or for a recovery.
//
// Each group has one state:
//
//   (none) ──wanted──▶ opening ──▶ open ──▶ closing ──▶ held ──▶ opening
//                                               └─ let go ──▶ leaving ──let go again──▶ removing
//   each but opening and closing ──the topic was deleted──▶ removing ──▶ (none)
//
// A replica that the metadata wants elsewhere stays until the group's leader confirms its removal,
// because the group relies on it until then. A removed member gets no more messages, so the
// arranger asks the leader. It asks twice, because an open replica may be added again and vote
// after its removal. Only an answer that arrives after the replica is closed covers all its
// promises.
//
// A replica that went back in time promises nothing while it is open. So one answer of a leader
// suffices, and the replica is removed and created again.
//
// Belongs to the controller's loop. File operations run on the groups' openers.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "broker/replica_host.h"
#include "cluster/metadata/controller.h"
#include "cluster/metadata/metadata_gate.h"
#include "cluster/peers/peer_payloads.h"
#include "cluster/peers/peers.h"
#include "cluster/replicas/leader_table.h"
#include "consensus/raft/stable_store.h"
#include "env/executor.h"
#include "env/scope.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

class Arranger : public std::enable_shared_from_this<Arranger> {
 public:
  using ProducersDone = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;

  // All dependencies outlive Stop. The openers also outlive their queued tasks.
  struct Dependencies {
    env::Executor* loop;
    broker::ReplicaHost* host;
    consensus::StableStore* stable;
    Peers* peers;
    MetadataGate* gate;
    LeaderTable* leaders;
    NodeId self;
    // Reads the producer states of a restored partition's archived records, for
    // broker::ReplicaSpec::producers. Answers on any thread.
    std::function<void(const broker::ReplicaSpec&, ProducersDone)> producers_before;
    std::shared_ptr<telemetry::DutyTable> duties;
    // Runs on the opener before a replica is opened, and passes its spec on to `open`, there too.
    std::function<void(broker::ReplicaSpec, std::function<void(const broker::ReplicaSpec&)> open)>
        prepare;
  };
  // `held` lists the groups whose replicas are on disk. Metadata older than `floor` may list
  // replicas that this node has already given up, so no replica is created until the metadata
  // reaches `floor`.
  Arranger(Dependencies dependencies, const std::vector<GroupId>& held, Offset floor);

  // The metadata changed. Replicas are opened and removed by `own`, which survives a restart. The
  // settings of topics and the deletions of records come from `newest`.
  void Follow(std::shared_ptr<const MetadataView> own, std::shared_ptr<const MetadataView> newest);
  // Retries unfinished steps. Call it about once a second.
  void Tidy();
  // Reopens a replica after the repair of its log, or after an accepted loss.
  void Reopen(GroupId group);
  // Restarts a replica with an empty log. The group has removed this node and is to add it again,
  // and the old log must not come back. The log is deleted once the leader has confirmed the
  // removal twice.
  void BeginAnew(GroupId group);
  // Replaces an open replica by an empty one, which is passive until it has reached `departure`.
  void Rebuild(GroupId group, consensus::StableStore::Departure departure);
  bool IsRemoving(GroupId group) const;
  // Whether any replica is being opened.
  bool IsOpening() const;
  // Returns a restored partition that cannot open because the archive has been silent for a few
  // seconds.
  std::optional<GroupId> WaitsForArchive() const;
  // Starts no new step. Any thread.
  void Stop() { scope_.Stop(); }

 private:
  enum class State {
    kHeld,      // on disk, and closed
    kOpening,   // on its opener
    kOpen,      // in the host's table, with the replica or its error
    kClosing,   // next is kHeld, or kLeaving if `parting` is not 0
    kLeaving,   // closed; the leader confirmed the removal once and is asked again
    kRemoving,  // on its opener, or waiting for its turn
    kRefused,   // the disk did not remove it; tried again
  };
  struct Life {
    State state = State::kHeld;
    uint64_t parting = 0;  // numbers the departures, to detect late answers
    // of a replica that is being removed
    std::optional<consensus::StableStore::Departure> departure;
    bool begins_anew = false;                    // BeginAnew
    consensus::ForcedConfiguration forced = {};  // confirmed, for the next opening only
  };

  void FollowReplicas(std::shared_ptr<const MetadataView> own);
  void FollowSettings(std::shared_ptr<const MetadataView> newest);
  void ApplySettings(const Topic& topic, size_t partition) const;
  void Arrange(GroupId group);
  void LookAtOpen(GroupId group, const PartitionInfo* partition);
  void Open(GroupId group, const Topic& topic, const PartitionInfo& partition, bool held);
  void OpenHere(broker::ReplicaSpec spec, bool founds);
  void OnOpened(GroupId group, bool founds);
  void Close(GroupId group, const absl::Status& why, uint64_t parting);
  // Queues the replica for removal. Its clients get `why` as their error.
  void Remove(GroupId group, const absl::Status& why);
  void RemoveNext();
  void RemoveHere(GroupId group, const absl::Status& why);
  void OnRemoved(GroupId group, const absl::Status& removed);
  void AskGroup(GroupId group, const Life& life, const PartitionInfo& partition);
  void OnMembers(GroupId group, uint64_t parting, const GroupMembers& members);
  void AskToRebuild(const std::shared_ptr<consensus::RaftReplica>& replica,
                    const PartitionInfo& partition);
  // Calls `act` with confirmed metadata that has the partition, unless the group's state has
  // changed meanwhile. Otherwise, and while a confirmation is under way, the next Tidy checks the
  // group again.
  void Confirm(GroupId group, std::function<void(Life&, const Metadata&)> act);

  const Dependencies dependencies_;
  const Offset floor_;
  env::Scope scope_;
  std::shared_ptr<const MetadataView> view_;    // null before the first Follow
  std::shared_ptr<const MetadataView> newest_;  // view_, or a later one
  std::set<GroupId> outdated_;                  // to open when the node has caught up
  std::set<GroupId> confirming_;
  std::map<GroupId, Life> lives_;
  std::set<GroupId> restless_;  // to check in the next Tidy
  // The groups whose producer states are being read from the archive, with the Tidy calls since.
  std::map<GroupId, int> asking_;
  uint64_t next_parting_ = 1;
  std::deque<std::pair<GroupId, absl::Status>> to_remove_;  // waiting for their turn
  size_t removing_ = 0;
  std::map<GroupId, telemetry::DutyItem> removal_duties_;
};

}  // namespace cairn::cluster
