// The parts of ShareGroup that involve the partitions' logs: start offsets, retention and dead
// letters.
#include <algorithm>
#include <utility>

#include "base/escaped_name.h"
#include "base/strings.h"
#include "cluster/node/node.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/group_client.h"
#include "groups/share/letter_author.h"
#include "groups/share/share_group.h"

namespace cairn::groups {
namespace {

constexpr int64_t kStartRetryNs = 500 * kNsPerMs;
// How often a group checks what retention has removed. Workers notice it sooner.
constexpr int64_t kLogStartCheckMs = 10'000;
constexpr int64_t kLetterRetryNs = 1'000 * kNsPerMs;
constexpr int64_t kLettersAtATime = 1'000;
// How often jobs that were too large for a letter are read again, because compaction may remove
// them.
constexpr int64_t kUncopiedRetryMs = 600'000;

using FoundStarts = absl::StatusOr<std::vector<FoundOffset>>;

QueueHeader QueueHeaderOf(const cluster::Topic& topic, int32_t partition) {
  return {.id = {topic.name, topic.id, partition},
          .topic_number = static_cast<int64_t>(topic.number.value())};
}

// False for a topic that this node does not know yet.
bool WasDeleted(const cluster::Metadata& metadata, const QueueHeader& header) {
  const cluster::Topic* const topic = metadata.FindTopic(header.id.topic);
  return (topic == nullptr || topic->id != header.id.topic_id) &&
         std::cmp_less(header.topic_number, metadata.next_topic.value());
}

LetterRules LetterRulesOf(const cluster::Node& node, const cluster::GroupSettings& settings) {
  const auto view = node.metadata();
  const cluster::Topic* const topic =
      view->metadata.FindTopic(TextOf(settings, cluster::kDeadLetterTopic));
  if (topic == nullptr) return {};
  const log::BatchLimits limits = JobLimitsOf(*topic);
  return {.copies = TextOf(settings, cluster::kDeadLetterCopies) == "true",
          .max_record_bytes = limits.max_record_bytes,
          .max_batch_bytes = limits.max_batch_bytes};
}

}  // namespace

// ---- start offsets ----

std::vector<QueueHeader> ShareGroup::MissingPartitions(const std::string& name) const {
  std::vector<QueueHeader> missing;
  const auto view = node().metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(name);
  for (QueueKey key(name, 0); topic != nullptr && key.second < std::ssize(topic->partitions);
       ++key.second) {
    const auto known = queue_.partitions().find(key);
    const QueueHeader* const header =
        known == queue_.partitions().end() ? nullptr : &known->second.header;
    const bool is_of_deleted_topic = header != nullptr && header->id.topic_id != topic->id &&
                                     WasDeleted(view->metadata, *header);
    const bool is_missing = header == nullptr || header->holds_letters || is_of_deleted_topic;
    if (is_missing) missing.push_back(QueueHeaderOf(*topic, key.second));
  }
  return missing;
}

std::optional<size_t> ShareGroup::GrowthBy(const std::vector<QueueHeader>& added) const {
  size_t count = queue_.partitions().size();
  size_t bytes = 0;
  for (const QueueHeader& header : added) {
    if (queue_.partitions().contains(QueueKeyOf(header.id))) continue;
    ++count;
    bytes += kSharePartitionBytes + id_.size() + header.id.topic.size();
  }

  const bool is_within_limits = count <= kMaxSharePartitions && bytes <= queue_.spare_bytes();
  if (!is_within_limits || !dependencies_.has_room(bytes, base::Claim::kNew)) return std::nullopt;
  return bytes;
}

ErrorCode ShareGroup::StartTopic(const std::string& name, DefaultStart default_start) {
  if (starting_topics_.contains(name) || !MayChange()) return ErrorCode::kOffsetNotAvailable;

  // A queue on `__groups` would feed itself.
  if (!dependencies_.topics.Find(name) || broker::IsInternalName(name) ||
      !cluster::CheckQueueReads(settings_, name).ok()) {
    return ErrorCode::kUnknownTopicOrPartition;
  }

  const std::vector<QueueHeader> missing = MissingPartitions(name);
  if (missing.empty()) return ErrorCode::kNone;
  if (!GrowthBy(missing)) return ErrorCode::kGroupFull;

  starting_topics_.insert(name);
  // The client may have changed the settings through another node a moment ago.
  dependencies_.coordinators.EnableShareGroups(
      scope_.Bind([this, name, default_start](const absl::Status& status) {
        if (!status.ok()) return RetryStartLater(name);
        FindStartOffsets(name, default_start);
      }));
  return ErrorCode::kOffsetNotAvailable;
}

void ShareGroup::StartOwnTopics() {
  if (started_version_ == settings_version_) return;
  started_version_ = settings_version_;

  std::set<std::string> names(declared_.begin(), declared_.end());
  for (const auto& [key, partition] : queue_.partitions()) {
    if (!partition.header.holds_letters) names.insert(key.first);
  }

  const auto view = node().metadata();
  for (const std::string& name : names) {
    const cluster::Topic* const topic = view->metadata.FindTopic(name);
    // A mirror's start offsets follow those of the source.
    if (topic == nullptr || topic->settings.mirror.is_read_only()) continue;
    const ErrorCode error = StartTopic(name, DefaultStart::kEarliest);
    if (error != ErrorCode::kNone && error != ErrorCode::kUnknownTopicOrPartition) {
      started_version_ = -1;
    }
  }
}

void ShareGroup::RetryStartLater(const std::string& name) {
  scope_.After(kStartRetryNs, [this, name] { starting_topics_.erase(name); });
}

void ShareGroup::FindStartOffsets(const std::string& name, DefaultStart default_start) {
  Refresh();
  std::string reset = TextOf(settings_, cluster::kShareOffsetReset);
  const bool is_newer_than_group = HasTopic(name) || awaited_topics_.contains(name);
  const bool defaults_to_earliest =
      default_start == DefaultStart::kEarliest && !IsSet(settings_, cluster::kShareOffsetReset);
  if (is_newer_than_group || defaults_to_earliest) reset = "earliest";
  const std::optional<int64_t> back_ms = cluster::ResetDurationMs(reset);

  const std::vector<QueueHeader> missing = MissingPartitions(name);
  std::vector<FindOffsetsCall::Place> places;
  places.reserve(missing.size());
  for (const QueueHeader& header : missing) places.push_back({name, header.id.partition});

  const auto start = [this, name, missing, reset](const FoundStarts& found) {
    const std::optional<size_t> growth = GrowthBy(missing);
    const auto topic = dependencies_.topics.Find(name);
    if (!found.ok() || !growth || !topic) return RetryStartLater(name);

    Refresh();
    for (size_t i = 0; i < missing.size(); ++i) {
      const base::Uuid& wanted = missing[i].id.topic_id;
      const ShareQueue::Partition* const known = queue_.Find(missing[i].id);
      const bool is_same_topic =
          wanted == topic->id && wanted == (*found)[i].topic_id.value_or(wanted);
      const bool has_started = known != nullptr && !known->header.holds_letters;
      if (!is_same_topic || has_started) continue;
      queue_.Reset(missing[i], reset == "earliest" ? (*found)[i].log_start : (*found)[i].offset);
    }
    Store({}, *growth);
    starting_topics_.erase(name);
  };
  GroupClient(node(), dependencies_.coordinators, dependencies_.executor)
      .FindOffsets(places, back_ms ? std::max<int64_t>(conditions_.wall_ms - *back_ms, 0) : -1,
                   scope_.Bind(start));
}

void ShareGroup::Reset(std::vector<CommittedOffset> offsets, Done done, Workers workers) {
  Refresh();

  std::vector<FindOffsetsCall::Place> places;
  bool has_letters = false;
  for (CommittedOffset& offset : offsets) {
    if (!conditions_.is_managed) offset.finished.reset();
    if (offset.finished && !offset.finished->empty()) {
      places.push_back({offset.topic, offset.partition});
    }
    if (offset.topic == TextOf(settings_, cluster::kDeadLetterTopic)) has_letters = true;
  }

  const bool needs_managed_level = conditions_.is_managed && (has_letters || !places.empty());
  if (needs_managed_level && !CommitsManagedLevel()) return done(ErrorCode::kCoordinatorLoading);
  if (places.empty()) return ResetNow(std::move(offsets), std::move(done), workers);

  // Offsets beyond the end of this copy will belong to other jobs.
  auto clip = [this, workers, stopped = scope_.stop_flag(), all = std::move(offsets),
               then = std::move(done)](const FoundStarts& found) mutable {
    if (*stopped || !found.ok()) return then(ErrorCode::kCoordinatorLoading);
    auto log = found->begin();
    for (CommittedOffset& offset : all) {
      if (!offset.finished || offset.finished->empty()) continue;
      const auto spans = base::ParseSpans(*offset.finished);
      if (!spans) return then(ErrorCode::kInvalidRequest);
      offset.finished.emplace(SpansText(SpansWithin(*spans, {offset.offset, log->end})));
      ++log;
    }
    ResetNow(std::move(all), std::move(then), workers);
  };
  GroupClient(node(), dependencies_.coordinators, dependencies_.executor)
      .FindOffsets(places, -1, env::On(dependencies_.executor, std::move(clip)));
}

void ShareGroup::ResetNow(std::vector<CommittedOffset> offsets, Done done, Workers workers) {
  Refresh();
  if (!MayChange()) return done(ErrorCode::kCoordinatorLoading);

  // The mirror marks a start offset as copied without moving it. Deliveries from before an adoption
  // are dropped even then, because their results may be lost.
  const auto only_marks = [this](const CommittedOffset& offset) {
    const auto* const known = queue_.Find({offset.topic, offset.topic_id, offset.partition});
    return known != nullptr && !offset.finished && offset.origin && offset.replaces &&
           *offset.replaces == offset.offset &&
           known->header.origin.mirror_epoch == offset.origin->mirror_epoch;
  };
  const auto disturbs_no_worker = [&](const CommittedOffset& offset) {
    return only_marks(offset) || dependencies_.topics.IsHeld(offset.topic);
  };
  // The locks of an adopted queue may belong to workers that have died with their site.
  const auto is_inherited = [this](const CommittedOffset& offset) {
    const auto* const known = queue_.Find({offset.topic, offset.topic_id, offset.partition});
    return known != nullptr && offset.origin &&
           known->header.origin.mirror_epoch < offset.origin->mirror_epoch;
  };
  const bool takes_over = members_.all().empty() && std::ranges::any_of(offsets, is_inherited);
  const bool is_guarded = workers == Workers::kForbidden && has_members() && !takes_over;
  if (is_guarded && (offsets.empty() || !std::ranges::all_of(offsets, disturbs_no_worker))) {
    return done(ErrorCode::kNonEmptyGroup);
  }

  std::erase_if(offsets, [this](const CommittedOffset& offset) {
    const auto* const known = queue_.Find({offset.topic, offset.topic_id, offset.partition});
    return offset.replaces && *offset.replaces != (known == nullptr ? -1 : known->state.start());
  });

  const auto view = node().metadata();
  std::vector<QueueHeader> headers;
  for (const CommittedOffset& offset : offsets) {
    const cluster::Topic* const topic = view->metadata.FindTopic(offset.topic);
    // The caller's node has other metadata for a moment.
    if (topic == nullptr || topic->id != offset.topic_id) {
      return done(ErrorCode::kCoordinatorLoading);
    }

    QueueHeader& header = headers.emplace_back(QueueHeaderOf(*topic, offset.partition));
    header.origin =
        offset.origin.value_or(OffsetOrigin{dependencies_.topics.MirrorEpochOf(offset.topic)});
    const bool is_letter_topic =
        offset.topic == TextOf(settings_, cluster::kDeadLetterTopic) && !HasTopic(offset.topic);
    if (conditions_.is_managed && is_letter_topic) header.holds_letters.emplace(true);
  }

  const std::optional<size_t> growth = GrowthBy(headers);
  if (!growth) return done(ErrorCode::kTooManyOffsets);
  MakeScheduleRoom(kMaxScheduleBytes / kScheduledJobBytes);

  for (size_t i = 0; i < offsets.size(); ++i) {
    if (only_marks(offsets[i])) {
      queue_.SetOrigin(headers[i].id, headers[i].origin);
    } else {
      queue_.Reset(headers[i], offsets[i].offset);
    }
  }

  for (size_t i = 0; i < offsets.size(); ++i) {
    // The finished jobs that find no room are delivered again.
    const auto spans = base::ParseSpans(offsets[i].finished.value_or(""));
    if (spans && !spans->empty()) queue_.Finish(headers[i].id, *spans);
  }
  Store({}, *growth);
  AfterWrites(std::move(done));
}

void ShareGroup::RemoveTopics(const std::set<std::string>& topics, Done done) {
  Refresh();
  if (has_members()) return done(ErrorCode::kNonEmptyGroup);
  if (!MayChange()) return done(ErrorCode::kCoordinatorLoading);

  GoneRecord gone{.group = id_};
  for (const auto& [key, partition] : queue_.partitions()) {
    if (topics.contains(key.first)) gone.offsets.push_back({key.first, key.second});
  }
  for (const GoneRecord::Offset& gone_offset : gone.offsets) {
    queue_.Remove({gone_offset.topic, gone_offset.partition});
  }
  ++incarnation_;
  // Without offsets, the record would delete the group.
  if (!gone.offsets.empty()) Store({Encode(gone)});
  AfterWrites(std::move(done));
}

// ---- retention ----

void ShareGroup::FollowLogStarts() {
  if (conditions_.now_ms < next_trim_ms_) return;
  next_trim_ms_ = conditions_.now_ms + kLogStartCheckMs;

  const auto view = node().metadata();
  std::map<std::string, std::vector<SharePartition>> by_topic;
  for (const auto& [key, partition] : queue_.partitions()) {
    const QueueHeader& header = partition.header;
    // The partition stays, so that a topic with the same name starts at its beginning.
    if (partition.state.start() < partition.state.next() && WasDeleted(view->metadata, header)) {
      queue_.Reset(header, partition.state.next());
    }

    const cluster::Topic* const topic = view->metadata.FindTopic(key.first);
    const bool exists = topic != nullptr && topic->id == header.id.topic_id;
    // A mirror's start offsets follow those of the source.
    if (exists && !topic->settings.mirror.is_read_only()) by_topic[key.first].push_back(header.id);
  }
  for (auto& [name, partitions] : by_topic) TrimTopic(std::move(partitions));
}

void ShareGroup::TrimTopic(std::vector<SharePartition> partitions) {
  std::vector<FindOffsetsCall::Place> places;
  places.reserve(partitions.size());
  for (const SharePartition& partition : partitions) {
    places.push_back({partition.topic, partition.partition});
  }

  const auto trim = [this, asked = std::move(partitions)](const FoundStarts& found) {
    if (!found.ok()) return;  // The next check asks again.
    Refresh();
    for (size_t i = 0; i < asked.size(); ++i) {
      // A leader whose metadata is behind answers for an earlier topic of this name.
      const FoundOffset& log = (*found)[i];
      if (!log.topic_id || *log.topic_id != asked[i].topic_id) continue;
      queue_.Trim(asked[i], log.log_start);
      // The letter of a removed job is small.
      if (const auto held = uncopied_.find(QueueKeyOf(asked[i])); held != uncopied_.end()) {
        held->second.erase(held->second.begin(), held->second.lower_bound(log.log_start));
      }
    }
    Store();
  };
  GroupClient(node(), dependencies_.coordinators, dependencies_.executor)
      .FindOffsets(places, -1, scope_.Bind(trim));
}

// ---- dead letters ----

void ShareGroup::SendDeadLetters() {
  // Jobs that wait for their owner's settings are no failure of the cluster's duty.
  if (queue_.failed() == 0 || !HasLetterSettings()) return SetDeadLetterError("");
  if (sends_letters_ || !MayChange()) return;

  const auto has_failed = [this](const auto& entry) {
    const auto held = uncopied_.find(entry.first);
    return entry.second.state.count(JobState::kFailed) >
           (held == uncopied_.end() ? 0 : std::ssize(held->second));
  };
  const auto& all = queue_.partitions();
  auto next = std::find_if(all.upper_bound(last_letters_), all.end(), has_failed);
  if (next == all.end()) next = std::ranges::find_if(all, has_failed);
  if (next == all.end()) return SetDeadLetterError(UncopiedError());

  last_letters_ = next->first;
  sends_letters_ = true;
  letters_duty_.MarkDue();
  if (uncopied_.empty()) {
    uncopied_under_ = LetterRulesOf(node(), settings_);
    uncopied_until_ms_ = conditions_.now_ms + kUncopiedRetryMs;
  }

  const DeadLetters letters{.group = id_,
                            .source = next->second.header.id,
                            .failed = NextLetters(next->first),
                            .topic = TextOf(settings_, cluster::kDeadLetterTopic),
                            .copies = TextOf(settings_, cluster::kDeadLetterCopies) == "true"};
  // Only a committed failure gets a letter. After an error, the next coordinator sends it.
  AfterWrites(scope_.Guard([this, letters, allowed = CheckLetters(letters)](ErrorCode error) {
    if (error != ErrorCode::kNone) return;
    auto then = scope_.Bind([this, letters](const absl::StatusOr<WrittenLetters>& written) {
      OnDeadLetters(letters, written);
    });
    if (!allowed.ok()) return then(allowed);
    WriteDeadLetters(node(), dependencies_.reader, letters, std::move(then));
  }));
}

std::vector<JobRange> ShareGroup::NextLetters(const QueueKey& key) const {
  const DeliveryState& state = queue_.partitions().at(key).state;
  const auto held = uncopied_.find(key);
  if (held == uncopied_.end()) return state.Failed(kLettersAtATime);

  std::vector<JobRange> next;
  for (JobRange range : state.Failed(kLettersAtATime + std::ssize(held->second))) {
    for (const int64_t end = range.end; range.first < end; ++range.first) {
      range.end = range.first + 1;
      if (!held->second.contains(range.first)) next.push_back(range);
    }
  }
  return next;
}

void ShareGroup::ReviewUncopied() {
  if (uncopied_.empty()) return;
  const bool is_retry_due = conditions_.now_ms >= uncopied_until_ms_;
  if (is_retry_due || LetterRulesOf(node(), settings_) != uncopied_under_) return uncopied_.clear();

  for (auto& [key, offsets] : uncopied_) {
    base::OffsetSpans failed;
    if (const auto known = queue_.partitions().find(key); known != queue_.partitions().end()) {
      for (const JobRange& range : known->second.state.Failed(INT64_MAX)) {
        base::AppendSpan({range.first, range.end}, failed);
      }
    }
    std::erase_if(offsets, [&failed](int64_t offset) {
      return !base::Covers(failed, OffsetSpan{offset, offset + 1});
    });
  }
  std::erase_if(uncopied_, [](const auto& entry) { return entry.second.empty(); });
}

std::string ShareGroup::UncopiedError() const {
  size_t jobs = 0;
  std::string first;
  for (const auto& [key, offsets] : uncopied_) {
    if (jobs == 0 && !offsets.empty()) {
      first = base::StrCat(key.first, "/", key.second, " offset ", *offsets.begin());
    }
    jobs += offsets.size();
  }
  if (jobs == 0) return "";
  return base::StrCat("cannot copy ", jobs, jobs == 1 ? " failed job" : " failed jobs", " to ",
                      TextOf(settings_, cluster::kDeadLetterTopic), ", beginning with ", first,
                      ": ", uncopied_cause_);
}

absl::Status ShareGroup::CheckLetters(const DeadLetters& letters) const {
  if (HasTopic(letters.topic) && IsDeclared(letters.topic)) {
    return absl::FailedPreconditionError(
        "the group reads it; declare its topics with `cairn queue set --topics`");
  }
  const auto& options = dependencies_.coordinators.options();
  if (!options.may_read) return absl::OkStatus();
  return CheckLetterAuthors(settings_, letters.source.topic, options.may_read, options.may_write);
}

void ShareGroup::SetDeadLetterError(std::string error) {
  dead_letter_error_ = std::move(error);
  letters_duty_.Report(dead_letter_error_.empty()
                           ? absl::OkStatus()
                           : absl::FailedPreconditionError(dead_letter_error_));
}

void ShareGroup::OnDeadLetters(const DeadLetters& letters,
                               const absl::StatusOr<WrittenLetters>& written) {
  if (!written.ok()) {
    SetDeadLetterError(base::StrCat("cannot write dead letters to ", letters.topic, ": ",
                                    written.status().message()));
    scope_.After(kLetterRetryNs, [this] { sends_letters_ = false; });
    return;
  }

  Refresh();
  const int64_t end = written->end;
  if (!written->oversize.ok()) {
    uncopied_[QueueKeyOf(letters.source)].insert(end);
    uncopied_cause_ = std::string(written->oversize.message());
  }
  for (const JobRange& range : letters.failed) {
    if (range.first >= end) break;
    queue_.FinishFailed(letters.source, {range.first, std::min(range.end, end)});
  }
  SetDeadLetterError(UncopiedError());
  sends_letters_ = false;
  Store();
}

}  // namespace cairn::groups
