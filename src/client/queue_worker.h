// QueueWorker: the calls and the locks of one QueueConsumer.
//
// A thread renews the locks, and releases dropped jobs. Thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <thread>

#include "base/mutex.h"
#include "cairn/queue_consumer.h"
#include "cairn/v1/queues.pb.h"

namespace cairn::client {

class QueueWorker {
 public:
  QueueWorker(std::shared_ptr<Client> client, QueueOptions options);
  // Waits until the dropped jobs are released, or that has failed.
  ~QueueWorker();

  // Errors: as QueueConsumer::Next.
  absl::StatusOr<v1::ReceiveResponse> Receive(int32_t max_jobs, int64_t wait_ms);
  QueueStatus status();
  // Begins to renew the job's lock, and returns its number.
  uint64_t Hold(const v1::Job& job, int32_t lock_ms);
  bool IsLocked(uint64_t lock);
  // Both are for the job's acknowledgement.
  void SetError(uint64_t lock, std::string_view text);
  void Uncount(uint64_t lock);
  // Errors: as Job::Accept.
  absl::Status Acknowledge(std::span<const uint64_t> locks, v1::Acknowledgement::Action action,
                           std::optional<int32_t> delay_ms);
  // Releases the job soon, unless it was acknowledged.
  void Drop(uint64_t lock);

 private:
  using Clock = std::chrono::steady_clock;
  struct Held {
    v1::Acknowledgement next;  // a renewal, or the release of a dropped job
    Clock::time_point since;
    Clock::time_point until;  // the lock may have expired then
    bool uncounted = false;
  };
  struct Due {
    v1::AcknowledgeRequest request;
    std::vector<uint64_t> locks;  // of each acknowledgement
  };

  absl::StatusOr<v1::AcknowledgeResponse> Send(v1::AcknowledgeRequest request) const;
  // In the background, unless the last answer is recent.
  void DiscoverNodes() const;
  void NoteStatus(const v1::ReceiveResponse& response);
  void Maintain();
  // Waits for the next renewals and releases. While jobs are held, it also returns regularly with
  // none, so that a failed discovery is repeated. Nullopt: the worker ends.
  std::optional<std::vector<Due>> AwaitDue();
  void RenewWithin(int32_t lock_ms) CAIRN_REQUIRES(mutex_);

  const std::shared_ptr<Client> client_;  // shared with the application
  const QueueOptions options_;
  base::Mutex mutex_;
  base::CondVar changed_;
  std::map<uint64_t, Held> held_ CAIRN_GUARDED_BY(mutex_);
  uint64_t last_lock_ CAIRN_GUARDED_BY(mutex_) = 0;
  int32_t lock_ms_ CAIRN_GUARDED_BY(mutex_) = 0;
  Clock::time_point due_ CAIRN_GUARDED_BY(mutex_) = Clock::time_point::max();
  QueueStatus status_ CAIRN_GUARDED_BY(mutex_);
  bool allows_renewals_ CAIRN_GUARDED_BY(mutex_) = false;
  bool ends_ CAIRN_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace cairn::client
