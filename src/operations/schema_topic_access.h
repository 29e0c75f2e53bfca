// The further permissions that the topic of the schema registry requires. It holds the schemas of
// all teams, so a rule for all topics must not be enough to change it.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "broker/topic.h"
#include "operations/context.h"

namespace cairn::operations {

// A restore and the mirror check where the log ends, so they cannot overwrite a registration.
enum class Appender : uint8_t { kProducer, kCopier };

// All return OK for other topics. Errors: those of Guard::Check; broker::SchemaTopicHasWriter.
absl::Status AuthorizeSchemaTopicAppend(const cluster::Node& node, const Guard& guard,
                                        std::string_view topic, Appender appender);
absl::Status AuthorizeSchemaTopicChange(const Context& context, std::string_view topic,
                                        const broker::TopicSettingsChange& change);
absl::Status AuthorizeSchemaTopicDeletion(const Context& context, std::string_view topic);

}  // namespace cairn::operations
