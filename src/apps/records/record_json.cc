#include "apps/records/record_json.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <span>

#include "absl/strings/escaping.h"
#include "apps/records/written_json.h"
#include "base/json.h"
#include "base/json_bytes.h"
#include "base/nearest_name.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "console/field_path.h"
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

// The JSON to encode in the field `name`, which is not null: the content of a string, or else the
// field itself.
std::string JsonToEncode(const nlohmann::json& object, std::string_view line,
                         const std::string& name) {
  const nlohmann::json& given = object[name];
  if (given.is_string()) return given.get<std::string>();

  // A JSON Schema stores the text, so another order of members would be another key.
  return std::string(MemberAsWritten(line, name));
}

bool HasField(const nlohmann::json& object, const std::string& name) {
  return object.contains(name) && !object[name].is_null();
}

absl::StatusOr<DecodedFields> ReadDecodedFields(const nlohmann::json& object, std::string_view line,
                                                const std::string& name) {
  DecodedFields fields;
  if (HasField(object, name + "_json")) fields.json = JsonToEncode(object, line, name + "_json");
  if (const std::string field = name + "_message"; HasField(object, field)) {
    if (!object[field].is_string()) return WrongField(field, "a string");
    fields.message = object[field].get<std::string>();
  }
  if (const std::string field = name + "_branches"; HasField(object, field)) {
    if (!object[field].is_object()) return WrongField(field, "an object");
    fields.branches = base::DumpJson(object[field]);
  }
  if (const std::string field = name + "_incomplete"; HasField(object, field)) {
    if (!object[field].is_boolean()) return WrongField(field, "true or false");
    fields.is_incomplete = object[field].get<bool>();
  }
  return fields;
}

// Null deletes a key or selects any partition, so it must not be the result of an edit's mistake.
absl::Status CheckNullIsMeant(const nlohmann::json& object, const std::string& name,
                              bool is_encoded) {
  if (HasField(object, name) || HasField(object, name + "_base64")) return absl::OkStatus();
  const std::string json = name + "_json";
  const bool says_null = object.contains(name);
  if (says_null && HasField(object, json)) {
    return absl::InvalidArgumentError(
        base::StrCat("\"", name, "\" is null, but \"", json, "\" is not; remove one of them"));
  }
  if (!is_encoded && HasField(object, json)) {
    return absl::InvalidArgumentError(
        base::StrCat("it has \"", json, "\", but not the bytes of the ", name, "; pass ",
                     name == "key" ? "--key-schema" : "--encode", " to encode it"));
  }

  const bool was_decoded = object.contains(json) || HasField(object, name + "_note") ||
                           HasField(object, name + "_message");
  if (says_null || HasField(object, json) || !was_decoded) return absl::OkStatus();
  return absl::InvalidArgumentError(base::StrCat(
      "it describes a ", name, ", but has none; write \"", name, "\":null if that is meant"));
}

// Reads a key or value. For an encoder, `data` is its stored bytes or the JSON to encode.
absl::Status TakePart(const nlohmann::json& object, std::string_view line, const std::string& name,
                      bool is_encoded, std::optional<std::string>& data, DecodedFields& decoded) {
  CAIRN_RETURN_IF_ERROR(CheckNullIsMeant(object, name, is_encoded));
  if (!is_encoded) return TakeBytes(object, name, data);

  CAIRN_ASSIGN_OR_RETURN(decoded, ReadDecodedFields(object, line, name));
  if (!HasField(object, name)) return TakeBytes(object, name, data);
  if (decoded.json && !object[name].is_string()) {
    return absl::InvalidArgumentError(base::StrCat(
        "both \"", name, "\" and \"", name, "_json\" have JSON to encode; remove one of them"));
  }
  data = JsonToEncode(object, line, name);
  decoded.is_quoted = object[name].is_string();
  return absl::OkStatus();
}

