#include "mirror/remaining_topics.h"

#include <algorithm>
#include <memory>
#include <set>

#include "base/status_macros.h"
#include "mirror/tail_check.h"
#include "mirror/topic_selection.h"

namespace cairn::mirror {
namespace {

using State = GroupDifference::State;

// A mirror topic has the offsets of its source.
absl::StatusOr<uint64_t> SameOffset(const Place& /*place*/, uint64_t offset) { return offset; }

// The groups of both clusters.
struct Groups {
  Groups(const Context& context, Direction direction)
      : kafka(context.source),
        source(SourceGroups(kafka, PendingCommits::kIgnore)),
        mirror(TargetGroups(context.target)),
        sync(*source, *mirror, direction, context.source.clock) {}

  KafkaClient kafka;
  const std::unique_ptr<GroupStore> source;
  const std::unique_ptr<GroupStore> mirror;
  GroupSync sync;
};

// One line for each group whose offsets are behind at the destination.
absl::StatusOr<std::vector<std::string>> DescribeBehind(GroupSync& sync,
                                                        const GroupSnapshot& snapshot) {
  const GroupReport report = sync.Compare(snapshot, SameOffset);
  CAIRN_RETURN_IF_ERROR(report.status);

  std::set<std::string> groups;
  std::vector<std::string> lines;
  for (const GroupDifference& one : report.differences) {
    if (one.state != State::kNotCopied || !one.is_behind()) continue;
    if (groups.insert(one.group).second) lines.push_back(sync.Describe(one));
  }
  return lines;
}

// Only the offsets that clients have committed here.
GroupSnapshot TakeMoved(GroupSync& sync, const std::vector<broker::TopicInfo>& topics) {
  GroupSnapshot snapshot = sync.Take(EpochsOf(topics));
  for (auto& [group, offsets] : snapshot.groups) {
    std::erase_if(offsets, [&snapshot](const auto& entry) {
      const int32_t epoch = snapshot.epochs.at(entry.first.first);
      return epoch == 0 || entry.second.copied || entry.second.mirror_epoch < epoch;
    });
  }
  std::erase_if(snapshot.groups, [](const auto& group) { return group.second.empty(); });
  return snapshot;
}

}  // namespace

absl::StatusOr<std::vector<broker::TopicInfo>> FindRemainingTopics(
    const Context& context, const std::vector<broker::TopicInfo>& topics) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<broker::TopicInfo> remaining, context.target.ListTopics());
  std::erase_if(remaining, [&topics](const broker::TopicInfo& topic) {
    return !topic.settings.mirror ||
           topic.settings.mirror->source_cluster_id !=
               topics.front().settings.mirror->source_cluster_id ||
           std::ranges::contains(topics, topic.name, &broker::TopicInfo::name);
  });
  return remaining;
}

GroupSnapshot TakeSourceOffsets(const Context& context,
                                const std::vector<broker::TopicInfo>& topics) {
  return Groups(context, Direction::kToMirror).sync.Take(EpochsOf(topics));
}

absl::StatusOr<std::vector<std::string>> FindStoppedGroupsBehind(const Context& context,
                                                                 const GroupSnapshot& earlier) {
  CAIRN_RETURN_IF_ERROR(earlier.status);
  if (earlier.groups.empty()) return std::vector<std::string>();

  Groups groups(context, Direction::kToMirror);
  GroupSnapshot now = groups.sync.Take(earlier.epochs);
  std::erase_if(now.groups, [&earlier](const auto& group) {
    const auto before = earlier.groups.find(group.first);
    return before == earlier.groups.end() || before->second != group.second;
  });
  return DescribeBehind(groups.sync, now);
}

absl::StatusOr<std::vector<std::string>> FindGroupsAhead(
    const Context& context, const std::vector<broker::TopicInfo>& topics) {
  Groups groups(context, Direction::kBack);
  std::vector<broker::TopicInfo> read_only = topics;
  std::erase_if(read_only, [](const auto& topic) { return topic.settings.mirror->is_promoted(); });
  return DescribeBehind(groups.sync, TakeMoved(groups.sync, read_only));
}

absl::Status CopyGroupsBack(const Context& context, const std::vector<broker::TopicInfo>& topics) {
  Groups groups(context, Direction::kBack);
  for (const broker::TopicInfo& topic : topics) {
    const auto source = ReadSourceTopic(groups.kafka, topic);
    CAIRN_RETURN_IF_ERROR(About(topic.name, source.status()));
    for (const auto& tail : CheckTails(context, groups.kafka, *source, topic)) {
      CAIRN_RETURN_IF_ERROR(About(topic.name, tail.status()));
    }
  }

  GroupSnapshot snapshot = TakeMoved(groups.sync, topics);
  const GroupReport compared = groups.sync.Compare(snapshot, SameOffset);
  CAIRN_RETURN_IF_ERROR(compared.status);
  // The source is still the active site of these topics, so its offsets are never lowered.
  for (const GroupDifference& one : compared.differences) {
    if (one.present <= one.wanted || snapshot.groups.erase(one.group) == 0) continue;
    context.note("warning: " + groups.sync.Describe(one) + ", so it is not copied back");
  }

  const GroupReport report = groups.sync.Store(snapshot, SameOffset);
  for (const GroupDifference& one : report.differences) {
    if (one.state == State::kHasMembers) return Waiting(groups.sync.Describe(one));
  }
  return report.status;
}

}  // namespace cairn::mirror
