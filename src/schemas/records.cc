#include "schemas/records.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <set>

#include "base/check.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/schema_json.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;

constexpr std::array<std::string_view, 6> kKeyTypes = {"SCHEMA",         "CONFIG",        "MODE",
                                                       "DELETE_SUBJECT", "CLEAR_SUBJECT", "NOOP"};

// Maps and sets are hashed in their sorted order.
void AppendHashed(const Json& part, std::string& bytes) {
  if (part.is_object()) {
    for (const auto& member : part.items()) AppendHashed(member.value(), bytes += member.key());
  } else if (part.is_array()) {
    std::set<std::string> items;
    for (const Json& item : part) items.insert(TextOf(item));
    for (const std::string& item : items) bytes += item;
  } else {
    bytes += part == true ? "\1" : TextOf(part);
  }
}

// What the metadata and the rule set of a record add to its GUID.
std::string HashedExtras(const Json& json) {
  std::string bytes;
  if (const Json& metadata = Member(json, "metadata"); !metadata.is_null()) {
    bytes += '\1';
    for (const char* name : {"tags", "properties", "sensitive"})
      AppendHashed(Member(metadata, name), bytes);
  }
  const Json& rules = Member(json, "ruleSet");
  if (!rules.is_null()) bytes += '\1';
  for (const char* list : {"migrationRules", "domainRules", "encodingRules"}) {
    for (const Json& rule : Member(rules, list)) {
      for (const char* name : {"name", "doc", "kind", "mode", "type", "tags", "params", "expr",
                               "onSuccess", "onFailure", "disabled"}) {
        AppendHashed(Member(rule, name), bytes);
      }
    }
  }
  return bytes + TextOf(Member(rules, "enableAt"));
}

base::Uuid HashSchema(const Schema& schema, std::string_view extras) {
  // A context of its own has MD5 even where the system forbids it for security.
  static const EVP_MD* const md5 = EVP_MD_fetch(OSSL_LIB_CTX_new(), "MD5", "-fips");
  std::string bytes = schema.text;
  for (const Reference& reference : schema.references) {
    bytes += reference.name + reference.subject;
    for (const int shift : {24, 16, 8, 0}) bytes += static_cast<char>(reference.version >> shift);
  }
  bytes += extras;
  std::array<uint8_t, 16> digest{};
  CAIRN_CHECK(EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, md5, nullptr) == 1,
              "OpenSSL's default provider has MD5");
  return base::Uuid(digest);
}

}  // namespace

base::Uuid GuidOf(const Schema& schema) { return HashSchema(schema, ""); }

absl::StatusOr<Json> ParseObject(std::string_view text) {
  CAIRN_RETURN_IF_ERROR(decoding::CheckSchemaJson(text));
  absl::StatusOr<Json> json(absl::in_place, base::ParseJson(text));
  if (!json->is_object()) return absl::InvalidArgumentError("it is not a JSON object");
  return json;
}

const Json& Member(const Json& object, const char* name) {
  static const Json kMissing;
  const auto found = object.find(name);
  return found != object.end() ? *found : kMissing;
}

std::optional<int32_t> Int32Of(const Json& json) {
  if (!json.is_number_integer() || json.get<double>() != json.get<int32_t>()) return std::nullopt;
  return json.get<int32_t>();
}

std::string TextOf(const Json& json) { return json.is_string() ? json.get<std::string>() : ""; }

std::string UnsupportedSettings(const Json& config) {
  std::string names;
  for (const char* name : {"alias", "compatibilityGroup", "compatibilityPolicy", "defaultMetadata",
                           "overrideMetadata", "defaultRuleSet", "overrideRuleSet"}) {
    const Json& value = Member(config, name);
    if (!value.empty() && value != Json("")) names += base::StrCat(names.empty() ? "" : ", ", name);
  }
  return names.empty() ? "" : "these settings are not supported: " + names;
}

