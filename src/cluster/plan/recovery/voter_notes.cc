#include "cluster/plan/recovery/voter_notes.h"

#include <cstdint>
#include <set>

#include "cluster/plan/placement.h"

namespace cairn::cluster {

std::vector<NodeId> VotersOf(const consensus::Configuration& configuration) {
  std::vector<NodeId> voters;
  for (const consensus::Member& member : configuration.members()) {
    if (member.role == consensus::MemberRole::kVoter) voters.push_back(member.node);
  }
  return voters;
}

std::vector<NodeId> PossibleVotersOf(const Metadata& metadata, const PartitionInfo& partition) {
  const VoterRecord& record = partition.recorded;
  // Voters that have never changed may have no record.
  const std::vector<NodeId>& last = record.voters.empty() ? partition.initial : record.voters;
  std::set<NodeId> voters(last.begin(), last.end());
  voters.insert(record.changing.begin(), record.changing.end());
  std::erase_if(voters, [&metadata](NodeId id) {
    const NodeInfo* const node = metadata.FindNode(id);
    return node == nullptr || node->state == NodeState::kRemoved;
  });
  return {voters.begin(), voters.end()};
}

std::optional<VoterNoteDue> FindVoterNoteDue(const PartitionInfo& partition,
                                             const CommittedVoters& leader,
                                             const std::optional<MembershipStep>& step) {
  const VoterRecord& record = partition.recorded;
  const auto configuration_index = static_cast<int64_t>(leader.configuration_index.value());
  RecordVoters::Note note{.topic = TopicOf(leader.group),
                          .partition = PartitionOf(leader.group),
                          .voters = leader.voters,
                          .index = static_cast<int64_t>(leader.commit_index.value()),
                          .since = leader.is_index_of_entry ? configuration_index : 0};
  const bool is_recorded = record.voters == leader.voters;

  const bool changes_voter =
      step && step->to.IsVoter(step->node) != Contains(leader.voters, step->node);
  if (changes_voter) {
    // The same voters may have been recorded long ago, for a configuration that has ended since.
    const bool is_current = is_recorded && record.index >= configuration_index;
    if (is_current && Contains(record.changing, step->node)) return std::nullopt;
    note.changing = step->node;
    return VoterNoteDue{.note = std::move(note), .holds_step = true};
  }

  const bool due = is_recorded ? !record.changing.empty() && note.since > record.index
                               : !record.voters.empty() || partition.recovery.source != NodeId() ||
                                     leader.voters.size() % 2 == 0;
  if (!due) return std::nullopt;
  return VoterNoteDue{.note = std::move(note)};
}

GroupTarget TargetOf(const PartitionInfo& partition, const consensus::Configuration& now) {
  GroupTarget target = TargetOf(partition);
  const PartitionRecovery& recovery = partition.recovery;
  if (now.IsVoter(recovery.dropped) && VotersOf(now) == recovery.voters) {
    target.voters = VotersOf(now.Without(recovery.dropped));
    target.is_forced = true;
  }
  return target;
}

}  // namespace cairn::cluster
