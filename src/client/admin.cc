#include "cairn/admin.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "api/tenant_codec.h"
#include "base/status_macros.h"
#include "cairn/v1/admin.grpc.pb.h"
#include "client/any_node_call.h"
#include "client/client_impl.h"

namespace cairn {
namespace {

// How often the leader of a partition is asked for before a replica's word is taken, and how often
// without a pause.
constexpr int kLeaderTries = 12;
constexpr int kQuickTries = 2;

using client::BackOff;
using client::Broker;
using client::IsTransient;
using Stub = v1::Admin::Stub;

template <typename Request, typename Response>
using AdminMethod = grpc::Status (Stub::*)(grpc::ClientContext*, const Request&, Response*);

// The call, which fills `response`.
template <typename Request, typename Response>
client::BrokerCall CallOf(AdminMethod<Request, Response> method, const Request& request,
                          Response& response) {
  return [method, &request, &response](const std::shared_ptr<grpc::Channel>& channel,
                                       grpc::ClientContext& context) {
    return (Stub(channel).*method)(&context, request, &response);
  };
}

template <typename Request, typename Response>
absl::StatusOr<Response> Call(const Client::Impl& client, AdminMethod<Request, Response> method,
                              const Request& request) {
  Response response;
  CAIRN_RETURN_IF_ERROR(client::CallAnyNode(client, CallOf(method, request, response)));
  return response;
}

void ToProto(const TopicSettings& from, v1::TopicSettings& to) {
  if (from.retention_bytes) to.set_retention_bytes(*from.retention_bytes);
  if (from.retention_ms) to.set_retention_ms(*from.retention_ms);
  if (from.segment_bytes) to.set_segment_bytes(*from.segment_bytes);
  if (from.segment_ms) to.set_segment_ms(*from.segment_ms);
  if (from.max_record_bytes) to.set_max_record_bytes(*from.max_record_bytes);
  if (from.max_batch_bytes) to.set_max_batch_bytes(*from.max_batch_bytes);
  if (from.local_retention_bytes) to.set_local_retention_bytes(*from.local_retention_bytes);
  if (from.local_retention_ms) to.set_local_retention_ms(*from.local_retention_ms);
  if (from.cleanup_policy) {
    to.set_cleanup_policy(static_cast<v1::CleanupPolicy>(*from.cleanup_policy));
  }
  to.mutable_kafka_configs()->insert(from.kafka_configs.begin(), from.kafka_configs.end());
  for (const std::string& name : from.use_default) to.add_use_default(name);
}

TopicInfo FromProto(const v1::Topic& from) {
  TopicInfo topic{.name = from.name(),
                  .id = from.id(),
                  .partition_count = from.partition_count(),
                  .replication_factor = from.replication_factor(),
                  .settings = {},
                  .created_ms = from.created_ms(),
                  .partitions = {},
                  .restored_from = from.restored_from()};
  const v1::TopicSettings& settings = from.settings();
  if (settings.has_retention_bytes()) topic.settings.retention_bytes = settings.retention_bytes();
  if (settings.has_retention_ms()) topic.settings.retention_ms = settings.retention_ms();
  if (settings.has_segment_bytes()) topic.settings.segment_bytes = settings.segment_bytes();
  if (settings.has_segment_ms()) topic.settings.segment_ms = settings.segment_ms();
  if (settings.has_max_record_bytes())
    topic.settings.max_record_bytes = settings.max_record_bytes();
  if (settings.has_max_batch_bytes()) topic.settings.max_batch_bytes = settings.max_batch_bytes();
  if (settings.has_local_retention_bytes()) {
    topic.settings.local_retention_bytes = settings.local_retention_bytes();
  }
  if (settings.has_local_retention_ms()) {
    topic.settings.local_retention_ms = settings.local_retention_ms();
  }
  if (settings.has_cleanup_policy()) {
    topic.settings.cleanup_policy = static_cast<CleanupPolicy>(settings.cleanup_policy());
  }
  for (const auto& config : settings.kafka_configs()) {
    topic.settings.kafka_configs[config.first] = config.second;
  }
  topic.inherited_settings.assign(from.inherited_settings().begin(),
                                  from.inherited_settings().end());
  for (const v1::Partition& partition : from.partitions()) {
    topic.partitions.push_back(
        {.partition = partition.partition(),
         .log_start = partition.log_start(),
         .high_watermark = partition.high_watermark(),
         .error = partition.error(),
         .leader = partition.leader(),
         .replicas = {partition.replicas().begin(), partition.replicas().end()}});
    if (partition.has_last_stable_offset())
      topic.partitions.back().last_stable_offset = partition.last_stable_offset();
  }
  return topic;
}

// The topic after a request with `requested`. An older server ignores the fields it does not know.
absl::StatusOr<TopicInfo> ChangedTopic(const v1::Topic& topic, const TopicSettings& requested) {
  const bool needs_support = !requested.kafka_configs.empty() || !requested.use_default.empty();
  if (!needs_support || topic.supports_kafka_configs()) return FromProto(topic);
  return absl::UnimplementedError(
      "the server is too old to set Kafka configs or reset settings; it has applied the rest of "
      "the request");
}

}  // namespace

Admin::Admin(std::shared_ptr<Client> client) : client_(std::move(client)) {}

absl::StatusOr<TopicInfo> Admin::CreateTopic(const NewTopic& topic) {
  v1::CreateTopicRequest request;
  request.set_name(topic.name);
  request.set_partition_count(topic.partition_count);
  request.set_replication_factor(topic.replication_factor);
  ToProto(topic.settings, *request.mutable_settings());
  request.mutable_first_offsets()->Add(topic.first_offsets.begin(), topic.first_offsets.end());
  if (topic.past) {
    v1::TopicPast& past = *request.mutable_past();
    past.set_id(topic.past->id);
    past.set_restored_from(topic.past->restored_from);
    past.set_foreign_producers_end(topic.past->foreign_producers_end);
    past.mutable_deleted_before()->Add(topic.past->deleted_before.begin(),
                                       topic.past->deleted_before.end());
  }
  CAIRN_ASSIGN_OR_RETURN(const auto response, Call(client_->impl(), &Stub::CreateTopic, request));
  return ChangedTopic(response.topic(), topic.settings);
}

absl::StatusOr<std::vector<TopicInfo>> Admin::ListTopics() {
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         Call(client_->impl(), &Stub::ListTopics, v1::ListTopicsRequest()));
  std::vector<TopicInfo> topics;
  topics.reserve(static_cast<size_t>(response.topics_size()));
  for (const v1::Topic& topic : response.topics()) topics.push_back(FromProto(topic));
  return topics;
}

