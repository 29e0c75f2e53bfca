#include "mirror/group_store.h"

#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "env/host_port.h"
#include "kafka/error_code.h"
#include "mirror/errors.h"

namespace cairn::mirror {
namespace {

using kafka::ErrorCode;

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
    for (const kafka::MetadataResponse::Node& node : metadata.body.nodes) {
      brokers.push_back(env::FormatHostPort(node.host, static_cast<uint16_t>(node.port)));
      status.Update(ListAt(brokers.back(), groups));
    }
    kafka_.SetBrokers(std::move(brokers));
    std::erase_if(coordinators_, [&](const auto& known) { return !groups.contains(known.first); });
    return status;
  }

  absl::StatusOr<GroupOffsets> Read(const std::string& group) override {
    const kafka::OffsetFetchRequest request{.group = group,
                                            .stable = pending_ == PendingCommits::kReject};
    CAIRN_ASSIGN_OR_RETURN(const auto reply,
                           CallCoordinator<kafka::OffsetFetchResponse>(group, request));
    GroupOffsets offsets;
    // Share groups are listed, but have no committed offsets.
    if (static_cast<ErrorCode>(reply.body.error) == ErrorCode::kUnknownGroup) return offsets;
    if (reply.body.error != 0) return Failed(group, reply.body.error, "read group offsets");
    for (const kafka::OffsetFetchResponse::Topic& topic : reply.body.topics) {
      for (const kafka::OffsetFetchResponse::Partition& row : topic.partitions) {
        if (row.error != 0) return Failed(group, row.error, "read group offsets");
        if (row.offset < 0) continue;
        offsets[{std::string(topic.name), row.partition}] = {
            static_cast<uint64_t>(row.offset), std::string(row.metadata.value_or(""))};
      }
    }
    return offsets;
  }

  absl::StatusOr<bool> Commit(const std::string& group, const GroupOffsets& offsets) override {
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

 private:
  absl::Status ListAt(const std::string& address, std::set<std::string>& groups) {
    CAIRN_ASSIGN_OR_RETURN(const auto reply, kafka_.Call<kafka::ListGroupsResponse>(
                                                 address, kafka::ListGroupsRequest()));
    for (const auto& row : reply.body.groups) groups.emplace(row.group);
    return reply.body.error == 0 ? absl::OkStatus() : KafkaError(reply.body.error, "list groups");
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

 private:
  const client::MirrorTarget& target_;
};

}  // namespace

std::unique_ptr<GroupStore> SourceGroups(KafkaClient& kafka, PendingCommits pending) {
  return std::make_unique<KafkaGroupStore>(kafka, pending);
}

std::unique_ptr<GroupStore> TargetGroups(const client::MirrorTarget& target) {
  return std::make_unique<CairnGroupStore>(target);
}

}  // namespace cairn::mirror
