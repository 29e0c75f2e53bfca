// The conditions that tie a queue to its dead-letter topic (docs/adr/0066). Pure functions.
#pragma once

#include "absl/status/status.h"
#include "broker/topic.h"
#include "cluster/plan/command.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// Errors: FAILED_PRECONDITION with the condition that a topic with these settings fails.
absl::Status CheckAcceptsDeadLetters(const broker::TopicSettings& settings);

// Checks that the command, whether it changes a queue or a topic, gives no queue an unsuitable
// dead-letter topic. A missing topic is no error, because failed jobs wait for it. This is not a
// part of Apply, which must replay the logs of all releases. Errors: INVALID_ARGUMENT.
absl::Status CheckDeadLetterTopics(const Metadata& metadata, const Command& command);

}  // namespace cairn::cluster
