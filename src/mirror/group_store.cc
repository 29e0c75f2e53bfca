#include "mirror/group_store.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "absl/strings/match.h"
#include "base/error_info.h"
#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "client/state_calls.h"
#include "cluster/plan/settings/group_settings.h"
#include "cluster/plan/settings/share_settings.h"
#include "env/host_port.h"
#include "kafka/error_code.h"
#include "mirror/errors.h"

namespace cairn::mirror {
namespace {

using kafka::ErrorCode;

constexpr int16_t kFetchesManyGroups = 8;  // the version of OffsetFetch
constexpr size_t kGroupsPerRequest = 100;

absl::StatusOr<GroupOffsets> OffsetsOf(const std::vector<kafka::OffsetFetchResponse::Topic>& topics,
                                       const GroupStore::PartitionFilter& matters) {
  GroupOffsets offsets;
  for (const kafka::OffsetFetchResponse::Topic& topic : topics) {
    const std::string name(topic.name);
    for (const kafka::OffsetFetchResponse::Partition& row : topic.partitions) {
      if (row.error != 0 && matters(name, row.partition))
        return KafkaError(row.error, "read group offsets");
      if (row.error != 0 || row.offset < 0) continue;
      offsets[{name, row.partition}] = {static_cast<uint64_t>(row.offset),
                                        std::string(row.metadata.value_or(""))};
    }
  }
  return offsets;
}

absl::StatusOr<GroupOffsets> StartOffsetsOf(
    const kafka::DescribeShareGroupOffsetsResponse::Group& group,
    const GroupStore::PartitionFilter& matters) {
  GroupOffsets offsets;
  for (const auto& topic : group.topics) {
    const std::string name(topic.name);
    for (const auto& row : topic.partitions) {
      if (row.error != 0 && matters(name, row.partition)) {
        return KafkaError(row.error, "read the start offsets of a share group");
      }
      if (row.error != 0 || row.start_offset < 0) continue;
      offsets[{name, row.partition}] = {.offset = static_cast<uint64_t>(row.start_offset),
                                        .of_queue = true};
      if (row.finished) offsets[{name, row.partition}].finished = *row.finished;
    }
  }
  return offsets;
}

bool IsQueueSetting(std::string_view name) {
  if (name == cluster::kDeadLetterAuthor.name) return true;
  return !name.starts_with("consumer.") && !name.starts_with("streams.") &&
         std::ranges::contains(cluster::kGroupSettings, name, &cluster::GroupSetting::name);
}

// A cairn source reveals the author of dead letters only to a request that names it.
std::vector<std::string_view> QueueSettingNames() {
  std::vector<std::string_view> names = {cluster::kDeadLetterAuthor.name};
  for (const cluster::GroupSetting& setting : cluster::kGroupSettings) {
    if (IsQueueSetting(setting.name)) names.push_back(setting.name);
  }
  return names;
}

// For the group, or for its brokers. Some Kafka versions call a broker's value the default.
bool IsChosenSetting(const auto& config) {
  const auto differs = [&config](const cluster::GroupSetting& setting) {
    return config.name == setting.name && config.value != TextOf({}, setting);
  };
  return config.source != static_cast<int8_t>(kafka::ConfigSource::kDefault) ||
         differs(cluster::kShareLockDuration) || differs(cluster::kShareDeliveryLimit);
}

class KafkaGroupStore final : public GroupStore {
 public:
  KafkaGroupStore(KafkaClient& kafka, PendingCommits pending) : kafka_(kafka), pending_(pending) {}

  absl::Status List(std::set<std::string>& groups) override {
    const kafka::MetadataRequest only_brokers{
        .topics = std::vector<kafka::MetadataRequest::Topic>(), .auto_create = false};
    CAIRN_ASSIGN_OR_RETURN(const auto metadata,
                           kafka_.CallAny<kafka::MetadataResponse>(only_brokers));
    absl::Status status;
    std::vector<std::string> brokers;
    share_groups_.clear();
    other_groups_.clear();
    for (const kafka::MetadataResponse::Node& node : metadata.body.nodes) {
      brokers.push_back(env::FormatHostPort(node.host, static_cast<uint16_t>(node.port)));
      status.Update(ListAt(brokers.back(), groups));
    }
    kafka_.SetBrokers(std::move(brokers));
    std::erase_if(coordinators_, [&](const auto& known) { return !groups.contains(known.first); });
    return status;
  }

