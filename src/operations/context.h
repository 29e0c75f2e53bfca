// Context: who asks for a change, and how it is to be committed.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "cluster/node/commit_options.h"
#include "cluster/node/node.h"
#include "operations/guard.h"
#include "security/principal.h"

namespace cairn::operations {

// What happens to a client that has exceeded its controller_mutation_rate.
enum class InDebt : uint8_t {
  kPaused,    // the protocol delays its next request
  kRejected,  // the change fails with kThrottled
};

// The functions that take a context use `guard` only until they return, and copy the rest.
struct Context {
  cluster::Node& node;
  const Guard& guard;
  // The client, for quotas.
  std::string user = {};
  std::string client_id = {};
  security::Principals principals = nullptr;
  InDebt in_debt = InDebt::kPaused;
  cluster::CommitOptions commit = {};
};

// The options for a client that waits for `timeout_ns`; 0 or less: it has not said how long.
inline cluster::CommitOptions CommitWithin(int64_t timeout_ns, base::PoolUser user) {
  // A waiting request holds memory, and a Kafka request blocks its connection.
  constexpr int64_t kMaxCommitWaitNs = 120'000'000'000;
  if (timeout_ns <= 0) return {.user = std::move(user)};
  return {.timeout_ns = std::min(timeout_ns, kMaxCommitWaitNs), .user = std::move(user)};
}

}  // namespace cairn::operations