absl::StatusOr<Schema> ReadSchema(const Json& json) {
  const Json& text = Member(json, "schema");
  if (!text.is_string()) return absl::InvalidArgumentError("\"schema\" must be a string");
  Schema schema{.text = text.get<std::string>()};
  if (const Json& name = Member(json, "schemaType"); !name.is_null() && name != Json("")) {
    const auto type = name.is_string() ? ParseSchemaType(name.get<std::string>()) : std::nullopt;
    if (!type) return absl::InvalidArgumentError("\"schemaType\" must be AVRO, PROTOBUF or JSON");
    schema.type = *type;
  }
  for (const Json& reference : Member(json, "references")) {
    const Json& name = Member(reference, "name");
    const Json& subject = Member(reference, "subject");
    const auto version = Int32Of(Member(reference, "version"));
    if (!name.is_string() || !subject.is_string() || !version) {
      return absl::InvalidArgumentError("each reference needs a name, a subject and a version");
    }
    schema.references.push_back({name.get<std::string>(), subject.get<std::string>(), *version});
  }
  Json extras;
  for (const char* name : {"metadata", "ruleSet"}) {
    const Json& extra = Member(json, name);
    if (std::any_of(extra.begin(), extra.end(), [](const Json& part) { return !part.empty(); })) {
      extras[name] = extra;
    }
  }
  if (!extras.empty()) schema.extras = base::DumpJson(extras);
  const auto guid = base::Uuid::Parse(TextOf(Member(json, "guid")));
  schema.guid = guid.ok() ? *guid : HashSchema(schema, HashedExtras(json));
  return schema;
}

Json WriteSchema(const Schema& schema) {
  Json json = schema.extras.empty() ? Json::object() : base::ParseJson(schema.extras);
  json["schema"] = schema.text;
  json["schemaType"] = ToString(schema.type);
  json["guid"] = schema.guid.ToString();
  for (const auto& [name, subject, version] : schema.references) {
    json["references"].push_back({{"name", name}, {"subject", subject}, {"version", version}});
  }
  return json;
}

absl::Status CheckHasNoRules(const Schema& schema) {
  if (schema.extras.empty() || !base::ParseJson(schema.extras).contains("ruleSet"))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the schema has a rule set, which only its serializers can apply");
}

std::string EncodeKey(const RecordKey& key) {
  return base::StrCat(
      R"({"keytype":")", kKeyTypes.at(static_cast<size_t>(key.type)), R"(","subject":)",
      key.subject.empty() ? "null" : base::DumpJson(Json(key.subject)),
      key.type == KeyType::kSchema ? base::StrCat(R"(,"version":)", key.version, R"(,"magic":1})")
                                   : R"(,"magic":0})");
}

absl::StatusOr<RecordKey> DecodeKey(std::string_view bytes) {
  CAIRN_ASSIGN_OR_RETURN(const Json json, ParseObject(bytes));
  const Json& type = Member(json, "keytype");
  const std::string name = type.is_string() ? type.get<std::string>() : "";
  if (name == "CONTEXT") return RecordKey();  // its schemas are reported
  const auto* const known = std::ranges::find(kKeyTypes, name);
  if (known == kKeyTypes.end()) {
    if (name.empty()) return absl::InvalidArgumentError("its key has no keytype");
    return absl::UnimplementedError("records of the type " + Quoted(name) + " are not supported");
  }
  const Json& subject = Member(json, "subject");
  RecordKey key{.type = static_cast<KeyType>(known - kKeyTypes.begin()),
                .subject = subject.is_string() ? subject.get<std::string>() : "",
                .version = Int32Of(Member(json, "version")).value_or(0)};
  if (key.type == KeyType::kSchema && (key.subject.empty() || key.version < 1)) {
    return absl::InvalidArgumentError("its key lacks a subject or a version");
  }
  return key;
}

}  // namespace cairn::schemas
