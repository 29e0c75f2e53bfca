#include "cairn/topic_reader.h"

#include <atomic>
#include <chrono>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/admin.h"
#include "client/bell.h"
#include "client/log.h"
#include "client/partition_reader.h"

namespace cairn {
namespace {

using Clock = std::chrono::steady_clock;

}  // namespace

class TopicReader::Impl {
 public:
  Impl(std::shared_ptr<Client> client, ReadTopicOptions options)
      : client_(std::move(client)), options_(std::move(options)), status_(Open()) {}
  ~Impl() {
    if (status_.ok() || asked_ || absl::IsCancelled(status_)) return;
    client::Log(LogLevel::kError, base::StrCat("reading topic '", options_.topic, "' ended early: ",
                                               base::StdView(status_.message())));
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Result Next(GroupRecord& record, int64_t timeout_ms) {
    const auto deadline = timeout_ms < 0 ? Clock::time_point::max()
                                         : Clock::now() + std::chrono::milliseconds(timeout_ms);
    while (status_.ok()) {
      const uint64_t rings = bell_.rings();
      if (cancelled_) {
        status_ = absl::CancelledError("the reader was cancelled");
        break;
      }
      if (ReadAny(record)) return Result::kRecord;
      if (!status_.ok()) break;
      if (readers_.empty()) return Result::kEnd;
      if (Clock::now() >= deadline) return Result::kTimeout;
      bell_.Await(rings, deadline);
    }
    return Result::kError;
  }

  const absl::Status& status() const {
    asked_ = true;
    return status_;
  }
  void Cancel() {
    cancelled_ = true;
    bell_.Ring();
  }

 private:
  struct Reading {
    int32_t partition;
    std::unique_ptr<client::PartitionReader> reader;
  };

  absl::Status Open() {
    if (options_.start.kind == StartAt::Kind::kOffset) {
      return absl::InvalidArgumentError(
          "a topic must be read from the earliest record, the latest record or a time, because "
          "offsets differ between partitions");
    }
    CAIRN_ASSIGN_OR_RETURN(const TopicInfo topic, Admin(client_).DescribeTopic(options_.topic));
    topic_id_ = topic.id;
    const auto count = static_cast<size_t>(topic.partition_count);
    if (count > client::kMaxReaders) {
      return absl::ResourceExhaustedError(
          base::StrCat("topic '", options_.topic, "' has ", topic.partition_count,
                       " partitions; one reader can read ", client::kMaxReaders));
    }
    for (int32_t i = 0; i < topic.partition_count; ++i) {
      client::LogRange range;
      StartAt start = options_.start;
      if (start.kind == StartAt::Kind::kLatest || !options_.follow) {
        CAIRN_ASSIGN_OR_RETURN(
            range, client::DescribeRange(client_->impl(), options_.topic, i,
                                         client::RangeUseFor(start), options_.isolation));
      }
      if (start.kind == StartAt::Kind::kLatest) start = StartAt::Offset(range.high_watermark);
      ConsumerOptions options =
          client::WithShareOf(options_.prefetch_bytes, count,
                              {.topic = options_.topic,
                               .partition = i,
                               .start = start,
                               .stop_at_end = !options_.follow,
                               .reconnect_timeout_ms = options_.reconnect_timeout_ms,
                               .topic_id = topic_id_,
                               .isolation = options_.isolation});
      readers_.push_back(
          {i, std::make_unique<client::PartitionReader>(
                  client_, std::move(options), std::move(range), [this] { bell_.Ring(); })});
    }
    return absl::OkStatus();
  }

  // Goes on with the same partition for a while, and then with the next one that has something.
  bool ReadAny(GroupRecord& record) {
    if (turn_ >= client::kTurn) PassOn();
    for (size_t tries = readers_.size(); tries > 0 && !readers_.empty(); --tries) {
      current_ %= readers_.size();
      Reading& reading = readers_[current_];
      switch (reading.reader->Next(record, 0)) {
        case Result::kRecord:
          record.topic = options_.topic;
          record.partition = reading.partition;
          record.topic_id = topic_id_;
          ++turn_;
          return true;
        case Result::kTimeout:
          PassOn();
          break;
        case Result::kEnd:
          readers_.erase(readers_.begin() + static_cast<std::ptrdiff_t>(current_));
          turn_ = 0;
          break;
        case Result::kError:
          status_ = reading.reader->status();
          return false;
      }
    }
    return false;
  }
  void PassOn() {
    ++current_;
    turn_ = 0;
  }

  const std::shared_ptr<Client> client_;  // shared with the rest of the program
  const ReadTopicOptions options_;
  std::string topic_id_;
  client::Bell bell_;
  std::atomic<bool> cancelled_ = false;
  std::vector<Reading> readers_;  // of partitions that have not ended; their threads ring the bell
  size_t current_ = 0;
  int turn_ = 0;                // records of it in a row
  absl::Status status_;         // behind what Open fills
  mutable bool asked_ = false;  // somebody has looked at the status
};

TopicReader::TopicReader(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
TopicReader::TopicReader(TopicReader&& from) noexcept = default;
TopicReader& TopicReader::operator=(TopicReader&& from) noexcept = default;
TopicReader::~TopicReader() = default;

TopicReader::Result TopicReader::Next(GroupRecord& record, int64_t timeout_ms) {
  return impl_->Next(record, timeout_ms);
}
const absl::Status& TopicReader::status() const { return impl_->status(); }
void TopicReader::Cancel() { impl_->Cancel(); }

TopicReader ReadTopic(std::shared_ptr<Client> client, ReadTopicOptions options) {
  return TopicReader(std::make_unique<TopicReader::Impl>(std::move(client), std::move(options)));
}

}  // namespace cairn
