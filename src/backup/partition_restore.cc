#include "backup/partition_restore.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "archive/api_batch.h"
#include "archive/batch_tail.h"
#include "archive/object_check.h"
#include "backup/object_sequence.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "log/entry.h"
#include "log/loss_gap.h"

namespace cairn::backup {
namespace {

// How often a broken connection is reopened without progress: about a minute.
constexpr int kMaxReconnects = 35;

// Whether the partition has `stored`, or had it before compaction. `here` is its first batch that
// ends behind the beginning of `stored`.
bool IsSame(const log::StoredBatch& here, const log::StoredBatch& stored) {
  if (here.base_offset >= stored.end_offset()) return here.removed_before > 0;
  const bool whole = here.batch.removed == 0 && stored.batch.removed == 0;
  return here.base_offset == stored.base_offset &&
         here.batch.record_count == stored.batch.record_count &&
         here.batch.base_timestamp_ms == stored.batch.base_timestamp_ms &&
         (!whole || here.batch.records_crc == stored.batch.records_crc);
}

class PartitionWriting {
 public:
  PartitionWriting(PartitionClient& partition, env::ObjectStore& store, const RestoreTarget& target,
                   const ChainPlan& chain, CopyProgress& progress)
      : partition_(partition),
        store_(store),
        target_(target),
        chain_(chain),
        progress_(progress),
        position_(chain.first_offset) {}

  absl::StatusOr<RestoredPartition> Run() {
    for (int tries = 0;;) {
      const uint64_t before = position_;
      absl::Status status = GoOn();
      if (status.ok()) return result_;
      // Batches that were under way may have been stored after all: the next try compares them.
      const auto info = base::GetErrorInfo(status);
      const bool moved = info && info->reason == base::reason::kUnexpectedOffset;
      const bool again = !store_failed_ && (partition_.IsTransient(status) || moved);
      tries = position_ > before ? 0 : tries + 1;
      if (!again || tries >= kMaxReconnects) return status;
      partition_.BackOff(tries);
    }
  }

 private:
  absl::Status GoOn() {
    CAIRN_ASSIGN_OR_RETURN(const PartitionClient::Range range, partition_.Describe());
    end_ = next_ = range.high_watermark;
    log_start_ = range.log_start;
    if (result_.expired == 0) has_records_ = range.log_start < range.high_watermark;
    // Retention may have removed restored records.
    position_ = std::max(position_, range.log_start);
    reader_.reset();
    here_.reset();
    if (position_ < end_) reader_ = partition_.Read(position_);
    const auto writer = partition_.Write(end_);
    // The source may have deleted records since an interrupted run.
    absl::Status status = SkipTo(chain_.objects.empty() ? 0 : chain_.first_offset, *writer);
    size_t first = 0;
    while (first < chain_.objects.size() && chain_.object_ends[first] <= position_) ++first;
    ObjectSequence contents(store_, std::span(chain_.objects).subspan(first),
                            ObjectSequence::Extent::kWhole);
    for (size_t i = first; i < chain_.objects.size() && status.ok(); ++i) {
      const absl::StatusOr<std::string> content = contents.NextBytes();
      status = absl::IsNotFound(content.status()) ? SkipExpired(i, *writer)
                                                  : WriteObject(i, content, *writer);
    }
    if (status.ok()) status = writer->Flush();
    const uint64_t acknowledged = writer->acknowledged_end();
    position_ = acknowledged > end_ ? acknowledged : position_;
    CountAcknowledged(acknowledged);
    sent_.clear();
    return status;
  }

  void CountAcknowledged(uint64_t end) {
    for (; !sent_.empty() && sent_.front().end_offset <= end; sent_.pop_front()) {
      result_.written += sent_.front().records;
    }
  }

  // The plan's object with this index no longer exists.
  absl::Status SkipExpired(size_t index, PartitionClient::Writer& writer) {
    const std::string& name = chain_.objects[index].name;
    const uint64_t end = chain_.object_ends[index];
    if (end > source_start_) {
      const auto start = broker::ReadChainStart(store_, {.parts = chain_.parts, .objects = {}});
      store_failed_ = !start.ok();
      CAIRN_RETURN_IF_ERROR(start.status());
      if (start->offset.value() < end) return absl::DataLossError(name + " is missing");
      // Skipping these records would lose keys.
      if (start->follows_base) {
        return absl::FailedPreconditionError(
            name +
            " was replaced by a newer copy of the compacted partition; run the command again");
      }
      source_start_ = start->offset.value();
    }
    if (end <= end_) position_ = std::max(position_, end);
    return SkipTo(end, writer);
  }

  // Fills the partition up to `end` with batches that have no records.
  absl::Status SkipTo(uint64_t end, PartitionClient::Writer& writer) {
    while (next_ < end) {
      const log::Entry gap = log::LossGapEntry(Offset(next_), Offset(end), /*now_ms=*/0);
      CAIRN_ASSIGN_OR_RETURN(log::StoredBatch stored, archive::ToStored(gap.header, ""));
      CAIRN_RETURN_IF_ERROR(writer.Append(std::move(stored.batch), next_));
      next_ += gap.header.record_count;
      result_.expired += gap.header.record_count;
      result_.has_hole = result_.has_hole || has_records_;
    }
    return absl::OkStatus();
  }

