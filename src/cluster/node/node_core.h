// NodeCore: the parts that the components of a node share, and the questions that all of them ask.
//
// Node creates these parts at its start, and the marked parts when it becomes a member. A component
// uses the marked parts only after it has seen `member`. The functions are thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/memory_pool.h"
#include "base/mutex.h"
#include "cluster/membership/gossip_owner.h"
#include "cluster/metadata/metadata_gate.h"
#include "cluster/node/node_options.h"
#include "cluster/peers/answering_nodes.h"
#include "cluster/peers/peer_addresses.h"
#include "cluster/plan/group_id.h"
#include "cluster/quota/quota_counters.h"
#include "cluster/replicas/lag_table.h"
#include "cluster/replicas/leader_table.h"
#include "cluster/upkeep/disk_watch.h"
#include "cluster/upkeep/node_clock.h"
#include "cluster/upkeep/shortages.h"
#include "consensus/peer/copy_budget.h"
#include "consensus/peer/peer_link.h"
#include "env/scope.h"

namespace cairn::broker {
class DataDirectory;
}
namespace cairn::consensus {
class StableStore;
}

namespace cairn::cluster {

class ArchiveReads;
class Arranger;
class ClockWatch;
class Compactor;
class Readmission;
class RollbackWatch;
class Supervisor;

// The leader of a Raft group, as far as a node knows.
struct GroupLeadership {
  NodeId leader;  // 0: unknown
  Term term;
  bool leads_here = false;
  bool serves_here = false;  // this node leads and knows all committed entries
};

// UNAVAILABLE with SHUTTING_DOWN.
absl::Status ShuttingDown();

class NodeCore final : public GossipOwner, public consensus::PeerLink {
 public:
  NodeCore(NodeDependencies given, NodeOptions node_options);
  ~NodeCore() override;

  // ---- GossipOwner ----
  base::Uuid cluster_id() const override;
  std::string cluster_identity() const override;
  NodeId id() const override { return NodeId(self.load()); }
  std::shared_ptr<const MetadataView> metadata() const override { return controller->view(); }
  NodeId LeaderOf(GroupId group) const override;  // 0: unknown
  void Wake() override;

  // ---- PeerLink ----
  bool Send(NodeId to, GroupId group, const consensus::Message& message,
            consensus::Urgency urgency) override {
    // dropped after the node has ended
    return ended || transport->Send(to, group, message, urgency);
  }
  void NotifyWritable(NodeId to, GroupId group, absl::AnyInvocable<void()> ready) override {
    transport->NotifyWritable(to, std::move(ready), group);
  }

  // The controller's loop.
  env::Executor& loop() const { return scope.executor(); }
  int64_t NowMs() const { return dependencies.clock->MonotonicNs() / 1'000'000; }
  void Event(EventLevel level, const std::string& event, const EventFields& fields) const {
    if (dependencies.events) dependencies.events(level, event, fields);
  }

  // The leader of a partition's Raft group.
  GroupLeadership LeadershipOf(GroupId group) const;
  // The local replica of a partition or of the controller's group; null: none is open.
  std::shared_ptr<consensus::RaftReplica> ReplicaOf(GroupId group) const;
  // The newest controller that this node or one of its peers follows; 0: unknown.
  NodeId ControllerToCall() const;
  const ReplicationSteps& replication_steps() const;
  std::string AddressOf(NodeId node) const;
  // As in Metadata.
  std::string NodeText(NodeId node) const { return metadata()->metadata.NodeText(node); }
  std::string NameOf(NodeId node) const { return metadata()->metadata.NameOf(node); }
  std::vector<NodeId> OtherMembers() const;
  // Also those that only the local log names, while the metadata is not loaded. For a member.
  std::vector<NodeId> KnownOthers() const;
  // The addresses where this node may ask to be let in.
  std::vector<std::string> JoinCandidates() const;

  // True while the disk is full, or nearly so.
  bool IsLowOnSpace() const;

  // Errors: UNAVAILABLE with SHUTTING_DOWN.
  absl::Status CheckRunning() const;
  // Like CheckRunning, but stays OK during a stop, so that accepted requests are answered.
  absl::Status CheckNotEnded() const { return ended ? CheckRunning() : absl::OkStatus(); }
  // OK when the node runs and `member` is set.
  absl::Status CheckJoined() const;
  // OK when the node runs and has the metadata of its cluster.
  absl::Status CheckMember() const;
  // Errors: NOT_FOUND with UNKNOWN_NODE, naming the members.
  absl::Status CheckMemberNode(NodeId node) const;

