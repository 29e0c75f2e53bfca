// The further permissions that the topic of the schema registry requires. It holds the schemas of
// all teams, so a rule for all topics must not be enough to change it.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "broker/topic.h"
#include "operations/context.h"

namespace cairn::operations {

// Both return OK for other topics. Errors: those of Guard::Check.
absl::Status AuthorizeSchemaTopicChange(const Context& context, std::string_view topic,
                                        const broker::TopicSettingsChange& change);
absl::Status AuthorizeSchemaTopicDeletion(const Context& context, std::string_view topic);

}  // namespace cairn::operations
