#include "consensus/raft/quiescence.h"

#include <gtest/gtest.h>

#include <vector>

namespace cairn::consensus {
namespace {

constexpr NodeId kLeaderNode{1};
constexpr NodeId kOtherNode{2};

TEST(QuiescenceStateTest, OnlyAQuiescedFollowerTrustsNodeHeartbeatsWithoutLimit) {
  Quiescence quiescence;
  quiescence.NoteQuiesce(kLeaderNode, 1'000);
  quiescence.NoteMessageFrom(kOtherNode);
  EXPECT_EQ(quiescence.LeaderHeardMs(60'000, /*patience_ms=*/500), 60'000);

  quiescence.NoteMessageFrom(kLeaderNode);
  EXPECT_EQ(quiescence.trusted_leader(), kLeaderNode);
  EXPECT_EQ(quiescence.LeaderHeardMs(60'000, /*patience_ms=*/500), 1'500);
}

TEST(QuiescenceStateTest, AWakeOfTheLeaderEndsTheTrust) {
  Quiescence quiescence;
  quiescence.NoteQuiesce(kLeaderNode, 0);
  quiescence.Distrust(kOtherNode);
  EXPECT_EQ(quiescence.quiesced_by(), kLeaderNode);

  quiescence.Distrust(kLeaderNode);
  EXPECT_EQ(quiescence.quiesced_by(), NodeId());
  EXPECT_EQ(quiescence.trusted_leader(), NodeId());
}

TEST(QuiescenceStateTest, AChangeNamesEachRelyingPeerOnce) {
  Quiescence quiescence;
  quiescence.NoteReliance(kLeaderNode);
  quiescence.NoteReliance(kLeaderNode);
  EXPECT_EQ(quiescence.NoteChange(), std::vector{kLeaderNode});
  EXPECT_TRUE(quiescence.NoteChange().empty());
}

TEST(QuiescenceStateTest, ALeaderWakesOnceAndCallsItsWatcherOnce) {
  Quiescence quiescence;
  int calls = 0;
  quiescence.Sleep();
  quiescence.Watch([&calls] { ++calls; });

  EXPECT_TRUE(quiescence.Wake(10));
  EXPECT_FALSE(quiescence.Wake(20));
  EXPECT_EQ(quiescence.woken_ms(), 10);
  EXPECT_EQ(calls, 1);
}

}  // namespace
}  // namespace cairn::consensus
