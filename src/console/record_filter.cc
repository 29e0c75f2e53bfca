#include "console/record_filter.h"

#include <re2/re2.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "base/json.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "console/json_escapes.h"

namespace cairn::console {
namespace {

using Json = nlohmann::json;

bool IsJsonNumber(std::string_view text) {
  static const RE2* const kNumber = new RE2(R"(-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?)");
  return RE2::FullMatch(re2::StringPiece(text.data(), text.size()), *kNumber);
}

bool HasExponent(std::string_view number) { return number.find_first_of("eE") != number.npos; }

// "1.70" becomes "1.7", and "100.0" becomes "100".
std::string_view WithoutTrailingZeros(std::string_view number) {
  if (number.find('.') == number.npos || HasExponent(number)) return number;
  number = number.substr(0, number.find_last_not_of('0') + 1);
  return number.ends_with('.') ? number.substr(0, number.size() - 1) : number;
}

// Such a value may have fields that only a schema shows. Text that is not JSON has none.
bool IsBinary(std::string_view value) {
  if (value.starts_with('{') && value.ends_with('}')) return false;
  const auto is_control = [](unsigned char byte) {
    return byte < ' ' && !absl::ascii_isspace(byte) && byte != '\x1b';  // ESC colours logs
  };
  return std::ranges::any_of(value, is_control) || !base::IsUtf8(value);
}

std::string_view WithoutJsonPadding(std::string_view text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);  // a byte order mark
  return base::Trim(text);
}

// Protobuf omits such a member.
bool IsDefault(const Json& value) {
  if (value.is_string()) return value == "0" || value.get_ref<const std::string&>().empty();
  return value.empty() || value == 0 || value == false;
}

// Whether both are encoded as the same key. Decimals and Protobuf's 64-bit integers are decoded as
// strings, but can be written as numbers.
bool IsSameKey(const Json& decoded, const Json& wanted, int depth = 0) {
  constexpr int kMaxDepth = 100;
  if (depth > kMaxDepth) return false;
  if (decoded.is_string() && wanted.is_number()) {
    return base::ParseJson(decoded.get_ref<const std::string&>()) == wanted;
  }
  if (decoded.is_array() && wanted.is_array()) {
    return std::ranges::equal(decoded, wanted, [depth](const Json& one, const Json& other) {
      return IsSameKey(one, other, depth + 1);
    });
  }
  if (!decoded.is_object() || !wanted.is_object()) return decoded == wanted;

  for (const auto& [name, member] : wanted.items()) {
    if (!decoded.contains(name) && !IsDefault(member)) return false;
  }
  for (const auto& [name, member] : decoded.items()) {
    const auto other = wanted.find(name);
    if (other == wanted.end() ? !IsDefault(member) : !IsSameKey(member, *other, depth + 1)) {
      return false;
    }
  }
  return true;
}

absl::Status Undecoded(std::string_view part, std::string_view why) {
  return absl::FailedPreconditionError(base::StrCat("its ", part, " cannot be decoded: ", why));
}

// For a record whose text or field does not match.
absl::Status CheckSearched(const RecordFilter& filter, const log::RecordView& record,
                           const decoding::DecodedRecord& key,
                           const decoding::DecodedRecord& value) {
  using decoding::RecordDecoder;
  if (const std::string why = RecordDecoder::ValueFailure(record, value); !why.empty()) {
    return Undecoded("value", why);
  }
  if (filter.has_field() && value.json.empty() && IsBinary(record.value.value_or(""))) {
    return Undecoded("value", "it is binary, and has no schema");
  }
  if (value.json.empty() && filter.MayHideField(record.value.value_or(""))) {
    return Undecoded("value", "it is not valid JSON");
  }
  if (RecordDecoder::MayHaveBinaryKey(record)) return absl::OkStatus();
  const std::string why = RecordDecoder::KeyFailure(record, key);
  return why.empty() ? absl::OkStatus() : Undecoded("key", why);
}

}  // namespace

RecordFilter::RecordFilter() = default;
RecordFilter::RecordFilter(RecordFilter&&) noexcept = default;
RecordFilter& RecordFilter::operator=(RecordFilter&&) noexcept = default;
RecordFilter::~RecordFilter() = default;

absl::StatusOr<RecordFilter> RecordFilter::Make(std::string_view text, std::string_view field) {
  for (const std::string_view one : {text, field}) {
    if (one.size() > kMaxFilterBytes) {
      return absl::InvalidArgumentError(base::StrCat(
          "the search text is limited to ", kMaxFilterBytes, " bytes, but has ", one.size()));
    }
    if (!base::IsUtf8(one)) return absl::InvalidArgumentError("the search text is not valid UTF-8");
  }
  RecordFilter filter;
  CAIRN_ASSIGN_OR_RETURN(filter.field_, FieldPath::Parse(field));
  if (!field.empty() && IsJsonNumber(text)) {
    filter.number_ = WithoutTrailingZeros(text);
    filter.number_pattern_ =
        std::make_unique<RE2>(HasExponent(text) ? std::string(R"(\d)")
                                                : RE2::QuoteMeta(filter.number_) +
                                                      R"(|[:,\[\s]-?\d+(\.\d+)?[eE][-+]?\d)");
  }
  if (!text.empty()) {
    RE2::Options options;
    options.set_case_sensitive(false);
    options.set_literal(true);
    options.set_log_errors(false);
    filter.pattern_ = std::make_unique<RE2>(std::string(text), options);
    if (!filter.pattern_->ok()) return absl::InvalidArgumentError(filter.pattern_->error());
    filter.escape_letters_ = EscapeLettersFor(text);
  }
  return filter;
}

