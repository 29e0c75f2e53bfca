#include "http2/request_buffer.h"

#include <algorithm>
#include <utility>

#include "base/debug_check.h"
#include "http2/connection.h"
#include "http2/limits.h"

namespace cairn::http2 {
namespace {

// A window may have this part of the free memory, so N busy streams get 1/(N + 15) of the pool
// each.
constexpr size_t kFreeDivisor = 16;
// A window grows while half of it is used within a long round trip, and shrinks when that takes
// over a second.
constexpr int64_t kGrowWithinNs = 250'000'000;
constexpr int64_t kShrinkAfterNs = 1'000'000'000;
constexpr size_t kGrowthFactor = 4;
// The smallest share for kept messages, so that short ones rarely lock the pool.
constexpr size_t kKeptShareBytes = 8 << 10;

int64_t Signed(size_t bytes) { return static_cast<int64_t>(bytes); }

}  // namespace

void RequestBuffer::AllowReadAhead() {
  reads_ahead_ = true;
  measured_ns_ = stream_.connection()->now_ns();
}

void RequestBuffer::Append(std::string_view received) {
  if (discards_) return Refill();
  received_bytes_ += received.size();
  const bool is_long = message_bytes_ > 0 || awaited_bytes_ > kShortMessageBytes;
  if (is_long) stream_.connection()->NoteUpload(received.size());

  if (storage_.size() + received.size() > storage_.capacity()) {
    const size_t needed = bytes().size() + received.size();
    const size_t covered = std::max(needed, capacity_bytes());
    const size_t wanted = message_bytes_ > 0 ? covered : std::min(2 * needed, covered);
    if (wanted <= storage_.capacity()) {
      storage_.erase(0, std::exchange(dropped_bytes_, 0));
    } else {
      Reallocate(wanted);
    }
  }
  storage_.append(received);
  Charge();
}

void RequestBuffer::Await(size_t size_bytes) {
  if (discards_ || stream_.connection() == nullptr) return;
  if (awaited_bytes_ == 0) awaited_since_ns_ = stream_.connection()->now_ns();
  awaited_bytes_ = size_bytes;
  Refill();
}

std::shared_ptr<base::MemoryPool::Share> RequestBuffer::Keep(size_t size_bytes) {
  awaited_bytes_ = 0;
  if (awaits_memory_) return nullptr;

  if (message_share_.empty()) {
    auto shared = kept_share_.lock();
    if (shared != nullptr && kept_room_bytes_ >= size_bytes) {
      kept_room_bytes_ -= size_bytes;
      return shared;
    }
    message_share_ =
        stream_.connection()->TakeKeptMemory(stream_, std::max(size_bytes, kKeptShareBytes));
    awaits_memory_ = message_share_.empty();
    if (awaits_memory_) return nullptr;
  }

  if (message_share_.size_bytes() < size_bytes) message_share_.Resize(size_bytes);
  kept_room_bytes_ = message_share_.size_bytes() - size_bytes;
  auto share = std::make_shared<base::MemoryPool::Share>(std::move(message_share_));
  kept_share_ = share;
  return share;
}

void RequestBuffer::Drop(size_t size_bytes) {
  if (discards_) return;
  CAIRN_DCHECK(size_bytes <= bytes().size(), "only a complete message is dropped");
  CAIRN_DCHECK(!awaits_memory_, "a message that waits for memory is not taken");
  dropped_bytes_ += size_bytes;
  measured_bytes_ += size_bytes;
  last_message_bytes_ = size_bytes;
  awaited_bytes_ = 0;
  message_bytes_ = 0;
  if (bytes().empty()) {
    storage_.clear();
    dropped_bytes_ = 0;
  }
  Refill();

  // A window that has grown pays for its storage. The initial window pays only while it is used.
  const bool is_unused = storage_.empty() && window_bytes_ == initial_window_bytes_;
  const bool is_too_large = storage_.capacity() > std::max(window_bytes_, 2 * bytes().size());
  if (is_unused || is_too_large) Reallocate(bytes().size());
  message_share_.Release();
  Charge();
}

std::string RequestBuffer::TakeAll() {
  CAIRN_DCHECK(dropped_bytes_ == 0, "a body is one message");
  std::string all = std::move(storage_);
  base::MemoryPool::Share share = std::move(message_share_);
  Discard();
  if (!share.empty()) share.Resize(all.size());
  message_share_ = std::move(share);
  return all;
}

void RequestBuffer::Discard() {
  if (discards_) return;
  discards_ = true;
  std::string().swap(storage_);
  dropped_bytes_ = 0;
  awaited_bytes_ = 0;
  message_bytes_ = 0;
  window_share_.Release();
  message_share_.Release();

  // A client may read its response only when it has sent everything.
  if (stream_.connection() != nullptr && PromisedBytes() <= 0) Refill();
}

bool RequestBuffer::HasStalled() {
  const bool holds_memory = message_bytes_ > 0 && bytes().size() < awaited_bytes_;
  return holds_memory &&
         stream_.connection()->IsUploadOverdue(stream_, progress_.Check(received_bytes_));
}

void RequestBuffer::Grant(base::MemoryPool::Share share) {
  awaits_memory_ = false;
  const bool has_lost_turn = awaited_bytes_ > 0 && !stream_.connection()->is_responsive();
  if (discards_ || has_lost_turn) return;
  message_share_ = std::move(share);
  if (awaited_bytes_ == 0) return;  // Keep has asked for it

  UseMessageMemory();
  Refill();
}

int64_t RequestBuffer::PromisedBytes() const {
  return Signed(bytes().size()) + stream_.connection()->WindowOf(stream_);
}

void RequestBuffer::Refill() {
  Connection* const connection = stream_.connection();
  if (connection == nullptr || stream_.input_ended()) return;
  const int64_t promised = PromisedBytes();
  if (discards_) {
    const int64_t room = Signed(kMaxWindowBytes) - promised;
    if (room >= Signed(kMaxWindowBytes / 2)) connection->OpenWindow(stream_, room);
    return;
  }
  if (awaits_memory_) return;

  const bool lacks_room = Signed(awaited_bytes_) > promised;
  const bool is_half_used = Signed(capacity_bytes()) - promised >= Signed(window_bytes_ / 2);
  if (!lacks_room && !is_half_used) return;

  ResizeWindow(promised);

  // The first bytes of a long message show the client's speed.
  const bool has_begun = bytes().size() >= std::min(window_bytes_, kShortMessageBytes) / 2;
  const bool needs_memory = lacks_room && awaited_bytes_ > capacity_bytes();
  if (needs_memory && has_begun && connection->is_responsive()) RequestMessageMemory();
  if (awaits_memory_) return;

  Charge();
  connection->OpenWindow(stream_, Signed(capacity_bytes()) - promised);
}

size_t RequestBuffer::WindowForThroughput() {
  size_t wanted = window_bytes_;
  if (measured_bytes_ >= window_bytes_ / 2) {
    const int64_t now_ns = stream_.connection()->now_ns();
    const int64_t elapsed_ns = now_ns - std::exchange(measured_ns_, now_ns);
    measured_bytes_ = 0;
    if (elapsed_ns < kGrowWithinNs) wanted *= kGrowthFactor;
    if (elapsed_ns > kShrinkAfterNs) wanted /= 2;
  }

  // At least half of a window is always open, so the next such message needs no round trip.
  return std::max(wanted, 2 * std::max(last_message_bytes_, awaited_bytes_));
}

void RequestBuffer::ResizeWindow(int64_t promised_bytes) {
  const base::MemoryPool& pool = *stream_.connection()->memory().windows;
  const size_t held_by_others = pool.used_bytes() - window_share_.size_bytes();
  const size_t free_bytes = pool.limit_bytes() - std::min(held_by_others, pool.limit_bytes());
  const size_t most_bytes = std::min(free_bytes / kFreeDivisor, kMaxWindowBytes);

  size_t wanted_bytes = reads_ahead_ ? WindowForThroughput() : window_bytes_;
  if (message_bytes_ == 0) {
    const size_t for_message = awaited_bytes_ <= most_bytes ? awaited_bytes_ : kShortMessageBytes;
    wanted_bytes = std::max(wanted_bytes, for_message);
  }

  // What was promised cannot be taken back.
  const int64_t in_window =
      std::clamp<int64_t>(promised_bytes - Signed(message_bytes_), 0, Signed(window_bytes_));
  window_bytes_ = std::max(
      {std::min(wanted_bytes, most_bytes), initial_window_bytes_, static_cast<size_t>(in_window)});
}

// A message takes all its memory at once. Charged byte by byte, incomplete messages could fill the
// pool and wait for each other.
void RequestBuffer::RequestMessageMemory() {
  Connection& connection = *stream_.connection();
  const base::ClientSpeed speed =
      base::SpeedOf(bytes().size(), connection.now_ns() - awaited_since_ns_);
  message_share_ = connection.TakeUploadMemory(stream_, awaited_bytes_, speed);
  awaits_memory_ = message_share_.empty();
  if (!awaits_memory_) UseMessageMemory();
}

void RequestBuffer::UseMessageMemory() {
  // A message beyond the largest share has received that share.
  if (message_share_.size_bytes() < awaited_bytes_) message_share_.Resize(awaited_bytes_);
  message_bytes_ = awaited_bytes_;
  progress_.Restart();
}

void RequestBuffer::Reallocate(size_t capacity_bytes) {
  std::string moved;
  moved.reserve(capacity_bytes);
  moved.append(bytes());
  storage_.swap(moved);
  dropped_bytes_ = 0;
}

void RequestBuffer::Charge() {
  const bool is_used = !storage_.empty() || capacity_bytes() > initial_window_bytes_;
  if (!is_used) return window_share_.Release();

  // Until the client has our settings, it may send more than the initial window.
  const size_t beside_message = bytes().size() - std::min(bytes().size(), message_bytes_);
  const size_t size_bytes = std::max(window_bytes_, beside_message);
  if (window_share_.empty()) {
    Connection& connection = *stream_.connection();
    window_share_ = connection.memory().windows->Overdraw(size_bytes, connection.UserOf(stream_));
  } else if (window_share_.size_bytes() != size_bytes) {
    window_share_.Resize(size_bytes);
  }
}

}  // namespace cairn::http2
