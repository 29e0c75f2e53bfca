// cairn cluster accept-loss

#include <algorithm>
#include <chrono>
#include <iostream>
#include <nlohmann/json.hpp>
#include <set>
#include <thread>

#include "absl/strings/str_join.h"
#include "apps/admin/node_names.h"
#include "apps/admin_command.h"
#include "apps/output/interactive.h"
#include "apps/program.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"

namespace cairn::apps {
namespace {

constexpr std::chrono::seconds kPartitionWait(60);

struct AcceptLossFlags {
  ClientFlags client;
  Admin::LossRequest loss;
  std::vector<std::string> without;
  std::string keep;
  bool yes = false;
};

void PrintLossJson(const std::vector<Admin::LossGroup>& groups, bool dry_run) {
  auto rows = nlohmann::ordered_json::array();
  for (const Admin::LossGroup& group : groups) {
    rows.push_back({{"group", group.name},
                    {"source_node", group.source_node},
                    {"end_offset", group.end_offset},
                    {"awaited_nodes", group.awaited_nodes},
                    {"fenced_nodes", group.fenced_nodes},
                    {"next_offset", group.next_offset},
                    {"loads_from_archive", group.loads_from_archive},
                    {"archive_error", group.archive_error},
                    {"transactions", group.transactions},
                    {"transactions_error", group.transactions_error},
                    {"affected_topics", group.affected_topics},
                    {"unconfirmed_records", group.unconfirmed_records},
                    {"rebuilt_nodes", group.rebuilt_nodes},
                    {"precedes_partitions", group.precedes_partitions},
                    {"has_two_histories", group.has_two_histories}});
  }
  std::cout << base::DumpJson(nlohmann::ordered_json{{"groups", rows}, {"dry_run", dry_run}})
            << '\n';
}

void PrintContinuation(std::ostream& out, const NodeNames& names, const Admin::LossGroup& group,
                       bool dry_run) {
  out << (dry_run ? "would continue" : "continues") << " from the log of "
      << names.Text(group.source_node) << (group.loads_from_archive ? " and the archive" : "")
      << "; any records from offset " << group.end_offset << " on are lost\n";
  if (group.unconfirmed_records > 0) {
    out << "  its records from offset " << group.end_offset - group.unconfirmed_records
        << " on are not known to be committed, and may differ from the acknowledged ones\n";
  }
  if (group.next_offset > group.end_offset) {
    out << "  new records begin at offset " << group.next_offset << '\n';
  } else if (group.name.starts_with("partition")) {
    out << "  new records reuse these offsets\n";
  }
  if (!group.rebuilt_nodes.empty()) {
    out << "  the log of " << names.Text(group.rebuilt_nodes, " and ")
        << (dry_run ? " would be" : " is") << " deleted and copied again\n";
  }
  if (group.precedes_partitions && dry_run) {
    out << "  the partitions are compared once the cluster has a controller\n";
  }
  if (group.transactions.empty()) return;
  out << "  transactions that may end up partial: "
      << Printable(absl::StrJoin(group.transactions, ", ")) << '\n';
}

void PrintLossText(std::ostream& out, const NodeNames& names,
                   const std::vector<Admin::LossGroup>& groups, bool dry_run) {
  std::set<int32_t> fenced;
  std::set<std::string> affected;
  for (const Admin::LossGroup& group : groups) {
    fenced.insert(group.fenced_nodes.begin(), group.fenced_nodes.end());
    affected.insert(group.affected_topics.begin(), group.affected_topics.end());
    out << group.name << ": ";
    if (group.source_node == 0) {
      out << "unchanged; no replica is left, so restore or delete its topic\n";
    } else if (group.has_two_histories) {
      out << "unchanged; it has two histories: " << names.Text(group.source_node)
          << " lacks entries that are committed on " << names.Text(group.awaited_nodes, " or ")
          << '\n';
    } else if (!group.awaited_nodes.empty()) {
      out << "unchanged; the log of " << names.Text(group.awaited_nodes, " and ")
          << " may reach beyond offset " << group.end_offset << '\n';
    } else if (!group.archive_error.empty()) {
      out << "unchanged; the archive may reach beyond offset " << group.end_offset
          << ", and cannot be read: " << Printable(group.archive_error) << '\n';
    } else {
      PrintContinuation(out, names, group, dry_run);
    }
  }
  if (!groups.empty() && !groups.front().transactions_error.empty()) {
    out << "other transactions may end up partial, too: " << groups.front().transactions_error
        << '\n';
  }
  if (fenced.empty()) return;
  out << names.Text(std::vector(fenced.begin(), fenced.end()), " and ")
      << (dry_run ? " could" : " can") << " never rejoin with the old data directory\n";
  if (affected.empty()) return;
  out << "warning: these topics stay offline, and " << (dry_run ? "would " : "")
      << "also lose any records that only those nodes have: " << absl::StrJoin(affected, ", ")
      << '\n';
}

bool Continues(const Admin::LossGroup& group) {
  return group.source_node != 0 && group.awaited_nodes.empty();
}

bool LacksArchive(const Admin::LossGroup& group) { return !group.archive_error.empty(); }

// Shows what would change, and changes it after a confirmation.
absl::StatusOr<std::vector<Admin::LossGroup>> PreviewAndAccept(Admin& admin, const NodeNames& names,
                                                               const AcceptLossFlags& flags,
                                                               Admin::LossRequest request) {
  const bool as_json = flags.client.output == OutputFormat::kJson;
  request.dry_run = true;
  CAIRN_ASSIGN_OR_RETURN(auto groups, admin.AcceptLoss(request));
  if (!as_json && groups.empty()) {
    std::cout << "no partition on the running nodes lacks a quorum"
              << (request.keep_node == 0 ? "" : ", or has two histories") << '\n';
  }
  if (!as_json) PrintLossText(std::cout, names, groups, /*dry_run=*/true);
  const bool can_continue =
      std::ranges::none_of(groups, LacksArchive) && std::ranges::any_of(groups, Continues);
  if (flags.loss.dry_run || !can_continue) return groups;

  if (as_json && !flags.yes) PrintLossText(std::cerr, names, groups, /*dry_run=*/true);
  std::cout.flush();
  CAIRN_RETURN_IF_ERROR(
      Confirm("Accept the possible loss of acknowledged records", flags.client, flags.yes));
  request.dry_run = false;
  CAIRN_ASSIGN_OR_RETURN(groups, admin.AcceptLoss(request));
  if (!as_json) PrintLossText(std::cout, names, groups, /*dry_run=*/false);
  return groups;
}

// Nodes that went back in time start again under the new controller, and do not answer meanwhile.
// The next request reports whatever still keeps them away.
void AwaitPartitions(Admin& admin, Admin::LossRequest request) {
  request.dry_run = true;
  const auto is_unsettled = [](const Admin::LossGroup& group) {
    return group.precedes_partitions || (!group.awaited_nodes.empty() && !group.has_two_histories);
  };
  const auto deadline = std::chrono::steady_clock::now() + kPartitionWait;
  for (int settled = 0; settled < 2 && std::chrono::steady_clock::now() < deadline;) {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    const auto groups = admin.AcceptLoss(request);
    settled = groups.ok() && std::ranges::none_of(*groups, is_unsettled) ? settled + 1 : 0;
  }
}

absl::Status AcceptLoss(Admin& admin, const AcceptLossFlags& flags) {
  const NodeNames names = NodeNames::Ask(admin);
  Admin::LossRequest request = flags.loss;
  for (const std::string& node : flags.without) {
    CAIRN_ASSIGN_OR_RETURN(request.without_nodes.emplace_back(), names.Find(node));
  }
  if (!flags.keep.empty()) {
    CAIRN_ASSIGN_OR_RETURN(request.keep_node, names.Find(flags.keep));
  }

  CAIRN_ASSIGN_OR_RETURN(auto groups, PreviewAndAccept(admin, names, flags, request));
  const bool has_more = !groups.empty() && groups.front().precedes_partitions &&
                        Continues(groups.front()) && !flags.loss.dry_run;
  if (has_more) {
    AwaitPartitions(admin, request);
    CAIRN_ASSIGN_OR_RETURN(const auto partitions,
                           PreviewAndAccept(admin, NodeNames::Ask(admin), flags, request));
    if (!partitions.empty() && partitions.front().precedes_partitions) {
      return absl::FailedPreconditionError(
          "the cluster has no controller yet; see `cairn cluster why`, and run this command again");
    }
    groups.insert(groups.end(), partitions.begin(), partitions.end());
  }

  if (flags.client.output == OutputFormat::kJson) PrintLossJson(groups, flags.loss.dry_run);
  if (std::ranges::any_of(groups, LacksArchive)) {
    return absl::FailedPreconditionError(
        "nothing was changed; restore access to the archive, or use --without-archive");
  }
  if (std::ranges::all_of(groups, Continues)) return absl::OkStatus();
  if (std::ranges::any_of(groups, &Admin::LossGroup::has_two_histories)) {
    return absl::FailedPreconditionError(
        "choose the history that continues with --keep NODE; see \"Two histories\" in the runbook");
  }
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
      "have lost entries, for example with a journal or after a restore from volume snapshots.\n"
      "This command compares the remaining logs, shows what may be lost, and lets the partition\n"
      "continue from the most up-to-date one. Newer records are loaded from the archive, and new\n"
      "records skip the lost offsets.\n\n"
      "Warning: acknowledged records that are in none of these logs are lost. Try --dry-run "
      "first.");
  command->add_option("TOPIC", flags->loss.topic, "Topic name (default: all topics)");
  command
      ->add_option("--without", flags->without,
                   "IDs or names of permanently lost nodes, whose logs are not waited for")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("NODE,...");
  command
      ->add_option("--keep", flags->keep,
                   "Where replicas have two histories, keep that of this node, and rebuild the "
                   "replicas with another one")
      ->type_name("NODE");
  command->add_flag("--dry-run", flags->loss.dry_run, "Show the changes without applying them");
  command->add_flag("--without-archive", flags->loss.without_archive,
                    "Continue without the records that only the archive has");
  command->add_flag("--without-gap", flags->loss.without_gap,
                    "Reuse the lost offsets, for consumers with a client library before 0.3. "
                    "Readers can then skip new records, and transactions are not settled");
  AddYesFlag(*command, flags->yes);
}

}  // namespace cairn::apps
