// PartitionReader: the records of one partition, one by one, out of what a FetchThread brings.
//
// What stands behind Consumer, and behind GroupConsumer for each partition that is its own.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cairn/consumer.h"
#include "client/fetch_thread.h"
#include "log/records.h"

namespace cairn::logapi::v1 {
class RecordBatch;
}

namespace cairn::client {

// How many partitions a group's member reads, because each takes a thread; and how many records of
// one partition any reader returns in a row while others have some, too.
inline constexpr size_t kMaxReaders = 1'024;
inline constexpr int kTurn = 1'000;

// What each of `count` readers fetches ahead when all together may hold `prefetch_bytes`.
ConsumerOptions WithShareOf(size_t prefetch_bytes, size_t count, ConsumerOptions options);

// Owned by one thread at a time; Cancel may come from any. As Consumer, where it is not said
// otherwise.
class PartitionReader {
 public:
  using Result = Consumer::Result;

  // `options.start` and `end` as of FetchThread. `on_change` is called by another thread when Next
  // may have something new to say; it must not block.
  PartitionReader(std::shared_ptr<Client> client, ConsumerOptions options, LogRange end,
                  std::function<void()> on_change = {});
  ~PartitionReader();

  Result Next(ConsumedRecord& record, int64_t timeout_ms);
  bool ready() const;
  uint64_t position() const { return position_; }
  // False until a reader that did not begin at an offset has got a batch.
  bool has_position() const { return has_position_; }
  uint64_t high_watermark() const { return high_watermark_; }
  const absl::Status& status() const { return status_; }
  void Cancel() { fetch_.Cancel(); }

 private:
  absl::Status OpenBatch(const logapi::v1::RecordBatch& batch);
  bool ReadRecord(ConsumedRecord& record);

  const ConsumerOptions options_;
  absl::Status status_;
  FetchThread::Response response_;
  int next_batch_ = 0;
  std::optional<log::RecordsReader> reader_;  // of the open batch
  std::string uncompressed_;
  log::RecordView view_;
  std::vector<Header> headers_;
  // Of the open batch.
  uint64_t base_offset_ = 0;
  uint64_t end_offset_ = 0;
  uint32_t records_left_ = 0;  // that reader_ has not returned
  uint64_t position_ = 0;
  bool has_position_ = false;
  uint64_t high_watermark_ = 0;
  int64_t skip_before_ms_ = 0;
  FetchThread fetch_;
};

}  // namespace cairn::client
