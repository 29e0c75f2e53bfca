#include "cluster/replicas/compactor.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/peers/peer_calls.h"
#include "cluster/replicas/compaction_steps.h"
#include "consensus/raft/raft_replica.h"
#include "env/ownership.h"
#include "log/log_cleaning.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kCleanReportEveryMs = 5'000;

// A log of a few control entries brings no old record back.
bool IsEmpty(const log::Log& log) { return log.end_offset() == log.first().offset; }

}  // namespace

void Compactor::Poll(const Metadata& metadata, bool may_clean) {
  CAIRN_DCHECK_ON(scope_.executor());
  if (scope_.stopped()) return;
  const int64_t now_ms = NowMs();
  const int64_t passed_ms = looked_ms_ == 0 ? 0 : now_ms - looked_ms_;
  looked_ms_ = now_ms;

  std::vector<std::pair<Hosted, const Topic*>> compacted;
  std::map<GroupId, Place> places;
  std::vector<std::pair<Hosted, const Topic*>> replicas;
  for (const auto& [number, topic] : metadata.topics) {
    if (!broker::MayLackRecords(topic.settings)) continue;
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (Hosted hosted = dependencies_.host->Find(topic.group(i)))
        replicas.emplace_back(std::move(hosted), &topic);
    }
  }

  for (const auto& [hosted, topic] : replicas) {
    const GroupId group = hosted->spec.group;
    const std::shared_ptr<const log::Log> log =
        hosted->replica != nullptr ? hosted->replica->log() : hosted->damaged_log;
    if (log == nullptr) continue;

    Place& place = places[group];
    if (const auto known = places_.find(group); known != places_.end()) {
      place = std::move(known->second);
    }
    const bool reset = place.state && place.state->generation != log->generation();
    if (place.log.lock() != log || reset) {
      auto duty = std::move(place.duty);
      if (duty == nullptr) {
        duty = std::make_unique<telemetry::DutyItem>(
            dependencies_.duties, telemetry::Duty::kCompaction, metadata.GroupText(group));
      }
      place = {.log = log, .duty = std::move(duty)};
      LoadState(group, log);
    }

    if (place.state) place.state->Age(passed_ms);
    // A repair brings entries from a replica that may have used later marks.
    TellDeletions(*hosted, place, place.state && log->damaged() ? place.state->clean : Offset());
    compacted.emplace_back(hosted, topic);
  }

  places_ = std::move(places);
  settings_.clear();
  for (const auto& [hosted, topic] : compacted) {
    settings_[hosted->spec.group] = broker::CompactionOf(topic->settings);
  }

  if (now_ms - reported_ms_ >= kCleanReportEveryMs) Report();
  NoteWaiting();
  candidates_.clear();
  if (!may_clean) return;

  // Take turns, so that a busy partition does not keep the others waiting for ever.
  std::rotate(compacted.begin(),
              std::find_if(compacted.begin(), compacted.end(),
                           [&](const auto& one) { return one.first->spec.group > last_; }),
              compacted.end());
  for (const auto& [hosted, topic] : compacted) {
    Place& place = places_[hosted->spec.group];
    if (!place.state) continue;
    const auto plan = PlanFor(hosted, topic->settings, place);
    if (!plan) {
      place.due_ms.reset();
      place.duty->Cancel();
      continue;
    }
    if (!place.due_ms) place.due_ms = now_ms;
    place.duty->MarkDue();
    candidates_.emplace_back(hosted->spec.group, topic->settings);
  }
  BeginNext();
}

// The replica does not know which marks were used before it was opened, on this node or on the
// source of its entries. All those marks lie below its high watermark once it has caught up.
void Compactor::TellDeletions(const broker::HostedReplica& hosted, Place& place, Offset dropped) {
  if (hosted.replica == nullptr) return;
  if (!place.deletions_before) {
    const bool has_caught_up = hosted.replica->knows_end() || hosted.replica->serves_reads();
    if (has_caught_up) place.deletions_before = hosted.partition->high_watermark();
  }
  if (place.deletions_before) place.deletions_before = std::max(*place.deletions_before, dropped);
  hosted.partition->SetDeletionsBefore(place.deletions_before.value_or(Offset(UINT64_MAX)));
}

void Compactor::NoteWaiting() {
  int64_t longest_ms = 0;
  for (const auto& [group, place] : places_) {
    if (place.due_ms) longest_ms = std::max(longest_ms, looked_ms_ - *place.due_ms);
  }
  dependencies_.counters->waiting_ms = longest_ms;
}

void Compactor::LoadState(GroupId group, const std::shared_ptr<const log::Log>& log) {
  ReaderOf(group).Post([self = shared_from_this(), group, log] {
    if (self->scope_.stopped()) return;
    auto state =
        LoadCompactionState(*self->dependencies_.fs, log->options().directory, log->generation());
    self->scope_.Post([self, group, log, state = std::move(state)] {
      const auto place = self->places_.find(group);
      if (place == self->places_.end() || place->second.log.lock() != log) return;
      if (state.ok()) {
        place->second.state = *state;
        place->second.duty->Cancel();
      } else {
        place->second.duty->Report(state.status());
        place->second.log.reset();  // the next Look reads it again
      }
    });
  });
}

// ---- reports to leaders, and their answers ----

