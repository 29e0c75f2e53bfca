// Writes the dead letters of a share group's failed records (KIP-1191).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "env/executor.h"
#include "groups/share/delivery_state.h"

namespace cairn::cluster {
class Node;
}  // namespace cairn::cluster

namespace cairn::groups {

struct DeadLetters {
  std::string group;
  SharePartition source;
  std::vector<JobRange> failed;  // ascending, and not empty
  std::string topic;
  bool copies = false;  // the key, the value and the headers
};

// Reads on `reader`, and appends one batch. `done` runs on any thread, with the offset below which
// all of `letters.failed` have committed letters. Markers and aborted records get none. Errors:
// FAILED_PRECONDITION if the topic cannot take dead letters; those of reads and appends.
void WriteDeadLetters(cluster::Node& node, env::Executor& reader, DeadLetters letters,
                      absl::AnyInvocable<void(absl::StatusOr<int64_t> end)> done);

}  // namespace cairn::groups
