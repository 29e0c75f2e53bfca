// DeliveryState: the delivery of one partition's records to one share group.
//
// Offsets from next() on were never delivered. Below it, only unfinished offsets take space, as
// ranges or in the schedule. Pure: time is an argument, in milliseconds of any one clock.
// Thread-compatible.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/types.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/share/acknowledgement.h"
#include "groups/share/job_schedule.h"
#include "groups/share/queue_report.h"
#include "kafka/error_code.h"

namespace cairn::groups {

// A worker, and the way by which it got its records.
struct LockHolder {
  std::string worker;
  NodeId node = {};
  int64_t run = 0;  // It identifies the node's process.
                    // It is 0 for a worker of cairn's own API, which has no sessions.
  int64_t session = 0;
  int64_t since_ms = 0;  // This is the time of its fetch. It is not stored.

  static void Fields(auto& self, auto& v) {
    v("worker", self.worker);
    v("node", self.node);
    v("run", self.run);
    v("session", self.session);
  }
  friend bool operator<(const LockHolder& a, const LockHolder& b) {
    return std::tie(a.session, a.run, a.worker) < std::tie(b.session, b.run, b.worker);
  }
};

// The values are stored.
enum class JobState : uint8_t { kAvailable, kAcquired, kDelayed, kFailed, kFinished };

// The offsets [first, end), which are in the same state.
struct JobRange {
  int64_t first = 0;
  int64_t end = 0;
  JobState state = JobState::kAvailable;
  JobFailure failure = JobFailure::kRejected;  // It is set for a failed range.
  bool is_discarded = false;                   // It is set only for a finished range.
  int16_t deliveries = 0;
  int32_t delay_ms = 0;  // This is the whole delay of a delayed range.
  int64_t until_ms = 0;  // The lock or the delay ends then.
  // These are set for an acquired range. The ranges of one fetch share the holder.
  int64_t ticket = 0;
  std::shared_ptr<const LockHolder> holder = nullptr;
  // The error that the worker reported for a failed job.
  std::shared_ptr<const std::string> error = nullptr;

  int64_t size() const { return end - first; }
};

struct DeliveryRules {
  int32_t lock_ms = 0;
  int32_t delivery_limit = 0;
  int32_t max_unfinished = 0;
  // Without a value, the default of the worker's protocol applies.
  std::optional<int32_t> retry_delay_ms = {};
  int32_t max_retry_delay_ms = 0;
  bool allows_renewals = true;
  // A job that fails by its delivery time is never discarded.
  cluster::Discards discards = cluster::Discards::kNone;
};

class DeliveryState {
 public:
  // What every transition needs.
  struct Context {
    const DeliveryRules& rules;
    int64_t now_ms;
    JobOutcomes& outcomes;
    int64_t wall_ms = 0;        // The schedule uses this clock.
    int64_t schedule_room = 0;  // The schedule may gain this many jobs.
    // A job that fails now keeps this much of its error, or none with 0.
    size_t max_error_bytes = 0;
  };
  // One fetch, which may take from several partitions.
  struct Fetch {
    std::shared_ptr<const LockHolder> holder;
    int64_t ticket = 0;
    int64_t wanted = 0;       // It wants this many further records.
    int64_t new_offsets = 0;  // This many more may be delivered for the first time.
    std::vector<ShareGrant> grants = {};
    int64_t kept_for_due = 0;  // Only scheduled jobs may use this part of `new_offsets`.
  };
  // With kRepeated, an earlier attempt may have released the records already.
  enum class Attempt : uint8_t { kFirst, kRepeated };
  enum class Delivery : uint8_t { kCounts, kIsUndone };

  explicit DeliveryState(int64_t start = 0) : next_(start) {}

  int64_t next() const { return next_; }
  int64_t start() const {
    return std::min(ranges_.empty() ? next_ : ranges_.begin()->first, schedule_.first_offset());
  }
  int64_t count(JobState state) const { return counts_[static_cast<size_t>(state)]; }
  // The count excludes the scheduled jobs, which have their own limits.
  int64_t unfinished() const { return counts_[0] + counts_[1] + counts_[2] + counts_[3]; }
  const std::map<int64_t, JobRange>& ranges() const { return ranges_; }
  const JobSchedule& schedule() const { return schedule_; }
  size_t error_bytes() const { return error_bytes_; }
  // The finished offsets above start().
  base::OffsetSpans Finished() const;
  // How many scheduled jobs may be delivered now.
  int64_t RoomForDue(const DeliveryRules& rules) const;
  // Whether a fetch below `end` would begin with a job's last allowed delivery.
  bool OffersLastDelivery(const DeliveryRules& rules, int64_t end) const;
  // Maps each holder to the number of its records.
  const std::map<LockHolder, int64_t>& holders() const { return holders_; }
  size_t holder_name_bytes() const { return holder_name_bytes_; }
  // The lowest offset that waits for another delivery, or kNoOffer.
  int64_t first_available() const { return available_.empty() ? kNoOffer : *available_.begin(); }
  // The time at which Expire has work, or INT64_MAX if it has none.
  int64_t due_ms() const { return timers_.empty() ? INT64_MAX : timers_.begin()->first; }
  // The lowest failed offsets, up to `max_records`.
  std::vector<JobRange> Failed(int64_t max_records) const;

