// The objects that hold snapshots of a cluster's state: their names, checksums and retention. See
// docs/formats/archive.md, "State". Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/uuid.h"

namespace cairn::backup {

struct SnapshotObject {
  std::string name;
  uint64_t number = 0;  // orders the snapshots, whatever the writers' clocks say
  int64_t time_ms = 0;  // after its offsets were read
};

// With a slash at its end.
std::string SnapshotFolder(const base::Uuid& cluster);
// The snapshot that follows `existing`. Lists of snapshots are in the order of their names.
SnapshotObject NextSnapshot(const base::Uuid& cluster, const std::vector<SnapshotObject>& existing,
                            int64_t time_ms);
// Nullopt for the name of any other object.
std::optional<SnapshotObject> ParseSnapshotName(std::string_view name);

// Where a backup keeps the schemas of topics that it copies without _schemas, with a slash at its
// end. They are sealed like snapshots.
std::string SchemasFolder(const base::Uuid& cluster);
bool IsSchemasObject(std::string_view name);

// `document` after a comment with its checksum.
std::string SealSnapshot(std::string_view document);
// Errors: DATA_LOSS.
absl::Status CheckSnapshotSeal(std::string_view content);

// The snapshots that an archive no longer keeps. It counts the periods that have a snapshot, so a
// wrong clock cannot expire all of them.
std::vector<SnapshotObject> ExpiredSnapshots(const std::vector<SnapshotObject>& existing);

}  // namespace cairn::backup
