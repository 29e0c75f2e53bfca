// The settings and the output that `cairn queue` and `cairn group` share.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "apps/command.h"
#include "cairn/group_admin.h"

namespace cairn::apps {

using GroupChanges = std::map<std::string, std::optional<std::string>>;

struct GroupSetFlags {
  ClientFlags client;
  std::string group;
  std::vector<std::string> topics;
  std::optional<int32_t> lock_ms;
  std::optional<int32_t> deliveries;
  std::optional<int32_t> retry_delay_ms;
  std::optional<std::string> dead_letters;
  bool discards_failed = false;
  bool leaves_letters = false;
  std::vector<std::string> configs;
  std::vector<std::string> defaults;
};
// For the fields from `topics` to `configs`.
void AddSettingFlags(CLI::App& command, GroupSetFlags& flags);
// Errors: INVALID_ARGUMENT.
absl::StatusOr<GroupChanges> ReadGroupChanges(const GroupSetFlags& flags);
// Errors: FAILED_PRECONDITION if the flags replace a dead-letter topic that has jobs to redrive.
absl::Status CheckNoLetterIsLeft(GroupAdmin& admin, const GroupSetFlags& flags);
void AddGroupSetCommand(CLI::App& group, Chosen& chosen);

// The sums of all partitions.
GroupInfo::Jobs TotalJobs(const GroupInfo& info);
// Adds what concerns the whole queue.
void AddQueueJson(const GroupInfo& info, nlohmann::ordered_json& json);

// The text of `cairn group describe`.
void PrintQueue(const GroupInfo& info);
void PrintQueueSettings(const GroupInfo& info);
// Adds the backlog to a partition of its JSON.
void AddBacklogJson(const GroupInfo::Jobs& jobs, nlohmann::ordered_json& partition);

}  // namespace cairn::apps
