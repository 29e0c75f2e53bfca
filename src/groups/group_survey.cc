#include "groups/group_survey.h"

#include <memory>
#include <utility>

#include "base/gather.h"
#include "groups/share/share_group.h"
#include "kafka/subscription.h"

namespace cairn::groups {
namespace {

std::vector<CommittedOffset> OffsetsOf(const GroupTable::Entry& entry) {
  std::vector<CommittedOffset> offsets = entry.AllOffsets();
  for (CommittedOffset& offset : offsets) offset.metadata = std::string();  // a client's own notes
  return offsets;
}

std::optional<QueueReport> QueueOf(const Coordinator& coordinator, const std::string& group) {
  const ShareGroup* const found = coordinator.FindShareGroup(group);
  return found == nullptr ? std::nullopt : std::optional(found->Report());
}

void Survey(Coordinator& coordinator, size_t max_offsets,
            absl::AnyInvocable<void(GroupsSurvey)> done) {
  const base::Gather<GroupsSurvey> survey([then = std::move(done)](GroupsSurvey found) mutable {
    if (found.error != ErrorCode::kNone) found.groups.clear();
    then(std::move(found));
  });
  for (const Coordinator::Description& one : coordinator.List()) {
    GroupSummary& summary = survey->groups.emplace_back();
    summary.id = one.group.id;
    summary.state = one.state;
    summary.protocol_type = one.group.protocol_type;
    summary.members = one.group.members.size();
    if (one.group.protocol_type != kafka::kConsumerProtocol) continue;
    for (const GroupMember& member : one.group.members) {
      summary.assignments.push_back(member.assignment);
    }
  }
  const auto room = std::make_shared<size_t>(max_offsets);
  for (GroupSummary& group : survey->groups) {
    coordinator.ReadOffsets(
        group.id,
        survey.Part([&coordinator, &group, room](GroupsSurvey& found,
                                                 const GroupTable::Entry* entry, ErrorCode error) {
          if (error != ErrorCode::kNone) found.error = error;
          if (entry == nullptr) return;
          group.partitions =
              entry->share ? entry->share->partitions().size() : entry->offsets.size();
          if (group.partitions > *room) return;
          *room -= group.partitions;
          group.offsets = OffsetsOf(*entry);
          group.queue = QueueOf(coordinator, group.id);
        }));
  }
}

}  // namespace

void SurveyGroups(Coordinators& coordinators, int32_t partition, size_t max_offsets,
                  absl::AnyInvocable<void(GroupsSurvey)> done) {
  coordinators.WithPartition(partition, [max_offsets, done = std::move(done)](
                                            Coordinator* coordinator, ErrorCode error) mutable {
    if (coordinator == nullptr) return done({.error = error});
    Survey(*coordinator, max_offsets, std::move(done));
  });
}

void AskAboutGroup(Coordinators& coordinators, const std::string& group,
                   absl::AnyInvocable<void(GroupDetails)> done) {
  coordinators.With(group, [group, done = std::move(done)](Coordinator* coordinator,
                                                           ErrorCode error) mutable {
    if (coordinator == nullptr) return done({.error = error});
    coordinator->ReadOffsets(
        group, [details = GroupDetails{.description = coordinator->Describe(group),
                                       .queue = QueueOf(*coordinator, group)},
                done = std::move(done)](const GroupTable::Entry* entry, ErrorCode failed) mutable {
          details.error = failed;
          if (entry != nullptr) details.offsets = OffsetsOf(*entry);
          done(std::move(details));
        });
  });
}

}  // namespace cairn::groups
