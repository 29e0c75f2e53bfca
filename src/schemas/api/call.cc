#include "schemas/api/call.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "base/error_info.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "operations/catalog.h"

namespace cairn::schemas {
namespace {

constexpr const char* kApiCodeKey = "error_code";

ApiCode ApiCodeOf(const absl::Status& error) {
  const base::ErrorInfo info = base::GetErrorInfo(error).value_or(base::ErrorInfo());
  int code = 0;
  if (info.metadata.contains(kApiCodeKey) &&
      absl::SimpleAtoi(info.metadata.at(kApiCodeKey), &code)) {
    return static_cast<ApiCode>(code);
  }
  if (absl::IsUnauthenticated(error)) return ApiCode::kUnauthenticated;
  if (absl::IsPermissionDenied(error)) return ApiCode::kForbidden;
  if (info.reason == base::reason::kOverloaded) return ApiCode::kTooManyRequests;
  if (info.reason == base::reason::kQuotaExceeded) return ApiCode::kNotPermitted;
  return absl::IsInvalidArgument(error) ? ApiCode::kBadRequest : ApiCode::kUnavailable;
}

}  // namespace

absl::Status MakeApiError(ApiCode code, const std::string& message) {
  const int number = static_cast<int>(code);
  return base::MakeError(
      number / 100 == 404 ? absl::StatusCode::kNotFound : absl::StatusCode::kInvalidArgument,
      message, base::reason::kSchemaRegistry, {{kApiCodeKey, base::StrCat(number)}});
}

bool IsAlreadyDeleted(const absl::Status& error) {
  const ApiCode code = ApiCodeOf(error);
  return absl::IsNotFound(error) && code != ApiCode::kSubjectNotDeleted &&
         code != ApiCode::kVersionNotDeleted;
}

http::Response ToResponse(Reply reply) {
  constexpr size_t kMaxMessageBytes = 4096;  // a parser may quote a long token
  http::Response response{.content_type = std::string(http::kRegistryContentType),
                          .body = "",
                          .headers = {{"X-Content-Type-Options", "nosniff"}}};
  if (!reply.ok()) {
    const int code = static_cast<int>(ApiCodeOf(reply.status()));
    response.status = code < 1000 ? code : code / 100;
    reply =
        JsonReply({{kApiCodeKey, code},
                   {"message", std::string(reply.status().message().substr(0, kMaxMessageBytes))}});
  }
  response.body = *std::move(reply);
  return response;
}

Reply JsonReply(const nlohmann::json& json) { return base::DumpJson(json); }

std::string_view ApiRequest::Parameter(std::string_view name) const {
  const std::string* const value = query.Find(name);
  return value != nullptr ? std::string_view(*value) : std::string_view();
}

bool ApiRequest::Flag(std::string_view name) const {
  return absl::EqualsIgnoreCase(base::AbslView(Parameter(name)), "true");
}

std::string_view TopicOfSubject(std::string_view subject) {
  for (const std::string_view suffix : {"-key", "-value"}) {
    if (subject.size() > suffix.size() && subject.ends_with(suffix)) {
      return subject.substr(0, subject.size() - suffix.size());
    }
  }
  return subject;
}

bool Call::MayRead(std::string_view subject) const {
  return guard.May(operations::kReadSchemas, TopicOfSubject(subject));
}

bool Call::MayRead(const std::string& subject, int32_t version) const {
  if (MayRead(subject)) return true;
  std::vector<int32_t> open = table.Referrers(subject, version);
  std::set<int32_t> seen(open.begin(), open.end());
  for (size_t next = 0; next < open.size(); ++next) {
    for (const auto& [user, number] : table.Find(open[next])->uses) {
      if (MayRead(user->first)) return true;
      for (const int32_t id : table.Referrers(user->first, number)) {
        if (seen.insert(id).second) open.push_back(id);
      }
    }
  }
  return false;
}

bool Call::MayRead(const StoredSchema& schema) const {
  return std::ranges::any_of(
      schema.uses, [this](const auto& use) { return MayRead(use.first->first, use.second); });
}

absl::Status Call::CheckIndirect(std::optional<int32_t> version) const {
  if (!request.is_indirect || (version && MayRead(request.subject, *version)))
    return absl::OkStatus();
  if (may_be_stale) return absl::AbortedError("");
  return guard.Check(operations::kReadSchemas,
                     {.name = TopicOfSubject(request.subject), .item = request.subject});
}

absl::StatusOr<nlohmann::json> Call::Body() const {
  auto json = ParseObject(request.body);
  if (json.ok()) return json;
  return ApiError(ApiCode::kBadRequest, "Invalid request body: ", json.status().message());
}

absl::StatusOr<std::vector<Version>> Call::Versions(Deleted shown) const {
  const Subject* const subject = table.FindSubject(request.subject);
  std::vector<Version> versions = subject != nullptr ? subject->versions : std::vector<Version>();
  if (shown == Deleted::kHidden) std::erase_if(versions, std::mem_fn(&Version::deleted));
  if (!versions.empty()) return versions;
  return ApiError(ApiCode::kNoSubject, "Subject ", Quoted(request.subject), " not found.");
}

absl::StatusOr<Version> Call::FindVersion(Deleted shown) const {
  int32_t number = -1;
  if (!absl::EqualsIgnoreCase(request.item, "latest") &&
      (!absl::SimpleAtoi(request.item, &number) || (number < 1 && number != -1))) {
    return ApiError(ApiCode::kInvalidVersion, "Invalid version ", Quoted(request.item),
                    "; expected a number from 1, or 'latest'");
  }
  CAIRN_RETURN_IF_ERROR(CheckIndirect(number));
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Version> versions, Versions(shown));
  if (number == -1) return versions.back();
  const auto found = std::ranges::find(versions, number, &Version::number);
  if (found != versions.end()) return *found;
  return ApiError(ApiCode::kNoVersion, "Version ", number, " not found.");
}

