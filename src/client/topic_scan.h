// TopicScan: reads all partitions of a topic in one loop, with a bounded number of streams
// (docs/adr/0100). It stands behind TopicReader and `cairn consume --follow`.
//
// While it follows a topic, the first kMaxFollowedByStream partitions each keep a stream. Every
// other partition is visited when the TopicWatcher shows that it has grown: a visit reads to the
// partition's end and closes its stream. A scan that stops at the end only visits.
//
// Owned by one thread at a time; Cancel may come from any.
// Invariant: a partition has at most one reader, which begins where the previous one ended.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "cairn/consumer.h"
#include "cairn/record.h"
#include "client/partition_reader.h"
#include "client/topic_watcher.h"
#include "client/wakeup.h"

namespace cairn::client {

// Each stream takes a thread, and a connection has room for 1,024 calls of all kinds.
inline constexpr size_t kMaxFollowedByStream = 768;
inline constexpr size_t kMaxScanStreams = 896;

// Where a reader begins in one partition.
struct PartitionStart {
  StartAt at;           // not kLatest
  LogRange range = {};  // as for FetchThread
};

class TopicScan {
 public:
  using Result = Consumer::Result;

  // `starts` has one element for each partition. Of `options`, `prefetch_bytes` is shared by all
  // partitions, `topic_id` is required, and `partition` is ignored. An added partition is read from
  // its first record, or from `options.start` if that is a time.
  TopicScan(std::shared_ptr<Client> client, ConsumerOptions options,
            std::vector<PartitionStart> starts);

  // As Consumer::Next. While following, kEnd means that all partitions are finished.
  Result Next(GroupRecord& record, int64_t timeout_ms);
  // Stops reading the partition, which invalidates the last record.
  void Finish(int32_t partition);
  void Cancel();

  size_t partition_count() const { return partitions_.size(); }
  const absl::Status& status() const { return status_; }

 private:
  enum class State : uint8_t { kIdle, kDue, kOpen, kFinished };
  struct Partition {
    PartitionStart start;
    State state = State::kIdle;
    uint64_t visited_end = 0;  // of the range for which it was last visited
  };
  struct Reading {
    size_t partition;
    std::unique_ptr<PartitionReader> reader;
  };

  bool KeepsStream(size_t number) const;
  void AddPartition(PartitionStart start);
  void TakeSnapshot();
  void VisitIfGrown(size_t number, const TopicWatcher::Partition& seen);
  void OpenDue();
  void EndVisit(const Reading& reading);
  bool ReadAny(GroupRecord& record);
  void PassOn();

  const std::shared_ptr<Client> client_;  // shared with the rest of the program
  const ConsumerOptions options_;
  Wakeup wakeup_;  // signalled by the threads of the readers and of the watcher
  std::atomic<bool> cancelled_ = false;
  std::atomic<bool> has_snapshot_ = false;
  absl::Status status_;

  std::vector<Partition> partitions_;
  size_t finished_ = 0;
  std::deque<size_t> due_;  // partitions that wait for a stream
  std::vector<Reading> readers_;
  size_t current_ = 0;
  int turn_ = 0;                           // records of the current reader in a row
  std::unique_ptr<TopicWatcher> watcher_;  // null with stop_at_end
};

}  // namespace cairn::client
