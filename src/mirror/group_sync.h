// GroupSync: copies committed offsets from one cluster's consumer groups to another's.
//
// It never commits beyond the copied records, never lowers an offset, and leaves groups with
// members alone. Owned by one thread, which its calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "env/clock.h"
#include "mirror/group_store.h"

namespace cairn::mirror {

class GroupSync {
 public:
  // How often a running mirror copies the offsets.
  static constexpr int64_t kIntervalMs = 5'000;

  // The offset up to which a partition is copied; nullopt for a partition to leave out.
  using CopiedEnd = std::function<std::optional<uint64_t>(const std::string& topic, int32_t)>;

  // The arguments outlive it.
  GroupSync(GroupStore& from, GroupStore& to, const env::Clock& clock)
      : from_(from), to_(to), clock_(clock) {}

  // Copies the offsets of all groups. Returns the first error, after trying every group.
  absl::Status Run(const CopiedEnd& copied_end);

  // The groups that the last Run could not advance, because they have members.
  const std::set<std::string>& groups_in_use() const { return in_use_; }

 private:
  struct Synced {
    GroupOffsets offsets;
    int64_t refreshed_ms = 0;
  };

  absl::Status SyncGroup(const std::string& group, const GroupOffsets& original,
                         const CopiedEnd& copied_end);

  GroupStore& from_;
  GroupStore& to_;
  const env::Clock& clock_;
  std::map<std::string, Synced> synced_;
  std::set<std::string> in_use_;
};

}  // namespace cairn::mirror