  // The error for a Raft group without a leader, with the causes that are known here.
  absl::Status NoLeader(GroupId group) const;

  // Like Peers::Call, for a node that an operator named. A silent node gives NODE_UNREACHABLE.
  template <typename Method>
  void CallNode(NodeId node, typename Method::Request request, PeerDone<Method> done,
                int64_t timeout_ns = Method::kTimeoutNs) {
    peers.Call<Method>(
        node, std::move(request),
        [this, node, then = std::move(done)](typename Method::Result result) mutable {
          if (result.ok() || node == id()) return then(std::move(result));
          then(AsUnreachable(node, Peers::StatusOf(result)));
        },
        timeout_ns);
  }
  // Ends the node's part in the cluster and calls NodeDependencies::on_end.
  void End(NodeEnd end, const std::string& why);

  // Sets the reader of records that only the archive has. Null: there is no archive.
  void SetArchiveReads(std::shared_ptr<ArchiveReads> reads) {
    const base::MutexLock lock(archive_mutex_);
    archive_reads_ = std::move(reads);
  }
  std::shared_ptr<ArchiveReads> archive_reads() const {
    const base::MutexLock lock(archive_mutex_);
    return archive_reads_;
  }

  NodeClock clock;
  const NodeDependencies dependencies;  // with `clock` as its clock
  const NodeOptions options;
  const std::shared_ptr<telemetry::DutyTable> duties;  // shared with its items
  // Identifies this process. A process with the same node id and another run has a copy of the data
  // directory.
  const base::Uuid run;
  int64_t started_ms = 0;   // later than any start that the data directory remembers
  int64_t last_run_ms = 0;  // the start of the process before this one
  std::atomic<int32_t> self{0};
  std::atomic<bool> stopping{false};
  std::atomic<bool> member{false};    // the replica of the controller's Raft group runs
  std::atomic<bool> ended{false};     // by End
  std::atomic<bool> restarts{false};  // it has ended with kWentBack
  // The data directory requires that feature level, or is about to.
  std::atomic<bool> requires_level_8{false};
  std::atomic<bool> requires_level_9{false};
  env::Scope scope;  // on the controller's loop; stopped with the node

  consensus::CopyBudget copies{options.copies};  // of all partitions
  // The metadata waits for no partition, and has no rate limit.
  consensus::CopyBudget controller_copies{options.copies};
  // Shared with their shares, which may outlive the node.
  const std::shared_ptr<base::MemoryPool> response_memory =
      base::MemoryPool::New(options.response_bytes);
  const std::shared_ptr<base::MemoryPool> forwarded_memory =
      base::MemoryPool::New(options.forwarded_bytes);
  std::unique_ptr<broker::DataDirectory> directory;
  std::unique_ptr<env::KeyValueStore> store;
  std::unique_ptr<consensus::StableStore> stable;
  std::unique_ptr<broker::ReplicaHost> host;
  std::shared_ptr<Controller> controller;
  std::unique_ptr<MetadataGate> gate;
  Peers peers;
  std::unique_ptr<consensus::PeerTransport> transport;
  LeaderTable leaders;
  LagTable lags;
  PeerAddresses addresses;
  AnsweringNodes answering;
  Shortages shortages;
  QuotaCounters quota_counters;
  std::shared_ptr<DiskWatch> disk_watch;
  std::vector<GroupId> held;  // the replicas that were on the disk at the start
  std::unique_ptr<RollbackWatch> rollback;
  std::unique_ptr<Readmission> readmission;

  // ---- of a member ----
  int64_t member_since_ms = 0;
  std::vector<NodeId> others_at_start;  // by the controller's log, committed or not
  std::set<NodeId> lost;                // StableStore::LostNodes
  std::shared_ptr<Arranger> arranger;
  std::shared_ptr<ClockWatch> clock_watch;
  std::shared_ptr<Supervisor> supervisor;
  std::shared_ptr<Compactor> compactor;

 private:
  absl::Status AsUnreachable(NodeId node, const absl::Status& unanswered) const;

  mutable base::Mutex archive_mutex_;
  // Shared with the ArchiveService, which stops it.
  std::shared_ptr<ArchiveReads> archive_reads_ CAIRN_GUARDED_BY(archive_mutex_);
};

}  // namespace cairn::cluster
