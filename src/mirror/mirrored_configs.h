// Which configs of a source topic its mirror topic gets. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/topic.h"
#include "mirror/source/source_topics.h"

namespace cairn::mirror {

// With kKeepAll, a mirror topic has no retention, and keeps records that the source deletes.
enum class Retention : uint8_t { kAsSource, kKeepAll };

struct MirroredConfigs {
  Configs configs;
  // Why cairn rejects each of the others. Configs of replication and storage tiers are in neither
  // list: they follow the cluster's defaults.
  std::vector<std::string> rejected;
};

// `source` has the effective values, because the clusters' defaults differ.
MirroredConfigs SelectConfigs(const Configs& source, Retention retention);

// The configs in `wanted` that `topic` does not have.
Configs MissingConfigs(const Configs& wanted, const broker::TopicInfo& topic);
// The configs in `wanted` that a new topic may not have by default.
Configs ConfigsForCreation(const Configs& wanted);

}  // namespace cairn::mirror
