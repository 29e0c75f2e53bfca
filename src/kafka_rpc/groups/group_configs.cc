#include "kafka_rpc/groups/group_configs.h"

#include <algorithm>
#include <string>

#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/settings/share_settings.h"
#include "kafka_rpc/refusals.h"
#include "operations/catalog.h"

namespace cairn::kafka_rpc {

absl::StatusOr<cluster::ConfigureGroup> PlanGroupEdits(const operations::Context& context,
                                                       const ConfigEdits& group) {
  using kafka::ConfigOperation;
  CAIRN_RETURN_IF_ERROR(context.guard.Check(
      operations::kAlterGroupConfigs, {.name = group.name, .dry_run = context.commit.dry_run}));
  CAIRN_RETURN_IF_ERROR(CheckNamedOnce(group));
  if (group.name.empty()) return absl::InvalidArgumentError("a group ID is required");
  const auto invalid = [](std::string why) {
    return StatusOf({kafka::ErrorCode::kInvalidConfig, std::move(why)});
  };
  cluster::ConfigureGroup command{.group = base::EscapeName(group.name)};
  for (const cluster::GroupSetting& setting : cluster::kGroupSettings) {
    // A tool that applies a configuration does not know of an operator's pause.
    if (setting.name == cluster::kQueuePaused.name) continue;
    if (group.resets_others) command.settings[std::string(setting.name)].reset();
  }
  for (const ConfigEdit& edit : group.edits) {
    const bool known =
        std::ranges::contains(cluster::kGroupSettings, edit.name, &cluster::GroupSetting::name);
    if (edit.operation == ConfigOperation::kDelete) {
      // As for topics: tools delete names that they have read elsewhere.
      if (known) command.settings[std::string(edit.name)].reset();
    } else if (!known) {
      return invalid(base::StrCat("unknown group setting ", edit.name));
    } else if (edit.operation != ConfigOperation::kSet) {
      return invalid(base::StrCat(edit.name, " is not a list, so it can only be set or deleted"));
    } else if (!edit.value) {
      return absl::InvalidArgumentError(base::StrCat(edit.name, " has no value"));
    } else {
      command.settings[std::string(edit.name)] = std::string(*edit.value);
    }
  }
  cluster::GroupSettingsTable table = context.node.metadata()->metadata.group_settings;
  const absl::Status changed = Change(table, command);
  if (absl::IsInvalidArgument(changed)) return invalid(std::string(changed.message()));
  CAIRN_RETURN_IF_ERROR(changed);
  return command;
}

}  // namespace cairn::kafka_rpc
