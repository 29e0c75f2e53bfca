// What the coordinators of this node know of their groups, for whoever shows it to operators.
//
// On the public functions of Coordinators. Each partition of the topic of groups is a task of its
// own on the coordinators' executor, so that members are answered in between.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "groups/coordinators.h"
#include "groups/share/queue_report.h"

namespace cairn::groups {

struct GroupSummary {
  std::string id;
  std::string state;  // as Kafka calls it
  std::string protocol_type;
  size_t members = 0;
  std::vector<std::string> assignments;  // of the members, if they are consumers
  size_t partitions = 0;                 // whose offsets are committed
  // These, in the order of topic and partition; none when the survey had no room for all of them.
  std::vector<CommittedOffset> offsets;
  std::optional<QueueReport> queue;  // of a share group with such room
};
struct GroupsSurvey {
  // kNotCoordinator when another node has them. Others pass: these groups are not known now.
  ErrorCode error = ErrorCode::kNone;
  std::vector<GroupSummary> groups;
};

// All groups of one partition of the topic of groups, with up to `max_offsets` offsets together.
// `done` runs on the coordinators' executor; a log that has to be read first delays it for seconds.
void SurveyGroups(Coordinators& coordinators, int32_t partition, size_t max_offsets,
                  absl::AnyInvocable<void(GroupsSurvey)> done);

struct GroupDetails {
  ErrorCode error = ErrorCode::kNone;  // as above
  Coordinator::Description description;
  std::vector<CommittedOffset> offsets;
  std::optional<QueueReport> queue;  // of a share group
};
// One group; `done` as above.
void AskAboutGroup(Coordinators& coordinators, const std::string& group,
                   absl::AnyInvocable<void(GroupDetails)> done);

}  // namespace cairn::groups
