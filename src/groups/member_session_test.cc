#include "groups/member_session.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

#include "base/error_info.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_random.h"
#include "groups/group.h"
#include "kafka/assignor.h"

namespace cairn::groups {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr int64_t kSecondNs = 1'000 * kNsPerMs;

// A coordinator of one group that answers at once, and stores in memory.
class MemoryRoute final : public CallRoute, public GroupStore {
 public:
  MemoryRoute(env::SimClock& clock, env::SimExecutor& executor) : clock_(clock) { Poll(executor); }

  void Carry(AnyPendingCall pending, int64_t /*timeout_ns*/) override {
    std::visit(
        [this](auto& one) {
          ++calls[one.call.kKind];
          if (!refusal.ok()) return one.done(refusal);
          Answer(one);
        },
        pending);
  }
  void Keep(const Group& /*group*/, absl::AnyInvocable<void(ErrorCode error)> done) override {
    done(ErrorCode::kNone);
  }

  Group& group() { return group_; }

  std::map<CallKind, int> calls;
  absl::Status refusal;  // of all calls
  std::vector<CommittedOffset> offsets;

 private:
  void Answer(PendingCall<JoinCall>& one) {
    group_.Join(std::move(one.call.join), now(), std::move(one.done));
  }
  void Answer(PendingCall<SyncCall>& one) {
    SyncRequest sync{.who = one.call.who};
    for (const auto& share : one.call.shares) {
      sync.assignments.emplace_back(share.member, share.assignment);
    }
    group_.Sync(sync, now(), std::move(one.done));
  }
  void Answer(PendingCall<HeartbeatCall>& one) {
    one.done(Outcome{group_.Heartbeat(one.call.who, now())});
  }
  void Answer(PendingCall<LeaveCall>& one) { one.done(Outcome{group_.Leave(one.call.who, now())}); }
  void Answer(PendingCall<CommitCall>& one) {
    const ErrorCode error = group_.MayCommit(one.call.who, now());
    if (error == ErrorCode::kNone) offsets = one.call.offsets;
    one.done(Outcome{error});
  }
  void Answer(PendingCall<ReadOffsetsCall>& one) { one.done(OffsetsAnswer{.offsets = offsets}); }
  template <typename Call>
  void Answer(PendingCall<Call>& /*one*/) {
    FAIL() << "no member asks this";
  }

  int64_t now() const { return clock_.MonotonicNs(); }
  void Poll(env::SimExecutor& executor) {
    executor.PostAfter(10 * kNsPerMs, [this, &executor] {
      group_.Poll(now());
      Poll(executor);
    });
  }

  env::SimClock& clock_;
  env::SimRandom random_{1};
  const GroupOptions options_{.initial_delay_ms = 0};
  Group group_{"billing", options_, *this, random_};
};

// A client that lets go at once, or when it is told to.
class TestListener final : public MemberListener {
 public:
  void OnAssigned(const MemberShare& assigned) override {
    share = assigned;
    ++assignments;
  }
  void OnRevoke() override {
    ++revocations;
    if (lets_go) session->Revoked();
  }
  void OnPing() override {
    if (!is_frozen) session->Pong();
  }
  void OnEnd(absl::Status why) override { ended = std::move(why); }

  std::vector<int32_t> partitions() const {
    std::vector<int32_t> all;
    all.reserve(share.partitions.size());
    for (const CommittedOffset& one : share.partitions) all.push_back(one.partition);
    return all;
  }

  MemberSession* session = nullptr;
  bool lets_go = true;
  bool is_frozen = false;
  MemberShare share;
  int assignments = 0;
  int revocations = 0;
  std::optional<absl::Status> ended;
};

class MemberSessionTest : public testing::Test {
 protected:
  struct Client {
    std::shared_ptr<MemberSession> session;
    std::shared_ptr<TestListener> heard = std::make_shared<TestListener>();
  };

  Client Begin(MemberOptions options = {}) {
    options.group = "billing";
    options.topics = {"orders"};
    options.client_id = "test";
    Client client;
    client.session = std::make_shared<MemberSession>(
        MemberSession::Dependencies{.executor = executor_,
                                    .route = route_,
                                    .find_topic =
                                        [this](const std::string& name) {
                                          return name == "orders" ? topic_ : std::nullopt;
                                        }},
        std::move(options));
    client.heard->session = client.session.get();
    client.session->Start(client.heard);
    return client;
  }
  void Pass(int64_t seconds) { executor_.RunFor(seconds * kSecondNs); }

