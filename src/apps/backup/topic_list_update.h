// The list of topics that `cairn backup` keeps in its store.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/topic_list.h"
#include "base/uuid.h"
#include "cairn/admin.h"
#include "env/object_store.h"

namespace cairn::apps {

// Brings the list up to date with `topics`, and returns it. Blocking. If `given` is kAll,
// `warnings` is replaced by a line for each topic that is hidden from this user. Errors:
// PERMISSION_DENIED if a topic's settings are hidden; those of the cluster and the store.
absl::StatusOr<archive::TopicList> UpdateTopicList(Admin& admin, env::ObjectStore& store,
                                                   const base::Uuid& cluster,
                                                   const std::vector<TopicInfo>& topics,
                                                   archive::TopicList::Given given,
                                                   std::vector<std::string>& warnings);

}  // namespace cairn::apps
