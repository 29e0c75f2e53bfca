#include "cluster/plan/settings/quota.h"

#include <algorithm>
#include <array>
#include <vector>

#include "absl/strings/str_format.h"
#include "base/error_info.h"
#include "base/items.h"
#include "base/printable.h"
#include "base/strings.h"

namespace cairn::cluster {

absl::StatusOr<QuotaKey> ParseQuotaKey(std::string_view name) {
  const auto* const found = std::ranges::find(kQuotaKeyNames, name);
  if (found != kQuotaKeyNames.end()) return static_cast<QuotaKey>(found - kQuotaKeyNames.begin());
  return absl::InvalidArgumentError(
      base::StrCat("unknown quota \"", base::Printable(name.substr(0, kMaxQuotaNameBytes)),
                   "\"; expected one of: ", base::JoinItems(kQuotaKeyNames, ", ")));
}

std::string Describe(const QuotaEntity& entity) {
  std::vector<std::string> parts;
  if (entity.user) parts.push_back(entity.user->empty() ? "each user" : "user " + *entity.user);
  if (entity.client_id) {
    parts.push_back(entity.client_id->empty() ? "each client id"
                                              : "client id " + *entity.client_id);
  }
  if (entity.topics) parts.push_back("topics " + *entity.topics + "*");
  if (entity.groups) parts.push_back("groups " + *entity.groups + "*");
  return base::JoinItems(parts, " with ") + (HasLiteralStar(entity) ? " (literal)" : "");
}

bool HasLiteralStar(const QuotaEntity& entity) {
  return std::ranges::any_of(
      std::array{&entity.user, &entity.client_id, &entity.topics, &entity.groups},
      [](const auto* name) { return *name && (*name)->find('*') != std::string::npos; });
}

absl::Status CheckNewQuota(const QuotaEntity& entity, const security::UserTable& users) {
  if (!entity.user || entity.user->empty()) return absl::OkStatus();
  if (entity.user->size() > kMaxQuotaNameBytes) {
    return absl::InvalidArgumentError(
        base::StrCat("user must be at most ", kMaxQuotaNameBytes, " bytes of printable UTF-8"));
  }
  if (security::Principal::FromText(*entity.user)) {
    return absl::InvalidArgumentError(
        base::StrCat("the quota for \"", base::Printable(*entity.user),
                     "\" would match no client: quotas apply to users, named without a type"));
  }
  return CheckNewPrincipal(security::Principal::User(*entity.user).text(), users);
}

std::optional<double> FindLimit(const QuotaTable& table, const QuotaEntity& entity, QuotaKey key) {
  const auto limits = table.find(entity);
  if (limits == table.end()) return std::nullopt;
  const auto limit = limits->second.find(key);
  return limit == limits->second.end() ? std::nullopt : std::optional(limit->second);
}

absl::Status QuotaExceeded(const QuotaEntity& entity, QuotaKey key, double limit) {
  const std::string number = absl::StrFormat("%.0f", limit);
  return base::MakeError(absl::StatusCode::kResourceExhausted,
                         base::StrCat("quota reached: ", ToString(key), " of ", Describe(entity),
                                      " is limited to ", number),
                         base::reason::kQuotaExceeded,
                         {{"quota", std::string(ToString(key))}, {"limit", number}});
}

}  // namespace cairn::cluster
