#include "decoding/json_text.h"

#include <charconv>
#include <cmath>
#include <limits>

#include "absl/strings/escaping.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::decoding {
namespace {

template <typename Number>
std::string Digits(Number value) {
  char text[40];  // enough for any double
  return {text, std::to_chars(text, text + sizeof(text), value).ptr};
}

template <typename Number>
std::string RealText(Number value) {
  if (std::isnan(value)) return "\"NaN\"";
  if (std::isinf(value)) return value < 0 ? "\"-Infinity\"" : "\"Infinity\"";
  // 100000 instead of the shorter 1e+05, as far as all digits are significant.
  const Number size = std::abs(value);
  if (size < static_cast<Number>(1e-5) ||
      size >= std::pow(Number{10}, std::numeric_limits<Number>::digits10 + 1)) {
    return Digits(value);
  }
  char text[40];
  return {text, std::to_chars(text, text + sizeof(text), value, std::chars_format::fixed).ptr};
}

}  // namespace

void JsonText::Separate() {
  if (text_.empty()) return;
  const char last = text_.back();
  if (last != '{' && last != '[' && last != ':') text_ += ',';
}

absl::Status JsonText::CheckSize(size_t more) const {
  if (text_.size() + more <= kMaxDecodedBytes) return absl::OkStatus();
  return absl::OutOfRangeError(
      base::StrCat("its JSON form exceeds ", kMaxDecodedBytes >> 20, " MiB"));
}

absl::Status JsonText::Begin(char bracket) {
  if (ends_.size() == kMaxDecodedDepth) {
    return absl::OutOfRangeError(
        base::StrCat("it is more than ", kMaxDecodedDepth, " levels deep"));
  }
  CAIRN_RETURN_IF_ERROR(CheckSize(2));
  Separate();
  text_ += bracket;
  ends_.push_back(bracket == '{' ? '}' : ']');
  return absl::OkStatus();
}

void JsonText::End() {
  text_ += ends_.back();
  ends_.pop_back();
}

absl::Status JsonText::Key(std::string_view name) {
  CAIRN_RETURN_IF_ERROR(Text(name));
  text_ += ':';
  return absl::OkStatus();
}

absl::Status JsonText::KeyOf(const JsonText& key) {
  const std::string& json = key.text();
  if (json.front() == '{') {
    return absl::InvalidArgumentError("it contains a key that is neither a string nor a number");
  }
  CAIRN_RETURN_IF_ERROR(Literal(json.front() == '"' ? json : base::StrCat("\"", json, "\"")));
  text_ += ':';
  return absl::OkStatus();
}

absl::Status JsonText::Integer(int64_t value) { return Literal(Digits(value)); }
absl::Status JsonText::Unsigned(uint64_t value) { return Literal(Digits(value)); }
absl::Status JsonText::Real(float value) { return Literal(RealText(value)); }
absl::Status JsonText::Real(double value) { return Literal(RealText(value)); }

absl::Status JsonText::Text(std::string_view value) {
  CAIRN_RETURN_IF_ERROR(CheckSize(value.size() + 2));
  const size_t before = text_.size();
  Separate();
  if (base::AppendJsonText(value, text_)) return absl::OkStatus();
  text_.resize(before);
  return absl::InvalidArgumentError("it contains a string that is not valid UTF-8");
}

absl::Status JsonText::Bytes(std::string_view value) {
  CAIRN_RETURN_IF_ERROR(CheckSize(value.size() / 3 * 4 + 4));
  return Literal(base::StrCat("\"", absl::Base64Escape(base::AbslView(value)), "\""));
}

absl::Status JsonText::Literal(std::string_view json) {
  CAIRN_RETURN_IF_ERROR(CheckSize(json.size() + 1));
  Separate();
  text_ += json;
  return absl::OkStatus();
}

}  // namespace cairn::decoding
