// SenderContext: what the senders of one producer share.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "base/mutex.h"
#include "cairn/producer.h"
#include "client/buffer_budget.h"
#include "client/client_impl.h"
#include "client/open_calls.h"
#include "client/pending_batch.h"
#include "client/topic_limits.h"

namespace cairn::client {

// Outlives them and their streams. Thread-safe.
struct SenderContext {
  SenderContext(std::shared_ptr<Client> its_client, ProducerOptions its_options,
                int32_t its_partition_count, std::shared_ptr<const TopicLimits> its_limits)
      : client(std::move(its_client)),
        options(std::move(its_options)),
        partition_count(its_partition_count),
        limits(std::move(its_limits)),
        budget(options.buffer_bytes) {}

  const std::shared_ptr<Client> client;
  const ProducerOptions options;
  std::atomic<int32_t> partition_count;             // changed by the timer thread
  const std::shared_ptr<const TopicLimits> limits;  // shared with Brokers
  BufferBudget budget;
  const std::shared_ptr<OpenCalls> open_calls = std::make_shared<OpenCalls>();

  std::atomic<bool> cancelled = false;   // by Producer::Cancel
  std::atomic<bool> has_failed = false;  // any batch, ever

  // The partition that records without a key go to, until a batch of it is closed.
  std::atomic<int32_t> sticky_partition = 0;

  // The timer thread sleeps until `timer_wakes_at` (steady clock); `max` while it is awake.
  std::atomic<SteadyTime> timer_wakes_at = SteadyTime::max();
  base::Mutex timer_mutex;
  base::CondVar timer_alarm;
  bool timer_called CAIRN_GUARDED_BY(timer_mutex) = false;
  bool timer_stops CAIRN_GUARDED_BY(timer_mutex) = false;

  // Taken before a sender's mutex, never inside it.
  base::Mutex settled_mutex;
  base::CondVar settled;  // a batch was delivered, or a stream closed
  absl::Status first_failure CAIRN_GUARDED_BY(settled_mutex);  // since the last Flush

  base::Mutex streams_mutex;  // no other one is taken inside it
  std::map<std::string, size_t> kept_streams CAIRN_GUARDED_BY(streams_mutex);  // by address

  // Whether one more stream to this node may stay open while it is idle. Release it at its end.
  bool TryKeepStream(const std::string& address);
  void ReleaseStream(const std::string& address);

  // Makes the timer thread look again by `when`. Cheap when it would anyway.
  void WakeTimerBy(SteadyTime when);
  void NotifySettled();
};

inline absl::Status CancelledByCaller() {
  return absl::CancelledError("the producer was cancelled");
}

}  // namespace cairn::client
