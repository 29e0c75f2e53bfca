// cairn cluster may-stop|drain

#include <algorithm>
#include <chrono>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <thread>

#include "apps/admin/file_findings.h"
#include "apps/admin/node_names.h"
#include "apps/admin/stop_verdict.h"
#include "apps/admin_command.h"
#include "apps/flags/number_flag.h"
#include "apps/output/interactive.h"
#include "apps/program.h"
#include "apps/report.h"
#include "base/error_info.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/health/stop_check.h"

namespace cairn::apps {
namespace {

constexpr std::chrono::milliseconds kDrainPoll(500);

struct StopNodeFlags {
  ClientFlags client;
  std::string node;
  std::optional<int64_t> lease_ms;
  bool wait = false;
  bool dry_run = false;
  bool yes = false;
};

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

// A node that does not answer is no worse off after a stop.
std::vector<std::string> FindRestartErrors(Admin& admin, const ClusterInfo& cluster, int32_t node) {
  const auto info = std::ranges::find(cluster.nodes, node, &NodeInfo::id);
  if (info == cluster.nodes.end() || !info->reachable) return {};
  const absl::StatusOr<FileFindings> findings = ReadFileFindings(admin, node);
  if (findings.ok()) return findings->restart_errors;
  return {
      base::StrCat("it is unknown whether it could start again: ", findings.status().message())};
}

// Fails while the node has to stay, so that scripts can wait for it.
absl::Status MayStop(Admin& admin, const StopNodeFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const FoundNode found, ResolveNode(admin, flags.node));
  const int32_t node = found.id;
  if (flags.lease_ms == 0) CAIRN_RETURN_IF_ERROR(admin.LeaseStop(node, 0));
  CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, admin.DescribeCluster());
  if (!std::ranges::contains(cluster.nodes, node, &NodeInfo::id)) {
    return absl::NotFoundError(base::StrCat("the cluster has no node ", node));
  }
  cluster::StopCheck check = CheckStopOf(cluster, node);
  for (std::string& error : FindRestartErrors(admin, cluster, node)) {
    check.reasons.push_back(std::move(error));
  }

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
    std::cout << found.text << " may be stopped" << (leased ? ", and has a lease\n" : "\n");
    for (const std::string& loss : check.losses) std::cout << loss << '\n';
  }
  return cluster::StopError(check, found.text);
}

absl::Status AwaitDrain(Admin& admin, const FoundNode& node) {
  for (;; std::this_thread::sleep_for(kDrainPoll)) {
    const absl::StatusOr<ClusterInfo> cluster = admin.DescribeCluster();
    // The drained node may have been the controller, or the node that was asked.
    if (absl::IsUnavailable(cluster.status()) || absl::IsDeadlineExceeded(cluster.status())) {
      std::cerr << "warning: " << cluster.status().message() << '\n';
      continue;
    }
    CAIRN_RETURN_IF_ERROR(cluster.status());
    const auto found = std::ranges::find(cluster->nodes, node.id, &NodeInfo::id);
    if (found == cluster->nodes.end() || found->drained) return absl::OkStatus();
    if (found->state == NodeState::kActive) {
      return absl::AbortedError(base::StrCat("the drain of ", node.text, " was cancelled"));
    }
  }
}

std::vector<std::string> DrainRisks(const NodeBalanceInfo& node) {
  if (!node.if_lost) return {"it was not checked whether the other nodes can take its replicas"};
  std::vector<std::string> risks;
  if (node.if_lost->without_node > 0) {
    risks.push_back(
        base::StrCat("no other node is left for ", node.if_lost->without_node,
                     " of its replicas; topics with the default replication factor will have fewer "
                     "replicas, and for others the drain waits for a new node"));
  }
  if (node.if_lost->without_space > 0) {
    risks.push_back(base::StrCat("no other disk can take ", node.if_lost->without_space,
                                 " of its replicas (",
                                 HumanBytes(static_cast<double>(node.if_lost->missing_bytes)),
                                 "); the drain waits for space"));
  }
  return risks;
}

