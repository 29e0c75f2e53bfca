// The start position of a consumer, and the errors of its fetches.
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "broker/broker.h"
#include "broker/partition.h"
#include "rpc/consume_request.h"

namespace cairn::rpc {

// The partition that `input` names. Errors: NOT_FOUND as Broker::FindPartition, or with reason
// TOPIC_RECREATED when the name now belongs to another topic.
absl::StatusOr<std::shared_ptr<broker::Partition>> FindPartition(const broker::Broker& broker,
                                                                 const ConsumeInput& input);

// The start of `input`, and how well the end of the log must be known first.
broker::LogPlace PlaceOf(const ConsumeInput& input);
broker::EndIs EndNeededBy(const ConsumeInput& input);

// OUT_OF_RANGE with the valid range, as Partition::Read reports it.
absl::Status OutOfRange(Offset offset, const broker::Partition& partition);

}  // namespace cairn::rpc
