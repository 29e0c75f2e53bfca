// Groups whose coordinator assigns, as their clients see them. What a group does with its members
// is in groups/consumer_group_test.cc.
#include <string>
#include <vector>

#include "kafka/subscription.h"
#include "kafka_rpc/kafka_server_testing.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ConsumerGroupHeartbeatRequest;
using kafka::ConsumerGroupHeartbeatResponse;
using kafka::ErrorCode;
using testing::SizeIs;

class ConsumerGroupCallsTest : public KafkaServerTest {
 protected:
  static ConsumerGroupHeartbeatRequest Joining() {
    ConsumerGroupHeartbeatRequest request;
    request.group = "billing";
    request.member = "a";
    request.rebalance_ms = 60'000;
    request.topic_names = {{"orders"}};
    request.owned.emplace();
    return request;
  }
  // An eager consumer of the classic protocol.
  struct ClassicMember {
    std::string id;
    int32_t generation = -1;
    bool leads = false;
    size_t partitions = 0;
  };
  static void Rejoin(TestClient& client, ClassicMember& member) {
    const std::string subscription = kafka::EncodeSubscription({"orders"});
    kafka::JoinGroupRequest join;
    join.group = "billing";
    join.member = member.id;
    join.session_ms = join.rebalance_ms = 60'000;
    join.protocol_type = "consumer";
    join.protocols = {{.name = "range", .metadata = {subscription}}};
    const auto joined = client.Call<kafka::JoinGroupResponse>(join, 3);
    ASSERT_EQ((*joined)->error, 0);
    member.id = std::string((*joined)->member);
    member.generation = (*joined)->generation;
    member.leads = (*joined)->leader == member.id;
    const std::string all = kafka::EncodeAssignment({{"orders", {0, 1}}});
    kafka::SyncGroupRequest sync;
    sync.group = "billing";
    sync.member = member.id;
    sync.generation = member.generation;
    if (member.leads) sync.assignments = {{.member = member.id, .assignment = {all}}};
    const auto synced = client.Call<kafka::SyncGroupResponse>(sync, 5);
    ASSERT_EQ((*synced)->error, 0);
    const auto topics = kafka::DecodeAssignment((*synced)->assignment.view);
    ASSERT_TRUE(topics.ok());
    member.partitions = topics->empty() ? 0 : topics->front().partitions.size();
  }
  static int16_t Heartbeat(TestClient& client, const ClassicMember& member) {
    kafka::HeartbeatRequest request;
    request.group = "billing";
    request.member = member.id;
    request.generation = member.generation;
    return (*client.Call<kafka::HeartbeatResponse>(request, 4))->error;
  }
  static std::string TypeOfGroup(TestClient& client) {
    const auto listed = client.Call<kafka::ListGroupsResponse>(kafka::ListGroupsRequest(), 5);
    return (*listed)->groups.empty() ? "" : std::string((*listed)->groups[0].type);
  }
  int16_t Commit(TestClient& client, std::string_view member, int32_t epoch, int64_t offset) {
    kafka::OffsetCommitRequest request;
    request.group = "billing";
    request.member = member;
    request.generation = epoch;
    request.topics = {{.name = "orders", .partitions = {{.offset = offset}}}};
    return (*client.Call<kafka::OffsetCommitResponse>(request, 9))->topics[0].partitions[0].error;
  }
};

TEST_F(ConsumerGroupCallsTest, ARegularExpressionMayHaveNamedGroups) {
  CreateTopic("orders");
  AwaitCoordinator("billing");
  TestClient client(address_);
  ConsumerGroupHeartbeatRequest request = Joining();
  request.topic_names.reset();
  request.topic_regex = "(?<kind>ord)(?P<rest>.*)";

  const auto joined = client.Call<ConsumerGroupHeartbeatResponse>(request, 1);
  ASSERT_EQ((*joined)->error, 0);
  EXPECT_THAT((*joined)->assignment.value().topics, SizeIs(1));
}

