// TransactionWait: lets `cairn consume` read past the transactions that are open when it starts.
//
// A committed read ends at the oldest open transaction, although acknowledged records of other
// producers may follow it. Thread-compatible.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client_impl.h"
#include "client/topic_ranges.h"

namespace cairn::apps {

class TransactionWait {
 public:
  // All waits together take at most the client's timeout. `client` outlives the object.
  TransactionWait(const Client::Impl& client, std::string topic);

  // Waits until the committed records of the partition reach `end`, or the time is used up. Returns
  // its latest range in both cases. Errors: those of TopicRanges; CANCELLED after an interrupt.
  absl::StatusOr<client::LogRange> Until(int32_t partition, uint64_t end);

  // The error of a read that has ended at the transaction that is open in `range`.
  absl::Status StillOpen(int32_t partition, const client::LogRange& range) const;

 private:
  const Client::Impl& client_;
  const std::string topic_;
  std::chrono::steady_clock::duration left_;
  // One answer serves all partitions of a leader, which a transaction often spans.
  std::optional<client::TopicRanges> ranges_;
};

}  // namespace cairn::apps
