#include "cluster/node/leadership.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/identity/node_argument.h"
#include "cluster/plan/placement.h"
#include "cluster/upkeep/supervisor.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

constexpr env::Polling kTransferPolling{.interval_ns = 5'000'000, .timeout_ns = 3'000'000'000};

absl::Status NotAReplica(const Metadata& metadata, NodeId node, GroupId group,
                         const std::vector<NodeId>& replicas) {
  std::string ids;
  std::string names;
  for (const NodeId replica : replicas) {
    ids += base::StrCat(ids.empty() ? "" : ", ", replica.value());
    names += base::StrCat(names.empty() ? "" : ", ", metadata.NodeText(replica));
  }
  return base::MakeError(absl::StatusCode::kFailedPrecondition,
                         base::StrCat(metadata.NodeText(node), " holds no replica of ",
                                      metadata.GroupText(group), "; the replicas are on: ", names),
                         base::reason::kNotAReplica, {{"replicas", ids}});
}

}  // namespace

Leadership::Leadership(NodeCore& core, Commands& commands, const Topics& topics)
    : core_(core), commands_(commands), topics_(topics) {
  core.peers.Serve<calls::Transfer>([this](NodeId, const TransferRequest& request, auto respond) {
    OnTransfer(request, std::move(respond));
  });
  core.peers.Serve<calls::Members>(
      [this](NodeId, GroupId group, auto respond) { OnMembers(group, std::move(respond)); });
  core.peers.Serve<calls::Leads>(
      [this](NodeId from, const std::vector<LedGroup>& led, auto respond) {
        for (const LedGroup& one : led) core_.leaders.Note(one.group, from, one.term);
        respond(absl::OkStatus());
      });
}

void Leadership::Transfer(std::string_view topic, PartitionId partition, NodeId to,
                          const CommitOptions& options, LeaderDone done) {
  if (auto found = topics_.FindGroup(topic, partition); !found.ok()) return done(found.status());
  const auto view = core_.metadata();
  const Topic* info = view->metadata.FindTopic(topic);
  if (info == nullptr)
    return done(core_.NoLeader(kControllerGroup));  // the topic was deleted meanwhile

  const auto index = static_cast<size_t>(partition.value());
  const GroupId group = info->group(index);
  std::vector<NodeId> replicas = info->partitions[index].replicas;
  if (to.value() == 0) to = OtherReplica(group, replicas);
  if (to.value() == 0) {
    return done(absl::FailedPreconditionError(
        base::StrCat(view->metadata.GroupText(group), " has no other reachable replica")));
  }
  const auto at = std::find(replicas.begin(), replicas.end(), to);
  if (at == replicas.end()) return done(NotAReplica(view->metadata, to, group, replicas));

  if (view->metadata.FindNode(to)->demoted) {
    return done(absl::FailedPreconditionError(
        base::StrCat(view->metadata.NodeText(to), " is demoted; `cairn cluster resume ",
                     NodeArgument(view->metadata, to), "` lets it lead again")));
  }
  if (at != replicas.begin() && core_.lags.HasDiskTrouble(to, core_.NowMs())) {
    return done(absl::FailedPreconditionError(view->metadata.NodeText(to) +
                                              " is not in sync: its disk is full or failing"));
  }

  if (at == replicas.begin()) {
    if (options.dry_run) return done(to);
    return TransferGroup(group, to, std::move(done));
  }

  // The first replica is the preferred leader. Without the rotation, leadership would move back at
  // once.
  std::rotate(replicas.begin(), at, at + 1);
  Command command = SetReplicas{info->number, partition, replicas};
  if (Has(view->metadata, feature::kBalancing)) {
    command = Reassign{.topic = info->number, .targets = {{partition, std::move(replicas)}}};
  }
  commands_.Run(std::move(command), options,
                [this, group, to, options,
                 then = std::move(done)](const absl::StatusOr<CommandResult>& result) mutable {
                  if (!result.ok()) return then(result.status());
                  if (options.dry_run) return then(to);
                  TransferGroup(group, to, std::move(then));
                });
}

// Returns the next replica that answers and does not lead, preferably one in sync; or 0.
NodeId Leadership::OtherReplica(GroupId group, const std::vector<NodeId>& replicas) const {
  const NodeId leader = core_.LeaderOf(group);
  const int64_t now_ms = core_.NowMs();
  const std::vector<NodeId> lagging = core_.lags.Find(group, leader, now_ms);
  std::vector<NodeId> candidates = replicas;
  std::stable_partition(candidates.begin(), candidates.end(),
                        [&](NodeId node) { return !Contains(lagging, node); });
  const auto view = core_.metadata();
  for (const NodeId node : candidates) {
    const NodeInfo* const info = view->metadata.FindNode(node);
    if (node == leader || info == nullptr || info->demoted) continue;
    if (node == core_.id()) return node;
    const auto heard = core_.transport->LastHeardMs(node);
    if (heard && now_ms - *heard <= kSilentMs) return node;
  }
  return {};
}

