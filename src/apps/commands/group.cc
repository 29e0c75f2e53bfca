// cairn group list|describe|reset|delete: consumer groups and queues.

#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "apps/admin_command.h"
#include "apps/command.h"
#include "apps/output/interactive.h"
#include "apps/queues/queue_admin.h"
#include "apps/records/start_position.h"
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
  std::string topic;  // of reset: NAME or NAME:PARTITION
  std::string to;
  bool dry_run = false;
  bool yes = false;
  bool force = false;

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

absl::StatusOr<GroupReset> ReadReset(const GroupFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const StartPosition position,
                         ParseStartAt("--to", flags.to, absl::Now(), absl::LocalTimeZone()));
  if (!position.note.empty()) std::cerr << "--to " << position.note << '\n';
  const size_t colon = flags.topic.find(':');
  GroupReset reset{.group = flags.group,
                   .topic = flags.topic.substr(0, colon),
                   .value = position.at.value,
                   .dry_run = flags.dry_run,
                   .force = flags.force};
  if (colon != std::string::npos) {
    const char* const end = flags.topic.data() + flags.topic.size();
    int32_t partition = 0;
    const auto read = std::from_chars(flags.topic.data() + colon + 1, end, partition);
    if (read.ec != std::errc() || read.ptr != end)
      return absl::NotFoundError(base::StrCat("there is no partition ", Printable(flags.topic)));
    reset.partitions = {partition};
  }
  if (position.last > 0) {
    reset.to = GroupReset::To::kLast;
    reset.value = static_cast<int64_t>(position.last);
    return reset;
  }
  switch (position.at.kind) {
    case StartAt::Kind::kEarliest:
      reset.to = GroupReset::To::kEarliest;
      break;
    case StartAt::Kind::kLatest:
      reset.to = GroupReset::To::kLatest;
      break;
    case StartAt::Kind::kOffset:
      reset.to = GroupReset::To::kOffset;
      break;
    case StartAt::Kind::kTimestamp:
      reset.to = GroupReset::To::kTimestamp;
      break;
  }
  return reset;
}

// The node moves an offset beyond the log to its end, which would skip the backlog of a user who
// meant a time.
absl::Status CheckIsNoUnixTime(GroupAdmin& admin, GroupReset reset) {
  const auto number = static_cast<uint64_t>(reset.value);
  if (reset.to != GroupReset::To::kOffset || !LooksLikeUnixTime(number)) return absl::OkStatus();

  reset.dry_run = true;
  CAIRN_ASSIGN_OR_RETURN(const auto offsets, admin.ResetOffsets(reset));
  const auto reaches_it = [number](const PartitionOffset& one) { return one.offset >= number; };
  if (std::ranges::any_of(offsets, reaches_it)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      base::StrCat("--to ", number, " is beyond the end of the log", UnixTimeAdvice(number)));
}

bool IsClamped(const GroupReset& reset, const PartitionOffset& result) {
  return reset.to == GroupReset::To::kOffset && result.offset != static_cast<uint64_t>(reset.value);
}

void WarnOfClamping(const GroupReset& reset, const std::vector<PartitionOffset>& offsets) {
  for (const PartitionOffset& one : offsets) {
    if (!IsClamped(reset, one)) continue;
    const bool is_beyond = one.offset < static_cast<uint64_t>(reset.value);
    std::cerr << "warning: offset " << WithCommas(static_cast<uint64_t>(reset.value))
              << (is_beyond ? " is beyond the end of " : " is before the start of ") << one.topic
              << '/' << one.partition << ", so " << (is_beyond ? "the end" : "the start")
              << " is used\n";
  }
}

// The committed offsets in `topic`, by partition. Nullopt if the group could not be described.
using PreviousOffsets = std::optional<std::map<int32_t, uint64_t>>;

