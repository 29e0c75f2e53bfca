// Requests that another node has passed on, and the answers of several nodes put together.
#include "kafka_rpc/gateway/passed_calls.h"

#include <future>

#include "kafka/field_codec.h"
#include "kafka_rpc/gateway/merge_answers.h"
#include "kafka_rpc/kafka_server_testing.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;

template <typename Request>
std::string FrameOf(const Request& request, int16_t version) {
  env::SliceBuffer body;
  kafka::Encode(request, version, body);
  const kafka::RequestHeader header{
      .key = static_cast<int16_t>(Request::kApi), .version = version, .correlation = 7};
  std::string frame;
  for (const env::Slice& slice : kafka::FrameRequest(header, std::move(body))) {
    frame += slice.view();
  }
  return frame;
}

class PassedCallsTest : public KafkaServerTest {
 protected:
  absl::StatusOr<std::string> Pass(const Guards& guards, std::string_view subject,
                                   std::string_view frame) {
    TopicIds topic_ids(*node_);
    env::WorkerPool workers("test-jobs", 1, 16);
    const Services services{.node = *node_,
                            .groups = *groups_,
                            .transactions = *transactions_,
                            .topic_ids = topic_ids,
                            .clock = env::SystemClock(),
                            .workers = workers,
                            .observer = observer_,
                            .guards = guards};
    env::EventLoop loop("test-passed");
    std::promise<absl::StatusOr<std::string>> answered;
    AnswerPassed(
        services, loop,
        kafka::EncodeFields(
            PassedRequest{.subject = subject, .address = "10.0.0.9:4711", .frame = {frame}}),
        [&](absl::StatusOr<std::string> answer) { answered.set_value(std::move(answer)); });
    auto answer = answered.get_future().get();
    workers.Stop();
    return answer;
  }
};

kafka::ListOffsetsRequest EndOf(std::string_view topic) {
  kafka::ListOffsetsRequest request;
  request.topics.push_back({.name = topic});
  request.topics.back().partitions.push_back({.partition = 0, .timestamp = -1});
  return request;
}

TEST_F(PassedCallsTest, AreAnsweredAsTheUserThatTheOtherNodeNames) {
  CreateTopic("orders");
  security::Access access;
  ASSERT_TRUE(
      access
          .Load("[request_definition]\nr = sub, obj, act\n[policy_definition]\np = sub, obj, act\n"
                "[policy_effect]\ne = some(where (p.eft == allow))\n"
                "[matchers]\nm = r.sub == p.sub && r.obj == p.obj && r.act == p.act\n",
                "model.conf", "p, ann, orders, consume\n", "policy.csv")
          .ok());
  constexpr int16_t kVersion = 7;
  const std::string frame = FrameOf(EndOf("orders"), kVersion);
  const kafka::RequestHeader header{.version = kVersion};
  for (const auto& [subject, error] :
       {std::pair{"ann", ErrorCode::kNone}, std::pair{"bob", ErrorCode::kTopicNotPermitted},
        std::pair{"", ErrorCode::kTopicNotPermitted}}) {
    const auto answer = Pass({.access = &access}, subject, frame);
    ASSERT_TRUE(answer.ok()) << answer.status();
    kafka::ListOffsetsResponse response;
    ASSERT_TRUE(DecodeAnswer(header, *answer, response).ok());
    EXPECT_EQ(response.topics[0].partitions[0].error, Code(error)) << subject;
  }
}

TEST_F(PassedCallsTest, RefuseWhatNoGatewayPassesOn) {
  EXPECT_TRUE(absl::IsInvalidArgument(Pass({}, "", FrameOf(kafka::MetadataRequest(), 9)).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Pass({}, "", "").status()));
  const std::string frame = FrameOf(EndOf("orders"), 7);
  EXPECT_TRUE(absl::IsInvalidArgument(Pass({}, "", frame.substr(0, frame.size() - 5)).status()));
}

kafka::ListOffsetsResponse::Partition At(int32_t partition, int64_t offset) {
  return {.partition = partition, .offset = offset};
}
kafka::ListOffsetsResponse::Partition NotLed(int32_t partition) {
  return {.partition = partition, .error = Code(ErrorCode::kNotLeader)};
}

TEST(MergeAnswersTest, TakesEachPartitionFromItsLeader) {
  kafka::ListOffsetsResponse first;
  first.topics.push_back({.name = "orders", .partitions = {At(0, 10), NotLed(1), NotLed(2)}});
  kafka::ListOffsetsResponse second;
  second.topics.push_back({.name = "orders", .partitions = {NotLed(0), At(1, 11), NotLed(2)}});
  Merge(first, second);
  const auto& merged = first.topics[0].partitions;
  EXPECT_EQ(merged[0].offset, 10);
  EXPECT_EQ(merged[1].offset, 11);
  EXPECT_EQ(merged[2].error, Code(ErrorCode::kNotLeader)) << "the client asks again";
}

TEST(MergeAnswersTest, FindsGroupsInAnyOrder) {
  kafka::DescribeGroupsResponse first;
  first.groups = {{.error = Code(ErrorCode::kNotCoordinator), .group = "a"},
                  {.error = 0, .group = "b", .state = "Stable"}};
  kafka::DescribeGroupsResponse second;
  second.groups = {{.error = Code(ErrorCode::kNotCoordinator), .group = "b"},
                   {.error = 0, .group = "a", .state = "Empty"}};
  Merge(first, second);
  EXPECT_EQ(first.groups[0].state, "Empty");
  EXPECT_EQ(first.groups[1].state, "Stable");
}

}  // namespace
}  // namespace cairn::kafka_rpc
