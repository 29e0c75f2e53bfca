// Finds the largest timestamp of a partition, whose record may be on the disk or in the archive.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "broker/partition.h"
#include "kafka_rpc/handlers.h"

namespace cairn::kafka_rpc {

// `done` runs on any thread, with nullopt if the partition has no record. Errors: those of
// Partition::Read.
using LargestTimeDone = absl::AnyInvocable<void(absl::StatusOr<std::optional<int64_t>>)>;
void FindLargestTime(const Services& services, std::shared_ptr<broker::Partition> partition,
                     GroupId group, LargestTimeDone done);

}  // namespace cairn::kafka_rpc
