// cairn cluster health: a verdict for scripts.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/time/clock.h"
#include "apps/admin/file_findings.h"
#include "apps/commands/cluster_setup.h"
#include "apps/flags/number_flag.h"
#include "apps/output/interactive.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/admin.h"
#include "cluster/plan/health/clock_judgement.h"
#include "telemetry/duties.h"

namespace cairn::apps {
namespace {

constexpr absl::Duration kHealthPoll = absl::Milliseconds(500);

struct HealthFlags {
  ClientFlags client;
  int32_t nodes = 0;
  bool wait = false;
  bool ignores_duties = false;
};

struct HealthVerdict {
  int32_t nodes = 0;  // active and reachable
  std::vector<std::string> problems = {};
  std::vector<std::string> warnings = {};
};

void AddFileFindings(Admin& admin, const NodeInfo& node, AuthorizationCheck& authorization,
                     HealthVerdict& health) {
  const std::string about = base::StrCat("node ", node.id, " (", node.name, "): ");
  const absl::StatusOr<FileFindings> findings = ReadFileFindings(admin, node.id);
  if (!findings.ok()) {
    health.problems.push_back(
        base::StrCat(about, "its files cannot be checked: ", findings.status().message()));
    return;
  }

  authorization.Add(node, *findings);
  for (const std::string& error : findings->restart_errors) {
    // The controller hears of it within two seconds.
    const auto has_error = [&error](const std::string& line) { return line.ends_with(error); };
    if (std::ranges::none_of(health.problems, has_error)) health.problems.push_back(about + error);
  }
  for (const std::string& line : findings->expired) health.problems.push_back(about + line);
  for (const std::string& line : findings->expiring) health.warnings.push_back(about + line);
}

absl::StatusOr<HealthVerdict> ReadHealth(Admin& admin, const HealthFlags& flags, bool is_last) {
  // In this order, the pending work includes that for the last node that was counted.
  CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, admin.DescribeCluster());
  CAIRN_ASSIGN_OR_RETURN(const std::vector<WaitInfo> waits, admin.ExplainCluster());
  HealthVerdict health;
  for (const WaitInfo& wait : waits) {
    // Waiting does not set a clock, and the node serves meanwhile.
    const bool is_clock = wait.why.starts_with(cluster::kClockTrouble);
    const bool is_ignored = flags.ignores_duties && telemetry::IsDutyProblem(wait.why);
    std::vector<std::string>& lines = is_clock || is_ignored ? health.warnings : health.problems;
    lines.push_back(base::StrCat(wait.about, ": ", wait.why));
  }
  const bool is_explained = !health.problems.empty();
  for (const NodeInfo& node : cluster.nodes) {
    if (node.state != NodeState::kActive) continue;
    if (node.reachable) {
      ++health.nodes;
    } else if (!is_explained) {
      health.problems.push_back(
          base::StrCat("node ", node.id, " (", node.name, "): does not answer"));
    }
  }
  const auto offline = std::ranges::count(cluster.partitions, 0, &PartitionStateInfo::leader);
  const auto under_replicated = std::ranges::count_if(
      cluster.partitions,
      [](const auto& partition) { return partition.leader != 0 && partition.under_replicated; });
  if (offline + under_replicated > 0) {
    health.problems.push_back(base::StrCat("partitions: ", offline, " without a leader, ",
                                           under_replicated, " under-replicated"));
  }
  if (health.nodes < flags.nodes)
    health.problems.push_back(
        base::StrCat("nodes: ", health.nodes, " of ", flags.nodes, " active"));

  // Each question costs its node a scrape, which is wasted on a verdict that is not printed.
  if (!is_last && !health.problems.empty()) return health;
  AuthorizationCheck authorization;
  for (const NodeInfo& node : cluster.nodes) {
    if (node.reachable) AddFileFindings(admin, node, authorization, health);
  }
  // It is no problem, because a rolling restart must be able to change that setting.
  if (std::string line = authorization.Warning(); !line.empty())
    health.warnings.push_back(std::move(line));
  return health;
}

absl::StatusOr<HealthVerdict> AwaitHealth(const HealthFlags& flags, absl::Time deadline) {
  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags.client));
  Admin admin(std::move(client));
  constexpr absl::Duration kNoteInterval = absl::Seconds(10);
  absl::Time noted = absl::Now();
  while (true) {
    const bool is_last = absl::Now() >= deadline;
    auto health = ReadHealth(admin, flags, is_last);
    if (absl::IsUnavailable(health.status()) || absl::IsDeadlineExceeded(health.status()))
      health = HealthVerdict{.problems = {base::StrCat("cluster: ", health.status().message())}};
    if (!health.ok() || health->problems.empty() || is_last) return health;
    if (flags.client.output == OutputFormat::kText && absl::Now() - noted >= kNoteInterval) {
      noted = absl::Now();
      std::cerr << "waiting: " << OneLine(health->problems.front()) << '\n';
    }
    absl::SleepFor(kHealthPoll);
  }
}

void PrintHealth(const HealthVerdict& health, OutputFormat output) {
  if (output == OutputFormat::kJson) {
    std::cout << base::DumpJson(nlohmann::ordered_json{{"healthy", health.problems.empty()},
                                                       {"nodes", health.nodes},
                                                       {"problems", health.problems},
                                                       {"warnings", health.warnings}})
              << '\n';
    return;
  }
  for (const std::string& line : health.warnings) std::cerr << "warning: " << OneLine(line) << '\n';
  for (const std::string& line : health.problems) std::cout << OneLine(line) << '\n';
  std::cout << (health.problems.empty() ? base::StrCat("healthy, ", health.nodes,
                                                       health.nodes == 1 ? " node\n" : " nodes\n")
                                        : "NOT HEALTHY\n");
}

}  // namespace

void AddClusterHealthCommand(CLI::App& cluster, Chosen& chosen) {
  const auto flags = std::make_shared<HealthFlags>();
  CLI::App* const command = cluster.add_subcommand(
      "health",
      "Check that all nodes respond and could restart, all partitions have a leader and their "
      "replicas, all background duties are being done, and nothing is "
      "pending. Exits with status 1 otherwise");
  command->add_flag(
      "--wait", flags->wait,
      "Wait until the cluster is healthy; without a limit, unless --timeout is given");
  command->add_flag("--ignore-duties", flags->ignores_duties,
                    "Report failing or overdue background duties as warnings, as an upgrade needs");
  AddNumber(*command, "--nodes", flags->nodes, "Also require at least this many active nodes")
      ->type_name("N")
      ->check(CLI::NonNegativeNumber);
  AddClientFlags(*command, flags->client);
  OnChosen(*command, chosen, flags->client.output, [&chosen, command, flags] {
    const absl::Time deadline = command->count("--timeout") > 0
                                    ? absl::Now() + absl::Seconds(flags->client.timeout_s)
                                    : absl::InfiniteFuture();
    const auto health = AwaitHealth(*flags, flags->wait ? deadline : absl::InfinitePast());
    if (!health.ok()) return Fail(chosen, health.status());
    PrintHealth(*health, flags->client.output);
    return health->problems.empty() ? kDone : kFailed;
  });
}

}  // namespace cairn::apps
