// cairn cluster may-stop|drain

#include <algorithm>
#include <chrono>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <thread>

#include "apps/admin_command.h"
#include "apps/find_node.h"
#include "apps/number_flag.h"
#include "apps/program.h"
#include "base/error_info.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/stop_check.h"

namespace cairn::apps {
namespace {

constexpr std::chrono::milliseconds kDrainPoll(500);

struct StopNodeFlags {
  ClientFlags client;
  std::string node;
  std::optional<int64_t> lease_ms;
  bool wait = false;
};

cluster::VotingGroup ToVotingGroup(std::string name, int32_t leader,
                                   const std::vector<PartitionMember>& members,
                                   const std::vector<int32_t>& replicas) {
  cluster::VotingGroup group{.name = std::move(name), .led = leader != 0};
  for (const PartitionMember& member : members) {
    if (member.votes)
      group.voters.push_back({.node = NodeId(member.node), .keeps_up = member.in_sync});
  }
  for (const int32_t node : replicas) group.replicas.emplace_back(node);
  return group;
}

cluster::StopCheck CheckStopOf(const ClusterInfo& cluster, int32_t node) {
  std::vector<cluster::VotingGroup> groups = {
      ToVotingGroup("group 0", cluster.controller, cluster.controller_members, {node})};
  for (const PartitionStateInfo& partition : cluster.partitions) {
    groups.push_back(
        ToVotingGroup(base::StrCat("partition ", partition.topic, "/", partition.partition),
                      partition.leader, partition.members, partition.replicas));
  }
  std::vector<NodeId> stopping;
  for (const NodeInfo& other : cluster.nodes) {
    if (other.stop_lease_left_ms > 0) stopping.emplace_back(other.id);
  }
  return cluster::CheckStop(groups, NodeId(node), stopping);
}

// Returns whether the node has the lease. A refusal is added to `check`.
absl::StatusOr<bool> TakeStopLease(Admin& admin, int32_t node, int64_t duration_ms,
                                   cluster::StopCheck& check) {
  absl::Status leased = admin.LeaseStop(node, duration_ms);
  if (leased.ok()) return true;
  // An upgrade must be able to stop the older nodes.
  if (absl::IsUnimplemented(leased) || base::HasReason(leased, base::reason::kMixedVersions)) {
    std::cerr << "warning: no lease was taken, because a node runs an older version\n";
    return false;
  }
  if (!absl::IsAborted(leased) && !absl::IsFailedPrecondition(leased)) return leased;
  CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, admin.DescribeCluster());
  check = CheckStopOf(cluster, node);
  if (check.reasons.empty()) check.reasons.emplace_back(base::StdView(leased.message()));
  return false;
}

// Fails while the node has to stay, so that scripts can wait for it.
absl::Status MayStop(Admin& admin, const StopNodeFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const int32_t node, FindNode(admin, flags.node));
  if (flags.lease_ms == 0) CAIRN_RETURN_IF_ERROR(admin.LeaseStop(node, 0));
  CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, admin.DescribeCluster());
  cluster::StopCheck check = CheckStopOf(cluster, node);
  bool leased = false;
  if (flags.lease_ms.value_or(0) != 0 && check.reasons.empty()) {
    CAIRN_ASSIGN_OR_RETURN(leased, TakeStopLease(admin, node, *flags.lease_ms, check));
  }
  if (flags.client.output == OutputFormat::kJson) {
    nlohmann::ordered_json json = {{"node", node},
                                   {"may_stop", check.reasons.empty()},
                                   {"reasons", check.reasons},
                                   {"losses", check.losses}};
    if (flags.lease_ms) json["leased"] = leased;
    std::cout << base::DumpJson(json) << '\n';
  } else if (check.reasons.empty()) {
    std::cout << "node " << node << " may be stopped" << (leased ? ", and has a lease\n" : "\n");
    for (const std::string& loss : check.losses) std::cout << loss << '\n';
  }
  return cluster::StopError(check, NodeId(node));
}

absl::Status AwaitDrain(Admin& admin, int32_t node) {
  for (;; std::this_thread::sleep_for(kDrainPoll)) {
    const absl::StatusOr<ClusterInfo> cluster = admin.DescribeCluster();
    // The drained node may have been the controller, or the node that was asked.
    if (absl::IsUnavailable(cluster.status()) || absl::IsDeadlineExceeded(cluster.status())) {
      std::cerr << "warning: " << cluster.status().message() << '\n';
      continue;
    }
    CAIRN_RETURN_IF_ERROR(cluster.status());
    const auto found = std::ranges::find(cluster->nodes, node, &NodeInfo::id);
    if (found == cluster->nodes.end() || found->drained) return absl::OkStatus();
    if (found->state == NodeState::kActive) {
      return absl::AbortedError(base::StrCat("the drain of node ", node, " was cancelled"));
    }
  }
}

absl::Status DrainNode(Admin& admin, const StopNodeFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const int32_t node, FindNode(admin, flags.node));
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> warnings, admin.StartDrain(node));
  const bool as_text = flags.client.output != OutputFormat::kJson;
  if (as_text) {
    std::cout << "node " << node
              << " is being drained; run `cairn cluster why` to follow the progress" << std::endl;
    for (const std::string& warning : warnings) std::cerr << "warning: " << warning << '\n';
  }
  if (flags.wait) CAIRN_RETURN_IF_ERROR(AwaitDrain(admin, node));
  if (as_text) {
    if (flags.wait) std::cout << "node " << node << " is drained\n";
    return absl::OkStatus();
  }
  nlohmann::ordered_json json = {{"draining", node}};
  if (!warnings.empty()) json["warnings"] = warnings;
  if (flags.wait) json["drained"] = true;
  std::cout << base::DumpJson(json) << '\n';
  return absl::OkStatus();
}

}  // namespace

void AddMayStopCommand(CLI::App& cluster, Chosen& chosen) {
  auto [command, flags] =
      AddAdminSubcommand<StopNodeFlags>(cluster, chosen, "may-stop",
                                        "Check whether a node can be stopped safely, for example "
                                        "during a rolling upgrade. Fails if it cannot",
                                        MayStop);
  command->add_option("NODE", flags->node, "Node ID or name")->required();
  AddNumber(*command, "--lease", flags->lease_ms, base::unit::kMilliseconds,
            "Also reserve the stop: the node counts as stopped for other nodes until it has "
            "restarted, or for this long at most; 0 ends a lease");
}

void AddDrainCommand(CLI::App& cluster, Chosen& chosen) {
  auto [command, flags] = AddAdminSubcommand<StopNodeFlags>(
      cluster, chosen, "drain",
      "Decommission a node: move its replicas to other nodes, then remove it from the cluster",
      DrainNode);
  command->add_option("NODE", flags->node, "Node ID or name")->required();
  command->add_flag("--wait", flags->wait, "Wait until the node holds no replicas");
}

}  // namespace cairn::apps
