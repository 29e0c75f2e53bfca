// ChainRetention: applies a topic's retention to the archive of one partition. It deletes whole
// objects, oldest first, and a backlog in concurrent batches.
//
// The last object is never deleted, because the next one continues from its end.
//
// It advances the start marker (chain_start.h) before it deletes, so a crash leaves gaps only
// before the marker. Once a day, and more often while the chain grows, it compares the chain with
// the marker, to detect external deletions. The marker also covers records that a client has
// deleted, so that a restore omits them.
//
// For a restored partition it also deletes the linked objects, if this cluster has inherited them.
//
// Belongs to the executor on which the store responds. Pending requests keep it alive.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "archive/chain_start.h"
#include "archive/object_summary.h"
#include "env/clock.h"
#include "env/object_store.h"
#include "log/log.h"

namespace cairn::archive {

class ChainRetention : public std::enable_shared_from_this<ChainRetention> {
 public:
  // How often a restored partition checks whether its cluster has inherited the linked archive.
  static constexpr int64_t kHeirCheckMs = 600'000;

  // All dependencies outlive the pending requests.
  struct Dependencies {
    env::ObjectStore* store;
    env::Clock* clock;
    // Answers OK if, at a time after the call, the topic has this retention and this node leads the
    // partition. Precedes every removal.
    std::function<void(const log::RetentionPolicy&, absl::AnyInvocable<void(absl::Status)>)>
        confirm;
    // The minimum age for a deletion. An upload that timed out may still be in flight, and would
    // recreate a deleted object.
    int64_t least_age_ms = 0;
    // Gets the chain's start once a marker proves it, and before any deletion. May be empty.
    std::function<void(Offset)> on_start = {};
    // Whether another restored topic decides about the linked objects. May be empty.
    std::function<bool()> shares_origin = {};
  };
  // The size of the log, which size-based retention needs.
  struct LogExtent {
    std::optional<Offset> chain_end;  // absent: not known yet
    uint64_t chain_bytes = 0;         // as in ChainEnd
    uint64_t waiting_bytes = 0;       // not archived yet
    // False while the cluster has a node that would report a gap before the start marker as a loss.
    bool tolerates_gaps = true;
  };
  ChainRetention(Dependencies dependencies, std::string folder)
      : dependencies_(std::move(dependencies)), folder_(std::move(folder)) {}

  // True if Work has something to do. The oldest object is read once even without a retention
  // limit, for `kept`.
  bool IsDue(const log::RetentionPolicy& policy, const LogExtent& extent) const;
  // Does one step: finds the oldest object, deletes expired objects, or advances the start marker.
  // One call at a time.
  void Work(const log::RetentionPolicy& policy, const LogExtent& extent,
            absl::AnyInvocable<void(absl::Status)> done);

  // Compares the chain with its marker soon, because a reader has found a loss.
  void SuspectLoss() {
    if (!missing_) next_check_ms_ = not_before_ms_ = 0;
  }

  // True while IsDue is false only because a step is running, or the next one is delayed.
  bool is_waiting() const { return busy_ || NowMs() < not_before_ms_; }
  uint64_t removed() const { return removed_; }
  // The error of the last deletion, or OK if none is failing.
  const absl::Status& removal() const { return removal_; }

  // Records that are missing from the archive although no node has deleted them.
  struct Missing {
    Offset from;
    std::optional<Offset> to;  // absent: the chain has nothing left
  };
  const std::optional<Missing>& missing() const { return missing_; }

  // The retained part of the chain.
  struct Kept {
    Offset start;
    std::optional<uint64_t> bytes;  // approximate; absent for objects of early releases
  };
  // Absent: not known yet.
  std::optional<Kept> kept(const LogExtent& extent) const;

 private:
  struct Oldest {
    env::ObjectInfo object;
    ObjectSummary summary;
    bool is_last = false;  // the chain's last object is never deleted
  };

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  bool IsCheckDue(const LogExtent& extent) const;
  // The next start marker after a client has deleted records, or nullopt if none is due.
  std::optional<Offset> DeletionToMark(const log::RetentionPolicy& policy,
                                       const LogExtent& extent) const;
  void MarkDeletion(Offset start);
  void FindOldest();
  // Compares the first object's offset with the start marker, and then calls `next`.
  void CheckStart(Offset first, absl::AnyInvocable<void()> next);
  void CompareStart(Offset first, Offset marked);
  // `is_last` is true for the chain's only object.
  void ReadOldest(const env::ObjectInfo& object, bool is_last);
  void OnOldestOffline(const absl::Status& status, bool is_last);
  void Follow(const Oldest& link);
  // Calls `next` with whether this cluster has inherited the archive that `link` points to.
  void CheckInheritance(const Oldest& link, absl::AnyInvocable<void(bool)> next);
  void FindOldestInOrigin(const Oldest& link);
  void SetOldest(Oldest oldest);
  bool IsExpired(const ObjectSummary& object, const log::RetentionPolicy& policy,
                 const LogExtent& extent) const;
  // The oldest object, and the expired objects that directly follow it.
  struct Expired {
    std::vector<std::string> names;
    Offset end;
  };
  Expired OldestOnly() const { return {{oldest_->object.name}, oldest_->summary.end.offset}; }
  void ListCandidates(const log::RetentionPolicy& policy, const LogExtent& extent);
  void SelectExpired(const std::vector<env::ObjectInfo>& candidates,
                     const log::RetentionPolicy& policy, const LogExtent& extent);
  void Remove(const log::RetentionPolicy& policy, const Expired& expired);
  void RemoveNow(const std::string& folder, const Expired& expired);
  void AnnounceStart(Offset start) const;
  void FailToRemove(const absl::Status& status);
  void Finish(const absl::Status& status);

  const Dependencies dependencies_;
  const std::string folder_;
  std::optional<Oldest> oldest_;
  bool removed_oldest_ = false;  // oldest_ is outdated
  bool is_oldest_offline_ = false;
  bool has_limit_ = false;  // in the policy of the running step
  int64_t not_before_ms_ = 0;
  int64_t next_check_ms_ = 0;   // the next check for external deletions
  int64_t checked_ms_ = 0;      // the last one
  Offset checked_end_;          // the chain's end at that time
  int64_t next_marker_ms_ = 0;  // the earliest next marker for deleted records
  int64_t heir_ms_ = 0;         // the next check for an inheritance
  int links_ = 0;               // followed by the current FindOldest
  Offset link_end_;             // the lowest end of those links
  size_t last_batch_ = 0;       // objects in the last deletion
  int64_t last_batch_ms_ = 0;
  bool busy_ = false;
  uint64_t removed_ = 0;
  absl::Status removal_;
  std::optional<Offset> marker_;      // the start marker; absent: not read yet
  std::optional<StartMarker> wrote_;  // the last marker that this instance wrote
  std::optional<Missing> missing_;
  absl::AnyInvocable<void(absl::Status)> done_;
};

}  // namespace cairn::archive
