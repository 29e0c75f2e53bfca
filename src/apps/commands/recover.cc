// cairn cluster recover: brings groups back that lost most of their voters for good.

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "apps/command.h"
#include "apps/report.h"
#include "apps/storage/local_recovery.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "log/loss_gap.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;

constexpr const char* kWhat =
    "Recover a cluster whose controller has permanently lost its quorum. All nodes must be stopped";
constexpr const char* kFooter =
    "A Raft group is available while a majority of its voters is running. If a majority is\n"
    "permanently lost, this command reconfigures the group to use only the surviving replicas.\n"
    "While the cluster has a controller, use `cairn cluster accept-loss`, which stops no node.\n\n"
    "Warning: records stored only on the lost nodes are lost, even if they were acknowledged. The\n"
    "command reports for each group whether data loss is possible.\n\n"
    "1. Stop all surviving nodes.\n"
    "2. Run this command on each of them with the same --lost value. Try --dry-run first.\n"
    "3. Start the nodes. They remove the lost nodes from the cluster automatically.\n\n"
    "Never restart a lost node with its old data directory. With an empty data directory, it\n"
    "joins as a new node.";

struct RecoverFlags : cluster::RecoveryRequest {
  OutputFormat output = OutputFormat::kText;
};

void PrintJson(const cluster::RecoveryPlan& plan, bool dry_run) {
  Json groups = Json::array();
  for (const cluster::RecoveredGroup& group : plan.groups) {
    groups.push_back({{"group", group.name},
                      {"members_before", group.before.ToString()},
                      {"members_after", group.after.ToString()},
                      {"may_lack_records", !group.whole}});
  }
  std::cout << base::DumpJson(Json{{"cluster", plan.cluster.ToString()},
                                   {"node", plan.self},
                                   {"lost", plan.lost},
                                   {"recovered", groups},
                                   {"healthy", plan.healthy},
                                   {"gone", plan.gone},
                                   {"damaged", plan.damaged},
                                   {"gaps", plan.gaps},
                                   {"dry_run", dry_run}})
            << '\n';
}

void PrintText(const cluster::RecoveryPlan& plan, bool dry_run) {
  std::cout << plan.self << " of cluster " << plan.cluster.ToString();
  for (size_t i = 0; i < plan.lost.size(); ++i) {
    std::cout << (i == 0 ? ", without " : ", ") << plan.lost[i];
  }
  std::cout << '\n';
  for (const cluster::RecoveredGroup& group : plan.groups) {
    std::cout << "  " << group.name << ": members " << Printable(group.names_before) << ", now "
              << Printable(group.names_after)
              << (group.whole ? "; no acknowledged record is missing\n"
                              : "; records stored only on the lost nodes are lost\n");
  }
  for (const std::string& name : plan.gaps) {
    std::cout << "  " << name << ": new records follow a gap of at least "
              << WithCommas(log::kLossGapOffsets) << " offsets\n";
  }
  for (const std::string& name : plan.gone) {
    std::cout << "  " << name
              << ": lost, because all its replicas were on lost nodes; delete its topic\n";
  }
  for (const std::string& what : plan.damaged) {
    std::cout << "  " << what << "; unchanged\n";
  }
  std::cout << WithCommas(plan.groups.size()) << (plan.groups.size() == 1 ? " group" : " groups")
            << (dry_run ? " would be recovered, " : " recovered, ") << WithCommas(plan.healthy)
            << " need nothing\n";
  if (dry_run || plan.groups.empty()) return;
  std::cout << "Now run the same command on the other surviving nodes, then start them all.\n";
}

absl::Status Recover(const RecoverFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const cluster::RecoveryPlan plan, RecoverLocally(flags));
  if (flags.without_journal) {
    std::cerr
        << "warning: the journal " << (flags.dry_run ? "would be" : "was")
        << " discarded; records acknowledged in the last two minutes before the crash may be lost, "
           "unless another replica has them\n";
  }
  if (flags.output == OutputFormat::kJson) {
    PrintJson(plan, flags.dry_run);
  } else {
    PrintText(plan, flags.dry_run);
  }
  return absl::OkStatus();
}

}  // namespace

void AddRecoverCommand(CLI::App& cluster, Chosen& chosen) {
  auto flags = std::make_shared<RecoverFlags>();
  CLI::App* command = cluster.add_subcommand("recover", kWhat);
  command->footer(kFooter);
  command->add_option("--data-dir", flags->data_dir, "Data directory of a surviving node")
      ->required()
      ->type_name("DIR");
  command
      ->add_option("--lost", flags->lost,
                   "IDs or names of the permanently lost nodes. Nodes already removed from the "
                   "cluster are always included")
      ->delimiter(',')
      ->type_name("NODE,...");
  command->add_flag("--dry-run", flags->dry_run, "Show the changes without applying them");
  command->add_flag("--without-journal", flags->without_journal,
                    "Replay the readable part of a corrupt journal and discard the rest. "
                    "Acknowledged records may be lost");
  command->add_flag("--without-gap", flags->without_gap,
                    "Reuse the lost offsets, for consumers with a client library before 0.3. "
                    "Readers can then skip new records, and transactions are not settled");
  AddOutputFlag(*command, flags->output);
  OnChosen(*command, chosen, flags->output, [&chosen, flags] {
    const absl::Status status = Recover(*flags);
    return status.ok() ? kDone : Fail(chosen, status);
  });
}

}  // namespace cairn::apps
