#include "cluster/membership/gossip_filter.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "base/strings.h"
#include "cluster/plan/identity/cluster_identity.h"

namespace cairn::cluster {
namespace {

// Other nodes name these clusters.
constexpr size_t kMaxExpectedClusters = 100;

}  // namespace

std::string TagOf(const gossip::Tags& tags, const char* name) {
  const auto found = tags.find(name);
  return found == tags.end() ? "" : found->second;
}

std::string IdentityTagOf(std::string_view identity) {
  if (identity.empty()) return "";
  return base::StrCat(absl::Hex(base::Crc32c(identity), absl::kZeroPad8));
}

void GossipFilter::SetSelf(std::string cluster, std::string_view identity) {
  cluster_ = std::move(cluster);
  identity_tag_ = IdentityTagOf(identity);
}

void GossipFilter::Expect(const std::string& cluster) {
  if (!cluster.empty() && expected_.size() < kMaxExpectedClusters) expected_.insert(cluster);
}

bool GossipFilter::HasOtherIdentity(const gossip::Tags& tags) const {
  return MatchIdentities(identity_tag_, TagOf(tags, kIdentityTag)) == IdentityMatch::kDifferent;
}

bool GossipFilter::IsStranger(const gossip::Tags& tags) const {
  if (!tags.contains(kRpcAddressTag)) return false;
  const std::string cluster = TagOf(tags, kClusterTag);
  if (cluster.empty()) return HasOtherIdentity(tags);
  if (!cluster_.empty()) return cluster != cluster_;

  const IdentityMatch match = MatchIdentities(identity_tag_, TagOf(tags, kIdentityTag));
  if (match == IdentityMatch::kDifferent) return true;
  return match != IdentityMatch::kSame && !expected_.contains(cluster);
}

bool GossipFilter::AdmitsMember(const gossip::Tags& tags, bool was_joining) {
  if (was_joining && cluster_.empty() && !HasOtherIdentity(tags)) Expect(TagOf(tags, kClusterTag));
  return !IsStranger(tags);
}

bool GossipFilter::AdmitsPool(std::span<const Candidate> members, bool is_sought) {
  if (is_sought && cluster_.empty()) {
    std::set<std::string> clusters;
    for (const Candidate& member : members) clusters.insert(TagOf(member.tags, kClusterTag));
    for (const Candidate& member : members) {
      if (HasOtherIdentity(member.tags)) clusters.erase(TagOf(member.tags, kClusterTag));
    }
    for (const std::string& cluster : clusters) Expect(cluster);
  }

  const auto is_stranger = [this](const Candidate& member) { return IsStranger(member.tags); };
  const auto is_own = [this](const Candidate& member) {
    return member.tags.contains(kClusterTag) && !IsStranger(member.tags);
  };
  // An earlier release may have mixed two clusters. The own members of such a pool still count.
  return std::ranges::none_of(members, is_stranger) || std::ranges::any_of(members, is_own);
}

}  // namespace cairn::cluster
