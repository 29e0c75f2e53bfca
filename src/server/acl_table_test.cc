// Every operation of every protocol under ACL rules, as access_table.txt says, and the answers in
// which Kafka shows or hides more than a decision.
#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <vector>

#include "base/strings.h"
#include "server/acl_rules_testing.h"

namespace cairn::server {
namespace {

constexpr std::array kGrantedOperations = {"all",           "write",           "read",
                                           "create",        "delete",          "alter",
                                           "describe",      "cluster-action",  "describe-configs",
                                           "alter-configs", "idempotent-write"};

bool Includes(const std::string& granted, const std::string& needed) {
  const std::set<std::string> describing = {"read", "write", "delete", "alter"};
  return granted == "all" || granted == needed ||
         (needed == "describe" && describing.contains(granted)) ||
         (needed == "describe-configs" && granted == "alter-configs");
}

// One operation: on the topic, the group and the transactional id "orders", or on the cluster.
struct Grant {
  std::string operation;
  bool on_cluster = false;

  std::string user() const { return (on_cluster ? "cluster-" : "may-") + operation; }
  bool Allows(const AccessRow& row, const std::string& object) const {
    constexpr std::string_view kCluster = "cluster:";
    return row.acls.empty() || std::ranges::any_of(row.acls, [&](const std::string& acl) {
             if (acl.starts_with(kCluster)) {
               return on_cluster && Includes(operation, acl.substr(kCluster.size()));
             }
             return !on_cluster && Includes(operation, acl) &&
                    (row.field.empty() || object == "orders");
           });
  }
};

class AclAccessTableTest : public AclRulesFixture {
 protected:
  ServerConfig Config() override {
    ServerConfig config = AclRulesFixture::Config();
    config.no_kafka_auto_create = true;  // an existing topic would be followed forever
    return config;
  }

  void Give(const Grant& grant) {
    const std::string start = base::StrCat("allow ", grant.user(), " ", grant.operation);
    if (grant.on_cluster) return AddRules({start + " cluster"});
    AddRules(
        {start + " topic orders", start + " group orders", start + " transactional-id orders"});
  }

