// ReplicaTable: the replicas of a node, by group. Thread-safe.
//
// Find is on the path of every request, and shares its lock with few other groups. The lists are
// snapshots, which are built again only after a change. The sets of replicas in trouble follow
// the changes of single groups, so a health check scans nothing.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "base/mutex.h"
#include "base/types.h"
#include "consensus/raft/changed_groups.h"

namespace cairn::broker {

struct HostedReplica;

// An immutable list in the order of the groups. Copies share the elements.
class ReplicaList {
 public:
  using Elements = std::vector<std::shared_ptr<const HostedReplica>>;
  explicit ReplicaList(std::shared_ptr<const Elements> elements) : elements_(std::move(elements)) {}

  Elements::const_iterator begin() const { return elements_->begin(); }
  Elements::const_iterator end() const { return elements_->end(); }
  size_t size() const { return elements_->size(); }

 private:
  std::shared_ptr<const Elements> elements_;
};

class ReplicaTable {
 public:
  enum class Unserved : uint8_t {
    kLeaderless,
    kStarting,  // it leads, and does not serve yet
  };
  // Returns false to end the visit. It must not ask the table for replicas in trouble.
  using Visitor = absl::FunctionRef<bool(const HostedReplica&)>;

  // Both are those of RaftCounters, and outlive the table.
  ReplicaTable(consensus::ChangedGroups& changed, const std::atomic<uint64_t>& damage_finds)
      : changed_(changed), damage_finds_(damage_finds) {}

  // Returns the group's earlier replica. A null `hosted` removes the group.
  std::shared_ptr<const HostedReplica> Set(GroupId group,
                                           std::shared_ptr<const HostedReplica> hosted);
  std::shared_ptr<const HostedReplica> Find(GroupId group) const;
  ReplicaList All() const;
  // Returns the replicas that are not open, are damaged, may have lost entries, were recovered
  // alone or have two histories.
  ReplicaList::Elements Troubled() const;
  // Visits the replicas in that state, in the order of their groups.
  void VisitUnserved(Unserved kind, Visitor visit) const;
  // Rises after each Set that removes a group.
  uint64_t removals() const { return removals_; }

 private:
  static constexpr size_t kStripes = 64;
  static constexpr size_t kCacheLineBytes = 64;
  struct alignas(kCacheLineBytes) Stripe {
    base::Mutex mutex;
    absl::flat_hash_map<GroupId, std::shared_ptr<const HostedReplica>> replicas
        CAIRN_GUARDED_BY(mutex);
  };

  void Refresh() const CAIRN_REQUIRES(troubled_mutex_);

  consensus::ChangedGroups& changed_;
  const std::atomic<uint64_t>& damage_finds_;
  mutable std::array<Stripe, kStripes> stripes_;
  std::atomic<uint64_t> removals_ = 1;

  mutable base::Mutex all_mutex_;
  // It is null after a change.
  mutable std::shared_ptr<const ReplicaList::Elements> all_ CAIRN_GUARDED_BY(all_mutex_);
  mutable base::Mutex troubled_mutex_;
  mutable std::set<GroupId> troubled_ CAIRN_GUARDED_BY(troubled_mutex_);
  mutable std::set<GroupId> leaderless_ CAIRN_GUARDED_BY(troubled_mutex_);
  mutable std::set<GroupId> starting_ CAIRN_GUARDED_BY(troubled_mutex_);
  mutable uint64_t known_damage_finds_ CAIRN_GUARDED_BY(troubled_mutex_) = 0;
};

}  // namespace cairn::broker
