#include "cluster/loss/sole_voters.h"

#include <vector>

#include "absl/strings/numbers.h"
#include "base/error_info.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "broker/stored_kafka_configs.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

// Null unless the group's topic asks for several replicas.
const Topic* ReplicatedTopicOf(const Metadata& metadata, GroupId group) {
  const Topic* const topic = metadata.FindTopic(TopicOf(group));
  return topic != nullptr && metadata.ReplicationFactor(*topic) > 1 ? topic : nullptr;
}

}  // namespace

absl::Status AdmitOnOneDisk(const Metadata& metadata, GroupId group) {
  const Topic* const topic = ReplicatedTopicOf(metadata, group);
  if (topic == nullptr) return absl::OkStatus();
  const std::string_view text =
      broker::ConfigText(topic->settings.kept, broker::kMinInsyncReplicas);
  int required = 1;  // a stored value is valid
  if (!absl::SimpleAtoi(base::AbslView(text), &required) || required <= 1) return absl::OkStatus();
  // Released clients retry after this reason.
  return base::MakeError(
      absl::StatusCode::kUnavailable,
      base::StrCat(metadata.GroupText(group),
                   " has one replica in sync after a recovery, and min.insync.replicas=", required,
                   "; wait until a second one has caught up, or lower the setting"),
      base::reason::kNotLeader, {{"min_insync_replicas", base::StrCat(required)}});
}

std::string SoleVoterTrouble(const Metadata& metadata, const broker::ReplicaHost& host) {
  std::vector<GroupId> at_risk;
  std::vector<GroupId> blocked;
  for (const auto& hosted : host.Troubled()) {
    const GroupId group = hosted->spec.group;
    const bool serves_alone =
        hosted->replica != nullptr && hosted->replica->recovered_alone() && hosted->serves();
    if (!serves_alone || ReplicatedTopicOf(metadata, group) == nullptr) continue;
    if (AdmitOnOneDisk(metadata, group).ok()) {
      at_risk.push_back(group);
    } else {
      blocked.push_back(group);
    }
  }

  std::string lines;
  const auto add = [&](const std::vector<GroupId>& groups, std::string_view consequence) {
    if (groups.empty()) return;
    lines += base::StrCat(
        lines.empty() ? "" : "\n", "it is the only voter of ", metadata.GroupText(groups.front()),
        groups.size() > 1 ? base::StrCat(" and ", groups.size() - 1, " more") : "",
        " after a recovery: ", consequence);
  };
  add(at_risk, "new records are acknowledged from one disk");
  add(blocked, "writes wait for a second replica, or a lower min.insync.replicas");
  return lines;
}

}  // namespace cairn::cluster
