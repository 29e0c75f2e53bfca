// Commands as older nodes need them, and as older controllers leave them in the log. Pure.
#pragma once

#include <vector>

#include "cluster/plan/command.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// The command itself if all nodes can apply it at once; otherwise several commands with the same
// effect. Partitions are added last, because that cannot be undone. Between two changes of ACL
// rules, no principal has a permission that it lacks both before and after the whole change.
std::vector<Command> StepsOf(const Metadata& metadata, Command command);

// True if `logged` equals `requested`, apart from the values that the controller fills in. Always
// false for a command whose result must not be shared by two senders.
bool IsCompletionOf(const Command& logged, Command requested);

}  // namespace cairn::cluster
