#include "cluster/plan/reconcile/memberships.h"

#include <algorithm>

#include "base/strings.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/recovery/voter_notes.h"

namespace cairn::cluster {
namespace {

std::string Groups(size_t count) { return base::StrCat(count, count == 1 ? " group" : " groups"); }

// A leader records each change of its voters first, so this needs no current report. But a
// partition without a record may have moved before 0.5, so it needs an earlier report, or its first
// replicas.
bool IsProvenNoVoter(const Metadata& metadata, const PartitionInfo& partition,
                     const GroupView& last_view, NodeId node) {
  const bool are_voters_known = !partition.recorded.voters.empty() ||
                                !last_view.configuration.empty() ||
                                std::ranges::is_permutation(partition.initial, partition.replicas);
  return are_voters_known && !Contains(partition.replicas, node) &&
         !Contains(PossibleVotersOf(metadata, partition), node);
}

}  // namespace

Memberships MembershipsOf(const Metadata& metadata, const Observed& observed, NodeId node) {
  const auto unwanted = observed.unwanted_since_ms.find(node);
  const int64_t heard_ms =
      unwanted == observed.unwanted_since_ms.end() ? 0 : unwanted->second + kLeaderLearnsMs;
  const bool records_voters = Has(metadata, feature::kOnlineRecovery);

  Memberships memberships;
  const auto check = [&](GroupId group) {
    const auto found = observed.groups.find(group);
    const GroupView view = found == observed.groups.end() ? GroupView() : found->second;
    const bool member = group == kControllerGroup ? view.configuration.IsVoter(node)
                                                  : view.configuration.Contains(node);
    const bool sure = view.leader != NodeId() && view.may_change && view.reported_ms >= heard_ms;
    if (!member && sure) return;

    const PartitionInfo* const partition = metadata.FindPartition(group);
    const bool is_unrelated = !member && records_voters && partition != nullptr &&
                              IsProvenNoVoter(metadata, *partition, view, node);
    if (is_unrelated) return;
    if (memberships.none()) memberships.first = group;
    if (member) {
      ++memberships.members;
    } else {
      ++memberships.unsure;
    }
  };

  check(kControllerGroup);
  for (const auto& [number, topic] : metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) check(topic.group(i));
  }
  return memberships;
}

std::string Describe(const Metadata& metadata, const Memberships& memberships) {
  const std::string first = base::StrCat(" (", metadata.GroupText(memberships.first), ")");
  if (memberships.members > 0) {
    return base::StrCat("it is still a member of ", Groups(memberships.members), first);
  }
  return base::StrCat("it may still be a member of ", Groups(memberships.unsure), first,
                      ", whose leader has not yet confirmed its removal");
}

}  // namespace cairn::cluster
