#include "monitoring/group_metrics.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <utility>

#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/json_bytes.h"
#include "base/mutex.h"
#include "base/strings.h"
#include "groups/group.h"
#include "groups/groups_topic.h"
#include "monitoring/group_offsets.h"

namespace cairn::monitoring {
namespace {

using groups::CommittedOffset;
using groups::GroupState;
using groups::GroupSummary;
using telemetry::Metric;
using telemetry::Samples;

constexpr std::chrono::seconds kPatience(1);
// Group names may have 32 KiB, and our own parser takes lines of up to 64 KiB.
constexpr size_t kMaxLabelBytes = 255;
constexpr std::array kStates = {GroupState::kEmpty, GroupState::kPreparing, GroupState::kCompleting,
                                GroupState::kStable};

}  // namespace

std::string GroupLabel(std::string_view group) {
  if (group.size() <= kMaxLabelBytes && base::IsUtf8(group)) return std::string(group);
  const std::string checksum = absl::StrFormat("~%08x", base::Crc32c(group));
  std::string text(base::CutText(group, kMaxLabelBytes - checksum.size()));
  if (!base::IsUtf8(text)) {
    for (char& letter : text) {
      if (static_cast<unsigned char>(letter) >= 0x80) letter = '?';
    }
  }
  return text + checksum;
}

// The coordinators' answers. A partition with a pending answer is not asked again, and an answer
// that arrives after its scrape is dropped.
struct GroupMetrics::Answers {
  base::Mutex mutex;
  base::CondVar changed;
  uint64_t scrape CAIRN_GUARDED_BY(mutex) = 0;
  std::array<bool, broker::kGroupsTopic.partitions> busy CAIRN_GUARDED_BY(mutex) = {};
  size_t missing CAIRN_GUARDED_BY(mutex) = 0;  // answers that this scrape still awaits
  bool complete CAIRN_GUARDED_BY(mutex) = true;
  std::vector<GroupSummary> groups CAIRN_GUARDED_BY(mutex);
};

GroupMetrics::GroupMetrics(groups::Coordinators& coordinators, const cluster::Node& node)
    : coordinators_(coordinators), node_(node), answers_(std::make_shared<Answers>()) {}

std::vector<GroupSummary> GroupMetrics::Ask(size_t max_offsets, bool& complete) {
  std::vector<int32_t> asked;
  uint64_t scrape = 0;
  {
    base::MutexLock lock(answers_->mutex);
    scrape = ++answers_->scrape;
    answers_->groups.clear();
    for (int32_t partition = 0; partition < broker::kGroupsTopic.partitions; ++partition) {
      bool& busy = answers_->busy[static_cast<size_t>(partition)];
      if (!std::exchange(busy, true)) asked.push_back(partition);
    }
    answers_->missing = asked.size();
    answers_->complete = asked.size() == answers_->busy.size();
  }
  for (const int32_t partition : asked) {
    groups::SurveyGroups(coordinators_, partition, max_offsets,
                         [answers = answers_, scrape, partition](groups::GroupsSurvey survey) {
                           base::MutexLock lock(answers->mutex);
                           answers->busy[static_cast<size_t>(partition)] = false;
                           if (answers->scrape != scrape) return;
                           const bool known = survey.error == groups::ErrorCode::kNone ||
                                              survey.error == groups::ErrorCode::kNotCoordinator;
                           if (!known) answers->complete = false;
                           std::move(survey.groups.begin(), survey.groups.end(),
                                     std::back_inserter(answers->groups));
                           if (--answers->missing == 0) answers->changed.NotifyAll();
                         });
  }
  const auto until = std::chrono::steady_clock::now() + kPatience;
  base::MutexLock lock(answers_->mutex);
  while (answers_->missing > 0 && std::chrono::steady_clock::now() < until) {
    answers_->changed.WaitFor(answers_->mutex, until - std::chrono::steady_clock::now());
  }
  complete = answers_->complete && answers_->missing == 0;
  ++answers_->scrape;  // later answers are dropped
  return std::exchange(answers_->groups, {});
}

void GroupMetrics::AddTo(Samples& samples) {
  bool complete = false;
  std::vector<GroupSummary> all = Ask(samples.max_partitions(), complete);
  std::sort(all.begin(), all.end(),
            [](const GroupSummary& a, const GroupSummary& b) { return a.id < b.id; });
  std::map<std::string_view, uint64_t> counts;
  for (const GroupState state : kStates) counts[ToString(state)] = 0;
  for (const GroupSummary& group : all) {
    ++counts[group.state];
    if (samples.AdmitGroup(group.partitions) && group.offsets.size() == group.partitions) {
      Add(samples, group);
    }
  }
  if (!complete) return;
  for (const auto& [state, count] : counts) samples.Add(Metric::kGroups, count, {state});
}

void GroupMetrics::Add(Samples& samples, const GroupSummary& group) const {
  const std::string name = GroupLabel(group.id);
  const auto* state = std::find_if(kStates.begin(), kStates.end(),
                                   [&](GroupState one) { return ToString(one) == group.state; });
  if (state != kStates.end()) {
    samples.Add(Metric::kGroupState, static_cast<double>(*state), {name});
  }
  samples.Add(Metric::kGroupMembers, uint64_t{group.members}, {name});
  for (const CommittedOffset& offset : CurrentOffsets(node_, group.offsets)) {
    const std::string partition = std::to_string(offset.partition);
    samples.Add(Metric::kGroupCommitted, static_cast<double>(offset.offset),
                {name, offset.topic, partition});
    const auto lag = LagOf(offset.offset, KnownEnd(node_, offset.topic, offset.partition));
    if (!lag) continue;
    samples.Add(Metric::kGroupLag, static_cast<double>(*lag), {name, offset.topic, partition});
  }
}

}  // namespace cairn::monitoring
