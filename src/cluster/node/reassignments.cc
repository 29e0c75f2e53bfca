#include "cluster/node/reassignments.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/placement.h"
#include "cluster/upkeep/supervisor.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

absl::StatusOr<std::vector<NodeId>> ReplicasAfterMove(const Metadata& metadata, GroupId group,
                                                      NodeId from, NodeId to) {
  const PartitionInfo* const partition = metadata.FindPartition(group);
  if (partition == nullptr) return absl::AbortedError("the topic was deleted");

  std::vector<NodeId> replicas = partition->replicas;
  if (!Contains(replicas, from)) {
    return base::MakeError(
        absl::StatusCode::kFailedPrecondition,
        base::StrCat(metadata.NodeText(from), " holds no replica of ", metadata.GroupText(group)),
        base::reason::kNotAReplica);
  }
  if (Contains(replicas, to)) {
    return absl::FailedPreconditionError(base::StrCat(
        metadata.NodeText(to), " already holds a replica of ", metadata.GroupText(group)));
  }
  const NodeInfo* const taker = metadata.FindNode(to);
  if (taker == nullptr || taker->state != NodeState::kActive) {
    return absl::FailedPreconditionError(base::StrCat(metadata.NodeText(to), " is not active"));
  }

  std::replace(replicas.begin(), replicas.end(), from, to);
  return replicas;
}

}  // namespace

Reassignments::Reassignments(NodeCore& core, Commands& commands, const Topics& topics)
    : core_(core), commands_(commands), topics_(topics) {
  core.peers.Serve<calls::Balance>(
      core.scope, [this](NodeId, BalanceRequest request, auto respond) {
        core_.supervisor->WhenLooked([this, request, then = std::move(respond)]() mutable {
          if (!core_.controller->replica().is_leader())
            return then(core_.NoLeader(kControllerGroup));
          then(ReportBalance(core_.metadata()->metadata, core_.supervisor->observed(),
                             core_.NowMs(), request));
        });
      });
}

void Reassignments::Report(BalanceRequest request, ReportDone done) {
  absl::Status status = core_.CheckMember();
  if (status.ok()) status = Require(core_.metadata()->metadata, feature::kBalancing);
  if (!status.ok()) return done(std::move(status));
  core_.peers.CallLeader<calls::Balance>(kControllerGroup, request, std::move(done));
}

void Reassignments::Move(std::string_view topic, PartitionId partition, NodeId from, NodeId to,
                         const CommitOptions& options, Done done) {
  const absl::StatusOr<GroupId> group = topics_.FindGroup(topic, partition);
  if (!group.ok()) return done(group.status());
  if (absl::Status known = core_.CheckMemberNode(to); !known.ok()) return done(std::move(known));
  auto replicas = ReplicasAfterMove(core_.metadata()->metadata, *group, from, to);
  if (!replicas.ok()) return done(replicas.status());
  Retarget(*group, *std::move(replicas), options, std::move(done));
}

void Reassignments::Cancel(std::string_view topic, PartitionId partition,
                           const CommitOptions& options, Done done) {
  const absl::StatusOr<GroupId> found = topics_.FindGroup(topic, partition);
  if (!found.ok()) return done(found.status());
  // Only the controller knows the moves. An empty change waits for one.
  commands_.Run(ChangeSettings(), options,
                [this, group = *found, options,
                 then = std::move(done)](const absl::StatusOr<CommandResult>& result) mutable {
                  if (!result.ok()) return then(result.status());
                  CancelGroup(group, options, std::move(then));
                });
}

void Reassignments::CancelGroup(GroupId group, const CommitOptions& options, Done done) {
  Report({}, [this, group, options,
              then = std::move(done)](const absl::StatusOr<BalanceReport>& report) mutable {
    if (!report.ok()) return then(report.status());
    const auto view = core_.metadata();
    const Topic* const info = view->metadata.FindTopic(TopicOf(group));
    const auto move = std::ranges::find(report->moving, group, &BalanceReport::Move::group);
    if (info == nullptr || move == report->moving.end()) {
      return then(absl::FailedPreconditionError(
          base::StrCat(view->metadata.GroupText(group), " is not moving")));
    }
    if (FollowsLowerFactor(view->metadata, *move)) {
      return then(absl::FailedPreconditionError(base::StrCat(
          view->metadata.GroupText(group),
          " follows a lower replication factor; to take that back, run `cairn topic alter ",
          info->name, " --replication-factor ", move->voters.size(), "`")));
    }
    const auto factor = static_cast<size_t>(view->metadata.ReplicationFactor(*info));
    Retarget(group, ReplicasToCancel(*move, factor), options, std::move(then));
  });
}

void Reassignments::Retarget(GroupId group, std::vector<NodeId> replicas,
                             const CommitOptions& options, Done done) {
  commands_.Run(Reassign{.topic = TopicOf(group),
                         .targets = {{PartitionOf(group), std::move(replicas)}},
                         .may_change_factor = false},
                options,
                [then = std::move(done)](const absl::StatusOr<CommandResult>& result) mutable {
                  then(result.status());
                });
}

void Reassignments::LogMove(const ReplicaMove& move) const {
  core_.Event(EventLevel::kInfo, "moving a replica",
              {{"group", core_.metadata()->metadata.GroupText(move.group)},
               {"from", base::StrCat(move.from.value())},
               {"from_name", core_.NameOf(move.from)},
               {"to", base::StrCat(move.to.value())},
               {"to_name", core_.NameOf(move.to)},
               {"reason", std::string(ToString(move.reason))}});
}

}  // namespace cairn::cluster
