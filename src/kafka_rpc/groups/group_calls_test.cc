// Consumer groups as their clients see them, request by request. What a group does with its members
// is in groups/group_test.cc.
#include <string>
#include <vector>

#include "broker/birth_term.h"
#include "kafka/subscription.h"
#include "kafka_rpc/kafka_server_testing.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;
using testing::SizeIs;

class GroupCallsTest : public KafkaServerTest {
 protected:
  struct Member {
    std::string id;
    int32_t generation = -1;
  };
  // The only member of a group, with an assignment.
  Member Join(TestClient& client, const std::string& group,
              const std::string& subscription = "topics") {
    kafka::JoinGroupRequest join;
    join.group = group;
    join.session_ms = 10'000;
    join.rebalance_ms = 10'000;
    join.protocol_type = "consumer";
    join.protocols = {{.name = "range", .metadata = {subscription}}};
    const auto first = client.Call<kafka::JoinGroupResponse>(join, 9);
    EXPECT_EQ((*first)->error, Code(ErrorCode::kMemberIdRequired));
    join.member = (*first)->member;
    const auto joined = client.Call<kafka::JoinGroupResponse>(join, 9);
    EXPECT_EQ((*joined)->error, 0);
    EXPECT_EQ((*joined)->leader, join.member);
    Member member{std::string(join.member), (*joined)->generation};
    kafka::SyncGroupRequest sync;
    sync.group = group;
    sync.member = member.id;
    sync.generation = member.generation;
    sync.assignments = {{.member = member.id, .assignment = {"all"}}};
    const auto synced = client.Call<kafka::SyncGroupResponse>(sync, 5);
    EXPECT_EQ((*synced)->error, 0);
    EXPECT_EQ((*synced)->assignment.view, "all");
    return member;
  }
  int16_t Heartbeat(TestClient& client, const std::string& group, const Member& member) {
    kafka::HeartbeatRequest request;
    request.group = group;
    request.member = member.id;
    request.generation = member.generation;
    return (*client.Call<kafka::HeartbeatResponse>(request, 4))->error;
  }
  int16_t Commit(TestClient& client, const std::string& group, const Member& member, int64_t offset,
                 const std::string& topic = "orders", const std::string& metadata = "") {
    kafka::OffsetCommitRequest request;
    request.group = group;
    request.member = member.id;
    request.generation = member.generation;
    request.topics = {{.name = topic, .partitions = {{.offset = offset, .metadata = metadata}}}};
    return (*client.Call<kafka::OffsetCommitResponse>(request, 9))->topics[0].partitions[0].error;
  }
  int64_t Committed(TestClient& client, const std::string& group, const Member* member = nullptr) {
    kafka::OffsetFetchRequest request;
    request.groups = {{.group = group, .topics = {{{.name = "orders", .partitions = {0}}}}}};
    if (member != nullptr) {
      request.groups[0].member = member->id;
      request.groups[0].member_epoch = member->generation;
    }
    const auto read = client.Call<kafka::OffsetFetchResponse>(request, 9);
    EXPECT_EQ((*read)->groups[0].error, 0);
    return (*read)->groups[0].topics[0].partitions[0].offset;
  }
};

TEST_F(GroupCallsTest, ATopicThatIsCreatedAgainHasNoOffsetsAndIsSharedAnew) {
  CreateTopic("orders");
  AwaitCoordinator("billing");
  TestClient client(address_);
  const Member member = Join(client, "billing", kafka::EncodeSubscription({"orders"}));
  EXPECT_EQ(Commit(client, "billing", member, 7), 0);
  Recreate("orders");
  EXPECT_EQ(Commit(client, "billing", member, 9), Code(ErrorCode::kIllegalGeneration));
  EXPECT_EQ(Committed(client, "billing"), -1);
  EXPECT_EQ(Heartbeat(client, "billing", member), Code(ErrorCode::kRebalanceInProgress));
}

TEST_F(GroupCallsTest, EachOffsetOfACommitIsStoredOrGetsAnError) {
  CreateTopic("orders", 4);
  AwaitCoordinator("billing");
  TestClient client(address_);
  const int64_t created_ms = node_->metadata()->metadata.FindTopic("orders")->created_ms;
  const int32_t birth = broker::BirthTerm(created_ms).value();
  const Member member = Join(client, "billing", kafka::EncodeSubscription({"orders"}));

  kafka::OffsetCommitRequest commit;
  commit.group = "billing";
  commit.member = member.id;
  commit.generation = member.generation;
  commit.topics = {{.name = "orders",
                    .partitions = {{.partition = 9, .offset = 1},
                                   {.partition = 0, .offset = 1, .leader_epoch = birth + 1},
                                   {.partition = 1, .offset = 1, .leader_epoch = birth},
                                   {.partition = 2, .offset = 1, .leader_epoch = 15},
                                   {.partition = 3, .offset = 1}}}};
  const auto committed = client.Call<kafka::OffsetCommitResponse>(commit, 9);
  std::vector<int16_t> errors;
  for (const auto& row : (*committed)->topics[0].partitions) errors.push_back(row.error);
  const int16_t unknown = Code(ErrorCode::kUnknownTopicOrPartition);
  EXPECT_THAT(errors, testing::ElementsAre(unknown, 0, Code(ErrorCode::kIllegalGeneration), 0, 0));

  kafka::OffsetFetchRequest fetch;
  fetch.groups = {{.group = "billing"}};
  const auto fetched = client.Call<kafka::OffsetFetchResponse>(fetch, 9);
  std::vector<int32_t> stored;
  for (const auto& row : (*fetched)->groups[0].topics[0].partitions)
    stored.push_back(row.partition);
  EXPECT_THAT(stored, testing::ElementsAre(0, 2, 3));
}

