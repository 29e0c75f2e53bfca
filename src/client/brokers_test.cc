#include "client/brokers.h"

#include <gtest/gtest.h>

#include <future>
#include <set>
#include <thread>

#include "base/error_info.h"
#include "cairn/v1/admin.pb.h"

namespace cairn::client {
namespace {

class BrokersTest : public testing::Test {
 protected:
  BrokersTest() { brokers_->Stop(); }  // nothing is asked in the background

  // Three nodes of which `leader` leads and all hold partition 0.
  void Learn(int leader) {
    v1::DescribeTopicResponse response;
    for (int id = 1; id <= 3; ++id) {
      v1::Node& node = *response.add_nodes();
      node.set_id(id);
      node.set_address(std::string(1, static_cast<char>('a' + id - 1)) + ":1");
    }
    v1::Partition& row = *response.mutable_topic()->add_partitions();
    row.set_leader(leader);
    for (int id = 1; id <= 3; ++id) row.add_replicas(id);
    brokers_->Learn("t", response);
  }
  static absl::Status NotLeader(const std::string& leader) {
    std::map<std::string, std::string> metadata;
    if (!leader.empty()) metadata["leader_addr"] = leader;
    return base::MakeError(absl::StatusCode::kUnavailable, "no", base::reason::kNotLeader,
                           metadata);
  }

  // The lookups of `slow` end only when the test sets slow_answer_.
  std::shared_ptr<Brokers> MakeBrokers(const std::string& slow) {
    return std::make_shared<Brokers>(
        std::vector<std::string>{"a:1", "b:1"},
        [](const std::string&, ChannelKind) { return nullptr; }, Credentials::Load({}).value(),
        [slow, answer = slow_result_](const std::string& host) -> env::Resolver::Addresses {
          if (host == slow) return answer.get();
          return std::vector<std::string>{"127.0.0.1"};
        });
  }