  absl::StatusOr<GroupOffsets> Read(const std::string& group) override {
    return ReadOne(group, [](const std::string& /*topic*/, int32_t /*partition*/) { return true; });
  }

  OffsetsByGroup ReadAll(const std::set<std::string>& groups,
                         const PartitionFilter& matters) override {
    std::map<std::string, std::vector<std::string_view>> by_coordinator;
    for (const std::string& group : groups) {
      const auto known = coordinators_.find(group);
      if (known == coordinators_.end() || share_groups_.contains(group)) continue;
      by_coordinator[known->second].push_back(group);
    }
    OffsetsByGroup all;
    for (const auto& [address, names] : by_coordinator) ReadAt(address, names, matters, all);
    for (const std::string& group : groups) {
      if (!all.contains(group)) all.emplace(group, ReadOne(group, matters));
    }
    return all;
  }

  absl::StatusOr<bool> Commit(const std::string& group, const GroupOffsets& offsets) override {
    if (!offsets.empty() && offsets.begin()->second.of_queue) return ResetQueue(group, offsets);
    kafka::OffsetCommitRequest request{.group = group};
    for (const auto& [place, committed] : offsets) {
      if (request.topics.empty() || request.topics.back().name != place.first) {
        request.topics.push_back({.name = place.first});
      }
      request.topics.back().partitions.push_back({.partition = place.second,
                                                  .offset = static_cast<int64_t>(committed.offset),
                                                  .metadata = committed.metadata});
    }
    CAIRN_ASSIGN_OR_RETURN(const auto reply,
                           CallCoordinator<kafka::OffsetCommitResponse>(group, request));
    for (const kafka::OffsetCommitResponse::Topic& topic : reply.body.topics) {
      for (const kafka::OffsetCommitResponse::Partition& row : topic.partitions) {
        const auto error = static_cast<ErrorCode>(row.error);
        if (error == ErrorCode::kUnknownMember || error == ErrorCode::kIllegalGeneration ||
            error == ErrorCode::kRebalanceInProgress) {
          return false;
        }
        if (error != ErrorCode::kNone) return Failed(group, row.error, "commit group offsets");
      }
    }
    return true;
  }

  absl::StatusOr<SettingsByGroup> ReadSettings(const std::set<std::string>& groups) override {
    SettingsByGroup all;
    for (auto next = groups.begin(); next != groups.end();) {
      kafka::DescribeConfigsRequest request;
      for (; next != groups.end() && request.resources.size() < kGroupsPerRequest; ++next) {
        request.resources.push_back({.kind = static_cast<int8_t>(kafka::ResourceKind::kGroup),
                                     .name = *next,
                                     .names = QueueSettingNames()});
      }
      CAIRN_ASSIGN_OR_RETURN(const auto reply,
                             kafka_.CallAny<kafka::DescribeConfigsResponse>(request));
      for (const auto& result : reply.body.results) CAIRN_RETURN_IF_ERROR(AddSettings(result, all));
    }
    return all;
  }

 private:
  static absl::Status AddSettings(const kafka::DescribeConfigsResponse::Result& result,
                                  SettingsByGroup& all) {
    if (static_cast<ErrorCode>(result.error) == ErrorCode::kGroupNotPermitted)
      return absl::OkStatus();
    if (result.error != 0) return KafkaError(result.error, "describe group configs");
    QueueSettings& settings = all[std::string(result.name)];
    for (const auto& config : result.configs) {
      if (!IsQueueSetting(config.name)) continue;
      std::optional<std::string>& value = settings[std::string(config.name)];
      if (IsChosenSetting(config)) value = config.value;
    }
    return absl::OkStatus();
  }