TEST_F(GroupCallsTest, ProducersAreToldToNameTheTopicsOfTheirOffsets) {
  TestClient client(address_);
  const auto offered = client.Call<kafka::ApiVersionsResponse>(kafka::ApiVersionsRequest(), 2);
  const auto api =
      std::ranges::find((*offered)->apis, static_cast<int16_t>(kafka::ApiKey::kTxnOffsetCommit),
                        &kafka::ApiVersionsResponse::Api::key);
  ASSERT_NE(api, (*offered)->apis.end());
  EXPECT_EQ(api->max, 5);
}

TEST_F(GroupCallsTest, AGroupRemembersItsOffsetsThroughANewCoordinator) {
  CreateTopic("orders");
  AwaitCoordinator("billing");
  Member member;
  {
    TestClient client(address_);
    member = Join(client, "billing");
    EXPECT_EQ(Committed(client, "billing"), -1);
    EXPECT_EQ(Committed(client, "billing", &member), -1) << "franz-go says who asks";
    EXPECT_EQ(Commit(client, "billing", member, 42), 0);
    EXPECT_EQ(Committed(client, "billing"), 42);
  }
  StartAnew();
  TestClient client(address_);
  EXPECT_EQ(Heartbeat(client, "billing", member), 0) << "its members go on without a rebalance";
  EXPECT_EQ(Committed(client, "billing"), 42);
  EXPECT_EQ(Commit(client, "billing", member, 43), 0);
  EXPECT_EQ(Committed(client, "billing"), 43);
}

TEST_F(GroupCallsTest, StrangersAndOldGenerationsCommitNothing) {
  CreateTopic("orders");
  AwaitCoordinator("billing");
  TestClient client(address_);
  const Member member = Join(client, "billing");
  EXPECT_EQ(Commit(client, "billing", {}, 1), Code(ErrorCode::kUnknownMember));
  EXPECT_EQ(Commit(client, "billing", {member.id, member.generation - 1}, 1),
            Code(ErrorCode::kIllegalGeneration));
  EXPECT_EQ(Commit(client, "billing", {"stranger", member.generation}, 1),
            Code(ErrorCode::kUnknownMember));
  EXPECT_EQ(Commit(client, "billing", member, 1, "missing"),
            Code(ErrorCode::kUnknownTopicOrPartition));
  EXPECT_EQ(Commit(client, "billing", member, 1, "orders", std::string(4097, 'x')),
            Code(ErrorCode::kOffsetMetadataTooLarge));
  EXPECT_EQ(Committed(client, "billing"), -1);
  // More than a group may hold is refused, and nobody else notices.
  kafka::OffsetCommitRequest huge;
  huge.group = "notes";
  const std::string metadata(4096, 'x');
  huge.topics = {{.name = "orders", .partitions = {2000, {.offset = 1, .metadata = metadata}}}};
  EXPECT_EQ((*client.Call<kafka::OffsetCommitResponse>(huge, 9))->topics[0].partitions[0].error,
            Code(ErrorCode::kTooManyOffsets));
  EXPECT_EQ(Heartbeat(client, "billing", member), 0);
  // Who is in no group may use one as a notebook.
  EXPECT_EQ(Commit(client, "notes", {}, 5), 0);
  EXPECT_EQ(Committed(client, "notes"), 5);
}

TEST_F(GroupCallsTest, ATopicThatIsMadeAgainBeginsWithoutOffsets) {
  CreateTopic("orders");
  AwaitCoordinator("billing");
  TestClient client(address_);
  EXPECT_EQ(Commit(client, "billing", {}, 5), 0);
  kafka::DeleteTopicsRequest deletion;
  deletion.topic_names = {"orders"};
  EXPECT_EQ((*client.Call<kafka::DeleteTopicsResponse>(deletion, 5))->topics[0].error, 0);
  CreateTopic("orders");
  EXPECT_EQ(Committed(client, "billing"), -1);
}