absl::StatusOr<TopicInfo> Admin::DescribeTopic(const std::string& name) {
  v1::DescribeTopicRequest request;
  request.set_name(name);
  CAIRN_ASSIGN_OR_RETURN(const auto response, Call(client_->impl(), &Stub::DescribeTopic, request));
  client_->impl().brokers().Learn(name, response);
  return FromProto(response.topic());
}

absl::StatusOr<TopicInfo> Admin::AlterTopic(const std::string& name, const TopicSettings& change,
                                            std::optional<int32_t> replication_factor) {
  return AlterTopic(name, change, replication_factor, std::nullopt);
}

absl::StatusOr<TopicInfo> Admin::AlterTopic(const std::string& name, const TopicSettings& change,
                                            std::optional<int32_t> replication_factor,
                                            std::optional<int32_t> partition_count) {
  v1::AlterTopicRequest request;
  request.set_name(name);
  ToProto(change, *request.mutable_settings());
  if (replication_factor) request.set_replication_factor(*replication_factor);
  if (partition_count) request.set_partition_count(*partition_count);
  CAIRN_ASSIGN_OR_RETURN(const auto response, Call(client_->impl(), &Stub::AlterTopic, request));
  // An older server ignores the field.
  if (response.topic().partition_count() < partition_count.value_or(0)) {
    return absl::UnimplementedError("the server is too old to add partitions to a topic");
  }
  return ChangedTopic(response.topic(), change);
}

absl::StatusOr<TopicInfo> Admin::AddPartitions(const std::string& name, int32_t partition_count) {
  return AlterTopic(name, {}, std::nullopt, partition_count);
}

absl::Status Admin::DeleteTopic(const std::string& name) {
  v1::DeleteTopicRequest request;
  request.set_name(name);
  return Call(client_->impl(), &Stub::DeleteTopic, request).status();
}

