#include "sim/clients/backup_client.h"

#include <algorithm>
#include <deque>

#include "base/status_macros.h"
#include "log/transaction_marker.h"

namespace cairn::sim {
namespace {

// How long a call looks for a node that serves the partition.
constexpr int64_t kBackupConnectMs = 15'000;
// Small, so that compaction and faults happen between the reads of one pass.
constexpr size_t kBackupReadBytes = 8 << 10;
// A read gives up after this many fetches in a row have brought nothing.
constexpr int kMaxEmptyBackupFetches = 20;

}  // namespace

template <typename Result, typename Call>
Result BackupClient::Block(Call call) {
  std::optional<Result> result;
  call([&result](Result given) { result = std::move(given); });
  while (!result) Sleep(1);  // every call of a Client has a timeout
  return *std::move(result);
}

// Behaves like a ConsumeStream with `sparse`, `empty_batches` and `stop_at_end`, which is reopened
// when it breaks.
class BackupClient::BatchStream final : public Reader {
 public:
  BatchStream(BackupClient& client, uint64_t from) : client_(client), position_(from) {}

  absl::StatusOr<std::optional<log::StoredBatch>> Next() override {
    for (int fetches = 0; fetched_.empty(); ++fetches) {
      if (access_ && position_ >= end_) return std::nullopt;
      if (fetches == kMaxEmptyBackupFetches) return absl::UnavailableError("no records arrive");
      CAIRN_RETURN_IF_ERROR(Fetch());
    }
    log::StoredBatch stored = std::move(fetched_.front());
    fetched_.pop_front();
    if (client_.world_.backup_proxy != nullptr) client_.world_.backup_proxy(stored);
    return stored;
  }

 private:
  absl::Status Fetch() {
    World& world = client_.world_;
    if (world.Chance(client_.options_.interrupt_permille)) return absl::CancelledError("killed");
    client_.Sleep(world.Between(0, client_.options_.longest_pause_ms));
    if (!access_ || !client_.IsValid(*access_)) {
      CAIRN_ASSIGN_OR_RETURN(access_, client_.Connect());
      end_ = access_->partition->high_watermark();
      if (position_ >= end_) return absl::OkStatus();
    }
    const Offset from = std::max(position_, gap_end_);
    const auto result =
        access_->partition->ReadNow(from, kBackupReadBytes, broker::ReadSource::kDisk);
    if (absl::IsOutOfRange(result.status()) && from < access_->partition->log_start()) {
      return result.status();
    }
    if (!result.ok()) {
      access_.reset();
    } else if (!result->entries.empty()) {
      Take(*result);
    } else if (gap_end_ = std::max(from, result->from); gap_end_ >= end_) {
      end_ = position_;
    } else {
      const auto waited = client_.Block<absl::Status>(
          [&](auto done) { client_.Wait(*access_, gap_end_, std::move(done)); });
      if (!waited.ok()) access_.reset();
    }
    return absl::OkStatus();
  }

  void Take(const broker::FetchResult& result) {
    for (const log::Entry& read : result.entries) {
      const log::Entry entry = read.header.is_marker() ? log::TransactionGap(read.header) : read;
      const log::EntryHeader& header = entry.header;
      if (header.base_offset >= end_) {
        end_ = position_;
        return;
      }
      fetched_.push_back(
          {.batch = {.records = std::string(entry.body()),
                     .record_count = header.record_count,
                     .removed = header.removed,
                     .codec = header.codec(),
                     .base_timestamp_ms = header.base_timestamp_ms,
                     .max_timestamp_ms = header.max_timestamp_ms,
                     .records_crc = header.body_crc},
           .base_offset = header.base_offset.value(),
           .removed_before = header.base_offset > position_ ? header.base_offset - position_ : 0,
           .deletions_before = result.deletions_before.value(),
           .high_watermark = result.high_watermark.value()});
      position_ = header.end_offset();
    }
  }

  BackupClient& client_;
  std::optional<Access> access_;
  Offset position_;  // after the fetched batches
  Offset gap_end_;   // there are no records between position_ and this offset
  Offset end_;
  std::deque<log::StoredBatch> fetched_;
};

class BackupClient::BatchAppender final : public Writer {
 public:
  BatchAppender(BackupClient& client, uint64_t end) : client_(client), end_(end) {}

  absl::Status Append(log::Batch batch, uint64_t offset) override {
    if (!access_ || !client_.IsValid(*access_)) {
      CAIRN_ASSIGN_OR_RETURN(access_, client_.Connect());
    }
    const auto stored = client_.Block<absl::StatusOr<broker::ProduceResult>>(
        [&](auto done) { client_.Produce(*access_, batch, Offset(offset), std::move(done)); });
    if (stored.ok()) end_ = offset + batch.record_count;
    return stored.status();
  }
  absl::Status Flush() override { return absl::OkStatus(); }
  uint64_t acknowledged_end() const override { return end_; }

 private:
  BackupClient& client_;
  std::optional<Access> access_;
  uint64_t end_;
};

absl::StatusOr<Access> BackupClient::Connect() {
  absl::Status failure = absl::UnavailableError("no node has the partition");
  for (const int64_t end_ms = world_.now_ms() + kBackupConnectMs; world_.now_ms() < end_ms;) {
    if (auto access = FindPartition(options_.topic, options_.partition, false,
                                    broker::Isolation::kCommitted)) {
      failure = Block<absl::Status>([&](auto done) { Barrier(*access, std::move(done)); });
      if (failure.ok() && IsValid(*access)) return *std::move(access);
    }
    Sleep(100);
  }
  return absl::UnavailableError(failure.message());
}

absl::StatusOr<BackupClient::Range> BackupClient::Describe() {
  CAIRN_ASSIGN_OR_RETURN(const Access access, Connect());
  return Range{.log_start = access.partition->log_start().value(),
               .high_watermark = access.partition->high_watermark().value()};
}

std::unique_ptr<BackupClient::Reader> BackupClient::Read(uint64_t from) {
  return std::make_unique<BatchStream>(*this, from);
}

std::unique_ptr<BackupClient::Writer> BackupClient::Write(uint64_t end) {
  return std::make_unique<BatchAppender>(*this, end);
}

bool BackupClient::IsTransient(const absl::Status& error) const {
  return absl::IsUnavailable(error) || absl::IsResourceExhausted(error);
}

void BackupClient::BackOff(int /*failures*/) { Sleep(world_.Between(50, 500)); }

}  // namespace cairn::sim
