#include "sim/checks/job_history.h"

namespace cairn::sim {
namespace {

// The clocks of machines may run a little fast.
constexpr int64_t kCertainLockMs = kJobLockMs * 9 / 10;

}  // namespace

void JobHistory::Fail(const JobId& job, std::string_view what) {
  world_.Find(base::StrCat("the job at ", job.topic, "/", job.partition, " offset ", job.offset,
                           " ", what));
}

void JobHistory::Delivered(const Delivery& delivery, int64_t sent_ms) {
  Job& job = jobs_[delivery.job];
  world_.coverage.Judged("job-delivery");
  if (job.finished_ms < sent_ms) Fail(delivery.job, "was delivered after it was finished");
  if (delivery.count < 1 || delivery.count > kJobDeliveryLimit) {
    Fail(delivery.job, base::StrCat("has delivery count ", delivery.count));
  }
  for (const auto& [count, received_ms] : job.received_ms) {
    if (count == delivery.count || (count > delivery.count && received_ms < sent_ms)) {
      Fail(delivery.job,
           base::StrCat("was delivered with count ", delivery.count, " after ", count));
    }
  }
  if (delivery.count > job.locked_count && world_.now_ms() < job.locked_until_ms) {
    Fail(delivery.job, "was delivered while another worker held it");
  }
  job.received_ms[delivery.count] = world_.now_ms();
}

void JobHistory::Locked(const Delivery& delivery, int64_t sent_ms) {
  Job& job = jobs_[delivery.job];
  if (delivery.count < job.locked_count) return;
  job.locked_count = delivery.count;
  job.locked_until_ms = sent_ms + kCertainLockMs;
}

void JobHistory::Acknowledging(const Delivery& delivery, groups::AckType type) {
  Job& job = jobs_[delivery.job];
  if (type == groups::AckType::kAccept) ++job.possible_accepts;
  if (type == groups::AckType::kRelease && job.locked_count == delivery.count)
    job.locked_until_ms = 0;
}

void JobHistory::Acknowledged(const Delivery& delivery, groups::AckType type, bool succeeded) {
  Job& job = jobs_[delivery.job];
  if (!succeeded && type == groups::AckType::kAccept) --job.possible_accepts;
  if (succeeded && (type == groups::AckType::kAccept || type == groups::AckType::kReject)) {
    job.finished_ms = std::min(job.finished_ms, world_.now_ms());
  }
}

void JobHistory::HasDeadLetter(const JobId& job) {
  world_.coverage.Reached("dead-letter");
  jobs_[job].has_dead_letter = true;
}

void JobHistory::CheckFinished(const groups::QueuePartition& partition, int64_t log_start,
                               const std::set<int64_t>& is_in_log, bool is_compacted) {
  for (const int64_t offset : is_in_log) Exists({partition.topic, partition.partition, offset});
  int64_t removed = 0;
  int64_t lettered = 0;
  const auto end = jobs_.lower_bound({partition.topic, partition.partition, partition.start});
  for (auto at = jobs_.lower_bound({partition.topic, partition.partition, 0}); at != end; ++at) {
    const auto& [id, job] = *at;
    world_.coverage.Judged("job-outcome");
    if (partition.discarded) return Fail(id, "is in a partition that has discarded jobs");
    if (job.has_dead_letter && id.offset >= log_start && !is_compacted &&
        ++lettered > partition.dead_lettered.value_or(0))
      return Fail(id, "has a dead letter that was not counted");
    if (job.possible_accepts > 0 || job.has_dead_letter) continue;
    if (is_compacted && !is_in_log.contains(id.offset)) continue;
    if (id.offset >= log_start)
      return Fail(id, "was neither accepted nor sent to the dead letters");
    if (++removed > partition.lost) return Fail(id, "was removed, but not counted as lost");
    world_.coverage.Reached("job-lost");
  }
}

}  // namespace cairn::sim