absl::StatusOr<std::map<int32_t, uint64_t>> Admin::DeleteRecords(const RecordDeletion& deletion) {
  v1::DeleteRecordsRequest request;
  request.set_topic(deletion.topic);
  request.mutable_partitions()->Add(deletion.partitions.begin(), deletion.partitions.end());
  switch (deletion.before) {
    case RecordDeletion::Before::kOffset:
      request.set_offset(static_cast<uint64_t>(deletion.value));
      break;
    case RecordDeletion::Before::kTimestamp:
      request.set_timestamp_ms(deletion.value);
      break;
    case RecordDeletion::Before::kLast:
      request.set_last(static_cast<uint64_t>(deletion.value));
      break;
  }
  CAIRN_ASSIGN_OR_RETURN(const auto response, Call(client_->impl(), &Stub::DeleteRecords, request));
  std::map<int32_t, uint64_t> starts;
  for (const v1::PartitionStart& row : response.partitions()) {
    starts[row.partition()] = row.log_start();
  }
  return starts;
}

absl::StatusOr<client::ProducerIdentity> client::AllocateProducerId(const Client::Impl& client,
                                                                    const std::string& topic) {
  v1::AllocateProducerIdRequest request;
  request.set_topic(topic);
  CAIRN_ASSIGN_OR_RETURN(const auto response, Call(client, &Stub::AllocateProducerId, request));
  return ProducerIdentity{.id = response.producer_id(), .epoch = response.epoch()};
}

absl::StatusOr<client::LogRange> client::DescribeRange(const Client::Impl& client,
                                                       const std::string& topic, int32_t partition,
                                                       RangeUse use, Isolation isolation) {
  v1::DescribeTopicRequest request;
  request.set_name(topic);
  const auto deadline =
      std::chrono::system_clock::now() + std::chrono::milliseconds(client.options().timeout_ms);
  for (int attempt = 0;; ++attempt) {
    const Broker broker = client.brokers().Replica(topic, partition);
    const Broker best = client.brokers().KnownLeader(topic, partition).value_or(broker);
    v1::DescribeTopicResponse response;
    absl::Status error =
        CallBroker(client, best, CallOf(&Stub::DescribeTopic, request, response), deadline);
    if (error.ok()) {
      client.brokers().Learn(topic, response);
      if (partition < 0 || partition >= response.topic().partitions_size()) {
        return absl::InternalError("the broker described a topic without its partitions");
      }
      const v1::Partition& row = response.topic().partitions(partition);
      const bool stops_early = isolation == Isolation::kCommitted && row.has_last_stable_offset();
      LogRange range{row.log_start(), stops_early ? row.last_stable_offset() : row.high_watermark(),
                     best.address};
      // Brokers that say nothing of leaders are their cluster.
      const bool leads = row.leader() == response.node();
      // A leader that is known and does not answer is waited for a little, then done without.
      // Without one nobody knows the range: a log may look empty that is not.
      const bool done_without = row.leader() != 0 && attempt >= kLeaderTries;
      if (row.error().empty() && (leads || done_without)) {
        return range;
      }
      // Nobody can say more about a partition that its leader cannot serve.
      if (leads && use == RangeUse::kReadLimit) {
        return range;
      }
      error = absl::UnavailableError(
          !row.error().empty() ? row.error()
          : row.leader() == 0
              ? "the partition currently has no leader, so its end offset is unknown"
              : "the leader of the partition does not answer");
    } else if (!IsTransient(error)) {
      return error;
    }
    if (attempt < kQuickTries) continue;  // the leader was only learned now
    const auto pause = BackOff(attempt);
    if (std::chrono::system_clock::now() + pause >= deadline) return error;
    std::this_thread::sleep_for(pause);
  }
}

// ---- the cluster ----

namespace {

NodeState FromProto(v1::NodeState state) {
  switch (state) {
    case v1::NODE_STATE_DRAINING:
      return NodeState::kDraining;
    case v1::NODE_STATE_DEAD:
      return NodeState::kDead;
    default:
      return NodeState::kActive;
  }
}

PartitionMember FromProto(const v1::PartitionMember& from) {
  PartitionMember to;
  to.node = from.node();
  to.votes = from.role() == v1::MEMBER_ROLE_VOTER;
  to.reachable = from.reachable();
  to.damaged = from.damaged();
  if (from.has_lag_entries()) to.lag_entries = from.lag_entries();
  if (from.has_lag_bytes()) to.lag_bytes = from.lag_bytes();
  // Servers before 0.4 judge by the number of entries.
  constexpr uint64_t kLegacyLimit = 1024;
  to.in_sync = from.has_in_sync()
                   ? from.in_sync()
                   : to.reachable && !to.damaged && from.lag_entries() <= kLegacyLimit;
  return to;
}

PartitionStateInfo FromProto(const v1::PartitionState& from) {
  PartitionStateInfo to{.topic = from.topic(),
                        .partition = from.partition(),
                        .leader = from.leader(),
                        .replicas = {from.replicas().begin(), from.replicas().end()},
                        .members = {},
                        .under_replicated = from.under_replicated()};
  for (const v1::PartitionMember& member : from.members()) to.members.push_back(FromProto(member));
  return to;
}

}  // namespace