// The reasons for which `may-stop` fails. The drain itself needs no check, because each of its
// steps waits until it is safe.
std::vector<std::string> StopWarnings(Admin& admin, const FoundNode& node) {
  const absl::StatusOr<ClusterInfo> cluster = admin.DescribeCluster();
  if (!cluster.ok()) {
    return {base::StrCat("it was not checked whether the node is needed for a quorum: ",
                         base::StdView(cluster.status().message()))};
  }
  const absl::Status error = cluster::StopError(CheckStopOf(*cluster, node.id), node.text);
  if (error.ok()) return {};
  return {base::StrCat(base::StdView(error.message()),
                       "; the drain keeps each replica that a quorum needs")};
}

// Only reads, so that an older server cannot take the dry run for a drain.
absl::Status PreviewDrain(Admin& admin, const FoundNode& node, OutputFormat output) {
  CAIRN_ASSIGN_OR_RETURN(const BalanceInfo balance, admin.DescribeBalance(/*preview=*/true));
  const auto found = std::ranges::find(balance.nodes, node.id, &NodeBalanceInfo::id);
  if (found == balance.nodes.end()) {
    return absl::FailedPreconditionError(node.text + " is not an active node");
  }
  if (balance.nodes.size() == 1) {
    return absl::FailedPreconditionError("the last node of a cluster cannot be drained");
  }
  const NodeLoadInfo& load = found->now;
  std::vector<std::string> risks = DrainRisks(*found);
  for (std::string& warning : StopWarnings(admin, node)) risks.push_back(std::move(warning));
  if (output == OutputFormat::kJson) {
    std::cout << base::DumpJson(nlohmann::ordered_json{{"draining", node.id},
                                                       {"dry_run", true},
                                                       {"replicas", load.replicas},
                                                       {"leaders", load.leaders},
                                                       {"bytes", load.bytes},
                                                       {"warnings", risks}})
              << '\n';
    return absl::OkStatus();
  }
  std::cout << "would drain " << node.text << ": leads " << load.leaders << ", holds "
            << load.replicas << ", " << HumanBytes(static_cast<double>(load.bytes)) << std::endl;
  for (const std::string& risk : risks) std::cerr << "warning: " << risk << '\n';
  return absl::OkStatus();
}

absl::Status DrainNode(Admin& admin, const StopNodeFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const FoundNode node, ResolveNode(admin, flags.node));
  if (flags.dry_run) return PreviewDrain(admin, node, flags.client.output);
  CAIRN_RETURN_IF_ERROR(
      Confirm(base::StrCat("Move all replicas off ", node.text, " and decommission it"),
              flags.client, flags.yes));
  // Ask first: the drain may move the controller.
  const std::vector<std::string> stop_warnings = StopWarnings(admin, node);
  CAIRN_ASSIGN_OR_RETURN(std::vector<std::string> warnings, admin.StartDrain(node.id));
  warnings.insert(warnings.end(), stop_warnings.begin(), stop_warnings.end());
  const bool as_text = flags.client.output != OutputFormat::kJson;
  if (as_text) {
    std::cout << node.text << " is being drained; run `cairn cluster why` to follow the progress"
              << std::endl;
    for (const std::string& warning : warnings) std::cerr << "warning: " << warning << '\n';
  }
  if (flags.wait) CAIRN_RETURN_IF_ERROR(AwaitDrain(admin, node));
  if (as_text) {
    if (flags.wait) std::cout << node.text << " is drained\n";
    return absl::OkStatus();
  }
  nlohmann::ordered_json json = {{"draining", node.id}};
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
  command
      ->add_flag("--dry-run", flags->dry_run,
                 "Show what would move, and whether the other nodes can take it")
      ->excludes("--wait");
  AddYesFlag(*command, flags->yes);
}

}  // namespace cairn::apps
