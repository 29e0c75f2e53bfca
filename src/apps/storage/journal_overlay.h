// Shows the store files of a crashed node as a replay of its journal would leave them, without
// writing anything.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "env/file_system.h"
#include "log/journal_scan.h"

namespace cairn::apps {

class JournalOverlay {
 public:
  // Reads the journal of the data directory that contains `directory`. The overlay is empty if
  // there is none, or if its node is running. Errors: those of the file system.
  static absl::StatusOr<JournalOverlay> Find(env::FileSystem& fs, const std::string& directory);

  // Why the node would refuse to start, by file.
  const std::map<std::string, absl::Status>& damage() const { return damage_; }

  // Replaces `store` by a read-only view with its rows. `block` is its header block. Returns how
  // many of its bytes the journal proves to be acknowledged.
  absl::StatusOr<uint64_t> Apply(std::string_view block, std::unique_ptr<env::File>& store) const;

 private:
  absl::Status Load(env::FileSystem& fs, const std::string& data_directory);

  std::map<uint64_t, std::vector<log::ScannedRow>> rows_;  // by stamp
  std::map<std::string, absl::Status> damage_;
};

}  // namespace cairn::apps
