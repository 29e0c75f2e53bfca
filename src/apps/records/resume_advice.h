// The error of a failed `cairn produce`, which says how to continue (docs/adr/0099).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "apps/records/input_ledger.h"

namespace cairn::apps {

struct FailedLoad {
  LoadFailure failure;  // Its line is 0 if the message already names the line, or concerns none.
  UnstoredLines unstored;
  uint64_t stored_records = 0;
  uint64_t taken_lines = 0;    // up to the last one that the producer took, including --skip
  bool has_blocks = false;     // --raw
  bool keeps_returns = false;  // --line-endings lf
};

// `status` with `before` and `after` around its message, and with its details.
absl::Status WithText(std::string_view before, const absl::Status& status, std::string_view after);

// If the stored lines are not the first ones, this saves the others in a new file in `directory`.
// The error's metadata has the values `line`, `skip`, `unstored_file` and `uncertain_records`, as
// far as they apply.
absl::Status WithResumeAdvice(const FailedLoad& load, const std::string& directory);

}  // namespace cairn::apps