  std::optional<absl::Status> Commit(const Client& client, int32_t generation, int64_t offset) {
    std::optional<absl::Status> outcome;
    client.session->Commit(
        generation, {{.topic = "orders", .topic_id = topic_->id, .partition = 1, .offset = offset}},
        [&outcome](absl::Status done) { outcome = std::move(done); });
    executor_.RunUntilIdle();
    return outcome;
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  MemoryRoute route_{clock_, executor_};
  std::optional<MemberSession::Topic> topic_ =
      MemberSession::Topic{.id = base::Uuid::FromRandom(1, 2), .partition_count = 4};
};

TEST_F(MemberSessionTest, AloneItReadsAllFromWhereTheGroupStands) {
  route_.offsets = {
      {.topic = "orders", .topic_id = topic_->id, .partition = 1, .offset = 7},
      {.topic = "orders", .topic_id = base::Uuid(), .partition = 2, .offset = 9}};  // of before
  const Client one = Begin();
  Pass(5);
  EXPECT_THAT(one.heard->partitions(), ElementsAre(0, 1, 2, 3));
  EXPECT_EQ(one.heard->share.partitions[0].offset, -1);
  EXPECT_EQ(one.heard->share.partitions[1].offset, 7);
  EXPECT_EQ(one.heard->share.partitions[2].offset, -1) << "the topic was made again";
  EXPECT_EQ(one.heard->share.partitions[2].topic_id, topic_->id);
  EXPECT_EQ(one.heard->assignments, 1);
  EXPECT_EQ(one.heard->revocations, 0);
}

TEST_F(MemberSessionTest, AFrozenClientLosesItsPartitionsIfItHasPromisedToAnswerPings) {
  const Client frozen = Begin({.answers_pings = true});
  const Client alive = Begin({.answers_pings = true});
  const Client older = Begin();
  older.heard->is_frozen = true;
  Pass(100);
  frozen.heard->is_frozen = true;
  Pass(29);
  EXPECT_EQ(frozen.heard->ended, std::nullopt);

  Pass(15);
  EXPECT_TRUE(absl::IsUnavailable(frozen.heard->ended.value_or(absl::OkStatus())));
  EXPECT_EQ(alive.heard->partitions().size(), 2U);
  EXPECT_EQ(older.heard->partitions().size(), 2U);
}

TEST_F(MemberSessionTest, WhoComesAndGoesChangesWhoReadsWhat) {
  const Client one = Begin();
  Pass(1);
  const Client two = Begin();
  Pass(5);
  EXPECT_EQ(one.heard->partitions().size(), 2u);
  EXPECT_EQ(two.heard->partitions().size(), 2u);
  EXPECT_NE(one.heard->partitions(), two.heard->partitions());
  bool left = false;
  two.session->Stop(MemberSession::Leaving::kAtOnce, [&left] { left = true; });
  Pass(5);
  EXPECT_TRUE(left);
  EXPECT_THAT(one.heard->partitions(), ElementsAre(0, 1, 2, 3));
  EXPECT_EQ(two.heard->ended, std::nullopt);
}

TEST_F(MemberSessionTest, ACommitCountsUntilTheClientHasLetGo) {
  const Client one = Begin();
  Pass(1);
  one.heard->lets_go = false;
  const int32_t generation = one.heard->share.generation;
  EXPECT_EQ(Commit(one, generation, 3), absl::OkStatus());
  const Client two = Begin();
  Pass(5);
  ASSERT_EQ(one.heard->revocations, 1);
  EXPECT_EQ(two.heard->assignments, 0) << "partitions have one reader at a time";
  EXPECT_EQ(Commit(one, generation, 4), absl::OkStatus());
  one.session->Revoked();
  Pass(5);
  EXPECT_EQ(two.heard->assignments, 1);
  const auto late = Commit(one, generation, 5);
  EXPECT_EQ(base::GetErrorInfo(late.value())->reason, "STALE_MEMBER");
  EXPECT_EQ(route_.offsets.at(0).offset, 4);
}

TEST_F(MemberSessionTest, AClientThatDoesNotLetGoIsLeftBehind) {
  const Client one = Begin({.rebalance_ms = 20'000});
  Pass(1);
  one.heard->lets_go = false;
  const Client two = Begin({.rebalance_ms = 20'000});
  Pass(30);
  EXPECT_THAT(two.heard->partitions(), ElementsAre(0, 1, 2, 3));
  one.session->Revoked();
  Pass(5);
  EXPECT_EQ(one.heard->partitions().size(), 2u);
  EXPECT_EQ(two.heard->partitions().size(), 2u);
}

TEST_F(MemberSessionTest, TheClientGoesOnThroughAnotherNodeAndNobodyNotices) {
  const Client one = Begin();
  const Client two = Begin();
  Pass(5);
  const MemberShare before = one.heard->share;
  one.session->Stop(MemberSession::Leaving::kMayComeBack, [] {});
  const int revocations = two.heard->revocations;
  const Client again = Begin({.member = before.member, .generation = before.generation});
  Pass(20);
  EXPECT_EQ(again.heard->share.generation, before.generation);
  EXPECT_EQ(again.heard->share.partitions, before.partitions);
  EXPECT_EQ(again.heard->revocations, 0);
  EXPECT_EQ(two.heard->revocations, revocations);
}

TEST_F(MemberSessionTest, WhoComesBackTooLateLetsGoFirst) {
  const Client one = Begin();
  Pass(1);
  const MemberShare before = one.heard->share;
  one.session->Stop(MemberSession::Leaving::kMayComeBack, [] {});
  Pass(30);
  EXPECT_FALSE(route_.group().has_members());
  const Client again = Begin({.member = before.member, .generation = before.generation});
  Pass(5);
  EXPECT_EQ(again.heard->revocations, 1);
  EXPECT_NE(again.heard->share.member, before.member);
  EXPECT_THAT(again.heard->partitions(), ElementsAre(0, 1, 2, 3));
}

TEST_F(MemberSessionTest, ACoordinatorThatIsAwayIsWaitedFor) {
  route_.refusal = absl::UnavailableError("nobody there");
  const Client one = Begin();
  Pass(3);
  EXPECT_GT(route_.calls[CallKind::kJoin], 1);
  EXPECT_EQ(one.heard->ended, std::nullopt);
  route_.refusal = absl::OkStatus();
  Pass(1);
  EXPECT_EQ(one.heard->assignments, 1);
  route_.refusal = absl::UnavailableError("gone again");
  Pass(5);
  route_.refusal = absl::OkStatus();
  Pass(5);
  EXPECT_EQ(one.heard->revocations, 0);
}

TEST_F(MemberSessionTest, ANodeThatReachesNoCoordinatorSendsItsClientsElsewhereInTime) {
  const Client member = Begin({.session_ms = 10'000});
  executor_.RunFor(kSecondNs);
  route_.refusal = absl::UnavailableError("cut off");
  executor_.RunFor(7 * kSecondNs);
  EXPECT_TRUE(absl::IsUnavailable(member.heard->ended.value_or(absl::OkStatus())));

  route_.refusal = absl::OkStatus();
  const MemberShare& share = member.heard->share;
  const Client moved = Begin({.member = share.member, .generation = share.generation});
  executor_.RunFor(kSecondNs);
  EXPECT_EQ(moved.heard->share.generation, share.generation);

  route_.refusal = absl::UnavailableError("cut off");
  const Client joining = Begin();
  executor_.RunFor(7 * kSecondNs);
  EXPECT_TRUE(absl::IsUnavailable(joining.heard->ended.value_or(absl::OkStatus())));
}

TEST_F(MemberSessionTest, ACoordinatorThatIsTooOldEndsIt) {
  route_.refusal = absl::UnimplementedError("node 2 (b) is older; upgrade it");
  const Client one = Begin();
  Pass(1);
  ASSERT_TRUE(one.heard->ended.has_value());
  EXPECT_THAT(std::string(one.heard->ended->message()), HasSubstr("upgrade it"));
  EXPECT_EQ(route_.calls[CallKind::kJoin], 1);
}

TEST_F(MemberSessionTest, PartitionsThatComeLaterAreShared) {
  topic_.reset();
  const Client one = Begin();
  Pass(3);
  EXPECT_EQ(one.heard->assignments, 1);
  EXPECT_THAT(one.heard->partitions(), IsEmpty());
  topic_ = MemberSession::Topic{.id = base::Uuid::FromRandom(1, 2), .partition_count = 2};
  Pass(3);
  EXPECT_THAT(one.heard->partitions(), ElementsAre(0, 1));
}

// The other member acts as librdkafka does: it uses the same two assignors, and its own bytes.
TEST_F(MemberSessionTest, SharesWithMembersThatAreNoSessions) {
  const Client one = Begin();
  Pass(1);
  JoinAnswer joined;
  const auto join = [&](const std::string& id) {
    route_.group().Join({.who = {.member = id},
                         .client_id = "rdkafka",
                         .protocol_type = "consumer",
                         .protocols = {{"range", kafka::EncodeSubscription({"orders"})}},
                         .session_ms = 60'000,
                         .rebalance_ms = 60'000},
                        clock_.MonotonicNs(), [&](const JoinAnswer& answer) { joined = answer; });
  };
  join("");
  Pass(3);
  ASSERT_EQ(joined.error, ErrorCode::kNone);
  std::string assignment;
  route_.group().Sync({.who = {.member = joined.member, .generation = joined.generation}},
                      clock_.MonotonicNs(),
                      [&](const SyncAnswer& answer) { assignment = answer.assignment; });
  Pass(1);
  EXPECT_EQ(one.heard->partitions().size(), 2u);
  const auto others = kafka::DecodeAssignment(assignment);
  ASSERT_TRUE(others.ok());
  ASSERT_EQ(others->size(), 1u);
  EXPECT_EQ(others->front().partitions.size(), 2u);
}

TEST_F(MemberSessionTest, MembersThatShareOtherwiseAreNamedInTheError) {
  route_.group().Join({.who = {},
                       .client_id = "java",
                       .protocol_type = "consumer",
                       .protocols = {{"cooperative-sticky", ""}},
                       .session_ms = 60'000,
                       .rebalance_ms = 60'000},
                      clock_.MonotonicNs(), [](const JoinAnswer& /*answer*/) {});
  const Client one = Begin();
  Pass(1);
  ASSERT_TRUE(one.heard->ended.has_value());
  EXPECT_THAT(std::string(one.heard->ended->message()), HasSubstr("'range' or 'roundrobin'"));
}

}  // namespace
}  // namespace cairn::groups
