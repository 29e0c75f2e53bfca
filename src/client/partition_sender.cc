#include "client/partition_sender.h"

#include <algorithm>
#include <iterator>
#include <limits>

#include "api/status_codec.h"
#include "base/error_info.h"
#include "base/outcome.h"
#include "base/strings.h"
#include "cairn/error.h"
#include "client/log.h"
#include "log/v1/log.pb.h"

namespace cairn::client {
namespace {

// The largest epoch the store can hold (int16).
constexpr int32_t kMaxEpoch = std::numeric_limits<int16_t>::max();
// How soon to look again when the oldest batch has expired and its stream is being cancelled.
constexpr auto kExpiryRecheck = std::chrono::milliseconds(100);
// How often a stream that works looks whether its broker still leads, and how old the answer may
// be.
constexpr auto kLookEvery = std::chrono::milliseconds(500);
constexpr auto kLeaderAge = std::chrono::seconds(5);

SteadyTime Now() { return std::chrono::steady_clock::now(); }

}  // namespace

PartitionSender::PartitionSender(SenderContext& context, int32_t partition,
                                 std::optional<ProducerIdentity> identity, Layout layout)
    : context_(context),
      partition_(partition),
      over_(context, partition),
      filler_(context, partition, layout.batch_bytes),
      layout_version_(layout.version),
      is_new_partition_(layout.version > 0),
      identity_(identity),
      next_offset_(context.options.expected_offset) {}

absl::StatusOr<bool> PartitionSender::Produce(const Record& record, size_t encoded_bytes,
                                              int64_t timestamp_ms, uint64_t layout_version,
                                              SteadyTime deadline, DeliveryCallback& done) {
  size_t budget = 0;  // taken, for a batch that is not opened yet
  while (true) {
    size_t needed = 0;
    bool pump = false;
    bool added = false;
    {
      base::MutexLock lock(mutex_);
      needed = filler_.BudgetFor(encoded_bytes);
      if (!refusal_.ok()) {
        if (budget > 0) context_.budget.Give(budget);
        return refusal_;
      }
      if (layout_version != layout_version_) [[unlikely]] {
        if (budget > 0) context_.budget.Give(budget);
        return false;
      }
      if (filler_.HasNoRoomFor(encoded_bytes)) {
        SealOpen();
        pump = true;
      }
      if (filler_.open() == nullptr) {
        if (budget == 0 && context_.budget.TryTake(needed)) budget = needed;
        if (budget > 0) {
          budget = 0;
          filler_.Open(encoded_bytes);
        }
      }
      if (filler_.open() != nullptr) {
        added = true;
        if (filler_.Add(record, timestamp_ms, std::move(done))) {
          SealOpen();
          pump = true;
        }
        pump = pump || context_.options.linger_ms == 0;
      }
    }
    if (pump) Pump();
    if (added) {
      if (budget > 0) context_.budget.Give(budget);  // another thread opened the batch meanwhile
      return true;
    }
    const bool waits =
        context_.options.when_full == WhenFull::kBlock && CallbackContext() == nullptr;
    if (waits && context_.budget.Take(needed, deadline)) {
      budget = needed;
    } else if (context_.cancelled) {
      return CancelledByCaller();
    } else {
      return absl::ResourceExhaustedError(base::StrCat(
          "the producer's buffer is full: ", context_.budget.limit_bytes(),
          " bytes are awaiting acknowledgement; produce more slowly or raise buffer_bytes",
          WhyWaiting()));
    }
  }
}

uint64_t PartitionSender::Seal() {
  uint64_t number = 0;
  {
    base::MutexLock lock(mutex_);
    if (filler_.open() != nullptr) SealOpen();
    number = filler_.next_number();
  }
  Pump();
  return number;
}

uint64_t PartitionSender::Hold(Layout layout) {
  const base::MutexLock lock(mutex_);
  if (filler_.open() != nullptr) SealOpen();
  filler_.set_batch_bytes(layout.batch_bytes);
  layout_version_ = layout.version;
  held_from_ = filler_.next_number();
  return filler_.next_number();
}

void PartitionSender::Release() {
  {
    const base::MutexLock lock(mutex_);
    held_from_.reset();
    released_at_ = Now();
  }
  Pump();
}

bool PartitionSender::IsHeld(const PendingBatch& batch) const {
  return held_from_ && batch.number() >= *held_from_;
}

bool PartitionSender::DeliveredBelow(uint64_t number) {
  base::MutexLock lock(mutex_);
  const auto below = [number](const BatchPtr& batch) { return batch->number() < number; };
  return !(filler_.open() != nullptr && filler_.open()->number() < number) &&
         !over_.HoldsBelow(number) && std::ranges::none_of(retry_, below) &&
         std::ranges::none_of(queue_, below);
}

std::string PartitionSender::WhyWaiting() {
  base::MutexLock lock(mutex_);
  return WhyWaitingLocked();
}

std::string PartitionSender::WhyWaitingLocked() const {
  if (last_error_.ok()) return "";
  return base::StrCat("; the last error is: ", base::StdView(last_error_.message()));
}

// While those before it are acknowledged a batch waits for its turn: its time has not begun.
SteadyTime PartitionSender::DeliveryDeadline(const PendingBatch& batch) const {
  if (IsHeld(batch)) return SteadyTime::max();
  return std::max({batch.opened(), acknowledged_at_, released_at_}) +
         std::chrono::milliseconds(context_.options.delivery_timeout_ms);
}

const PendingBatch* PartitionSender::Oldest() const {
  if (!retry_.empty()) return retry_.front().get();
  return queue_.empty() ? filler_.open() : queue_.front().get();
}

SteadyTime PartitionSender::Tick(SteadyTime now) {
  SteadyTime next = SteadyTime::max();
  bool pump = false;
  {
    base::MutexLock lock(mutex_);
    if (filler_.LingersUntil() <= now) {
      SealOpen();
      pump = true;
    } else {
      next = filler_.LingersUntil();
    }
    if (resume_at_ && *resume_at_ <= now) {
      resume_at_.reset();
      pump = true;
    } else if (resume_at_) {
      next = std::min(next, *resume_at_);
    }
    const PendingBatch* const oldest = Oldest();
    if (oldest != nullptr && DeliveryDeadline(*oldest) > now) {
      next = std::min(next, DeliveryDeadline(*oldest));
    } else if (oldest != nullptr && stream_ != nullptr && sent_ > 0) {
      if (stream_state_ != StreamState::kBroken && stream_state_ != StreamState::kOverdue) {
        stream_state_ = StreamState::kOverdue;
        stream_->Cancel();  // OnClosed fails what has expired
      }
      next = std::min(next, now + kExpiryRecheck);
    } else if (oldest != nullptr) {
      if (filler_.open() != nullptr) SealOpen();
      Requeue();
      FailExpired(now);
    }
  }
  if (pump) Pump();
  over_.Deliver();
  return next;
}

void PartitionSender::StopAccepting(const absl::Status& refusal) {
  const base::MutexLock lock(mutex_);
  refusal_.Update(refusal);
}

void PartitionSender::FinishStream() {
  ProduceStream* stream = nullptr;
  {
    base::MutexLock lock(mutex_);
    if (mode_ == Mode::kOpen) mode_ = Mode::kFinishing;
    stream = StreamToFinish();
  }
  if (stream != nullptr) stream->Finish();
}

ProduceStream* PartitionSender::StreamToFinish() {
  const bool may_end = stream_state_ == StreamState::kOpen || stream_state_ == StreamState::kMoving;
  if (mode_ != Mode::kFinishing || !may_end || write_busy_) return nullptr;
  stream_state_ = StreamState::kFinished;
  write_busy_ = true;
  stream_->BeginWrite();
  return stream_;
}

bool PartitionSender::StreamClosed() {
  base::MutexLock lock(mutex_);
  return stream_ == nullptr;
}

void PartitionSender::Abandon(const absl::Status& status, const absl::Status& refusal) {
  {
    base::MutexLock lock(mutex_);
    Close(status, refusal);
  }
  over_.Deliver();
}

void PartitionSender::Close(const absl::Status& status, const absl::Status& refusal) {
  refusal_.Update(refusal);
  mode_ = Mode::kClosed;
  if (filler_.open() != nullptr) SealOpen();
  FailAll(status);
  if (stream_ != nullptr) stream_->Cancel();
}

void PartitionSender::OnWritten(bool ok) {
  ProduceStream* stream = nullptr;
  {
    base::MutexLock lock(mutex_);
    write_busy_ = false;
    writing_.reset();
    if (!ok) BreakStream();
    MoveIfAnswered();
    stream = StreamToFinish();
  }
  if (stream != nullptr) {
    stream->Finish();
  } else {
    Pump();
  }
}

void PartitionSender::OnResponse(const logapi::v1::ProduceResponse& response) {
  {
    base::MutexLock lock(mutex_);
    if (mode_ == Mode::kClosed) return;
    if (sent_ == 0) {  // an answer to nothing: whoever this is, it is not a broker
      stream_->Cancel();
      return;
    }
    if (response.has_error()) {
      Refuse(api::FromErrorMessage(response.error()));
    } else {
      Acknowledge(response.offset());
    }
    EndDrainIfAnswered();
    if (!keeps_stream_ && stream_state_ == StreamState::kOpen) stream_state_ = StreamState::kMoving;
    MoveIfAnswered();
  }
  // First let the next request go, then tell the application: its callbacks may take a while.
  Pump();
  TellNotice();
  over_.Deliver();
}

void PartitionSender::OnBroken() {
  base::MutexLock lock(mutex_);
  BreakStream();
}

// A stream that this side ends breaks, too, and is known for its reason.
void PartitionSender::BreakStream() {
  if (stream_state_ == StreamState::kOpen || stream_state_ == StreamState::kMoving) {
    stream_state_ = StreamState::kBroken;
  }
}

void PartitionSender::OnClosed(absl::Status status) {
  bool moved = false;
  {
    base::MutexLock lock(mutex_);
    const StreamState was = std::exchange(stream_state_, StreamState::kNone);
    moved = was == StreamState::kMoved;  // nothing was lost
    const bool overdue = was == StreamState::kOverdue;
    const bool expected = moved || overdue || mode_ == Mode::kClosed ||
                          (was == StreamState::kFinished && status.ok());
    if (!expected) {
      context_.client->impl().brokers().Failed(stream_address_, context_.options.topic, partition_,
                                               status);
    }
    if (keeps_stream_) context_.ReleaseStream(stream_address_);
    stream_ = nullptr;
    stream_place_ = {};
    write_busy_ = false;
    writing_.reset();
    for (size_t i = 0; i < sent_; ++i) queue_[i]->may_be_stored = true;
    Requeue();
    if (!queue_.empty() && !moved) {
      // What our own cancelling says is no reason for anything.
      if (!overdue) last_error_ = context_.client->impl().Translate(std::move(status));
      if (overdue || IsTransientForStream(last_error_)) {
        FailExpired(Now());
        Pause();
      } else {
        FailAll(last_error_);
      }
    }
  }
  if (moved) Pump();
  TellNotice();
  over_.Deliver();
  context_.NotifySettled();
}

void PartitionSender::Pump() {
  BatchPtr batch;
  ProduceStream* stream = nullptr;
  std::optional<ProducerIdentity> identity;
  {
    base::MutexLock lock(mutex_);
    batch = NextToWrite();
    if (batch == nullptr) return;
    stream = stream_;
    identity = identity_;
  }
  batch->BuildRequest(context_.options.topic, partition_, context_.options.codec, identity);
  stream->Write(batch->request());
}

BatchPtr PartitionSender::NextToWrite() {
  const bool writable = stream_state_ == StreamState::kNone || stream_state_ == StreamState::kOpen;
  if (mode_ != Mode::kOpen || IsDraining() || write_busy_ || resume_at_ || !writable) {
    return nullptr;
  }
  if (sent_ >= static_cast<size_t>(context_.options.max_in_flight)) return nullptr;
  if (sent_ == queue_.size()) {
    if (filler_.open() == nullptr || context_.options.linger_ms > 0 || held_from_) return nullptr;
    SealOpen();
  }
  if (IsHeld(*queue_[sent_])) return nullptr;
  if (ShouldMove()) {
    stream_state_ = StreamState::kMoving;
    MoveIfAnswered();
    return nullptr;
  }
  if (stream_ == nullptr) {
    const Broker broker =
        context_.client->impl().brokers().Leader(context_.options.topic, partition_);
    stream_address_ = broker.address;
    stream_stored_ = false;
    keeps_stream_ = context_.TryKeepStream(stream_address_);
    stream_state_ = StreamState::kOpen;
    stream_place_ = context_.client->impl().brokers().PlaceForStream(broker);
    stream_ = ProduceStream::Start(stream_place_.channel, *this, context_.open_calls);
  }
  BatchPtr batch = queue_[sent_++];
  ++batch->tries;
  batch->refusal = absl::OkStatus();
  if (identity_ && batch->base_sequence < 0) {
    batch->base_sequence = next_sequence_;
    next_sequence_ = static_cast<int32_t>(
        (static_cast<uint32_t>(next_sequence_) + batch->record_count()) & 0x7fffffff);
  }
  if (next_offset_ && !batch->expected_offset) {
    batch->expected_offset = next_offset_;
    *next_offset_ += batch->record_count();
  }
  write_busy_ = true;
  writing_ = batch;
  stream_->BeginWrite();
  return batch;
}

bool PartitionSender::ShouldMove() {
  if (stream_ == nullptr) return false;
  const SteadyTime now = Now();
  if (now - kLookEvery < looked_at_) return false;
  looked_at_ = now;
  Brokers& brokers = context_.client->impl().brokers();
  brokers.RefreshIfOlder(context_.options.topic, kLeaderAge);
  if (const auto leader = brokers.KnownLeader(context_.options.topic, partition_)) {
    return leader->address != stream_address_;
  }
  // Nobody is known to lead: whoever takes requests is right, unless it has just refused one.
  return failures_ > 0 && brokers.Any().address != stream_address_;
}

void PartitionSender::MoveIfAnswered() {
  if (stream_state_ != StreamState::kMoving || sent_ > 0 || write_busy_) return;
  stream_state_ = StreamState::kMoved;
  stream_->Cancel();
}

void PartitionSender::SealOpen() { queue_.push_back(filler_.Seal()); }

void PartitionSender::Acknowledge(uint64_t base_offset) {
  BatchPtr batch = std::move(queue_.front());
  queue_.pop_front();
  --sent_;
  failures_ = 0;
  acknowledged_at_ = Now();
  is_new_partition_ = false;
  last_error_ = absl::OkStatus();
  if (!std::exchange(stream_stored_, true))
    context_.client->impl().brokers().Worked(stream_address_);
  over_.Add(std::move(batch), absl::OkStatus(), base_offset);
}

void PartitionSender::Refuse(const absl::Status& status) {
  BatchPtr batch = std::move(queue_.front());
  queue_.pop_front();
  --sent_;
  const auto info = base::GetErrorInfo(status);
  batch->may_be_stored = batch->may_be_stored || (info && base::HasUnknownOutcome(*info));
  const bool is_early =
      is_new_partition_ && base::HasReason(status, base::reason::kUnknownPartition);
  if (IsTransient(status) || is_early) {
    context_.client->impl().brokers().Refused(stream_address_, context_.options.topic, partition_,
                                              status);
    looked_at_ = SteadyTime::min();
    last_error_ = status;
    batch->refusal = status;
    retry_.push_back(std::move(batch));
    return;
  }
  const std::string reason = info ? info->reason : std::string();
  const bool gap =
      reason == base::reason::kOutOfOrderSequence || reason == base::reason::kUnknownProducer;
  if (identity_ && gap && (IsDraining() || batch->tries == 1)) {
    // Either a batch before it was refused, or the broker has forgotten us. After a batch that was
    // refused permanently, no earlier try of this one can be stored, either.
    if (needs_epoch_ && reason == base::reason::kOutOfOrderSequence) batch->may_be_stored = false;
    if (!IsDraining()) needs_epoch_ = true;
    retry_.push_back(std::move(batch));
    return;
  }
  if (reason == base::reason::kBatchTooLarge || reason == base::reason::kRecordTooLarge) {
    context_.client->impl().brokers().RefreshIfOlder(context_.options.topic, kLookEvery);
  }
  // Refused for good. Those behind it continue a sequence that now has a hole.
  if (identity_ && reason != base::reason::kDuplicateSequence) needs_epoch_ = true;
  Fail(std::move(batch), status);
}

void PartitionSender::Fail(BatchPtr batch, const absl::Status& why) {
  absl::Status failure = batch->FailureFrom(why);
  if (context_.options.stop_at_failure && mode_ != Mode::kClosed) {
    const absl::Status behind = absl::AbortedError(
        base::StrCat("an earlier record failed: ", base::StdView(why.message())));
    // The broker stores nothing after a gap in the sequence, even what is already under way.
    if (OutcomeOf(failure) == Outcome::kNotStored) {
      sent_ = 0;
      for (const BatchPtr& later : queue_) {
        later->may_be_stored = false;
        later->tries = 0;
      }
    }
    over_.Add(std::move(batch), std::move(failure), 0);
    Close(behind, behind);
  } else {
    over_.Add(std::move(batch), std::move(failure), 0);
  }
}

void PartitionSender::EndDrainIfAnswered() {
  if (!IsDraining() || sent_ > 0) return;
  const bool must_wait = !retry_.empty() && !last_error_.ok();
  Requeue();
  if (must_wait) Pause();
}

void PartitionSender::Pause() {
  if (queue_.empty()) return;
  if (failures_ == 0) {
    notice_ = base::StrCat("records for topic '", context_.options.topic, "', partition ",
                           partition_, ", are delayed", WhyWaitingLocked());
  }
  resume_at_ = Now() + BackOff(failures_++);
  context_.WakeTimerBy(*resume_at_);
}

void PartitionSender::TellNotice() {
  std::string notice;
  {
    base::MutexLock lock(mutex_);
    notice.swap(notice_);
  }
  if (!notice.empty()) Log(LogLevel::kError, notice);
}

void PartitionSender::Requeue() {
  queue_.insert(queue_.begin(), std::make_move_iterator(retry_.begin()),
                std::make_move_iterator(retry_.end()));
  retry_.clear();
  sent_ = 0;
  if (needs_epoch_) NewEpoch();
}

void PartitionSender::FailExpired(SteadyTime now) {
  bool hole = false;
  while (!queue_.empty() && DeliveryDeadline(*queue_.front()) <= now) {
    BatchPtr batch = std::move(queue_.front());
    queue_.pop_front();
    hole = hole || batch->base_sequence >= 0;
    // Refused by the broker until now: say why.
    absl::Status why = batch->refusal;
    if (why.ok()) {
      why = absl::DeadlineExceededError(base::StrCat(
          "not acknowledged within ", context_.options.delivery_timeout_ms, " ms; the records ",
          batch->may_be_stored ? "may or may not be stored" : "are not stored",
          WhyWaitingLocked()));
    }
    Fail(std::move(batch), why);
  }
  if (hole) NewEpoch();
}

void PartitionSender::FailAll(const absl::Status& status) {
  for (size_t i = 0; i < sent_; ++i) queue_[i]->may_be_stored = true;
  Requeue();
  for (BatchPtr& batch : queue_) {
    absl::Status failure = batch->FailureFrom(status);
    over_.Add(std::move(batch), std::move(failure), 0);
  }
  queue_.clear();
  NewEpoch();
}

// With a new sequence, the broker could not recognize these batches, and might store them twice.
void PartitionSender::FailUncertain() {
  const auto is_uncertain = [](const BatchPtr& batch) {
    return batch->may_be_stored && batch->base_sequence >= 0;
  };
  // Fail may close the sender, which empties the queue.
  for (auto found = std::ranges::find_if(queue_, is_uncertain); found != queue_.end();
       found = std::ranges::find_if(queue_, is_uncertain)) {
    BatchPtr batch = std::move(*found);
    queue_.erase(found);
    Fail(std::move(batch), absl::AbortedError("another batch has failed, so these records cannot "
                                              "be sent again; they may or may not be stored"));
  }
}

void PartitionSender::NewEpoch() {
  needs_epoch_ = false;
  if (!identity_) return;
  FailUncertain();
  if (identity_->epoch == kMaxEpoch) {
    mode_ = Mode::kClosed;
    const std::string_view why = "32768 batches of this producer were refused; create a new one";
    refusal_ = absl::FailedPreconditionError(base::AbslView(why));
    for (BatchPtr& batch : queue_) {
      over_.Add(std::move(batch), absl::ResourceExhaustedError(base::AbslView(why)), 0);
    }
    queue_.clear();
    return;
  }
  ++identity_->epoch;
  next_sequence_ = 0;
  for (const BatchPtr& batch : queue_) batch->base_sequence = -1;
}

}  // namespace cairn::client
