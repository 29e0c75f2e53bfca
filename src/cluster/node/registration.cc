#include "cluster/node/registration.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/data_directory.h"
#include "cluster/node/first_copies.h"
#include "cluster/plan/commands/command_gate.h"
#include "cluster/plan/identity/cluster_identity.h"
#include "cluster/plan/validate.h"
#include "cluster/replicas/unused_cluster.h"
#include "consensus/raft/raft_replica.h"
#include "consensus/raft/stable_store.h"
#include "env/random_uuid.h"

namespace cairn::cluster {
namespace {

constexpr size_t kMaxClaims = 16;
// A lowering of the security mode that no node has used by then was abandoned.
constexpr int64_t kLoweringMs = 3'600'000;

}  // namespace

absl::Status Registration::Load() {
  CAIRN_ASSIGN_OR_RETURN(leaving_, core_.stable->IsLeaving());
  return absl::OkStatus();
}

void Registration::Poll() {
  CheckClusterToJoin();
  const auto view = core_.metadata();
  CheckIdentity(view->metadata);
  ComeBack(view->metadata);
  RememberLostNodes(view->metadata);
  Update(view->metadata);
}

void Registration::Update(const Metadata& metadata) {
  if (updates_ || core_.stopping || !core_.gate->caught_up()) return;
  std::optional<Command> update = NextUpdate(metadata);
  if (!update) return;
  updates_ = true;
  commands_.Run(*std::move(update),
                core_.scope.Bind([this](const absl::StatusOr<CommandResult>& /*result*/) {
                  updates_ = false;  // the next check sees the result
                }));
}

std::optional<Command> Registration::NextUpdate(const Metadata& metadata) {
  const NodeInfo* const self = metadata.FindNode(core_.id());
  if (self == nullptr || !self->is_member()) return std::nullopt;
  if (!earlier_lease_) earlier_lease_ = self->stop_lease;

  const std::string& identity = core_.options.cluster_identity;
  if (metadata.identity.empty() && !identity.empty() &&
      MayUseUnasked(metadata, feature::kClusterIdentity)) {
    return SetClusterIdentity{identity};
  }

  const bool is_abandoned = core_.NowMs() - lowered_since_ms_ > kLoweringMs;
  const ReportSecurity report{
      .node = self->id,
      .mode = core_.options.security,
      .unused_lowering = is_abandoned ? lowered_ : lowered_before_start_.value_or(0)};
  if (IsNews(metadata, report) && MayUseUnasked(metadata, feature::kSecurityMode)) return report;

  if (!Has(metadata, feature::kNodeMarks)) return std::nullopt;
  if (self->stays_when_drained != core_.options.stay_when_drained) {
    return ConfigureNode{.node = self->id, .stays_when_drained = core_.options.stay_when_drained};
  }

  // From here on, the leaders' reports show whether the node has caught up.
  const bool has_earlier_lease =
      self->stop_lease != StopLease() && self->stop_lease == earlier_lease_;
  if (has_earlier_lease && health_.Health().replicas.ok()) return LeaseStop{.node = self->id};

  if (!self->has_first_copies && !PredecessorsOf(metadata, *self).empty() &&
      health_.CheckFirstCopies().ok()) {
    return ConfigureNode{.node = self->id, .has_first_copies = true};
  }
  return std::nullopt;
}

absl::Status Registration::CheckOwnSecurity(const ClusterSettings& settings) const {
  const absl::Status enough = CheckSecurity(settings, core_.options.security);
  if (enough.ok() || core_.options.ignores_security_mode) return absl::OkStatus();
  return absl::InvalidArgumentError(base::StrCat(
      enough.message(), ". If no administrator can log in, see --ignore-security-mode"));
}

void Registration::FollowSecurityMode(const Metadata& metadata) {
  // An earlier state may have been lowered since.
  if (!core_.gate->caught_up()) return;
  if (const absl::Status enough = CheckOwnSecurity(metadata.settings); !enough.ok()) {
    return core_.End(NodeEnd::kRefused, std::string(enough.message()));
  }

  const bool is_first = !lowered_before_start_;
  if (metadata.lowered_security != lowered_) lowered_since_ms_ = core_.NowMs();
  lowered_ = metadata.lowered_security;
  lowered_before_start_ = lowered_before_start_.value_or(protection::kAll) & lowered_;
  // The node may be stopped again before its next poll.
  if (is_first && core_.options.security != 0) {
    core_.scope.Post([this] { Update(core_.metadata()->metadata); });
  }

  const SecurityMode required = metadata.settings.security;
  if (required == logged_mode_) return;
  logged_mode_ = required;
  core_.Event(
      EventLevel::kInfo, "security mode",
      {{"requires", SecurityText(required)}, {"this_node", SecurityText(core_.options.security)}});
}

// The data directory proves the membership, so a member with another setting keeps running.
void Registration::CheckIdentity(const Metadata& metadata) {
  const std::string& configured = core_.options.cluster_identity;
  if (MatchIdentities(configured, metadata.identity) != IdentityMatch::kDifferent) return;
  if (reported_other_identity_) return;

  reported_other_identity_ = true;
  core_.Event(
      EventLevel::kWarn, "cluster_identity ignored: the cluster has stored another one",
      {{"configured", configured},
       {"stored", metadata.identity},
       {"hint", "set the stored one, or this node cannot rejoin after the loss of its disk"}});
}

void Registration::RememberLostNodes(const Metadata& metadata) {
  std::set<NodeId> lost;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.fence != Fence::kLost || id == core_.id() || core_.lost.contains(id)) continue;
    const bool is_new = remembered_lost_.insert(id).second;
    if (is_new) lost.insert(id);
  }
  if (lost.empty()) return;
  auto on_stored = core_.scope.Bind([this, lost](const absl::Status& status) {
    lost_nodes_duty_.Report(status);
    if (status.ok()) return;
    for (const NodeId node : lost) remembered_lost_.erase(node);
  });
  core_.host->opener(kControllerGroup)
      .Post([stable = core_.stable.get(), lost, then = std::move(on_stored)]() mutable {
        then(stable->AddLostNodes(lost));
      });
}

