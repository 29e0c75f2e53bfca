// cairn cluster recover: brings groups back that lost most of their voters for good.

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "apps/command.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "cluster/replicas/recovery.h"
#include "env/lmdb_store.h"
#include "env/posix.h"
#include "env/task_thread.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;

constexpr const char* kWhat =
    "Bring back partitions that lost most of their replicas for good. All nodes have to be stopped";
constexpr const char* kFooter =
    "A group of replicas goes on while more than half of its voters are there. When the others "
    "will\n"
    "never come back, this command lets those that are left go on alone.\n\n"
    "What it may cost: records that only the lost nodes had are gone, acknowledged or not. The\n"
    "command says for each group whether that can be.\n\n"
    "1. Stop every node that is left.\n"
    "2. Run this on each of them, with the same --lost. Try it with --dry-run first.\n"
    "3. Start them again. They let go of the lost nodes by themselves.\n\n"
    "A lost node must never start again with its old data directory. With an empty one it joins "
    "as\n"
    "a new node.";

struct RecoverFlags {
  OutputFormat output = OutputFormat::kText;
  std::string data_dir;
  std::vector<std::string> lost;
  bool dry_run = false;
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
    std::cout << "  " << group.name << ": members " << group.before.ToString() << ", now "
              << group.after.ToString()
              << (group.whole ? "; no acknowledged record is missing\n"
                              : "; records that only the lost nodes had are gone\n");
  }
  for (const std::string& name : plan.gone) {
    std::cout << "  " << name << ": gone, all its replicas were on lost nodes; delete its topic\n";
  }
  for (const std::string& what : plan.damaged) {
    std::cout << "  " << what << "; left as it is\n";
  }
  std::cout << WithCommas(plan.groups.size()) << (plan.groups.size() == 1 ? " group" : " groups")
            << (dry_run ? " would be recovered, " : " recovered, ") << WithCommas(plan.healthy)
            << " need nothing\n";
  if (dry_run || plan.groups.empty()) return;
  std::cout << "Now do the same on the other nodes that are left, then start them all.\n";
}

absl::Status Recover(const RecoverFlags& flags) {
  const auto fs = env::NewPosixFileSystem();
  env::TaskThread disk("disk");
  CAIRN_ASSIGN_OR_RETURN(const cluster::RecoveryPlan plan,
                         cluster::Recover({.fs = fs.get(),
                                           .clock = &env::SystemClock(),
                                           .random = &env::SystemRandom(),
                                           .disk = &disk,
                                           .open_store = env::OpenLmdbStore},
                                          flags.data_dir, flags.lost, flags.dry_run));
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
  command->add_option("--data-dir", flags->data_dir, "The data directory of a node that is left")
      ->required()
      ->type_name("DIR");
  command
      ->add_option(
          "--lost", flags->lost,
          "Nodes that will never come back, by number or name; those that were removed are "
          "always among them")
      ->delimiter(',')
      ->type_name("NODE,...");
  command->add_flag("--dry-run", flags->dry_run, "Only show what would be done");
  AddOutputFlag(*command, flags->output);
  OnChosen(*command, chosen, flags->output, [&chosen, flags] {
    const absl::Status status = Recover(*flags);
    return status.ok() ? kDone : Fail(chosen, status);
  });
}

}  // namespace cairn::apps
