// What a node reports about its configuration and certificates. The node reads its files for each
// request, so a script can ask right after it has deployed them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cairn/admin.h"

namespace cairn::apps {

// Each line continues a sentence that begins with the node's name. Releases before 0.7 report none.
struct FileFindings {
  std::vector<std::string> restart_errors;
  std::vector<std::string> expired;
  std::vector<std::string> expiring;
};

// Errors: those of Admin::GetMetrics.
absl::StatusOr<FileFindings> ReadFileFindings(Admin& admin, int32_t node);

}  // namespace cairn::apps
