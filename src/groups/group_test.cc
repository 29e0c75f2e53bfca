#include "groups/group.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "env/sim/sim_random.h"
#include "kafka/subscription.h"

namespace cairn::groups {
namespace {

using testing::IsEmpty;
using testing::SizeIs;

class RecordingStore final : public GroupStore {
 public:
  void Keep(const Group& group, absl::AnyInvocable<void(ErrorCode error)> done) override {
    stored = group.Record(0);
    ++count;
    if (at_once) return done(ErrorCode::kNone);
    waiting = std::move(done);
  }

  GroupRecord stored;
  int count = 0;
  bool at_once = true;
  absl::AnyInvocable<void(ErrorCode error)> waiting;
};

class GroupTest : public testing::Test {
 protected:
  GroupTest() { options_.initial_delay_ms = 0; }

  static JoinRequest RequestOf(const std::string& member, const std::string& instance = "",
                               const std::string& metadata = "orders") {
    return {.who = {.member = member, .instance = instance},
            .client_id = "client",
            .protocol_type = "consumer",
            .protocols = {{"range", metadata}, {"roundrobin", metadata}},
            .session_ms = 10'000,
            .rebalance_ms = 60'000};
  }
  // Stores the answer of a join under the test's name for the member.
  void Join(const std::string& name, JoinRequest request) {
    joined_.erase(name);
    group_.Join(std::move(request), now_ns_, [this, name](const JoinAnswer& answer) {
      EXPECT_FALSE(joined_.contains(name)) << "answered twice";
      joined_[name] = answer;
    });
  }
  void Sync(const std::string& name,
            std::vector<std::pair<std::string, std::string>> assignments = {}) {
    synced_.erase(name);
    group_.Sync({.who = RefOf(name), .assignments = std::move(assignments)}, now_ns_,
                [this, name](const SyncAnswer& answer) {
                  EXPECT_FALSE(synced_.contains(name)) << "answered twice";
                  synced_[name] = answer;
                });
  }
  MemberRef RefOf(const std::string& name) {
    return {.member = joined_[name].member, .generation = joined_[name].generation};
  }
  // a leads, b follows, both have an assignment.
  void BecomeStable() {
    Join("a", RequestOf(""));
    Join("b", RequestOf(""));
    ASSERT_FALSE(joined_.contains("b")) << "a has to join again";
    Join("a", RequestOf(a_id()));
    ASSERT_TRUE(joined_.contains("b"));
    Sync("b");
    Sync("a", {{RefOf("a").member, "0"}, {RefOf("b").member, "1"}});
    ASSERT_EQ(group_.state(), GroupState::kStable);
  }
  std::string a_id() { return first_id_.empty() ? first_id_ = joined_["a"].member : first_id_; }
  void Pass(int64_t ms) {
    for (const int64_t until = now_ns_ + ms * kNsPerMs; now_ns_ < until;) {
      now_ns_ = std::min(until, std::max(now_ns_ + 1, group_.next_poll_ns()));
      group_.Poll(now_ns_);
    }
  }

  GroupOptions options_;
  RecordingStore store_;
  env::SimRandom random_{1};
  int64_t now_ns_ = 1000 * kNsPerMs;
  Group group_{"billing", options_, store_, random_};
  std::map<std::string, JoinAnswer> joined_;
  std::map<std::string, SyncAnswer> synced_;

 private:
  std::string first_id_;
};

TEST_F(GroupTest, TheFirstMemberLeadsAndDecides) {
  BecomeStable();
  EXPECT_EQ(joined_["a"].generation, 2);
  EXPECT_EQ(joined_["a"].leader, joined_["a"].member);
  EXPECT_THAT(joined_["a"].members, SizeIs(2));
  EXPECT_EQ(joined_["b"].leader, joined_["a"].member);
  EXPECT_THAT(joined_["b"].members, IsEmpty());
  EXPECT_EQ(synced_["a"].assignment, "0");
  EXPECT_EQ(synced_["b"].assignment, "1");
  EXPECT_THAT(store_.stored.members, SizeIs(2));
}

TEST_F(GroupTest, NobodyHearsADecisionThatIsNotStored) {
  Join("a", RequestOf(""));
  store_.at_once = false;
  Sync("a", {{RefOf("a").member, "all"}});
  EXPECT_THAT(synced_, IsEmpty());
  EXPECT_EQ(group_.state(), GroupState::kCompleting);
  store_.waiting(ErrorCode::kNone);
  EXPECT_EQ(synced_["a"].assignment, "all");
}

TEST_F(GroupTest, ADecisionOfAnOldGenerationIsNotHandedOut) {
  Join("a", RequestOf(""));
  store_.at_once = false;
  Sync("a", {{RefOf("a").member, "all"}});
  Join("b", RequestOf(""));
  EXPECT_EQ(synced_["a"].error, ErrorCode::kRebalanceInProgress);
  store_.waiting(ErrorCode::kNone);
  EXPECT_EQ(group_.state(), GroupState::kPreparing);
}

TEST_F(GroupTest, WhoIsSilentIsOutAndTheOthersShareAnew) {
  BecomeStable();
  for (int i = 0; i < 4; ++i) {
    Pass(4'000);
    EXPECT_EQ(group_.Heartbeat(RefOf("b"), now_ns_),
              i < 2 ? ErrorCode::kNone : ErrorCode::kRebalanceInProgress);
  }
  Join("b", RequestOf(RefOf("b").member));
  EXPECT_EQ(joined_["b"].leader, joined_["b"].member);
  EXPECT_THAT(joined_["b"].members, SizeIs(1));
  EXPECT_EQ(group_.Heartbeat(RefOf("a"), now_ns_), ErrorCode::kUnknownMember);
}

TEST_F(GroupTest, WhoDoesNotJoinAgainInTimeIsOut) {
  BecomeStable();
  Join("c", RequestOf(""));
  Join("b", RequestOf(RefOf("b").member));
  // The member sends heartbeats, but does not join.
  for (int i = 0; i < 15; ++i) {
    EXPECT_EQ(group_.Heartbeat(RefOf("a"), now_ns_), ErrorCode::kRebalanceInProgress);
    Pass(4'000);
  }
  ASSERT_TRUE(joined_.contains("c"));
  EXPECT_EQ(joined_["c"].leader, joined_["b"].member);
  EXPECT_EQ(group_.Heartbeat(RefOf("a"), now_ns_), ErrorCode::kUnknownMember);
}

TEST_F(GroupTest, AMemberThatHasNotHeardTheAnswerGetsItAgain) {
  BecomeStable();
  const int32_t generation = joined_["b"].generation;
  Join("b", RequestOf(RefOf("b").member));
  EXPECT_EQ(joined_["b"].generation, generation);
  EXPECT_EQ(group_.state(), GroupState::kStable);
  // A member that changes its subscription starts a rebalance.
  Join("b", RequestOf(RefOf("b").member, "", "orders and bills"));
  EXPECT_EQ(group_.state(), GroupState::kPreparing);
}

TEST_F(GroupTest, NewMembersAreGivenAnIdFirst) {
  JoinRequest request = RequestOf("");
  request.joins_twice = true;
  Join("a", request);
  EXPECT_EQ(joined_["a"].error, ErrorCode::kMemberIdRequired);
  request.who.member = joined_["a"].member;
  Join("a", request);
  EXPECT_EQ(joined_["a"].error, ErrorCode::kNone);
  // A member that never returns with its id delays the group for its session at most.
  request.who.member = "";
  Join("lost", request);
  Join("b", RequestOf(""));
  Join("a", RequestOf(a_id()));
  EXPECT_FALSE(joined_.contains("b"));
  Pass(10'001);
  EXPECT_TRUE(joined_.contains("b"));
}

TEST_F(GroupTest, AStaticMemberComesBackWithoutARebalance) {
  Join("a", RequestOf("", "one"));
  Sync("a", {{RefOf("a").member, "all"}});
  const MemberRef before = {.member = joined_["a"].member, .instance = "one", .generation = 1};
  JoinRequest request = RequestOf("", "one");
  request.may_skip_assigning = true;
  Join("again", request);
  EXPECT_EQ(joined_["again"].generation, 1);
  EXPECT_TRUE(joined_["again"].skip_assigning);
  EXPECT_NE(joined_["again"].member, before.member);
  Sync("again");
  EXPECT_EQ(synced_["again"].assignment, "all");
  EXPECT_EQ(group_.Heartbeat(before, now_ns_), ErrorCode::kFencedInstance);
  // An older client is not told that it leads, or it would assign anew.
  const std::string led = joined_["again"].member;
  Join("old", RequestOf("", "one"));
  EXPECT_EQ(joined_["old"].leader, led);
  EXPECT_THAT(joined_["old"].members, IsEmpty());
}

// Version 2 of a subscription, which also has the member's partitions and generation.
std::string SubscriptionOf(const std::vector<std::string>& topics,
                           const std::vector<kafka::TopicPartitions>& owned, char generation) {
  std::string bytes = kafka::EncodeSubscription(topics);
  bytes[1] = 2;
  // Without the version before the partitions, and the user data after them.
  const std::string assignment = kafka::EncodeAssignment(owned);
  bytes += assignment.substr(2, assignment.size() - 6);
  return bytes + std::string(3, '\0') + generation;
}

TEST_F(GroupTest, OnlyOtherTopicsMakeARestartedMemberRebalance) {
  const std::vector<kafka::TopicPartitions> owned = {{"orders", {0}}};
  Join("a", RequestOf("", "one", SubscriptionOf({"orders", "refunds"}, owned, 5)));
  Sync("a", {{RefOf("a").member, kafka::EncodeAssignment(owned)}});

  Join("again", RequestOf("", "one", SubscriptionOf({"refunds", "orders"}, {}, 0)));
  EXPECT_EQ(joined_["again"].generation, 1);
  EXPECT_EQ(group_.state(), GroupState::kStable);

  Join("changed", RequestOf("", "one", SubscriptionOf({"orders"}, {}, 0)));
  EXPECT_EQ(joined_["changed"].generation, 2);
}

TEST_F(GroupTest, ARestartInACooperativeRebalanceLeavesNoPartitionUnassigned) {
  Join("a", RequestOf("", "one", SubscriptionOf({"orders"}, {{"orders", {0, 1}}}, 5)));
  Sync("a", {{RefOf("a").member, kafka::EncodeAssignment({{"orders", {0}}})}});

  Join("again", RequestOf("", "one", SubscriptionOf({"orders"}, {}, 0)));
  EXPECT_EQ(joined_["again"].generation, 2);
}

TEST_F(GroupTest, ARestartedMemberHasTheSettingsOfItsRequest) {
  Join("a", RequestOf("", "one"));
  Sync("a");

  JoinRequest request = RequestOf("", "one");
  request.client_id = "new";
  request.client_host = "/10.0.0.2";
  request.session_ms = 30'000;
  request.rebalance_ms = 90'000;
  Join("again", request);
  const GroupMember stored = store_.stored.members.at(0);
  EXPECT_EQ(stored.client_id, "new");
  EXPECT_EQ(stored.client_host, "/10.0.0.2");
  EXPECT_EQ(stored.rebalance_ms, 90'000);
  Pass(20'000);
  EXPECT_EQ(group_.Heartbeat(RefOf("again"), now_ns_), ErrorCode::kNone);

  // Its earlier process does not restrict its assignors.
  request.protocols = {{"sticky", "orders"}};
  Join("sticky", request);
  EXPECT_EQ(joined_["sticky"].protocol, "sticky");
}

TEST_F(GroupTest, ARestartedMemberThatChangesTheAssignorRebalances) {
  Join("a", RequestOf("", "one"));
  Sync("a");

  JoinRequest request = RequestOf("", "one");
  std::swap(request.protocols[0], request.protocols[1]);
  Join("again", request);
  EXPECT_EQ(joined_["again"].generation, 2);
  EXPECT_EQ(joined_["again"].protocol, "roundrobin");
}

TEST_F(GroupTest, GoesOnAfterItWasReadFromTheLog) {
  BecomeStable();
  Group next(store_.stored, options_, store_, random_, now_ns_);
  EXPECT_EQ(next.state(), GroupState::kStable);
  EXPECT_EQ(next.Heartbeat(RefOf("b"), now_ns_), ErrorCode::kNone);
  next.Poll(now_ns_ + 20'000 * kNsPerMs);
  EXPECT_EQ(next.state(), GroupState::kEmpty);
}

TEST_F(GroupTest, MembersOfANewGroupWaitForEachOther) {
  options_.initial_delay_ms = 500;
  Join("a", RequestOf(""));
  Pass(400);
  Join("b", RequestOf(""));
  EXPECT_THAT(joined_, IsEmpty());
  Pass(700);
  EXPECT_EQ(joined_["a"].generation, 1);
  EXPECT_EQ(joined_["b"].generation, 1);
}

TEST_F(GroupTest, AHundredMembersThatStartTogetherShareOnce) {
  options_.initial_delay_ms = 500;
  for (int i = 0; i < 100; ++i) {
    Join("m" + std::to_string(i), RequestOf(""));
    Pass(25);
  }
  Pass(500);
  ASSERT_THAT(joined_, SizeIs(100));
  for (const auto& [name, answer] : joined_) EXPECT_EQ(answer.generation, 1) << name;
}

TEST_F(GroupTest, HasRoomForTwoThousandMembers) {
  options_.initial_delay_ms = 500;
  const std::string subscription = kafka::EncodeSubscription({"orders", "refunds"});
  for (int i = 0; i < 2'000; ++i) Join(std::to_string(i), RequestOf("", "", subscription));
  Pass(1'000);

  Sync("0");
  EXPECT_EQ(group_.state(), GroupState::kStable);
  EXPECT_THAT(store_.stored.members, SizeIs(2'000));
}

TEST_F(GroupTest, RefusesWhatDoesNotFit) {
  BecomeStable();
  JoinRequest other = RequestOf("");
  other.protocol_type = "connect";
  Join("c", other);
  EXPECT_EQ(joined_["c"].error, ErrorCode::kInconsistentProtocol);
  other = RequestOf("");
  other.protocols = {{"sticky", ""}};
  Join("c", other);
  EXPECT_EQ(joined_["c"].error, ErrorCode::kInconsistentProtocol);
  Join("c", RequestOf("nobody"));
  EXPECT_EQ(joined_["c"].error, ErrorCode::kUnknownMember);
  MemberRef old = RefOf("b");
  --old.generation;
  EXPECT_EQ(group_.Heartbeat(old, now_ns_), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(group_.MayCommit(old, now_ns_), ErrorCode::kIllegalGeneration);
  EXPECT_EQ(group_.MayCommit({}, now_ns_), ErrorCode::kUnknownMember) << "it has members";
  EXPECT_EQ(group_.MayCommit(RefOf("b"), now_ns_), ErrorCode::kNone);
}

TEST_F(GroupTest, TakesNoMoreThanOneRecordHolds) {
  options_.max_record_bytes = 1000;
  Join("a", RequestOf("", "", std::string(200, 'x')));
  EXPECT_EQ(joined_["a"].error, ErrorCode::kNone);
  Join("b", RequestOf("", "", std::string(200, 'x')));
  EXPECT_EQ(joined_["b"].error, ErrorCode::kGroupFull);
  Sync("a", {{RefOf("a").member, std::string(501, 'x')}});
  EXPECT_EQ(synced_["a"].error, ErrorCode::kGroupFull);
}

TEST_F(GroupTest, AMemberOfAFullGroupMayRejoinWithALargerSubscription) {
  options_.max_record_bytes = 1000;
  Join("a", RequestOf("", "", std::string(200, 'x')));
  Join("b", RequestOf("", "", std::string(100, 'x')));
  ASSERT_EQ(joined_["b"].error, ErrorCode::kGroupFull);

  Join("a", RequestOf(a_id(), "", std::string(300, 'x')));
  EXPECT_EQ(joined_["a"].error, ErrorCode::kNone);
  Join("a", RequestOf(a_id(), "", std::string(400, 'x')));
  EXPECT_EQ(joined_["a"].error, ErrorCode::kGroupFull);
}

TEST_F(GroupTest, WaitsForASlowDiskWithoutLookingAllTheTime) {
  Join("a", RequestOf(""));
  store_.at_once = false;
  Sync("a", {{RefOf("a").member, "all"}});
  now_ns_ += 120'000 * kNsPerMs;
  group_.Poll(now_ns_);
  EXPECT_GT(group_.next_poll_ns(), now_ns_);
  store_.waiting(ErrorCode::kNone);
  EXPECT_EQ(synced_["a"].assignment, "all");
}

TEST_F(GroupTest, AStaticMemberLearnsItsNewIdOnlyWhenItIsStored) {
  options_.may_store_rebalances = [] { return true; };
  Join("a", RequestOf("", "pod"));
  Sync("a", {{RefOf("a").member, "0"}});
  store_.at_once = false;
  Join("next", RequestOf("", "pod", "payments"));
  EXPECT_FALSE(joined_.contains("next"));
  std::exchange(store_.waiting, nullptr)(ErrorCode::kNone);

  MemberRef next = RefOf("next");
  next.instance = "pod";
  Group successor(store_.stored, options_, store_, random_, now_ns_);
  EXPECT_EQ(successor.Heartbeat(next, now_ns_), ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(successor.Heartbeat({.member = RefOf("a").member, .instance = "pod"}, now_ns_),
            ErrorCode::kFencedInstance);
}

TEST_F(GroupTest, ALeaveSurvivesTheCoordinator) {
  options_.may_store_rebalances = [] { return true; };
  BecomeStable();
  store_.at_once = false;
  const int records = store_.count;
  int answers = 0;
  ASSERT_EQ(group_.Leave(RefOf("b"), now_ns_), ErrorCode::kNone);
  for (int i = 0; i < 10; ++i) group_.AwaitStored([&](ErrorCode /*error*/) { ++answers; });
  EXPECT_EQ(answers, 0);
  while (store_.waiting) std::exchange(store_.waiting, nullptr)(ErrorCode::kNone);
  EXPECT_EQ(std::pair(answers, store_.count), std::pair(10, records + 2));

  Group successor(store_.stored, options_, store_, random_, now_ns_);
  EXPECT_EQ(successor.Heartbeat(RefOf("a"), now_ns_), ErrorCode::kRebalanceInProgress);
  EXPECT_EQ(successor.Heartbeat(RefOf("b"), now_ns_), ErrorCode::kUnknownMember);
}

TEST_F(GroupTest, TheLastToLeaveLeavesItEmpty) {
  BecomeStable();
  EXPECT_EQ(group_.Leave(RefOf("a"), now_ns_), ErrorCode::kNone);
  EXPECT_EQ(group_.state(), GroupState::kPreparing);
  EXPECT_EQ(group_.Leave(RefOf("b"), now_ns_), ErrorCode::kNone);
  EXPECT_EQ(group_.state(), GroupState::kEmpty);
  EXPECT_THAT(store_.stored.members, IsEmpty());
  EXPECT_EQ(group_.MayCommit({}, now_ns_), ErrorCode::kNone);
}

// Members come, go, fall silent and lose answers. Every assignment of a generation comes from that
// generation's leader, and in the end every member has an assignment.
TEST(GroupChaosTest, EveryGenerationHasOneLeaderAndComesToRest) {
  constexpr int kMembers = 5;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    env::SimRandom random(seed);
    GroupOptions options{.initial_delay_ms = static_cast<int64_t>(seed % 2) * 500};
    RecordingStore store;
    Group group("g", options, store, random);
    struct Client {
      std::string id;
      int32_t generation = -1;
      bool joining = false;
      bool synced = false;
    };
    std::vector<Client> clients(kMembers);
    std::map<int32_t, std::set<std::string>> leaders;
    int64_t now_ns = 0;
    const auto step = [&](Client& client, bool quiet) {
      if (client.joining) return;
      if (client.synced) {
        const ErrorCode error =
            group.Heartbeat({.member = client.id, .generation = client.generation}, now_ns);
        if (error == ErrorCode::kNone) return;
        client.synced = false;
        if (error != ErrorCode::kRebalanceInProgress) client.id.clear();
        return;
      }
      if (!quiet && random.Next() % 4 == 0) return;  // it sleeps
      client.joining = true;
      JoinRequest request{.who = {.member = client.id},
                          .protocol_type = "consumer",
                          .protocols = {{"range", ""}},
                          .session_ms = 6'000,
                          .rebalance_ms = 9'000};
      group.Join(std::move(request), now_ns, [&](const JoinAnswer& answer) {
        client.joining = false;
        client.id = answer.error == ErrorCode::kNone ? answer.member : "";
        if (answer.error != ErrorCode::kNone) return;
        client.generation = answer.generation;
        leaders[answer.generation].insert(answer.leader);
      });
      if (client.joining || client.id.empty()) return;
    };
    const auto sync = [&](Client& client) {
      if (client.joining || client.synced || client.id.empty() || client.generation < 0) return;
      client.joining = true;  // it waits
      group.Sync({.who = {.member = client.id, .generation = client.generation}}, now_ns,
                 [&](const SyncAnswer& answer) {
                   client.joining = false;
                   client.synced = answer.error == ErrorCode::kNone;
                   if (answer.error == ErrorCode::kUnknownMember) client.id.clear();
                   client.generation = client.synced ? client.generation : -1;
                 });
    };
    for (int i = 0; i < 300; ++i) {
      now_ns += static_cast<int64_t>(random.Next() % 3'000) * kNsPerMs;
      group.Poll(now_ns);
      Client& client = clients[random.Next() % kMembers];
      random.Next() % 2 == 0 ? step(client, false) : sync(client);
      if (random.Next() % 20 == 0 && !client.joining) {
        group.Leave({.member = client.id}, now_ns);
        client = {};
      }
    }
    for (int i = 0; i < 100; ++i) {
      now_ns += 1'000 * kNsPerMs;
      group.Poll(now_ns);
      for (Client& client : clients) step(client, true);
      for (Client& client : clients) sync(client);
    }
    EXPECT_EQ(group.state(), GroupState::kStable);
    for (const Client& client : clients) EXPECT_TRUE(client.synced);
    for (const auto& [generation, who] : leaders)
      EXPECT_THAT(who, SizeIs(1)) << "generation " << generation;
  }
}

}  // namespace
}  // namespace cairn::groups
