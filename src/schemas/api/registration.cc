// The routes that take a schema: registration, lookup and the compatibility test.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <tuple>
#include <utility>

#include "base/items.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "broker/schema_topic.h"
#include "operations/catalog.h"
#include "schemas/api/references.h"
#include "schemas/api/routes.h"

namespace cairn::schemas {
namespace {

constexpr size_t kMaxReferenceNameBytes = 1024;
// Of the comparisons with all versions. Other requests wait for them.
constexpr int64_t kMaxHistorySteps = 10 * Budget::kSteps;

absl::Status InvalidSchema(const absl::Status& why) {
  if (why.ok()) return why;
  return ApiError(ApiCode::kInvalidSchema, "Invalid schema: ", why.message());
}

absl::Status CheckMayReferTo(const Call& call, const Reference& reference) {
  return call.guard.Require(operations::kReadSchemas,
                            {.name = TopicOfSubject(reference.subject), .item = reference.subject});
}

// Replaces the version -1 by the latest one.
absl::Status CheckReferences(const Call& call, std::vector<Reference>& references) {
  for (Reference& reference : references) {
    if (references.size() > kMaxReferences || reference.name.size() > kMaxReferenceNameBytes ||
        reference.subject.empty()) {
      return ApiError(ApiCode::kInvalidSchema, "Invalid schema: it may have ", kMaxReferences,
                      " references, each with a subject and a name of at most ",
                      kMaxReferenceNameBytes, " bytes");
    }
    if (!call.MayRead(reference.subject, reference.version))
      CAIRN_RETURN_IF_ERROR(CheckMayReferTo(call, reference));
    const Subject* const subject = call.table.FindSubject(reference.subject);
    if (subject != nullptr && reference.version == -1) {
      for (const Version& version : subject->versions) {
        if (!version.deleted) reference.version = version.number;
      }
    }
    if (subject != nullptr && subject->Find(reference.version) != nullptr) continue;
    return ApiError(ApiCode::kInvalidSchema, "Invalid schema: it refers to version ",
                    reference.version, " of ", Quoted(reference.subject), ", which does not exist");
  }
  return absl::OkStatus();
}

// The schema of a request.
struct Candidate {
  Schema schema;  // as it was sent
  Parsed parsed;
  std::optional<int32_t> id;
  std::optional<int32_t> version;
};

absl::StatusOr<Candidate> ReadCandidate(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(const nlohmann::json body, call.Body());
  auto schema = ReadSchema(body);
  CAIRN_RETURN_IF_ERROR(InvalidSchema(schema.status()));
  if (!Member(body, "schemaTagsToAdd").empty()) {
    return ApiError(ApiCode::kInvalidSchema, "Tags are not supported");
  }
  CAIRN_RETURN_IF_ERROR(CheckReferences(call, schema->references));
  // Clients send 0 or -1 for "none".
  const auto positive = [&body](const char* name) {
    const auto number = Int32Of(Member(body, name));
    return number > 0 ? number : std::nullopt;
  };
  Parsed parsed = ParseWithReferences(call.table, *schema, call.budget);
  return Candidate{*std::move(schema), std::move(parsed), positive("id"), positive("version")};
}

// Removes what clients leave out when they send the extras of a schema back.
void PruneExtras(nlohmann::json& part) {
  if (!part.is_structured()) return;
  if (part.is_object()) part.erase("confluent:version");
  for (auto inner = part.begin(); inner != part.end();) {
    PruneExtras(*inner);
    inner = inner->empty() || *inner == false ? part.erase(inner) : std::next(inner);
  }
}

// The versions that a schema with its extras may equal, the best first: not deleted, with the very
// same extras, and new. A serializer's own schema has no extras, and finds any version.
std::vector<Version> VersionsToSearch(const Call& call, const Schema& wanted) {
  const auto pruned = [](const Schema& schema) {
    nlohmann::json extras = base::ParseJson(schema.extras.empty() ? "{}" : schema.extras);
    PruneExtras(extras);
    return extras;
  };
  std::vector<Version> versions =
      call.Versions(Deleted::kIncluded).value_or(std::vector<Version>());
  const nlohmann::json extras = pruned(wanted);
  std::erase_if(versions, [&](const Version& version) {
    return !extras.empty() && pruned(*call.table.Find(version.id)) != extras;
  });
  std::ranges::sort(versions, {}, [&](const Version& version) {
    return std::tuple(
        version.deleted,
        !wanted.extras.empty() && call.table.Find(version.id)->extras != wanted.extras,
        -version.number);
  });
  return versions;
}

// The best version of the subject that equals the candidate.
absl::StatusOr<std::optional<Version>> FindEqual(Call& call, const Candidate& candidate) {
  const std::vector<Version> versions = VersionsToSearch(call, candidate.schema);
  // Another registry or release may have stored equal schemas as different versions. Each spelling
  // keeps its own.
  Schema printed = candidate.schema;
  if (candidate.parsed.ok()) printed.text = (*candidate.parsed)->text;
  for (const Schema* spelling : {&candidate.schema, &std::as_const(printed)}) {
    for (const Version& version : versions) {
      if (!version.deleted && call.table.Find(version.id)->HasContentOf(*spelling)) return version;
    }
  }
  CAIRN_RETURN_IF_ERROR(InvalidSchema(candidate.parsed.status()));
  const std::string identity = (*candidate.parsed)->Identity();
  const std::hash<std::string> hash;
  const size_t wanted = hash(identity);
  // A generated Java class has the referenced types written out.
  const bool may_be_inlined = printed.type == SchemaType::kAvro && printed.references.empty();
  for (const Version& version : versions) {
    const StoredSchema& stored = *call.table.Find(version.id);
    if (stored.type != candidate.schema.type || stored.identity.value_or(wanted) != wanted ||
        (!may_be_inlined &&
         !std::ranges::is_permutation(stored.references, candidate.schema.references))) {
      continue;
    }
    const Parsed other = ParseWithReferences(call.table, stored, call.budget);
    if (absl::IsResourceExhausted(other.status())) {
      return absl::UnavailableError("this node is indexing the subject's versions; try again");
    }
    // A schema that cannot be parsed equals none that can.
    const std::string its_identity = other.ok() ? (*other)->Identity() : "";
    stored.identity = hash(its_identity);
    if (its_identity == identity) return version;
  }
  return std::nullopt;
}

// Why the candidate cannot follow `versions` at the subject's level; "" if it can.
absl::StatusOr<std::string> FindIncompatibility(Call& call, const Candidate& candidate,
                                                std::vector<Version> versions) {
  const std::string level = call.Setting(KeyType::kConfig);
  if (level == "NONE" || call.is_repeated) return "";
  int64_t history_steps = 0;
  std::ranges::reverse(versions);
  for (const Version& version : versions) {
    const Schema& stored = *call.table.Find(version.id);
    const std::string old = base::StrCat("version ", version.number);
    if (stored.type != candidate.schema.type) {
      return base::StrCat(old, " has the type ", ToString(stored.type));
    }
    const Parsed parsed = ParseWithReferences(call.table, stored, call.budget);
    if (history_steps > kMaxHistorySteps || absl::IsResourceExhausted(parsed.status())) {
      return ApiError(ApiCode::kInvalidSchema,
                      "The subject has too many large versions for the level ", level,
                      "; soft-delete ", old, " and those before it");
    }
    Budget budget;
    absl::Status verdict = parsed.status();
    std::string claim = old + " cannot be parsed";
    if (verdict.ok() && !level.starts_with("FORWARD")) {
      verdict = (*candidate.parsed)->Accepts(**parsed, budget);
      claim = "a reader with the new schema cannot read what was written with " + old;
    }
    if (verdict.ok() && !level.starts_with("BACKWARD")) {
      verdict = (*parsed)->Accepts(**candidate.parsed, budget);
      claim =
          base::StrCat("a reader with ", old, " cannot read what is written with the new schema");
    }
    if (absl::IsResourceExhausted(verdict)) return InvalidSchema(verdict);
    if (!verdict.ok()) return base::StrCat(claim, ": ", verdict.message(), " (level ", level, ")");
    if (!level.ends_with("_TRANSITIVE")) break;
    history_steps += Budget::kSteps - budget.left();
  }
  return "";
}

absl::Status CheckIsFitToRegister(const Call& call, const Candidate& candidate) {
  if (!candidate.schema.extras.empty())
    return ApiError(ApiCode::kInvalidSchema,
                    "Rule sets and metadata are supported only in imported schemas");
  for (const Reference& reference : candidate.schema.references) {
    CAIRN_RETURN_IF_ERROR(CheckMayReferTo(call, reference));
    if (!call.table.FindSubject(reference.subject)->Find(reference.version)->deleted) continue;
    return ApiError(ApiCode::kInvalidSchema, "Invalid schema: it refers to version ",
                    reference.version, " of ", Quoted(reference.subject), ", which is deleted");
  }
  return InvalidSchema((*candidate.parsed)->flaw);
}

// The highest ID, including the gaps that are still to be applied.
absl::StatusOr<int32_t> ApplyGaps(Call& call) {
  const auto applied = base::ItemsOf(call.table.applied_gaps(), ",");
  int64_t last = call.table.last_id();
  for (const std::string_view label : base::ItemsOf(call.gaps, ",")) {
    if (!std::ranges::contains(applied, label)) last += broker::kSchemaIdGap;
  }
  if (last >= INT32_MAX) return ApiError(ApiCode::kNotPermitted, "The schema IDs are exhausted");
  if (last > call.table.last_id()) call.PutLastId(static_cast<int32_t>(last), call.gaps);
  return static_cast<int32_t>(last);
}

// Sets the GUID, and returns the stored schema with the same content, if there is one. A GUID does
// not cover the type, so a text that is taken for another type gets a line break.
const StoredSchema* AssignGuid(const SchemaTable& table, Schema& schema) {
  for (;; schema.text += '\n') {
    schema.guid = GuidOf(schema);
    const StoredSchema* const stored =
        table.Find({.size_bytes = base::SchemaTag::kGuidBytes, .guid = schema.guid});
    if (stored == nullptr || (stored->HasContentOf(schema) && stored->extras.empty()))
      return stored;
  }
}

Reply AddVersion(Call& call, const Schema& schema, int32_t id, std::optional<int32_t> number) {
  CAIRN_RETURN_IF_ERROR(call.CheckRoom(schema));
  const Subject* const subject = call.table.FindSubject(call.request.subject);
  const int32_t last = subject != nullptr ? subject->versions.back().number : 0;
  if (last == INT32_MAX) return ApiError(ApiCode::kNotPermitted, "The versions are exhausted");
  const Version version{.number = number.value_or(last + 1), .id = id};
  if (version.number != last + 1 && call.Setting(KeyType::kMode) != "IMPORT") {
    return ApiError(ApiCode::kInvalidSchema, "The next version is ", last + 1, ", not ", *number);
  }
  call.PutVersion(version, schema);
  nlohmann::json json = WriteVersion(call.request.subject, version, schema);
  CAIRN_ASSIGN_OR_RETURN(json["schema"], FormattedText(call, schema));
  return JsonReply(json);
}

// Keeps the text, so that the GUID stays the same.
Reply Import(Call& call, Candidate candidate) {
  CAIRN_RETURN_IF_ERROR(
      call.guard.Require(operations::kAdministerSchemas, {.item = call.request.subject}));
  CAIRN_RETURN_IF_ERROR(InvalidSchema(candidate.parsed.status()));
  Schema& schema = candidate.schema;
  // Clients could not parse these forms.
  if (schema.text.starts_with("\xef\xbb\xbf") || decoding::IsProtoDescriptor(schema.text)) {
    schema.text = (*candidate.parsed)->text;
    schema.guid = GuidOf(schema);
  }
  if (const StoredSchema* const stored = call.table.Find(*candidate.id)) {
    if (!stored->HasContentOf(schema)) schema.text = (*candidate.parsed)->text;
    if (!stored->HasContentOf(schema)) {
      return ApiError(ApiCode::kNotPermitted, "The ID ", stored->id, " names another schema");
    }
    schema = static_cast<const Schema&>(*stored);
  }
  for (const Version& version :
       call.Versions(Deleted::kIncluded).value_or(std::vector<Version>())) {
    if (version.id == candidate.id &&
        candidate.version.value_or(version.number) == version.number) {
      return VersionReply(call, version);
    }
    if (version.number != candidate.version) continue;
    return ApiError(ApiCode::kInvalidVersion, "Version ", version.number, " of ",
                    Quoted(call.request.subject), " already has the ID ", version.id);
  }
  return AddVersion(call, schema, *candidate.id, candidate.version);
}

}  // namespace

Reply Register(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(Candidate candidate, ReadCandidate(call));
  const bool imports = call.Setting(KeyType::kMode) == "IMPORT";
  if (imports && candidate.id) return Import(call, std::move(candidate));
  CAIRN_ASSIGN_OR_RETURN(const std::optional<Version> equal, FindEqual(call, candidate));
  if (equal && !equal->deleted && candidate.id.value_or(equal->id) == equal->id) {
    return VersionReply(call, *equal);
  }
  CAIRN_RETURN_IF_ERROR(call.CheckNotReadOnly());
  if (imports || candidate.id) {
    return ApiError(ApiCode::kNotPermitted, "Subject ", Quoted(call.request.subject),
                    imports ? " is in IMPORT mode, which requires an ID"
                            : " is not in IMPORT mode, so the registry chooses the ID");
  }
  CAIRN_RETURN_IF_ERROR(CheckIsFitToRegister(call, candidate));
  CAIRN_ASSIGN_OR_RETURN(
      const std::string why,
      FindIncompatibility(call, candidate,
                          call.Versions(Deleted::kHidden).value_or(std::vector<Version>())));
  if (!why.empty()) {
    return ApiError(ApiCode::kIncompatible, "The schema is incompatible with an earlier schema of ",
                    Quoted(call.request.subject), ": ", why);
  }
  const ParsedSchema& parsed = **candidate.parsed;
  Schema& schema = candidate.schema;
  schema.text = call.request.Flag("normalize") ? parsed.NormalizedText() : parsed.text;
  // A deleted version may have references that the client has not asked for.
  const bool revives =
      equal && call.table.Find(equal->id)->references.size() == schema.references.size();
  const StoredSchema* const stored =
      revives ? call.table.Find(equal->id) : AssignGuid(call.table, schema);
  if (stored != nullptr) return AddVersion(call, *stored, stored->id, candidate.version);
  CAIRN_ASSIGN_OR_RETURN(const int32_t last_id, ApplyGaps(call));
  return AddVersion(call, schema, last_id + 1, candidate.version);
}

Reply LookUp(Call& call) {
  // Neither the subject's existence nor its other versions concern an indirect reader.
  if (call.request.is_indirect) {
    const auto versions = call.Versions(call.deleted()).value_or(std::vector<Version>());
    const auto is_readable = [&](const Version& one) {
      return call.MayRead(call.request.subject, one.number);
    };
    if (std::ranges::none_of(versions, is_readable))
      CAIRN_RETURN_IF_ERROR(call.CheckIndirect(std::nullopt));
  }
  CAIRN_RETURN_IF_ERROR(call.Versions(call.deleted()).status());
  CAIRN_ASSIGN_OR_RETURN(const Candidate candidate, ReadCandidate(call));
  CAIRN_ASSIGN_OR_RETURN(const std::optional<Version> equal, FindEqual(call, candidate));
  CAIRN_RETURN_IF_ERROR(call.CheckIndirect(equal ? std::optional(equal->number) : std::nullopt));
  if (!equal || (equal->deleted && call.deleted() == Deleted::kHidden)) {
    return ApiError(ApiCode::kNoSchema, "Schema not found");
  }
  return VersionReply(call, *equal);
}

Reply TestCompatibility(Call& call) {
  std::vector<Version> versions = call.Versions(Deleted::kHidden).value_or(std::vector<Version>());
  // The first schema of a subject is compatible with "latest".
  if (!call.request.item.empty() && (!versions.empty() || call.request.item != "latest")) {
    CAIRN_ASSIGN_OR_RETURN(const Version version, call.FindVersion(Deleted::kHidden));
    versions = {version};
  }
  CAIRN_ASSIGN_OR_RETURN(const Candidate candidate, ReadCandidate(call));
  CAIRN_RETURN_IF_ERROR(InvalidSchema(candidate.parsed.status()));
  if (absl::Status fit = CheckIsFitToRegister(call, candidate); !fit.ok()) {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<Version> equal, FindEqual(call, candidate));
    if (!equal || equal->deleted) return fit;
  }
  CAIRN_ASSIGN_OR_RETURN(const std::string why,
                         FindIncompatibility(call, candidate, std::move(versions)));
  nlohmann::json json = {{"is_compatible", why.empty()}};
  if (call.request.Flag("verbose")) json["messages"] = std::vector(why.empty() ? 0 : 1, why);
  return JsonReply(json);
}

}  // namespace cairn::schemas
