// WantedRecords: which records `cairn consume` prints: --key, --find and --field. The console's
// search finds the same.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cairn/record.h"
#include "console/record_filter.h"

namespace cairn::apps {

// Thread-safe.
class WantedRecords {
 public:
  // Errors: as RecordFilter::Make.
  static absl::StatusOr<WantedRecords> Make(std::string_view text, std::string_view field,
                                            const std::optional<std::string>& key);

  // Matches the record's bytes, or their decoded form. Errors: as console::MatchesDecoded.
  absl::StatusOr<bool> Has(const ConsumedRecord& record,
                           const decoding::RecordDecoder& decoder) const;

 private:
  explicit WantedRecords(console::RecordFilter filter) : filter_(std::move(filter)) {}

  console::RecordFilter filter_;
};

}  // namespace cairn::apps
