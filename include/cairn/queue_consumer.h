// QueueConsumer: a worker of a queue. Any number of workers share the records of some topics, and
// acknowledge each record. Delivery is at least once, in no fixed order.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cairn/client.h"
#include "cairn/export.h"
#include "cairn/owned_record.h"
#include "cairn/status.h"

namespace cairn {

namespace client {
class QueueWorker;
}  // namespace client

struct QueueOptions {
  std::string group = {};
  std::vector<std::string> topics = {};
  // Unique among the queue's workers, and shown to operators. "": the host name and a random
  // number.
  std::string worker = {};
  // A job's lock is renewed for this long, so a hung worker loses its job in the end.
  int64_t max_hold_ms = 3'600'000;
};

// What the last response has said about the queue. A node before 0.6 leaves the defaults.
struct QueueStatus {
  int32_t delivery_limit = 0;
  std::string dead_letter_topic = {};
  bool discards_failed = false;
  bool paused = false;
  bool may_have_more = false;  // the wait has ended before it was clear that no job is available
  bool created = false;  // a request of this consumer has created the queue. Needs nodes of 0.7
};

// A record that is locked for this worker. Its lock is renewed in the background. A job that is
// destroyed without an acknowledgement is released. Thread-compatible; may outlive its consumer.
class CAIRN_EXPORT Job {
 public:
  Job(Job&& other) noexcept = default;
  Job& operator=(Job&& other) noexcept;
  ~Job();

  const OwnedRecord& record() const { return record_; }
  // 1 at the first delivery.
  int32_t delivery_count() const { return delivery_count_; }
  // False once another worker may get the job. Long work should check this, and stop.
  bool IsLocked() const;
  // If Release or Reject makes the job fail, its dead letter has the first 512 bytes of this text.
  void SetError(std::string_view text);

  // Call one of these, once. After OK, the result is on disk on a majority. Errors: ABORTED if the
  // lock was lost, so that another worker may get the job; UNAVAILABLE or DEADLINE_EXCEEDED after
  // the client's timeout, with an unknown result; FAILED_PRECONDITION for a second call.
  absl::Status Accept();
  // The job is delivered again after `delay_ms`, by default after the queue's back-off.
  absl::Status Release(std::optional<int32_t> delay_ms = std::nullopt);
  // The job fails permanently, and goes to the dead-letter topic if there is one.
  absl::Status Reject();
  // The job is available again at once, and this delivery does not count.
  absl::Status Return();

 private:
  friend class QueueConsumer;
  Job(std::shared_ptr<client::QueueWorker> worker, uint64_t lock, OwnedRecord record,
      int32_t delivery_count);

  std::shared_ptr<client::QueueWorker> worker_;  // shared with the consumer; null after a move
  uint64_t lock_;
  OwnedRecord record_;
  int32_t delivery_count_;
};

// Thread-safe.
class CAIRN_EXPORT QueueConsumer {
 public:
  // Makes no call. The first Next creates the queue if necessary.
  QueueConsumer(std::shared_ptr<Client> client, QueueOptions options);

  // Waits up to `wait_ms` for a job; nullopt if none has come. Errors: INVALID_ARGUMENT; NOT_FOUND
  // (UNKNOWN_TOPIC); FAILED_PRECONDITION for a consumer group; PERMISSION_DENIED; UNAVAILABLE or
  // DEADLINE_EXCEEDED after the client's timeout.
  absl::StatusOr<std::optional<Job>> Next(int64_t wait_ms);
  // As Next, for up to `max_jobs` (at most 10,000). Returns as soon as there is one.
  absl::StatusOr<std::vector<Job>> NextJobs(int32_t max_jobs, int64_t wait_ms);
  // Accepts up to 10,000 jobs of this consumer with one call. Errors: as Job::Accept. After
  // ABORTED, the other jobs are accepted.
  absl::Status AcceptAll(std::span<Job> jobs);
  QueueStatus status() const;

 private:
  std::shared_ptr<client::QueueWorker> worker_;  // shared with the jobs
};

}  // namespace cairn
