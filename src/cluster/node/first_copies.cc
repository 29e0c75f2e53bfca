#include "cluster/node/first_copies.h"

#include <algorithm>

#include "base/strings.h"
#include "cluster/plan/commands/recovery_commands.h"
#include "cluster/plan/health/network_faults.h"
#include "cluster/plan/placement.h"

namespace cairn::cluster {
namespace {

// For this long after its start, a node takes no other node for silent.
constexpr int64_t kHearsOthersMs = 30'000;

bool HasBecomeVoter(const Metadata& metadata, const PartitionInfo& partition, NodeId node,
                    const std::vector<NodeId>& predecessors) {
  if (Contains(partition.initial, node) || Contains(partition.recorded.voters, node)) return true;
  // Older leaders record nothing. A predecessor is removed when no group relies on it any more.
  const bool is_recorded =
      Has(metadata, feature::kOnlineRecovery) && !partition.recorded.voters.empty();
  return !is_recorded && std::ranges::none_of(predecessors, [&](NodeId id) {
    return metadata.FindNode(id)->is_member();
  });
}

bool LacksCopy(const NodeCore& core, const Metadata& metadata, const PartitionInfo& partition,
               size_t factor, const std::vector<NodeId>& predecessors) {
  const std::vector<NodeId>& replicas = partition.replicas;
  const auto heard = static_cast<size_t>(std::ranges::count_if(
      replicas, [&](NodeId node) { return node == core.id() || core.answering.Hears(node); }));
  const bool has_quorum =
      2 * heard > replicas.size() || core.NowMs() - core.member_since_ms < kHearsOthersMs;
  if (Contains(replicas, core.id())) {
    if (!HasBecomeVoter(metadata, partition, core.id(), predecessors)) return has_quorum;
  } else if (replicas.size() < factor) {
    return has_quorum;
  }
  // While another node takes the copy, the predecessor is still among the recorded voters.
  const bool names_predecessor = std::ranges::any_of(predecessors, [&](NodeId node) {
    return Contains(replicas, node) || Contains(partition.recorded.voters, node);
  });
  return names_predecessor && (has_quorum || FindLosslessRecovery(partition, predecessors));
}

}  // namespace

std::vector<NodeId> PredecessorsOf(const Metadata& metadata, const NodeInfo& node) {
  std::vector<NodeId> predecessors;
  for (const auto& [id, other] : metadata.nodes) {
    if (Metadata::Replaces(node, other)) predecessors.push_back(id);
  }
  return predecessors;
}

absl::Status FindMissingCopies(const NodeCore& core) {
  const auto view = core.metadata();
  const Metadata& metadata = view->metadata;
  const NodeInfo* const self = metadata.FindNode(core.id());
  if (self == nullptr) return absl::UnavailableError("unknown until the node has the metadata");
  const std::vector<NodeId> predecessors = PredecessorsOf(metadata, *self);
  if (self->has_first_copies || predecessors.empty()) return absl::OkStatus();
  size_t missing = 0;
  for (const auto& [number, topic] : metadata.topics) {
    const auto factor = static_cast<size_t>(metadata.ReplicationFactor(topic));
    for (const PartitionInfo& partition : topic.partitions) {
      if (LacksCopy(core, metadata, partition, factor, predecessors)) ++missing;
    }
  }
  if (missing == 0) return absl::OkStatus();
  return absl::UnavailableError(
      base::StrCat("the node has replaced ", metadata.NodeText(predecessors.back()), ", and ",
                   Plural(missing, "replica"), " must still be copied; see `cairn cluster why`"));
}

}  // namespace cairn::cluster
