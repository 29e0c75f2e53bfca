#include "apps/records/record_json.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <span>

#include "absl/strings/escaping.h"
#include "base/json.h"
#include "base/json_bytes.h"
#include "base/nearest_name.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/schema_json.h"

namespace cairn::apps {
namespace {

template <typename Number>
void AppendNumber(Number number, std::string& out) {
  char text[24];
  out.append(text, std::to_chars(text, text + sizeof(text), number).ptr);
}

absl::Status WrongField(std::string_view name, std::string_view expected) {
  return absl::InvalidArgumentError(base::StrCat("field \"", name, "\" is not ", expected));
}

// Reads `name` or `name`_base64 of `object` into `bytes`.
absl::Status TakeBytes(const nlohmann::json& object, const std::string& name,
                       std::optional<std::string>& bytes) {
  bytes.reset();
  if (const auto text = object.find(name); text != object.end() && !text->is_null()) {
    if (!text->is_string()) return WrongField(name, "a string");
    bytes = text->get<std::string>();
  } else if (const auto base64 = object.find(name + "_base64");
             base64 != object.end() && !base64->is_null()) {
    bytes.emplace();
    if (!base64->is_string() || !absl::Base64Unescape(base64->get<std::string>(), &*bytes)) {
      return WrongField(name + "_base64", "base64");
    }
  }
  return absl::OkStatus();
}

absl::Status TakeJson(const nlohmann::json& object, const std::string& name,
                      std::optional<std::string>& text) {
  const auto given = object.find(object.contains(name + "_json") ? name + "_json" : name);
  if (given == object.end() || given->is_null()) return TakeBytes(object, name, text);
  text = given->is_string() ? given->get<std::string>() : base::DumpJson(*given);
  return absl::OkStatus();
}

// The fields that schemas decoded are ignored, unless records are encoded again.
constexpr std::array<std::string_view, 13> kFields = {
    "key",       "value", "headers",  "timestamp_ms", "key_base64", "value_base64", "offset",
    "partition", "topic", "key_json", "value_json",   "key_note",   "value_note"};
constexpr std::array<std::string_view, 4> kHeaderFields = {"name", "value", "name_base64",
                                                           "value_base64"};
// The fields that `kcat -J` prints. Its headers are names and values in turn.
constexpr std::array<std::string_view, 9> kKcatFields = {
    "key", "payload", "headers", "ts", "tstype", "topic", "partition", "offset", "broker"};

absl::Status CheckFields(const nlohmann::json& object, std::span<const std::string_view> known) {
  for (const auto& [name, value] : object.items()) {
    if (std::find(known.begin(), known.end(), name) != known.end()) continue;
    return absl::InvalidArgumentError(base::StrCat(
        "unknown field \"", name, "\"; did you mean \"", base::NearestName(name, known),
        "\"? To store arbitrary JSON lines unchanged, use --json-value"));
  }
  return absl::OkStatus();
}

// In milliseconds; 0 when `name` is absent.
absl::StatusOr<int64_t> Timestamp(const nlohmann::json& object, const std::string& name) {
  const auto timestamp = object.find(name);
  if (timestamp == object.end() || timestamp->is_null()) return 0;
  if (!timestamp->is_number_integer()) return WrongField(name, "an integer");
  return timestamp->get<int64_t>();
}

// A hint for a `line` that is not one whole JSON record, but the start of a longer value or many
// records.
std::string LayoutHint(std::string_view line) {
  const size_t first = line.find_first_not_of(" \t\r");
  if (first == std::string_view::npos) return "";
  if (const size_t end = line.find('\r', first); end < line.find_last_not_of(" \t\r")) {
    return "; it uses carriage returns as line endings: convert them, for example with `tr '\\r' "
           "'\\n"
           "'`";
  }
  if (line[first] == '[') {
    return "; the input is a JSON array: convert it to one element per line, for example with `jq "
           "-c '.[]'`";
  }
  if (line[first] == '{') {
    return "; if the object continues on the next line, convert the input to one object per line, "
           "for example with `jq -c .`";
  }
  return "";
}

}  // namespace

void AppendJson(const ConsumedRecord& record, int32_t partition, std::string& out) {
  out += '{';
  if (partition >= 0) {
    out += "\"partition\":";
    AppendNumber(partition, out);
    out += ',';
  }
  out += "\"offset\":";
  AppendNumber(record.offset, out);
  out += ",\"timestamp_ms\":";
  AppendNumber(record.timestamp_ms, out);
  if (record.key) {
    out += ',';
    base::AppendJsonBytes("key", record.key, out);
  }
  out += ',';
  base::AppendJsonBytes("value", record.value, out);
  if (!record.headers.empty()) {
    out += ",\"headers\":[";
    for (const Header& header : record.headers) {
      if (out.back() != '[') out += ',';
      out += '{';
      base::AppendJsonBytes("name", header.name, out);
      out += ',';
      base::AppendJsonBytes("value", header.value, out);
      out += '}';
    }
    out += ']';
  }
  out += "}\n";
}

absl::Status JsonRecord::Parse(std::string_view line, EncodedParts encoded) {
  const nlohmann::json object = base::ParseJson(line);
  if (!object.is_object()) {
    return absl::InvalidArgumentError(base::StrCat(
        R"(expected one JSON object, as in {"key":"k","value":"v"})", LayoutHint(line)));
  }
  const bool kcat = object.contains("payload");
  CAIRN_RETURN_IF_ERROR(kcat ? CheckFields(object, kKcatFields) : CheckFields(object, kFields));
  if (encoded.key || encoded.value)
    CAIRN_RETURN_IF_ERROR(decoding::CheckSchemaJson(line));  // its depth
  CAIRN_RETURN_IF_ERROR((encoded.key ? TakeJson : TakeBytes)(object, "key", key_));
  CAIRN_RETURN_IF_ERROR(
      (encoded.value ? TakeJson : TakeBytes)(object, kcat ? "payload" : "value", value_));
  owned_headers_.clear();
  const auto headers = object.find("headers");
  if (headers != object.end() && !headers->is_null()) {
    if (!headers->is_array() && (kcat || !headers->is_object())) {
      return WrongField("headers", "an array");
    }
    CAIRN_RETURN_IF_ERROR(kcat ? TakeKcatHeaders(*headers) : TakeHeaders(*headers));
  }
  CAIRN_ASSIGN_OR_RETURN(int64_t timestamp_ms, Timestamp(object, kcat ? "ts" : "timestamp_ms"));
  if (kcat) timestamp_ms = std::max<int64_t>(timestamp_ms, 0);  // -1: the record had none
  headers_.clear();
  for (const OwnedHeader& header : owned_headers_) {
    headers_.push_back({.name = header.name, .value = header.value});
  }
  record_ = {.key = key_, .value = value_, .headers = headers_, .timestamp_ms = timestamp_ms};
  return absl::OkStatus();
}

absl::Status JsonRecord::TakeHeaders(const nlohmann::json& headers) {
  if (headers.is_object()) return TakeNamedHeaders(headers);
  for (const nlohmann::json& item : headers) {
    if (!item.is_object()) return WrongField("headers", "an array of objects");
    CAIRN_RETURN_IF_ERROR(CheckFields(item, kHeaderFields));
    std::optional<std::string> name;
    std::optional<std::string> value;
    CAIRN_RETURN_IF_ERROR(TakeBytes(item, "name", name));
    CAIRN_RETURN_IF_ERROR(TakeBytes(item, "value", value));
    if (!name) return WrongField("headers", "an array of objects with a name");
    owned_headers_.push_back({.name = *std::move(name), .value = std::move(value)});
  }
  return absl::OkStatus();
}

absl::Status JsonRecord::TakeNamedHeaders(const nlohmann::json& headers) {
  for (const auto& [name, value] : headers.items()) {
    if (!value.is_string() && !value.is_null())
      return WrongField("headers", "an object with string values");
    owned_headers_.push_back({.name = name, .value = std::nullopt});
    if (value.is_string()) owned_headers_.back().value = value.get<std::string>();
  }
  return absl::OkStatus();
}

absl::Status JsonRecord::TakeKcatHeaders(const nlohmann::json& headers) {
  for (size_t i = 0; i < headers.size(); i += 2) {
    const bool whole = i + 1 < headers.size() && headers[i].is_string() &&
                       (headers[i + 1].is_string() || headers[i + 1].is_null());
    if (!whole) return WrongField("headers", "an array of alternating names and values");
    std::optional<std::string> value;
    if (headers[i + 1].is_string()) value = headers[i + 1].get<std::string>();
    owned_headers_.push_back({.name = headers[i].get<std::string>(), .value = std::move(value)});
  }
  return absl::OkStatus();
}

namespace {

// Returns the text of the number in the top-level field `name` of `line`, which is a valid JSON
// object. As in the parser, the last of several fields with one name counts.
std::string_view NumberAsWritten(std::string_view line, const std::string& name) {
  std::string_view number;
  std::string_view last_string;
  int depth = 0;
  for (size_t at = 0; at < line.size(); ++at) {
    const char c = line[at];
    if (c == '"') {
      const size_t first = at++;
      while (line[at] != '"') at += line[at] == '\\' ? 2 : 1;
      last_string = line.substr(first, at + 1 - first);
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (c == '}' || c == ']') {
      --depth;
    } else if (c == ':' && depth == 1 && base::ParseJson(last_string) == name) {
      const std::string_view value = line.substr(line.find_first_not_of(" \t\r\n", at + 1));
      number = value.substr(0, value.find_first_not_of("+-.0123456789Ee"));
    }
  }
  return number;
}

bool HasRoundedInteger(const nlohmann::json& json) {
  if (json.is_structured()) return std::any_of(json.begin(), json.end(), HasRoundedInteger);
  return json.is_number_float() && std::abs(json.get<double>()) >= 0x1p63;
}

}  // namespace

absl::Status JsonRecord::ParseAsValue(std::string_view line, const std::string& key_field) {
  const nlohmann::json json = base::ParseJson(line);
  if (json.is_discarded()) {
    return absl::InvalidArgumentError(base::StrCat("this is not JSON", LayoutHint(line)));
  }
  key_.reset();
  if (!key_field.empty()) {
    const auto key = json.is_object() ? json.find(key_field) : json.end();
    if (key == json.end() || key->is_null()) {
      return absl::InvalidArgumentError(base::StrCat("there is no field \"", key_field,
                                                     "\" to take the key from",
                                                     json.is_array() ? LayoutHint(line) : ""));
    }
    if (key->is_string()) {
      key_ = key->get<std::string>();
    } else if (key->is_number_float()) {
      // The parser has rounded it to a double, which different numbers can share.
      key_ = std::string(NumberAsWritten(line, key_field));
    } else if (HasRoundedInteger(*key)) {
      return absl::InvalidArgumentError(base::StrCat(
          "the field \"", key_field, "\" contains a number too large for a key; quote the number"));
    } else {
      key_ = key->dump();
    }
  }
  record_ = {.key = key_, .value = line};
  return absl::OkStatus();
}

}  // namespace cairn::apps
