#include "apps/records/input_ledger.h"

#include <utility>

#include "broker/bad_records.h"
#include "cairn/error.h"

namespace cairn::apps {
namespace {

constexpr size_t kChunkLines = 4096;
constexpr size_t kChunkTextBytes = 1 << 20;

// ABORTED only says that an earlier record has failed.
bool ExplainsMore(const LoadFailure& one, const LoadFailure& other) {
  return std::pair(absl::IsAborted(one.status), one.line) <
         std::pair(absl::IsAborted(other.status), other.line);
}

}  // namespace

void InputLedger::BeginChunk() {
  const size_t last_text_bytes = chunks_.empty() ? 0 : chunks_.back()->text.size();
  if (!chunks_.empty()) {
    Chunk& last = *chunks_.back();
    last.counted_bytes = last.text.capacity() + last.lines.capacity() * sizeof(Line);
    held_bytes_ += last.counted_bytes;
  }
  while (!chunks_.empty() && chunks_.front()->stored == chunks_.front()->lines.size()) {
    held_bytes_ -= chunks_.front()->counted_bytes;
    chunks_.pop_front();
  }

  Chunk& chunk = *chunks_.emplace_back(std::make_unique<Chunk>());
  chunk.ledger = this;
  chunk.lines.reserve(kChunkLines);
  chunk.text.reserve(last_text_bytes + last_text_bytes / 8);
}

DeliveryCallback InputLedger::Add(uint64_t position, std::string_view text,
                                  std::optional<int32_t> partition) {
  const bool has_room = !chunks_.empty() && chunks_.back()->lines.size() < kChunkLines &&
                        chunks_.back()->text.size() < kChunkTextBytes;
  if (!has_room) BeginChunk();

  Chunk* chunk = chunks_.back().get();
  chunk->text += text;
  chunk->lines.push_back(
      {.position = position, .text_end = chunk->text.size(), .partition = partition});
  // Two pointers fit into a std::function without an allocation.
  return [chunk, line = &chunk->lines.back()](const absl::StatusOr<Delivery>& delivery) {
    chunk->ledger->Settle(*chunk, *line, delivery);
  };
}

void InputLedger::RemoveLast() {
  Chunk& chunk = *chunks_.back();
  chunk.lines.pop_back();
  chunk.text.resize(chunk.lines.empty() ? 0 : chunk.lines.back().text_end);
}

void InputLedger::NoteBatch(const BatchDelivery& batch) {
  if (batch.status.ok()) return;
  const std::vector<int32_t> bad = broker::BadRecordsOf(batch.status);
  const bool is_named = !bad.empty() && std::cmp_less(bad.front(), batch.record_count);

  const base::MutexLock lock(mutex_);
  failed_batches_[std::this_thread::get_id()] = {
      .failure = {.status = batch.status, .candidates = is_named ? 1 : batch.record_count},
      .records_before_cause = is_named ? bad.front() : 0};
  has_failed_ = true;
}

void InputLedger::Settle(Chunk& chunk, Line& line, const absl::StatusOr<Delivery>& delivery) {
  if (delivery.ok()) {
    line.fate = Fate::kStored;
    if (line.partition && *line.partition != delivery->partition) ++moved_records_;
    ++chunk.stored;  // The owner may now free the chunk.
    return;
  }
  if (OutcomeOf(delivery.status()) == Outcome::kNotStored) line.fate = Fate::kNotStored;

  const base::MutexLock lock(mutex_);
  FailedBatch& batch = failed_batches_[std::this_thread::get_id()];
  const bool is_cause = batch.records_before_cause == 0;
  --batch.records_before_cause;
  if (!is_cause) return;
  batch.failure.line = line.position;
  if (!failure_ || ExplainsMore(batch.failure, *failure_)) failure_ = batch.failure;
}

std::optional<LoadFailure> InputLedger::failure() const {
  const base::MutexLock lock(mutex_);
  return failure_;
}

UnstoredLines InputLedger::Unstored() const {
  UnstoredLines unstored;
  for (const std::unique_ptr<Chunk>& chunk : chunks_) {
    size_t text_first = 0;
    for (const Line& line : chunk->lines) {
      const std::string_view text =
          std::string_view(chunk->text).substr(text_first, line.text_end - text_first);
      text_first = line.text_end;
      if (line.fate == Fate::kStored) {
        if (!unstored.lines.empty()) unstored.has_later_stored = true;
        continue;
      }
      unstored.lines.push_back({.position = line.position, .text = text});
      if (line.fate == Fate::kUncertain) ++unstored.uncertain;
    }
  }
  return unstored;
}

}  // namespace cairn::apps
