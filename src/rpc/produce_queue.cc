#include "rpc/produce_queue.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/debug_check.h"
#include "base/error_info.h"
#include "base/outcome.h"
#include "base/strings.h"

namespace cairn::rpc {
namespace {

// A pause is as long as all since the last success together, within these bounds.
constexpr int64_t kMinPauseNs = 1'000'000;
constexpr int64_t kMaxPauseNs = 100'000'000;
// After an overload, the stream may have one more append under way for this many successes.
constexpr size_t kSuccessesPerStep = 16;

// An error without a reason comes from the way to the leader, which may have got the batch.
bool MayBeStored(const ProduceQueue::Result& result) {
  if (result.ok()) return true;
  if (const auto info = base::GetErrorInfo(result.status())) return base::HasUnknownOutcome(*info);
  return !absl::IsInvalidArgument(result.status());
}

// Only a leader of a release before 0.8 stores a batch after a rejected one.
absl::Status RejectedBeforeStored(const absl::Status& rejection) {
  return base::WithUnknownOutcome(
      absl::UnavailableError(base::StrCat("a request was rejected, but later ones may be stored: ",
                                          base::StdView(rejection.message()))));
}

}  // namespace

bool ProduceQueue::wants_request() const {
  const bool is_failing = is_unsettled_ || failed_sequence_ != UINT64_MAX;
  const bool has_room = slots_.size() < kMaxInFlightRequests && held_bytes_ < kMaxInFlightBytes;
  return !is_failing && has_room && next_append_ == next_sequence();
}

void ProduceQueue::Add(absl::StatusOr<Request> request, Errors errors) {
  const uint64_t sequence = next_sequence();
  Slot& slot = slots_.emplace_back();
  slot.errors = errors;
  if (request.ok()) {
    slot.partition_id = request->partition_id;
    slot.partition_key = request->partition_key;
    slot.bytes = request->input.batch.records.size();
    slot.request = std::make_unique<Request>(*std::move(request));
    held_bytes_ += slot.bytes;
    return;
  }

  slot.state = State::kAnswered;
  slot.result = request.status();
  if (slot.has_failed()) failed_sequence_ = std::min(failed_sequence_, sequence);
  SkipStarted();
}

std::optional<ProduceQueue::Append> ProduceQueue::TakeAppend() {
  if (is_unsettled_ || is_paused_ || under_way_ >= max_under_way_) return std::nullopt;
  if (next_append_ >= std::min(next_sequence(), failed_sequence_)) return std::nullopt;
  Slot& slot = SlotOf(next_append_);
  // A request outside the chain must neither overtake it nor be overtaken.
  if (under_way_ > 0 && slot.errors != errors_under_way_) return std::nullopt;

  Append append{.sequence = next_append_, .partition = slot.request->partition, .input = {}};
  if (slot.errors == Errors::kInBand) {
    append.input = std::move(slot.request->input);
  } else {
    append.input = slot.request->input;  // a copy, because it may be repeated
    slot.number = ++last_number_;
    const uint64_t predecessor = std::exchange(last_under_way_[slot.partition_key], slot.number);
    append.input.batch.chain = {.chain = chain_, .number = slot.number, .predecessor = predecessor};
  }

  slot.state = State::kUnderWay;
  errors_under_way_ = slot.errors;
  ++under_way_;
  SkipStarted();
  return append;
}

void ProduceQueue::SkipStarted() {
  while (next_append_ < next_sequence() && SlotOf(next_append_).state != State::kWaiting) {
    ++next_append_;
  }
}

void ProduceQueue::Answer(uint64_t sequence, Result result) {
  CAIRN_DCHECK(sequence >= first_sequence_ && sequence < next_sequence(),
               "a request keeps its slot until it is answered");
  Slot& slot = SlotOf(sequence);
  CAIRN_DCHECK(slot.state == State::kUnderWay, "an append has one answer");
  slot.state = State::kAnswered;
  slot.result = std::move(result);
  --under_way_;
  if (slot.errors == Errors::kInBand && !slot.result.ok() && MayBeStored(slot.result)) {
    slot.result = base::WithUnknownOutcome(slot.result.status());
  }

  if (slot.result.ok()) NoteSuccess(slot);
  if (slot.has_failed()) {
    is_unsettled_ = true;
  } else {
    Release(slot);
  }
  if (is_unsettled_ && under_way_ == 0) Settle();
}

void ProduceQueue::NoteSuccess(const Slot& slot) {
  const auto last = last_under_way_.find(slot.partition_key);
  if (last != last_under_way_.end() && last->second == slot.number) last_under_way_.erase(last);

  paused_ns_ = 0;
  ++successes_;
  if (successes_ % kSuccessesPerStep == 0 && max_under_way_ < kMaxInFlightRequests) {
    ++max_under_way_;
  }
}

void ProduceQueue::Release(Slot& slot) {
  held_bytes_ -= std::exchange(slot.bytes, 0);
  slot.request.reset();
}

void ProduceQueue::Settle() {
  is_unsettled_ = false;
  last_under_way_.clear();
  const bool may_repeat = paused_ns_ < kMaxOverloadPauseNs;

  std::set<uint64_t> stored_later;  // the keys of partitions that may have a later request
  size_t repeated = 0;
  for (uint64_t sequence = next_sequence(); sequence-- > first_sequence_;) {
    Slot& slot = SlotOf(sequence);
    const bool was_appended = slot.state == State::kAnswered && slot.number != 0;
    if (!was_appended) continue;

    if (MayBeStored(slot.result)) {
      stored_later.insert(slot.partition_key);
      if (!slot.result.ok()) slot.result = base::WithUnknownOutcome(slot.result.status());
    } else if (stored_later.contains(slot.partition_key)) {
      slot.result = RejectedBeforeStored(slot.result.status());
    } else if (may_repeat && slot.request != nullptr &&
               base::HasReason(slot.result.status(), base::reason::kOverloaded)) {
      slot.state = State::kWaiting;
      next_append_ = sequence;
      ++repeated;
      continue;
    }

    Release(slot);
    if (slot.has_failed()) failed_sequence_ = std::min(failed_sequence_, sequence);
  }
  if (repeated == 0 || next_append_ >= failed_sequence_) return;

  max_under_way_ = std::max<size_t>(std::min(max_under_way_, slots_.size()) / 2, 1);
  is_paused_ = true;
  pause_ns_ = std::clamp(paused_ns_, kMinPauseNs, kMaxPauseNs);
  paused_ns_ += *pause_ns_;
}

std::optional<int64_t> ProduceQueue::TakePause() { return std::exchange(pause_ns_, std::nullopt); }

std::optional<ProduceQueue::Result> ProduceQueue::TakeResponse() {
  if (slots_.empty()) return std::nullopt;
  Slot& first = slots_.front();
  if (first.state != State::kAnswered || first.has_failed()) return std::nullopt;

  Result result = std::move(first.result);
  slots_.pop_front();
  ++first_sequence_;
  return result;
}

absl::Status ProduceQueue::failure() const {
  if (first_sequence_ != failed_sequence_) return absl::OkStatus();
  CAIRN_DCHECK(under_way_ == 0, "nothing is appended after a failure");
  return slots_.front().result.status();
}

bool ProduceQueue::MayHaveStored() const {
  return std::ranges::any_of(slots_, [](const Slot& slot) {
    if (slot.state != State::kAnswered) return slot.state == State::kUnderWay;
    return MayBeStored(slot.result);
  });
}

}  // namespace cairn::rpc
