#include "broker/producer_states.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/error_info.h"
#include "base/strings.h"

namespace cairn::broker {
namespace {

// A window is cut when it is this much too long, so that not every batch moves the others.
constexpr size_t kWindowSlack = 64;

// Sequences wrap from 2^31-1 to 0.
int32_t Advance(int32_t sequence, uint32_t count) {
  return static_cast<int32_t>((static_cast<uint32_t>(sequence) + count) & 0x7fffffff);
}

// Whether `sequence` was given out before `expected`: less than half the circle behind it.
bool IsBefore(int32_t sequence, int32_t expected) {
  const uint32_t behind =
      (static_cast<uint32_t>(expected) - static_cast<uint32_t>(sequence)) & 0x7fffffff;
  return behind != 0 && behind < 0x40000000;
}

absl::Status OutOfOrder(const log::Batch& batch, int32_t expected) {
  return base::MakeError(
      absl::StatusCode::kFailedPrecondition,
      base::StrCat("producer ", batch.producer_id, " sent sequence ", batch.base_sequence,
                   ", expected ", expected, ": an earlier batch is missing"),
      base::reason::kOutOfOrderSequence,
      {{"expected_sequence", base::StrCat(expected)},
       {"sequence", base::StrCat(batch.base_sequence)}});
}

// Of a producer that is not remembered.
absl::Status CheckUnknown(const log::Batch& batch, std::optional<int16_t> forgotten_epoch) {
  if (!forgotten_epoch) {
    // One before it may be on its way still: it was refused while nobody led, and comes again.
    const bool is_first = batch.base_sequence == 0 || batch.may_begin_anywhere;
    return is_first ? absl::OkStatus() : OutOfOrder(batch, 0);
  }
  if (batch.producer_epoch > *forgotten_epoch) {
    return batch.base_sequence == 0 ? absl::OkStatus() : OutOfOrder(batch, 0);
  }
  return base::MakeError(absl::StatusCode::kFailedPrecondition,
                         base::StrCat("the state of producer ", batch.producer_id,
                                      " has expired after inactivity; earlier batches may or may "
                                      "not be stored; send new batches with epoch ",
                                      *forgotten_epoch + 1, " and sequence 0"),
                         base::reason::kUnknownProducer,
                         {{"forgotten_epoch", base::StrCat(*forgotten_epoch)}});
}

// Whether a forgotten producer is treated as an unknown one. Within a transaction, a retry must
// never be stored twice, and an earlier epoch stays fenced.
bool MayResume(const log::Batch& batch, int16_t forgotten_epoch,
               ProducerStates::Transaction transaction) {
  if (!batch.from_kafka || transaction == ProducerStates::Transaction::kOpen) return false;
  return batch.transaction.role == log::TransactionRole::kNone ||
         batch.producer_epoch == forgotten_epoch;
}

}  // namespace

absl::StatusOr<std::optional<ProducerStates::Stored>> ProducerStates::Check(
    const log::Batch& batch, Transaction transaction) const {
  const auto it = producers_.find(batch.producer_id);
  if (it == producers_.end()) {
    std::optional<int16_t> epoch = forgotten_.EpochOf(batch.producer_id);
    if (epoch && MayResume(batch, *epoch, transaction)) epoch.reset();
    if (absl::Status status = CheckUnknown(batch, epoch); !status.ok()) return status;
    return std::nullopt;
  }
  const std::vector<Appended>& window = it->second.window;
  const Appended& last = window.back();
  if (batch.producer_epoch < last.epoch) {
    return base::MakeError(
        absl::StatusCode::kFailedPrecondition,
        base::StrCat("producer ", batch.producer_id, " is now at epoch ", last.epoch, "; epoch ",
                     batch.producer_epoch, " belongs to an earlier instance"),
        base::reason::kStaleProducerEpoch,
        {{"current_epoch", base::StrCat(last.epoch)},
         {"epoch", base::StrCat(batch.producer_epoch)}});
  }
  const int32_t expected =
      batch.producer_epoch > last.epoch ? 0 : Advance(last.base_sequence, last.record_count);
  if (batch.base_sequence == expected) return std::nullopt;
  if (batch.producer_epoch > last.epoch) return OutOfOrder(batch, expected);
  const auto first = std::find_if(window.begin(), window.end(), [&](const Appended& appended) {
    return appended.epoch == last.epoch;
  });
  const auto same = std::find_if(first, window.end(), [&](const Appended& appended) {
    return appended.base_sequence == batch.base_sequence &&
           appended.record_count == batch.record_count;
  });
  if (same != window.end()) {
    return Stored{same->base_offset, same->base_offset + same->record_count};
  }
  // A shorter window is all that there ever was, unless this replica has forgotten the beginning.
  if (window.size() < kSilentWindow && IsBefore(batch.base_sequence, first->base_sequence) &&
      forgotten_.EpochOf(batch.producer_id) >= last.epoch) {
    return CheckUnknown(batch, last.epoch);
  }
  if (window.size() >= kSilentWindow && IsBefore(batch.base_sequence, first->base_sequence)) {
    return base::MakeError(
        absl::StatusCode::kAlreadyExists,
        base::StrCat("sequence ", batch.base_sequence, " of producer ", batch.producer_id,
                     " is already stored; its offset is no longer known"),
        base::reason::kDuplicateSequence);
  }
  return OutOfOrder(batch, expected);
}

std::optional<ProducerStates::Position> ProducerStates::PositionOf(int64_t producer) const {
  const auto it = producers_.find(producer);
  if (it == producers_.end()) return std::nullopt;
  const Appended& last = it->second.window.back();
  return Position{producer, last.epoch, Advance(last.base_sequence, last.record_count - 1)};
}

std::vector<ProducerStates::Position> ProducerStates::Positions() const {
  std::vector<Position> all;
  all.reserve(producers_.size());
  for (const auto& [id, producer] : producers_) all.push_back(*PositionOf(id));
  std::ranges::sort(all, {}, &Position::producer);
  return all;
}

void ProducerStates::Note(const log::EntryHeader& header) {
  if (header.producer_id == log::kNoProducerId) return;
  producers_[header.producer_id].window.push_back({.base_offset = header.base_offset,
                                                   .base_sequence = header.base_sequence,
                                                   .record_count = header.record_count,
                                                   .epoch = header.producer_epoch});
}

void ProducerStates::Forget(const log::EntryHeader& header) {
  const auto it = producers_.find(header.producer_id);
  if (it == producers_.end()) return;
  Producer& producer = it->second;
  if (producer.window.size() == producer.committed ||
      producer.window.back().base_offset != header.base_offset) {
    return;
  }
  producer.window.pop_back();
  if (producer.window.empty()) producers_.erase(it);
}

void ProducerStates::Commit(const log::EntryHeader& header) {
  time_ms_ = std::max(time_ms_, header.max_timestamp_ms);
  if (header.producer_id != log::kNoProducerId) {
    const auto it = producers_.find(header.producer_id);
    CAIRN_CHECK(it != producers_.end() && it->second.committed < it->second.window.size(),
                "what is committed was noted");
    Producer& producer = it->second;
    MoveToRecent(producer, header.producer_id);
    const auto begin = producer.window.begin();
    const auto end = begin + ++producer.committed;
    // Nobody asks for batches of an epoch that is over.
    const auto current = std::find_if(begin, end, [&](const Appended& appended) {
      return appended.epoch == header.producer_epoch;
    });
    producer.committed -= static_cast<uint32_t>(current - begin);
    producer.window.erase(begin, current);
    if (header.short_window()) KeepLast(producer, kShortWindow);
    if (producer.committed >= kProducerWindow + kWindowSlack) KeepLast(producer, kProducerWindow);
    producer.active_ms = kActiveNow;
    next_expiry_ms_ = INT64_MIN;
  }
  LetGo();
}

// Of what is committed.
void ProducerStates::KeepLast(Producer& producer, size_t batches) {
  if (producer.committed <= batches) return;
  const auto begin = producer.window.begin();
  producer.window.erase(begin, begin + static_cast<std::ptrdiff_t>(producer.committed - batches));
  // Without exceptions, shrink_to_fit does nothing.
  if (producer.window.capacity() > 2 * producer.window.size()) {
    producer.window = std::vector(producer.window);
  }
  producer.committed = static_cast<uint32_t>(batches);
}

void ProducerStates::MoveToRecent(Producer& producer, int64_t producer_id) {
  if (producer.committed == 0) {
    producer.place = recent_.insert(recent_.end(), {.producer_id = producer_id});
  } else {
    recent_.splice(recent_.end(), producer.silent ? silent_ : recent_, producer.place);
  }
  producer.silent = false;
}

void ProducerStates::KeepIds(int64_t first, int64_t end) {
  for (Places* places : {&recent_, &silent_}) {
    places->remove_if([&](const Place& place) {
      if (first <= place.producer_id && place.producer_id < end) return false;
      producers_.erase(place.producer_id);
      return true;
    });
  }
}

int64_t ProducerStates::end_id() const {
  int64_t end = forgotten_.end_id();
  for (const auto& [id, producer] : producers_) end = std::max(end, id + 1);
  return end;
}

void ProducerStates::LetGo() {
  if (recent_.size() > kRecentProducers) {
    const auto place = recent_.begin();
    place->silent_since_ms = time_ms_;
    Producer& producer = producers_.at(place->producer_id);
    producer.silent = true;
    KeepLast(producer, kSilentWindow);
    silent_.splice(silent_.end(), recent_, place);
  }
  // Clients choose the timestamps, so these alone must not end the time for retries.
  const auto has_expired = [this](const Place& place) {
    return place.silent_since_ms < time_ms_ - kSilentProducerMs &&
           producers_.at(place.producer_id).active_ms <= idle_before_ms_;
  };
  while (!silent_.empty() && (silent_.size() > kSilentProducers || has_expired(silent_.front()))) {
    ForgetOldest(silent_);
  }
}

void ProducerStates::ForgetOldest(Places& places) {
  const auto it = producers_.find(places.front().producer_id);
  Producer& producer = it->second;
  forgotten_.Add(it->first, producer.window[producer.committed - 1].epoch);
  places.pop_front();
  // What is not committed yet was accepted while the producer was known.
  producer.window.erase(producer.window.begin(), producer.window.begin() + producer.committed);
  producer.committed = 0;
  producer.silent = false;
  if (producer.window.empty()) producers_.erase(it);
}

void ProducerStates::Expire(int64_t now_ms, Memory memory) {
  idle_before_ms_ = now_ms - kIdleProducerMs;
  const auto is_idle = [now_ms](const Producer& producer, int64_t for_ms) {
    return producer.active_ms <= now_ms - for_ms;
  };
  const size_t before = producers_.size();
  for (Places* places : {&silent_, &recent_}) {
    while (memory == Memory::kShort && !places->empty() &&
           is_idle(producers_.at(places->front().producer_id), kIdleProducerMs)) {
      ForgetOldest(*places);
    }
  }
  if (producers_.size() == before && now_ms < next_expiry_ms_) return;
  if (producers_.size() < producers_.capacity() / 4) producers_.rehash(0);
  // A node of a list or a map, with the overhead of its allocation.
  constexpr size_t kNodeBytes = 64;
  memory_bytes_ = producers_.capacity() * (sizeof(int64_t) + sizeof(Producer)) +
                  (producers_.size() + forgotten_.range_count()) * kNodeBytes;
  next_expiry_ms_ = INT64_MAX;
  for (auto& [id, producer] : producers_) {
    if (producer.active_ms == kActiveNow) producer.active_ms = now_ms;
    if (is_idle(producer, kIdleWindowMs)) KeepLast(producer, kShortWindow);
    if (producer.committed > kShortWindow) {
      next_expiry_ms_ = std::min(next_expiry_ms_, producer.active_ms + kIdleWindowMs);
    }
    memory_bytes_ += producer.window.capacity() * sizeof(Appended);
  }
}

}  // namespace cairn::broker