std::string Call::Setting(KeyType type) const {
  const std::string* const own = table.FindSetting(type, request.subject);
  const std::string* const global = table.FindSetting(type, "");
  if (global != nullptr && (own == nullptr || *global == "READONLY_OVERRIDE")) return *global;
  if (own != nullptr) return *own;
  return type == KeyType::kMode ? "READWRITE" : "BACKWARD";
}

absl::Status Call::CheckNotReadOnly() const {
  const std::string mode = Setting(KeyType::kMode);
  if (mode == "READWRITE" || mode == "IMPORT") return absl::OkStatus();
  return ApiError(ApiCode::kNotPermitted,
                  request.subject.empty() ? "The registry" : "Subject " + Quoted(request.subject),
                  " is in read-only mode");
}

absl::Status Call::CheckRoom(const Schema& schema) const {
  // A new version could replace one that the table lacks.
  for (const auto& [written, record] : table.unsupported()) {
    if (record.key.type != KeyType::kSchema || record.key.subject != request.subject) continue;
    return ApiError(ApiCode::kNotPermitted, "Subject ", Quoted(request.subject),
                    " is read-only: ", record.why);
  }
  if (table.versions() >= kMaxVersions || table.bytes() + BytesOf(schema) > kMaxTableBytes) {
    return ApiError(ApiCode::kNotPermitted, "The registry has reached its limit of ", kMaxVersions,
                    " versions or ", kMaxTableBytes >> 20, " MiB; delete versions permanently");
  }
  constexpr auto kKey = cluster::QuotaKey::kSchemaBytes;
  for (size_t size = 0; size <= request.subject.size(); ++size) {
    const cluster::QuotaEntity entity{.topics = request.subject.substr(0, size)};
    const std::optional<double> limit = FindLimit(quotas, entity, kKey);
    if (!limit) continue;
    const uint64_t bytes =
        table.QuotaBytes(*entity.topics) + std::max(BytesOf(schema), kLeastVersionBytes);
    if (static_cast<double>(bytes) > *limit) return QuotaExceeded(entity, kKey, *limit);
  }
  return absl::OkStatus();
}

void Call::Put(const RecordKey& key, const nlohmann::json& value) {
  Record record{.key = EncodeKey(key), .value = std::nullopt};
  for (std::string& other : table.OtherSpellings(record.key)) {
    records.push_back({.key = std::move(other), .value = std::nullopt});
  }
  if (!value.is_null()) record.value = base::DumpJson(value);
  records.push_back(std::move(record));
}

void Call::PutVersion(const Version& version, const Schema& schema) {
  nlohmann::json value = WriteVersion(request.subject, version, schema);
  value["deleted"] = version.deleted;
  // Earlier releases of other registries do not know the member.
  if (schema.extras.empty() && schema.guid == GuidOf(schema)) value.erase("guid");
  Put({KeyType::kSchema, request.subject, version.number}, value);
}

void Call::PutSetting(KeyType type, const std::string& value) {
  const std::string* const before = table.FindSetting(type, request.subject);
  if (before != nullptr && *before == value) return;
  nlohmann::json record = {{type == KeyType::kMode ? "mode" : "compatibilityLevel", value}};
  if (!request.subject.empty()) record["subject"] = request.subject;
  Put({type, request.subject}, record);
}

void Call::PutLastId(int32_t id, std::string_view applied_gaps) {
  Put({KeyType::kNoop, std::string(kLastIdSubject)}, {{"id", id}, {"gaps", applied_gaps}});
}

nlohmann::json WriteVersion(const std::string& subject, const Version& version,
                            const Schema& schema) {
  nlohmann::json json = WriteSchema(schema);
  json["subject"] = subject;
  json["version"] = version.number;
  json["id"] = version.id;
  if (version.deleted) json["deleted"] = true;
  return json;
}

}  // namespace cairn::schemas
