// GroupSync: makes the committed offsets of one cluster's consumer groups follow another's
// (docs/adr/0056).
//
// The caller takes a snapshot of the offsets, reads the log ends, waits until those are copied, and
// stores the snapshot. So an offset never arrives before the records that its group wrote earlier.
//
// Owned by one thread, which its calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/topic.h"
#include "env/clock.h"
#include "mirror/context.h"
#include "mirror/group_store.h"

namespace cairn::mirror {

// A topic and a partition.
using Place = GroupOffsets::key_type;
// The broker::TopicMirror::epoch of each topic whose offsets are copied.
using MirrorEpochs = std::map<std::string, int32_t>;
MirrorEpochs EpochsOf(const std::vector<broker::TopicInfo>& topics);

struct GroupSnapshot {
  MirrorEpochs epochs;
  std::map<std::string, GroupOffsets> groups = {};
  absl::Status status = {};  // the first error; the snapshot has the other groups
  std::vector<std::string> warnings = {};
  GroupStore::SettingsByGroup settings = {};  // of the queues; none on the way back

  friend bool operator==(const GroupSnapshot&, const GroupSnapshot&) = default;
};

// An offset that was not equal in both clusters.
struct GroupDifference {
  enum class State : uint8_t {
    kNotCopied,   // only compared
    kSent,        // committed now; this has no effect if somebody else was faster
    kHasMembers,  // at the destination
    kMoved,       // the group has committed at the destination
  };

  std::string group;
  Place place;
  uint64_t wanted = 0;  // as an offset of the destination
  std::optional<uint64_t> present = std::nullopt;
  State state = State::kNotCopied;
  bool lacks_jobs = false;  // that a queue has finished above its start offset

  bool is_behind() const { return !present || *present < wanted || lacks_jobs; }
  // The group has committed in both clusters, and would repeat records at the destination.
  bool is_conflict() const { return state == State::kMoved && is_behind(); }
};

struct GroupReport {
  absl::Status status = {};  // the first error, including the snapshot's; all groups were tried
  std::vector<GroupDifference> differences = {};
  std::vector<std::string> other_settings = {};  // a line for each that Compare found to differ
  std::vector<std::string> warnings = {};        // about settings that are not copied
};

class GroupSync {
 public:
  // How often a running mirror copies the offsets.
  static constexpr int64_t kIntervalMs = 5'000;

  // Converts an offset into one of the destination, at most the end of the copy.
  using Locate = std::function<absl::StatusOr<uint64_t>(const Place&, uint64_t offset)>;

  // The referents outlive it.
  GroupSync(GroupStore& source, GroupStore& mirror, Direction direction, const env::Clock& clock)
      : goes_back_(direction == Direction::kBack),
        from_(goes_back_ ? mirror : source),
        to_(goes_back_ ? source : mirror),
        clock_(clock) {}

  GroupSnapshot Take(MirrorEpochs epochs);
  // Raises and lowers the destination's offsets, except those of groups that are active there.
  GroupReport Store(const GroupSnapshot& snapshot, const Locate& locate);
  // As Store, and the caller replaces the mirror's user among the authors of dead letters.
  GroupReport StoreFinally(const GroupSnapshot& snapshot, const Locate& locate);
  // Reports what Store would do.
  GroupReport Compare(const GroupSnapshot& snapshot, const Locate& locate);

  // One line for the operator, which begins with the group.
  std::string Describe(const GroupDifference& difference) const;
  // Errors: MIRROR_STOPPED for the first conflict of a group that has yet to start at `mirror`. One
  // that runs there may have been rewound on purpose.
  absl::Status CheckNoConflict(const GroupReport& report, const client::MirrorTarget& mirror) const;
  // The lines that a log needs: offsets that were lowered, and groups that are left alone.
  std::set<std::string> Remarks(const GroupReport& report) const;

 private:
  // What to do with one group.
  struct Plan {
    GroupOffsets commits = {};  // at the destination
    GroupOffsets marks = {};    // in the mirror's cluster, after they were copied back
    std::vector<GroupDifference> differences = {};
    bool has_moved = false;
    QueueSettings settings = {};  // to change at the destination
  };
  struct Readings {
    const GroupOffsets& taken;
    const GroupOffsets& present;  // at the destination
    const GroupOffsets& latest;   // at the origin, read after `present`
  };

  void TakeSettings(GroupSnapshot& snapshot);
  absl::Status PlanFinished(const std::string& group, const Place& place, const Readings& readings,
                            const MirrorEpochs& epochs, const Locate& locate, Plan& plan) const;
  absl::Status PlanSettings(const GroupSnapshot& snapshot, std::map<std::string, Plan>& plans);
  void CompareSettingsBack(const GroupSnapshot& snapshot, std::vector<std::string>& warnings);
  void ResetInherited(GroupSnapshot& snapshot);
  std::map<std::string, Plan> PlanAll(const GroupSnapshot& snapshot, const Locate& locate,
                                      absl::Status& status);
  absl::StatusOr<Plan> PlanGroup(const std::string& group, const Readings& readings,
                                 const MirrorEpochs& epochs, const Locate& locate) const;
  absl::Status CarryOut(const std::string& group, Plan& plan);
  bool IsRefreshDue(const std::string& group) const;

  const bool goes_back_;
  bool renews_authors_ = false;  // during StoreFinally
  GroupStore& from_;
  GroupStore& to_;
  const env::Clock& clock_;
  std::map<std::string, int64_t> refreshed_ms_;  // by group
  MirrorEpochs without_inherited_;               // ResetInherited has nothing to do in these topics
};

// A Locate for copies that have the offsets of their originals, and reach `ends`.
GroupSync::Locate UpTo(std::map<Place, uint64_t> ends);

}  // namespace cairn::mirror
