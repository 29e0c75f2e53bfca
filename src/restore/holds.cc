#include "restore/holds.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/restore_hold.h"
#include "broker/restore_release.h"
#include "broker/schema_topic.h"
#include "restore/restore_state.h"
#include "restore/stalled_groups.h"

namespace cairn::restore {
namespace {

// A member that does not join again is usually removed after its session timeout of 45 s.
constexpr int64_t kRebalanceMs = 60'000;
constexpr int64_t kRebalancePauseMs = 200;

TopicSettings WithoutHold() { return {.use_default = {std::string(broker::kRestoreHoldConfig)}}; }

bool LacksHolds(const absl::Status& status) {
  const bool is_unknown_config =
      absl::IsInvalidArgument(status) &&
      absl::StrContains(status.message(), base::AbslView(broker::kRestoreHoldConfig));
  return is_unknown_config || base::HasReason(status, base::reason::kMixedVersions);
}

}  // namespace

std::optional<HeldSource> HeldSourceOf(const std::map<std::string, std::string>& configs) {
  const auto config = configs.find(std::string(broker::kRestoreHoldConfig));
  if (config == configs.end()) return std::nullopt;

  const std::string text(broker::SourceOfHold(config->second));
  const size_t slash = text.find('/');
  if (slash == std::string::npos) return HeldSource();
  return HeldSource{.cluster = base::Uuid::Parse(text.substr(0, slash)).value_or(base::Uuid()),
                    .topic_id = base::Uuid::Parse(text.substr(slash + 1)).value_or(base::Uuid())};
}

std::string HoldOf(const RestoreWork& work, const TopicWork& topic) {
  return base::StrCat(work.cluster.ToString(), "/", topic.archived.id.ToString());
}

void Holds::WarnOfNoHold(std::string_view why) {
  if (choice_.offsets == RestoreChoice::Offsets::kNone) return;
  std::string line =
      base::StrCat("running consumers may read records before their offsets are restored: ", why);
  if (!std::ranges::contains(work_.warnings, line)) work_.warnings.push_back(std::move(line));
}

absl::Status Holds::Begin(TopicWork& topic, const NewTopic& wanted,
                          const std::function<absl::Status(const NewTopic&)>& apply) {
  const auto apply_without_hold = [&](std::string_view why) {
    topic.cannot_be_held = true;
    CAIRN_RETURN_IF_ERROR(apply(wanted));
    topic.is_fresh = true;
    if (!why.empty()) WarnOfNoHold(why);
    return absl::OkStatus();
  };
  // Registries read their topic without a group.
  if (topic.name == broker::kSchemasTopic) return apply_without_hold("");
  // The permission is checked first, and then this change fails in any case.
  const absl::Status trial = target_.AlterTopic(topic.name, {.use_default = {""}});
  if (absl::IsPermissionDenied(trial)) return apply_without_hold(base::StdView(trial.message()));

  NewTopic held = wanted;
  held.settings.kafka_configs[std::string(broker::kRestoreHoldConfig)] = HoldOf(work_, topic);
  absl::Status applied = apply(held);
  if (LacksHolds(applied)) return apply_without_hold("a node runs a release before 0.7");
  if (applied.ok()) topic.is_held = topic.is_fresh = true;
  return applied;
}

absl::StatusOr<std::vector<GroupInfo>> Holds::FindReaders(const TopicWork& topic) {
  if (!groups_) {
    Remarks repeated_later;
    CAIRN_ASSIGN_OR_RETURN(const state::ClusterState state,
                           ChooseState(host_.store(), choice_, work_, repeated_later));
    groups_.emplace();
    for (const auto& [group, offsets] :
         state.offsets.value_or(std::map<std::string, state::GroupOffsets>())) {
      for (const auto& [place, committed] : offsets) {
        if (!committed.of_queue) (*groups_)[place.first].insert(group);
      }
    }
  }

  std::vector<GroupInfo> readers;
  for (const std::string& group : (*groups_)[topic.name]) {
    absl::StatusOr<GroupInfo> info = target_.DescribeGroup(group);
    // The offsets of a group that cannot be described are reported later.
    if (absl::IsNotFound(info.status()) || absl::IsPermissionDenied(info.status()) ||
        absl::IsUnimplemented(info.status())) {
      continue;
    }
    CAIRN_RETURN_IF_ERROR(info.status());
    const bool reads = std::ranges::any_of(info->partitions, [&topic](const auto& partition) {
      return partition.topic == topic.name && !partition.member.empty();
    });
    if (reads) readers.push_back(*std::move(info));
  }
  return readers;
}

absl::Status Holds::CheckUnread(const TopicWork& topic) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<GroupInfo> readers, FindReaders(topic));
  if (readers.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(base::StrCat(
      "group ", readers.front().group, " is reading the empty topic '", topic.name,
      "', and would process all its records again; stop the group's members, or delete "
      "the topic if they do not create it again, and repeat the command"));
}

absl::Status Holds::AwaitRebalances(const TopicWork& topic) {
  for (const int64_t deadline_ms = host_.WallMs() + kRebalanceMs;; host_.Pause(kRebalancePauseMs)) {
    CAIRN_ASSIGN_OR_RETURN(const std::vector<GroupInfo> readers, FindReaders(topic));
    const auto unstable = std::ranges::find_if(
        readers, [](const GroupInfo& group) { return group.state != "Stable"; });
    if (unstable == readers.end()) return absl::OkStatus();
    if (host_.WallMs() < deadline_ms) continue;

    return absl::FailedPreconditionError(
        base::StrCat("group ", unstable->group, " does not finish its rebalance for topic '",
                     topic.name, "'; stop the group's members, and run the command again"));
  }
}

std::vector<std::string> Holds::DescribeStalledGroups() {
  std::set<std::string> held;
  for (const TopicWork& topic : work_.topics) {
    if (topic.is_held) held.insert(topic.name);
  }

  std::set<std::string> lines;
  for (const TopicWork& topic : work_.topics) {
    if (!topic.is_held) continue;
    const absl::StatusOr<std::vector<GroupInfo>> readers = FindReaders(topic);
    if (!readers.ok()) {
      lines.insert(base::StrCat("the groups that wait for the restore are unknown: ",
                                readers.status().message()));
      break;
    }
    for (const GroupInfo& group : *readers) {
      const std::string stall = DescribeStall(group, held);
      if (!stall.empty()) lines.insert(base::StrCat("group ", group.group, " ", stall));
    }
  }
  return {lines.begin(), lines.end()};
}

void ReleaseTopics(Target& target, RestoreWork& work) {
  for (size_t i = 0; i < work.topics.size(); ++i) {
    TopicWork& topic = work.topics[i];
    if (!topic.is_held) continue;

    const bool is_complete = !topic.refused && !topic.is_incomplete &&
                             std::ranges::none_of(work.PartitionsOf(i), &PartitionWork::refused);
    std::string cause;
    if (is_complete) {
      const absl::Status released = target.AlterTopic(topic.name, WithoutHold());
      // A server before 0.4 has ignored the hold.
      topic.is_held = !released.ok() && !absl::IsUnimplemented(released);
      cause = base::StrCat(" (", released.message(), ")");
    }
    if (!topic.is_held) continue;
    work.findings.push_back(base::StrCat("groups and queues still wait for topic '", topic.name,
                                         "'", cause, "; ", broker::RestoreHoldRemedy(topic.name)));
  }
}

}  // namespace cairn::restore
