// CopyPartitions: copies partitions, a few at a time, and shows how far all are.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "backup/copy_progress.h"

namespace cairn::apps {

struct PartitionCopies {
  size_t count = 0;
  // Copies one, on some thread, and counts it in the progress.
  std::function<absl::Status(size_t partition, backup::CopyProgress& progress)> copy;
  // Whether an error concerns that partition alone. Others end the copying.
  std::function<bool(const absl::Status&)> is_finding;
  // How much is done, from 0 to 1.
  std::function<double(const backup::CopyProgress& progress)> part;
};

// Blocking. Adds what concerns one partition to `findings`.
absl::Status CopyPartitions(const PartitionCopies& copies, std::vector<std::string>& findings);

}  // namespace cairn::apps
