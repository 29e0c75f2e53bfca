// cairn cluster accept-loss

#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>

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
                    {"awaited_nodes", group.awaited_nodes}});
  }
  std::cout << base::DumpJson(nlohmann::ordered_json{{"groups", rows}, {"dry_run", dry_run}})
            << '\n';
}

void PrintLossText(const std::vector<Admin::LossGroup>& groups, bool dry_run) {
  if (groups.empty()) std::cout << "no partition on the running nodes waits for lost entries\n";
  for (const Admin::LossGroup& group : groups) {
    std::cout << group.name << ": ";
    if (group.awaited_nodes.empty()) {
      std::cout << (dry_run ? "would continue" : "continues") << " from the log of node "
                << group.source_node << "; any records from offset " << group.end_offset
                << " on are lost\n";
    } else {
      std::cout << "unchanged; the log of node " << absl::StrJoin(group.awaited_nodes, " and ")
                << " may reach beyond offset " << group.end_offset << '\n';
    }
  }
}

absl::Status AcceptLoss(Admin& admin, const AcceptLossFlags& flags) {
  if (!flags.loss.dry_run) {
    CAIRN_RETURN_IF_ERROR(
        Confirm("Accept the possible loss of acknowledged records", flags.client, flags.yes));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto groups, admin.AcceptLoss(flags.loss));
  (flags.client.output == OutputFormat::kJson ? PrintLossJson : PrintLossText)(groups,
                                                                               flags.loss.dry_run);
  if (std::ranges::all_of(groups, [](const auto& group) { return group.awaited_nodes.empty(); })) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "some replicas may have more records; start their nodes. To give them up, keep them stopped "
      "and use --without for a minority, or `cairn cluster recover --lost` for a majority");
}

}  // namespace

void AddAcceptLossCommand(CLI::App& cluster, Chosen& chosen) {
  auto [command, flags] = AddAdminSubcommand<AcceptLossFlags>(
      cluster, chosen, "accept-loss",
      "Let partitions with too few intact replicas continue from their most up-to-date log",
      AcceptLoss);
  command->footer(
      "A replica that may have lost entries, for example with its journal, does not vote until it\n"
      "has caught up. If too few other voters remain, its partition has no leader. This command\n"
      "compares the logs of all voters, and lets them elect the most up-to-date one.\n\n"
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