// The fields that schemas decoded are ignored, unless records are encoded again.
constexpr std::array<std::string_view, 19> kFields = {
    "key",          "value",          "headers",        "timestamp_ms",    "key_base64",
    "value_base64", "offset",         "partition",      "topic",           "key_json",
    "value_json",   "key_note",       "value_note",     "key_message",     "value_message",
    "key_branches", "value_branches", "key_incomplete", "value_incomplete"};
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
  decoded_ = {};
  partition_.reset();
  // As in the API, -1 names none.
  if (const auto named = object.find("partition");
      named != object.end() && !named->is_null() && *named != -1) {
    if (!named->is_number_unsigned() || *named > INT32_MAX) {
      return WrongField("partition", "a partition number");
    }
    partition_ = named->get<int32_t>();
  }
  CAIRN_RETURN_IF_ERROR(TakePart(object, line, "key", encoded.key, key_, decoded_.key));
  CAIRN_RETURN_IF_ERROR(
      TakePart(object, line, kcat ? "payload" : "value", encoded.value, value_, decoded_.value));
  // The encoder checks that the other part has not been edited.
  if (encoded.value && !encoded.key) {
    CAIRN_ASSIGN_OR_RETURN(decoded_.key, ReadDecodedFields(object, line, "key"));
  } else if (encoded.key && !encoded.value) {
    CAIRN_ASSIGN_OR_RETURN(decoded_.value, ReadDecodedFields(object, line, "value"));
  }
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

bool HasRoundedInteger(const nlohmann::json& json) {
  if (json.is_structured()) return std::any_of(json.begin(), json.end(), HasRoundedInteger);
  return json.is_number_float() && std::abs(json.get<double>()) >= 0x1p63;
}

// A top-level field with exactly this name comes first, even if the name is no valid path.
absl::StatusOr<const nlohmann::json*> FindKeyField(const nlohmann::json& json,
                                                   std::string_view line,
                                                   const std::string& key_field) {
  std::vector<const nlohmann::json*> found;
  if (json.is_object() && json.contains(key_field)) {
    found.push_back(&json[key_field]);
  } else {
    CAIRN_ASSIGN_OR_RETURN(const console::FieldPath path, console::FieldPath::Parse(key_field));
    path.AnyOf(json, [&found](const nlohmann::json& value) {
      if (found.empty() || found.front() != &value) found.push_back(&value);
      return found.size() > 1;
    });
  }

  if (found.size() > 1) {
    return absl::InvalidArgumentError(
        base::StrCat("\"", key_field, "\" selects several fields, but a record has one key"));
  }
  if (found.empty() || found.front()->is_null()) {
    return absl::InvalidArgumentError(base::StrCat("there is no field \"", key_field,
                                                   "\" to take the key from",
                                                   json.is_array() ? LayoutHint(line) : ""));
  }
  return found.front();
}

}  // namespace

absl::Status JsonRecord::ParseAsValue(std::string_view line, const std::string& key_field,
                                      EncodedParts encoded) {
  const nlohmann::json json = base::ParseJson(line);
  if (json.is_discarded()) {
    return absl::InvalidArgumentError(base::StrCat("this is not JSON", LayoutHint(line)));
  }
  record_ = {.value = line};
  if (!key_field.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const nlohmann::json* key, FindKeyField(json, line, key_field));
    if (key->is_string()) {
      key_ = key->get<std::string>();
    } else if (key->is_number_float() || (encoded.key && key->is_structured())) {
      // The parser has rounded a number to a double, which different numbers can share. An encoded
      // key must be the same as with --key and --jsonl.
      key_ = std::string(ValueAsWritten(line, json, *key));
    } else if (HasRoundedInteger(*key)) {
      return absl::InvalidArgumentError(base::StrCat(
          "the field \"", key_field, "\" contains a number too large for a key; quote the number"));
    } else {
      key_ = key->dump();
    }
    record_.key = *key_;
  }
  return absl::OkStatus();
}

}  // namespace cairn::apps
