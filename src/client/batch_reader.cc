#include "client/batch_reader.h"

#include <utility>

#include "base/crc32c.h"
#include "base/error_info.h"
#include "base/strings.h"
#include "log/v1/log.pb.h"

namespace cairn::client {
namespace {

// A copy runs unattended, so it fails after a minute without a broker.
constexpr int64_t kReconnectMs = 60'000;

}  // namespace

BatchReader::BatchReader(std::shared_ptr<Client> client, std::string topic, int32_t partition,
                         uint64_t from, const LogRange& range)
    : topic_(std::move(topic)),
      partition_(partition),
      fetch_(std::move(client),
             {.topic = topic_,
              .partition = partition,
              .start = StartAt::Offset(from),
              .stop_at_end = true,
              .reconnect_timeout_ms = kReconnectMs},
             range, nullptr, true) {}

BatchReader::~BatchReader() = default;

absl::StatusOr<std::optional<log::StoredBatch>> BatchReader::Next() {
  // Skip the batches that came twice after a lost connection.
  const auto was_read = [this] {
    const logapi::v1::RecordBatch& next = response_->batches(next_batch_);
    return next_offset_ && next.base_offset() + next.record_count() <= *next_offset_;
  };
  while (response_ == nullptr || next_batch_ == response_->batches_size() || was_read()) {
    if (response_ != nullptr && next_batch_ < response_->batches_size()) {
      ++next_batch_;
      continue;
    }
    if (response_ != nullptr) fetch_.Recycle(std::move(response_));
    response_ = nullptr;
    next_batch_ = 0;
    if (fetch_.Take(response_, -1) == FetchThread::Outcome::kOver) {
      if (absl::Status why = fetch_.status(); !why.ok()) return why;
      return std::nullopt;
    }
  }
  logapi::v1::RecordBatch& from = *response_->mutable_batches(next_batch_++);
  const uint32_t crc = base::Crc32c(from.records());
  const bool follows =
      !next_offset_ || (from.base_offset() >= *next_offset_ &&
                        from.base_offset() - *next_offset_ <= from.removed_before());
  if (crc != from.records_crc() || !follows || from.record_count() == 0) {
    return base::MakeError(
        absl::StatusCode::kDataLoss,
        base::StrCat("the batch at offset ", from.base_offset(), " of topic '", topic_,
                     "', partition ", partition_,
                     follows ? " is damaged" : " does not follow the one before it"),
        base::reason::kDamagedLog, {{"offset", base::StrCat(from.base_offset())}});
  }
  log::StoredBatch stored{
      .batch = {.records = std::move(*from.mutable_records()),
                .record_count = from.record_count(),
                .removed = from.removed_records(),
                .codec = static_cast<log::Codec>(from.codec()),
                .base_timestamp_ms = from.base_timestamp_ms(),
                .max_timestamp_ms = from.max_timestamp_ms(),
                .records_crc = crc,
                .append_time = from.append_time()},
      .base_offset = from.base_offset(),
      .removed_before = next_offset_ ? from.base_offset() - *next_offset_ : from.removed_before(),
      .deletions_before = response_->deletions_before(),
      .high_watermark = response_->high_watermark()};
  next_offset_ = stored.end_offset();
  return stored;
}

}  // namespace cairn::client
