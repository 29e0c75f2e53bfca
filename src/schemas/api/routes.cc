#include "schemas/api/routes.h"

#include <algorithm>
#include <utility>

#include "base/items.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "operations/catalog.h"

namespace cairn::schemas {
namespace {

using operations::kAdministerSchemas;
using operations::kConfigureSubject;
using operations::kDeleteSchemas;
using operations::kListSchemas;
using operations::kReadSchemas;
using operations::kRegisterSchema;

Reply ListTypes(Call& /*call*/) { return R"(["JSON","PROTOBUF","AVRO"])"; }
Reply ListContexts(Call& /*call*/) { return R"(["."])"; }
// Serializers ask whether a topic has a subject of another name. None has.
Reply ListAssociations(Call& /*call*/) { return "[]"; }

constexpr Route kRoutes[] = {
    {"GET", "/schemas/ids/N", kListSchemas, GetSchema, true},
    {"GET", "/schemas/guids/N", kListSchemas, GetSchema, true},
    {"GET", "/schemas/ids/N/schema", kListSchemas, GetSchemaText, true},
    {"GET", "/schemas/ids/N/subjects", kListSchemas, ListSubjectsOfSchema},
    {"GET", "/schemas/ids/N/versions", kListSchemas, ListVersionsOfSchema},
    {"GET", "/schemas/types", kListSchemas, ListTypes, true},
    {"GET", "/schemas", kListSchemas, ListSchemas},
    {"POST", "/schemas/compare/S", kListSchemas, CompareForeign},
    {"POST", "/schemas/import", kAdministerSchemas, ImportForeign},
    {"POST", "/schemas/import/S", kAdministerSchemas, ImportForeign},
    {"GET", "/subjects", kListSchemas, ListSubjects},
    {"POST", "/subjects/S", kReadSchemas, LookUp},
    {"DELETE", "/subjects/S", kDeleteSchemas, DeleteSubject},
    {"GET", "/subjects/S/versions", kReadSchemas, ListVersions},
    {"POST", "/subjects/S/versions", kRegisterSchema, Register},
    {"GET", "/subjects/S/versions/N", kReadSchemas, GetVersion},
    {"DELETE", "/subjects/S/versions/N", kDeleteSchemas, DeleteVersion},
    {"GET", "/subjects/S/versions/N/schema", kReadSchemas, GetVersionText},
    {"GET", "/subjects/S/versions/N/referencedby", kReadSchemas, ListReferrers},
    {"POST", "/subjects/S/versions/N/encode", kReadSchemas, EncodeWithVersion},
    {"POST", "/compatibility/subjects/S/versions", kReadSchemas, TestCompatibility},
    {"POST", "/compatibility/subjects/S/versions/N", kReadSchemas, TestCompatibility},
    {"GET", "/config", kListSchemas, GetSetting},
    {"PUT", "/config", kAdministerSchemas, PutSetting},
    {"DELETE", "/config", kAdministerSchemas, DeleteSetting},
    {"GET", "/config/S", kReadSchemas, GetSetting},
    {"PUT", "/config/S", kConfigureSubject, PutSetting},
    {"DELETE", "/config/S", kConfigureSubject, DeleteSetting},
    {"GET", "/mode", kListSchemas, GetSetting},
    {"PUT", "/mode", kAdministerSchemas, PutSetting},
    {"DELETE", "/mode", kAdministerSchemas, DeleteSetting},
    {"GET", "/mode/S", kReadSchemas, GetSetting},
    {"PUT", "/mode/S", kConfigureSubject, PutSetting},
    {"DELETE", "/mode/S", kConfigureSubject, DeleteSetting},
    {"GET", "/contexts", kListSchemas, ListContexts, true},
    {"GET", "/associations/resources/*", kListSchemas, ListAssociations, true}};

// Sets the subject and the item, which are still escaped.
bool MatchPath(const Route& route, const std::vector<std::string_view>& segments,
               ApiRequest& request) {
  request.subject = request.item = "";
  size_t next = 0;
  for (const std::string_view expected : base::ItemsOf(route.path, "/")) {
    if (expected == "*") return true;
    if (next == segments.size()) return false;
    const std::string_view segment = segments[next++];
    if (expected == "S" || expected == "N") {
      (expected == "S" ? request.subject : request.item) = segment;
    } else if (expected != segment) {
      return false;
    }
  }
  return next == segments.size();
}

absl::Status FindRoute(const http::Request& http, ApiRequest& request) {
  const std::vector<std::string_view> segments = base::ItemsOf(http.path, "/");
  std::vector<std::string_view> methods;
  for (const Route& route : kRoutes) {
    // An empty subject must not make a later segment the subject.
    if (http.path.find("//") != http.path.npos || !MatchPath(route, segments, request)) continue;
    request.route = &route;
    if (route.method == (http.method == "HEAD" ? "GET" : http.method)) return absl::OkStatus();
    methods.push_back(route.method);
  }
  if (!methods.empty()) {
    return ApiError(ApiCode::kBadMethod, "Method not allowed; use ",
                    base::JoinItems(methods, ", "));
  }
  return ApiError(ApiCode::kNoRoute,
                  "The schema registry has no such route; it does not support contexts, "
                  "associations, metadata or tags");
}

absl::Status DecodeSubject(std::string& subject) {
  CAIRN_ASSIGN_OR_RETURN(subject, http::DecodePathSegment(subject));
  // The default context may be named.
  if (subject.starts_with(":.:") && subject != ":.:") subject.erase(0, 3);
  if (subject.starts_with(":.") || subject.starts_with(":*:")) {
    return ApiError(ApiCode::kInvalidSubject, "Schema contexts are not supported");
  }
  if (subject.size() <= kMaxSubjectBytes && base::IsPlainLine(subject)) return absl::OkStatus();
  return ApiError(ApiCode::kInvalidSubject, "Invalid subject ", Quoted(subject),
                  "; expected at most ", kMaxSubjectBytes, " bytes of printable UTF-8");
}

// A page of another site cannot send these types without the server's consent.
absl::Status CheckContentType(const http::Request& http) {
  if (http.method != "POST" && http.method != "PUT") return absl::OkStatus();
  const std::string_view header = http.Header("content-type");
  const std::string type =
      absl::AsciiStrToLower(base::AbslView(base::Trim(header.substr(0, header.find(';')))));
  if (type == http::kRegistryContentType || type == "application/vnd.schemaregistry+json" ||
      type == "application/json" || type == "application/octet-stream") {
    return absl::OkStatus();
  }
  return ApiError(ApiCode::kBadContentType, "The Content-Type must be application/json or ",
                  http::kRegistryContentType);
}

}  // namespace

absl::StatusOr<ApiRequest> AdmitRequest(const http::Request& request,
                                        const operations::Guard& guard) {
  ApiRequest admitted;
  CAIRN_RETURN_IF_ERROR(FindRoute(request, admitted));
  CAIRN_RETURN_IF_ERROR(DecodeSubject(admitted.subject));
  CAIRN_RETURN_IF_ERROR(CheckContentType(request));
  CAIRN_ASSIGN_OR_RETURN(admitted.query, http::Query::ParseAny(request.query));
  if (admitted.Parameter("subject").starts_with(":.") &&
      !admitted.Parameter("subject").starts_with(":.:")) {
    return ApiError(ApiCode::kInvalidSubject, "Schema contexts are not supported");
  }
  const operations::Operation& operation = admitted.route->operation;
  const bool is_global = &operation == &kAdministerSchemas;
  // A script with an unset variable sends such a path.
  if (is_global && admitted.subject.empty() && request.path.ends_with('/')) {
    return ApiError(ApiCode::kInvalidSubject, "The subject is empty; for the whole registry, use ",
                    admitted.route->path, " without a slash at its end");
  }
  const std::string_view topic = is_global ? std::string_view() : TopicOfSubject(admitted.subject);
  const auto handle = admitted.route->handle;
  admitted.is_indirect = (handle == GetVersion || handle == GetVersionText || handle == LookUp) &&
                         !guard.May(operation, topic);
  if (operation.admission != operations::Admission::kAuthenticated && !admitted.is_indirect) {
    CAIRN_RETURN_IF_ERROR(guard.Check(operation, {.name = topic, .item = admitted.subject}));
  }
  if (&operation == &kDeleteSchemas && admitted.Flag("permanent")) {
    CAIRN_RETURN_IF_ERROR(guard.Check(kAdministerSchemas, {.item = admitted.subject}));
  }
  admitted.body = request.body;
  return admitted;
}

}  // namespace cairn::schemas
