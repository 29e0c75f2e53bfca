// The routes /config and /mode, for the registry and for a subject.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/items.h"
#include "base/status_macros.h"
#include "operations/catalog.h"
#include "schemas/api/routes.h"

namespace cairn::schemas {
namespace {

struct SettingKind {
  KeyType type;
  const char* in_request;
  const char* in_response;
  std::string_view values;
  ApiCode invalid;
  ApiCode missing;
};
constexpr SettingKind kLevelSetting = {
    KeyType::kConfig,
    "compatibility",
    "compatibilityLevel",
    "NONE, BACKWARD, BACKWARD_TRANSITIVE, FORWARD, FORWARD_TRANSITIVE, FULL, FULL_TRANSITIVE",
    ApiCode::kInvalidLevel,
    ApiCode::kNoSubjectLevel};
constexpr SettingKind kModeSetting = {KeyType::kMode,
                                      "mode",
                                      "mode",
                                      "READWRITE, READONLY, READONLY_OVERRIDE, IMPORT",
                                      ApiCode::kInvalidMode,
                                      ApiCode::kNoSubjectMode};

const SettingKind& KindOf(const Call& call) {
  return call.request.route->path.starts_with("/mode") ? kModeSetting : kLevelSetting;
}

absl::Status CheckMayImport(const Call& call) {
  CAIRN_RETURN_IF_ERROR(
      call.guard.Require(operations::kAdministerSchemas, {.item = call.request.subject}));
  const auto is_live = [](const Subjects::value_type& subject) {
    return !std::ranges::all_of(subject.second.versions, &Version::deleted);
  };
  const bool has_versions = call.request.subject.empty()
                                ? std::ranges::any_of(call.table.subjects(), is_live)
                                : call.Versions(Deleted::kHidden).ok();
  if (!has_versions || call.request.Flag("force") || call.Setting(KeyType::kMode) == "IMPORT") {
    return absl::OkStatus();
  }
  return ApiError(ApiCode::kNotPermitted, "There are schemas already; IMPORT requires force=true");
}

absl::StatusOr<std::string> ReadSetting(const Call& call, const SettingKind& kind) {
  CAIRN_ASSIGN_OR_RETURN(const nlohmann::json body, call.Body());
  for (const auto& member : body.items()) {
    // Schemas are always compared in their normalized form.
    if (member.key() == kind.in_request || member.key() == kind.in_response ||
        member.key() == "normalize" || member.value().empty() || member.value() == false) {
      continue;
    }
    return ApiError(kind.invalid, "The setting ", Quoted(member.key()), " is not supported");
  }
  const auto& given =
      Member(body, body.contains(kind.in_request) ? kind.in_request : kind.in_response);
  if (given.is_null() && body.contains("normalize")) return "";
  std::string value = given.is_string() ? absl::AsciiStrToUpper(given.get<std::string>()) : "";
  if (std::ranges::contains(base::ItemsOf(kind.values, ","), value)) return value;
  return ApiError(kind.invalid, "Invalid ", kind.in_request, "; expected one of ", kind.values);
}

}  // namespace

bool IsCompatibilityLevel(std::string_view name) {
  return std::ranges::contains(base::ItemsOf(kLevelSetting.values, ","), name);
}

Reply GetSetting(Call& call) {
  const SettingKind& kind = KindOf(call);
  const std::string& subject = call.request.subject;
  if (!subject.empty() && !call.request.Flag("defaultToGlobal") &&
      call.table.FindSetting(kind.type, subject) == nullptr) {
    return ApiError(kind.missing, "Subject ", Quoted(subject), " has no ", kind.in_request,
                    " of its own");
  }
  return JsonReply({{kind.in_response, call.Setting(kind.type)}});
}

Reply PutSetting(Call& call) {
  const SettingKind& kind = KindOf(call);
  const std::string& subject = call.request.subject;
  CAIRN_ASSIGN_OR_RETURN(const std::string value, ReadSetting(call, kind));
  if (value.empty()) return JsonReply({{"normalize", true}});
  if (kind.type == KeyType::kConfig) CAIRN_RETURN_IF_ERROR(call.CheckNotReadOnly());
  if (value == "IMPORT") CAIRN_RETURN_IF_ERROR(CheckMayImport(call));
  const std::string* const before = call.table.FindSetting(kind.type, subject);
  // The limit of versions bounds the settings of existing subjects.
  if (before == nullptr && !subject.empty() && call.table.FindSubject(subject) == nullptr &&
      call.table.settings() >= kMaxVersions) {
    return ApiError(ApiCode::kNotPermitted, "The registry has ", kMaxVersions,
                    " settings; register a schema in the subject first");
  }
  call.PutSetting(kind.type, value);
  return JsonReply({{kind.in_request, value}});
}

Reply DeleteSetting(Call& call) {
  const SettingKind& kind = KindOf(call);
  const std::string& subject = call.request.subject;
  if (kind.type == KeyType::kConfig) CAIRN_RETURN_IF_ERROR(call.CheckNotReadOnly());
  if (call.table.FindSetting(kind.type, subject) != nullptr) {
    call.Put({kind.type, subject}, nullptr);
  } else if (!subject.empty()) {
    return ApiError(ApiCode::kNoSubject, "Subject ", Quoted(subject), " has no ", kind.in_request,
                    " of its own");
  }
  return JsonReply({{kind.in_response, call.Setting(kind.type)}});
}

}  // namespace cairn::schemas
