// A partition's leader changes a voter only after the metadata has recorded that it will. So the
// controller knows every configuration that may be in force (docs/adr/0055). Pure.
#pragma once

#include <optional>
#include <vector>

#include "base/types.h"
#include "cluster/plan/commands/recovery_commands.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/next_step.h"
#include "consensus/raft/configuration.h"

namespace cairn::cluster {

// Ascending.
std::vector<NodeId> VotersOf(const consensus::Configuration& configuration);

// The members of the cluster that may vote in the partition, as far as the metadata knows.
// Ascending.
std::vector<NodeId> PossibleVotersOf(const Metadata& metadata, const PartitionInfo& partition);

// A leader whose configuration is committed, as is an entry of its own term.
struct CommittedVoters {
  GroupId group;
  std::vector<NodeId> voters;
  Index commit_index;
  // A replica that began with a snapshot may know only a later index than that of the entry.
  Index configuration_index;
  bool is_index_of_entry = false;
};

struct VoterNoteDue {
  RecordVoters::Note note;
  bool holds_step = false;  // the step must wait until the note is in the metadata
};

// The note that the metadata lacks, before `step` or at rest. Odd numbers of voters that have never
// changed need none.
std::optional<VoterNoteDue> FindVoterNoteDue(const PartitionInfo& partition,
                                             const CommittedVoters& leader,
                                             const std::optional<MembershipStep>& step);

// As TargetOf, but a leader that still has the voters of a recovery first completes that recovery.
GroupTarget TargetOf(const PartitionInfo& partition, const consensus::Configuration& now);

}  // namespace cairn::cluster
