#include "cairn/group_consumer.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/error_info.h"
#include "base/escaped_name.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/admin.h"
#include "cairn/v1/transactions.pb.h"
#include "client/callback.h"
#include "client/group_positions.h"
#include "client/log.h"
#include "client/membership.h"
#include "client/partition_reader.h"
#include "client/timeouts.h"
#include "client/topic_ranges.h"
#include "client/wakeup.h"

namespace cairn {
namespace {

using client::kTurn;
using client::PartitionKey;
using client::PartitionReader;
using std::chrono::milliseconds;
using Clock = std::chrono::steady_clock;

// Of Close, for the group to hear of it; and of a commit after Cancel.
constexpr milliseconds kLeaveTimeout(5'000);
// A new assignment waits this long for leaders, which covers an election.
constexpr milliseconds kLeaderPatience(3'000);
// How often a partition is tried that could not be opened.
constexpr milliseconds kOpenInterval(1'000);
// How often Next looks whether the group has stored the starting offsets.
constexpr milliseconds kStartsInterval(5);

// Whether an OUT_OF_RANGE error is about an offset that was deleted.
bool IsBeforeLog(const absl::Status& error) {
  base::ErrorInfo info = base::GetErrorInfo(error).value_or(base::ErrorInfo());
  uint64_t offset = 0;
  uint64_t log_start = 0;
  return absl::SimpleAtoi(info.metadata["offset"], &offset) &&
         absl::SimpleAtoi(info.metadata["log_start"], &log_start) && offset < log_start;
}

}  // namespace

class GroupConsumer::Impl final : public client::GroupPositions {
 public:
  // `topics` are those of `options`, as they are now.
  Impl(std::shared_ptr<Client> client, GroupConsumerOptions options, std::vector<TopicInfo> topics)
      : client_(std::move(client)),
        options_(std::move(options)),
        first_topics_(std::move(topics)),
        next_commit_(client::DeadlineAfter(options_.auto_commit_ms)),
        membership_(client_, options_, [this] { wakeup_.Signal(); }) {}

  Result Next(GroupRecord& record, int64_t timeout_ms) {
    Done();
    if (std::exchange(promised_, false)) {
      ++turn_;
      return ReadFrom(*current_, record) ? Result::kRecord : Result::kTimeout;
    }
    const auto deadline = client::DeadlineAfter(timeout_ms);
    while (status_.ok()) {
      const uint64_t signals = wakeup_.signals();
      if (cancelled_) {
        status_ = client::ConsumerCancelled();
        break;
      }
      if (membership_.has_news()) HearNews();
      if (CommitIsDue()) CommitDone();
      if (next_open_ && Clock::now() >= *next_open_) status_.Update(OpenDelayed());
      if (!status_.ok()) break;
      commits_starts_ = commits_starts_ && membership_.PollCommit();
      if (!commits_starts_ && ReadAny(record)) return Result::kRecord;
      if (!status_.ok()) break;
      if (!commits_starts_ && IsAtEnd()) {
        if (options_.auto_commit_ms > 0) CommitDone();
        return Result::kEnd;
      }
      if (Clock::now() >= deadline) return Result::kTimeout;
      wakeup_.Await(signals, std::min(deadline, NextLook()));
    }
    return Result::kError;
  }

  bool ready() {
    promised_ = status_.ok() && !cancelled_ && current_ != nullptr && turn_ < kTurn &&
                !membership_.has_news() && !CommitIsDue() && !commits_starts_ &&
                current_->reader != nullptr && current_->reader->ready();
    return promised_;
  }

  void Done() {
    if (last_ != nullptr) std::exchange(last_, nullptr)->done = last_offset_ + 1;
  }

  absl::Status Commit() {
    CommitDone();
    const milliseconds timeout(client_->options().timeout_ms);
    return membership_.AwaitCommit(cancelled_ ? std::min(timeout, kLeaveTimeout) : timeout);
  }

  absl::Status Close() {
    absl::Status committed;
    if (options_.auto_commit_ms > 0) committed = Commit();
    readings_.clear();
    current_ = nullptr;
    last_ = nullptr;
    promised_ = false;
    membership_.Leave(kLeaveTimeout);
    return committed;
  }

  const absl::Status& status() const { return status_; }

  // It stays a member, so that Commit and Close can store what is done.
  void Cancel() {
    cancelled_ = true;
    membership_.InterruptWait();
    wakeup_.Signal();
  }

  absl::Status AddTo(v1::WriteOffsetsRequest& request) override {
    if (options_.auto_commit_ms > 0) {
      return absl::InvalidArgumentError(
          "a consumer whose offsets are committed in transactions needs auto_commit_ms = 0");
    }
    Done();
    for (const auto& [key, reading] : readings_) {
      if (!reading.owned || !reading.done || reading.done == reading.stored) continue;
      v1::GroupOffset& offset = *request.add_offsets();
      offset.set_topic(key.first);
      offset.set_partition(key.second);
      offset.set_offset(*reading.done);
      offset.set_topic_id(reading.topic_id);
    }
    const auto identity = membership_.Identity();
    if (lost_reads_ || (!identity && !request.offsets().empty())) {
      return base::MakeError(absl::StatusCode::kFailedPrecondition,
                             "the group has reassigned the partitions during the transaction",
                             base::reason::kStaleMember);
    }
    request.set_group(base::IsUtf8(options_.group) ? options_.group
                                                   : base::EscapeName(options_.group));
    request.set_instance(options_.instance);
    if (!identity) return absl::OkStatus();
    request.set_member(identity->first);
    request.set_generation(identity->second);
    return absl::OkStatus();
  }

  void OnCommitted(const v1::WriteOffsetsRequest& request) override {
    for (const v1::GroupOffset& offset : request.offsets()) {
      const auto found = readings_.find({offset.topic(), offset.partition()});
      if (found != readings_.end()) found->second.stored = offset.offset();
    }
  }

  absl::Status Rewind() override {
    Done();
    current_ = nullptr;
    promised_ = lost_reads_ = false;
    std::erase_if(readings_, [](const auto& one) { return !one.second.owned; });
    for (auto& [key, reading] : readings_) {
      if (!reading.has_uncommitted()) continue;
      const std::optional<uint64_t> stored = reading.stored;
      const client::GroupPlace place{.offset = stored ? stored : reading.begun,
                                     .topic_id = reading.topic_id};
      // Going on from here would skip records.
      status_.Update(Reopen(reading, place, options_.start));
      reading.stored = stored;
    }
    return status_;
  }

 private:
  struct RangesByTopic {
    std::map<std::string, client::TopicRanges> topics = {};
    std::chrono::system_clock::time_point waits_until =
        std::chrono::system_clock::now() + kLeaderPatience;
  };

  // A partition that is, or was, this consumer's.
  struct Reading {
    const PartitionKey* key = nullptr;        // in readings_
    std::unique_ptr<PartitionReader> reader;  // null while the partition's end is unknown
    StartAt start;                            // where it begins without `done`
    std::optional<uint64_t> done;             // what lies before it; nullopt: nothing was read
    std::optional<uint64_t> stored;           // as far as the group was told
    bool owned = false;                       // else it waits for being assigned again
    bool at_end = false;
    bool from_start = false;  // it began where the application says
    std::string topic_id;
    std::optional<uint64_t> begun;  // `done` when it was opened

    bool has_uncommitted() const { return done != (stored ? stored : begun); }
  };

  // ---- what the group says ----

  void HearNews() {
    const client::Membership::News news = membership_.Take();
    if (news.lost) Park();
    if (news.revoked) {
      if (options_.auto_commit_ms > 0) CommitDone();
      Park();
      membership_.LetGo();
    }
    if (news.assigned) {
      if (absl::Status taken = TakeAssigned(*news.assigned, news.resumed); !taken.ok())
        status_ = std::move(taken);
    }
    if (const auto end = membership_.end()) {
      status_ = end->ok() ? absl::CancelledError("the consumer has left its group") : *end;
    }
  }

  // What was read ahead is kept: most partitions come back.
  void Park() {
    for (auto& [key, reading] : readings_) {
      lost_reads_ = lost_reads_ || (reading.owned && reading.has_uncommitted());
      reading.owned = false;
    }
    is_assigned_ = false;
    current_ = nullptr;
    last_ = nullptr;
  }

  absl::Status TakeAssigned(const client::GroupPlaces& assigned, bool resumed) {
    if (assigned.size() > client::kMaxReaders) {
      return absl::ResourceExhaustedError(
          base::StrCat("the group assigned ", assigned.size(),
                       " partitions to this consumer, which can read at most ", client::kMaxReaders,
                       ". Start more members"));
    }
    current_ = nullptr;
    last_ = nullptr;
    std::erase_if(readings_, [&](const auto& one) { return !assigned.contains(one.first); });
    RangesByTopic ranges;
    for (const auto& [key, place] : assigned) {
      Reading& reading = readings_[key];
      // Nodes of the last release do not say it.
      const bool same_topic =
          reading.topic_id.empty() || place.topic_id.empty() || reading.topic_id == place.topic_id;
      const bool created_again = reading.reader != nullptr && !same_topic;
      // Where it stands may be ahead of the group, when only the connection was lost.
      const bool goes_on =
          reading.reader != nullptr && same_topic && (resumed || reading.done == place.offset);
      if (!goes_on) {
        const StartAt start = created_again ? StartAt::Earliest() : StartIn(key, place);
        CAIRN_ASSIGN_OR_RETURN(reading,
                               Open(key, OwnPlace(key, place), start, assigned.size(), ranges));
      }
      reading.key = &readings_.find(key)->first;
      reading.owned = true;
    }
    is_assigned_ = true;
    CommitStarts();
    return absl::OkStatus();
  }

  // The group stores where "latest" was, so that the next owner skips nothing. Reading waits for
  // that, because the commit must not overtake that of a transaction.
  void CommitStarts() {
    client::GroupPlaces places;
    for (auto& [key, reading] : readings_) {
      if (!reading.owned || reading.stored || !reading.begun) continue;
      places[key] = {.offset = reading.begun, .topic_id = reading.topic_id};
      reading.stored = reading.begun;
    }
    if (places.empty()) return;

    membership_.Commit(places);
    commits_starts_ = true;
  }

  absl::Status OpenDelayed() {
    next_open_.reset();
    RangesByTopic ranges{.waits_until = std::chrono::system_clock::now()};
    for (auto& [key, reading] : readings_) {
      if (!reading.owned || reading.reader != nullptr) continue;
      const client::GroupPlace place{.offset = reading.done, .topic_id = reading.topic_id};
      CAIRN_RETURN_IF_ERROR(Reopen(reading, place, reading.start, ranges));
    }
    CommitStarts();
    return absl::OkStatus();
  }

  // All records of a partition that is younger than this consumer are new to it.
  StartAt StartIn(const PartitionKey& key, const client::GroupPlace& place) const {
    const auto first = std::ranges::find(first_topics_, key.first, &TopicInfo::name);
    if (options_.start.kind != StartAt::Kind::kLatest || first == first_topics_.end()) {
      return options_.start;
    }
    const bool is_other_topic = !place.topic_id.empty() && place.topic_id != first->id;
    const bool is_younger = is_other_topic || key.second >= first->partition_count;
    return is_younger ? StartAt::Earliest() : options_.start;
  }

  // What the application has stored goes before what the group has.
  client::GroupPlace OwnPlace(const PartitionKey& key, client::GroupPlace place) {
    if (!options_.start_from) return place;
    const auto offset = client::CallBack(
        options_.start_from,
        OwnPartition{.topic = key.first, .topic_id = place.topic_id, .partition = key.second});
    if (offset) place.offset = offset;
    return place;
  }

  absl::StatusOr<Reading> Open(const PartitionKey& key, const client::GroupPlace& place,
                               StartAt start, size_t partitions, RangesByTopic& ranges) {
    const std::optional<uint64_t> committed = place.offset;
    ConsumerOptions options =
        client::WithShareOf(options_.prefetch_bytes, partitions,
                            {.topic = key.first,
                             .partition = key.second,
                             .start = committed ? StartAt::Offset(*committed) : start,
                             .stop_at_end = options_.stop_at_end,
                             .reconnect_timeout_ms = options_.reconnect_timeout_ms,
                             .topic_id = place.topic_id,
                             .isolation = options_.isolation});
    Reading reading;
    reading.start = start;
    reading.done = committed;
    reading.stored = committed;
    reading.begun = committed;
    reading.from_start = !committed || options_.start_from != nullptr;
    reading.topic_id = place.topic_id;

    client::LogRange range;
    if (options.start.kind == StartAt::Kind::kLatest || options_.stop_at_end) {
      client::TopicRanges& of_topic =
          ranges.topics.try_emplace(key.first, client_->impl(), key.first, options.isolation)
              .first->second;
      const bool never_gives_up = options_.reconnect_timeout_ms < 0;
      if (never_gives_up) of_topic.StopWaitingAt(ranges.waits_until);
      const auto found = of_topic.Of(key.second, client::RangeUseFor(options.start));
      if (never_gives_up && !found.ok() && client::IsTransientForStream(found.status())) {
        next_open_ = Clock::now() + kOpenInterval;
        return reading;
      }
      CAIRN_ASSIGN_OR_RETURN(range, found);
    }
    if (options.start.kind == StartAt::Kind::kLatest) {
      options.start = StartAt::Offset(range.high_watermark);
      reading.done = range.high_watermark;
    }
    reading.begun = reading.done;
    reading.reader = std::make_unique<PartitionReader>(
        client_, std::move(options), std::move(range), [this] { wakeup_.Signal(); });
    return reading;
  }

  // ---- reading ----

  bool ReadFrom(Reading& reading, GroupRecord& record) {
    if (reading.reader == nullptr) return false;
    switch (reading.reader->Next(record, 0)) {
      case Result::kRecord:
        record.topic = reading.key->first;
        record.partition = reading.key->second;
        record.topic_id = reading.topic_id;
        last_ = &reading;
        last_offset_ = record.offset;
        return true;
      case Result::kEnd:
        reading.at_end = true;
        return false;
      case Result::kError:
        if (absl::Status recovered = Recover(reading); !recovered.ok())
          status_ = std::move(recovered);
        return false;
      case Result::kTimeout:
        return false;
    }
    return false;
  }

  // Retention may have deleted what the group has not read; or the topic was created again.
  absl::Status Recover(Reading& reading) {
    absl::Status why = reading.reader->status();
    client::GroupPlace place{.offset = {}, .topic_id = reading.topic_id};
    StartAt start = options_.start;
    if (absl::IsNotFound(why) && !place.topic_id.empty()) {
      const auto topic = Admin(client_).DescribeTopic(reading.key->first);
      if (!topic.ok()) return why;
      if (topic->id == place.topic_id) {
        const auto info = base::GetErrorInfo(why);
        if (!info || info->reason != base::reason::kTopicRecreated) return why;
        // A node that still knows the topic before this one.
        place.offset = reading.done;
        return Reopen(reading, place, start);
      }
      if (reading.key->second >= topic->partition_count) {
        // The group shares anew what there is now.
        reading.at_end = true;
        current_ = nullptr;
        return absl::OkStatus();
      }
      place = OwnPlace(*reading.key, {.offset = {}, .topic_id = topic->id});
      start = StartAt::Earliest();  // all of it is new
    } else {
      // Reopening at the same place would fail again.
      const bool is_at_start = reading.from_start && reading.done == reading.begun;
      if (!absl::IsOutOfRange(why) || options_.start_from || is_at_start) return why;
      client::Log(LogLevel::kError,
                  base::StrCat("the group may skip records of topic '", reading.key->first,
                               "', partition ", reading.key->second, ": ", why.message()));
      // The group has read none of the records that retention has left.
      if (IsBeforeLog(why)) start = StartAt::Earliest();
    }
    return Reopen(reading, place, start);
  }

  absl::Status Reopen(Reading& reading, const client::GroupPlace& place, StartAt start) {
    RangesByTopic ranges;
    return Reopen(reading, place, start, ranges);
  }

  absl::Status Reopen(Reading& reading, const client::GroupPlace& place, StartAt start,
                      RangesByTopic& ranges) {
    const PartitionKey* key = reading.key;
    CAIRN_ASSIGN_OR_RETURN(reading, Open(*key, place, start, readings_.size(), ranges));
    reading.key = key;
    reading.owned = true;
    return absl::OkStatus();
  }

  // Goes on with the same partition for a while, and then with the next one that has something.
  bool ReadAny(GroupRecord& record) {
    if (current_ != nullptr && turn_ < kTurn && ReadFrom(*current_, record)) {
      ++turn_;
      return true;
    }
    if (!is_assigned_ || readings_.empty()) return false;
    turn_ = 0;
    auto next = current_ == nullptr ? readings_.begin() : readings_.upper_bound(*current_->key);
    for (size_t i = 0; i < readings_.size() && status_.ok(); ++i, ++next) {
      if (next == readings_.end()) next = readings_.begin();
      Reading& reading = next->second;
      if (reading.at_end || !ReadFrom(reading, record)) continue;
      current_ = &reading;
      return true;
    }
    return false;
  }

  bool IsAtEnd() const {
    return options_.stop_at_end && is_assigned_ &&
           std::all_of(readings_.begin(), readings_.end(),
                       [](const auto& one) { return one.second.at_end; });
  }

  // ---- committing ----

  bool CommitIsDue() const { return options_.auto_commit_ms > 0 && Clock::now() >= next_commit_; }
  Clock::time_point NextLook() const {
    if (commits_starts_) return Clock::now() + kStartsInterval;
    const auto next_commit = options_.auto_commit_ms > 0 ? next_commit_ : Clock::time_point::max();
    return std::min(next_commit, next_open_.value_or(Clock::time_point::max()));
  }

  void CommitDone() {
    next_commit_ = client::DeadlineAfter(options_.auto_commit_ms);
    client::GroupPlaces places;
    for (auto& [key, reading] : readings_) {
      if (!reading.owned || !reading.done || reading.done == reading.stored) continue;
      places[key] = {.offset = reading.done, .topic_id = reading.topic_id};
      reading.stored = reading.done;
    }
    if (!places.empty()) membership_.Commit(places);
  }

  const std::shared_ptr<Client> client_;  // shared with the rest of the program
  const GroupConsumerOptions options_;
  const std::vector<TopicInfo> first_topics_;
  client::Wakeup wakeup_;
  std::atomic<bool> cancelled_ = false;
  absl::Status status_;
  std::map<PartitionKey, Reading> readings_;
  bool is_assigned_ = false;    // readings_ are what the group gave
  Reading* current_ = nullptr;  // in readings_
  int turn_ = 0;                // records of it in a row
  bool promised_ = false;       // the next record comes from current_, and at once
  Reading* last_ = nullptr;     // of the record that Next returned last, unless it is done
  uint64_t last_offset_ = 0;
  bool lost_reads_ = false;  // a rebalance came before records that were read were committed
  bool commits_starts_ = false;
  Clock::time_point next_commit_;
  std::optional<Clock::time_point> next_open_;  // of the readings without a reader
  client::Membership membership_;               // last: its thread signals `wakeup_`
};

namespace {

absl::Status CheckMs(std::string_view name, int64_t value, int64_t least) {
  constexpr int64_t kMost = 1'800'000;
  if (value >= least && value <= kMost) return absl::OkStatus();
  return absl::InvalidArgumentError(
      base::StrCat(name, " is ", value, "; expected ", least, " to ", kMost));
}

}  // namespace

absl::StatusOr<std::unique_ptr<GroupConsumer>> GroupConsumer::Create(std::shared_ptr<Client> client,
                                                                     GroupConsumerOptions options) {
  if (options.group.empty()) return absl::InvalidArgumentError("a group name is required");
  if (options.topics.empty()) return absl::InvalidArgumentError("at least one topic is required");
  if (options.start.kind == StartAt::Kind::kOffset) {
    return absl::InvalidArgumentError(
        "a group must start at the earliest record, the latest record or a time, because offsets "
        "differ between partitions");
  }
  if (options.auto_commit_ms < 0) {
    return absl::InvalidArgumentError(
        base::StrCat("auto_commit_ms is ", options.auto_commit_ms, "; expected 0 or more"));
  }
  CAIRN_RETURN_IF_ERROR(CheckMs("session_ms", options.session_ms, 6'000));
  CAIRN_RETURN_IF_ERROR(CheckMs("rebalance_ms", options.rebalance_ms, 1));
  std::vector<TopicInfo> topics;
  for (const std::string& topic : options.topics) {
    CAIRN_ASSIGN_OR_RETURN(topics.emplace_back(), Admin(client).DescribeTopic(topic));
  }
  return std::unique_ptr<GroupConsumer>(new GroupConsumer(
      std::make_unique<Impl>(std::move(client), std::move(options), std::move(topics))));
}

GroupConsumer::GroupConsumer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
GroupConsumer::~GroupConsumer() = default;

GroupConsumer::Result GroupConsumer::Next(GroupRecord& record, int64_t timeout_ms) {
  return impl_->Next(record, timeout_ms);
}
bool GroupConsumer::ready() { return impl_->ready(); }
void GroupConsumer::Done() { impl_->Done(); }
absl::Status GroupConsumer::Commit() { return impl_->Commit(); }
absl::Status GroupConsumer::Close() { return impl_->Close(); }
const absl::Status& GroupConsumer::status() const { return impl_->status(); }
void GroupConsumer::Cancel() { impl_->Cancel(); }
client::GroupPositions& GroupConsumer::positions() { return *impl_; }

}  // namespace cairn
