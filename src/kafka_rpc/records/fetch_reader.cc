#include "kafka_rpc/records/fetch_reader.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/debug_check.h"
#include "kafka/record_batch.h"
#include "kafka_rpc/limits.h"
#include "kafka_rpc/records/end_marker.h"
#include "log/portable_frames.h"

namespace cairn::kafka_rpc {
namespace {

// From this size on, a response that cannot take one batch tries no further partitions.
constexpr size_t kNearlyFullBytes = 64 << 10;

size_t WireBytesOf(const log::Entry& entry) {
  return kafka::kBatchHeaderBytes + entry.header.body_bytes;
}

size_t StoredBytesOf(size_t wire_bytes) {
  if (wire_bytes == SIZE_MAX) return SIZE_MAX;
  return wire_bytes + log::kEntryHeaderBytes - kafka::kBatchHeaderBytes;
}

size_t LeftOf(size_t limit, size_t used) { return limit - std::min(limit, used); }

bool NeedsRecompression(const log::Entry& entry) {
  return !log::HasPortableFrames(entry.header.codec(), entry.body());
}

// Earlier releases stored frames that some clients cannot read. Their replacements may be much
// larger, so the batches that no longer fit into `room` are dropped, except the first.
absl::Status RecompressWithin(size_t room, std::vector<log::Entry>& entries) {
  size_t bytes = 0;
  for (size_t i = 0; i < entries.size(); ++i) {
    if (NeedsRecompression(entries[i])) {
      if (absl::Status status = log::MakeFramesPortable(entries[i]); !status.ok()) return status;
    }
    bytes += WireBytesOf(entries[i]);
    if (bytes > room) entries.resize(std::max<size_t>(i, 1));
  }
  return absl::OkStatus();
}

// Aborted batches are not sent, so clients need no list of them. A marker takes the place of the
// last one, or the client would not get past it.
void DropTransactionGaps(std::vector<log::Entry>& entries, Term term) {
  if (!entries.empty() && entries.back().header.is_transaction_gap()) {
    const log::EntryHeader gap = entries.back().header;
    entries.back() = MakeEndMarker(gap.end_offset() - 1, gap.term == Term() ? term : gap.term);
  }
  std::erase_if(entries, [](const log::Entry& entry) { return entry.header.is_transaction_gap(); });
}

}  // namespace

void FetchReader::BeginPass(size_t max_bytes, base::ResponseRoom room, bool is_paused) {
  max_bytes_ = max_bytes;
  room_ = std::move(room);
  max_memory_bytes_ = room_.share.size_bytes() + (room_.is_from_reserve ? 0 : memory_bytes_);
  if (room_.share.empty()) max_memory_bytes_ = kUnreservedFetchBytes;
  is_full_ = is_paused;
  lacks_memory_ = false;
}

void FetchReader::EndPass() {
  if (memory_bytes_ != memory_.size_bytes()) {
    base::MemoryPool& pool = node_.response_memory();
    memory_ = (room_.is_from_reserve ? pool.reserve() : pool).Overdraw(memory_bytes_, user_);
  }
  room_.share.Release();
}

std::shared_ptr<void> FetchReader::ReleaseMemory() {
  if (memory_.empty()) return nullptr;
  return std::make_shared<base::MemoryPool::Share>(std::move(memory_));
}

size_t FetchReader::RoomInResponse() const {
  return std::min(LeftOf(max_bytes_, bytes_), LeftOf(max_memory_bytes_, memory_bytes_));
}

bool FetchReader::Read(FetchPart& part, broker::ReadSource source) {
  if (part.target.error != kafka::ErrorCode::kNone) {
    Fail(part, part.target.error);
    return true;
  }

  broker::Partition& partition = *part.target.partition;
  const Offset from = part.entries.empty() ? Offset(static_cast<uint64_t>(part.asked.offset))
                                           : part.entries.back().header.end_offset();
  part.seen = partition.high_watermark();
  const size_t response_room = RoomInResponse();
  const size_t room = std::min(
      response_room, LeftOf(static_cast<size_t>(std::max(part.asked.max_bytes, 0)), part.bytes));

  const bool is_redirected = part.target.read_replica != NodeId();
  if (is_redirected) failed_ = true;
  const bool has_no_room = is_full_ || (bytes_ > 0 && room == 0);
  if (has_no_room || is_redirected) {
    Skip(part, from < part.seen);
    return true;
  }

  // A first batch may have exceeded its reservation. No such read begins until that is made up for.
  const bool has_memory =
      !room_.share.empty() && (bytes_ > 0 || room_.is_from_reserve ||
                               !node_.response_memory().overdrawn(user_, room_.slack_bytes));
  // The first batch comes whatever the client's limits, or they would stop a consumer forever.
  size_t batch_room = room;
  if (bytes_ == 0 && has_memory) batch_room = room_.is_from_reserve ? max_memory_bytes_ : SIZE_MAX;
  if (!has_memory) source = broker::ReadSource::kMemory;

  auto fetched = partition.ReadWithin(from, StoredBytesOf(room), StoredBytesOf(batch_room), source);
  if (!fetched.ok()) {
    OnReadError(part, from, fetched.status());
    return true;
  }

  pause_ns_ = fetched->pause_ns;
  std::vector<log::Entry>& entries = fetched->entries;
  const bool has_read = !fetched->needs_disk && !fetched->too_large;
  const bool ends_with_gap =
      entries.empty() && from < fetched->from && fetched->from == fetched->high_watermark;
  if (has_read && ends_with_gap) {
    entries.push_back(MakeEndMarker(fetched->from - 1, part.target.leads.term));
  }
  DropTransactionGaps(entries, part.target.leads.term);

  const bool recompresses = std::ranges::any_of(entries, NeedsRecompression);
  const bool needs_worker =
      fetched->needs_disk || (recompresses && source == broker::ReadSource::kMemory);
  if (needs_worker && has_memory) return false;
  if (recompresses && !needs_worker) {
    if (const absl::Status status = RecompressWithin(room, entries); !status.ok()) {
      Fail(part, kafka::CodeOf(status));
      return true;
    }
  }

  const bool exceeds_room = !entries.empty() && WireBytesOf(entries.front()) > batch_room;
  const bool is_too_large = exceeds_room || fetched->too_large;
  if (!needs_worker && !is_too_large) {
    AddRecords(part, *std::move(fetched));
  } else if (has_memory && !room_.is_from_reserve) {
    is_full_ = room == response_room && bytes_ >= kNearlyFullBytes;
    Skip(part, /*has_records=*/true);
  } else {
    Skip(part, /*has_records=*/true);
    part.state = FetchPart::State::kDue;
    lacks_memory_ = true;
    is_full_ = bytes_ > max_memory_bytes_ / 2;
  }
  return true;
}

void FetchReader::Skip(FetchPart& part, bool has_records) {
  const broker::Partition& partition = *part.target.partition;
  part.ends = EndsOf(partition, partition.log_start(), part.seen);
  part.state = FetchPart::State::kSkipped;
  if (has_records) has_backlog_ = true;
}

// Records that were read before stay valid. The next request gets the error.
void FetchReader::Fail(FetchPart& part, kafka::ErrorCode error) {
  if (error == kafka::ErrorCode::kTopicNotPermitted) DropRecords(part);
  if (part.target.error != kafka::ErrorCode::kNone && part.entries.empty()) part.ends = {};
  if (part.entries.empty()) part.error = error;
  part.state = FetchPart::State::kSkipped;
  failed_ = true;
}

void FetchReader::OnReadError(FetchPart& part, Offset from, const absl::Status& status) {
  Skip(part, /*has_records=*/false);

  const kafka::ErrorCode error = CodeOfRead(status);
  if (error != kafka::ErrorCode::kOffsetOutOfRange) return Fail(part, error);
  // An offset that the leader holds but has not committed yet is no error: consumers would reset
  // their position.
  if (part.asked.offset >= 0 && from >= part.seen && from <= LogEnd(part.target.group)) {
    part.state = FetchPart::State::kDrained;
    return;
  }

  const bool is_follower = part.target.reads == Target::Reads::kAsFollower;
  Fail(part, is_follower ? kafka::ErrorCode::kNotLeader : error);
}

void FetchReader::AddRecords(FetchPart& part, broker::FetchResult fetched) {
  CAIRN_DCHECK(part.target.error == kafka::ErrorCode::kNone, "only a served partition is read");
  part.ends = EndsOf(*part.target.partition, fetched.log_start, fetched.high_watermark);
  part.seen = fetched.entries.empty() ? fetched.from : fetched.high_watermark;
  part.end = fetched.high_watermark;
  part.state = FetchPart::State::kDrained;
  if (fetched.entries.empty()) return;

  if (fetched.entries.back().header.end_offset() < fetched.high_watermark) {
    part.state = FetchPart::State::kSkipped;
    has_backlog_ = true;
  }

  size_t bytes = 0;
  for (const log::Entry& entry : fetched.entries) bytes += WireBytesOf(entry);
  part.bytes += bytes;
  bytes_ += bytes;
  memory_bytes_ += std::max(bytes, log::MemoryOf(fetched.entries));

  if (part.entries.empty()) {
    part.entries = std::move(fetched.entries);
  } else {
    std::ranges::move(fetched.entries, std::back_inserter(part.entries));
  }
}

void FetchReader::DropRecords(FetchPart& part) {
  CAIRN_DCHECK(part.bytes <= bytes_, "a response counts the bytes of all its parts");
  bytes_ -= part.bytes;
  part.bytes = 0;
  part.entries.clear();
  part.state = FetchPart::State::kSkipped;
}

// `end` is where the log ends for this reader.
FetchEnds FetchReader::EndsOf(const broker::Partition& partition, Offset log_start,
                              Offset end) const {
  const broker::LogEnds ends = partition.ends();
  const bool is_open = ends.last_stable < ends.high_watermark;
  const bool reads_committed = isolation_ == broker::Isolation::kCommitted;

  const Offset high = reads_committed && is_open ? std::max(end, ends.high_watermark) : end;
  const Offset stable = !reads_committed && is_open ? std::min(end, ends.last_stable) : end;
  return {.log_start = static_cast<int64_t>(log_start.value()),
          .high_watermark = static_cast<int64_t>(high.value()),
          .stable_offset = static_cast<int64_t>(stable.value())};
}

// With an end from before its own start, a client would think that it has read everything.
bool FetchReader::HasEndsToReport(const FetchPart& part) {
  const broker::Partition& partition = *part.target.partition;
  if (partition.Find(broker::LogPlace::End()).ok()) return true;

  const auto end = static_cast<int64_t>(partition.high_watermark().value());
  const int64_t reported = part.slot->sent.value_or(FetchEnds()).stable_offset;
  return part.asked.offset < end || (reported != kafka::kNoOffset && reported <= end);
}

void FetchReader::FinishPart(FetchPart& part, bool is_elsewhere) const {
  if (!part.entries.empty()) {
    if (!is_elsewhere) return;
    // The leader may have named a later end since the read.
    const broker::Partition& partition = *part.target.partition;
    const Offset log_start(static_cast<uint64_t>(part.ends.log_start));
    const FetchEnds now = EndsOf(partition, log_start, partition.high_watermark());
    part.ends.high_watermark = std::max(part.ends.high_watermark, now.high_watermark);
    part.ends.stable_offset = std::max(part.ends.stable_offset, now.stable_offset);
    return;
  }

  if (is_elsewhere) {
    const broker::Partition& partition = *part.target.partition;
    part.ends = HasEndsToReport(part)
                    ? EndsOf(partition, partition.log_start(), partition.high_watermark())
                    : FetchEnds();
    // Kafka reports an unknown end only with an error. Otherwise aiokafka takes the log for empty.
    if (part.ends == FetchEnds() && part.error == kafka::ErrorCode::kNone) {
      part.error = kafka::ErrorCode::kNotLeader;
    }
  }

  // There may be records that have no room or come later. Some clients (brod) would take the
  // records below the stable offset for removed by compaction, and skip them. Others (librdkafka)
  // take a stable offset at their position for the end. Beside the records of another partition,
  // Kafka reports the stable offset, too, and aiokafka relies on it.
  const bool is_all_empty = bytes_ == 0;
  if (is_all_empty && part.error == kafka::ErrorCode::kNone &&
      part.asked.offset < part.ends.stable_offset) {
    part.ends.stable_offset = kafka::kNoOffset;
  }
}

Offset FetchReader::LogEnd(GroupId group) const {
  const auto hosted = node_.host().Find(group);
  return hosted == nullptr || hosted->replica == nullptr ? Offset() : hosted->log()->end_offset();
}

}  // namespace cairn::kafka_rpc
