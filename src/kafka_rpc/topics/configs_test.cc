// Settings as Kafka's tools read and change them, request by request.
#include <algorithm>
#include <string>

#include "kafka_rpc/kafka_server_testing.h"
#include "log/records.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ConfigOperation;
using kafka::ErrorCode;
using kafka::ResourceKind;
using testing::HasSubstr;

class ConfigsTest : public KafkaServerTest {
 protected:
  // "value/source" of one setting; "" when it is not told.
  std::string Config(TestClient& client, ResourceKind kind, std::string_view resource,
                     std::string_view name) {
    kafka::DescribeConfigsRequest request;
    request.resources.push_back({.kind = static_cast<int8_t>(kind), .name = resource});
    const auto answer = client.Call<kafka::DescribeConfigsResponse>(request, 4);
    const auto& result = (*answer)->results.at(0);
    if (result.error != 0) return "error " + std::to_string(result.error);
    const auto found =
        std::ranges::find(result.configs, name, &kafka::DescribeConfigsResponse::Config::name);
    if (found == result.configs.end()) return "";
    return std::string(found->value.value_or("null")) + "/" + std::to_string(found->source);
  }

  // The error, and why.
  std::pair<ErrorCode, std::string> Alter(TestClient& client, std::string_view topic,
                                          std::string_view name, ConfigOperation operation,
                                          std::optional<std::string_view> value) {
    kafka::IncrementalAlterConfigsRequest request;
    request.resources.push_back({.kind = static_cast<int8_t>(ResourceKind::kTopic),
                                 .name = topic,
                                 .configs = {{name, static_cast<int8_t>(operation), value}}});
    const auto answer = client.Call<kafka::IncrementalAlterConfigsResponse>(request, 1);
    const kafka::AlteredResource& result = (*answer)->results.at(0);
    return {static_cast<ErrorCode>(result.error), std::string(result.error_text.value_or(""))};
  }
};

TEST_F(ConfigsTest, TopicsTellTheirSettingsAndTakeOthers) {
  CreateTopic("orders");
  TestClient client(address_);
  EXPECT_EQ(Config(client, ResourceKind::kTopic, "orders", "retention.ms"), "-1/5");
  EXPECT_EQ(Config(client, ResourceKind::kTopic, "orders", "cleanup.policy"), "delete/5");
  EXPECT_EQ(Config(client, ResourceKind::kTopic, "missing", "retention.ms"), "error 3");

  EXPECT_EQ(Alter(client, "orders", "retention.ms", ConfigOperation::kSet, "-1").first,
            ErrorCode::kNone);
  EXPECT_EQ(Config(client, ResourceKind::kTopic, "orders", "retention.ms"), "-1/1")
      << "set, though equal to the default";
  EXPECT_EQ(Alter(client, "orders", "cleanup.policy", ConfigOperation::kAppend, "compact").first,
            ErrorCode::kNone);
  EXPECT_EQ(Config(client, ResourceKind::kTopic, "orders", "cleanup.policy"), "delete,compact/1");
  EXPECT_EQ(Alter(client, "orders", "retention.ms", ConfigOperation::kDelete, std::nullopt).first,
            ErrorCode::kNone);
  EXPECT_EQ(Config(client, ResourceKind::kTopic, "orders", "retention.ms"), "-1/5");

  const auto [code, why] = Alter(client, "orders", "retention.ms", ConfigOperation::kSet, "a week");
  EXPECT_EQ(code, ErrorCode::kInvalidConfig);
  EXPECT_THAT(why, HasSubstr("whole number"));
  EXPECT_THAT(observer_.refused(), testing::Contains(HasSubstr("orders: retention.ms")));
}

TEST_F(ConfigsTest, OldClientsReplaceAllSettingsAtOnce) {
  CreateTopic("orders", 1, {.retention_ms = 5000});
  TestClient client(address_);
  kafka::AlterConfigsRequest request;
  request.resources.push_back({.kind = static_cast<int8_t>(ResourceKind::kTopic),
                               .name = "orders",
                               .configs = {{"segment.ms", "7000"}}});
  EXPECT_EQ((*client.Call<kafka::AlterConfigsResponse>(request, 1))->results[0].error, 0);
  EXPECT_EQ(Config(client, ResourceKind::kTopic, "orders", "segment.ms"), "7000/1");
  EXPECT_EQ(Config(client, ResourceKind::kTopic, "orders", "retention.ms"), "-1/5");
}

TEST_F(ConfigsTest, ANodeTellsWhatItWasStartedWith) {
  TestClient client(address_);
  const std::string self = std::to_string(node_->id().value());
  EXPECT_EQ(Config(client, ResourceKind::kNode, self, "num.partitions"), "1/4");
  EXPECT_EQ(Config(client, ResourceKind::kNode, self, "min.insync.replicas"), "2/4");
  EXPECT_EQ(Config(client, ResourceKind::kNode, "", "num.partitions"), "") << "set for all nodes";
  EXPECT_EQ(Config(client, ResourceKind::kNode, "77", "num.partitions"), "error 42");
  EXPECT_EQ(Config(client, ResourceKind::kGroup, "readers", "x"), "");
}

