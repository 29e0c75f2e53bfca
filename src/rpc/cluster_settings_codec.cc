#include "rpc/cluster_settings_codec.h"

#include <algorithm>
#include <string>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/settings/security_mode.h"

namespace cairn::rpc {
namespace {

std::string SettingOfProtection(const cluster::Protection& protection) {
  return base::StrCat("requires_", protection.name);
}

}  // namespace

// Only the settings of 0.4 have fields of their own.
absl::StatusOr<cluster::ChangeSettings> ReadClusterSettings(
    const v1::AlterClusterRequest& request) {
  cluster::ChangeSettings change;
  if (request.has_grace_ms()) change.grace_ms = request.grace_ms();
  if (request.has_copy_rate_mib()) change.copy_rate_mib = request.copy_rate_mib();
  if (request.has_disk_high_percent()) change.disk_high_percent = request.disk_high_percent();
  if (request.has_balance_paused()) change.balance_paused = request.balance_paused();
  for (const auto& setting : request.by_name()) {
    const auto protections = cluster::Protections();
    const auto named = std::ranges::find(protections, setting.first, SettingOfProtection);
    if (named == protections.end()) {
      CAIRN_RETURN_IF_ERROR(cluster::SetByName(setting.first, setting.second, change));
    } else if (setting.second == 0 || setting.second == 1) {
      (setting.second == 0 ? change.lowered_security : change.raised_security) |= named->bit;
    } else {
      return absl::InvalidArgumentError(setting.first + " must be 0 or 1");
    }
  }
  return change;
}

void WriteClusterSettings(const cluster::ClusterSettings& settings, v1::AlterClusterResponse& to) {
  to.set_grace_ms(settings.grace_ms);
  to.set_copy_rate_mib(settings.copy_rate_mib);
  to.set_disk_high_percent(settings.disk_high_percent);
  to.set_balance_paused(settings.balance_paused);
  const auto by_name = cluster::SettingsByName(settings);
  to.mutable_by_name()->insert(by_name.begin(), by_name.end());
  for (const cluster::Protection& one : cluster::Protections()) {
    (*to.mutable_by_name())[SettingOfProtection(one)] = (settings.security & one.bit) != 0 ? 1 : 0;
  }
}

}  // namespace cairn::rpc
