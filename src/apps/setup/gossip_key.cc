#include "apps/setup/gossip_key.h"

#include <utility>

#include "apps/setup/node_changes.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

absl::StatusOr<KeysInfo> ChangeKeysOfAll(const ClusterDirectory& directory, Admin& admin,
                                         KeyOperation operation, const std::string& key) {
  CAIRN_ASSIGN_OR_RETURN(KeysInfo keys, admin.ChangeKeys(operation, key));
  const auto expected = static_cast<int32_t>(directory.nodes().size());
  if (keys.members > expected) {
    return absl::FailedPreconditionError(base::StrCat(
        "the rotation of the gossip key is not complete: gossip has ", keys.members,
        " members but the directory ", expected,
        ", and all would get the new key; find the others with `cairn cluster members`, ",
        "stop them or block their traffic in both directions, and repeat the command"));
  }
  const int32_t succeeded = keys.answers - keys.errors;
  if (succeeded == expected) return keys;
  std::string reasons;
  for (const auto& [member, message] : keys.messages)
    reasons += base::Printable(base::StrCat("; ", member, ": ", message));
  return absl::FailedPreconditionError(base::StrCat(
      "the rotation of the gossip key is not complete: only ", succeeded, " of ", expected,
      " members took part", reasons, "; see `cairn cluster members`, and repeat the command"));
}

}  // namespace

absl::StatusOr<bool> AdoptGossipKey(ClusterDirectory& directory, Admin& admin) {
  if (directory.nodes().front().config.encrypt.empty()) return false;
  CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, admin.DescribeCluster());
  CAIRN_ASSIGN_OR_RETURN(const KeysInfo keys, admin.ChangeKeys(KeyOperation::kList));

  // A node that has missed a rotation gossips alone, with the old key.
  for (const auto& [key, members] : keys.primary_keys) {
    const bool is_of_majority = std::cmp_greater(2 * members, cluster.nodes.size());
    if (is_of_majority) return SetGossipKey(directory, key);
  }
  return false;
}

absl::Status RequireOneGossipKey(const ClusterDirectory& directory, Admin& admin) {
  if (directory.nodes().front().config.encrypt.empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const KeysInfo keys, admin.ChangeKeys(KeyOperation::kList));
  if (keys.keys.size() <= 1) return absl::OkStatus();
  return absl::FailedPreconditionError(base::StrCat(
      "gossip accepts ", keys.keys.size(), " keys; finish the rotation with --rotate-gossip-key"));
}

absl::Status RotateGossipKey(ClusterDirectory& directory, Admin& admin) {
  CAIRN_ASSIGN_OR_RETURN(const KeysInfo before,
                         ChangeKeysOfAll(directory, admin, KeyOperation::kList, ""));
  const std::string key = NewGossipKey();
  CAIRN_RETURN_IF_ERROR(ChangeKeysOfAll(directory, admin, KeyOperation::kInstall, key).status());
  CAIRN_RETURN_IF_ERROR(ChangeKeysOfAll(directory, admin, KeyOperation::kUse, key).status());
  CAIRN_RETURN_IF_ERROR(SetGossipKey(directory, key).status());

  // A member that never had a key reports its removal as an error, so the list decides.
  for (const auto& [old, members] : before.keys) {
    CAIRN_RETURN_IF_ERROR(admin.ChangeKeys(KeyOperation::kRemove, old).status());
  }
  CAIRN_ASSIGN_OR_RETURN(const KeysInfo after,
                         ChangeKeysOfAll(directory, admin, KeyOperation::kList, ""));
  if (after.keys.size() == 1) return absl::OkStatus();
  return absl::FailedPreconditionError("a member still has an old gossip key; repeat the command");
}

}  // namespace cairn::apps