void Leadership::TransferGroup(GroupId group, NodeId to, LeaderDone done) {
  const NodeId before = core_.LeaderOf(group);
  if (before == to) return done(to);
  core_.peers.CallLeader<calls::Transfer>(
      group, {group, to},
      [this, group, to, before, then = std::move(done)](const absl::Status& status) mutable {
        if (!status.ok()) return then(status);
        // A third node may have won the election. This node may not have heard of it yet.
        const NodeId leader = core_.LeaderOf(group);
        then(leader.value() == 0 || leader == before ? to : leader);
      });
}

void Leadership::OnTransfer(const TransferRequest& request,
                            absl::AnyInvocable<void(absl::Status)> done) {
  const auto hosted = core_.host->Find(request.group);
  if (hosted == nullptr || hosted->replica == nullptr) {
    return done(base::MakeError(absl::StatusCode::kUnavailable, "no replica of this group here",
                                base::reason::kNotLeader));
  }
  // A replica that has just returned gets a moment to catch up.
  hosted->loop->Post([this, hosted, to = request.to, then = std::move(done)]() mutable {
    env::WaitUntil(
        *hosted->loop, kTransferPolling,
        [this, hosted, to] { return CheckSuccessor(*hosted->replica, to).ok(); },
        [this, hosted, to, respond = std::move(then)](bool /*ready*/) mutable {
          const absl::Status fit = CheckSuccessor(*hosted->replica, to);
          if (!fit.ok()) return respond(fit);
          BeginTransfer(hosted, to, std::move(respond));
        });
  });
}

absl::Status Leadership::CheckSuccessor(const consensus::RaftReplica& replica, NodeId to) const {
  const bool is_behind = replica.SyncOf(to) == consensus::FollowerSync::kBehind;
  if (is_behind || core_.lags.HasDiskTrouble(to, core_.NowMs())) {
    return absl::FailedPreconditionError(
        core_.NodeText(to) + " is not in sync; it will take over once it has caught up");
  }

  // RaftReplica::Transfer has the errors for a former leader, and for a transfer to itself.
  if (!replica.is_leader() || to == core_.id()) return absl::OkStatus();
  if (core_.answering.contacts()->MayLead(to, replica.Status().configuration)) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      base::StrCat(core_.NodeText(to),
                   " is starting, has a slow disk, or does not reach a majority of the replicas; "
                   "it will take over "
                   "once it can"));
}

void Leadership::BeginTransfer(const std::shared_ptr<const broker::HostedReplica>& hosted,
                               NodeId to, absl::AnyInvocable<void(absl::Status)> done) const {
  if (absl::Status begun = hosted->replica->Transfer(to); !begun.ok()) {
    return done(std::move(begun));
  }
  const auto follows = [hosted, self = core_.id()] {
    const NodeId leader = hosted->replica->leader();
    return leader.value() != 0 && leader != self;
  };
  env::WaitUntil(
      *hosted->loop, kTransferPolling, follows, [respond = std::move(done)](bool moved) mutable {
        if (moved) return respond(absl::OkStatus());
        respond(absl::AbortedError(
            "the other replica did not take over in time; this node remains the leader"));
      });
}

void Leadership::OnGroupLeader(GroupId group, NodeId leader) {
  if (leader != core_.id() || core_.stopping) return;
  const auto hosted = core_.host->Find(group);
  if (hosted == nullptr || hosted->replica == nullptr) return;
  core_.leaders.Note(group, leader, hosted->replica->published_term());
  core_.loop().Post(
      [supervisor = core_.supervisor, group, term = hosted->replica->published_term()] {
        supervisor->OnLeading(group, term);
      });
}

void Leadership::OnMembers(GroupId group,
                           absl::AnyInvocable<void(absl::StatusOr<GroupMembers>)> done) {
  const auto replica = core_.ReplicaOf(group);
  if (replica == nullptr) return done(absl::NotFoundError("no replica of this group here"));
  // A node that is told it is no member deletes its replica. So only a leader that a majority has
  // just confirmed may say so.
  core_.host->executors(group).loop->Post([replica, then = std::move(done)]() mutable {
    replica->ReadBarrier([replica, respond = std::move(then)](const absl::Status& leads) mutable {
      if (!leads.ok()) return respond(leads);
      const consensus::ReplicaStatus status = replica->Status();
      if (!status.configuration_committed) {
        return respond(absl::UnavailableError("a membership change is in progress for the group"));
      }
      respond(GroupMembers{.term = status.term,
                           .committed = status.commit_index,
                           .configuration = status.configuration});
    });
  });
}

}  // namespace cairn::cluster
