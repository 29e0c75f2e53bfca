// The warning for a topic with two replicas. In Apache Kafka, such a topic survives a failure.
#pragma once

#include <string_view>

namespace cairn::broker {

inline constexpr std::string_view kTwoReplicasWarning =
    "with replication factor 2, a partition is unavailable while either of its nodes is down, "
    "because a write needs a majority; use 3 to tolerate a failure";

}  // namespace cairn::broker