absl::StatusOr<ClusterInfo> Admin::DescribeCluster(const std::string& topic) {
  v1::DescribeClusterRequest request;
  request.set_topic(topic);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         Call(client_->impl(), &Stub::DescribeCluster, request));
  ClusterInfo cluster;
  cluster.id = response.cluster_id();
  cluster.controller = response.controller();
  for (const v1::PartitionMember& member : response.controller_members()) {
    cluster.controller_members.push_back(FromProto(member));
  }
  for (const v1::Node& node : response.nodes()) {
    cluster.nodes.push_back({.id = node.id(),
                             .name = node.name(),
                             .address = node.address(),
                             .rack = node.rack(),
                             .version = node.version(),
                             .state = FromProto(node.state()),
                             .reachable = node.reachable(),
                             .gossip = node.gossip()});
  }
  for (const v1::PartitionState& partition : response.partitions()) {
    cluster.partitions.push_back(FromProto(partition));
  }
  return cluster;
}

absl::StatusOr<std::vector<WaitInfo>> Admin::ExplainCluster() {
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         Call(client_->impl(), &Stub::ExplainCluster, v1::ExplainClusterRequest()));
  std::vector<WaitInfo> waits;
  for (const v1::Wait& wait : response.waits()) waits.push_back({wait.about(), wait.why()});
  return waits;
}

absl::StatusOr<int32_t> Admin::TransferLeadership(const std::string& topic, int32_t partition,
                                                  int32_t node) {
  v1::TransferLeadershipRequest request;
  request.set_topic(topic);
  request.set_partition(partition);
  request.set_node(node);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         Call(client_->impl(), &Stub::TransferLeadership, request));
  return response.leader();
}

absl::Status Admin::DrainNode(int32_t node) { return StartDrain(node).status(); }

absl::StatusOr<std::vector<std::string>> Admin::StartDrain(int32_t node) {
  v1::DrainNodeRequest request;
  request.set_node(node);
  CAIRN_ASSIGN_OR_RETURN(const auto response, Call(client_->impl(), &Stub::DrainNode, request));
  return std::vector<std::string>(response.warnings().begin(), response.warnings().end());
}

absl::Status Admin::ResumeNode(int32_t node) {
  v1::ResumeNodeRequest request;
  request.set_node(node);
  return Call(client_->impl(), &Stub::ResumeNode, request).status();
}

absl::Status Admin::RemoveNode(int32_t node) {
  v1::RemoveNodeRequest request;
  request.set_node(node);
  return Call(client_->impl(), &Stub::RemoveNode, request).status();
}

absl::Status Admin::ConfirmClock(int32_t node) {
  v1::ConfirmClockRequest request;
  request.set_node(node);
  return Call(client_->impl(), &Stub::ConfirmClock, request).status();
}

absl::StatusOr<std::vector<Admin::LossGroup>> Admin::AcceptLoss(const LossRequest& loss) {
  v1::AcceptLossRequest request;
  request.set_topic(loss.topic);
  for (const int32_t node : loss.without_nodes) request.add_without_nodes(node);
  request.set_dry_run(loss.dry_run);
  CAIRN_ASSIGN_OR_RETURN(const auto response, Call(client_->impl(), &Stub::AcceptLoss, request));
  std::vector<LossGroup> groups;
  for (const auto& group : response.groups()) {
    groups.push_back(
        {.name = group.name(),
         .source_node = group.source_node(),
         .end_offset = group.end_offset(),
         .awaited_nodes = {group.awaited_nodes().begin(), group.awaited_nodes().end()}});
  }
  return groups;
}

