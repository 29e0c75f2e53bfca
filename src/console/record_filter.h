// RecordFilter: which records somebody looks for, in the console and with `cairn consume`.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "decoding/record_decoder.h"
#include "log/records.h"

namespace re2 {
class RE2;
}  // namespace re2

namespace cairn::console {

inline constexpr size_t kMaxFilterBytes = 1024;

// Thread-safe.
class RecordFilter {
 public:
  // Without `field`: records that have `text` somewhere in their key, value or headers, whatever
  // the case of its letters. With it: those whose value, or else key, is a JSON object that has
  // `text` in this field, as a whole; or that has the field at all, when there is no text. A field
  // of a field is "customer.id", the first of a list "items.0.name". Errors: INVALID_ARGUMENT for
  // what is longer than kMaxFilterBytes, or no UTF-8.
  static absl::StatusOr<RecordFilter> Make(std::string_view text, std::string_view field);

  RecordFilter(RecordFilter&&) noexcept;
  RecordFilter& operator=(RecordFilter&&) noexcept;
  ~RecordFilter();

  bool takes_all() const { return pattern_ == nullptr && field_.empty(); }
  bool Matches(const log::RecordView& record) const;
  // False: none of the records in these bytes matches.
  bool MayMatch(std::string_view records) const;

 private:
  RecordFilter();
  bool Has(std::string_view bytes) const;
  bool FieldMatches(std::string_view json) const;

  std::unique_ptr<re2::RE2> pattern_;  // null: there is no text
  std::string field_;
};

// As filter.Matches, for the record as it is, or as `decoder` reads it.
bool MatchesDecoded(const RecordFilter& filter, const log::RecordView& record,
                    const decoding::RecordDecoder& decoder);

}  // namespace cairn::console