  absl::Status WriteObject(size_t index, const absl::StatusOr<std::string>& content,
                           PartitionClient::Writer& writer) {
    const std::string& name = chain_.objects[index].name;
    store_failed_ = !content.ok();
    CAIRN_RETURN_IF_ERROR(content.status());
    absl::Status status;
    const auto tail =
        archive::CheckObject(*content, [&](const log::EntryHeader& header, std::string_view body) {
          if (!status.ok() || header.kind != log::EntryKind::kBatch) return;
          if (chain_.Includes(index, header) && header.end_offset().value() > position_)
            status = WriteBatch(header, body, writer);
        });
    CAIRN_RETURN_IF_ERROR(status);
    if (tail.ok()) return absl::OkStatus();
    return {tail.status().code(), base::StrCat(name, ": ", base::StdView(tail.status().message()))};
  }

  absl::Status WriteBatch(const log::EntryHeader& header, std::string_view body,
                          PartitionClient::Writer& writer) {
    CAIRN_ASSIGN_OR_RETURN(log::StoredBatch stored, archive::ToStored(header, body));
    CAIRN_ASSIGN_OR_RETURN(stored,
                           archive::WithoutRecordsBefore(std::move(stored), chain_.first_offset));
    const uint32_t records = stored.batch.record_count - stored.batch.removed;
    if (stored.base_offset < end_) {
      CAIRN_RETURN_IF_ERROR(Compare(stored));
      position_ = stored.end_offset();
    } else {
      const uint64_t offset = stored.base_offset;
      CountAcknowledged(writer.acknowledged_end());
      next_ = stored.end_offset();
      has_records_ = true;
      sent_.push_back({.end_offset = stored.end_offset(), .records = records});
      CAIRN_RETURN_IF_ERROR(writer.Append(std::move(stored.batch), offset));
    }
    progress_.records += records;
    progress_.bytes += body.size();
    return absl::OkStatus();
  }

  // Either side may have the whole batch in which the other one's log begins.
  absl::StatusOr<bool> IsSameFromStart(const log::StoredBatch& here,
                                       const log::StoredBatch& stored) const {
    const uint64_t start = std::max(here.base_offset, stored.base_offset);
    const bool is_split = here.base_offset != stored.base_offset &&
                          here.end_offset() == stored.end_offset() &&
                          start <= std::max(log_start_, chain_.first_offset);
    if (!is_split) return IsSame(here, stored);
    CAIRN_ASSIGN_OR_RETURN(const log::StoredBatch here_tail, archive::BatchTail(here, start));
    CAIRN_ASSIGN_OR_RETURN(const log::StoredBatch stored_tail, archive::BatchTail(stored, start));
    return IsSame(here_tail, stored_tail);
  }

  absl::Status Compare(const log::StoredBatch& stored) {
    const bool is_empty = stored.batch.removed == stored.batch.record_count;
    while (!is_empty && (!here_ || here_->end_offset() <= stored.base_offset)) {
      CAIRN_ASSIGN_OR_RETURN(here_, reader_->Next());
      if (!here_) break;
    }
    if (is_empty) return absl::OkStatus();
    if (here_) {
      CAIRN_ASSIGN_OR_RETURN(const bool is_same, IsSameFromStart(*here_, stored));
      if (is_same) return absl::OkStatus();
    }
    return absl::AlreadyExistsError(
        base::StrCat("topic '", target_.topic, "' exists and has different records at offset ",
                     stored.base_offset, " of partition ", target_.partition,
                     "; restore it under another name with --as, or delete it"));
  }

  PartitionClient& partition_;
  env::ObjectStore& store_;
  const RestoreTarget& target_;
  const ChainPlan& chain_;
  CopyProgress& progress_;
  uint64_t position_;       // the records before it are restored
  uint64_t end_ = 0;        // of the partition, when it was last asked
  uint64_t log_start_ = 0;  // likewise
  std::unique_ptr<PartitionClient::Reader> reader_;
  std::optional<log::StoredBatch> here_;  // the last batch that was read from the partition
  struct Sent {
    uint64_t end_offset;
    uint32_t records;
  };
  std::deque<Sent> sent_;  // not counted yet
  RestoredPartition result_;
  uint64_t next_ = 0;          // where the next written batch must begin
  uint64_t source_start_ = 0;  // as last read from the start markers
  bool has_records_ = false;   // the partition has some before next_
  bool store_failed_ = false;  // the store has already retried
};

}  // namespace

absl::StatusOr<RestoredPartition> RestorePartition(PartitionClient& partition,
                                                   env::ObjectStore& store,
                                                   const RestoreTarget& target,
                                                   const ChainPlan& chain, CopyProgress& progress) {
  return PartitionWriting(partition, store, target, chain, progress).Run();
}

}  // namespace cairn::backup