TEST_F(ConsumerGroupCallsTest, AMemberIsGivenItsPartitionsAndCommits) {
  CreateTopic("orders");
  TestClient client(address_);
  AwaitCoordinator("billing");
  const auto joined = client.Call<ConsumerGroupHeartbeatResponse>(Joining(), 1);
  ASSERT_EQ((*joined)->error, 0);
  ASSERT_TRUE((*joined)->assignment.has_value());
  ASSERT_THAT((*joined)->assignment->topics, SizeIs(1));
  const int32_t epoch = (*joined)->member_epoch;
  EXPECT_GT(epoch, 0);
  EXPECT_EQ(Commit(client, "a", epoch, 42), 0);
  EXPECT_EQ(Commit(client, "a", epoch + 1, 43), Code(ErrorCode::kStaleMemberEpoch));

  kafka::OffsetFetchRequest fetch;
  fetch.groups = {{.group = "billing",
                   .member = "a",
                   .member_epoch = epoch,
                   .topics = {{{.name = "orders", .partitions = {0}}}}}};
  const auto fetched = client.Call<kafka::OffsetFetchResponse>(fetch, 9);
  EXPECT_EQ((*fetched)->groups[0].topics[0].partitions[0].offset, 42);
  fetch.groups[0].member_epoch = epoch + 1;
  EXPECT_EQ((*client.Call<kafka::OffsetFetchResponse>(fetch, 9))->groups[0].error,
            Code(ErrorCode::kStaleMemberEpoch));

  // A classic member whose metadata is no subscription cannot take part.
  kafka::JoinGroupRequest classic;
  classic.group = "billing";
  classic.session_ms = 10'000;
  classic.protocol_type = "consumer";
  classic.protocols = {{.name = "range", .metadata = {"topics"}}};
  EXPECT_EQ((*client.Call<kafka::JoinGroupResponse>(classic, 9))->error,
            Code(ErrorCode::kInconsistentProtocol));
}

TEST_F(ConsumerGroupCallsTest, AGroupChangesItsProtocolAndBackOneMemberAtATime) {
  CreateTopic("orders", 2);
  AwaitCoordinator("billing");
  ClassicMember classic;
  ConsumerGroupHeartbeatRequest beat = Joining();
  {
    TestClient client(address_);
    Rejoin(client, classic);
    EXPECT_EQ(classic.partitions, 2u);
    const auto joined = client.Call<ConsumerGroupHeartbeatResponse>(beat, 1);
    ASSERT_EQ((*joined)->error, 0);
    EXPECT_THAT((*joined)->assignment->topics, SizeIs(0)) << "the classic member still reads both";
    beat.member_epoch = (*joined)->member_epoch;
    EXPECT_EQ(TypeOfGroup(client), "consumer");
    EXPECT_EQ(Heartbeat(client, classic), Code(ErrorCode::kRebalanceInProgress));
    EXPECT_EQ(Commit(client, classic.id, classic.generation, 7), 0);
    Rejoin(client, classic);
    EXPECT_EQ(classic.partitions, 1u);
    EXPECT_FALSE(classic.leads);
    const auto assigned = client.Call<ConsumerGroupHeartbeatResponse>(beat, 1);
    ASSERT_TRUE((*assigned)->assignment.has_value());
    ASSERT_THAT((*assigned)->assignment->topics, SizeIs(1));
    EXPECT_THAT((*assigned)->assignment->topics[0].partitions, SizeIs(1));
  }
  StartAnew();
  {
    TestClient client(address_);
    EXPECT_EQ(Heartbeat(client, classic), 0) << "the next coordinator knows both kinds of members";
    beat.member_epoch = groups::kLeaves;
    ASSERT_EQ((*client.Call<ConsumerGroupHeartbeatResponse>(beat, 1))->error, 0);
    for (int round = 0; round < 2; ++round) {
      EXPECT_EQ(Heartbeat(client, classic), Code(ErrorCode::kRebalanceInProgress));
      Rejoin(client, classic);
      EXPECT_EQ(classic.partitions, 2u);
    }
    EXPECT_TRUE(classic.leads);
  }
  StartAnew();
  TestClient client(address_);
  EXPECT_EQ(Heartbeat(client, classic), 0);
  EXPECT_EQ(TypeOfGroup(client), "classic");
}

TEST_F(ConsumerGroupCallsTest, ToolsSeeMembersAndWhatTheyRead) {
  CreateTopic("orders");
  TestClient client(address_);
  AwaitCoordinator("billing");
  ConsumerGroupHeartbeatRequest joining = Joining();
  joining.topic_names->clear();
  joining.topic_regex = "ord.*";
  ASSERT_EQ((*client.Call<ConsumerGroupHeartbeatResponse>(joining, 1))->error, 0);

  kafka::ConsumerGroupDescribeRequest describe;
  describe.groups = {"billing", "nobody"};
  const auto described = client.Call<kafka::ConsumerGroupDescribeResponse>(describe, 1);
  ASSERT_THAT((*described)->groups, SizeIs(2));
  for (const auto& group : (*described)->groups) {
    if (group.group == "nobody") {
      EXPECT_EQ(group.error, Code(ErrorCode::kUnknownGroup));
      continue;
    }
    EXPECT_EQ(group.state, "Stable");
    ASSERT_THAT(group.members, SizeIs(1));
    EXPECT_EQ(group.members[0].topic_regex, "ord.*");
    ASSERT_THAT(group.members[0].assignment.topics, SizeIs(1));
    EXPECT_EQ(group.members[0].assignment.topics[0].name, "orders");
  }
  kafka::ListGroupsRequest list;
  list.types = {"consumer"};
  const auto listed = client.Call<kafka::ListGroupsResponse>(list, 5);
  ASSERT_THAT((*listed)->groups, SizeIs(1));
  EXPECT_EQ((*listed)->groups[0].type, "consumer");
  list.types = {"classic"};
  EXPECT_THAT((*client.Call<kafka::ListGroupsResponse>(list, 5))->groups, SizeIs(0));
}

