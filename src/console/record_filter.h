// RecordFilter: selects the records of a search, in the console and in `cairn consume`.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "console/field_path.h"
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
  // case, also as JSON escapes. With `field`, its value (or else its key) must be a JSON object
  // whose field equals `text`, or merely has the field if `text` is empty. Numbers are compared by
  // value. Errors: as FieldPath::Parse; INVALID_ARGUMENT for text that is longer than
  // kMaxFilterBytes or not UTF-8.
  static absl::StatusOr<RecordFilter> Make(std::string_view text, std::string_view field);

  RecordFilter(RecordFilter&&) noexcept;
  RecordFilter& operator=(RecordFilter&&) noexcept;
  ~RecordFilter();

  // Also requires the key, to be `key`, or its decoded form to be that text or JSON value.
  void RequireKey(std::string key) { key_ = std::move(key); }
  const std::optional<std::string>& key() const { return key_; }

  bool takes_all() const { return !has_condition() && !key_; }
  // True if there is a text or a field.
  bool has_condition() const { return pattern_ != nullptr || !field_.empty(); }
  bool has_field() const { return !field_.empty(); }
  // Checks the text and the field; MatchesDecoded also checks the key.
  bool Matches(const log::RecordView& record) const;
  // False: none of the records in these bytes matches.
  bool MayMatch(std::string_view records) const;
  // True if `value` resembles JSON and may have the wanted field, but cannot be parsed.
  bool MayHideField(std::string_view value) const;

 private:
  RecordFilter();
  bool Has(std::string_view bytes) const;
  bool HasLiterally(std::string_view bytes) const;
  bool FieldMatches(std::string_view json) const;
  bool MayHaveText(std::string_view bytes) const;
  bool Equals(const nlohmann::json& value) const;

  std::unique_ptr<re2::RE2> pattern_;  // null: there is no text
  std::string escape_letters_;         // of the JSON escapes that may hide the text
  FieldPath field_;
  std::optional<std::string> key_;
  // Set if a field is compared with a number.
  std::string number_;                        // without trailing zeros
  std::unique_ptr<re2::RE2> number_pattern_;  // finds the ways to write it
};

// Like filter.Matches, on the raw record or on its decoded form. Errors: FAILED_PRECONDITION if the
// record does not match, but a part that might cannot be decoded.
absl::StatusOr<bool> MatchesDecoded(const RecordFilter& filter, const log::RecordView& record,
                                    const decoding::RecordDecoder& decoder);

// True if MatchesDecoded may fail for a decoder without schemas. Much faster than that function.
bool MayNeedSchema(const RecordFilter& filter, const log::RecordView& record);

}  // namespace cairn::console
