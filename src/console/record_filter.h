// RecordFilter: selects the records of a search, in the console and in `cairn consume`.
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
  // Without `field`, a record matches if its key, value or headers contain `text`, in any letter
  // case. With `field`, its value (or else its key) must be a JSON object whose field equals
  // `text`, or merely has the field if `text` is empty. A nested field is "customer.id", and the
  // first item of a list "items.0.name". Errors: INVALID_ARGUMENT for text that is longer than
  // kMaxFilterBytes or not UTF-8.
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

// Like filter.Matches, on the raw record or on its decoded form.
bool MatchesDecoded(const RecordFilter& filter, const log::RecordView& record,
                    const decoding::RecordDecoder& decoder);

}  // namespace cairn::console