  std::promise<env::Resolver::Addresses> slow_answer_;
  const std::shared_future<env::Resolver::Addresses> slow_result_ = slow_answer_.get_future();
  std::shared_ptr<Brokers> brokers_ = MakeBrokers("");
};

TEST_F(BrokersTest, NeverChoosesADiscoveredAddressThatMustNotBeCalled) {
  brokers_ = std::make_shared<Brokers>(
      std::vector<std::string>{"127.0.0.1:1"},
      [](const std::string&, ChannelKind) { return nullptr; }, Credentials::Load({}).value(),
      env::ResolveHost, std::bind_front(MayCall, ClientOptions{.user = "ann", .password = "p"}));
  brokers_->Stop();

  Learn(2);
  brokers_->LearnNode("d:1");
  brokers_->Failed("127.0.0.1:1", "t", 0, NotLeader("e:1"));

  EXPECT_EQ(brokers_->Leader("t", 0).address, "127.0.0.1:1");
  EXPECT_EQ(brokers_->Replica("t", 0).address, "127.0.0.1:1");
  EXPECT_EQ(brokers_->Addresses(), std::vector<std::string>{"127.0.0.1:1"});
}

TEST_F(BrokersTest, ConnectionsGetMoreTimeOnceAllSeedsHaveTimedOut) {
  bool is_patient = false;
  Brokers brokers(
      {"127.0.0.1:1", "127.0.0.1:2"},
      [&](const std::string&, ChannelKind kind) {
        is_patient = kind.is_patient;
        return nullptr;
      },
      Credentials::Load({}).value());
  const absl::Status slow = absl::UnavailableError("connection attempt timed out");
  brokers.Failed(brokers.Any().address, "", -1, slow);
  const Broker second = brokers.Any();
  EXPECT_FALSE(is_patient);
  brokers.Failed(second.address, "", -1, slow);
  EXPECT_TRUE(is_patient);
}

TEST_F(BrokersTest, ASeedWithASlowNameIsTheLastChoice) {
  brokers_ = MakeBrokers("a");
  EXPECT_EQ(brokers_->Any().address, "b:1");
  brokers_->Failed("b:1", "t", -1, absl::UnavailableError("gone"));
  EXPECT_EQ(brokers_->Any().address, "b:1");
  EXPECT_EQ(brokers_->count(), 1u);
  slow_answer_.set_value(absl::UnavailableError("no such host"));
}

TEST_F(BrokersTest, ALeaderWithASlowNameIsUsedOnceItsNameIsFound) {
  brokers_ = MakeBrokers("c");
  Learn(3);
  EXPECT_EQ(brokers_->Leader("t", 0).address, "a:1");
  for (int i = 0; i < 3; ++i) EXPECT_NE(brokers_->Replica("t", 0).address, "c:1");

  slow_answer_.set_value(std::vector<std::string>{"127.0.0.1"});
  while (brokers_->Leader("t", 0).address != "c:1") std::this_thread::yield();
  EXPECT_EQ(brokers_->count(), 3u);
}

TEST_F(BrokersTest, StaysWithTheFirstUntilItFails) {
  EXPECT_EQ(brokers_->Any().address, "a:1");
  brokers_->Failed("a:1", "t", -1, absl::InvalidArgumentError("of the request, not of the node"));
  EXPECT_EQ(brokers_->Any().address, "a:1");
  brokers_->Failed("a:1", "t", -1, absl::UnavailableError("gone"));
  EXPECT_EQ(brokers_->Any().address, "b:1");
  brokers_->Failed("b:1", "t", -1, absl::UnavailableError("gone"));
  EXPECT_EQ(brokers_->Any().address, "a:1") << "both failed: the one that failed first";
  brokers_->Worked("b:1");
  brokers_->Failed("a:1", "t", -1, absl::UnavailableError("gone"));
  EXPECT_EQ(brokers_->Any().address, "b:1");
}

TEST_F(BrokersTest, LearnsWhoLeadsAndWhoHolds) {
  EXPECT_FALSE(brokers_->KnownLeader("t", 0).has_value());
  Learn(3);
  EXPECT_EQ(brokers_->count(), 3u);
  EXPECT_EQ(brokers_->Leader("t", 0).address, "c:1");
  std::set<std::string> used;
  for (int i = 0; i < 3; ++i) used.insert(brokers_->Replica("t", 0).address);
  EXPECT_EQ(used.size(), 3u) << "replicas are read in turn";
}

TEST_F(BrokersTest, PassesOverALeaderThatIsAway) {
  Learn(3);
  brokers_->Failed("c:1", "t", 0, absl::UnavailableError("gone"));
  EXPECT_FALSE(brokers_->KnownLeader("t", 0).has_value());
  EXPECT_EQ(brokers_->Leader("t", 0).address, "a:1");
  Learn(3);
  EXPECT_FALSE(brokers_->KnownLeader("t", 0).has_value()) << "who says so may not know yet";
  for (int i = 0; i < 6; ++i) EXPECT_NE(brokers_->Replica("t", 0).address, "c:1");
}

TEST_F(BrokersTest, GoesWhereNotLeaderPoints) {
  Learn(3);
  brokers_->Failed("c:1", "t", 0, NotLeader("b:1"));
  EXPECT_EQ(brokers_->Leader("t", 0).address, "b:1");
  brokers_->Failed("b:1", "t", 0, NotLeader(""));
  EXPECT_FALSE(brokers_->KnownLeader("t", 0).has_value());
  // It was not leader yet; now it is.
  brokers_->Failed("a:1", "t", 0, NotLeader("b:1"));
  EXPECT_EQ(brokers_->Leader("t", 0).address, "b:1");
}

// The process died of it now and then: the answer's thread let go of the last channel.
TEST(BrokersEndTest, WhoStopsWhileItAsksLetsGoOfTheChannelsLast) {
  for (int i = 0; i < 200; ++i) {
    const auto credentials = Credentials::Load({}).value();
    Brokers brokers({"127.0.0.1:1"}, MakeChannelFactory({}, credentials).value(), credentials);
    brokers.RefreshIfOlder("t", Brokers::Clock::duration::zero());
    brokers.Stop();
  }
}

}  // namespace
}  // namespace cairn::client
