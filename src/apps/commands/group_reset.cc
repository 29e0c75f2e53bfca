#include "apps/commands/group_reset.h"

#include <CLI/CLI.hpp>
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
#include "apps/records/start_position.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/group_admin.h"

namespace cairn::apps {
namespace {

struct GroupResetFlags {
  ClientFlags client;
  std::string group;
  std::string topic;  // NAME or NAME:PARTITION
  std::string to;
  bool dry_run = false;
  bool force = false;
  bool creates = false;

  bool json() const { return client.output == OutputFormat::kJson; }
};

absl::StatusOr<GroupReset> ReadReset(const GroupResetFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const StartPosition position,
                         ParseStartAt("--to", flags.to, absl::Now(), absl::LocalTimeZone()));
  CAIRN_RETURN_IF_ERROR(CheckIsNotInFuture("--to", position, absl::Now()));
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

// The node moves an offset outside the log to its start or end, which would repeat or skip the
// backlog of a user who mistyped it, meant a time, or meant another partition.
absl::Status CheckOffsetIsInLog(GroupAdmin& admin, GroupReset reset) {
  if (reset.to != GroupReset::To::kOffset) return absl::OkStatus();
  const auto wanted = static_cast<uint64_t>(reset.value);

  reset.dry_run = true;
  CAIRN_ASSIGN_OR_RETURN(const auto offsets, admin.ResetOffsets(reset));
  for (const PartitionOffset& one : offsets) {
    if (one.offset == wanted) continue;
    const bool is_beyond = one.offset < wanted;
    return absl::InvalidArgumentError(base::StrCat(
        "offset ", wanted, is_beyond ? " is beyond the end of " : " is before the start of ",
        one.topic, "/", one.partition, ", which is ", one.offset, "; use --to ",
        is_beyond ? "latest" : "earliest", " for that",
        offsets.size() > 1 ? ", or select one partition with --topic TOPIC:PARTITION" : "",
        is_beyond ? UnixTimeAdvice(wanted) : ""));
  }
  return absl::OkStatus();
}

// A reset of a mistyped name would create a group, and leave the intended one as it is.
absl::Status CheckGroupExists(const std::string& group, const absl::Status& described) {
  if (described.ok()) return described;
  if (absl::IsNotFound(described)) {
    return absl::NotFoundError(
        base::StrCat("there is no group ", Printable(group),
                     "; `cairn group list` shows the existing ones, and --create creates it"));
  }
  return {described.code(), base::StrCat("cannot tell whether the group exists: ",
                                         described.message(), "; --create skips this check")};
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
  nlohmann::ordered_json rows = nlohmann::ordered_json::array();
  for (const PartitionOffset& one : offsets) {
    nlohmann::ordered_json row = {
        {"topic", one.topic}, {"partition", one.partition}, {"offset", one.offset}};
    if (previous) {
      const auto before = previous->find(one.partition);
      row["previous_offset"] = before == previous->end() ? nlohmann::ordered_json()
                                                         : nlohmann::ordered_json(before->second);
    }
    rows.push_back(std::move(row));
  }
  std::cout << base::DumpJson(nlohmann::ordered_json{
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

absl::Status ResetGroup(GroupAdmin& admin, const GroupResetFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const GroupReset reset, ReadReset(flags));
  CAIRN_RETURN_IF_ERROR(CheckOffsetIsInLog(admin, reset));
  const absl::StatusOr<GroupInfo> before = admin.DescribeGroup(flags.group);
  if (!flags.creates) CAIRN_RETURN_IF_ERROR(CheckGroupExists(flags.group, before.status()));

  CAIRN_ASSIGN_OR_RETURN(const auto offsets, admin.ResetOffsets(reset));
  const PreviousOffsets previous = OffsetsIn(before, reset.topic);
  if (flags.json()) {
    PrintResetJson(reset, offsets, previous);
    return absl::OkStatus();
  }

  if (!previous) {
    std::cerr << "warning: the previous offsets are unknown: "
              << OneLine(base::StdView(before.status().message())) << '\n';
  }
  PrintResetText(reset, offsets, previous);
  return absl::OkStatus();
}

}  // namespace

void AddGroupResetCommand(CLI::App& group, Chosen& chosen) {
  auto [reset, flags] = AddAdminSubcommand<GroupResetFlags, GroupAdmin>(
      group, chosen, "reset", "Reset the offsets of a group that has no active members",
      ResetGroup);
  reset->add_option("GROUP", flags->group, "Consumer group name")->required();
  reset->add_option("--topic", flags->topic, "Topic, or a single partition of it")
      ->type_name("TOPIC[:PARTITION]")
      ->required();
  reset
      ->add_option("--to", flags->to,
                   "New position: earliest, latest, an offset, -N for the last N records of each "
                   "partition, an age (1h), or a date or time")
      ->type_name("POSITION")
      ->required();
  reset->add_flag("--create", flags->creates, "Create the group if it does not exist");
  reset->add_flag("--force", flags->force,
                  "Reset a queue although it has workers; they lose their jobs");
  reset->add_flag("--dry-run", flags->dry_run, "Show the changes without applying them");
}

}  // namespace cairn::apps
