#include "cluster/membership/cluster_choice.h"

#include "cluster/plan/identity/cluster_identity.h"

namespace cairn::cluster {

ClusterChoice ChooseCluster(const ClusterWanted& wanted, const consensus::PeerIdentity& member,
                            const consensus::Meeting& meeting) {
  const IdentityMatch match = MatchIdentities(wanted.identity, member.cluster_identity);
  if (match == IdentityMatch::kDifferent) return ClusterChoice::kOther;
  if (match == IdentityMatch::kSame || !meeting.dialled.empty()) return ClusterChoice::kOwn;

  // Releases before 0.8 do not name the member that they call.
  const bool may_mean_this_node =
      meeting.target != NodeId() &&
      (meeting.target_name.empty() || meeting.target_name == wanted.node_name);
  if (!may_mean_this_node) return ClusterChoice::kOther;
  // A node with an identity needs more than an address as evidence.
  const bool lacks_name = meeting.target_name.empty() && !wanted.identity.empty();
  return wanted.has_join_addresses || lacks_name ? ClusterChoice::kUnproven : ClusterChoice::kOwn;
}

}  // namespace cairn::cluster
