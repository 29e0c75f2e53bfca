// JobHistory: what the workers of the simulated queue were told, and the rules that it must obey.
//
// Responses overtake each other, so the rules compare when a request was sent with when another was
// answered.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "groups/share/acknowledgement.h"
#include "groups/share/queue_report.h"
#include "sim/world.h"

namespace cairn::sim {

inline constexpr int32_t kJobLockMs = 2'000;
inline constexpr int32_t kJobDeliveryLimit = 4;

struct JobId {
  std::string topic;
  int32_t partition = 0;
  int64_t offset = 0;

  friend auto operator<=>(const JobId&, const JobId&) = default;
};

class JobHistory {
 public:
  struct Delivery {
    JobId job;
    int32_t count = 0;
  };

  explicit JobHistory(World& world) : world_(world) {}

  // The record was committed.
  void Exists(const JobId& job) { jobs_.try_emplace(job); }
  void Delivered(const Delivery& delivery, int64_t sent_ms);
  // Nobody else may get the job within the lock that this request has acquired or renewed.
  void Locked(const Delivery& delivery, int64_t sent_ms);
  void Acknowledging(const Delivery& delivery, groups::AckType type);
  // Only for a definite answer.
  void Acknowledged(const Delivery& delivery, groups::AckType type, bool succeeded);
  void HasDeadLetter(const JobId& job);

  // Every job below the start offset must be accepted, have a dead letter, or be removed.
  // `is_in_log` has the offsets from `log_start` on, unless compaction has removed them.
  void CheckFinished(const groups::QueuePartition& partition, int64_t log_start,
                     const std::set<int64_t>& is_in_log, bool is_compacted);

 private:
  struct Job {
    std::map<int32_t, int64_t> received_ms;  // by delivery count
    int32_t locked_count = 0;
    int64_t locked_until_ms = 0;
    int32_t possible_accepts = 0;
    int64_t finished_ms = INT64_MAX;  // when a worker learned that
    bool has_dead_letter = false;
  };

  void Fail(const JobId& job, std::string_view what);

  World& world_;
  std::map<JobId, Job> jobs_;
};

}  // namespace cairn::sim
