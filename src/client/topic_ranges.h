// TopicRanges: DescribeRange for many partitions of one topic.
//
// A node's answer covers the whole topic, so asking once for each partition would cost the square
// of their number. This asks each leader once. Use an object for one operation, because its ranges
// do not advance. Thread-compatible.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client_impl.h"

namespace cairn::v1 {
class Partition;
}

namespace cairn::client {

class TopicRanges {
 public:
  // `client` outlives the object.
  TopicRanges(const Client::Impl& client, std::string topic, Isolation isolation)
      : client_(client), topic_(std::move(topic)), isolation_(isolation) {}

  // After this time, `Of` no longer waits for a partition to get a leader.
  void StopWaitingAt(std::chrono::system_clock::time_point time) { waits_until_ = time; }

  // As DescribeRange.
  absl::StatusOr<LogRange> Of(int32_t partition, RangeUse use);

 private:
  const Client::Impl& client_;
  const std::string topic_;
  const Isolation isolation_;
  std::map<int32_t, LogRange> known_;
  std::chrono::system_clock::time_point waits_until_ = std::chrono::system_clock::time_point::max();
};

// The range in a row of DescribeTopic, which the node at `address` has sent.
LogRange RangeOfRow(const v1::Partition& row, const std::string& address, Isolation isolation);

// Errors: NOT_FOUND with reason UNKNOWN_PARTITION.
absl::Status CheckPartition(const TopicInfo& topic, int32_t partition);

}  // namespace cairn::client
