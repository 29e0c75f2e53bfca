// The ACL operations that a client has on a resource, as Kafka's responses report them (KIP-430).
#pragma once

#include <cstdint>
#include <string_view>

#include "operations/guard.h"

namespace cairn::operations {

// Bit N stands for the security::AclOperation with the number N. A policy's actions count as the
// operations that they correspond to. The result is 0 for a client that may not describe the
// cluster and asks about it. Not audited.
int32_t AuthorizedOperations(const Guard& guard, security::AclResource resource,
                             std::string_view name);

}  // namespace cairn::operations