TEST_F(ConfigsTest, CompactedTopicsTakeNoRecordWithoutAKey) {
  TestClient client(address_);
  kafka::CreateTopicsRequest request;
  request.topics.push_back({.name = "changelog", .configs = {{"cleanup.policy", "compact"}}});
  EXPECT_EQ((*client.Call<kafka::CreateTopicsResponse>(request, 7))->topics[0].error, 0);
  log::BatchBuilder builder;
  builder.Add(std::nullopt, "value", env::SystemClock().WallMs());
  std::promise<absl::Status> stored;
  node_->FindPartition("changelog", PartitionId(0))
      .value()
      ->Produce(builder.Take(), std::nullopt,
                [&](const absl::StatusOr<broker::ProduceResult>& result) {
                  stored.set_value(result.status());
                });
  const absl::Status refused = stored.get_future().get();
  EXPECT_EQ(CodeOf(refused), ErrorCode::kInvalidRecord) << refused;

  // Programs create their topics at each start, and take "exists" for fine, whatever they ask for.
  request.topics[0].configs = {{"cleanup.policy", "nonsense"}};
  request.topics[0].partition_count = 0;
  EXPECT_EQ((*client.Call<kafka::CreateTopicsResponse>(request, 7))->topics[0].error,
            Code(ErrorCode::kTopicExists));
}

TEST_F(ConfigsTest, RulesOfKafkaAreRefusedInWords) {
  TestClient client(address_);
  const auto described = client.Call<kafka::DescribeAclsResponse>(kafka::DescribeAclsRequest(), 3);
  EXPECT_EQ((*described)->error, Code(ErrorCode::kSecurityDisabled));
  EXPECT_THAT(std::string((*described)->error_text.value_or("")), HasSubstr("cairn acl"));
  kafka::CreateAclsRequest request;
  request.creations.resize(2);
  EXPECT_EQ((*client.Call<kafka::CreateAclsResponse>(request, 3))->results.size(), 2u);
}

TEST_F(ConfigsTest, AGroupHasSettingsBeforeItExistsAndIsListedWithThem) {
  TestClient client(address_);
  constexpr std::string_view kSession = "consumer.session.timeout.ms";
  constexpr auto kGroup = static_cast<int8_t>(ResourceKind::kGroup);
  const auto set = [&](std::string_view value, bool validate_only) {
    const kafka::IncrementalAlterConfigsRequest request{
        {{kGroup, "billing", {{kSession, 0, value}}}}, validate_only};
    return (*client.Call<kafka::IncrementalAlterConfigsResponse>(request, 1))->results.at(0).error;
  };
  EXPECT_EQ(set("5", false), Code(ErrorCode::kInvalidConfig));
  EXPECT_EQ(set("50000", true), 0);
  EXPECT_EQ(Config(client, ResourceKind::kGroup, "billing", kSession), "45000/5");
  EXPECT_EQ(set("50000", false), 0);
  EXPECT_EQ(Config(client, ResourceKind::kGroup, "billing", kSession), "50000/8");
  const auto listed = client.Call<kafka::ListConfigResourcesResponse>(
      kafka::ListConfigResourcesRequest{{kGroup}}, 1);
  ASSERT_EQ((*listed)->resources.size(), 1U);
  EXPECT_EQ((*listed)->resources[0].name, "billing");

  const kafka::AlterConfigsRequest reset{.resources = {{.kind = kGroup, .name = "billing"}}};
  EXPECT_EQ((*client.Call<kafka::AlterConfigsResponse>(reset, 2))->results.at(0).error, 0);
  EXPECT_EQ(Config(client, ResourceKind::kGroup, "billing", kSession), "45000/5");
}

TEST_F(ConfigsTest, EverySettingIsDocumented) {
  TestClient client(address_);
  kafka::DescribeConfigsRequest request{.with_documentation = true};
  request.resources = {{.kind = static_cast<int8_t>(ResourceKind::kTopic), .name = "default"},
                       {.kind = static_cast<int8_t>(ResourceKind::kNode), .name = "1"},
                       {.kind = static_cast<int8_t>(ResourceKind::kGroup), .name = "billing"}};
  const auto described = client.Call<kafka::DescribeConfigsResponse>(request, 4);
  for (const auto& result : (*described)->results) {
    EXPECT_FALSE(result.configs.empty()) << result.name;
    for (const auto& config : result.configs) {
      EXPECT_NE(config.documentation.value_or(""), "") << config.name;
    }
  }
}

}  // namespace
}  // namespace cairn::kafka_rpc
