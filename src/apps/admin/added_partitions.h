// The check before `cairn topic alter` or `cairn apply` adds partitions to a topic.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "cairn/client.h"

namespace cairn::apps {

// Compaction works within a partition, so a key that moves never loses its old value.
// Errors: FAILED_PRECONDITION if the topic is compacted, has records, and has fewer partitions than
// `count`; as ReadLeaderRanges.
absl::Status CheckKeysMayMove(const std::shared_ptr<Client>& client, const std::string& topic,
                              int32_t count);

}  // namespace cairn::apps
