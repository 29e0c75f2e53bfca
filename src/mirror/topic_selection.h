// Which topics a command works on, and whether a mirror topic still belongs to its source.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/topic.h"
#include "client/mirror_target.h"
#include "mirror/source/source_topics.h"

namespace cairn::mirror {

// Topic names, and prefixes that end with '*'. Without any, it selects all topics. A value.
class TopicSelection {
 public:
  explicit TopicSelection(std::vector<std::string> patterns) : patterns_(std::move(patterns)) {}

  // Never true for internal topics, whose names begin with "__".
  bool Matches(std::string_view topic) const;
  // The patterns without a '*'.
  std::vector<std::string> names() const;
  // A warning for each prefix that matches none of `topics`, which may be hidden by ACLs.
  std::vector<std::string> FindUnusedPrefixes(const std::set<std::string>& topics) const;
  // It was given no pattern.
  bool is_implicit() const { return patterns_.empty(); }
  // The argument for ReadMetadata: the names, or none if there are prefixes, too.
  std::vector<std::string> metadata_request() const;

 private:
  std::vector<std::string> patterns_;
};

// The selected mirror topics, promoted or not; at least one. Errors: NOT_FOUND.
absl::StatusOr<std::vector<broker::TopicInfo>> FindMirrorTopics(const client::MirrorTarget& target,
                                                                const TopicSelection& selection);

// Whether the selected _schemas is merged into this cluster's own registry instead of being
// mirrored, as after a mirror of some topics. Never after an adoption: a failback needs an exact
// copy.
bool MergesSchemas(const TopicSelection& selection, const std::vector<broker::TopicInfo>& local);

// Whether the topic was writable before it became a mirror topic, as in a failback.
bool IsAdopted(const broker::TopicInfo& topic);

std::vector<std::string> NamesOf(const std::vector<broker::TopicInfo>& topics);

// The source topic of the mirror topic `topic`; it lives as long as `metadata`. Errors:
// MIRROR_STOPPED if the source is another cluster, or its topic was deleted or created again.
absl::StatusOr<const SourceTopic*> FindSourceTopic(const SourceMetadata& metadata,
                                                   const broker::TopicInfo& topic);

// Reads the metadata of one topic, and returns a copy of FindSourceTopic's result.
absl::StatusOr<SourceTopic> ReadSourceTopic(KafkaClient& kafka, const broker::TopicInfo& topic);

}  // namespace cairn::mirror
