#include "sim/workloads/workload_set.h"

#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "base/strings.h"

namespace cairn::sim {
namespace {

constexpr std::array<std::string_view, kWorkloadKinds> kWorkloadNames = {
    "clients", "compaction", "transactions", "backups", "racks",  "acls",   "quotas",
    "queues",  "schemas",    "settings",     "changes", "losses", "archive"};

}  // namespace

absl::StatusOr<WorkloadSet> WorkloadSet::Parse(std::string_view text) {
  WorkloadSet set;
  const std::string lower = absl::AsciiStrToLower(std::string(text));
  for (const auto part : absl::StrSplit(lower, ',')) {
    const std::string_view name = base::StdView(absl::StripAsciiWhitespace(part));
    WorkloadSet named;
    WorkloadSet all;
    for (size_t i = 0; i < kWorkloadKinds; ++i) {
      all.Add(static_cast<WorkloadKind>(i));
      if (name == "all" || name == kWorkloadNames[i]) named.Add(static_cast<WorkloadKind>(i));
    }
    if (named.empty()) {
      return absl::InvalidArgumentError(base::StrCat(
          "unknown workload \"", name, "\"; expected all, or some of ", all.ToString()));
    }
    set.Add(named);
  }
  return set;
}

std::string WorkloadSet::ToString() const {
  std::string text;
  for (size_t i = 0; i < kWorkloadKinds; ++i) {
    if (Has(static_cast<WorkloadKind>(i)))
      text += base::StrCat(text.empty() ? "" : ",", kWorkloadNames[i]);
  }
  return text;
}

}  // namespace cairn::sim