// Tells the cluster when this node's address or version differs from the metadata.
void Registration::DescribeSelf(const Metadata& metadata) {
  const NodeInfo* self = metadata.FindNode(core_.id());
  if (self == nullptr || described_ || core_.stopping) return;
  if (!self->may_connect()) {
    described_ = true;
    return OnRemoved(self->fence == Fence::kLost ? Replicas::kUnknown : Replicas::kMoved);
  }

  NodeDescription wanted = core_.options.description;
  const auto is_taken = [&](std::string_view name) {
    const NodeInfo* holder = metadata.FindNodeByName(name);
    return holder != nullptr && holder->id != self->id;
  };
  // The node that has the wanted name may want this node's name, for example after their disks were
  // swapped. So this node gives up its old name, and takes the wanted name when it is free.
  if (is_taken(wanted.name)) wanted.name = NameWithId(wanted.name, self->id);
  // Keep the old name if necessary, so that the new address still gets through.
  if (is_taken(wanted.name)) wanted.name = self->description.name;
  if (self->description == wanted) return;

  if (self->description.rpc_address != wanted.rpc_address) {
    former_address_ = self->description.rpc_address;
  }
  described_ = true;
  UpdateNode update;
  update.node = core_.id();
  update.name = wanted.name;
  update.rpc_address = wanted.rpc_address;
  update.rack = wanted.rack;
  update.version = wanted.version;
  if (self->description.gossip_address != wanted.gossip_address) {
    update.gossip_address = wanted.gossip_address;
  }

  commands_.Run(std::move(update),
                core_.scope.Bind([this](const absl::StatusOr<CommandResult>& result) {
                  if (result.ok()) {
                    described_ = false;
                    return;
                  }
                  // Try again in a second: there may be a controller by then.
                  core_.scope.After(1'000'000'000, [this] {
                    described_ = false;
                    DescribeSelf(core_.metadata()->metadata);
                  });
                }));
}

// Another cluster expects one of its members at this address, and so may its clients. This node
// lost its disk, and founded a cluster while the other nodes were away.
void Registration::OnExpectedElsewhere(const consensus::PeerIdentity& peer, NodeId as,
                                       ClusterChoice choice) {
  core_.loop().Post([this, peer, as, choice] {
    if (core_.stopping || core_.ended) return;
    const std::string claim =
        base::StrCat("cluster ", peer.cluster.ToString(), " expects its node ", as.value(),
                     " at this address, according to ", peer.address);

    const std::optional<bool> unused = IsUnused();
    if (!unused) return;  // the peer calls again
    if (*unused && choice == ClusterChoice::kOwn) {
      claimed_by_ = peer.cluster;
      return core_.End(NodeEnd::kGivesWay,
                       base::StrCat(claim, "; this cluster is empty and is being discarded"));
    }

    if (claims_.size() >= kMaxClaims) return;
    const bool is_new = claims_.emplace(peer.cluster, claim).second;
    if (!is_new) return;
    core_.Event(EventLevel::kError, "two clusters at one address",
                {{"error", claim},
                 {"hint",
                  "both clusters may hold the only copy of some records: keep all data "
                  "directories, and see "
                  "\"Two clusters\" in the runbook"}});
  });
}

void Registration::OnOtherClusterFound(const std::string& address, const base::Uuid& cluster) {
  core_.loop().Post([this, address, cluster] {
    if (elsewhere_.size() >= kMaxClaims || core_.stopping || core_.ended) return;
    const bool is_new = elsewhere_.emplace(address, cluster).second;
    if (is_new) CheckClusterToJoin();
  });
}

