// The routes that list and return subjects, versions and schemas.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/functional/function_ref.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "operations/catalog.h"
#include "schemas/api/references.h"
#include "schemas/api/routes.h"

namespace cairn::schemas {
namespace {

using Json = nlohmann::json;

constexpr size_t kMaxEncodedBytes = 1 << 20;  // defaults can make it far larger than the request

// The part of a list that `offset` and `limit` select.
class Page {
 public:
  static absl::StatusOr<Page> Of(const Call& call) {
    Page page;
    CAIRN_ASSIGN_OR_RETURN(page.skip_, call.request.query.Number("offset", 0, 0, INT32_MAX));
    CAIRN_ASSIGN_OR_RETURN(page.left_,
                           call.request.query.Number("limit", -1, INT32_MIN, INT32_MAX));
    return page;
  }

  void Add(absl::FunctionRef<Json()> item) {
    if (skip_-- > 0 || left_ == 0 || text_.size() > kMaxBytes) return;
    --left_;
    text_ += (text_.size() > 1 ? "," : "") + base::DumpJson(item());
  }
  Reply Take() {
    if (text_.size() <= kMaxBytes) return std::move(text_ += ']');
    return ApiError(ApiCode::kBadRequest, "The response would exceed ", kMaxBytes >> 20,
                    " MiB; use offset and limit");
  }

 private:
  static constexpr size_t kMaxBytes = 32 << 20;  // all subjects fit

