#include "cluster/plan/balance/disk_space.h"

#include <algorithm>

#include "cluster/plan/placement.h"
#include "cluster/plan/reconcile.h"

namespace cairn::cluster {
namespace {

// Replicas are small beside free space that is this many times their size.
constexpr uint64_t kAmpleFreeSpace = 10;
// Whatever the marks, a copy leaves room for a log that grows by this fraction meanwhile.
constexpr uint64_t kGrowthDivisor = 4;

struct HeldBytes {
  uint64_t voting = 0;
  uint64_t arriving = 0;
};

std::map<NodeId, HeldBytes> BytesByNode(const Metadata& metadata, const Observed& observed) {
  std::map<NodeId, HeldBytes> held;
  for (const auto& [group, bytes] : observed.log_bytes) {
    const PartitionInfo* const partition = metadata.FindPartition(group);
    if (partition == nullptr) continue;
    const auto view = observed.groups.find(group);
    const bool reported = view != observed.groups.end();
    for (const NodeId node : partition->replicas) {
      const bool arrives = reported && !view->second.configuration.IsVoter(node);
      if (arrives) {
        held[node].arriving += bytes;
      } else {
        held[node].voting += bytes;
      }
    }
    if (!reported) continue;
    for (const consensus::Member& member : view->second.configuration.members()) {
      if (!Contains(partition->replicas, member.node)) held[member.node].voting += bytes;
    }
  }
  return held;
}

}  // namespace

DiskSpace::DiskSpace(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                     DiskMarks marks)
    : marks_(marks) {
  std::map<NodeId, HeldBytes> held = BytesByNode(metadata, observed);
  for (const auto& [id, seen] : observed.nodes) {
    Disk& disk = disks_[id];
    disk.trouble = seen.disk_trouble;
    disk.awaited = now_ms - std::max(seen.reachable_since_ms, observed.since_ms) < kSilentMs;

    if (seen.disk) {
      // The node's own figure includes the logs whose size no leader has reported.
      const uint64_t bytes =
          std::max(held[id].voting + held[id].arriving, seen.disk->replica_bytes);
      disk.use = {.size_bytes = seen.disk->size_bytes,
                  .used_bytes = seen.disk->other_bytes() + bytes,
                  .replica_bytes = bytes};
    } else if (seen.free_bytes) {  // all that releases before 0.4 report
      disk.use = {.size_bytes = *seen.free_bytes,
                  .used_bytes = held[id].arriving,
                  .replica_bytes = held[id].arriving};
    }
  }
}

int32_t DiskSpace::MarkFor(MoveReason reason) const {
  return reason >= MoveReason::kTopic ? marks_.spread : marks_.urgent;
}

bool DiskSpace::Takes(NodeId node, uint64_t bytes, MoveReason reason) const {
  const auto found = disks_.find(node);
  if (found == disks_.end() || found->second.trouble) return false;
  const Disk& disk = found->second;
  const bool for_balance = reason >= MoveReason::kRacks;
  if (!disk.use) return !for_balance && (bytes < kSmallLogBytes || !disk.awaited);
  const uint64_t used_bytes = disk.use->used_bytes + bytes;
  if (used_bytes + bytes / kGrowthDivisor > disk.use->size_bytes) return false;
  if (!IsAbove(used_bytes, *disk.use, MarkFor(reason))) return true;
  const uint64_t free_bytes = disk.use->size_bytes - used_bytes;
  return !for_balance && disk.use->replica_bytes + bytes <= free_bytes / kAmpleFreeSpace;
}

void DiskSpace::Add(NodeId node, uint64_t bytes) {
  std::optional<DiskUse>& use = disks_[node].use;
  if (!use) return;
  use->used_bytes += bytes;
  use->replica_bytes += bytes;
}

void DiskSpace::Remove(NodeId node, uint64_t bytes) {
  std::optional<DiskUse>& use = disks_[node].use;
  if (!use) return;
  bytes = std::min(bytes, use->replica_bytes);
  use->used_bytes -= bytes;
  use->replica_bytes -= bytes;
}

}  // namespace cairn::cluster
