#include "apps/records/annotated_json.h"

#include <nlohmann/json.hpp>

#include "absl/strings/match.h"
#include "base/json.h"
#include "base/strings.h"
#include "decoding/schema_json.h"
#include "schemas/formats/json_literals.h"

namespace cairn::apps {
namespace {

// Removes the member if it has this type. Returns null if it has not.
nlohmann::json RemoveAnnotation(nlohmann::json& object, const char* name,
                                nlohmann::json::value_t type) {
  const auto member = object.find(name);
  if (member == object.end() || member->type() != type) return nullptr;

  nlohmann::json value = std::move(*member);
  object.erase(member);
  return value;
}

}  // namespace

std::string AnnotatedJson(const decoding::DecodedRecord& decoded) {
  // A message's name has no character that JSON escapes.
  std::string annotations;
  if (decoded.resembles_first_message)
    annotations += base::StrCat(R"("@message":")", decoded.message, R"(",)");
  if (!decoded.branches.empty())
    annotations += base::StrCat(R"("@branches":)", decoded.branches, ",");
  if (decoded.is_incomplete) annotations += R"("@incomplete":true,)";
  if (annotations.empty()) return decoded.json;

  // The key of a map may look like an annotation.
  const std::string_view json = decoded.json;
  const bool takes_members = json.starts_with('{') && !absl::StrContains(decoded.json, "\"@");
  if (!takes_members) return base::StrCat("{", annotations, R"("@value":)", json, "}");

  if (json == "{}") annotations.pop_back();
  return base::StrCat("{", annotations, json.substr(1));
}

std::optional<DecodedFields> ReadAnnotations(std::string_view text) {
  if (!text.contains("\"@") || !decoding::CheckSchemaJson(text).ok()) return std::nullopt;
  nlohmann::json object = base::ParseJson(text);
  const auto literals = schemas::JsonLiterals::Read(object, text);
  if (!object.is_object() || !literals.ok()) return std::nullopt;

  using Type = nlohmann::json::value_t;
  const nlohmann::json message = RemoveAnnotation(object, "@message", Type::string);
  const nlohmann::json branches = RemoveAnnotation(object, "@branches", Type::object);
  const nlohmann::json incomplete = RemoveAnnotation(object, "@incomplete", Type::boolean);
  if (message.is_null() && branches.is_null() && incomplete.is_null()) return std::nullopt;

  const bool is_wrapped = object.size() == 1 && object.contains("@value");
  return DecodedFields{.json = literals->Dump(is_wrapped ? object["@value"] : object),
                       .message = message.is_null() ? "" : message.get<std::string>(),
                       .branches = branches.is_null() ? "" : base::DumpJson(branches),
                       .is_incomplete = incomplete == true};
}

}  // namespace cairn::apps
