// What a node reports about its configuration and certificates. The node reads its files for each
// request, so a script can ask right after it has deployed them.
#pragma once

#include <cstdint>
#include <map>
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
  std::string authorization;  // the source of cairn_authorization_info; empty before 0.8
};

// Compares how the nodes decide about access.
class AuthorizationCheck {
 public:
  void Add(const NodeInfo& node, const FileFindings& findings);
  // Empty unless they differ.
  std::string Warning() const;

 private:
  std::map<std::string, std::string> node_by_source_;
};

// Errors: those of Admin::GetMetrics.
absl::StatusOr<FileFindings> ReadFileFindings(Admin& admin, int32_t node);

}  // namespace cairn::apps
