#include "apps/schema/record_encoder.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "apps/records/annotated_json.h"
#include "base/json.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "client/client_impl.h"
#include "decoding/registry_http.h"
#include "decoding/schema_json.h"
#include "schemas/api/references.h"
#include "schemas/formats/json_literals.h"

namespace cairn::apps {
namespace {

std::string VersionTarget(const std::string& subject, const std::string& version) {
  return base::StrCat("/subjects/", decoding::EscapeSubject(subject), "/versions/", version);
}

// Each follows its own references.
absl::Status FetchReferences(RegistryClient& registry, const schemas::Schema& schema,
                             std::set<schemas::Reference>& seen,
                             std::vector<schemas::NamedSchema>& files) {
  for (const schemas::Reference& to : schema.references) {
    if (!seen.insert(to).second) continue;
    if (seen.size() > schemas::kMaxReferences)
      return absl::FailedPreconditionError("the schema has too many references");
    CAIRN_ASSIGN_OR_RETURN(
        const nlohmann::json json,
        registry.Call("GET", VersionTarget(to.subject, base::StrCat(to.version, "?deleted=true")),
                      nullptr));
    CAIRN_ASSIGN_OR_RETURN(schemas::Schema target, schemas::ReadSchema(json));
    CAIRN_RETURN_IF_ERROR(FetchReferences(registry, target, seen, files));
    files.push_back({.name = to.name, .text = std::move(target.text)});
  }
  return absl::OkStatus();
}

absl::StatusOr<ChosenSchema> FetchChosenSchema(RegistryClient& registry,
                                               const SchemaChoice& choice) {
  if (choice.subject.empty()) return ChosenSchema();
  const size_t colon = choice.subject.rfind(':');
  const std::string ending = colon == std::string::npos ? "" : choice.subject.substr(colon + 1);
  int32_t number = 0;
  const bool has_version = ending == "latest" || absl::SimpleAtoi(ending, &number);
  const std::string subject = has_version ? choice.subject.substr(0, colon) : choice.subject;
  CAIRN_ASSIGN_OR_RETURN(
      const nlohmann::json json,
      registry.Call(
          "GET", VersionTarget(subject, has_version ? decoding::EscapeSubject(ending) : "latest"),
          nullptr));
  CAIRN_ASSIGN_OR_RETURN(const schemas::Schema schema, schemas::ReadSchema(json));
  const auto member = [&json](const char* name) {
    return schemas::Int32Of(schemas::Member(json, name)).value_or(0);
  };
  const std::string name = base::StrCat(subject, " version ", member("version"));
  if (!choice.message.empty() && schema.type != schemas::SchemaType::kProtobuf) {
    return absl::InvalidArgumentError(name + " is not a Protobuf schema, so it has no messages");
  }
  std::set<schemas::Reference> seen;
  std::vector<schemas::NamedSchema> files;
  CAIRN_RETURN_IF_ERROR(FetchReferences(registry, schema, seen, files));
  absl::Status usable = schemas::CheckHasNoRules(schema);
  schemas::Parsed parsed = schemas::ParseSchema(schema.type, schema.text, files);
  usable.Update(parsed.status());
  if (!usable.ok())
    return absl::FailedPreconditionError(base::StrCat(name, ": ", usable.message()));
  return ChosenSchema{*std::move(parsed), member("id"), name, choice.message, schema.type};
}

// A text that all spellings of a value share, as long as its numbers are written alike.
std::string SortedJson(std::string_view text) {
  if (!decoding::CheckSchemaJson(text).ok()) return std::string(text);
  const nlohmann::json json = base::ParseJson(text);
  const auto literals = schemas::JsonLiterals::Read(json, text);
  return literals.ok() ? literals->Dump(json) : std::string(text);
}

// Whether `given` still describes the stored bytes.
bool IsUnedited(const DecodedFields& given, const decoding::DecodedRecord& stored) {
  if (!given.json || stored.json.empty()) return false;
  const auto is_same = [](std::string_view a, std::string_view b) {
    return a == b || SortedJson(a) == SortedJson(b);
  };
  return is_same(*given.json, stored.json) &&
         (given.message.empty() || given.message == stored.message) &&
         (given.branches.empty() || is_same(given.branches, stored.branches));
}

// For a key or value that no schema will encode, and that therefore keeps its bytes.
absl::Status CheckNoEditIsIgnored(std::string_view what, const DecodedFields& given,
                                  const decoding::DecodedRecord& stored) {
  if (stored.json.empty() || IsUnedited(given, stored)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      base::StrCat("\"", what, "_json\" differs from the bytes of the ", what, "; pass ",
                   what == "key" ? "--key-schema" : "--encode", " to encode it, or remove it"));
}

// Stored bytes are no JSON document, so such a text is an edit that `given` would override.
absl::Status CheckOnlyOneJson(std::string_view what, std::optional<std::string_view> data,
                              const DecodedFields& given) {
  if (!given.json || !data) return absl::OkStatus();
  const bool is_document = decoding::CheckSchemaJson(*data).ok() &&
                           data->find_first_of("{[\"") == data->find_first_not_of(" \t");
  if (!is_document || SortedJson(*data) == SortedJson(*given.json)) return absl::OkStatus();
  return absl::InvalidArgumentError(base::StrCat(
      "both \"", what, "\" and \"", what, "_json\" have JSON to encode; remove one of them"));
}

// `what` is "key" or "value". The flag's name may lack the package.
absl::Status CheckSameMessage(std::string_view what, const ChosenSchema& chosen,
                              const DecodedFields& given) {
  const bool agrees = chosen.message.empty() || given.message.empty() ||
                      given.message == chosen.message ||
                      given.message.ends_with("." + chosen.message);
  if (agrees) return absl::OkStatus();
  return absl::InvalidArgumentError(base::StrCat("the ", what, " is a ",
                                                 schemas::Quoted(given.message), ", but --", what,
                                                 "-message is ", schemas::Quoted(chosen.message)));
}

absl::StatusOr<std::string> EncodeJson(std::string_view what, const ChosenSchema& chosen,
                                       std::string_view json, const DecodedFields& given,
                                       const decoding::DecodedRecord& stored) {
  if (given.is_incomplete || (stored.is_incomplete && IsUnedited(given, stored))) {
    return absl::InvalidArgumentError(base::StrCat(
        "the JSON lacks a part of the stored ", what, "; to accept that loss, remove \"", what,
        "_incomplete\" and the stored bytes from the line"));
  }

  // The output of 0.6 has neither field, but its bytes tell the same.
  std::string_view message = given.message.empty() ? chosen.message : given.message;
  if (message.empty() && !stored.is_first_message) message = stored.message;
  const std::string_view branches = given.branches.empty() ? stored.branches : given.branches;

  auto bytes = schemas::EncodeRecord(*chosen.schema, chosen.id, json, message, branches);
  if (bytes.ok()) return bytes;
  // The caller names the line of its input.
  const auto why = absl::StripPrefix(bytes.status().message(), "line 1, ");
  return absl::InvalidArgumentError(
      base::StrCat("the ", what, " does not fit ", chosen.name, ": ", why));
}

// For JSON without further fields. A value that fits as it is has no annotations, whatever its
// members are called.
absl::StatusOr<std::string> EncodePlainJson(std::string_view what, const ChosenSchema& chosen,
                                            std::string_view json, const DecodedFields& given) {
  absl::StatusOr<std::string> bytes = EncodeJson(what, chosen, json, given, {});
  if (bytes.ok() || chosen.type == schemas::SchemaType::kJson) return bytes;
  const std::optional<DecodedFields> annotated = ReadAnnotations(json);
  if (!annotated) return bytes;

  if (annotated->is_incomplete) {
    return absl::InvalidArgumentError(base::StrCat(
        "the JSON lacks a part of the stored ", what,
        "; copy it with --format json, or remove \"@incomplete\" to accept that loss"));
  }
  CAIRN_RETURN_IF_ERROR(CheckSameMessage(what, chosen, *annotated));
  return EncodeJson(what, chosen, *annotated->json, *annotated, {});
}

// The ID in a record of another cluster may be unknown here, or be that of another user's schema.
absl::Status OnlyOutage(absl::Status fetched) {
  return absl::IsUnavailable(fetched) ? std::move(fetched) : absl::OkStatus();
}

bool HasSchemaHeader(const Record& record, std::string_view name) {
  return std::ranges::contains(record.headers, name, &Header::name);
}

base::SchemaTag StoredTagOf(const Record& record, std::string_view header_name,
                            std::optional<std::string_view> data) {
  std::string_view tagged = data.value_or("");
  for (const Header& header : record.headers) {
    if (header.name == header_name && header.value) tagged = *header.value;
  }
  return base::SchemaTag::Read(tagged);
}

}  // namespace

absl::StatusOr<RecordEncoder> RecordEncoder::Create(const std::shared_ptr<Client>& client,
                                                    const std::string& topic,
                                                    const SchemaChoice& key,
                                                    const SchemaChoice& value) {
  RecordEncoder encoder;
  encoder.registry_ = std::make_unique<RegistryClient>(client->impl().options());
  CAIRN_ASSIGN_OR_RETURN(encoder.key_, FetchChosenSchema(*encoder.registry_, key));
  CAIRN_ASSIGN_OR_RETURN(encoder.value_, FetchChosenSchema(*encoder.registry_, value));

  encoder.key_subject_ = topic + "-key";
  encoder.schemas_ = OpenClusterSchemas(client, decoding::SchemaRegistry::Role::kConfigured);
  encoder.decoder_ = std::make_unique<decoding::RecordDecoder>(
      decoding::SchemaSources{.registry = encoder.schemas_}, topic);
  return encoder;
}

absl::StatusOr<std::optional<std::string>> RecordEncoder::EncodeKey(
    const Record& record, const DecodedFields& given) const {
  if (key_.schema == nullptr) {
    if (!given.json) return std::nullopt;
    CAIRN_RETURN_IF_ERROR(OnlyOutage(decoder_->FetchKeySchema(record)));
    CAIRN_RETURN_IF_ERROR(CheckNoEditIsIgnored("key", given, decoder_->KeyOf(record)));
    return std::nullopt;
  }
  CAIRN_RETURN_IF_ERROR(CheckSameMessage("key", key_, given));
  const bool is_final =
      !record.key || record.key->empty() || !base::SchemaTag::Read(*record.key).empty();
  if (!given.json && is_final) return std::nullopt;

  CAIRN_RETURN_IF_ERROR(OnlyOutage(decoder_->FetchKeySchema(record)));
  const decoding::DecodedRecord stored = decoder_->KeyOf(record);
  // Other bytes, even with a newer ID, would be another key to partitioning and compaction.
  if (given.json ? IsUnedited(given, stored) : !stored.json.empty()) return std::nullopt;
  if (given.json) {
    if (stored.json.empty()) CAIRN_RETURN_IF_ERROR(CheckOnlyOneJson("key", record.key, given));
    CAIRN_RETURN_IF_ERROR(CheckSameMeaning(
        "key", key_, StoredTagOf(record, base::kKeySchemaHeader, record.key), stored));
    return EncodeJson("key", key_, *given.json, given, stored);
  }

  absl::StatusOr<std::string> bytes = EncodePlainJson("key", key_, *record.key, given);
  // A JSON Schema stores the text, in which other serializers leave spaces.
  if (bytes.ok() && given.is_quoted && key_.type == schemas::SchemaType::kJson) {
    const size_t tag_bytes = bytes->size() - decoding::MinifyJson(*record.key).size();
    return base::StrCat(bytes->substr(0, tag_bytes), *record.key);
  }

  // A key that is a string usually comes without quotes.
  std::string quoted;
  if (bytes.ok() || record.key->starts_with('"') || !base::AppendJsonText(*record.key, quoted))
    return bytes;
  absl::StatusOr<std::string> as_text = EncodeJson("key", key_, quoted, given, {});
  return as_text.ok() ? as_text : bytes;
}

absl::StatusOr<std::optional<std::string>> RecordEncoder::EncodeValue(
    const Record& record, const DecodedFields& given) const {
  if (value_.schema == nullptr && given.json) {
    CAIRN_RETURN_IF_ERROR(OnlyOutage(decoder_->FetchValueSchema(record)));
    CAIRN_RETURN_IF_ERROR(CheckNoEditIsIgnored("value", given, decoder_->ValueOf(record)));
  }
  if (value_.schema == nullptr || (!record.value && !given.json)) return std::nullopt;
  CAIRN_RETURN_IF_ERROR(CheckSameMessage("value", value_, given));
  if (!given.json && record.value->empty())
    return absl::InvalidArgumentError("the value is empty; that of a tombstone is null");
  if (!given.json) return EncodePlainJson("value", value_, *record.value, given);

  CAIRN_RETURN_IF_ERROR(OnlyOutage(decoder_->FetchValueSchema(record)));
  const decoding::DecodedRecord stored = decoder_->ValueOf(record);
  if (stored.json.empty()) CAIRN_RETURN_IF_ERROR(CheckOnlyOneJson("value", record.value, given));
  const bool has_schema = IsUnedited(given, stored) &&
                          !HasSchemaHeader(record, base::kValueSchemaHeader) &&
                          base::SchemaTag::Read(*record.value) ==
                              base::SchemaTag::OfId(static_cast<uint32_t>(value_.id));
  const bool keeps_message = value_.message.empty() || !given.message.empty();
  if (has_schema && keeps_message) return std::nullopt;

  CAIRN_RETURN_IF_ERROR(CheckSameMeaning(
      "value", value_, StoredTagOf(record, base::kValueSchemaHeader, record.value), stored));
  return EncodeJson("value", value_, *given.json, given, stored);
}

absl::Status RecordEncoder::CheckSameMeaning(std::string_view what, const ChosenSchema& chosen,
                                             const base::SchemaTag& tag,
                                             const decoding::DecodedRecord& stored) const {
  const std::tuple checked(tag, stored.message, chosen.id);
  if (stored.json.empty() || tag.empty() || same_meanings_.contains(checked))
    return absl::OkStatus();

  CAIRN_ASSIGN_OR_RETURN(const auto writer, schemas_->Find(tag));
  CAIRN_ASSIGN_OR_RETURN(const auto reader, schemas_->Find(static_cast<uint32_t>(chosen.id)));
  if (const std::optional<std::string> field = reader->FindMisreadField(*writer, stored.message)) {
    return absl::InvalidArgumentError(
        base::StrCat(chosen.name, " would change the ", what, ", because ",
                     field->empty() ? "it" : schemas::Quoted(*field),
                     " is text in one schema and base64 in the other; choose the record's own "
                     "version, or convert the JSON and remove the stored bytes"));
  }
  same_meanings_.insert(checked);
  return absl::OkStatus();
}

absl::Status RecordEncoder::CheckTombstoneKey(const Record& tombstone) {
  const bool is_encoded = key_.schema != nullptr ||
                          HasSchemaHeader(tombstone, base::kKeySchemaHeader) ||
                          !base::SchemaTag::Read(*tombstone.key).empty();
  if (is_encoded) return absl::OkStatus();

  if (!has_key_subject_) {
    const absl::Status found =
        registry_->Send("GET", VersionTarget(key_subject_, "latest")).status();
    if (!found.ok() && !absl::IsNotFound(found)) return found;
    has_key_subject_ = found.ok();
  }
  if (!*has_key_subject_) return absl::OkStatus();
  return absl::InvalidArgumentError(
      base::StrCat("this tombstone would delete no encoded key; pass --key-schema ", key_subject_,
                   ", or use --jsonl without --encode to delete the key as it is written"));
}

absl::StatusOr<Record> RecordEncoder::Encode(Record record, const DecodedParts& decoded) {
  CAIRN_ASSIGN_OR_RETURN(key_bytes_, EncodeKey(record, decoded.key));
  CAIRN_ASSIGN_OR_RETURN(value_bytes_, EncodeValue(record, decoded.value));
  if (key_bytes_) record.key = *key_bytes_;
  if (value_bytes_) record.value = *value_bytes_;
  if (record.key && !record.value) CAIRN_RETURN_IF_ERROR(CheckTombstoneKey(record));

  // A deserializer would prefer the ID in such a header to the new one.
  headers_ = std::vector(record.headers.begin(), record.headers.end());
  std::erase_if(headers_, [this](const Header& header) {
    return (key_bytes_ && header.name == base::kKeySchemaHeader) ||
           (value_bytes_ && header.name == base::kValueSchemaHeader);
  });
  record.headers = headers_;
  return record;
}

}  // namespace cairn::apps
