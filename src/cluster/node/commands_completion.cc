// Commands: adds the times, IDs and placement that a command leaves to the controller, and checks
// it against the nodes' reports.
#include <set>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/node/commands.h"
#include "cluster/plan/balance/disk_space.h"
#include "cluster/plan/health/stop_check.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/settings/dead_letter_rules.h"
#include "cluster/upkeep/supervisor.h"
#include "consensus/raft/raft_replica.h"
#include "env/random_uuid.h"

namespace cairn::cluster {
namespace {

// An operator's move obeys the space rule of a repair.
absl::Status CheckSpaceFor(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                           const Reassign& command) {
  DiskSpace space(metadata, observed, now_ms, MarksOf(metadata.settings));
  for (const Reassign::Target& target : command.targets) {
    const GroupId group = GroupOf(command.topic, target.partition);
    const PartitionInfo* const partition = metadata.FindPartition(group);
    const GroupView* const view = observed.FreshViewOf(group, now_ms);
    const uint64_t bytes = LogBytesOf(observed, group).value_or(0);

    for (const NodeId node : target.replicas) {
      const bool has_copy = partition == nullptr || Contains(partition->replicas, node) ||
                            (view != nullptr && view->configuration.Contains(node));
      // Apply rejects an unknown node.
      if (has_copy || !observed.Of(node).free_bytes) continue;

      if (observed.Of(node).disk_failed_ms) {
        return absl::FailedPreconditionError(
            base::StrCat("the disk of ", metadata.NodeText(node),
                         " accepts no writes; repair it, or choose another node"));
      }
      if (!space.Takes(node, bytes, MoveReason::kOperator)) {
        return absl::FailedPreconditionError(base::StrCat(
            "the disk of ", metadata.NodeText(node), " cannot take the ", WithCommas(bytes >> 20),
            " MiB of ", metadata.GroupText(group), " and stay below ",
            space.MarkFor(MoveReason::kOperator), " %; free space, or raise --disk-high-percent"));
      }
      space.Add(node, bytes);
    }
  }
  return absl::OkStatus();
}

// Also sets the leases that the check has counted.
absl::Status CheckMayStop(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                          LeaseStop& lease) {
  lease.others = NodesWithStopLeases(metadata, lease.time_ms);
  ClusterReport report;
  report.groups = LiveViews(observed, now_ms, SIZE_MAX);
  const StopCheck check =
      CheckStop(VotingGroups(metadata, report), lease.node, lease.others, metadata.node_namer());
  return StopError(check, metadata.NodeText(lease.node));
}

absl::Status CheckSilent(const Metadata& metadata, const Observed& observed,
                         const RecoverPartitions& command) {
  for (const NodeId node : command.nodes) {
    const NodeInfo* const info = metadata.FindNode(node);
    if (info == nullptr || info->fence == Fence::kLost || !observed.Hears(node)) continue;
    return absl::FailedPreconditionError(
        base::StrCat(metadata.NodeText(node), " answers the controller, so it is not lost"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status Commands::Complete(const Metadata& metadata, Command& command) const {
  CAIRN_RETURN_IF_ERROR(CheckDeadLetterTopics(metadata, command));

  const int64_t now = core_.dependencies.clock->WallMs();
  // Only the controller has the reports of the leaders. A dry run elsewhere cannot check them.
  const bool is_controller = core_.controller->replica().is_leader();
  const Observed& observed = core_.supervisor->observed();

  const auto answers = [this](NodeId node) {
    const auto& seen = core_.supervisor->observed().nodes;
    const auto found = seen.find(node);
    return node == core_.id() || (found != seen.end() && found->second.reachable);
  };

  const auto ready_nodes = [&] {
    std::set<NodeId> candidates;
    for (const auto& [node, info] : metadata.nodes) {
      if (info.state == NodeState::kActive && info.fence == Fence::kNone && answers(node))
        candidates.insert(node);
    }
    // A failed disk could not found a partition, which would then lack a majority.
    std::set<NodeId> writable = candidates;
    std::erase_if(writable,
                  [&](NodeId node) { return observed.Of(node).disk_failed_ms.has_value(); });
    return writable.empty() ? candidates : writable;
  };

  const auto place_more = [&](const Topic& topic, NewReplicas& partitions) -> absl::Status {
    if (IsPlaced(partitions)) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(partitions, PlaceMore(metadata, ready_nodes(), topic,
                                                 static_cast<int32_t>(partitions.size()),
                                                 core_.supervisor->observed()));
    return absl::OkStatus();
  };

  if (auto* topic = std::get_if<cluster::CreateTopic>(&command)) {
    topic->time_ms = now;
    if (topic->restored_from.empty()) {
      topic->id = env::RandomUuid(*core_.dependencies.random);
    }
    // The first topic is proposed right after the command that registers the first node.
    if (metadata.cluster_id.is_nil()) {
      for (auto& replicas : topic->partitions) replicas = {core_.id()};
      return absl::OkStatus();
    }
    if (IsPlaced(topic->partitions)) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(
        topic->partitions,
        PlaceTopic(metadata, ready_nodes(), static_cast<int32_t>(topic->partitions.size()),
                   topic->replication_factor, core_.supervisor->observed()));
  } else if (auto* more = std::get_if<cluster::AddPartitions>(&command)) {
    const Topic* const old = metadata.FindTopic(more->name);
    if (old != nullptr) return place_more(*old, more->partitions);  // otherwise Apply rejects it
  } else if (auto* alter = std::get_if<AlterTopic>(&command)) {
    const Topic* const old = metadata.FindTopic(alter->name);
    if (old == nullptr || alter->new_partitions.empty()) return absl::OkStatus();
    Topic altered = *old;
    altered.replication_factor = alter->replication_factor.value_or(old->replication_factor);
    return place_more(altered, alter->new_partitions);
  } else if (auto* node = std::get_if<RegisterNode>(&command)) {
    node->time_ms = now;
    const NodeInfo* holder = metadata.FindNodeByName(node->node.name);
    if (holder != nullptr && holder->uuid != node->uuid && !answers(holder->id)) {
      node->replaces = holder->id;
    }
  } else if (auto* state = std::get_if<SetNodeState>(&command)) {
    if (state->time_ms == 0) state->time_ms = now;
  } else if (auto* removal = std::get_if<RemoveNode>(&command)) {
    if (is_controller) CAIRN_RETURN_IF_ERROR(core_.supervisor->CheckLetGo(removal->node));
    if (removal->time_ms == 0) removal->time_ms = now;
  } else if (auto* reassign = std::get_if<Reassign>(&command)) {
    reassign->time_ms = now;
    reassign->pins = Has(metadata, feature::kPins);
    if (is_controller) return CheckSpaceFor(metadata, observed, core_.NowMs(), *reassign);
  } else if (auto* lease = std::get_if<LeaseStop>(&command)) {
    lease->time_ms = now;
    if (is_controller && lease->duration_ms > 0) {
      return CheckMayStop(metadata, observed, core_.NowMs(), *lease);
    }
  } else if (const auto* recovery = std::get_if<RecoverPartitions>(&command)) {
    if (is_controller) return CheckSilent(metadata, observed, *recovery);
  } else if (auto* policy = std::get_if<SetAccessPolicy>(&command)) {
    policy->time_ms = now;
  } else if (auto* user = std::get_if<SetUser>(&command)) {
    user->time_ms = now;
    user->decoy_key = security::RandomBytes(*core_.dependencies.random, security::kDecoyKeyBytes);
  }
  return absl::OkStatus();
}

}  // namespace cairn::cluster