TEST_F(GroupCallsTest, ToolsSeeGroupsAndDeleteThoseWithoutMembers) {
  CreateTopic("orders");
  AwaitCoordinator("billing");
  TestClient client(address_);
  const Member member = Join(client, "billing");
  EXPECT_EQ(Commit(client, "notes", {}, 5), 0);
  const auto list = [&] {
    return client.Call<kafka::ListGroupsResponse>(kafka::ListGroupsRequest(), 4);
  };
  EXPECT_THAT((*list())->groups, SizeIs(2));

  kafka::DescribeGroupsRequest describe;
  describe.groups = {"billing", "nobody"};
  const auto described = client.Call<kafka::DescribeGroupsResponse>(describe, 5);
  for (const auto& group : (*described)->groups) {
    EXPECT_EQ(group.error, 0);
    EXPECT_EQ(group.state, group.group == "billing" ? "Stable" : "Dead");
    if (group.group == "billing") {
      ASSERT_THAT(group.members, SizeIs(1));
      EXPECT_EQ(group.members[0].assignment.view, "all");
    }
  }
  kafka::DeleteGroupsRequest deletion;
  deletion.groups = {"billing"};
  EXPECT_EQ((*client.Call<kafka::DeleteGroupsResponse>(deletion, 2))->results[0].error,
            Code(ErrorCode::kNonEmptyGroup));
  deletion.groups = {"notes"};
  EXPECT_EQ((*client.Call<kafka::DeleteGroupsResponse>(deletion, 2))->results[0].error, 0);
  EXPECT_THAT((*list())->groups, SizeIs(1));
}

TEST_F(GroupCallsTest, TheLogSaysThatTheMetadataOfAMemberIsTooLarge) {
  TestClient client(address_);
  const std::string large((1 << 20) + 1, 'x');
  kafka::JoinGroupRequest join;
  join.group = "readers";
  join.session_ms = 10'000;
  join.rebalance_ms = 10'000;
  join.protocol_type = "consumer";
  join.protocols = {{.name = "range", .metadata = {large}}};
  EXPECT_EQ((*client.Call<kafka::JoinGroupResponse>(join, 9))->error,
            Code(ErrorCode::kInvalidRequest));
  EXPECT_THAT(
      observer_.refused(),
      testing::ElementsAre(testing::HasSubstr("readers: member metadata is limited to 1048576")));
}

TEST_F(GroupCallsTest, OnlyTheServersWriteWhereGroupsLive) {
  AwaitCoordinator("billing");
  TestClient client(address_);
  kafka::ProduceRequest request;
  request.acks = -1;
  request.topics = {
      {.name = broker::kGroupsTopic.name, .partitions = {{.records = kafka::Bytes{"x"}}}}};
  EXPECT_EQ((*client.Call<kafka::ProduceResponse>(request, 9))->topics[0].partitions[0].error,
            Code(ErrorCode::kInvalidTopic));
}

TEST_F(GroupCallsTest, TheTopicOfGroupsCannotBeAlteredOrDeleted) {
  AwaitCoordinator("billing");
  const auto alter = [&](const broker::TopicSettingsChange& change) {
    std::promise<absl::Status> altered;
    node_->AlterTopic("__groups", change, 1, [&](const absl::StatusOr<broker::TopicInfo>& topic) {
      altered.set_value(topic.status());
    });
    return altered.get_future().get();
  };
  EXPECT_TRUE(absl::IsInvalidArgument(alter({.cleanup_policy = broker::kCleanupCompact})));
  EXPECT_TRUE(absl::IsInvalidArgument(alter({.retention_ms = 1})));
  EXPECT_TRUE(alter({.retention_ms = -1}).ok()) << "this changes nothing";
  TestClient client(address_);
  kafka::DeleteTopicsRequest request;
  request.topic_names = {"__groups"};
  const auto deleted = client.Call<kafka::DeleteTopicsResponse>(request, 5);
  EXPECT_EQ((*deleted)->topics.at(0).error, Code(ErrorCode::kInvalidTopic));
  EXPECT_THAT(std::string((*deleted)->topics.at(0).error_text.value_or("")),
              testing::HasSubstr("is internal"));
}

TEST_F(GroupCallsTest, SettingsThatAnEarlierReleaseAcceptedAreRestored) {
  CreateTopic("orders");
  AwaitCoordinator("billing");
  cluster::AlterTopic command;
  command.name = "__groups";
  command.settings = {.retention_ms = 1000, .cleanup_policy = broker::kCleanupCompact};
  std::promise<bool> altered;
  node_->commands().Run(std::move(command),
                        [&](const absl::StatusOr<cluster::CommandResult>& result) {
                          altered.set_value(result.ok());
                        });
  ASSERT_TRUE(altered.get_future().get());
  TestClient client(address_);
  Await([&] { return Commit(client, "billing", {}, 42) == 0; });
  Await([&] { return node_->DescribeTopic("__groups")->settings.retention_ms == -1; });
  EXPECT_EQ(Committed(client, "billing"), 42);
}

TEST_F(GroupCallsTest, TheOffsetsTopicOfApacheKafkaIsNotCreatedAutomatically) {
  TestClient client(address_);
  kafka::MetadataRequest request;
  request.topics = {{{.name = "__consumer_offsets"}}};
  request.auto_create = true;
  EXPECT_EQ((*client.Call<kafka::MetadataResponse>(request, 8))->topics.at(0).error,
            Code(ErrorCode::kInvalidTopic))
      << "a producer must not wait for it";
}

}  // namespace
}  // namespace cairn::kafka_rpc