absl::StatusOr<ClusterSettings> Admin::AlterCluster(const ClusterSettingsChange& change) {
  v1::AlterClusterRequest request;
  if (change.grace_ms) request.set_grace_ms(*change.grace_ms);
  if (change.copy_rate_mib) request.set_copy_rate_mib(*change.copy_rate_mib);
  if (change.disk_high_percent) request.set_disk_high_percent(*change.disk_high_percent);
  if (change.balance_paused) request.set_balance_paused(*change.balance_paused);
  request.mutable_by_name()->insert(change.by_name.begin(), change.by_name.end());
  CAIRN_ASSIGN_OR_RETURN(const auto response, Call(client_->impl(), &Stub::AlterCluster, request));
  if (!change.by_name.empty() && response.by_name().empty()) {
    return absl::UnimplementedError(
        "the server is too old to change settings by name; it has applied the rest of the request");
  }
  return ClusterSettings{.grace_ms = response.grace_ms(),
                         .copy_rate_mib = response.copy_rate_mib(),
                         .disk_high_percent = response.disk_high_percent(),
                         .balance_paused = response.balance_paused(),
                         .by_name = {response.by_name().begin(), response.by_name().end()}};
}

// ---- balancing ----

namespace {

NodeLoadInfo FromProto(const v1::NodeLoad& from) {
  NodeLoadInfo load{.replicas = from.replicas(), .leaders = from.leaders(), .bytes = from.bytes()};
  if (from.has_disk_percent()) load.disk_percent = from.disk_percent();
  return load;
}

MoveInfo FromProto(const v1::ReplicaMove& move) {
  return {.topic = move.topic(),
          .partition = move.partition(),
          .from = {move.from_nodes().begin(), move.from_nodes().end()},
          .to = {move.to_nodes().begin(), move.to_nodes().end()},
          .reason = move.reason(),
          .bytes = move.bytes(),
          .bytes_left = move.bytes_left(),
          .bytes_per_second = move.bytes_per_second(),
          .leader = move.leader(),
          .from_archive = move.from_archive()};
}

}  // namespace

absl::StatusOr<BalanceInfo> Admin::DescribeBalance(bool preview) {
  v1::DescribeBalanceRequest request;
  request.set_preview(preview);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         Call(client_->impl(), &Stub::DescribeBalance, request));
  BalanceInfo info{.paused = response.paused(),
                   .waits_for = response.waits_for(),
                   .hold_left_ms = response.hold_left_ms(),
                   .truncated = response.truncated()};
  for (const v1::NodeBalance& node : response.nodes()) {
    info.nodes.push_back({.id = node.id(),
                          .name = node.name(),
                          .rack = node.rack(),
                          .not_leading = node.not_leading(),
                          .now = FromProto(node.now()),
                          .after = FromProto(node.after())});
  }
  for (const v1::ReplicaMove& move : response.moving()) info.moving.push_back(FromProto(move));
  for (const v1::ReplicaMove& move : response.planned()) info.planned.push_back(FromProto(move));
  return info;
}

absl::Status Admin::MoveReplica(const std::string& topic, int32_t partition, int32_t from,
                                int32_t to) {
  v1::MoveReplicaRequest request;
  request.set_topic(topic);
  request.set_partition(partition);
  request.set_from_node(from);
  request.set_to_node(to);
  return Call(client_->impl(), &Stub::MoveReplica, request).status();
}

absl::Status Admin::CancelMove(const std::string& topic, int32_t partition) {
  v1::CancelMoveRequest request;
  request.set_topic(topic);
  request.set_partition(partition);
  return Call(client_->impl(), &Stub::CancelMove, request).status();
}

absl::Status Admin::DemoteNode(int32_t node) {
  v1::DemoteNodeRequest request;
  request.set_node(node);
  return Call(client_->impl(), &Stub::DemoteNode, request).status();
}

// ---- gossip ----

absl::StatusOr<std::vector<MemberInfo>> Admin::ListMembers() {
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         Call(client_->impl(), &Stub::ListMembers, v1::ListMembersRequest()));
  std::vector<MemberInfo> members;
  for (const v1::Member& member : response.members()) {
    members.push_back({.name = member.name(),
                       .address = member.address(),
                       .status = member.status(),
                       .kind = member.kind(),
                       .tags = {member.tags().begin(), member.tags().end()}});
  }
  return members;
}

absl::StatusOr<AccessPolicyInfo> Admin::GetAccessPolicy() {
  const v1::GetAccessPolicyRequest request;
  CAIRN_ASSIGN_OR_RETURN(auto response, Call(client_->impl(), &Stub::GetAccessPolicy, request));
  return AccessPolicyInfo{.version = response.version(),
                          .model = std::move(*response.mutable_model()),
                          .policy = std::move(*response.mutable_policy()),
                          .set_ms = response.set_ms(),
                          .in_use = response.in_use()};
}

