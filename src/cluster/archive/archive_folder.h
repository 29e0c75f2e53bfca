// The archive folder of a local partition.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "archive/object_names.h"
#include "base/error_info.h"
#include "base/strings.h"
#include "base/uuid.h"
#include "broker/replica_store.h"
#include "cluster/plan/group_id.h"

namespace cairn::cluster {

inline std::string ArchiveFolder(const base::Uuid& cluster, const broker::ReplicaSpec& spec) {
  return archive::ChainFolder(cluster,
                              spec.topic.restored_from.empty()
                                  ? base::StrCat(spec.topic.name, "~", TopicOf(spec.group).value())
                                  : archive::RestoredDirectory(spec.topic.name, spec.topic.id),
                              spec.partition);
}

// The error of a node that needs an archive and has none.
inline absl::Status NoArchive(std::string_view topic) {
  return base::MakeError(
      absl::StatusCode::kUnavailable,
      base::StrCat("old records of topic '", topic,
                   "' are in the archive, and this node was started without --archive-url"),
      base::reason::kArchiveUnreachable);
}

}  // namespace cairn::cluster
