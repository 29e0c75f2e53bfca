#include "apps/schema/record_encoder.h"

#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/registry_http.h"
#include "schemas/api/references.h"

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

}  // namespace

absl::StatusOr<RecordEncoder::Part> RecordEncoder::Fetch(RegistryClient& registry,
                                                         const SchemaChoice& choice) {
  if (choice.subject.empty()) return Part();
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
  return Part{*std::move(parsed), member("id"), name, choice.message, ""};
}

absl::StatusOr<RecordEncoder> RecordEncoder::Create(RegistryClient& registry,
                                                    const SchemaChoice& key,
                                                    const SchemaChoice& value) {
  RecordEncoder encoder;
  CAIRN_ASSIGN_OR_RETURN(encoder.key_, Fetch(registry, key));
  CAIRN_ASSIGN_OR_RETURN(encoder.value_, Fetch(registry, value));
  return encoder;
}

absl::Status RecordEncoder::EncodePart(Part& part, std::optional<std::string_view>& data) {
  if (part.schema == nullptr) return absl::OkStatus();
  if (data && data->empty()) data.reset();
  if (!data) return absl::OkStatus();
  const bool is_key = &part == &key_;
  auto bytes = schemas::EncodeRecord(*part.schema, part.id, *data, part.message);
  // A key that is a string usually comes without quotes.
  if (std::string quoted;
      !bytes.ok() && is_key && !data->starts_with('"') && base::AppendJsonText(*data, quoted)) {
    if (auto as_text = schemas::EncodeRecord(*part.schema, part.id, quoted, part.message);
        as_text.ok())
      bytes = std::move(as_text);
  }
  if (!bytes.ok()) {
    // The caller names the line of its input.
    const auto why = absl::StripPrefix(bytes.status().message(), "line 1, ");
    return absl::InvalidArgumentError(
        base::StrCat(is_key ? "the key" : "the value", " does not fit ", part.name, ": ", why));
  }
  data = part.bytes = *std::move(bytes);
  return absl::OkStatus();
}

absl::StatusOr<Record> RecordEncoder::Encode(Record record) {
  CAIRN_RETURN_IF_ERROR(EncodePart(key_, record.key));
  CAIRN_RETURN_IF_ERROR(EncodePart(value_, record.value));
  // A deserializer would prefer the ID in such a header to the new one.
  headers_ = std::vector(record.headers.begin(), record.headers.end());
  std::erase_if(headers_, [this](const Header& header) {
    return (key_.schema != nullptr && header.name == base::kKeySchemaHeader) ||
           (value_.schema != nullptr && header.name == base::kValueSchemaHeader);
  });
  record.headers = headers_;
  return record;
}

}  // namespace cairn::apps