// A node that got the volume of an earlier installation would serve the old cluster alone, and
// accept records that the intended cluster never gets. But a node with other members waits for
// them: the other cluster may be the mistake.
void Registration::CheckClusterToJoin() {
  if (elsewhere_.empty() || !core_.member || core_.ended) return;
  const std::optional<bool> unused = IsUnused();
  if (!unused) return;

  for (const std::string& address : core_.JoinCandidates()) {
    const auto found = elsewhere_.find(address);
    if (found == elsewhere_.end()) continue;
    if (*unused) {
      claimed_by_ = found->second;
      return core_.End(NodeEnd::kGivesWay,
                       base::StrCat("this node is configured to join ", address,
                                    "; its own cluster is empty and is being discarded"));
    }

    const std::string self = NodeText(core_.id(), core_.options.description.name);
    const std::string conflict = base::StrCat(
        "this node is configured to join ", address, ", which belongs to cluster ",
        found->second.ToString(), ", but ", core_.options.broker.data_dir, " holds ", self,
        " of cluster ", core_.directory->identity().cluster_id.ToString(),
        ". Keep this directory: it may have the last copy of its records. Correct the join "
        "address, or see \"Two clusters\" in the runbook");
    if (!HasOtherMembers()) return core_.End(NodeEnd::kOtherCluster, conflict);
    if (reported_other_cluster_) return;
    reported_other_cluster_ = true;
    return core_.Event(EventLevel::kError, "another cluster at a join address",
                       {{"error", conflict}});
  }
}

// A node that has just joined has no metadata yet, but some member has admitted it.
bool Registration::HasOtherMembers() const {
  return !core_.KnownOthers().empty() ||
         (core_.id() != kFirstNode && core_.metadata()->metadata.nodes.empty());
}

// True if no other node ever joined and no client has stored anything. nullopt while the metadata
// or a log is still being loaded.
std::optional<bool> Registration::IsUnused() const {
  if (!core_.member) return std::nullopt;
  if (HasOtherMembers()) return false;
  const auto view = core_.metadata();
  const Metadata& metadata = view->metadata;
  if (view->applied < core_.controller->replica().log()->end_offset() ||
      metadata.next_topic == TopicNumber(1)) {
    return std::nullopt;
  }
  if (!IsUnusedMetadata(metadata)) return false;
  const Topic* topic = metadata.FindTopic(broker::kDefaultTopic);
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    const auto hosted = core_.host->Find(topic->group(i));
    if (hosted == nullptr) return std::nullopt;
    if (hosted->replica == nullptr || hosted->replica->log()->end_offset() != Offset())
      return false;
  }
  return true;
}

absl::Status Registration::ForgetUnusedCluster() {
  if (!left_ && !IsUnused().value_or(false)) {
    return absl::FailedPreconditionError("the cluster is no longer empty");
  }
  // The cluster refuses the uuid of a node that it has removed.
  return core_.directory->Leave(claimed_by_, left_ ? env::RandomUuid(*core_.dependencies.random)
                                                   : core_.directory->identity().node_uuid);
}

absl::Status Registration::BeginToLeave() {
  leaving_ = false;  // only the next run may cancel the leave
  return core_.stable->SetLeaving(true);
}

// If all nodes stopped at once, none could leave. Each node then cancels its own leave.
void Registration::ComeBack(const Metadata& metadata) {
  const bool must_cancel = leaving_ && !comes_back_ && !core_.stopping;
  if (!must_cancel || !core_.gate->caught_up()) return;
  const NodeInfo* const self = metadata.FindNode(core_.id());
  if (self == nullptr) return;
  if (self->state != NodeState::kDraining) {
    leaving_ = false;
    core_.host->opener(kControllerGroup).Post([stable = core_.stable.get()] {
      stable->SetLeaving(false).IgnoreError();  // if this fails, the next start checks again
    });
    return;
  }
  comes_back_ = true;
  commands_.Run(SetNodeState{.node = core_.id(), .state = NodeState::kActive, .time_ms = 0},
                core_.scope.Bind([this](const absl::StatusOr<CommandResult>& /*result*/) {
                  comes_back_ = false;  // the next check sees the result
                }));
}

void Registration::OnRemoved(Replicas replicas) {
  const std::string self = NodeText(core_.id(), core_.options.description.name);
  const bool rejoins =
      leaving_ || (core_.options.stay_when_drained && replicas == Replicas::kMoved);
  if (rejoins && !core_.stopping) {
    left_ = true;
    claimed_by_ = core_.directory->identity().cluster_id;
    return core_.End(NodeEnd::kGivesWay, base::StrCat(self,
                                                      leaving_ ? " left the cluster when it stopped"
                                                               : " was removed from the cluster",
                                                      ", and is rejoining as a new node"));
  }
  core_.End(NodeEnd::kRemoved, base::StrCat(self,
                                            " was removed from the cluster; with a new --data-dir "
                                            "it joins as a new node"));
}

}  // namespace cairn::cluster