void Compactor::Report() {
  reported_ms_ = looked_ms_;
  std::map<NodeId, CleanReport> reports;
  for (const auto& [group, place] : places_) {
    const auto log = place.log.lock();
    const NodeId leader = dependencies_.leader(group);
    if (!place.state || log == nullptr || leader.value() == 0) continue;
    reports[leader].logs.push_back(StepsOf(dependencies_.limits)
                                       .Send({.group = group,
                                              .clean = place.state->clean,
                                              .empty = IsEmpty(*log),
                                              .configuration = place.configuration}));
  }
  for (const auto& [leader, report] : reports) {
    dependencies_.peers->Call<calls::Clean>(leader, report, scope_.Bind([this](const auto& answer) {
      if (answer.ok()) TakeAnswer(*answer);  // otherwise the report is repeated
    }));
  }
}

void Compactor::TakeAnswer(const CleanAnswer& answer) {
  CAIRN_DCHECK_ON(scope_.executor());
  for (const CleanAnswer::Log& row : answer.logs) {
    const GroupId group = row.group;
    const auto place = places_.find(group);
    if (place == places_.end() || !place->second.state) continue;
    CompactionState& state = *place->second.state;
    const CleanAnswer::Log log = StepsOf(dependencies_.limits).Receive(row, state.clean);
    const auto here = place->second.log.lock();
    // The next report must name this configuration, so send it at once.
    if (place->second.configuration != log.configuration) {
      place->second.configuration = log.configuration;
      reported_ms_ = 0;
    }
    place->second.archived = log.archived;
    if (!log.member) {
      if (here != nullptr && !IsEmpty(*here)) dependencies_.begin_anew(group);
      continue;
    }
    state.NoteMark(log.mark, settings_[group].delete_retention_ms, looked_ms_ - NowMs());
  }
}

std::optional<Offset> Compactor::CleanOf(GroupId group) const {
  CAIRN_DCHECK_ON(scope_.executor());
  const auto place = places_.find(group);
  if (place == places_.end() || !place->second.state) return std::nullopt;
  return place->second.state->clean;
}

void Compactor::CleanUpTo(GroupId group, Offset offset) {
  CAIRN_DCHECK_ON(scope_.executor());
  if (const auto place = places_.find(group); place != places_.end()) {
    place->second.wanted = std::max(place->second.wanted, offset);
  }
  const auto hosted = dependencies_.host->Find(group);
  if (hosted == nullptr || hosted->replica == nullptr) return;
  hosted->loop->Post([hosted, offset] {
    hosted->replica->RunOnLog([offset](log::Log& log) { return log.SealBefore(offset); },
                              [](const absl::Status&) {});  // the request is repeated
  });
}

// ---- passes ----

std::optional<log::CleaningPlan> Compactor::PlanFor(const Hosted& hosted,
                                                    const broker::TopicSettings& topic,
                                                    const Place& place) const {
  if (hosted->replica == nullptr) return std::nullopt;
  const auto log = hosted->replica->log();
  if (hosted->replica->closed() || log->damaged()) return std::nullopt;

  const broker::CompactionSettings settings = broker::CompactionOf(topic);
  const CompactionState& state = *place.state;
  const Offset high_watermark = hosted->partition->high_watermark();
  const Offset decided = hosted->partition->decided_end();
  const Offset committed = std::min(decided, place.archived);
  const int64_t now_ms = dependencies_.clock->WallMs();
  log::CleaningPlan plan{.clean = state.clean,
                         .last_record = state.last_record,
                         .limit = state.clean,
                         .deletions_before = state.DeletionsBefore(settings.delete_retention_ms),
                         .key_bytes = dependencies_.limits.memory_bytes,
                         .segment_bytes = static_cast<uint64_t>(topic.segment_bytes)};
  if (const int64_t retention_ms = broker::RetentionOf(topic).ms; retention_ms >= 0) {
    plan.merge_span_ms = retention_ms / 2;
  }

  uint64_t dirty = 0;
  uint64_t all = 0;
  bool is_old = false;
  for (const auto& segment : log->sealed_segments()) {
    const bool is_young =
        settings.min_lag_ms > 0 && segment->max_timestamp_ms() > now_ms - settings.min_lag_ms;
    if (segment->end_offset() > committed || is_young) break;
    all += segment->size_bytes();
    if (segment->end_offset() <= state.clean) continue;
    dirty += segment->size_bytes();
    is_old = is_old || now_ms - segment->header().created_ms > settings.max_lag_ms;
    plan.limit = segment->end_offset();
  }

  // Another replica has cleaned that far, so the records are archived and old enough.
  // A pass copies whole segments, so the last one must not end in entries that Raft may truncate.
  const auto sealed = log->sealed_segments();
  const auto last = std::ranges::find_if(
      sealed, [&](const auto& segment) { return segment->end_offset() >= place.wanted; });
  const bool is_wanted_committed =
      last != sealed.end() && (*last)->end_offset() <= high_watermark && place.wanted <= decided;
  if (place.wanted > state.clean && is_wanted_committed) {
    plan.limit = place.wanted;
    return plan;
  }

  if (all == 0 || !broker::IsCompacted(topic)) return std::nullopt;
  const bool due =
      plan.limit > state.clean &&
      (is_old || static_cast<double>(dirty) >= settings.min_dirty_ratio * static_cast<double>(all));
  // Some deletions may be dropped now. Without new records, an occasional pass is enough for them.
  const bool has_mark =
      plan.deletions_before > state.used_mark &&
      (place.marked_ms == 0 || looked_ms_ - place.marked_ms >= settings.delete_retention_ms);
  return due || has_mark ? std::optional(plan) : std::nullopt;
}

}  // namespace cairn::cluster
