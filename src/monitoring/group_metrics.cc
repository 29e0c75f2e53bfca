#include "monitoring/group_metrics.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/json_bytes.h"
#include "base/mutex.h"
#include "base/strings.h"
#include "groups/group.h"
#include "groups/groups_topic.h"
#include "groups/lag.h"
#include "groups/share/oldest_jobs.h"
#include "monitoring/group_offsets.h"
#include "rpc/admin/log_ranges.h"

namespace cairn::monitoring {
namespace {

using groups::GroupState;
using groups::GroupSummary;
using telemetry::Metric;
using telemetry::Samples;

constexpr std::chrono::seconds kPatience(1);
// Group names may have 32 KiB, and our own parser takes lines of up to 64 KiB.
constexpr size_t kMaxLabelBytes = 255;
constexpr std::array kStates = {GroupState::kEmpty, GroupState::kPreparing, GroupState::kCompleting,
                                GroupState::kStable};

// Waits for the result of `start(done)`, which has a timeout of `timeout_ns`. Nullopt: the node is
// stopping.
template <typename Value, typename Start>
std::optional<Value> AwaitResult(int64_t timeout_ns, const Start& start) {
  struct Result {
    base::Mutex mutex;
    base::CondVar changed;
    std::optional<Value> value CAIRN_GUARDED_BY(mutex);
  };
  const auto result = std::make_shared<Result>();  // shared, because the response may be late
  start([result](Value value) {
    const base::MutexLock lock(result->mutex);
    result->value = std::move(value);
    result->changed.NotifyAll();
  });
  const auto until = std::chrono::steady_clock::now() + std::chrono::nanoseconds(2 * timeout_ns);
  const base::MutexLock lock(result->mutex);
  while (!result->value && std::chrono::steady_clock::now() < until) {
    result->changed.WaitFor(result->mutex, until - std::chrono::steady_clock::now());
  }
  return std::move(result->value);
}

// `partitions` are those of the queue, with their lags and oldest jobs.
void AddQueueSamples(Samples& samples, const std::string& name, const groups::QueueReport& queue,
                     std::span<const groups::QueuePartition> partitions, int64_t now_ms) {
  groups::QueuePartition total{.lag = 0, .oldest_ms = now_ms};
  int64_t discarded = 0;
  int64_t dead_lettered = 0;
  bool knows_lag = true;
  bool knows_age = true;
  for (const groups::QueuePartition& one : partitions) {
    total.lag += one.lag;
    total.acquired += one.acquired;
    total.delayed += one.delayed;
    total.failed += one.failed;
    total.lost += one.lost;
    discarded += one.discarded.value_or(0);
    dead_lettered += one.dead_lettered.value_or(0);
    if (one.oldest_ms >= 0) total.oldest_ms = std::min(total.oldest_ms, one.oldest_ms);
    knows_lag = knows_lag && one.lag >= 0;
    knows_age = knows_age && (one.lag == 0 || one.oldest_ms >= 0);
    if (one.lag < 0) continue;
    samples.Add(Metric::kGroupLag, static_cast<double>(one.lag),
                {name, one.topic, std::to_string(one.partition)});
  }
  const auto add = [&](Metric metric, std::string_view label, int64_t records) {
    samples.Add(metric, static_cast<uint64_t>(records), {name, label});
  };
  if (knows_lag) add(Metric::kQueueRecords, "available", total.available());
  add(Metric::kQueueRecords, "acquired", total.acquired);
  add(Metric::kQueueRecords, "delayed", total.delayed);
  add(Metric::kQueueRecords, "failed", total.failed);
  add(Metric::kQueueOutcomes, "lost", total.lost);
  add(Metric::kQueueOutcomes, "discarded", discarded);
  add(Metric::kQueueOutcomes, "dead_lettered", dead_lettered);
  samples.Add(Metric::kQueuePaused, queue.paused ? 1.0 : 0.0, {name});
  for (size_t i = 0; i < queue.outcomes.size(); ++i) {
    add(Metric::kQueueOutcomes, groups::kJobOutcomeNames[i], queue.outcomes[i]);
  }
  if (knows_age) {
    samples.Add(Metric::kQueueOldest, static_cast<double>(now_ms - total.oldest_ms) / 1000, {name});
  }
  samples.Add(Metric::kQueueDeadLettersBlocked, queue.dead_letter_error.empty() ? 0.0 : 1.0,
              {name});
}

using ShownGroups = std::vector<std::pair<const GroupSummary*, GroupOffsets>>;

void AddQueues(Samples& samples, groups::Coordinators& coordinators, const ShownGroups& shown,
               const rpc::LogRanges& ranges) {
  std::vector<groups::QueuePartition> all;
  for (const auto& [group, offsets] : shown) {
    if (const auto& queue = group->queue)
      std::ranges::copy(queue->partitions, std::back_inserter(all));
  }
  SetQueueRanges(ranges, all);
  all = AwaitResult<std::vector<groups::QueuePartition>>(
            groups::kOldestJobsTimeoutNs,
            [&](auto done) { groups::FindOldestJobs(coordinators, all, std::move(done)); })
            .value_or(all);
  std::span<const groups::QueuePartition> rest = all;
  for (const auto& [group, offsets] : shown) {
    const auto& queue = group->queue;
    if (!queue) continue;
    AddQueueSamples(samples, GroupLabel(group->id), *queue, rest.first(queue->partitions.size()),
                    coordinators.node().clock().WallMs());
    rest = rest.subspan(queue->partitions.size());
  }
}

void AddGroupSamples(Samples& samples, const GroupSummary& group, const GroupOffsets& offsets,
                     const rpc::LogRanges& ranges) {
  const std::string name = GroupLabel(group.id);
  const auto* state = std::find_if(kStates.begin(), kStates.end(),
                                   [&](GroupState one) { return ToString(one) == group.state; });
  if (state != kStates.end()) {
    samples.Add(Metric::kGroupState, static_cast<double>(*state), {name});
  }
  samples.Add(Metric::kGroupMembers, uint64_t{group.members}, {name});
  for (const auto& [place, committed] : offsets) {
    const std::string partition = std::to_string(place.second);
    if (committed) {
      samples.Add(Metric::kGroupCommitted, static_cast<double>(*committed),
                  {name, place.first, partition});
    }
    if (const auto range = ranges.find(place); range != ranges.end() && !group.queue) {
      samples.Add(Metric::kGroupLag, static_cast<double>(groups::LagOf(committed, range->second)),
                  {name, place.first, partition});
    }
  }
}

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

GroupMetrics::GroupMetrics(groups::Coordinators& coordinators, cluster::Node& node)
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
  ShownGroups shown;
  std::set<rpc::TopicPartition> partitions;
  for (const GroupSummary& group : all) {
    ++counts[group.state];
    GroupOffsets offsets =
        CurrentOffsets(node_, group.protocol_type, group.offsets, group.assignments);
    if (!samples.AdmitGroup(std::max(group.partitions, offsets.size())) ||
        group.offsets.size() != group.partitions) {
      continue;
    }
    for (const auto& [place, committed] : offsets) partitions.insert(place);
    shown.emplace_back(&group, std::move(offsets));
  }
  // The ends are read after the offsets, so that no offset is beyond its end.
  const rpc::LogRanges ranges =
      AwaitResult<rpc::LogRanges>(rpc::kLogRangesTimeoutNs, [&](auto done) {
        rpc::FetchLogRanges(node_, partitions, std::move(done));
      }).value_or(rpc::LogRanges());
  for (const auto& [group, offsets] : shown) AddGroupSamples(samples, *group, offsets, ranges);
  AddQueues(samples, coordinators_, shown, ranges);
  if (!complete) return;
  for (const auto& [state, count] : counts) samples.Add(Metric::kGroups, count, {state});
}

}  // namespace cairn::monitoring