PreviousOffsets OffsetsIn(const absl::StatusOr<GroupInfo>& group, const std::string& topic) {
  std::map<int32_t, uint64_t> offsets;
  if (absl::IsNotFound(group.status())) return offsets;
  if (!group.ok()) return std::nullopt;
  for (const GroupInfo::Partition& row : group->partitions) {
    if (row.topic == topic && row.committed) offsets[row.partition] = *row.committed;
  }
  return offsets;
}

void PrintResetJson(const GroupReset& reset, const std::vector<PartitionOffset>& offsets,
                    const PreviousOffsets& previous) {
  GroupJson rows = GroupJson::array();
  for (const PartitionOffset& one : offsets) {
    GroupJson row = {{"topic", one.topic}, {"partition", one.partition}, {"offset", one.offset}};
    if (previous) {
      const auto before = previous->find(one.partition);
      row["previous_offset"] = before == previous->end() ? GroupJson() : GroupJson(before->second);
    }
    if (IsClamped(reset, one)) row["clamped"] = true;
    rows.push_back(std::move(row));
  }
  std::cout << base::DumpJson(GroupJson{
                   {"group", reset.group}, {"dry_run", reset.dry_run}, {"partitions", rows}})
            << '\n';
}

void PrintResetText(const GroupReset& reset, const std::vector<PartitionOffset>& offsets,
                    const PreviousOffsets& previous) {
  for (const PartitionOffset& one : offsets) {
    std::cout << one.topic << '/' << one.partition
              << (reset.dry_run ? " would resume at " : " will resume at ")
              << WithCommas(one.offset);
    if (previous && previous->contains(one.partition)) {
      std::cout << " (previous offset: " << WithCommas(previous->at(one.partition)) << ')';
    } else if (previous) {
      std::cout << " (previous offset: none)";
    }
    std::cout << '\n';
  }
}

absl::Status ResetGroup(GroupAdmin& admin, const GroupFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const GroupReset reset, ReadReset(flags));
  CAIRN_RETURN_IF_ERROR(CheckIsNoUnixTime(admin, reset));
  const absl::StatusOr<GroupInfo> before = admin.DescribeGroup(flags.group);
  CAIRN_ASSIGN_OR_RETURN(const auto offsets, admin.ResetOffsets(reset));
  const PreviousOffsets previous = OffsetsIn(before, reset.topic);
  if (flags.json()) {
    PrintResetJson(reset, offsets, previous);
    return absl::OkStatus();
  }

  if (absl::IsNotFound(before.status())) {
    std::cerr << "warning: this " << (flags.dry_run ? "would create" : "created")
              << " the new group " << Printable(flags.group)
              << "; `cairn group list` shows the existing ones\n";
  } else if (!before.ok()) {
    std::cerr << "warning: the previous offsets are unknown: "
              << OneLine(base::StdView(before.status().message())) << '\n';
  }
  WarnOfClamping(reset, offsets);
  PrintResetText(reset, offsets, previous);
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

  auto [reset, reset_flags] =
      add("reset", "Reset the offsets of a group that has no active members", ResetGroup);
  reset->add_option("--topic", reset_flags->topic, "Topic, or a single partition of it")
      ->type_name("TOPIC[:PARTITION]")
      ->required();
  reset
      ->add_option("--to", reset_flags->to,
                   "New position: earliest, latest, an offset, -N for the last N records of each "
                   "partition, an age (1h), or a date or time")
      ->type_name("POSITION")
      ->required();
  reset->add_flag("--force", reset_flags->force,
                  "Reset a queue although it has workers; they lose their jobs");
  reset->add_flag("--dry-run", reset_flags->dry_run, "Show the changes without applying them");

  auto [remove, remove_flags] = add(
      "delete", "Delete a group that has no active members, including its offsets", DeleteGroup);
  remove->add_flag("--dry-run", remove_flags->dry_run, "Show the changes without applying them");
  AddYesFlag(*remove, remove_flags->yes);
}

}  // namespace cairn::apps
