// The metrics of consumer groups.
#include "monitoring/group_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "monitoring/group_client_testing.h"
#include "monitoring/scrape_testing.h"
#include "server/cluster_testing.h"
#include "server/server_testing.h"
#include "telemetry/prometheus_parser.h"

namespace cairn::server {
namespace {

std::string OfGroup(const std::string& name, const std::string& group) {
  return base::StrCat(name, "{group=\"", group, "\"}");
}
std::string OfGroup(const std::string& name, const std::string& group, const std::string& topic,
                    int partition) {
  return base::StrCat(name, "{group=\"", group, "\",topic=\"", topic, "\",partition=\"", partition,
                      "\"}");
}
constexpr char kCommitted[] = "cairn_group_committed_offset";
constexpr char kLag[] = "cairn_group_lag_records";

class GroupMetricsTest : public ServerFixture {
 protected:
  void SetUp() override {
    ServerFixture::SetUp();
    ASSERT_TRUE(CreateTopic("orders", 2).ok());
    for (int i = 0; i < 5; ++i) ASSERT_TRUE(ProduceValue("x", "orders").ok());
    client_ = std::make_unique<monitoring::GroupClient>(server_->address());
    ASSERT_TRUE(Await([&] { return !client_->Coordinator("billing").empty(); }));
  }
  ServerConfig Config() override {
    ServerConfig config = ServerFixture::Config();
    config.group_initial_delay_ms = 0;
    return config;
  }

  void Commit(const std::string& group, int64_t offset, int32_t partition = 0) {
    ASSERT_TRUE(Await([&] { return client_->Commit(group, "orders", partition, offset) == 0; }));
  }
  monitoring::Scrape Now() { return monitoring::ScrapeOf(server_->address()); }

