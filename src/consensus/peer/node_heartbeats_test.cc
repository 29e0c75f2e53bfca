#include "consensus/peer/node_heartbeats.h"

#include <gtest/gtest.h>

#include <variant>
#include <vector>

#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"

namespace cairn::consensus {
namespace {

class EchoTest : public testing::Test, public PeerLink {
 protected:
  static constexpr NodeId kPeer{2};
  static constexpr GroupId kSomeGroup{7};
  static constexpr RaftTimeouts kTimeouts{};

  EchoTest() {
    node_.Start([] { return std::vector{kPeer}; });
    RunIntervals(2);
  }
  ~EchoTest() override { shard_.Stop(); }

  bool Send(NodeId /*to*/, GroupId /*group*/, const Message& message,
            Urgency /*urgency*/) override {
    if (std::holds_alternative<NodeHeartbeat>(message)) ++sent_heartbeats_;
    const auto* echo = std::get_if<Echo>(&message);
    if (echo != nullptr && knows_echo_) echoes_.push_back(*echo);
    return echo == nullptr || knows_echo_;
  }
  void NotifyWritable(NodeId /*to*/, GroupId /*group*/,
                      absl::AnyInvocable<void()> /*ready*/) override {}

  // The peer's node heartbeats are punctual.
  void RunIntervals(int count) {
    for (int i = 0; i < count; ++i) {
      loop_.RunFor(kTimeouts.heartbeat_ms * 1'000'000);
      shard_.Receive(kPeer, NodeHeartbeat{.epoch = 1, .sequence = ++sequence_});
    }
  }
  void Return(const Echo& echo) {
    shard_.Receive(kPeer, kSomeGroup, Echo{.sent_ms = echo.sent_ms, .is_reply = true});
  }

  env::SimClock clock_;
  env::SimExecutor loop_{clock_};
  CpuDelay cpu_delay_;
  NodeHeartbeats node_{clock_, *this, kTimeouts, 1, cpu_delay_};
  ShardHeartbeats& shard_ = node_.AddShard(loop_);
  std::vector<Echo> echoes_;
  bool knows_echo_ = true;
  int sent_heartbeats_ = 0;
  uint64_t sequence_ = 0;
};

TEST_F(EchoTest, AShardReturnsAnEchoWithoutAReplica) {
  shard_.Receive(kPeer, kSomeGroup, Echo{.sent_ms = 5});
  EXPECT_EQ(echoes_, std::vector({Echo{.sent_ms = 5, .is_reply = true}}));
}

TEST_F(EchoTest, APromptReplyEndsTheMeasurementAndChangesNoTimeout) {
  shard_.MeasureDelay(kPeer, kSomeGroup);
  shard_.MeasureDelay(kPeer, kSomeGroup);
  Return(echoes_.at(0));
  RunIntervals(10);
  EXPECT_EQ(echoes_.size(), 1u);
  EXPECT_EQ(shard_.DelayMs(kPeer), 0);
  EXPECT_EQ(shard_.ElectionTimeoutMs(kPeer), kTimeouts.election_ms);
}

TEST_F(EchoTest, TheDelayIsTheAgeOfTheOldestEchoThatHasNotReturned) {
  shard_.MeasureDelay(kPeer, kSomeGroup);
  RunIntervals(10);
  EXPECT_EQ(shard_.DelayMs(kPeer), 10 * kTimeouts.heartbeat_ms);
  Return(echoes_.at(0));
  EXPECT_EQ(shard_.DelayMs(kPeer), 9 * kTimeouts.heartbeat_ms);
  EXPECT_EQ(shard_.ElectionTimeoutMs(kPeer), 20 * kTimeouts.heartbeat_ms);
  Return(echoes_.back());  // the others were lost
  EXPECT_EQ(shard_.DelayMs(kPeer), 0);
}

TEST_F(EchoTest, ASilentPeerIsNotMistakenForASlowOne) {
  shard_.MeasureDelay(kPeer, kSomeGroup);
  loop_.RunFor(kTimeouts.election_ms * 1'000'000);
  EXPECT_EQ(shard_.DelayMs(kPeer), 0);
  EXPECT_EQ(shard_.ElectionTimeoutMs(kPeer), kTimeouts.election_ms);
}

TEST_F(EchoTest, TheEndOfTheConnectionEndsTheMeasurement) {
  shard_.MeasureDelay(kPeer, kSomeGroup);
  node_.NoteDisconnected(kPeer);
  RunIntervals(10);
  EXPECT_EQ(shard_.DelayMs(kPeer), 0);
}

TEST_F(EchoTest, APeerOfAnOlderVersionHasNoDelay) {
  knows_echo_ = false;
  shard_.MeasureDelay(kPeer, kSomeGroup);
  RunIntervals(10);
  EXPECT_EQ(shard_.DelayMs(kPeer), 0);
}

using LivenessTest = EchoTest;

TEST_F(LivenessTest, ABusyShardSendsHeartbeatsAlthoughItsTimersWait) {
  const int before = sent_heartbeats_;
  for (int step = 0; step < 30; ++step) {
    clock_.Advance(kTimeouts.heartbeat_ms * 1'000'000 / 3);
    shard_.NoteProgress();
  }
  EXPECT_EQ(sent_heartbeats_ - before, 10);
}

TEST_F(LivenessTest, OtherMessagesReplaceOverdueHeartbeatsForALimitedTime) {
  const auto run_with_messages = [this](int64_t duration_ms) {
    for (int64_t ms = 0; ms < duration_ms; ms += 100) {
      loop_.RunFor(100'000'000);
      shard_.NoteMessageFrom(kPeer);
    }
  };
  run_with_messages(kTimeouts.longest_ms());
  EXPECT_TRUE(shard_.Hears(kPeer));
  run_with_messages(kTimeouts.election_ms);
  EXPECT_FALSE(shard_.Hears(kPeer));
}

TEST_F(LivenessTest, AHeartbeatThatWaitsForTheShardCounts) {
  for (int i = 0; i < 10; ++i) {
    loop_.RunFor(kTimeouts.heartbeat_ms * 1'000'000);
    node_.NoteArrival(kPeer);
  }
  EXPECT_TRUE(shard_.Hears(kPeer));
}

}  // namespace
}  // namespace cairn::consensus