TEST_F(ConsumerGroupCallsTest, WhatMakesNoSenseIsRefusedInWords) {
  AwaitCoordinator("billing");
  TestClient client(address_);
  const auto refused = [&](auto change, ErrorCode error) {
    ConsumerGroupHeartbeatRequest request = Joining();
    change(request);
    const auto answer = client.Call<ConsumerGroupHeartbeatResponse>(request, 1);
    EXPECT_EQ((*answer)->error, Code(error));
    EXPECT_FALSE((*answer)->error_text.value_or("").empty());
  };
  refused([](auto& request) { request.member = ""; }, ErrorCode::kInvalidRequest);
  refused([](auto& request) { request.rebalance_ms = -1; }, ErrorCode::kInvalidRequest);
  refused([](auto& request) { request.topic_names.reset(); }, ErrorCode::kInvalidRequest);
  refused([](auto& request) { request.owned = {{{.partitions = {1}}}}; },
          ErrorCode::kInvalidRequest);
  refused([](auto& request) { request.member_epoch = groups::kComesBack; },
          ErrorCode::kInvalidRequest);
  refused([](auto& request) { request.assignor = "mine"; }, ErrorCode::kUnsupportedAssignor);
  refused([](auto& request) { request.topic_regex = "(["; }, ErrorCode::kInvalidRegex);
}

TEST_F(ConsumerGroupCallsTest, AnEarlierEpochCommitsForAPartitionThatTheMemberStillHas) {
  CreateTopic("orders");
  CreateTopic("refunds");
  AwaitCoordinator("billing");
  int32_t read_in = 0;
  {
    TestClient client(address_);
    ConsumerGroupHeartbeatRequest first = Joining();
    read_in = (*client.Call<ConsumerGroupHeartbeatResponse>(first, 1))->member_epoch;
    ConsumerGroupHeartbeatRequest second = Joining();
    second.member = "b";
    second.topic_names = {{"refunds"}};
    ASSERT_EQ((*client.Call<ConsumerGroupHeartbeatResponse>(second, 1))->error, 0);
    first.member_epoch = read_in;
    ASSERT_GT((*client.Call<ConsumerGroupHeartbeatResponse>(first, 1))->member_epoch, read_in);
    EXPECT_EQ(Commit(client, "a", read_in, 1), 0);
    EXPECT_EQ(Commit(client, "b", read_in, 1), Code(ErrorCode::kStaleMemberEpoch));
  }
  StartAnew();
  TestClient client(address_);
  EXPECT_EQ(Commit(client, "a", read_in, 2), 0) << "the next coordinator knows since when";
}

TEST_F(ConsumerGroupCallsTest, MembersAreToldTheHeartbeatIntervalOfTheirGroup) {
  CreateTopic("orders");
  AwaitCoordinator("billing");
  TestClient client(address_);
  kafka::IncrementalAlterConfigsRequest alter;
  alter.resources.push_back({.kind = static_cast<int8_t>(kafka::ResourceKind::kGroup),
                             .name = "billing",
                             .configs = {{"consumer.heartbeat.interval.ms", 0, "7000"}}});
  ASSERT_EQ((*client.Call<kafka::IncrementalAlterConfigsResponse>(alter, 1))->results[0].error, 0);
  EXPECT_EQ((*client.Call<ConsumerGroupHeartbeatResponse>(Joining(), 1))->heartbeat_ms, 7000);
}

TEST_F(ConsumerGroupCallsTest, ToolsSeeAMembersRackAndTheGroupAfterItHasLeft) {
  CreateTopic("orders");
  AwaitCoordinator("billing");
  TestClient client(address_);
  ConsumerGroupHeartbeatRequest beat = Joining();
  beat.rack_id = "east";
  ASSERT_EQ((*client.Call<ConsumerGroupHeartbeatResponse>(beat, 1))->error, 0);
  const kafka::ConsumerGroupDescribeRequest describe{.groups = {"billing"}};
  const auto joined = client.Call<kafka::ConsumerGroupDescribeResponse>(describe, 1);
  EXPECT_EQ((*joined)->groups.at(0).members.at(0).rack_id, "east");
  beat.member_epoch = groups::kLeaves;
  ASSERT_EQ((*client.Call<ConsumerGroupHeartbeatResponse>(beat, 1))->error, 0);
  const auto left = client.Call<kafka::ConsumerGroupDescribeResponse>(describe, 1);
  EXPECT_EQ((*left)->groups.at(0).state, "Empty");
}

}  // namespace
}  // namespace cairn::kafka_rpc
