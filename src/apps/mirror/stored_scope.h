// Which access rules a mirror covers, according to the topics of its two clusters (docs/adr/0067).
// Pure.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "client/mirror_calls.h"
#include "mirror/topic_selection.h"

namespace cairn::apps {

struct StoredScope {
  std::optional<client::MirrorScope> scope = {};
  // The source was a standby of this cluster, so this cluster's rules may be outdated.
  bool is_reversed = false;
  // A writable topic that shows that this cluster is in use. Its rules must then not be replaced.
  std::string active_topic = {};
  // The source still follows this cluster in some topic, so its rules are never copied here.
  bool source_is_standby = false;

  bool has_access() const { return scope && scope->access; }
  // Each cluster follows the other in some topics, so either may have the newer rules.
  bool is_mutual() const { return has_access() && source_is_standby && is_reversed; }
  // Whether this cluster must have no rule that the source lacks.
  bool is_exact() const {
    return has_access() && !source_is_standby &&
           (is_reversed || (scope->deletes && active_topic.empty()));
  }
};

// `writable` has the writable topics of this cluster. If topics have different scopes, the result
// is what those with access rules have in common.
StoredScope FindStoredScope(const client::Mirrors& here, const std::set<std::string>& writable,
                            const client::Mirrors& source, const mirror::TopicSelection& selection);

// The scope with which the source's promoted topics were mirrored, from any cluster.
struct FormerScope {
  std::optional<client::MirrorScope> scope = {};
  bool had_this_address = false;  // each of those clusters
};
// `addresses` are those of this cluster, separated by commas.
FormerScope FindFormerScope(const client::Mirrors& source, const std::string& addresses,
                            const mirror::TopicSelection& selection);

}  // namespace cairn::apps
