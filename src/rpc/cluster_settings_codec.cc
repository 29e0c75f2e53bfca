#include "rpc/cluster_settings_codec.h"

#include "base/status_macros.h"

namespace cairn::rpc {

// Only the settings of 0.4 have fields of their own.
absl::StatusOr<cluster::ChangeSettings> ReadClusterSettings(
    const v1::AlterClusterRequest& request) {
  cluster::ChangeSettings change;
  if (request.has_grace_ms()) change.grace_ms = request.grace_ms();
  if (request.has_copy_rate_mib()) change.copy_rate_mib = request.copy_rate_mib();
  if (request.has_disk_high_percent()) change.disk_high_percent = request.disk_high_percent();
  if (request.has_balance_paused()) change.balance_paused = request.balance_paused();
  for (const auto& setting : request.by_name()) {
    CAIRN_RETURN_IF_ERROR(cluster::SetByName(setting.first, setting.second, change));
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
}

}  // namespace cairn::rpc