  absl::StatusOr<GroupOffsets> ReadQueue(const std::string& group, const PartitionFilter& matters) {
    kafka::DescribeShareGroupOffsetsRequest request{.with_finished = true};
    request.groups.push_back({.group = group});
    const auto reply = CallCoordinator<kafka::DescribeShareGroupOffsetsResponse>(group, request);
    const bool may_lack_queues = !share_groups_.contains(group);
    if (absl::IsUnimplemented(reply.status()) && may_lack_queues) return GroupOffsets();
    CAIRN_RETURN_IF_ERROR(reply.status());
    if (reply->body.groups.size() != 1) {
      return SourceError(absl::StatusCode::kUnavailable, "the source sent no start offsets");
    }
    const auto& row = reply->body.groups[0];
    const auto error = static_cast<ErrorCode>(row.error);
    if (error == ErrorCode::kUnknownGroup ||
        (error == ErrorCode::kUnsupportedVersion && may_lack_queues)) {
      return GroupOffsets();
    }
    if (row.error != 0) return Failed(group, row.error, "read the start offsets of a share group");
    return StartOffsetsOf(row, matters);
  }

  absl::StatusOr<bool> ResetQueue(const std::string& group, const GroupOffsets& offsets) {
    kafka::AlterShareGroupOffsetsRequest request{.group = group};
    for (const auto& [place, start] : offsets) {
      // A share group does not expire, and a reset would repeat its finished jobs.
      if (!start.finished && start.replaces == static_cast<int64_t>(start.offset)) continue;
      if (request.topics.empty() || request.topics.back().name != place.first) {
        request.topics.push_back({.name = place.first});
      }
      request.topics.back().partitions.push_back(
          {place.second, static_cast<int64_t>(start.offset)});
      if (start.finished) request.topics.back().partitions.back().finished.emplace(*start.finished);
    }
    if (request.topics.empty()) return true;
    CAIRN_ASSIGN_OR_RETURN(const auto reply,
                           CallCoordinator<kafka::AlterShareGroupOffsetsResponse>(group, request));
    int16_t error = reply.body.error;
    for (const auto& topic : reply.body.topics) {
      for (const auto& row : topic.partitions) error = error != 0 ? error : row.error;
    }
    if (error == 0 || static_cast<ErrorCode>(error) == ErrorCode::kNonEmptyGroup) return error == 0;
    return Failed(group, error, "set the start offsets of a share group");
  }

  absl::Status ListAt(const std::string& address, std::set<std::string>& groups) {
    CAIRN_ASSIGN_OR_RETURN(const auto reply, kafka_.Call<kafka::ListGroupsResponse>(
                                                 address, kafka::ListGroupsRequest()));
    for (const auto& row : reply.body.groups) {
      if (absl::EqualsIgnoreCase(base::AbslView(row.type), "share") ||
          row.protocol_type == "share") {
        share_groups_.emplace(row.group);
      } else {
        other_groups_.emplace(row.group);
      }
      groups.emplace(row.group);
      coordinators_.try_emplace(std::string(row.group), address);
    }
    return reply.body.error == 0 ? absl::OkStatus() : KafkaError(reply.body.error, "list groups");
  }

  kafka::OffsetFetchRequest RequestFor(std::span<const std::string_view> groups) const {
    kafka::OffsetFetchRequest request{.group = groups.front(),
                                      .stable = pending_ == PendingCommits::kReject};
    for (const std::string_view group : groups) request.groups.push_back({.group = group});
    return request;
  }

  // Reads many groups with each request. Leaves out those that have to be asked for singly.
  void ReadAt(const std::string& address, std::span<const std::string_view> groups,
              const PartitionFilter& matters, OffsetsByGroup& all) {
    while (!groups.empty()) {
      const auto some = groups.first(std::min(groups.size(), kGroupsPerRequest));
      groups = groups.subspan(some.size());
      const auto reply = kafka_.Call<kafka::OffsetFetchResponse>(address, RequestFor(some));
      if (!reply.ok() || reply->version < kFetchesManyGroups) return;
      for (const kafka::OffsetFetchResponse::Group& row : reply->body.groups) {
        const bool may_be_queue =
            row.topics.empty() && !other_groups_.contains(std::string(row.group));
        if (row.error == 0 && !may_be_queue) all.emplace(row.group, OffsetsOf(row.topics, matters));
      }
    }
  }

  absl::StatusOr<GroupOffsets> ReadOne(const std::string& group, const PartitionFilter& matters) {
    if (share_groups_.contains(group)) return ReadQueue(group, matters);
    auto offsets = ReadCommitted(group, matters);
    if (!offsets.ok() || !offsets->empty() || other_groups_.contains(group)) return offsets;
    return ReadQueue(group, matters);
  }

