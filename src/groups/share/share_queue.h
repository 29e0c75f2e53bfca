// ShareQueue: the live delivery state of all partitions of one share group.
//
// It is ahead of the ShareTable by the records that are not committed yet. A partition's *offer* is
// the lowest offset that a fetch could get. Agents remember offers, so they must learn when one
// falls. Pure; thread-compatible.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "groups/share/last_deliveries.h"
#include "groups/share/share_calls.h"
#include "groups/share/share_table.h"
#include "groups/topic_catalog.h"

namespace cairn::groups {

class ShareQueue {
 public:
  // The space that the group's owner has left.
  enum class Room : uint8_t { kNone, kLittle, kEnough };
  // The group keeps these current.
  struct Conditions {
    DeliveryRules rules;
    bool is_paused = false;
    bool is_managed = false;  // Every node has feature::kManagedQueues.
    int64_t max_scheduled = 0;
    Room room = Room::kEnough;
    int64_t now_ms = 0;  // This time is monotonic.
    int64_t wall_ms = 0;
    // It returns cluster::PartitionInfo::gaps, and may be empty.
    std::function<base::OffsetSpans(const SharePartition&)> find_gaps = {};
  };
  struct Partition {
    QueueHeader header;
    DeliveryState state{0};
    bool writes_whole = false;  // Its next record holds the whole state.
    bool is_held = false;       // It follows TopicCatalog::IsHeld.
    int64_t offer = kNoOffer;
    int64_t lowered_in = 0;  // The offer last fell in this version.
  };

  // `conditions` and `topics` outlive the queue. Each stored lock gets a full duration.
  ShareQueue(const ShareTable& stored, const Conditions& conditions, const TopicCatalog& topics);

  const std::map<QueueKey, Partition>& partitions() const { return partitions_; }
  // Also returns null for a partition of another topic with that name.
  const Partition* Find(const SharePartition& id) const;
  // The first partition with jobs under this name, or null.
  const Partition* FindTopic(const std::string& name) const;
  bool has_locks() const { return holders_ > 0; }
  int64_t unfinished() const { return unfinished_; }
  int64_t failed() const { return failed_; }
  int64_t scheduled() const { return scheduled_; }
  // What the partitions, the scheduled jobs and excess errors leave of kMaxScheduleBytes.
  size_t spare_bytes() const;
  // Whether a Kafka worker has held jobs without a break since then.
  bool HasSessionBusySince(int64_t time_ms) const;
  const JobOutcomes& outcomes() const { return outcomes_; }
  // Expire has no work before this time.
  int64_t due_ms() const { return due_ms_; }
  // Rises when an offer falls.
  int64_t version() const { return version_; }

  // Requires valid partition indexes.
  std::vector<ShareExchangeAnswer::Step> Exchange(const ShareExchangeCall& call);
  void Expire();
  void RestartLocks();
  void EndSessions(absl::FunctionRef<bool(const LockHolder&)> selects,
                   DeliveryState::Delivery delivery);

  // Drops the partition's deliveries, and starts at `start`.
  void Reset(QueueHeader header, int64_t start);
  void Remove(const QueueKey& key);
  // These ignore an unknown partition.
  void SetOrigin(const SharePartition& id, OffsetOrigin origin);
  void Trim(const SharePartition& id, int64_t log_start);
  void FinishFailed(const SharePartition& id, OffsetSpan span);
  // As DeliveryState::Finish.
  bool Finish(const SharePartition& id, const base::OffsetSpans& spans);
  // For the mirror, the partition has a commit by the group itself.
  void NoteOwnCommit(const SharePartition& id);

  // Appends the records of the changes since the last call, and updates the offers.
  void PopRecords(std::vector<std::string>& records);

 private:
  DeliveryState::Context context();
  Partition* FindMutable(const SharePartition& id);
  // Every change of a state goes through this, which keeps the totals.
  void Update(Partition& partition, absl::FunctionRef<void(DeliveryState&)> change);
  ErrorCode Acknowledge(Partition* partition, const ShareStep& step, const AckSet& acks);
  void Close(const ShareExchangeCall& call, const ShareStep& step);
  base::OffsetSpans GapsOf(const Partition& partition) const;
  void ApplyNote(Partition& partition, const ReadNote& note);
  // kMaxAllErrorBytes, and what the partitions and the scheduled jobs leave of kMaxScheduleBytes.
  size_t error_room() const;
  bool HasTooLongErrors() const;
  // Cuts all errors to the greatest length at which they fit into kMaxAllErrorBytes.
  void ShortenErrors();
  bool HoldsAny(const std::string& worker) const;
  void Acquire(const ShareStep::Source& source, Partition& partition, DeliveryState::Fetch& fetch);
  void NoteTimers(const DeliveryState& state);
  // Returns false if the worker is held back.
  bool Fetch(const ShareStep& step, const std::vector<Partition*>& named,
             DeliveryState::Fetch& fetch);
  bool MayLock() const;
  int64_t RoomForNewOffsets() const;
  int64_t KeptForDue() const;
  void UpdateOffer(Partition& partition);
  void FollowHolds();

  const std::string group_;
  const Conditions& conditions_;
  const TopicCatalog& topics_;
  std::map<QueueKey, Partition> partitions_;
  std::set<QueueKey> changed_;
  JobOutcomes outcomes_ = {};
  int64_t unfinished_ = 0;
  int64_t failed_ = 0;
  int64_t holders_ = 0;
  int64_t scheduled_ = 0;
  size_t error_bytes_ = 0;
  size_t partition_bytes_ = 0;
  LastDeliveries last_deliveries_;
  int64_t due_ms_ = INT64_MAX;
  int64_t version_ = 0;
  int64_t holds_version_ = -1;  // This is a version of the catalog.
                                // The limits that all offers depend on.
  std::tuple<bool, bool, bool, int32_t> offered_under_;
};

}  // namespace cairn::groups
