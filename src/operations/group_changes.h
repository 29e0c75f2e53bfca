// The rules for changes of group settings that all protocols share. Any thread.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "base/strings.h"
#include "cluster/plan/share_settings.h"
#include "operations/catalog.h"
#include "operations/guard.h"

namespace cairn::operations {

// The cluster writes dead letters on behalf of the user who names their topic. Errors: those of
// Guard::Check.
inline absl::Status CheckDeadLetterTopic(const Guard& guard,
                                         const cluster::ConfigureGroup& change) {
  const auto found = change.settings.find(std::string(cluster::kDeadLetterTopic.name));
  if (found == change.settings.end()) return absl::OkStatus();
  const std::string topic(base::Trim(found->second.value_or("")));
  return topic.empty() ? absl::OkStatus() : guard.Check(kProduce, {.name = topic});
}

}  // namespace cairn::operations
