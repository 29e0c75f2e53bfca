#include "console/record_filter.h"

#include <re2/re2.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/json.h"
#include "base/json_bytes.h"
#include "base/strings.h"

namespace cairn::console {
namespace {

using Json = nlohmann::json;

// A name may contain dots: "http.status" is one field, or a nested field.
const Json* Find(const Json& in, const std::string& path) {
  if (in.is_array()) {
    const size_t end = std::min(path.find('.'), path.size());
    size_t index = 0;
    if (!absl::SimpleAtoi(path.substr(0, end), &index) || index >= in.size()) return nullptr;
    return end == path.size() ? &in[index] : Find(in[index], path.substr(end + 1));
  }
  if (!in.is_object()) return nullptr;
  if (const auto found = in.find(path); found != in.end()) return &*found;
  for (size_t dot = path.find('.'); dot != path.npos; dot = path.find('.', dot + 1)) {
    const auto outer = in.find(path.substr(0, dot));
    const Json* found = outer == in.end() ? nullptr : Find(*outer, path.substr(dot + 1));
    if (found != nullptr) return found;
  }
  return nullptr;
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
  filter.field_ = field;
  if (!text.empty()) {
    RE2::Options options;
    options.set_case_sensitive(false);
    options.set_literal(true);
    options.set_log_errors(false);
    filter.pattern_ = std::make_unique<RE2>(text, options);
    if (!filter.pattern_->ok()) return absl::InvalidArgumentError(filter.pattern_->error());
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

bool MatchesDecoded(const RecordFilter& filter, const log::RecordView& record,
                    const decoding::RecordDecoder& decoder) {
  if (filter.Matches(record)) return true;
  if (!decoder.may_decode()) return false;
  const std::string key = decoder.Key(record.key.value_or("")).json;
  const std::string value = decoder.Value(record.value.value_or("")).json;
  return (!key.empty() || !value.empty()) && filter.Matches({.key = key, .value = value});
}

bool RecordFilter::MayMatch(std::string_view records) const {
  // Any letter of a JSON string may be written as an escape.
  const bool has_escapes = !field_.empty() && records.find('\\') != records.npos;
  return pattern_ == nullptr || has_escapes || Has(records);
}

bool RecordFilter::Has(std::string_view bytes) const {
  return RE2::PartialMatch(re2::StringPiece(bytes.data(), bytes.size()), *pattern_);
}

bool RecordFilter::FieldMatches(std::string_view text) const {
  const size_t first = text.find_first_not_of(" \t\r\n");
  if (first == text.npos || (text[first] != '{' && text[first] != '[')) return false;
  if (!MayMatch(text)) return false;  // rejects most records without parsing them
  const Json document = base::ParseJson(text);
  const Json* found = Find(document, field_);
  if (found == nullptr || pattern_ == nullptr) return found != nullptr;
  if (found->is_structured()) return false;
  const std::string its = found->is_string() ? found->get<std::string>() : found->dump();
  return RE2::FullMatch(its, *pattern_);
}

}  // namespace cairn::console
