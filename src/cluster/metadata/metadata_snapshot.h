// MetadataSnapshot: the metadata after a prefix of group 0's log, on disk and on the wire. It
// allows the log to be cut, and it is sent to replicas that lack the log's beginning.
//
//   cairn-metadata 1 applied <offset>    how far the log is in it
//   <metadata>                           Metadata::Encode
//
// The file is checksummed, and replaced whole.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "cluster/plan/metadata.h"
#include "env/file_system.h"

namespace cairn::cluster {

struct MetadataSnapshot {
  Offset applied;  // includes the commands before this offset
  Metadata metadata;

  static std::string Encode(Offset applied, const Metadata& metadata);
  // Errors: DATA_LOSS for a wrong header; those of Metadata::Decode.
  static absl::StatusOr<MetadataSnapshot> Decode(const std::string& text);
};

// The snapshot's file. Once the log is open, only the log's writer uses it.
class MetadataSnapshotFile {
 public:
  // `fs` outlives it.
  MetadataSnapshotFile(env::FileSystem& fs, std::string path) : fs_(fs), path_(std::move(path)) {}

  // Empty metadata when there is none. Errors: DATA_LOSS, UNIMPLEMENTED (Metadata::Decode).
  absl::StatusOr<MetadataSnapshot> Load();
  // Durable on return. A newer snapshot on disk is kept, because the log may already begin after
  // this snapshot.
  absl::Status Write(Offset applied, const std::string& encoded);

 private:
  env::FileSystem& fs_;
  const std::string path_;
  Offset applied_;  // of the snapshot on disk
};

}  // namespace cairn::cluster
