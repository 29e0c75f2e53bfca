// The part of GossipMembership that admits members, and learns where the join addresses lead.
#include <algorithm>

#include "cluster/membership/gossip_membership.h"

namespace cairn::cluster {

bool GossipMembership::AdmitsPool(std::span<const Candidate> members,
                                  const gossip::Address* dialled) {
  if (node_ == nullptr) return false;
  UpdateFilter();
  const auto sought = std::ranges::find_if(sought_, [dialled](const auto& entry) {
    return dialled != nullptr && entry.second == *dialled;
  });
  const bool is_sought = sought != sought_.end();
  if (is_sought) {
    strangers_at_.erase(sought->first);
    // Any other node would list itself.
    const bool is_self = dialled->ToString() == address_ ||
                         (members.size() == 1 && members.front().address.ToString() == address_);
    const base::MutexLock lock(mutex_);
    own_join_addresses_.erase(sought->first);
    if (is_self) own_join_addresses_.insert(sought->first);
  }
  if (filter_.AdmitsPool(members, is_sought)) return true;

  for (const Candidate& member : members) {
    if (!filter_.IsStranger(member.tags)) continue;
    if (!cluster_.is_nil()) NameStranger(member);
    const bool is_at_sought_address =
        is_sought && (member.address == *dialled || members.size() == 1);
    if (is_at_sought_address) {
      strangers_at_[sought->first] = TagOf(member.tags, kRpcAddressTag);
    }
  }
  return false;
}

bool GossipMembership::AdmitsMember(const Candidate& member) {
  if (node_ == nullptr) return false;
  UpdateFilter();
  const gossip::SerfMember* const known = gossip_->serf().Find(member.name);
  const bool was_joining = known != nullptr && known->address == member.address &&
                           member.name != options_.description.name &&
                           KindOf(*known) == MemberKind::kJoining;
  return filter_.AdmitsMember(member.tags, was_joining);
}

void GossipMembership::UpdateFilter() {
  const base::Uuid cluster = node_->cluster_id();
  filter_.SetSelf(cluster.is_nil() ? "" : cluster.ToString(), node_->cluster_identity());
}

bool GossipMembership::LeadsToSelf(const std::string& join_address) const {
  const base::MutexLock lock(mutex_);
  return join_address == address_ || own_join_addresses_.contains(join_address);
}

}  // namespace cairn::cluster