  int64_t skip_ = 0;
  int64_t left_ = 0;  // negative: no limit
  std::string text_ = "[";
};

template <typename Items>
Reply PageOf(const Call& call, const Items& items) {
  CAIRN_ASSIGN_OR_RETURN(Page page, Page::Of(call));
  for (const auto& item : items) page.Add([&] { return Json(item); });
  return page.Take();
}

bool IsListed(const Call& call, bool is_deleted) {
  if (call.request.Flag("deletedOnly")) return is_deleted;
  return !is_deleted || call.deleted() == Deleted::kIncluded;
}

// Those with the request's prefix that the client may read.
void ForEachSubject(const Call& call,
                    absl::FunctionRef<void(const std::string&, const Subject&)> visit) {
  std::string_view prefix = call.request.Parameter("subjectPrefix");
  if (prefix.starts_with(":*:") || prefix.starts_with(":.:")) prefix.remove_prefix(3);
  const Subjects& subjects = call.table.subjects();
  for (auto at = subjects.lower_bound(prefix);
       at != subjects.end() && at->first.starts_with(prefix); ++at) {
    if (call.MayRead(at->first)) visit(at->first, at->second);
  }
}

// The schema with the ID or GUID in the path.
absl::StatusOr<const StoredSchema*> RequestedSchema(const Call& call) {
  const std::string& item = call.request.item;
  const StoredSchema* schema = nullptr;
  if (int32_t id = 0; absl::SimpleAtoi(item, &id)) {
    schema = call.table.Find(id);
  } else if (const auto guid = base::Uuid::Parse(absl::AsciiStrToLower(item)); guid.ok()) {
    schema = call.table.Find({.size_bytes = base::SchemaTag::kGuidBytes, .guid = *guid});
  }
  if (schema == nullptr) return ApiError(ApiCode::kNoSchema, "Schema ", Quoted(item), " not found");
  const auto readable = std::ranges::find_if(
      schema->uses, [&](const auto& use) { return call.MayRead(use.first->first); });
  // Another subject of the schema may be on its way to this node.
  if (readable == schema->uses.end() && call.may_be_stale) return absl::AbortedError("");
  if (readable == schema->uses.end() && call.MayRead(*schema)) return schema;
  const std::string& subject =
      (readable != schema->uses.end() ? *readable : schema->uses[0]).first->first;
  absl::Status permitted = call.guard.Check(operations::kReadSchemas,
                                            {.name = TopicOfSubject(subject), .item = subject});
  if (permitted.ok()) return schema;
  if (!absl::IsPermissionDenied(permitted)) return permitted;
  // The guard's message would name another team's subject.
  return ApiError(ApiCode::kForbidden, "Not permitted to describe any subject of schema ", item);
}

// The subjects and versions of a schema that the request lists.
std::set<std::pair<std::string, int32_t>> ListedUses(const Call& call, const StoredSchema& schema) {
  std::set<std::pair<std::string, int32_t>> uses;
  for (const auto& [subject, number] : schema.uses) {
    if (IsListed(call, subject->second.Find(number)->deleted) && call.MayRead(subject->first)) {
      uses.emplace(subject->first, number);
    }
  }
  return uses;
}

bool HasActiveReferrer(const Call& call, int32_t number) {
  const auto is_active = [](const auto& use) {
    return !use.first->second.Find(use.second)->deleted;
  };
  return std::ranges::any_of(call.table.Referrers(call.request.subject, number), [&](int32_t id) {
    return std::ranges::any_of(call.table.Find(id)->uses, is_active);
  });
}

}  // namespace

Reply ListSubjects(Call& call) {
  std::vector<std::string_view> names;
  ForEachSubject(call, [&](const std::string& name, const Subject& subject) {
    if (IsListed(call, std::ranges::all_of(subject.versions, &Version::deleted))) {
      names.push_back(name);
    }
  });
  return PageOf(call, names);
}

Reply ListVersions(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(
      const auto versions,
      call.Versions(call.request.Flag("deletedOnly") ? Deleted::kIncluded : call.deleted()));
  std::vector<int32_t> numbers;
  for (const Version& version : versions) {
    if (IsListed(call, version.deleted)) numbers.push_back(version.number);
  }
  return PageOf(call, numbers);
}

Reply ListSchemas(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(Page page, Page::Of(call));
  const bool latest_only = call.request.Flag("latestOnly");
  ForEachSubject(call, [&](const std::string& name, const Subject& subject) {
    std::vector<Version> versions = subject.versions;
    std::erase_if(versions, [&](const Version& one) { return !IsListed(call, one.deleted); });
    for (const Version& version : versions) {
      if (latest_only && &version != &versions.back()) continue;
      page.Add([&] { return WriteVersion(name, version, *call.table.Find(version.id)); });
    }
  });
  return page.Take();
}

Reply GetVersion(Call& call) {
  auto found = call.FindVersion(call.deleted());
  // An import can leave an active schema with a soft-deleted reference, which clients must find.
  if (!found.ok() && absl::ascii_isdigit(static_cast<unsigned char>(call.request.item[0]))) {
    const auto deleted = call.FindVersion(Deleted::kIncluded);
    if (deleted.ok() && HasActiveReferrer(call, deleted->number)) found = deleted;
  }
  CAIRN_ASSIGN_OR_RETURN(const Version version, found);
  return VersionReply(call, version);
}

Reply GetVersionText(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(const Version version, call.FindVersion(call.deleted()));
  return FormattedText(call, *call.table.Find(version.id));
}

Reply EncodeWithVersion(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(const Version version, call.FindVersion(Deleted::kHidden));
  CAIRN_ASSIGN_OR_RETURN(const Json body, call.Body());
  if (!Member(body, "json").is_string())
    return ApiError(ApiCode::kBadRequest, "\"json\" must be a string");
  CAIRN_RETURN_IF_ERROR(CheckHasNoRules(*call.table.Find(version.id)));
  const Parsed parsed = ParseWithReferences(call.table, *call.table.Find(version.id), call.budget);
  if (!parsed.ok())
    return ApiError(ApiCode::kInvalidSchema,
                    "The stored schema cannot be parsed: ", parsed.status().message());
  CAIRN_ASSIGN_OR_RETURN(
      const std::string bytes,
      EncodeRecord(**parsed, version.id, TextOf(body["json"]), TextOf(Member(body, "message"))));
  if (bytes.size() > kMaxEncodedBytes)
    return ApiError(ApiCode::kBadRequest, "its encoding exceeds ", kMaxEncodedBytes >> 20, " MiB");
  return JsonReply(
      {{"id", version.id}, {"version", version.number}, {"base64", absl::Base64Escape(bytes)}});
}

Reply ListReferrers(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(const Version version, call.FindVersion(Deleted::kIncluded));
  std::vector<int32_t> ids = call.table.Referrers(call.request.subject, version.number);
  std::erase_if(ids, [&](int32_t id) { return ListedUses(call, *call.table.Find(id)).empty(); });
  return PageOf(call, ids);
}

Reply GetSchema(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(const StoredSchema* const schema, RequestedSchema(call));
  Json json = WriteSchema(*schema);
  CAIRN_ASSIGN_OR_RETURN(json["schema"], FormattedText(call, *schema));
  if (call.request.Flag("fetchMaxId")) json["maxId"] = call.table.last_id();
  return JsonReply(json);
}

Reply GetSchemaText(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(const StoredSchema* const schema, RequestedSchema(call));
  return FormattedText(call, *schema);
}

Reply ListSubjectsOfSchema(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(const StoredSchema* const schema, RequestedSchema(call));
  std::set<std::string> subjects;
  for (const auto& [subject, number] : ListedUses(call, *schema)) subjects.insert(subject);
  return PageOf(call, subjects);
}

Reply ListVersionsOfSchema(Call& call) {
  CAIRN_ASSIGN_OR_RETURN(const StoredSchema* const schema, RequestedSchema(call));
  std::vector<Json> versions;
  for (const auto& [subject, number] : ListedUses(call, *schema)) {
    versions.push_back({{"subject", subject}, {"version", number}});
  }
  return PageOf(call, versions);
}

}  // namespace cairn::schemas