absl::StatusOr<AccessPolicyInfo> Admin::SetAccessPolicy(const std::string& model,
                                                        const std::string& policy,
                                                        std::optional<uint64_t> expected_version) {
  v1::SetAccessPolicyRequest request;
  request.set_model(model);
  request.set_policy(policy);
  if (expected_version) request.set_expected_version(*expected_version);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         Call(client_->impl(), &Stub::SetAccessPolicy, request));
  return AccessPolicyInfo{.version = response.version(), .in_use = response.in_use()};
}

absl::Status Admin::SetUser(const std::string& name, const std::vector<PasswordRecord>& passwords) {
  return SetUser(name, passwords, {});
}

absl::Status Admin::SetUser(const std::string& name, const std::vector<PasswordRecord>& passwords,
                            const std::vector<PasswordRecord>& with_current_salts) {
  const auto write = [](const PasswordRecord& password, v1::PasswordRecord& record) {
    record.set_mechanism(password.mechanism);
    record.set_iterations(password.iterations);
    record.set_salt(password.salt);
    record.set_stored_key(password.stored_key);
    record.set_server_key(password.server_key);
  };
  v1::SetUserRequest request;
  request.set_name(name);
  for (const PasswordRecord& one : passwords) write(one, *request.add_passwords());
  for (const PasswordRecord& one : with_current_salts)
    write(one, *request.add_with_current_salts());
  return Call(client_->impl(), &Stub::SetUser, request).status();
}

absl::StatusOr<UsersInfo> Admin::ListUsers() {
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         Call(client_->impl(), &Stub::ListUsers, v1::ListUsersRequest()));
  UsersInfo info{.in_use = response.in_use()};
  for (const auto& user : response.users()) {
    info.users.push_back({.name = user.name(),
                          .mechanisms = {user.mechanisms().begin(), user.mechanisms().end()},
                          .set_ms = user.set_ms()});
    for (const v1::PasswordRecord& one : user.salts()) {
      info.users.back().salts.push_back(
          {.mechanism = one.mechanism(), .iterations = one.iterations(), .salt = one.salt()});
    }
  }
  return info;
}

absl::Status Admin::DeleteUser(const std::string& name) {
  v1::DeleteUserRequest request;
  request.set_name(name);
  return Call(client_->impl(), &Stub::DeleteUser, request).status();
}

absl::StatusOr<AclsInfo> Admin::ListAcls() {
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         Call(client_->impl(), &Stub::ListAcls, v1::ListAclsRequest()));
  AclsInfo info{.in_use = response.in_use(),
                .super_users = {response.super_users().begin(), response.super_users().end()}};
  for (const v1::Acl& acl : response.acls()) {
    info.acls.push_back({.resource = acl.resource(),
                         .name = acl.name(),
                         .prefixed = acl.prefixed(),
                         .principal = acl.principal(),
                         .host = acl.host(),
                         .operation = acl.operation(),
                         .deny = acl.deny()});
  }
  return info;
}

absl::StatusOr<bool> Admin::ChangeAcls(const std::vector<Acl>& add,
                                       const std::vector<Acl>& remove) {
  const auto write = [](const Acl& from, v1::Acl& to) {
    to.set_resource(from.resource);
    to.set_name(from.name);
    to.set_prefixed(from.prefixed);
    to.set_principal(from.principal);
    to.set_host(from.host);
    to.set_operation(from.operation);
    to.set_deny(from.deny);
  };
  v1::ChangeAclsRequest request;
  for (const Acl& acl : add) write(acl, *request.add_add());
  for (const Acl& acl : remove) write(acl, *request.add_remove());
  CAIRN_ASSIGN_OR_RETURN(const auto response, Call(client_->impl(), &Stub::ChangeAcls, request));
  return response.in_use();
}

absl::StatusOr<std::vector<QuotaInfo>> Admin::ListQuotas() {
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         Call(client_->impl(), &Stub::ListQuotas, v1::ListQuotasRequest()));
  std::vector<QuotaInfo> quotas;
  for (const auto& quota : response.quotas()) {
    quotas.push_back({.entity = api::ReadQuotaEntity<QuotaEntity>(quota.entity()),
                      .key = quota.key(),
                      .limit = quota.limit(),
                      .used = quota.has_used() ? std::optional(quota.used()) : std::nullopt});
  }
  return quotas;
}

