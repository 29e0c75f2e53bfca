// The routes that take the schemas of another registry, for transfer/transfer.h. They store a
// schema without parsing it, in any mode.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/status_macros.h"
#include "operations/catalog.h"
#include "schemas/api/references.h"
#include "schemas/api/routes.h"

namespace cairn::schemas {
namespace {

struct ForeignVersion {
  Schema schema;
  Version version;
};

absl::StatusOr<ForeignVersion> ReadForeign(const Call& call, const nlohmann::json& body) {
  CAIRN_ASSIGN_OR_RETURN(Schema schema, ReadSchema(body));
  const Version version{.number = Int32Of(Member(body, "version")).value_or(0),
                        .id = Int32Of(Member(body, "id")).value_or(-1),
                        .deleted = Member(body, "deleted") == true};
  if (call.request.subject.empty() || version.number < 1 || version.id < 0) {
    return ApiError(ApiCode::kBadRequest, R"(A schema needs a subject, a "version" and an "id")");
  }
  return ForeignVersion{std::move(schema), version};
}

const Version* VersionAt(const SchemaTable& table, const std::string& subject, int32_t number) {
  const Subject* const found = table.FindSubject(subject);
  return found != nullptr ? found->Find(number) : nullptr;
}

// Registries print schemas differently, and a reference may have another subject here.
bool HaveSameMeaning(Call& call, const Schema& stored, const Schema& foreign) {
  const auto is_same = [&call](const Reference& a, const Reference& b) {
    const Version* const first = VersionAt(call.table, a.subject, a.version);
    const Version* const second = VersionAt(call.table, b.subject, b.version);
    return a == b ||
           (a.name == b.name && first != nullptr && second != nullptr && first->id == second->id);
  };
  if (stored.type != foreign.type ||
      !std::ranges::equal(stored.references, foreign.references, is_same))
    return false;
  if (stored.text == foreign.text) return true;
  const Parsed ours = ParseWithReferences(call.table, stored, call.budget);
  const Parsed theirs = ParseWithReferences(call.table, foreign, call.budget);
  return ours.ok() && theirs.ok() && (*ours)->Identity() == (*theirs)->Identity();
}

// A GUID covers the names of the references but not their contents, which a permanent deletion can
// change.
bool IsGuidTaken(Call& call, const Schema& foreign) {
  const base::SchemaTag tag{.size_bytes = base::SchemaTag::kGuidBytes, .guid = foreign.guid};
  const StoredSchema* const holder = call.table.Find(tag);
  return holder != nullptr && !foreign.references.empty() &&
         !HaveSameMeaning(call, *holder, foreign);
}

nlohmann::json ListVersions(const Subject* subject) {
  nlohmann::json versions = nlohmann::json::array();
  if (subject == nullptr) return versions;
  for (const Version& one : subject->versions) {
    versions.push_back({{"version", one.number}, {"id", one.id}, {"deleted", one.deleted}});
  }
  return versions;
}

nlohmann::json StateOfForeign(Call& call, const ForeignVersion& foreign) {
  const std::string& subject = call.request.subject;
  const bool sees_all = call.guard.May(operations::kAdministerSchemas, "");
  nlohmann::json state = {{"state", "missing"}};
  if (sees_all || call.MayRead(subject)) {
    const Version* const holder = VersionAt(call.table, subject, foreign.version.number);
    const Subject* const known = call.table.FindSubject(subject);
    state["subjectExists"] = known != nullptr;
    state["versionTaken"] = holder != nullptr && holder->id != foreign.version.id;
    if (call.request.Flag("versions")) state["versions"] = ListVersions(known);
  }
  if (sees_all && IsGuidTaken(call, foreign.schema)) state["guidTaken"] = true;
  const StoredSchema* const stored = call.table.Find(foreign.version.id);
  if (stored == nullptr) return state;
  const auto rank = [&](const auto& use) {
    return std::tuple(sees_all || call.MayRead(use.first->first, use.second),
                      use.first->first == subject, use.second == foreign.version.number);
  };
  const auto& nearest = *std::ranges::max_element(stored->uses, {}, rank);
  if (!std::get<0>(rank(nearest))) {
    state["state"] = "denied";
  } else if (!HaveSameMeaning(call, *stored, foreign.schema)) {
    state["state"] = "conflict";
  } else {
    state.update(
        {{"state", "present"}, {"subject", nearest.first->first}, {"version", nearest.second}});
  }
  return state;
}

Reply StoreForeign(Call& call, const nlohmann::json& body) {
  const std::string& name = call.request.subject;
  CAIRN_ASSIGN_OR_RETURN(ForeignVersion foreign, ReadForeign(call, body));
  Version& version = foreign.version;
  const nlohmann::json state = StateOfForeign(call, foreign);
  const StoredSchema* const stored = call.table.Find(version.id);
  if (stored != nullptr && state["state"] != "present") return JsonReply(state);
  // The records here keep their meaning.
  if (state.contains("guidTaken")) foreign.schema.guid = GuidOf(foreign.schema);
  const Schema& schema = stored != nullptr ? static_cast<const Schema&>(*stored) : foreign.schema;
  const Version* const holder = VersionAt(call.table, name, version.number);
  if (holder != nullptr && holder->id == version.id) {
    if (call.request.Flag("overwrite") && version.deleted && !holder->deleted)
      call.PutVersion(version, schema);
    return JsonReply(state);
  }
  if (call.request.Flag("renumber") && Member(state, "subject") == name) return JsonReply(state);
  if (holder != nullptr) {
    const int32_t last = call.table.FindSubject(name)->versions.back().number;
    if (!call.request.Flag("renumber") || last == INT32_MAX) {
      return ApiError(ApiCode::kInvalidVersion, "Version ", version.number, " of ", Quoted(name),
                      " already has the ID ", holder->id);
    }
    version.number = last + 1;
  }
  for (const Reference& reference : schema.references) {
    if (VersionAt(call.table, reference.subject, reference.version) != nullptr) continue;
    return ApiError(ApiCode::kInvalidSchema, "It refers to version ", reference.version, " of ",
                    Quoted(reference.subject), ", which does not exist");
  }
  CAIRN_RETURN_IF_ERROR(call.CheckRoom(schema));
  call.PutVersion(version, schema);
  return JsonReply({{"state", "present"}, {"subject", name}, {"version", version.number}});
}

// Activates or soft-deletes a version whose schema the registry has.
Reply SetVersionState(Call& call, const nlohmann::json& body) {
  const Version version{.number = Int32Of(Member(body, "version")).value_or(0),
                        .id = Int32Of(Member(body, "id")).value_or(-1),
                        .deleted = body["active"] != true};
  const StoredSchema* const stored = call.table.Find(version.id);
  if (call.request.subject.empty() || version.number < 1 || stored == nullptr) {
    return ApiError(ApiCode::kBadRequest,
                    R"("active" needs a subject, a "version" and a known "id")");
  }

  const Version* const holder = VersionAt(call.table, call.request.subject, version.number);
  if (holder == nullptr) {
    CAIRN_RETURN_IF_ERROR(call.CheckRoom(*stored));
  } else if (holder->id != version.id) {
    return ApiError(ApiCode::kInvalidVersion, "Version ", version.number, " of ",
                    Quoted(call.request.subject), " already has the ID ", holder->id);
  }
  call.PutVersion(version, *stored);
  return "{}";
}

}  // namespace

Reply CompareForeign(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(const nlohmann::json body, call.Body());
  CAIRN_ASSIGN_OR_RETURN(const ForeignVersion foreign, ReadForeign(call, body));
  return JsonReply(StateOfForeign(call, foreign));
}

Reply ImportForeign(Call& call) {
  const std::string& subject = call.request.subject;
  CAIRN_ASSIGN_OR_RETURN(const nlohmann::json body, call.Body());
  if (body.contains("active")) return SetVersionState(call, body);
  if (body.contains("maxId")) {
    const int32_t id = Int32Of(body["maxId"]).value_or(INT32_MAX);
    if (id == INT32_MAX)
      return ApiError(ApiCode::kBadRequest, "\"maxId\" must be an integer below ", INT32_MAX);
    if (id > call.table.last_id()) call.PutLastId(id, call.table.applied_gaps());
  }
  if (body.empty()) return JsonReply({{"maxId", call.table.last_id()}});
  Reply reply = body.contains("schema") ? StoreForeign(call, body) : "{}";
  if (!body.contains("compatibilityLevel")) return reply;
  const std::string level = TextOf(body["compatibilityLevel"]);
  if (!IsCompatibilityLevel(level))
    return ApiError(ApiCode::kInvalidLevel, "Invalid compatibility level ", Quoted(level));
  const bool is_new = call.table.FindSetting(KeyType::kConfig, subject) == nullptr &&
                      (subject.empty() ? call.table.subjects().empty()
                                       : call.table.FindSubject(subject) == nullptr);
  if (is_new && call.table.settings() >= kMaxVersions)
    return ApiError(ApiCode::kNotPermitted, "The registry has ", kMaxVersions, " settings");
  if (is_new || call.request.Flag("overwrite")) call.PutSetting(KeyType::kConfig, level);
  return reply;
}

}  // namespace cairn::schemas
