#include "client/topic_scan.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "client/timeouts.h"

namespace cairn::client {

TopicScan::TopicScan(std::shared_ptr<Client> client, ConsumerOptions options,
                     std::vector<PartitionStart> starts)
    : client_(std::move(client)), options_(std::move(options)) {
  for (PartitionStart& start : starts) AddPartition(std::move(start));
  OpenDue();
  if (options_.stop_at_end) return;

  watcher_ = std::make_unique<TopicWatcher>(client_, options_, [this] {
    has_snapshot_ = true;
    wakeup_.Signal();
  });
}

TopicScan::Result TopicScan::Next(GroupRecord& record, int64_t timeout_ms) {
  // The clock and the bell are used only when there is no record, which keeps a record cheap.
  std::optional<Wakeup::Clock::time_point> deadline;
  uint64_t signals = 0;
  while (status_.ok()) {
    if (cancelled_) {
      status_ = absl::CancelledError("the reader was cancelled");
      break;
    }
    if (has_snapshot_) TakeSnapshot();
    if (ReadAny(record)) return Result::kRecord;
    if (!status_.ok()) break;
    if (finished_ == partitions_.size()) return Result::kEnd;
    if (timeout_ms == 0) return Result::kTimeout;

    if (!deadline) {
      deadline = DeadlineAfter(timeout_ms);
    } else if (Wakeup::Clock::now() >= *deadline) {
      return Result::kTimeout;
    } else {
      wakeup_.Await(signals, *deadline);
    }
    signals = wakeup_.signals();
  }
  return Result::kError;
}

void TopicScan::Finish(int32_t partition) {
  const auto number = static_cast<size_t>(partition);
  const State before = std::exchange(partitions_[number].state, State::kFinished);
  if (before != State::kFinished) ++finished_;
  std::erase(due_, number);
  std::erase_if(readers_, [number](const Reading& one) { return one.partition == number; });
  OpenDue();
}

void TopicScan::Cancel() {
  cancelled_ = true;
  wakeup_.Signal();
}

bool TopicScan::KeepsStream(size_t number) const {
  return !options_.stop_at_end && number < kMaxFollowedByStream;
}

void TopicScan::AddPartition(PartitionStart start) {
  const size_t number = partitions_.size();
  Partition& partition = partitions_.emplace_back(Partition{.start = std::move(start)});
  if (options_.stop_at_end && partition.start.range.HasNothingFrom(partition.start.at)) {
    partition.state = State::kFinished;
    ++finished_;
  } else if (options_.stop_at_end || KeepsStream(number)) {
    partition.state = State::kDue;
    due_.push_back(number);
  }
}

void TopicScan::TakeSnapshot() {
  has_snapshot_ = false;
  const std::optional<TopicWatcher::Snapshot> snapshot = watcher_->Take();
  if (!snapshot) return;
  if (!snapshot->ok()) {
    status_ = snapshot->status();
    return;
  }

  const std::vector<TopicWatcher::Partition>& seen = **snapshot;
  const bool starts_by_time = options_.start.kind == StartAt::Kind::kTimestamp;
  while (partitions_.size() < seen.size()) {
    AddPartition({.at = starts_by_time ? options_.start : StartAt::Earliest()});
  }
  for (size_t number = 0; number < seen.size(); ++number) VisitIfGrown(number, seen[number]);
  OpenDue();
}

void TopicScan::VisitIfGrown(size_t number, const TopicWatcher::Partition& seen) {
  Partition& partition = partitions_[number];
  if (partition.state != State::kIdle) return;
  const LogRange& range = seen.range;
  StartAt& at = partition.start.at;
  // If the node does not know the range, the visit finds the records or the precise error.
  const bool may_have_grown =
      range.is_valid ? range.high_watermark > partition.visited_end && !range.HasNothingFrom(at)
                     : seen.has_leader;
  if (!may_have_grown) return;

  // The last visit found only markers after its last record, and retention may have removed them.
  if (range.is_valid && at.kind == StartAt::Kind::kOffset) {
    const uint64_t removed_end = std::min(range.log_start, partition.visited_end);
    at = StartAt::Offset(std::max(static_cast<uint64_t>(at.value), removed_end));
  }
  partition.start.range = range.is_valid ? range : LogRange();
  partition.state = State::kDue;
  due_.push_back(number);
}

void TopicScan::OpenDue() {
  const size_t streams = std::min(partitions_.size(), kMaxScanStreams);
  while (!due_.empty() && readers_.size() < kMaxScanStreams) {
    const size_t number = due_.front();
    due_.pop_front();
    Partition& partition = partitions_[number];
    partition.state = State::kOpen;

    ConsumerOptions options = WithShareOf(options_.prefetch_bytes, streams, options_);
    options.partition = static_cast<int32_t>(number);
    options.start = partition.start.at;
    options.stop_at_end = !KeepsStream(number);
    readers_.push_back({number, std::make_unique<PartitionReader>(client_, std::move(options),
                                                                  partition.start.range,
                                                                  [this] { wakeup_.Signal(); })});
  }
}

void TopicScan::EndVisit(const Reading& reading) {
  Partition& partition = partitions_[reading.partition];
  if (options_.stop_at_end) {
    partition.state = State::kFinished;
    ++finished_;
    return;
  }
  if (reading.reader->has_position())
    partition.start.at = StartAt::Offset(reading.reader->position());
  partition.visited_end = std::max(partition.visited_end, partition.start.range.high_watermark);
  partition.state = State::kIdle;
}

// Stays with one partition for a while, and then continues with the next one that has records.
bool TopicScan::ReadAny(GroupRecord& record) {
  if (turn_ >= kTurn) PassOn();
  for (size_t empty = 0; status_.ok() && empty < readers_.size();) {
    current_ %= readers_.size();
    Reading& reading = readers_[current_];
    switch (reading.reader->Next(record, 0)) {
      case Result::kRecord:
        record.topic = options_.topic;
        record.partition = static_cast<int32_t>(reading.partition);
        record.topic_id = options_.topic_id;
        ++turn_;
        return true;
      case Result::kTimeout:
        PassOn();
        ++empty;
        break;
      case Result::kEnd:
        EndVisit(reading);
        readers_.erase(readers_.begin() + static_cast<std::ptrdiff_t>(current_));
        OpenDue();
        turn_ = 0;
        // A new reader may have taken the place of an old one that this round has not asked yet.
        wakeup_.Signal();
        break;
      case Result::kError:
        status_ = reading.reader->status();
        break;
    }
  }
  return false;
}

void TopicScan::PassOn() {
  ++current_;
  turn_ = 0;
}

}  // namespace cairn::client
