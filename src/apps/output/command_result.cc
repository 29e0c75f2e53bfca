#include "apps/output/command_result.h"

#include "apps/command.h"
#include "apps/report.h"
#include "base/strings.h"

namespace cairn::apps {

std::string CommandResult::Text(std::string_view label) const {
  std::string text;
  for (const std::string& line : missing_) text += base::StrCat(label, "  ", OneLine(line), "\n");
  return text;
}

absl::Status CommandResult::ToStatus(std::string_view summary) const {
  return is_complete() ? absl::OkStatus() : absl::FailedPreconditionError(base::AbslView(summary));
}

int CommandResult::exit_status() const { return is_complete() ? kDone : kFailed; }

}  // namespace cairn::apps
