#include "decoding/schema_json.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "base/printable.h"
#include "base/strings.h"

namespace cairn::decoding {
namespace {

// The position after the string that begins at `at`.
size_t EndOfJsonString(std::string_view text, size_t at) {
  for (++at; at < text.size() && text[at] != '"'; ++at) {
    if (text[at] == '\\') ++at;
  }
  return std::min(at + 1, text.size());
}

// Builds nothing, and keeps the parser's error.
class JsonSyntaxCheck final : public nlohmann::json::json_sax_t {
 public:
  bool null() override { return true; }
  bool boolean(bool /*value*/) override { return true; }
  bool number_integer(number_integer_t /*value*/) override { return true; }
  bool number_unsigned(number_unsigned_t /*value*/) override { return true; }
  bool number_float(number_float_t /*value*/, const string_t& /*text*/) override { return true; }
  bool string(string_t& /*value*/) override { return true; }
  bool binary(binary_t& /*value*/) override { return true; }
  bool start_object(size_t /*size*/) override { return true; }
  bool key(string_t& /*name*/) override { return true; }
  bool end_object() override { return true; }
  bool start_array(size_t /*size*/) override { return true; }
  bool end_array() override { return true; }
  bool parse_error(size_t read, const std::string& /*token*/,
                   const nlohmann::json::exception& error) override {
    constexpr size_t kMaxCauseBytes = 120;  // the cause may quote a long token
    const std::string_view what = error.what();
    const size_t dash = what.find("- ");
    position = read == 0 ? 0 : read - 1;
    cause = base::Printable(
        what.substr((dash != what.npos ? dash : what.find("] ")) + 2, kMaxCauseBytes));
    return false;
  }

  size_t position = 0;
  std::string cause;
};

}  // namespace

std::string TextPosition(std::string_view text, size_t position) {
  const std::string_view before = text.substr(0, position);
  const std::string_view line = before.substr(before.rfind('\n') + 1);
  const auto begins_character = [](char byte) { return (byte & 0xc0) != 0x80; };
  return base::StrCat("line ", std::ranges::count(before, '\n') + 1, ", column ",
                      std::ranges::count_if(line, begins_character) + 1);
}

std::string WithoutJsonComments(std::string_view text) {
  std::string json(text);
  for (size_t i = 0; i < text.size();) {
    const std::string_view next = text.substr(i, 2);
    if (next != "//" && next != "/*") {
      i = text[i] == '"' ? EndOfJsonString(text, i) : i + 1;
      continue;
    }
    const std::string_view close = next == "//" ? "\n" : "*/";
    const size_t found = text.find(close, i + 2);
    for (const size_t end = found == text.npos ? text.size() : found + close.size(); i < end; ++i) {
      if (json[i] != '\n') json[i] = ' ';
    }
  }
  return json;
}

absl::Status CheckSchemaJson(std::string_view text, size_t max_members) {
  const auto fault = [text](size_t position, std::string_view why) {
    return absl::InvalidArgumentError(base::StrCat(TextPosition(text, position), ": ", why));
  };
  std::vector<size_t> members;  // of each open object or array
  for (size_t i = 0; i < text.size(); i = text[i] == '"' ? EndOfJsonString(text, i) : i + 1) {
    // The parser would take it for the end of the text.
    if (text[i] == '\0') return fault(i, "it is not valid JSON: a zero byte");
    if (text[i] == '{' || text[i] == '[') members.push_back(0);
    if (members.empty()) continue;
    if (members.size() > kMaxSchemaJsonDepth) {
      return fault(i, base::StrCat("it is nested too deeply; the limit is ", kMaxSchemaJsonDepth,
                                   " levels of JSON"));
    }
    if (text[i] == ':' && ++members.back() > max_members) {
      return fault(i, base::StrCat("an object has more than ", max_members, " members"));
    }
    if (text[i] == '}' || text[i] == ']') members.pop_back();
  }
  JsonSyntaxCheck check;
  if (nlohmann::json::sax_parse(text, &check)) return absl::OkStatus();
  return fault(check.position, "it is not valid JSON: " + check.cause);
}

std::string MinifyJson(std::string_view text) {
  std::string json;
  for (size_t i = 0; i < text.size();) {
    const size_t end = text[i] == '"' ? EndOfJsonString(text, i) : i + 1;
    if (!absl::ascii_isspace(static_cast<unsigned char>(text[i]))) json += text.substr(i, end - i);
    i = end;
  }
  return json;
}

}  // namespace cairn::decoding