bool RecordFilter::Matches(const log::RecordView& record) const {
  const std::string_view key = record.key.value_or("");
  const std::string_view value = record.value.value_or("");
  if (!field_.empty()) return FieldMatches(value) || FieldMatches(key);
  if (pattern_ == nullptr || Has(value) || Has(key)) return true;
  return std::any_of(record.headers.begin(), record.headers.end(), [&](const auto& header) {
    return Has(header.name) || Has(header.value.value_or(""));
  });
}

absl::StatusOr<bool> MatchesDecoded(const RecordFilter& filter, const log::RecordView& record,
                                    const decoding::RecordDecoder& decoder) {
  if (filter.key() && record.key != *filter.key()) {
    const decoding::DecodedRecord key = decoder.KeyOf(record);
    if (const std::string why = decoding::RecordDecoder::KeyFailure(record, key); !why.empty()) {
      return Undecoded("key", why);
    }
    if (key.json.empty()) return false;
    const Json decoded = base::ParseJson(key.json);
    if (decoded != Json(*filter.key()) && !IsSameKey(decoded, base::ParseJson(*filter.key()))) {
      return false;
    }
  }
  if (filter.Matches(record)) return true;

  const decoding::DecodedRecord key = decoder.KeyOf(record);
  const decoding::DecodedRecord value = decoder.ValueOf(record);
  const bool is_decoded = !key.json.empty() || !value.json.empty();
  if (is_decoded && filter.Matches({.key = key.json, .value = value.json})) return true;
  CAIRN_RETURN_IF_ERROR(CheckSearched(filter, record, key, value));
  return false;
}

bool MayNeedSchema(const RecordFilter& filter, const log::RecordView& record) {
  static const auto* const kNone = new decoding::DecodedRecord();
  if (filter.key() && !decoding::RecordDecoder::KeyFailure(record, *kNone).empty()) return true;
  return filter.has_condition() && !CheckSearched(filter, record, *kNone, *kNone).ok();
}

bool RecordFilter::MayMatch(std::string_view records) const {
  return (!key_ || records.find(*key_) != records.npos) && MayHaveText(records);
}

bool RecordFilter::MayHideField(std::string_view value) const {
  if (field_.empty()) return false;
  value = WithoutJsonPadding(value);
  const bool resembles_json = value.starts_with('{') || value.starts_with("[{");
  return resembles_json && MayHaveText(value) && !Json::accept(value);
}

bool RecordFilter::MayHaveText(std::string_view bytes) const {
  // These may be several records, in which a length can look like a backslash.
  if (pattern_ == nullptr || HasEscape(bytes, escape_letters_)) return true;
  if (number_pattern_ == nullptr) return HasLiterally(bytes);
  return RE2::PartialMatch(re2::StringPiece(bytes.data(), bytes.size()), *number_pattern_);
}

bool RecordFilter::Has(std::string_view bytes) const {
  if (HasLiterally(bytes)) return true;
  return HasEscape(bytes, escape_letters_) && HasLiterally(WithoutJsonEscapes(bytes));
}

bool RecordFilter::HasLiterally(std::string_view bytes) const {
  return RE2::PartialMatch(re2::StringPiece(bytes.data(), bytes.size()), *pattern_);
}

bool RecordFilter::FieldMatches(std::string_view text) const {
  text = WithoutJsonPadding(text);
  if (!text.starts_with('{') && !text.starts_with('[')) return false;
  if (!MayHaveText(text)) return false;  // rejects most records without parsing them
  return field_.AnyOf(base::ParseJson(text), [this](const Json& value) { return Equals(value); });
}

bool RecordFilter::Equals(const Json& value) const {
  if (pattern_ == nullptr) return true;
  if (value.is_structured()) return false;
  const std::string text = value.is_string() ? value.get<std::string>() : base::DumpJson(value);
  if (RE2::FullMatch(text, *pattern_)) return true;
  if (number_.empty()) return false;
  // Integers are compared as text, because a double has too few digits for an ID.
  if (value.is_number_float() || (value.is_number() && HasExponent(number_))) {
    double wanted = 0;
    return absl::SimpleAtod(number_, &wanted) && wanted == value.get<double>();
  }
  // Decimals and Protobuf's 64-bit integers are decoded as strings.
  return IsJsonNumber(text) && WithoutTrailingZeros(text) == number_;
}

}  // namespace cairn::console
