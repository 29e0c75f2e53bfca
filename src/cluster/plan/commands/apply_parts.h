// The parts of Apply (command.h) for nodes and for topics. Every function checks all of its
// preconditions before it changes anything.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "cluster/plan/command.h"

namespace cairn::cluster {

using ApplyResult = absl::StatusOr<CommandResult>;

// Errors: INVALID_ARGUMENT for a negative time.
absl::Status CheckTime(int64_t time_ms);

// In apply_nodes.cc.
ApplyResult ApplyTo(Metadata& metadata, const InitCluster& c);
ApplyResult ApplyTo(Metadata& metadata, const RegisterNode& c);
ApplyResult ApplyTo(Metadata& metadata, const UpdateNode& c);
ApplyResult ApplyTo(Metadata& metadata, const SetNodeState& c);
ApplyResult ApplyTo(Metadata& metadata, const RemoveNode& c);
ApplyResult ApplyTo(Metadata& metadata, const LeaseStop& c);
ApplyResult ApplyTo(Metadata& metadata, const ConfigureNode& c);
ApplyResult ApplyTo(Metadata& metadata, const ReportSecurity& c);

// In apply_topics.cc.
ApplyResult ApplyTo(Metadata& metadata, const CreateTopic& c);
ApplyResult ApplyTo(Metadata& metadata, const AlterTopic& c);
ApplyResult ApplyTo(Metadata& metadata, const AddPartitions& c);
ApplyResult ApplyTo(Metadata& metadata, const DeleteRecords& c);
ApplyResult ApplyTo(Metadata& metadata, const RecordGap& c);
ApplyResult ApplyTo(Metadata& metadata, const RecordArchivedEnds& c);
ApplyResult ApplyTo(Metadata& metadata, const DeleteTopic& c);
ApplyResult ApplyTo(Metadata& metadata, const Reassign& c);
ApplyResult ApplyTo(Metadata& metadata, const Unpin& c);
ApplyResult ApplyTo(Metadata& metadata, const SetReplicas& c);

}  // namespace cairn::cluster
