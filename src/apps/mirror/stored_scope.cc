#include "apps/mirror/stored_scope.h"

#include <algorithm>

#include "base/items.h"

namespace cairn::apps {
namespace {

void NarrowScope(std::optional<client::MirrorScope>& scope,
                 const std::optional<client::MirrorScope>& other) {
  if (!other || (scope && !other->access)) return;
  const client::MirrorScope own = scope && scope->access ? *scope : *other;
  scope =
      client::MirrorScope{own.access && other->access, own.with_verifiers && other->with_verifiers,
                          own.deletes && other->deletes};
}

}  // namespace

StoredScope FindStoredScope(const client::Mirrors& here, const std::set<std::string>& writable,
                            const client::Mirrors& source,
                            const mirror::TopicSelection& selection) {
  StoredScope found;
  for (const auto& [name, mirror] : here.topics) {
    if (mirror.source_cluster_id != source.cluster_id) continue;
    if (mirror.promoted && mirror.scope && mirror.scope->access) found.active_topic = name;
    if (!mirror.promoted && selection.Matches(name)) NarrowScope(found.scope, mirror.scope);
  }
  std::optional<client::MirrorScope> inherited;
  for (const auto& [name, mirror] : source.topics) {
    if (mirror.source_cluster_id != here.cluster_id) continue;
    if (writable.contains(name) && mirror.scope && mirror.scope->access) {
      found.active_topic = name;
      if (!mirror.promoted) found.source_is_standby = true;
    }
    if (!mirror.promoted || !selection.Matches(name)) continue;
    found.is_reversed = true;
    NarrowScope(inherited, mirror.scope);
  }
  if (!found.scope) found.scope = inherited;
  return found;
}

FormerScope FindFormerScope(const client::Mirrors& source, const std::string& addresses,
                            const mirror::TopicSelection& selection) {
  const auto own = base::ItemsOf(addresses, ",");
  FormerScope found{.had_this_address = true};
  for (const auto& [name, mirror] : source.topics) {
    if (!mirror.promoted || !mirror.scope || !selection.Matches(name)) continue;
    NarrowScope(found.scope, mirror.scope);

    const auto former = base::ItemsOf(mirror.source_address, ",");
    const bool shares_address = std::ranges::find_first_of(former, own) != former.end();
    found.had_this_address = found.had_this_address && shares_address;
  }
  return found;
}

}  // namespace cairn::apps
