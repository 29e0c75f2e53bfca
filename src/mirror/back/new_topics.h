// Lets `cairn mirror back` copy topics that were created after the promotion.
#pragma once

#include "absl/status/status.h"
#include "mirror/context.h"
#include "mirror/topic_selection.h"

namespace cairn::mirror {

// Marks each selected topic that was never mirrored as promoted at offset 0, if the source has a
// topic of that name that has never had a record. Blocks. Errors: those of either cluster.
absl::Status LinkNewTopics(const Context& context, const TopicSelection& selection);

}  // namespace cairn::mirror
