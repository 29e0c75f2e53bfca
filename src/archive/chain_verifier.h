// ChainVerifier: checks that the objects of an archive form chains without gaps or overlaps.
//
// It does no I/O: the caller passes each object, in name order. Thread-compatible.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/chain_start.h"
#include "archive/object_names.h"
#include "archive/object_tail.h"
#include "base/uuid.h"
#include "env/object_store.h"

namespace cairn::archive {

// The stored objects of one partition.
struct VerifiedChain {
  ChainPlace place;
  Offset first;
  std::optional<Offset> missing_from = std::nullopt;  // records before `first` should be there
  Offset end = {};
  uint64_t objects = 0;
  uint64_t bytes = 0;
  uint64_t records = 0;
  uint64_t skipped = 0;  // offsets whose records were gone before they were archived
};

class ChainVerifier {
 public:
  // Adds a start marker. Call it before adding the chain's objects.
  void TakeStart(const StartMarker& marker);
  // Marks a cluster's folder as a backup, whose chains begin at offset 0 unless they have a marker.
  // Call it before adding their objects.
  void TakeBackup(const base::Uuid& cluster) { backups_.insert(cluster.ToString()); }
  // Adds the next object below "CLUSTER/topics/", with the result of reading its tail. A name that
  // belongs to no chain is a finding.
  void Take(const env::ObjectInfo& object, const absl::StatusOr<ObjectTail>& tail);

  // Adds a chain that has a start marker, but no objects.
  void TakeEmptyChain(const StartMarker& marker);

  // The last chain begins with a link, whose records from `from` to `end` are missing.
  void TakeLostOrigin(Offset from, Offset end);

  // Adds a finding of the caller.
  void Find(const std::string& name, std::string_view what);
  // Adds the error of reading an object. It is a finding only if it proves that the object is
  // corrupt or missing.
  void NoteError(const std::string& name, const absl::Status& error);

  // The highest offset at which the chain may begin, or nullopt if that is unknown.
  std::optional<Offset> LatestStart(const std::string& chain_folder) const;

  const std::vector<VerifiedChain>& chains() const { return chains_; }
  // The problems found, each with the object's name.
  const std::vector<std::string>& findings() const { return findings_; }
  // The objects that could not be read, with the reasons. They may be intact.
  const std::vector<std::string>& unchecked() const { return unchecked_; }

 private:
  std::map<std::string, Offset> starts_;  // by folder
  std::set<std::string> backups_;         // clusters
  std::vector<VerifiedChain> chains_;
  ChainEnd end_;         // of the last chain
  bool unread_ = false;  // its last object could not be read
  std::vector<std::string> findings_;
  std::vector<std::string> unchecked_;
};

}  // namespace cairn::archive