  void ExpectTheTable(const Grant& grant) {
    const auto caller = Open(grant.user());
    for (const auto& [operation, rows] : ClientOperations()) {
      for (const std::string object : {"orders", "secrets"}) {
        const bool may = std::ranges::all_of(
            rows, [&](const AccessRow& row) { return grant.Allows(row, object); });
        EXPECT_EQ(caller->Ask(rows.front(), object),
                  may ? Verdict::kPassed : Verdict::kNotPermitted)
            << grant.user() << " " << operation << " " << object;
        if (may && operation == "cairn.v1.Admin.CreateTopic") {
          ASSERT_EQ(DeleteAs(*super_user_, object), absl::OkStatus());
        }
      }
    }
  }
};

TEST_F(AclAccessTableTest, EachOperationAllowsWhatTheTableSaysAndNothingElse) {
  for (const bool on_cluster : {false, true}) {
    for (const char* const operation : kGrantedOperations) {
      const Grant grant{.operation = operation, .on_cluster = on_cluster};
      Give(grant);
      ExpectTheTable(grant);
    }
  }
}

TEST_F(AclAccessTableTest, EveryProtocolWritesTheSameLinesInTheAuditLog) {
  Give({.operation = "all"});
  AddRules({"allow may-all all cluster"});
  const auto stranger = Open("stranger");
  const auto friendly = Open("may-all");
  // Skips the lines of the setup, which end with this one.
  stranger->Ask(ClientOperations().at("cairn.v1.Admin.DrainNode").front(), "");
  size_t seen = 0;
  ASSERT_TRUE(Await([&] {
    return std::ranges::any_of(NextAuditLines(seen, 1),
                               [](const std::string& line) { return line.contains("DrainNode"); });
  }));
  auto operations = SharedOperations();
  operations.push_back({"cairn.v1.Admin.ListAcls", "kafka.DescribeAcls"});
  operations.push_back({"cairn.v1.Admin.ChangeAcls", "kafka.CreateAcls"});
  ExpectEqualAuditLines(operations, *friendly, *stranger, seen);
}

using AclAnswersTest = AclRulesFixture;

TEST_F(AclAnswersTest, AllOnTheClusterDeletesEveryTopicThatNoDenialProtects) {
  AddTopic("orders");
  AddTopic("ledger");
  AddRules(
      {"allow ops all cluster", "deny ops delete topic ledger", "allow viewer describe topic *"});
  const auto ops = v1::Admin::NewStub(ChannelOf("ops"));
  const auto viewer = v1::Admin::NewStub(ChannelOf("viewer"));
  EXPECT_TRUE(absl::IsPermissionDenied(DeleteAs(*viewer, "orders")));
  EXPECT_TRUE(absl::IsPermissionDenied(DeleteAs(*ops, "ledger")));
  EXPECT_EQ(DeleteAs(*ops, "orders"), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(DeleteAs(*viewer, "orders")));
}

TEST_F(AclAnswersTest, ADenialOfDescribeConfigsHidesTheSettingsInEveryProtocol) {
  AddTopic("orders");
  AddRules({"allow backup read topic orders", "allow shop read topic orders",
            "deny shop describe-configs topic orders"});
  const auto shown = DescribeAs(*v1::Admin::NewStub(ChannelOf("backup")), "orders").value();
  EXPECT_TRUE(shown.topic().settings().has_retention_ms());
  EXPECT_FALSE(shown.topic().settings_hidden());
  const auto shop = v1::Admin::NewStub(ChannelOf("shop"));
  const auto described = DescribeAs(*shop, "orders").value();
  const auto listed = CallAdmin(*shop, &AdminStub::ListTopics, v1::ListTopicsRequest()).value();
  for (const v1::Topic& topic : {described.topic(), listed.topics().at(0)}) {
    EXPECT_EQ(topic.settings().ByteSizeLong(), 0u);
    EXPECT_TRUE(topic.settings_hidden());
  }
  EXPECT_EQ(Open("shop")->Ask(ClientOperations().at("kafka.DescribeConfigs").front(), "orders"),
            Verdict::kNotPermitted);
}

TEST_F(AclAnswersTest, ADeniedAutomaticCreationIsReportedAsDenied) {
  AddRules({"allow shop write topic orders"});
  kafka::MetadataRequest request;
  request.topics.emplace().push_back({.name = "orders"});
  request.auto_create = true;
  const auto response = Open("shop")->CallKafka<kafka::MetadataResponse>(request, 4);
  EXPECT_EQ(response.at("topics").at(0).at("error"), 29);
}

TEST_F(AclAnswersTest, DescribeOnTheClusterListsEveryGroupButDescribesNone) {
  AddTopic("orders");
  AddRules({"allow monitor describe cluster", "allow shop read group billing"});
  const auto admin = Open("admin");
  ASSERT_TRUE(Await([&] {
    admin->Ask(ClientOperations().at("kafka.FindCoordinator").front(), "billing");
    const auto stored = admin->CallKafka<kafka::OffsetCommitResponse>(
        monitoring::CommitOf("billing", "orders", 0, 0), 2);
    return stored.at("topics").at(0).at("partitions").at(0).at("error") == 0;
  }));
  const auto monitor = Open("monitor");
  EXPECT_TRUE(Await([&] {
    return monitor->CallKafka<kafka::ListGroupsResponse>(kafka::ListGroupsRequest(), 0)
               .at("groups")
               .size() == 1;
  }));
  const kafka::DescribeGroupsRequest describe{.groups = {"billing"}, .with_operations = true};
  EXPECT_EQ(
      monitor->CallKafka<kafka::DescribeGroupsResponse>(describe, 3).at("groups").at(0).at("error"),
      30);
  constexpr int kReadAndDescribe = (1 << 3) | (1 << 8);
  EXPECT_EQ(Open("shop")
                ->CallKafka<kafka::DescribeGroupsResponse>(describe, 3)
                .at("groups")
                .at(0)
                .at("operations"),
            kReadAndDescribe);
}

}  // namespace
}  // namespace cairn::server
