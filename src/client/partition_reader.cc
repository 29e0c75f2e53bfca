#include "client/partition_reader.h"

#include <algorithm>
#include <limits>
#include <string_view>
#include <utility>

#include "base/crc32c.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "log/compression.h"
#include "log/v1/log.pb.h"

namespace cairn::client {
namespace {

using logapi::v1::RecordBatch;

// What a compressed batch may become: as the broker's own limit for a body.
constexpr uint64_t kMaxUncompressedBytes = 64 << 20;

absl::Status Damaged(std::string_view what, const ConsumerOptions& options, uint64_t offset) {
  return base::MakeError(absl::StatusCode::kDataLoss,
                         base::StrCat(what, " in topic '", options.topic, "', partition ",
                                      options.partition, ", at offset ", offset),
                         base::reason::kDamagedLog, {{"offset", base::StrCat(offset)}});
}

}  // namespace

ConsumerOptions WithShareOf(size_t prefetch_bytes, size_t count, ConsumerOptions options) {
  constexpr size_t kMostInResponse = 1 << 20;
  constexpr size_t kLeastInResponse = 64 << 10;
  options.prefetch_bytes = prefetch_bytes / std::max<size_t>(count, 1);
  options.response_bytes = static_cast<uint32_t>(
      std::clamp(options.prefetch_bytes / 4, kLeastInResponse, kMostInResponse));
  return options;
}

PartitionReader::PartitionReader(std::shared_ptr<Client> client, ConsumerOptions options,
                                 LogRange end, std::function<void()> on_change)
    : options_(options),
      fetch_(std::move(client), std::move(options), std::move(end), std::move(on_change)) {
  if (options_.start.kind == StartAt::Kind::kOffset) {
    position_ = static_cast<uint64_t>(options_.start.value);
    has_position_ = true;
  }
}

PartitionReader::~PartitionReader() = default;

PartitionReader::Result PartitionReader::Next(ConsumedRecord& record, int64_t timeout_ms) {
  while (true) {
    if (reader_) {
      if (ReadRecord(record)) return Result::kRecord;
      if (!status_.ok()) return Result::kError;
    }
    if (response_ != nullptr && next_batch_ < response_->batches_size()) {
      status_ = OpenBatch(response_->batches(next_batch_++));
      if (!status_.ok()) return Result::kError;
      continue;
    }
    if (!status_.ok()) return Result::kError;
    if (response_ != nullptr) fetch_.Recycle(std::move(response_));
    response_ = nullptr;
    switch (fetch_.Take(response_, timeout_ms)) {
      case FetchThread::Outcome::kTimeout:
        return Result::kTimeout;
      case FetchThread::Outcome::kOver:
        status_ = fetch_.status();
        return status_.ok() ? Result::kEnd : Result::kError;
      case FetchThread::Outcome::kResponse:
        next_batch_ = 0;
        high_watermark_ = response_->high_watermark();
    }
  }
}

bool PartitionReader::ready() const {
  return (reader_ && records_left_ > 0) ||
         (response_ != nullptr && next_batch_ < response_->batches_size()) || fetch_.ready();
}

// Checks a batch and begins to read it; leaves reader_ empty when all of it was read before.
absl::Status PartitionReader::OpenBatch(const RecordBatch& batch) {
  const uint64_t end = batch.base_offset() + batch.record_count();
  if (has_position_ && end <= position_) return absl::OkStatus();
  if (has_position_ && batch.base_offset() > position_) {
    if (batch.base_offset() - position_ > batch.removed_before()) {
      return Damaged(base::StrCat("records are missing up to offset ", batch.base_offset()),
                     options_, position_);
    }
    position_ = batch.base_offset();  // compaction has removed what was before
  }
  if (const uint32_t found = base::Crc32c(batch.records()); found != batch.records_crc()) {
    return Damaged(base::StrCat("a batch has CRC32C ", absl::StrCat(absl::Hex(found)),
                                " instead of ", absl::StrCat(absl::Hex(batch.records_crc()))),
                   options_, batch.base_offset());
  }
  std::string_view records = batch.records();
  if (batch.codec() != logapi::v1::CODEC_UNSPECIFIED) {
    CAIRN_ASSIGN_OR_RETURN(uncompressed_, log::Decompress(static_cast<log::Codec>(batch.codec()),
                                                          records, kMaxUncompressedBytes));
    records = uncompressed_;
  }
  reader_.emplace(records, batch.base_timestamp_ms());
  // Without an offset asked for, the first batch may only begin before the timestamp asked for.
  skip_before_ms_ = has_position_ || options_.start.kind != StartAt::Kind::kTimestamp
                        ? std::numeric_limits<int64_t>::min()
                        : options_.start.value;
  // The log may begin within the batch: the records before were deleted.
  if (!has_position_) position_ = std::max(batch.base_offset(), response_->log_start());
  has_position_ = true;
  base_offset_ = batch.base_offset();
  end_offset_ = end;
  records_left_ = batch.record_count() - std::min(batch.removed_records(), batch.record_count());
  return absl::OkStatus();
}

// The next record of the open batch. False, with reader_ empty, at its end and on damage
// (status_).
bool PartitionReader::ReadRecord(ConsumedRecord& record) {
  while (true) {
    const absl::StatusOr<bool> found = reader_->Next(view_);
    if (found.ok() && *found && records_left_ > 0) [[likely]] {
      --records_left_;
      const uint64_t offset = base_offset_ + reader_->offset_delta();
      // The batch may have begun before what was asked for.
      if (offset < position_ || view_.timestamp_ms < skip_before_ms_) continue;
      skip_before_ms_ = std::numeric_limits<int64_t>::min();
      record.offset = offset;
      record.timestamp_ms = view_.timestamp_ms;
      record.key = view_.key;
      record.value = view_.value;
      headers_.clear();
      for (const log::HeaderView& header : view_.headers) {
        headers_.push_back({.name = header.name, .value = header.value});
      }
      record.headers = headers_;
      position_ = offset + 1;
      return true;
    }
    reader_.reset();
    if (!found.ok()) {
      status_ = Damaged(base::StdView(found.status().message()), options_, position_);
    } else if (*found || records_left_ > 0) {
      status_ = Damaged("a batch's record count does not match its contents", options_, position_);
    } else {
      position_ = std::max(position_, end_offset_);  // its last records may be gone
    }
    return false;
  }
}

}  // namespace cairn::client