  // Locks the lowest deliverable offsets below `end`, and `spread` new offsets for each wanted
  // record. A record's last allowed delivery is alone in its fetch.
  void Acquire(const Context& context, int64_t end, int64_t spread, Fetch& fetch);
  // Applies all acknowledgements, or none. Errors: kInvalidRequest if they do not ascend, or name
  // an offset that was never delivered; kInvalidRecordState for an offset that `worker` does not
  // hold, except that finishing a record again succeeds.
  kafka::ErrorCode Acknowledge(const Context& context, const std::string& worker,
                               std::span<const AckRange> acks, Attempt attempt);
  // Returns the number of offsets that are lost. `gaps` are as in Trim.
  int64_t Apply(const Context& context, const ReadNote& note, const base::OffsetSpans& gaps = {});
  // Ends the selected locks, without a back-off.
  void Unlock(const Context& context, absl::FunctionRef<bool(const JobRange&)> selects,
              Delivery delivery);
  // Ends the locks and delays that are due.
  void Expire(const Context& context);
  // Gives each lock a full duration.
  void RestartLocks(const Context& context);
  // Finishes the waiting offsets below `log_start`, and returns their number, without those in
  // `gaps`.
  int64_t Trim(int64_t log_start, const base::OffsetSpans& gaps = {});
  // Cuts the errors of failed jobs to `max_bytes` each, and takes their stored size from `room`.
  // One that does not fit even then is dropped.
  void ShortenErrors(size_t max_bytes, size_t& room);
  // The stored size of the errors, if they were cut like that.
  size_t ErrorBytesIfCut(size_t max_bytes) const;
  // Finishes the failed jobs within `span`, and returns their number.
  int64_t FinishFailed(OffsetSpan span);
  // Finishes the failed jobs that a worker has had.
  void DiscardFailed();
  // Returns the number of jobs that were discarded since the last call.
  int64_t PopDiscarded() { return std::exchange(discarded_, 0); }
  // Finishes the offsets in any state. The undelivered ones between them are scheduled as due.
  // Returns false if it has stopped early, because that needs more than `schedule_room`.
  bool Finish(const base::OffsetSpans& spans, int64_t schedule_room);

  // ---- storage ----

  // Returns the offsets that changed since the last call. The spans ascend, are disjoint, and split
  // no range.
  std::vector<OffsetSpan> PopChanges();
  // Finishes `cleared`, and then sets `ranges`, which lie below `next`.
  void Restore(int64_t next, std::span<const OffsetSpan> cleared, std::vector<JobRange> ranges);
  // Adds ascending jobs whose offsets are finished.
  void RestoreScheduled(std::span<const ScheduledJob> jobs);

 private:
  // Calls `change` for the unfinished ranges within `span`. It returns whether to store the result.
  // A range that it finishes with `is_discarded` is counted.
  void Change(OffsetSpan span, absl::FunctionRef<bool(JobRange&)> change);
  void AcquireScheduled(const Context& context, int64_t end, Fetch& fetch);
  void Schedule(const Context& context, const ReadNote& note);
  void SplitAt(int64_t offset);
  void Insert(JobRange range);
  void AddToIndexes(const JobRange& range);
  void RemoveFromIndexes(const JobRange& range);
  bool MayAcknowledge(const std::string& worker, const AckRange& ack, Attempt attempt) const;

  int64_t next_;
  // Here and in the indexes below, the key of a range is its first offset.
  std::map<int64_t, JobRange> ranges_;
  std::vector<OffsetSpan> changes_;
  JobSchedule schedule_;

  std::set<int64_t> available_;
  std::set<int64_t> failed_;
  std::set<std::pair<int64_t, int64_t>> timers_;  // Each has a range's until_ms and first.
  std::map<LockHolder, int64_t> holders_;
  size_t holder_name_bytes_ = 0;
  size_t error_bytes_ = 0;
  int64_t discarded_ = 0;
  std::array<int64_t, 4> counts_ = {};  // The index is a JobState.
};

}  // namespace cairn::groups