  absl::StatusOr<GroupOffsets> ReadCommitted(const std::string& group,
                                             const PartitionFilter& matters) {
    const std::array<std::string_view, 1> names = {group};
    const auto reply = CallCoordinator<kafka::OffsetFetchResponse>(group, RequestFor(names));
    CAIRN_RETURN_IF_ERROR(reply.status());
    const bool is_listed = reply->version >= kFetchesManyGroups;
    if (is_listed && reply->body.groups.size() != 1) {
      return SourceError(absl::StatusCode::kUnavailable, "the source sent no group offsets");
    }
    const int16_t error = is_listed ? reply->body.groups[0].error : reply->body.error;
    // It was deleted since it was listed.
    if (static_cast<ErrorCode>(error) == ErrorCode::kUnknownGroup) return GroupOffsets();
    if (error != 0) return Failed(group, error, "read group offsets");
    return OffsetsOf(is_listed ? reply->body.groups[0].topics : reply->body.topics, matters);
  }

  template <typename Response, typename Request>
  absl::StatusOr<Reply<Response>> CallCoordinator(const std::string& group,
                                                  const Request& request) {
    if (!coordinators_.contains(group)) {
      CAIRN_ASSIGN_OR_RETURN(const auto found, kafka_.CallAny<kafka::FindCoordinatorResponse>(
                                                   kafka::FindCoordinatorRequest{.key = group}));
      if (found.body.error != 0) return KafkaError(found.body.error, "find the group coordinator");
      coordinators_[group] =
          env::FormatHostPort(found.body.host, static_cast<uint16_t>(found.body.port));
    }
    auto reply = kafka_.Call<Response>(coordinators_[group], request);
    if (!reply.ok()) coordinators_.erase(group);
    return reply;
  }

  absl::Status Failed(const std::string& group, int16_t error, std::string_view action) {
    coordinators_.erase(group);
    return KafkaError(error, action);
  }

  KafkaClient& kafka_;
  const PendingCommits pending_;
  std::map<std::string, std::string> coordinators_;  // their addresses, by group
  // As of the last List. The type of any other group is unknown.
  std::set<std::string> share_groups_;
  std::set<std::string> other_groups_;
};

class CairnGroupStore final : public GroupStore {
 public:
  explicit CairnGroupStore(const client::MirrorTarget& target) : target_(target) {}

  absl::Status List(std::set<std::string>& groups) override {
    CAIRN_ASSIGN_OR_RETURN(const auto names, target_.ListGroups());
    groups.insert(names.begin(), names.end());
    return absl::OkStatus();
  }

  absl::StatusOr<GroupOffsets> Read(const std::string& group) override {
    return target_.FetchOffsets(group);
  }

  absl::StatusOr<bool> Commit(const std::string& group, const GroupOffsets& offsets) override {
    absl::Status status = target_.CommitOffsets(group, offsets);
    if (status.ok() || HasReason(status, base::reason::kGroupInUse)) return status.ok();
    return status;
  }

  absl::StatusOr<SettingsByGroup> ReadSettings(const std::set<std::string>& groups) override {
    CAIRN_ASSIGN_OR_RETURN(auto listed, client::ListGroupSettings(target_.client()));
    SettingsByGroup all;
    for (const std::string& group : groups) {
      for (const auto& [name, value] : listed.items[base::EscapeName(group)]) {
        if (IsQueueSetting(name)) all[group][name] = value;
      }
    }
    return all;
  }

  absl::Status Configure(const std::string& group, const QueueSettings& changes) override {
    return target_.groups().Configure(base::EscapeName(group), changes);
  }

 private:
  const client::MirrorTarget& target_;
};

}  // namespace

GroupStore::OffsetsByGroup GroupStore::ReadAll(const std::set<std::string>& groups,
                                               const PartitionFilter& /*matters*/) {
  OffsetsByGroup all;
  for (const std::string& group : groups) all.emplace(group, Read(group));
  return all;
}

std::unique_ptr<GroupStore> SourceGroups(KafkaClient& kafka, PendingCommits pending) {
  return std::make_unique<KafkaGroupStore>(kafka, pending);
}

std::unique_ptr<GroupStore> TargetGroups(const client::MirrorTarget& target) {
  return std::make_unique<CairnGroupStore>(target);
}

}  // namespace cairn::mirror
