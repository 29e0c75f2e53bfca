// The rules for a client's append, which are the same in all protocols.
//
// A write handler checks kProduce and finds the partition, both of which it may cache. It then
// passes each batch through AuthorizeAppend, and calls Partition::Produce once the node
// IsReadyToAppend. The partition validates the records.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "cluster/node/node.h"
#include "env/executor.h"
#include "operations/guard.h"

namespace cairn::operations {

enum class Appender : uint8_t {
  kProducer,
  kPositioned,   // names the expected offset, as a restore does
  kKafkaMirror,  // `cairn mirror` as a Kafka client
  kMirror,       // fills a read-only mirror topic
};

struct Append {
  std::string_view topic;
  Appender appender = Appender::kProducer;
  std::string_view mirror_topic_id = {};  // with kMirror
};

// Applies the rules for internal topics, the schema registry's topic and mirror topics. For a
// producer and an ordinary topic, it only compares names. Errors: INVALID_ARGUMENT for an internal
// topic; broker::SchemaTopicHasWriter; FAILED_PRECONDITION with TOPIC_IS_MIRROR or NOT_A_MIRROR;
// UNAVAILABLE if the topic has just been deleted; those of Guard::Check.
absl::Status AuthorizeAppend(const cluster::Node& node, const Guard& guard, const Append& append);

// False for up to five seconds after a start, until the node has compared its clock with other
// clocks. An append during that time would skip the topic's timestamp bounds.
inline bool IsReadyToAppend(const cluster::Node& node) { return !node.AwaitsClockJudgement(); }

// Calls `ready` once IsReadyToAppend: directly, or later on `timers`, which `node` outlives.
void WhenReadyToAppend(const cluster::Node& node, env::Executor& timers,
                       absl::AnyInvocable<void()> ready);

}  // namespace cairn::operations
