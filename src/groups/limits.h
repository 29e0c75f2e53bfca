// What members of groups may ask for, by whichever protocol.
#pragma once

#include <cstddef>
#include <cstdint>

#include "cluster/plan/settings/group_settings.h"

namespace cairn::groups {

// The default bounds of a member's session timeout.
inline constexpr int32_t kMinSessionMs = 6'000;
inline constexpr int32_t kMaxSessionMs = 1'800'000;
// Of members whose coordinator assigns: how long they may be silent and how often they are to
// speak, unless their group has settings; and how often while partitions are on their way to them.
inline constexpr int32_t kConsumerSessionMs = cluster::kConsumerSessionTimeout.default_value;
inline constexpr int32_t kConsumerHeartbeatMs = cluster::kConsumerHeartbeatInterval.default_value;
inline constexpr int32_t kConsumerHurryMs = 300;
// As long as Kafka's protocol lets one be.
inline constexpr size_t kMaxNameBytes = 32'767;
// Topics of one member.
inline constexpr int kMaxTopics = 1'000;
// What a client writes beside an offset.
inline constexpr size_t kMaxOffsetMetadataBytes = 4096;

}  // namespace cairn::groups