absl::Status Admin::SetQuota(const QuotaEntity& entity,
                             const std::map<std::string, std::optional<double>>& limits) {
  v1::SetQuotaRequest request;
  api::WriteQuotaEntity(entity, *request.mutable_entity());
  for (const auto& [key, limit] : limits) {
    if (limit) {
      (*request.mutable_limits())[key] = *limit;
    } else {
      request.add_remove(key);
    }
  }
  return Call(client_->impl(), &Stub::SetQuota, request).status();
}

absl::StatusOr<KeysInfo> Admin::ChangeKeys(KeyOperation operation, const std::string& key) {
  v1::ChangeKeysRequest request;
  switch (operation) {
    case KeyOperation::kList:
      request.set_operation(v1::KEY_OPERATION_LIST);
      break;
    case KeyOperation::kInstall:
      request.set_operation(v1::KEY_OPERATION_INSTALL);
      break;
    case KeyOperation::kUse:
      request.set_operation(v1::KEY_OPERATION_USE);
      break;
    case KeyOperation::kRemove:
      request.set_operation(v1::KEY_OPERATION_REMOVE);
      break;
  }
  request.set_key(key);
  CAIRN_ASSIGN_OR_RETURN(const auto response, Call(client_->impl(), &Stub::ChangeKeys, request));
  return KeysInfo{.members = response.members(),
                  .answers = response.answers(),
                  .errors = response.errors(),
                  .messages = {response.messages().begin(), response.messages().end()},
                  .keys = {response.keys().begin(), response.keys().end()},
                  .primary_keys = {response.primary_keys().begin(), response.primary_keys().end()}};
}

absl::Status Admin::SendEvent(const std::string& name, const std::string& payload) {
  v1::SendEventRequest request;
  request.set_name(name);
  request.set_payload(payload);
  return Call(client_->impl(), &Stub::SendEvent, request).status();
}

// ---- what a node says of itself ----

absl::StatusOr<std::string> Admin::GetMetrics(int32_t node, const std::vector<std::string>& names) {
  v1::GetMetricsRequest request;
  request.set_node(node);
  request.mutable_names()->Add(names.begin(), names.end());
  CAIRN_ASSIGN_OR_RETURN(auto response, Call(client_->impl(), &Stub::GetMetrics, request));
  return std::move(*response.mutable_prometheus_text());
}

absl::StatusOr<std::string> Admin::GetDiagnostics(int32_t node) {
  v1::GetDiagnosticsRequest request;
  request.set_node(node);
  CAIRN_ASSIGN_OR_RETURN(auto response, Call(client_->impl(), &Stub::GetDiagnostics, request));
  return std::move(*response.mutable_json());
}

// ---- the archive ----

absl::StatusOr<std::vector<ArchivedPartition>> Admin::DescribeArchive(const std::string& topic,
                                                                      bool flush) {
  v1::DescribeArchiveRequest request;
  request.set_topic(topic);
  request.set_flush(flush);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         Call(client_->impl(), &Stub::DescribeArchive, request));
  std::vector<ArchivedPartition> partitions;
  for (const v1::ArchivedPartition& row : response.partitions()) {
    partitions.push_back(
        {.topic = row.topic(),
         .partition = row.partition(),
         .leader = row.leader(),
         .log_start = row.log_start(),
         .archived_end =
             row.has_archived_end() ? std::optional<uint64_t>(row.archived_end()) : std::nullopt,
         .end = row.end(),
         .waiting_ms = row.waiting_ms(),
         .waiting_bytes = row.waiting_bytes(),
         .error = row.error(),
         .archived_start = row.has_archived_start() ? std::optional<uint64_t>(row.archived_start())
                                                    : std::nullopt,
         .archived_bytes = row.has_archived_bytes() ? std::optional<uint64_t>(row.archived_bytes())
                                                    : std::nullopt});
  }
  return partitions;
}

absl::Status Admin::RepairArchive(const std::string& topic, int32_t partition, uint64_t offset) {
  v1::RepairArchiveRequest request;
  request.set_topic(topic);
  request.set_partition(partition);
  request.set_offset(offset);
  return Call(client_->impl(), &Stub::RepairArchive, request).status();
}

}  // namespace cairn
