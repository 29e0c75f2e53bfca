#include "security/identity_error.h"

#include <map>

#include "base/error_info.h"

namespace cairn::security {
namespace {

constexpr char kSubject[] = "subject";

}  // namespace

absl::Status IdentityError(std::string_view why, std::string_view subject) {
  std::map<std::string, std::string> metadata;
  if (!subject.empty()) metadata.emplace(kSubject, subject);
  return base::MakeError(absl::StatusCode::kUnauthenticated, why, base::reason::kNoIdentity,
                         std::move(metadata));
}

std::string RefusedSubject(const absl::Status& error) {
  const auto info = base::GetErrorInfo(error);
  if (!info ||
      (info->reason != base::reason::kNoIdentity && info->reason != base::reason::kTokenExpired)) {
    return "";
  }
  const auto found = info->metadata.find(kSubject);
  return found == info->metadata.end() ? "" : found->second;
}

}  // namespace cairn::security
