// Apply, and the effect of the commands that concern neither nodes nor topics. Every function
// checks all of its preconditions before it changes anything.
#include <algorithm>
#include <optional>
#include <utility>

#include "base/debug_check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/commands/apply_parts.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/identity/cluster_identity.h"
#include "cluster/plan/identity/producer_ids.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {
namespace {

ApplyResult ApplyTo(Metadata& metadata, const RecordVoters& c) {
  Change(metadata, c);
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const RecoverPartitions& c) {
  CAIRN_RETURN_IF_ERROR(Change(metadata, c));
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const AllocateProducerIds& c) {
  const int64_t limit = HasProducerBase(metadata) ? kMaxProducerIdSkip : kMaxProducerIdBlock;
  if (c.count < 1 || c.count > limit) {
    return absl::InvalidArgumentError(
        base::StrCat("a block has 1 to ", limit, " producer ids, not ", c.count));
  }
  if (metadata.next_producer_id > INT64_MAX - c.count) {
    return absl::ResourceExhaustedError("producer ids are exhausted");
  }
  const int64_t first = metadata.next_producer_id;
  metadata.next_producer_id += c.count;
  return CommandResult{.producer_ids = first};
}

ApplyResult ApplyTo(Metadata& metadata, const SetProducerBase& c) {
  if (HasProducerBase(metadata)) return CommandResult{};
  const int64_t first = std::max(c.base, metadata.next_producer_id);
  if (first < 1 || first > kMaxForeignProducers) {
    return absl::InvalidArgumentError(base::StrCat("producer IDs cannot continue at ", first));
  }

  metadata.skipped_producers = {metadata.next_producer_id, first};
  metadata.next_producer_id = first;
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const SetClusterIdentity& c) {
  CAIRN_RETURN_IF_ERROR(ValidateClusterIdentity(c.identity));
  if (metadata.identity.empty()) metadata.identity = c.identity;
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const ChangeSettings& c) {
  CAIRN_RETURN_IF_ERROR(ValidateClusterSettings(Changed(metadata.settings, c)));
  CAIRN_RETURN_IF_ERROR(TakeSecurityChange(metadata, c));
  metadata.settings = Changed(metadata.settings, c);
  if (c.balance_paused != false) return CommandResult{};
  metadata.reassigned_ms = 0;
  const auto topics = metadata.topics;
  for (const auto& [number, topic] : topics) {
    if (std::ranges::none_of(topic.partitions, &PartitionInfo::pinned_ms)) continue;
    CAIRN_RETURN_IF_ERROR(ApplyTo(metadata, Unpin{.topic = topic.name}).status());
  }
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const SetAccessPolicy& c) {
  CAIRN_RETURN_IF_ERROR(CheckTime(c.time_ms));
  const uint64_t version = metadata.access_policy.version;
  if (c.expected_version && *c.expected_version != version) {
    return absl::AbortedError(base::StrCat("the policy is now at version ", version, ", not ",
                                           *c.expected_version,
                                           "; inspect it with: cairn acl get"));
  }
  AccessPolicy fresh{
      .version = version + 1, .model = c.model, .policy = c.policy, .set_ms = c.time_ms};
  CAIRN_RETURN_IF_ERROR(ValidateAccessPolicy(fresh));
  metadata.access_policy = std::move(fresh);
  return CommandResult{.policy_version = version + 1};
}

ApplyResult ApplyTo(Metadata& metadata, const NameArchive& c) {
  if (c.store.is_nil()) return absl::InvalidArgumentError("the store has no id");
  if (!metadata.archive_store.is_nil() && metadata.archive_store != c.store) {
    return absl::FailedPreconditionError(
        base::StrCat("records that are no longer on local disk are in store ",
                     metadata.archive_store.ToString()));
  }
  metadata.archive_store = c.store;
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const SetUser& c) {
  CAIRN_RETURN_IF_ERROR(CheckTime(c.time_ms));
  CAIRN_RETURN_IF_ERROR(Change(metadata.users, c));
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const DeleteUser& c) {
  CAIRN_RETURN_IF_ERROR(Change(metadata.users, c));
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const ChangeAcls& c) {
  CAIRN_RETURN_IF_ERROR(metadata.acls.Change(c.add, c.remove));
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const SetQuota& c) {
  CAIRN_RETURN_IF_ERROR(Change(metadata.quotas, c));
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const ConfigureGroup& c) {
  CAIRN_RETURN_IF_ERROR(Change(metadata.group_settings, c));
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const RetireRecoveries& c) {
  Change(metadata, c);
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const SetFeatureLevel& c) {
  // An older node may have registered since the command was planned.
  for (const auto& [id, node] : metadata.nodes) {
    if (node.is_member()) CAIRN_RETURN_IF_ERROR(CheckFeatureLevel(node.description, c.level));
  }
  metadata.feature_level = std::max(metadata.feature_level, c.level);
  return CommandResult{};
}

}  // namespace

absl::Status CheckTime(int64_t time_ms) {
  if (time_ms >= 0) return absl::OkStatus();
  return absl::InvalidArgumentError(base::StrCat("time_ms is ", time_ms));
}

absl::StatusOr<CommandResult> Apply(Metadata& metadata, const Command& command) {
  if (metadata.cluster_id.is_nil() && !std::holds_alternative<InitCluster>(command)) {
    return absl::FailedPreconditionError("there is no cluster yet");
  }

  std::optional<Metadata> before;
  if (base::DebugChecksEnabled()) before = metadata;
  ApplyResult result = std::visit([&](const auto& c) { return ApplyTo(metadata, c); }, command);
  CAIRN_DCHECK(result.ok() || !before || metadata == *before, "a rejected command changes nothing");
  CAIRN_DCHECK(!before || metadata.next_topic >= before->next_topic,
               "topic numbers are not reused");

  // An older node stops at the command even if it is rejected.
  const Feature needed = std::visit([](const auto& c) { return c.Needs(); }, command);
  metadata.used_features.level = std::max(metadata.used_features.level, needed.level);
  return result;
}

}  // namespace cairn::cluster
