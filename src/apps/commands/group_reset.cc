#include "apps/commands/group_reset.h"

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

  bool json() const { return client.output == OutputFormat::kJson; }
};

absl::StatusOr<GroupReset> ReadReset(const GroupResetFlags& flags) {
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
  nlohmann::ordered_json rows = nlohmann::ordered_json::array();
  for (const PartitionOffset& one : offsets) {
    nlohmann::ordered_json row = {
        {"topic", one.topic}, {"partition", one.partition}, {"offset", one.offset}};
    if (previous) {
      const auto before = previous->find(one.partition);
      row["previous_offset"] = before == previous->end() ? nlohmann::ordered_json()
                                                         : nlohmann::ordered_json(before->second);
    }
    if (IsClamped(reset, one)) row["clamped"] = true;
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
  reset->add_flag("--force", flags->force,
                  "Reset a queue although it has workers; they lose their jobs");
  reset->add_flag("--dry-run", flags->dry_run, "Show the changes without applying them");
}

}  // namespace cairn::apps
