#include "cluster/plan/commands/balance_commands.h"

#include <algorithm>
#include <set>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {

absl::StatusOr<std::optional<int32_t>> FactorAfter(const Metadata& metadata, const Topic& topic,
                                                   const Reassign& command) {
  const auto factor = static_cast<size_t>(metadata.ReplicationFactor(topic));
  std::set<PartitionId> named;
  std::set<size_t> lengths;
  bool changes = false;
  for (const Reassign::Target& target : command.targets) {
    const auto index = static_cast<size_t>(target.partition.value());
    if (index >= topic.partitions.size()) {
      return base::MakeError(
          absl::StatusCode::kNotFound,
          base::StrCat("topic \"", topic.name, "\" has no partition ", target.partition.value()),
          base::reason::kUnknownPartition,
          {{"partition_count", base::StrCat(topic.partitions.size())}});
    }
    const bool is_new = named.insert(target.partition).second;
    if (!is_new) {
      return absl::InvalidArgumentError(
          base::StrCat("partition ", target.partition.value(), " is named twice"));
    }
    CAIRN_RETURN_IF_ERROR(ValidateReplicas(metadata, target.replicas));

    const size_t length = target.replicas.size();
    lengths.insert(length);
    // A partition that waits for more replicas may be rearranged meanwhile.
    changes = changes || (length != factor && length != topic.partitions[index].replicas.size());
  }

  if (!changes) return std::optional<int32_t>();
  const bool changes_all_alike = lengths.size() == 1 && named.size() == topic.partitions.size();
  if (command.may_change_factor && changes_all_alike) {
    return std::optional(static_cast<int32_t>(*lengths.begin()));
  }
  return absl::InvalidArgumentError(
      base::StrCat("topic \"", topic.name, "\" has replication factor ", factor,
                   command.may_change_factor
                       ? "; to change it, give all its partitions the same number of replicas"
                       : ", and the request does not allow changing it"));
}

uint64_t CopyRateOf(const Metadata& metadata, NodeId node) {
  int64_t rate = int64_t{metadata.settings.copy_rate_mib} << 20;
  if (const NodeInfo* const info = metadata.FindNode(node)) {
    for (const int64_t throttle : {info->leader_throttle, info->follower_throttle}) {
      if (throttle > 0) rate = std::min(rate, throttle);
    }
  }
  return static_cast<uint64_t>(rate);
}

}  // namespace cairn::cluster
