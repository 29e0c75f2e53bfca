// ChainRetention: removes from the archive of a partition what the topic's retention lets go: whole
// objects, the oldest first, one at a time, so that a crash leaves no hole.
//
// The last object always stays: the next one begins where it ends.
//
// Notes where the chain begins before it removes anything (chain_start.h), and looks once a day
// whether somebody else has removed the beginning. A note also says which records a client has
// deleted, so that a restore leaves them out while their object is still there.
//
// Of a partition that was restored it removes the old objects, too, when its cluster is the heir of
// theirs.
//
// Belongs to the executor on which the store answers. Lives in a shared_ptr, which requests to the
// store keep.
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
  static constexpr int64_t kLookForHeirMs = 600'000;

  // All of it outlives what is under way.
  struct Dependencies {
    env::ObjectStore* store;
    env::Clock* clock;
    // Answers OK if, at a time after the call, the topic has this retention and this node leads the
    // partition. Precedes every removal.
    std::function<void(const log::RetentionPolicy&, absl::AnyInvocable<void(absl::Status)>)>
        confirm;
    // An object stays for so long once it is written. A request to write it that had no answer may
    // still be on its way, and would put it back, with a gap behind it.
    int64_t least_age_ms = 0;
  };
  // What is known of the rest of the log.
  struct Behind {
    std::optional<Offset> chain_end;  // absent: not known yet
    uint64_t chain_bytes = 0;         // as of ChainEnd
    uint64_t waiting_bytes = 0;       // not archived yet
    // False while the cluster has a node that would report a gap before the start marker as a loss.
    bool tolerates_gaps = true;
  };
  ChainRetention(Dependencies dependencies, std::string folder)
      : dependencies_(std::move(dependencies)), folder_(std::move(folder)) {}

  // Whether Work has something to do. It asks the store for nothing while the oldest object stays,
  // which it looks for once even if all is kept: for `kept`.
  bool IsDue(const log::RetentionPolicy& policy, const Behind& behind) const;
  // Looks which object is the oldest, removes it, or notes what was deleted; then `done`, with OK
  // or why not. One at a time.
  void Work(const log::RetentionPolicy& policy, const Behind& behind,
            absl::AnyInvocable<void(absl::Status)> done);

  uint64_t removed() const { return removed_; }
  // Why the store did not remove the last object that was to go; OK: it did, or none was to.
  const absl::Status& removal() const { return removal_; }

  // Records that should be in the archive, and are not: no node has removed them.
  struct Missing {
    Offset from;
    std::optional<Offset> to;  // absent: the chain has nothing left
  };
  const std::optional<Missing>& missing() const { return missing_; }

  // What the chain still has.
  struct Kept {
    Offset start;
    std::optional<uint64_t> bytes;  // about; absent: written by programs that did not sum them
  };
  // Absent: not known yet.
  std::optional<Kept> kept(const Behind& behind) const;

 private:
  struct Oldest {
    env::ObjectInfo object;
    ObjectSummary summary;
    bool is_last = false;  // and so it stays
  };

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  // Where the chain may begin, because a client has deleted what is before; nullopt: that is noted,
  // or not due.
  std::optional<Offset> DeletionToNote(const log::RetentionPolicy& policy,
                                       const Behind& behind) const;
  void NoteDeletion(Offset start);
  void Look();
  // Whether the chain begins where it may; then `next`.
  void CheckStart(Offset first, absl::AnyInvocable<void()> next);
  void JudgeStart(Offset first, Offset noted);
  // `is_last`: the chain has nothing behind it.
  void TakeOldest(const env::ObjectInfo& object, bool is_last);
  void Follow(const Oldest& link);
  // Calls `next` with whether this cluster has inherited the archive that `link` points to.
  void CheckInheritance(const Oldest& link, absl::AnyInvocable<void(bool)> next);
  void LookAtOrigin(const Oldest& link);
  void Take(Oldest oldest);
  bool IsExpired(const ObjectSummary& object, const log::RetentionPolicy& policy,
                 const Behind& behind) const;
  // The oldest object, and the expired objects that directly follow it.
  struct Expired {
    std::vector<std::string> names;
    Offset end;
  };
  Expired OldestOnly() const { return {{oldest_->object.name}, oldest_->summary.end.offset}; }
  void ListCandidates(const log::RetentionPolicy& policy, const Behind& behind);
  void SelectExpired(const std::vector<env::ObjectInfo>& candidates,
                     const log::RetentionPolicy& policy, const Behind& behind);
  void Remove(const log::RetentionPolicy& policy, const Expired& expired);
  void RemoveNow(const std::string& folder, const Expired& expired);
  void FailToRemove(const absl::Status& status);
  void Finish(const absl::Status& status);

  const Dependencies dependencies_;
  const std::string folder_;
  std::optional<Oldest> oldest_;
  bool removed_oldest_ = false;  // and so the next one is to be looked for
  int64_t not_before_ms_ = 0;
  int64_t next_look_ms_ = 0;  // for what others may have removed
  int64_t next_note_ms_ = 0;  // of what was deleted
  int64_t heir_ms_ = 0;       // when to look whether the chain has inherited what it links
  int links_ = 0;             // that were followed since Look
  Offset link_end_;           // the lowest end of those links
  size_t last_batch_ = 0;     // objects in the last deletion
  int64_t last_batch_ms_ = 0;
  bool busy_ = false;
  uint64_t removed_ = 0;
  absl::Status removal_;
  std::optional<Offset> noted_;     // where the chain may begin; absent: the store was not asked
  std::optional<StartNote> wrote_;  // the last note of this object
  std::optional<Missing> missing_;
  absl::AnyInvocable<void(absl::Status)> done_;
};

}  // namespace cairn::archive
