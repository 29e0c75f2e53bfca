// GET /groups.json: the answer of any node about a consumer group, and the rights that it needs.
#include "console/groups_endpoint.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "env/raw_client_testing.h"
#include "monitoring/group_client_testing.h"
#include "monitoring/group_report.h"
#include "server/cluster_testing.h"
#include "server/secure_testing.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

std::string BodyOf(const std::string& answer) { return answer.substr(answer.find("\r\n\r\n") + 4); }

class GroupsEndpointTest : public ClusterFixture {
 protected:
  void Adjust(ServerConfig& config) override { config.group_initial_delay_ms = 0; }

  static std::string Ask(const std::string& address, const std::string& query) {
    env::RawClient client(address);
    client.Send("GET /groups.json" + query +
                " HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n");
    return client.ReceiveAll();
  }
  std::string CoordinatorOf(const std::string& group) {
    std::string address;
    EXPECT_TRUE(Await([&] {
      address = monitoring::GroupClient(Address(0)).Coordinator(group);
      return !address.empty() &&
             monitoring::GroupClient(address).Commit(group, "orders", 1, 0) == 0;
    }));
    return address;
  }
};

TEST_F(GroupsEndpointTest, EveryNodeKnowsWhoIsInAGroupAndWhatIsLeft) {
  EXPECT_THAT(Ask(Address(0), "?group=billing"), StartsWith("HTTP/1.1 404 ")) << "no groups yet";
  CreateTopic("orders", 3);
  const std::string group = "billing & \"more\" \xc3\xa4";
  const std::string query = "?group=billing%20%26+%22more%22%20%C3%A4";
  const std::string coordinator = CoordinatorOf(group);
  monitoring::GroupClient client(coordinator);
  ASSERT_TRUE(Await([&] { return client.Commit(group, "orders", 1, 0) == 0; }));
  const std::string member = client.Join(group, monitoring::AssignmentOf("orders", {1, 2}));
  const nlohmann::json expected = {{"group", group},
                                   {"state", "Stable"},
                                   {"protocol", "range"},
                                   {"generation", 1},
                                   {"members",
                                    {{{"id", member},
                                      {"instance", nullptr},
                                      {"client_id", "test"},
                                      {"host", "/127.0.0.1"},
                                      {"reads", {{{"topic", "orders"}, {"partitions", {1, 2}}}}}}}},
                                   {"partitions",
                                    {{{"topic", "orders"},
                                      {"partition", 1},
                                      {"committed", 0},
                                      {"end", 0},
                                      {"lag", 0},
                                      {"member", member}},
                                     {{"topic", "orders"},
                                      {"partition", 2},
                                      {"committed", nullptr},
                                      {"end", 0},
                                      {"lag", 0},
                                      {"member", member}}}},
                                   {"left_out", 0}};
  for (int node = 0; node < kNodes; ++node) {
    std::string answer;
    // The coordinator learns the ends of partitions from their leaders.
    EXPECT_TRUE(Await([&] {
      answer = Ask(Address(node), query);
      return nlohmann::json::parse(BodyOf(answer), nullptr, false) == expected;
    })) << answer;
    EXPECT_THAT(answer, HasSubstr("Content-Type: application/json")) << node;
    // Another node coordinates the group, and may still be starting to.
    EXPECT_TRUE(Await([&] {
      return Ask(Address(node), "?group=nobody").starts_with("HTTP/1.1 404 ");
    })) << node;
  }
  // The metrics never show members, whatever names are asked for.
  env::RawClient metrics(coordinator);
  metrics.Send("GET /metrics?names=" + monitoring::InquiryAboutGroup(group)->names.at(0) +
               " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_EQ(BodyOf(metrics.ReceiveAll()), "");
}

TEST_F(GroupsEndpointTest, RefusesWrongQuestions) {
  for (const char* query : {"", "?group=", "?groups=a", "?group=%zz"}) {
    EXPECT_THAT(Ask(Address(0), query), StartsWith("HTTP/1.1 400 ")) << query;
  }
}

TEST(GroupInquiryTest, CarriesAnyName) {
  for (const std::string& group : {std::string("a"), std::string("\0\xff\"", 3),
                                   std::string(61, 'b'), std::string(3904, '\xfe')}) {
    const auto inquiry = monitoring::InquiryAboutGroup(group);
    ASSERT_TRUE(inquiry.ok()) << inquiry.status();
    EXPECT_TRUE(CheckInquiry(*inquiry).ok()) << CheckInquiry(*inquiry);
    EXPECT_EQ(inquiry->what, cluster::Inquiry::What::kDiagnostics) << "clients name metrics";
    EXPECT_EQ(monitoring::GroupOfInquiry(inquiry->names).value_or("?"), group);
  }
  EXPECT_FALSE(monitoring::InquiryAboutGroup(std::string(3905, 'x')).ok());
  for (const char* malformed : {"group:", "group:6", "group:6G", "cairn_ready"}) {
    EXPECT_FALSE(monitoring::GroupOfInquiry(std::vector<std::string>{malformed}).ok()) << malformed;
  }
}

TEST(GroupInquiryTest, TellsTheAnswerFromWhatAnOlderNodeSays) {
  EXPECT_TRUE(monitoring::IsGroupReport(R"({"group":"a","state":"Stable"})"));
  EXPECT_FALSE(monitoring::IsGroupReport(R"({"time":"2027-01-01T00:00:00Z","config":{}})"));
  EXPECT_FALSE(monitoring::IsGroupReport(""));
}

class SecureGroupsEndpointTest : public SecureFixture {};

TEST_F(SecureGroupsEndpointTest, IsForWhoMayDescribeTheGroup) {
  WritePolicy("p, reader, group:readers, consume, allow\np, ops, group:readers, describe, allow\n");
  server_->Reload(Config());
  const auto status = [&](const std::string& who, const std::string& group) {
    const std::string answer = GetOver(Issue(ClientRequest(who)), "/groups.json?group=" + group);
    return answer.substr(0, answer.find("\r\n"));
  };
  EXPECT_TRUE(Await([&] { return status("reader", "readers") == "HTTP/1.1 404 Not Found"; }))
      << "there is no such group, and it may know that";
  EXPECT_EQ(status("ops", "readers"), "HTTP/1.1 404 Not Found");
  EXPECT_EQ(status("reader", "others"), "HTTP/1.1 403 Forbidden");
  EXPECT_EQ(status("mallory", "readers"), "HTTP/1.1 403 Forbidden");
}

}  // namespace
}  // namespace cairn::server
