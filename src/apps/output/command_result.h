// CommandResult: what a command that changes something has not achieved. Exit status 0 means that
// the requested state holds, so a command with anything missing fails (docs/adr/0077). A value.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"

namespace cairn::apps {

class CommandResult {
 public:
  // `line` says what is missing, and the remedy unless that is to run the command again.
  void AddMissing(std::string line) { missing_.push_back(std::move(line)); }
  void AddMissing(const std::vector<std::string>& lines) {
    missing_.insert(missing_.end(), lines.begin(), lines.end());
  }

  bool is_complete() const { return missing_.empty(); }

  // Returns the command's JSON output with the field "missing".
  template <typename Json>
  Json AddedTo(Json output) const {
    output["missing"] = missing_;
    return output;
  }
  // One line for each, such as "NOT RESTORED  ...".
  std::string Text(std::string_view label) const;

  // OK, or FAILED_PRECONDITION with `summary`.
  absl::Status ToStatus(std::string_view summary) const;
  // For a command whose output already says that it has failed.
  int exit_status() const;

 private:
  std::vector<std::string> missing_;
};

}  // namespace cairn::apps
