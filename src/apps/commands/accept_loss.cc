// cairn cluster accept-loss

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/str_join.h"
#include "apps/admin_command.h"
#include "apps/interactive.h"
#include "apps/number_flag.h"
#include "apps/program.h"
#include "base/json.h"
#include "base/status_macros.h"

namespace cairn::apps {
namespace {

struct AcceptLossFlags {
  ClientFlags client;
  Admin::LossRequest loss;
  bool yes = false;
};

void PrintLossJson(const std::vector<Admin::LossGroup>& groups, bool dry_run) {
  auto rows = nlohmann::ordered_json::array();
  for (const Admin::LossGroup& group : groups) {
    rows.push_back({{"group", group.name},
                    {"source_node", group.source_node},
                    {"end_offset", group.end_offset},
                    {"awaited_nodes", group.awaited_nodes},
                    {"fenced_nodes", group.fenced_nodes}});
  }
  std::cout << base::DumpJson(nlohmann::ordered_json{{"groups", rows}, {"dry_run", dry_run}})
            << '\n';
}

void PrintLossText(const std::vector<Admin::LossGroup>& groups, bool dry_run) {
  if (groups.empty()) std::cout << "no partition on the running nodes lacks a quorum\n";
  std::set<int32_t> fenced;
  for (const Admin::LossGroup& group : groups) {
    fenced.insert(group.fenced_nodes.begin(), group.fenced_nodes.end());
    std::cout << group.name << ": ";
    if (group.source_node == 0) {
      std::cout << "unchanged; no replica is left, so restore or delete its topic\n";
    } else if (group.awaited_nodes.empty()) {
      std::cout << (dry_run ? "would continue" : "continues") << " from the log of node "
                << group.source_node << "; any records from offset " << group.end_offset
                << " on are lost\n";
    } else {
      std::cout << "unchanged; the log of node " << absl::StrJoin(group.awaited_nodes, " and ")
                << " may reach beyond offset " << group.end_offset << '\n';
    }
  }
  if (fenced.empty()) return;
  std::cout << "node " << absl::StrJoin(fenced, " and ") << (dry_run ? " could" : " can")
            << " never rejoin with the old data directory\n";
}

bool Continues(const Admin::LossGroup& group) {
  return group.source_node != 0 && group.awaited_nodes.empty();
}

absl::Status AcceptLoss(Admin& admin, const AcceptLossFlags& flags) {
  const bool as_json = flags.client.output == OutputFormat::kJson;
  Admin::LossRequest request = flags.loss;
  request.dry_run = true;
  CAIRN_ASSIGN_OR_RETURN(auto groups, admin.AcceptLoss(request));
  if (!as_json) PrintLossText(groups, /*dry_run=*/true);
  if (!flags.loss.dry_run && std::ranges::any_of(groups, Continues)) {
    std::cout.flush();
    CAIRN_RETURN_IF_ERROR(
        Confirm("Accept the possible loss of acknowledged records", flags.client, flags.yes));
    CAIRN_ASSIGN_OR_RETURN(groups, admin.AcceptLoss(flags.loss));
    if (!as_json) PrintLossText(groups, /*dry_run=*/false);
  }
  if (as_json) PrintLossJson(groups, flags.loss.dry_run);
  if (std::ranges::all_of(groups, Continues)) return absl::OkStatus();
  if (std::ranges::all_of(groups, [](const auto& group) { return group.awaited_nodes.empty(); })) {
    return absl::FailedPreconditionError("some partitions have no replica left");
  }
  return absl::FailedPreconditionError(
      "some replicas may have more records; start their nodes. To give them up, keep them stopped "
      "and use --without. If group 0 has lost its majority, use `cairn cluster recover --lost`");
}

}  // namespace

void AddAcceptLossCommand(CLI::App& cluster, Chosen& chosen) {
  auto [command, flags] =
      AddAdminSubcommand<AcceptLossFlags>(cluster, chosen, "accept-loss",
                                          "Let partitions that have lost their quorum continue "
                                          "from their most up-to-date log, while the cluster runs",
                                          AcceptLoss);
  command->footer(
      "A partition has no leader if half of its replicas or more are permanently lost, or may\n"
      "have lost entries, for example with a journal. This command compares the remaining logs,\n"
      "shows what may be lost, and lets the partition continue from the most up-to-date one.\n\n"
      "Warning: acknowledged records that are in none of these logs are lost. Try --dry-run "
      "first.");
  command->add_option("TOPIC", flags->loss.topic, "Topic name (default: all topics)");
  AddNumber(*command, "--without", flags->loss.without_nodes,
            "IDs of permanently lost nodes, whose logs are not waited for")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("ID,...");
  command->add_flag("--dry-run", flags->loss.dry_run, "Show the changes without applying them");
  AddYesFlag(*command, flags->yes);
}

}  // namespace cairn::apps