  std::unique_ptr<monitoring::GroupClient> client_;
};

TEST_F(GroupMetricsTest, TellHowFarAGroupIsBehindAndWhoIsInIt) {
  Commit("billing", 2);
  monitoring::Scrape scrape = Now();
  EXPECT_EQ(scrape[OfGroup(kCommitted, "billing", "orders", 0)], 2);
  EXPECT_EQ(scrape[OfGroup(kLag, "billing", "orders", 0)], 3);
  EXPECT_FALSE(scrape.Has(OfGroup(kCommitted, "billing", "orders", 1))) << "nothing is committed";
  EXPECT_TRUE(scrape.Has(OfGroup("cairn_group_members", "billing")));
  EXPECT_EQ(scrape[OfGroup("cairn_group_members", "billing")], 0);
  EXPECT_EQ(scrape[OfGroup("cairn_group_state", "billing")], 0);
  EXPECT_EQ(scrape["cairn_groups{state=\"Empty\"}"], 1);
  EXPECT_TRUE(scrape.Has("cairn_groups{state=\"Stable\"}"));

  client_->Join("billing", monitoring::AssignmentOf("orders", {0, 1}));
  ASSERT_TRUE(ProduceValue("x", "orders").ok());
  scrape = Now();
  EXPECT_EQ(scrape[OfGroup("cairn_group_members", "billing")], 1);
  EXPECT_EQ(scrape[OfGroup("cairn_group_state", "billing")], 3);
  EXPECT_EQ(scrape[OfGroup(kLag, "billing", "orders", 0)], 4);
  EXPECT_TRUE(scrape.Has(OfGroup(kLag, "billing", "orders", 1))) << "assigned, without a commit";
  EXPECT_EQ(scrape["cairn_groups{state=\"Empty\"}"], 0);
  EXPECT_EQ(scrape["cairn_groups{state=\"Stable\"}"], 1);
}

TEST_F(GroupMetricsTest, SayNothingOfWhatIsNotKnown) {
  Commit("ahead", 9);
  Commit("gone", 2);
  EXPECT_EQ(Now()[OfGroup(kCommitted, "ahead", "orders", 0)], 9);
  EXPECT_EQ(Now()[OfGroup(kLag, "ahead", "orders", 0)], 0) << "the log ends at 5";
  grpc::ClientContext context;
  SetDeadline(context);
  cairn::v1::DeleteTopicRequest request;
  request.set_name("orders");
  cairn::v1::DeleteTopicResponse response;
  ASSERT_TRUE(admin_->DeleteTopic(&context, request, &response).ok());
  ASSERT_TRUE(CreateTopic("orders", 2).ok());
  const monitoring::Scrape scrape = Now();
  EXPECT_TRUE(scrape.Has(OfGroup("cairn_group_members", "gone")));
  EXPECT_FALSE(scrape.Has(OfGroup(kCommitted, "gone", "orders", 0))) << "of the topic before";
}

TEST_F(GroupMetricsTest, NamesAreWhateverClientsWantAndTheTextStaysWhole) {
  const std::vector<std::string> names = {"a\"b\\c\nd{e} 7", std::string("\0\x1b[2J", 5), "b\xff",
                                          "b\xfe",           std::string(30'000, 'x'),    "Zürich"};
  for (const std::string& name : names) Commit(name, 1);
  const auto parsed = telemetry::ParsedMetrics::Parse(Now().text());
  ASSERT_TRUE(parsed.ok()) << parsed.status();
  std::vector<std::string> shown;
  for (const auto& sample : parsed->of("cairn_group_members")) {
    shown.emplace_back(sample.label("group"));
  }
  EXPECT_THAT(shown, testing::UnorderedElementsAre(
                         names[0], names[1], testing::MatchesRegex("b\\?~[0-9a-f]+"),
                         testing::MatchesRegex("b\\?~[0-9a-f]+"), testing::SizeIs(255), names[5]));
  EXPECT_NE(monitoring::GroupLabel("b\xff"), monitoring::GroupLabel("b\xfe"));
}

class BoundedGroupMetricsTest : public GroupMetricsTest {
 protected:
  ServerConfig Config() override {
    ServerConfig config = GroupMetricsTest::Config();
    config.metrics_max_partitions = 3;
    return config;
  }
};

TEST_F(BoundedGroupMetricsTest, ShowWholeGroupsAndCountTheOthers) {
  for (const char* group : {"a", "b", "c", "d"}) Commit(group, 1);
  Commit("b", 1, 1);
  Commit("c", 1, 1);
  const monitoring::Scrape scrape = Now();
  EXPECT_TRUE(scrape.Has(OfGroup(kLag, "a", "orders", 0)));
  EXPECT_TRUE(scrape.Has(OfGroup(kLag, "b", "orders", 0)));
  EXPECT_TRUE(scrape.Has(OfGroup(kCommitted, "b", "orders", 1)));
  for (const char* group : {"c", "d"}) {
    EXPECT_FALSE(scrape.Has(OfGroup("cairn_group_members", group))) << group;
  }
  EXPECT_GE(scrape["cairn_metrics_groups_left_out_total"], 2);
  EXPECT_EQ(scrape["cairn_groups{state=\"Empty\"}"], 4) << "what is summed is of all";
}

class ClusterGroupMetricsTest : public ClusterFixture {
 protected:
  // The nodes that show the series.
  std::vector<int> Showing(const std::string& series) {
    std::vector<int> nodes;
    for (int node = 0; node < kNodes; ++node) {
      if (servers_[static_cast<size_t>(node)] == nullptr) continue;
      if (monitoring::ScrapeOf(Address(node)).Has(series)) nodes.push_back(node);
    }
    return nodes;
  }
  int IndexOf(const std::string& address) const {
    return static_cast<int>(std::find(addresses_.begin(), addresses_.end(), address) -
                            addresses_.begin());
  }
  // Commits at the group's coordinator, and returns that node's index.
  int Commit(const std::string& group, const std::string& topic, int64_t offset) {
    int coordinator = -1;
    EXPECT_TRUE(Await([&] {
      const std::string address = monitoring::GroupClient(Address(0)).Coordinator(group);
      coordinator = IndexOf(address);
      return coordinator < kNodes &&
             monitoring::GroupClient(address).Commit(group, topic, 0, offset) == 0;
    }));
    return coordinator;
  }
};

TEST_F(ClusterGroupMetricsTest, ComeFromTheNodeThatCoordinatesTheGroup) {
  CreateTopic("orders");
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(ProduceAt(0, "orders").ok());
  const std::string lag = OfGroup(kLag, "billing", "orders", 0);
  const int coordinator = Commit("billing", "orders", 1);
  EXPECT_TRUE(Await([&] { return Showing(lag) == std::vector<int>{coordinator}; }));
  EXPECT_TRUE(Await([&] { return monitoring::ScrapeOf(Address(coordinator))[lag] == 2; }));
  // The next coordinator shows the same, without a request from a client of the group.
  StopNode(coordinator);
  EXPECT_TRUE(Await([&] {
    const std::vector<int> nodes = Showing(lag);
    return nodes.size() == 1 && monitoring::ScrapeOf(Address(nodes[0]))[lag] == 2;
  }));
  StartNode(coordinator);
}

TEST_F(ClusterGroupMetricsTest, HaveTheLagWhereTheNodeHasNoReplica) {
  const auto created =
      admin_->CreateTopic({.name = "single", .partition_count = 1, .replication_factor = 1});
  ASSERT_TRUE(created.ok()) << created.status();
  const int holder = LeaderOf("single");
  ASSERT_TRUE(ProduceAt(holder, "single").ok());
  // One of these names is coordinated elsewhere.
  std::string group;
  int coordinator = holder;
  for (int i = 0; coordinator == holder && i < 100; ++i) {
    group = base::StrCat("group-", i);
    coordinator = Commit(group, "single", 0);
  }
  ASSERT_NE(coordinator, holder);
  const std::string lag = OfGroup(kLag, group, "single", 0);
  EXPECT_TRUE(Await([&] { return monitoring::ScrapeOf(Address(coordinator))[lag] == 1; }));
  StopNode(holder);
  EXPECT_TRUE(Await([&] {
    const monitoring::Scrape scrape = monitoring::ScrapeOf(Address(coordinator));
    return scrape.Has(OfGroup(kCommitted, group, "single", 0)) && !scrape.Has(lag);
  })) << "without a leader, the lag is unknown";
  StartNode(holder);
}

}  // namespace
}  // namespace cairn::server
