// cairn group list|describe|delete: consumer groups and queues.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "apps/admin_command.h"
#include "apps/command.h"
#include "apps/commands/group_reset.h"
#include "apps/output/interactive.h"
#include "apps/queues/queue_admin.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/group_admin.h"
#include "groups/lag.h"

namespace cairn::apps {
namespace {

using GroupJson = nlohmann::ordered_json;

struct GroupFlags {
  ClientFlags client;
  std::string group;
  bool dry_run = false;
  bool yes = false;

  bool json() const { return client.output == OutputFormat::kJson; }
};

uint64_t LagOf(const GroupInfo::Partition& row) {
  if (row.jobs) return row.jobs->lag();
  const auto offsets = static_cast<uint64_t>(
      groups::LagOf(static_cast<int64_t>(row.committed.value_or(0)),
                    {.start = static_cast<int64_t>(row.log_start),
                     .end = static_cast<int64_t>(row.readable_end.value_or(row.end))}));
  return offsets - std::min(offsets, row.gap_offsets);
}

uint64_t TotalLag(const GroupInfo& info) {
  uint64_t total = 0;
  for (const GroupInfo::Partition& row : info.partitions) total += LagOf(row);
  return total;
}

// Kafka's state "Empty" means that a queue has no workers, not that it has no jobs.
std::string GroupStateText(const GroupSummary& group) {
  if (!group.is_queue) return group.state;
  return group.state == "Empty" ? "queue, no workers" : "queue, active";
}

absl::Status ListGroups(GroupAdmin& admin, const GroupFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const auto groups, admin.ListGroups());
  if (!flags.json() && PrintsToTerminal()) {
    TextRows rows = {{"GROUP", "STATE", "MEMBERS", "LAG"}};
    absl::Status failure;  // after one, no further group waits for its timeout
    for (const GroupSummary& one : groups) {
      const auto info = failure.ok() ? admin.DescribeGroup(one.group) : failure;
      if (!absl::IsNotFound(info.status())) failure = info.status();
      rows.push_back({Printable(one.group), GroupStateText(one), std::to_string(one.members),
                      info.ok() ? WithCommas(TotalLag(*info)) : "-"});
    }
    std::cout << AlignedTable(rows);
    if (!failure.ok())
      std::cerr << "some lags are unknown: " << OneLine(base::StdView(failure.message())) << '\n';
    return absl::OkStatus();
  }
  GroupJson json = GroupJson::array();
  for (const GroupSummary& one : groups) {
    json.push_back({{"group", one.group}, {"state", one.state}});
    if (one.is_queue) json.back()["queue"] = true;
    if (!flags.json())
      std::cout << Printable(one.group) << "  " << one.state << (one.is_queue ? " queue\n" : "\n");
  }
  if (flags.json()) std::cout << base::DumpJson(GroupJson{{"groups", json}}) << '\n';
  return absl::OkStatus();
}

void PrintGroupTable(const GroupInfo& info,
                     const std::map<std::string, const GroupInfo::Member*>& members) {
  TextRows rows = {{"TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "CLIENT", "HOST"}};
  for (const GroupInfo::Partition& row : info.partitions) {
    const auto member = members.find(row.member);
    const bool assigned = member != members.end();
    rows.push_back({row.topic, std::to_string(row.partition),
                    row.committed ? WithCommas(*row.committed) : "-", WithCommas(row.end),
                    WithCommas(LagOf(row)), assigned ? Printable(member->second->client_id) : "-",
                    assigned ? Printable(member->second->host) : "-"});
  }
  rows.push_back({"total", "", "", "", WithCommas(TotalLag(info)), "", ""});
  std::cout << AlignedTable(rows);
}

void PrintGroupJson(const GroupInfo& info,
                    const std::map<std::string, const GroupInfo::Member*>& members) {
  GroupJson partitions = GroupJson::array();
  for (const GroupInfo::Partition& row : info.partitions) {
    GroupJson one = {{"topic", row.topic}, {"partition", row.partition}};
    one["committed"] = row.committed ? GroupJson(*row.committed) : GroupJson();
    one["end"] = row.end;
    one["lag"] = LagOf(row);
    if (row.jobs) AddBacklogJson(*row.jobs, one);
    if (const auto member = members.find(row.member); member != members.end()) {
      one["member"] = member->second->client_id;
      one["host"] = member->second->host;
    }
    partitions.push_back(std::move(one));
  }
  GroupJson json = {{"group", info.group},
                    {"state", info.state},
                    {"assignor", info.assignor},
                    {"members", info.members.size()},
                    {"partitions", partitions}};
  if (info.is_queue) AddQueueJson(info, json);
  std::cout << base::DumpJson(json) << '\n';
}

absl::Status DescribeGroup(GroupAdmin& admin, const GroupFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const GroupInfo info, admin.DescribeGroup(flags.group));
  std::map<std::string, const GroupInfo::Member*> members;  // by id
  for (const GroupInfo::Member& member : info.members) members[member.id] = &member;
  if (flags.json()) {
    PrintGroupJson(info, members);
    return absl::OkStatus();
  }
  if (info.is_queue) {
    PrintQueue(info);
    if (PrintsToTerminal()) PrintQueueSettings(info);
    return absl::OkStatus();
  }
  std::cout << Printable(info.group) << "  " << info.state << ", " << info.members.size()
            << (info.members.size() == 1 ? " member\n" : " members\n");
  if (PrintsToTerminal()) {
    PrintGroupTable(info, members);
    return absl::OkStatus();
  }
  for (const GroupInfo::Partition& row : info.partitions) {
    std::cout << "  " << row.topic << '/' << row.partition << "  committed "
              << (row.committed ? WithCommas(*row.committed) : "nothing") << "  end "
              << WithCommas(row.end) << "  lag " << WithCommas(LagOf(row));
    if (const auto member = members.find(row.member); member != members.end()) {
      std::cout << "  read by " << Printable(member->second->client_id) << " at "
                << Printable(member->second->host);
    }
    std::cout << '\n';
  }
  return absl::OkStatus();
}

absl::Status DeleteGroup(GroupAdmin& admin, const GroupFlags& flags) {
  if (!flags.dry_run) {
    CAIRN_RETURN_IF_ERROR(
        Confirm(base::StrCat("Delete the group ", Printable(flags.group), " and its offsets"),
                flags.client, flags.yes));
    CAIRN_RETURN_IF_ERROR(admin.DeleteGroup(flags.group));
  }
  if (flags.json()) {
    std::cout << base::DumpJson(GroupJson{{"deleted", flags.group}, {"dry_run", flags.dry_run}})
              << '\n';
  } else {
    std::cout << (flags.dry_run ? "would delete " : "deleted ") << Printable(flags.group) << '\n';
  }
  return absl::OkStatus();
}

}  // namespace

void AddGroupCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* group =
      app.add_subcommand("group", "Inspect, configure and reset consumer groups and queues");
  group->require_subcommand(1);
  AddAdminSubcommand<GroupFlags, GroupAdmin>(*group, chosen, "list",
                                             "List consumer groups and queues", ListGroups);

  const auto add = [&](const char* name, const char* what, auto work) {
    auto [command, flags] =
        AddAdminSubcommand<GroupFlags, GroupAdmin>(*group, chosen, name, what, work);
    command->add_option("GROUP", flags->group, "Consumer group name")->required();
    return std::pair(command, flags);
  };
  add("describe", "Show a group's members, committed offsets and lag", DescribeGroup);
  AddGroupSetCommand(*group, chosen);
  AddGroupResetCommand(*group, chosen);

  auto [remove, remove_flags] = add(
      "delete", "Delete a group that has no active members, including its offsets", DeleteGroup);
  remove->add_flag("--dry-run", remove_flags->dry_run, "Show the changes without applying them");
  AddYesFlag(*remove, remove_flags->yes);
}

}  // namespace cairn::apps
