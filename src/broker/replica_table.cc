#include "broker/replica_table.h"

#include <algorithm>

#include "broker/replica_host.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::broker {
namespace {

// RaftCounters tells whenever this becomes true, but not when it ends.
bool IsTroubled(const HostedReplica& hosted) {
  if (hosted.replica == nullptr || hosted.continues_after_loss) return true;
  const consensus::RaftReplica& replica = *hosted.replica;
  return replica.closed() || replica.awaits_lost_entries() || hosted.damaged() ||
         replica.recovered_alone() || replica.conflict().has_value();
}

void SetMembership(std::set<GroupId>& groups, GroupId group, bool is_member) {
  if (is_member) {
    groups.insert(group);
  } else {
    groups.erase(group);
  }
}

}  // namespace

std::shared_ptr<const HostedReplica> ReplicaTable::Set(
    GroupId group, std::shared_ptr<const HostedReplica> hosted) {
  Stripe& stripe = stripes_[consensus::SpreadOf(group) % kStripes];
  const bool removes = hosted == nullptr;
  std::shared_ptr<const ReplicaList::Elements> stale;  // It is freed outside the locks.
  const base::MutexLock lock(all_mutex_);
  stale.swap(all_);

  // A health check that finds the replica must also learn that it is new.
  const base::MutexLock of_stripe(stripe.mutex);
  stripe.replicas[group].swap(hosted);
  if (removes) stripe.replicas.erase(group);
  changed_.Note(group);
  if (removes) ++removals_;
  return hosted;
}

std::shared_ptr<const HostedReplica> ReplicaTable::Find(GroupId group) const {
  Stripe& stripe = stripes_[consensus::SpreadOf(group) % kStripes];
  const base::MutexLock lock(stripe.mutex);
  const auto found = stripe.replicas.find(group);
  return found == stripe.replicas.end() ? nullptr : found->second;
}

ReplicaList ReplicaTable::All() const {
  const base::MutexLock lock(all_mutex_);
  if (all_ != nullptr) return ReplicaList(all_);

  std::vector<std::pair<GroupId, std::shared_ptr<const HostedReplica>>> entries;
  for (Stripe& stripe : stripes_) {
    const base::MutexLock of_stripe(stripe.mutex);
    entries.insert(entries.end(), stripe.replicas.begin(), stripe.replicas.end());
  }

  std::ranges::sort(entries, [](const auto& a, const auto& b) { return a.first < b.first; });
  ReplicaList::Elements all;
  all.reserve(entries.size());
  for (auto& [group, hosted] : entries) all.push_back(std::move(hosted));
  all_ = std::make_shared<const ReplicaList::Elements>(std::move(all));
  return ReplicaList(all_);
}

void ReplicaTable::Refresh() const {
  for (const GroupId group : changed_.Take()) {
    const auto hosted = Find(group);
    const consensus::RaftReplica* const replica = hosted ? hosted->replica.get() : nullptr;
    const NodeId leader = replica != nullptr ? replica->leader() : NodeId();
    SetMembership(troubled_, group, hosted != nullptr && IsTroubled(*hosted));
    SetMembership(leaderless_, group, replica != nullptr && leader == NodeId());
    SetMembership(starting_, group,
                  replica != nullptr && leader == replica->self() && !replica->serves());
  }

  // A log does not know its group.
  const uint64_t damage_finds = damage_finds_;
  if (known_damage_finds_ == damage_finds) return;
  known_damage_finds_ = damage_finds;
  for (const auto& hosted : All()) {
    if (hosted->damaged()) troubled_.insert(hosted->spec.group);
  }
}

ReplicaList::Elements ReplicaTable::Troubled() const {
  const base::MutexLock lock(troubled_mutex_);
  Refresh();
  ReplicaList::Elements troubled;
  for (auto group = troubled_.begin(); group != troubled_.end();) {
    auto hosted = Find(*group);
    if (hosted == nullptr || !IsTroubled(*hosted)) {
      group = troubled_.erase(group);
    } else {
      troubled.push_back(std::move(hosted));
      ++group;
    }
  }
  return troubled;
}

void ReplicaTable::VisitUnserved(Unserved kind, Visitor visit) const {
  const base::MutexLock lock(troubled_mutex_);
  Refresh();
  for (const GroupId group : kind == Unserved::kLeaderless ? leaderless_ : starting_) {
    const auto hosted = Find(group);
    if (hosted != nullptr && !visit(*hosted)) return;
  }
}

}  // namespace cairn::broker
