#include "schemas/api/references.h"

#include <nlohmann/json.hpp>
#include <set>

#include "base/status_macros.h"

namespace cairn::schemas {
namespace {

// So one request parses at most 32 MB.
constexpr size_t kParsedBytesPerStep = 32;
// They are parsed at once, and then take many times this memory.
constexpr size_t kMaxReferencedBytes = 4 << 20;

absl::Status CollectReferences(const SchemaTable& table, const Schema& schema,
                               std::set<Reference>& seen, std::vector<NamedSchema>& files,
                               size_t& bytes) {
  for (const Reference& reference : schema.references) {
    if (!seen.insert(reference).second) continue;
    const Subject* const subject = table.FindSubject(reference.subject);
    const Version* const version = subject != nullptr ? subject->Find(reference.version) : nullptr;
    if (version == nullptr || table.Find(version->id)->type != schema.type) {
      return absl::InvalidArgumentError(base::StrCat("the reference ", Quoted(reference.name),
                                                     " names no schema of the type ",
                                                     ToString(schema.type)));
    }
    const Schema& target = *table.Find(version->id);
    bytes += target.text.size();
    if (seen.size() > kMaxReferences || bytes > kMaxReferencedBytes) {
      return absl::InvalidArgumentError(
          base::StrCat("its direct and indirect references exceed the limit of ", kMaxReferences,
                       " schemas or ", kMaxReferencedBytes >> 20, " MiB"));
    }
    CAIRN_RETURN_IF_ERROR(CollectReferences(table, target, seen, files, bytes));
    files.push_back({.name = reference.name, .text = target.text});
  }
  return absl::OkStatus();
}

}  // namespace

Parsed ParseWithReferences(const SchemaTable& table, const Schema& schema, Budget& budget) {
  constexpr size_t kStepsPerSchema = 20;
  std::set<Reference> seen;
  std::vector<NamedSchema> files;
  size_t bytes = 0;
  CAIRN_RETURN_IF_ERROR(CollectReferences(table, schema, seen, files, bytes));
  CAIRN_RETURN_IF_ERROR(
      budget.Spend(kStepsPerSchema + (bytes + schema.text.size()) / kParsedBytesPerStep));
  return ParseSchema(schema.type, schema.text, files);
}

absl::StatusOr<std::string> FormattedText(Call& call, const Schema& schema) {
  if (schema.type != SchemaType::kProtobuf || call.request.Parameter("format") != "serialized") {
    return schema.text;
  }
  const Parsed parsed = ParseWithReferences(call.table, schema, call.budget);
  if (parsed.ok()) return (*parsed)->Serialized().value_or(schema.text);
  return ApiError(ApiCode::kInvalidSchema,
                  "The stored schema has no serialized form: ", parsed.status().message());
}

Reply VersionReply(Call& call, const Version& version) {
  const Schema& schema = *call.table.Find(version.id);
  nlohmann::json json = WriteVersion(call.request.subject, version, schema);
  CAIRN_ASSIGN_OR_RETURN(json["schema"], FormattedText(call, schema));
  return JsonReply(json);
}

}  // namespace cairn::schemas
