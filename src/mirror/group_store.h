// GroupStore: the committed offsets of one cluster's consumer groups, and the start offsets and
// settings of its queues.
//
// Owned by one thread, which its calls block.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "client/mirror_target.h"
#include "mirror/source/kafka_client.h"

namespace cairn::mirror {

using GroupOffsets = client::MirrorTarget::GroupOffsets;

// By name; nullopt: the default applies.
using QueueSettings = std::map<std::string, std::optional<std::string>>;

class GroupStore {
 public:
  virtual ~GroupStore() = default;

  // Adds the names of the groups. After an error, `groups` has those that could be listed.
  virtual absl::Status List(std::set<std::string>& groups) = 0;
  virtual absl::StatusOr<GroupOffsets> Read(const std::string& group) = 0;
  // An error of a single partition counts only if it `matters`.
  using PartitionFilter = std::function<bool(const std::string& topic, int32_t partition)>;
  using OffsetsByGroup = std::map<std::string, absl::StatusOr<GroupOffsets>>;
  virtual OffsetsByGroup ReadAll(const std::set<std::string>& groups,
                                 const PartitionFilter& matters);
  // Commits without a leader epoch, which has no meaning in another cluster. Returns false, and
  // commits nothing, if the group has members.
  virtual absl::StatusOr<bool> Commit(const std::string& group, const GroupOffsets& offsets) = 0;

  // The settings of queues that this cluster and cairn both know. Leaves out the groups whose
  // settings the user may not describe.
  using SettingsByGroup = std::map<std::string, QueueSettings>;
  virtual absl::StatusOr<SettingsByGroup> ReadSettings(const std::set<std::string>& /*groups*/) {
    return SettingsByGroup();
  }
  virtual absl::Status Configure(const std::string& /*group*/, const QueueSettings& /*changes*/) {
    return absl::UnimplementedError("settings are copied only to the mirror's cluster");
  }
};

// Whether Read fails with UNAVAILABLE while a transaction is about to change the group's offsets.
enum class PendingCommits : uint8_t { kIgnore, kReject };

// The arguments outlive the store.
std::unique_ptr<GroupStore> SourceGroups(KafkaClient& kafka, PendingCommits pending);
std::unique_ptr<GroupStore> TargetGroups(const client::MirrorTarget& target);

}  // namespace cairn::mirror
