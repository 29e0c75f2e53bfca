#include "cluster/plan/settings/cluster_settings.h"

#include "absl/strings/escaping.h"
#include "base/strings.h"

namespace cairn::cluster {
namespace {

template <typename Value>
absl::Status CheckSettingRange(const ClusterSetting<Value>& row, int64_t value) {
  const int64_t low = row.low;
  const int64_t high = row.high;
  if (value >= low && value <= high) return absl::OkStatus();
  return absl::InvalidArgumentError(
      base::StrCat(row.name, " is ", value, ", expected ", low, " to ", high));
}

}  // namespace

Feature ChangeSettings::Needs() const {
  const bool changes_security = (lowered_security | raised_security) != 0;
  Feature needed = changes_security ? feature::kSecurityMode : feature::kEveryRelease;
  ForEachClusterSetting([&](const auto& row) {
    if ((this->*row.change).has_value()) needed = Newer(needed, row.feature);
  });
  return needed;
}

ClusterSettings Changed(ClusterSettings settings, const ChangeSettings& change) {
  ForEachClusterSetting([&](const auto& row) {
    settings.*row.value = (change.*row.change).value_or(settings.*row.value);
  });
  return settings;
}

absl::Status ValidateClusterSettings(const ClusterSettings& settings) {
  absl::Status status;
  ForEachClusterSetting(
      [&](const auto& row) { status.Update(CheckSettingRange(row, settings.*row.value)); });
  if (!status.ok() || settings.controller_voters % 2 == 1) return status;
  return absl::InvalidArgumentError(
      base::StrCat("controller_voters is ", settings.controller_voters,
                   ", expected an odd number: an even number adds no fault tolerance"));
}

std::map<std::string, int64_t> SettingsByName(const ClusterSettings& settings) {
  std::map<std::string, int64_t> by_name;
  ForEachClusterSetting([&](const auto& row) {
    if (row.in_api) by_name[row.name] = settings.*row.value;
  });
  return by_name;
}

absl::Status SetByName(std::string_view name, int64_t value, ChangeSettings& change) {
  constexpr size_t kShownBytes = 64;
  absl::Status status = absl::InvalidArgumentError(
      base::StrCat("unknown cluster setting \"",
                   absl::CHexEscape(std::string(name.substr(0, kShownBytes))), "\""));
  ForEachClusterSetting([&]<typename Value>(const ClusterSetting<Value>& row) {
    if (!row.in_api || name != row.name) return;
    status = (change.*row.change).has_value()
                 ? absl::InvalidArgumentError(base::StrCat(name, " is given twice"))
                 : CheckSettingRange(row, value);
    if (status.ok()) change.*row.change = static_cast<Value>(value);
  });
  return status;
}

}  // namespace cairn::cluster
