#include "log/journal_ring.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"

namespace cairn::log {
namespace {

// A frame takes at most this fraction of the ring, so that checkpoints can keep up.
constexpr uint64_t kFramesPerRing = 16;
// The file doubles, but by no more than this: one round waits for the zeros.
constexpr uint64_t kMaxRingGrowthBytes = 1 << 20;
// Larger writes get large pages in the kernel's cache, which slow the later syncs of small frames.
constexpr std::array<char, 32 << 10> kRingZeros = {};

uint64_t WholeBlocks(uint64_t bytes) { return bytes / kJournalBlockBytes * kJournalBlockBytes; }

}  // namespace

absl::StatusOr<std::unique_ptr<JournalRing>> JournalRing::Create(env::FileSystem& fs,
                                                                 std::string path,
                                                                 const JournalHeader& header,
                                                                 const Limits& limits) {
  std::unique_ptr<JournalRing> ring(new JournalRing(fs, std::move(path), header.salt, limits));
  CAIRN_RETURN_IF_ERROR(env::ReplaceFile(fs, ring->path_, EncodeJournalHeader(header)));
  CAIRN_ASSIGN_OR_RETURN(ring->file_, fs.Open(ring->path_, env::OpenMode::kReadWrite));
  ring->UpdateCapacity();
  return ring;
}

void JournalRing::UpdateCapacity() {
  if (Wrapped()) return;
  // If the free space is unknown, the writes are tried.
  const uint64_t free = fs_.FreeBytes(path_).value_or(UINT64_MAX);
  const uint64_t share = (free - std::min(free, limits_.keep_free_bytes)) / limits_.free_divisor;
  capacity_ = std::max(file_bytes_, WholeBlocks(std::min(limits_.max_bytes, share)));
}

bool JournalRing::Fits(size_t rows, uint64_t bytes) const {
  return JournalHeadBytes(rows + last_.rows.size()) + bytes <=
         std::min(kMaxJournalFrameBytes, WholeBlocks(capacity_ / kFramesPerRing));
}

absl::StatusOr<uint64_t> JournalRing::Place(uint64_t frame_bytes) {
  uint64_t position = head_;
  if (!Wrapped()) {
    if (head_ + frame_bytes > file_bytes_) UpdateCapacity();
    if (head_ + frame_bytes <= capacity_) return head_;
    position = kJournalHeaderBytes;
  }
  if (!positions_.empty() && position + frame_bytes <= positions_.front()) return position;
  return absl::ResourceExhaustedError(base::StrCat(path_, " is full"));
}

absl::Status JournalRing::GrowBeyond(uint64_t end) {
  const uint64_t size = std::min(capacity_, end + std::min(end, kMaxRingGrowthBytes));
  for (file_bytes_ = end; file_bytes_ < size;) {
    const std::string_view zeros(kRingZeros.data(),
                                 std::min(kRingZeros.size(), size - file_bytes_));
    CAIRN_RETURN_IF_ERROR(file_->WriteAt(file_bytes_, {&zeros, 1}));
    file_bytes_ += zeros.size();
  }
  return absl::OkStatus();
}

absl::Status JournalRing::Append(std::vector<JournalRow> rows, std::string_view bytes,
                                 uint64_t oldest_needed) {
  const uint64_t used = JournalHeadBytes(rows.size() + last_.rows.size()) + bytes.size();
  const uint64_t frame_bytes = WholeBlocks(used + kJournalBlockBytes - 1);
  CAIRN_ASSIGN_OR_RETURN(const uint64_t position, Place(frame_bytes));
  ++last_.number;
  last_.oldest_needed = oldest_needed;
  last_.previous_rows = std::exchange(last_.rows, std::move(rows));
  const std::string head = EncodeJournalHead(last_, salt_, position);
  const std::string_view buffers[] = {head, bytes, {kRingZeros.data(), frame_bytes - used}};
  CAIRN_RETURN_IF_ERROR(file_->WriteAt(position, buffers));
  positions_.push_back(position);
  head_ = position + frame_bytes;
  written_ += frame_bytes;
  return head_ > file_bytes_ ? GrowBeyond(head_) : absl::OkStatus();
}

void JournalRing::NoteSynced() {
  while (positions_.size() > last_.number - last_.oldest_needed + 1) positions_.pop_front();
}

}  // namespace cairn::log
