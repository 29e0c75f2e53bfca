#include "cluster/plan/next_step.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/plan/cluster_testing.h"

namespace cairn::cluster {
namespace {

using consensus::Configuration;
using consensus::MemberRole;
using Kind = MembershipStep::Kind;

// A group led by node 1 whose members 1 to 5 are up and have caught up.
GroupView Group(std::initializer_list<int32_t> voters,
                std::initializer_list<int32_t> standbys = {}) {
  GroupView view;
  view.leader = NodeId(1);
  view.configuration = Configuration::OfVoters(Ids(voters));
  for (const NodeId node : Ids(standbys)) {
    view.configuration = view.configuration.With(node, MemberRole::kStandby);
  }
  for (const NodeId node : Ids({1, 2, 3, 4, 5})) {
    view.members[node] = {.reachable = true, .reachable_for_ms = 60'000, .lag_entries = 0};
  }
  return view;
}

GroupTarget Target(std::initializer_list<int32_t> voters) {
  return {.voters = Ids(voters), .preferred_leader = *Ids(voters).begin()};
}

// "add 4: 1 2 3 4(standby)", or "waits: why".
std::string Next(const GroupView& view, const GroupTarget& target) {
  const StepPlan plan = NextStep(view, target);
  if (!plan.step.has_value()) return "waits: " + plan.waits_for;
  const char* verbs[] = {"add", "promote", "demote", "remove", "transfer"};
  return std::string(verbs[static_cast<int>(plan.step->kind)]) + " " +
         std::to_string(plan.step->node.value()) + ": " + plan.step->to.ToString();
}

TEST(NextStepTest, DoesNothingAtTheTarget) {
  EXPECT_EQ(Next(Group({1, 2, 3}), Target({1, 2, 3})), "waits: ");
}

TEST(NextStepTest, AddsThenPromotesThenRemoves) {
  const GroupTarget target = Target({1, 2, 4});
  EXPECT_EQ(Next(Group({1, 2, 3}), target), "add 4: 1 2 3 4(standby)");
  EXPECT_EQ(Next(Group({1, 2, 3}, {4}), target), "promote 4: 1 2 3 4");
  EXPECT_EQ(Next(Group({1, 2, 3, 4}), target), "remove 3: 1 2 4");
}

TEST(NextStepTest, WaitsUntilAStandbyHasCaughtUp) {
  GroupView view = Group({1, 2, 3}, {4});
  view.members[NodeId(4)].lag_entries = 1'203'112;
  view.members[NodeId(4)].behind = true;
  EXPECT_EQ(Next(view, Target({1, 2, 4})), "waits: standby node 4 is 1,203,112 entries behind");
  view.members[NodeId(4)].lag_entries = std::nullopt;
  EXPECT_EQ(Next(view, Target({1, 2, 4})), "waits: standby node 4 has not reported its progress");
  view.members[NodeId(4)] = {};
  EXPECT_EQ(Next(view, Target({1, 2, 4})), "waits: standby node 4 does not answer");
  view.members[NodeId(4)] = {.reachable = true, .lag_entries = 0, .damaged = true};
  EXPECT_EQ(Next(view, Target({1, 2, 4})), "waits: standby node 4 is repairing its damaged log");
}

TEST(NextStepTest, JudgesAVoterByTimeAndNotByEntries) {
  GroupView view = Group({1, 2, 3});
  view.members[NodeId(3)].lag_entries = 5'000;
  EXPECT_EQ(Next(view, Target({1, 2, 3})), "waits: ");
  view.members[NodeId(3)].lag_entries = 200;
  view.members[NodeId(3)].lag_bytes = 200 << 20;
  view.members[NodeId(3)].behind = true;
  EXPECT_EQ(Next(view, Target({1, 2, 3})),
            "waits: node 3 is catching up: it is 200 entries behind (about 200 MiB)");
  EXPECT_EQ(Next(view, Target({3, 1, 2})), "waits: node 3 should lead and has not caught up");
  view.members[NodeId(3)].lag_entries = 0;
  EXPECT_EQ(Next(view, Target({1, 2, 3})),
            "waits: node 3 is running, but its replica does not answer");
}

TEST(NextStepTest, ANodeWithAFullDiskIsNeitherPromotedNorOfferedTheLead) {
  GroupView view = Group({1, 2, 3}, {4});
  view.members[NodeId(4)].disk_trouble = true;
  EXPECT_EQ(Next(view, Target({1, 2, 4})), "waits: standby node 4 has a full or failing disk");
  view = Group({1, 2, 3});
  view.members[NodeId(3)].disk_trouble = true;
  EXPECT_EQ(Next(view, Target({3, 1, 2})),
            "waits: node 3 should lead and has a full or failing disk");
}

TEST(NextStepTest, ALeaderWithAFullDiskHandsOverIfAMajorityHasRoom) {
  GroupView view = Group({1, 2, 3});
  view.members[NodeId(1)].disk_trouble = true;
  EXPECT_EQ(Next(view, Target({1, 2, 3})), "transfer 2: 1 2 3");
  // A new leader could commit nothing, and would therefore serve no reads.
  view.members[NodeId(2)].disk_trouble = true;
  EXPECT_EQ(Next(view, Target({1, 2, 3})), "waits: ");
  EXPECT_EQ(
      Next(view, Target({3, 1, 2})),
      "waits: node 3 should lead and will take over once a majority of the replicas is in sync");
}

TEST(NextStepTest, AFailedTransferIsNotRepeatedAtOnce) {
  GroupView view = Group({1, 2, 3, 4});
  view.members[NodeId(2)].offered_lead = true;
  EXPECT_EQ(Next(view, Target({2, 1, 3, 4})),
            "waits: node 2 should lead and has not taken over; the transfer will be repeated");
  EXPECT_EQ(Next(view, Target({2, 3, 4})), "transfer 3: 1 2 3 4");
}

TEST(NextStepTest, NamesAVoterThatTheLeaderDoesNotReach) {
  GroupView view = Group({1, 2, 3});
  view.members[NodeId(3)] = {.reachable = false, .lag_entries = 10};
  const StepPlan plan = NextStep(view, Target({1, 2, 3}));
  EXPECT_EQ(plan.waits_for, "node 3 does not answer the leader");
  EXPECT_EQ(plan.silent, NodeId(3));
}

TEST(NextStepTest, WaitsForTheChangeBefore) {
  GroupView view = Group({1, 2, 3});
  view.may_change = false;
  EXPECT_EQ(Next(view, Target({1, 2, 4})),
            "waits: the last leader or membership change is not committed yet");
}

TEST(NextStepTest, RemovesTheDeadVoterFirst) {
  GroupView view = Group({1, 2, 3});
  view.members[NodeId(3)].reachable = false;
  EXPECT_EQ(Next(view, Target({1})), "remove 3: 1 2");
}

TEST(NextStepTest, NeverLeavesFewerThanALiveMajority) {
  GroupView view = Group({1, 2, 3});
  view.members[NodeId(3)].reachable = false;
  EXPECT_EQ(Next(view, Target({1, 3})),
            "waits: voter node 2 must be removed, but that would leave too few live voters: node 3 "
            "does not answer");
  view.members[NodeId(3)] = {.reachable = true, .lag_entries = 0, .damaged = true};
  EXPECT_EQ(Next(view, Target({1, 3})),
            "waits: voter node 2 must be removed, but that would leave too few live voters: node 3 "
            "is repairing its damaged log");
  view = Group({1, 2, 3}, {4});
  view.members[NodeId(2)].reachable = view.members[NodeId(3)].reachable = false;
  EXPECT_EQ(Next(view, Target({1, 2, 3, 4})),
            "waits: standby node 4 has caught up, but adding it would leave too few live voters");
}

TEST(NextStepTest, AVoterThatAnswersButDoesNotWorkLeavesFirstAndCountsForNothing) {
  for (const auto fault : {&MemberView::behind, &MemberView::disk_trouble, &MemberView::damaged}) {
    GroupView view = Group({1, 2, 3});
    view.members[NodeId(3)].*fault = true;
    EXPECT_EQ(Next(view, Target({1})), "remove 3: 1 2");
    const StepPlan plan = NextStep(view, Target({1, 3}));
    EXPECT_FALSE(plan.step.has_value());
    EXPECT_EQ(plan.blocker, NodeId(3));
  }
}

TEST(NextStepTest, AVoterThatHasMissedTheFreshEntryLeavesFirst) {
  GroupView view = Group({1, 2, 3});
  view.members[NodeId(3)].lacks_proof = true;
  EXPECT_EQ(Next(view, Target({1})), "remove 3: 1 2");
}

TEST(NextStepTest, ANodeWithAStopLeaseCountsAsStopped) {
  GroupTarget target = Target({1, 3});
  target.stopping = Ids({3});
  EXPECT_THAT(Next(Group({1, 2, 3}), target), testing::EndsWith("node 3 has a stop lease"));
  target.voters = Ids({1});
  EXPECT_EQ(Next(Group({1, 2, 3}), target), "remove 3: 1 2");
}

TEST(NextStepTest, KeepsItsVotersWhileTheTargetHasNoWorkingMajority) {
  GroupView view = Group({1, 2, 3, 4, 5});
  view.members[NodeId(5)].reachable = false;
  EXPECT_THAT(Next(view, Target({1, 5})), testing::EndsWith("node 5 does not answer"));
}

TEST(NextStepTest, FullVotersCountOnceMostAreFull) {
  GroupView view = Group({1, 2, 3});
  for (const NodeId node : Ids({1, 2, 3})) view.members[node].disk_trouble = true;
  EXPECT_EQ(Next(view, Target({1, 2})), "remove 3: 1 2");
}

TEST(NextStepTest, StepsThatMayCostAMajorityNameTheirWitnesses) {
  GroupView view = Group({1, 2, 3, 4});
  view.members[NodeId(2)].behind = true;
  EXPECT_EQ(NextStep(view, Target({1, 2, 4})).step->witnesses, Ids({1, 4}));
  EXPECT_EQ(NextStep(Group({1}, {2}), Target({1, 2})).step->witnesses, Ids({1, 2}));
  EXPECT_EQ(NextStep(Group({1, 2}, {3}), Target({1, 2, 3})).step->witnesses, Ids({}));
}

TEST(NextStepTest, ARecoveryNeedsNoEvidence) {
  GroupView view = Group({1, 2});
  view.members[NodeId(1)].disk_trouble = true;
  GroupTarget target = Target({1});
  target.deletes_copies = target.is_forced = true;
  const MembershipStep step = NextStep(view, target).step.value();
  EXPECT_EQ(step.kind, Kind::kRemove);
  EXPECT_TRUE(step.witnesses.empty() && step.to_verify.empty());
}

TEST(NextStepTest, CopiesAreDeletedOnlyBesideVerifiedAndRepairedOnes) {
  GroupView view = Group({1, 2, 3, 4, 5});
  GroupTarget target = Target({1, 2, 3});
  EXPECT_EQ(NextStep(view, target).step->to_verify, Ids({}));
  target.deletes_copies = true;
  EXPECT_EQ(NextStep(view, target).step->to_verify, Ids({1, 2, 3}));
  view.members[NodeId(3)].damaged = true;
  EXPECT_THAT(Next(view, target), testing::EndsWith("node 3 is repairing its damaged log"));
}

TEST(NextStepTest, APlannedIncreasePromotesOnlyWhenAllNewVotersHaveCaughtUp) {
  GroupView view = Group({1}, {2, 3});
  view.members[NodeId(3)].reachable = false;
  GroupTarget target = Target({1, 2, 3});
  EXPECT_EQ(Next(view, target), "waits: standby node 3 does not answer");
  target.is_recovering = true;
  EXPECT_EQ(Next(view, target), "promote 2: 1 2 3(standby)");
  EXPECT_EQ(Next(Group({1}, {2, 3}), Target({1, 2, 3})), "promote 2: 1 2 3(standby)");
}

TEST(NextStepTest, ARepairDoesNotWaitForAllNewVoters) {
  GroupView view = Group({1, 2, 3}, {4, 5});
  view.members[NodeId(5)].behind = true;
  EXPECT_THAT(Next(view, Target({1, 2, 3, 4, 5})), testing::StartsWith("waits: standby node 5"));
  view.members[NodeId(3)].reachable = false;
  EXPECT_EQ(Next(view, Target({1, 2, 3, 4, 5})), "promote 4: 1 2 3 4 5(standby)");
}

TEST(NextStepTest, ALeaderThatLeavesHandsOverBeforeTwoVotersRemain) {
  EXPECT_EQ(Next(Group({1, 2, 3}), Target({3})), "transfer 3: 1 2 3");
}

TEST(NextStepTest, ALeaderHandsOverBeforeItGoes) {
  EXPECT_EQ(Next(Group({1, 2, 3, 4}), Target({4, 2, 3})), "transfer 4: 1 2 3 4");
  GroupView view = Group({1, 2, 3, 4});
  view.members[NodeId(4)].behind = true;
  view.members[NodeId(2)].lag_entries = 3;
  EXPECT_EQ(Next(view, Target({4, 2, 3})), "transfer 3: 1 2 3 4");
  view.members[NodeId(2)].unfit_to_lead = view.members[NodeId(3)].unfit_to_lead = true;
  EXPECT_EQ(Next(view, Target({4, 2, 3})),
            "waits: leader node 1 must be removed, but no other voter has caught up to take over");
}

TEST(NextStepTest, LeadershipGoesToThePreferredWhenItIsSteady) {
  GroupView view = Group({1, 2, 3});
  EXPECT_EQ(Next(view, Target({2, 1, 3})), "transfer 2: 1 2 3");
  view.members[NodeId(2)].reachable_for_ms = 9'999;
  EXPECT_EQ(Next(view, Target({2, 1, 3})),
            "waits: node 2 should lead and will take over once it has been responsive for 10 s");
}

TEST(NextStepTest, AReportFromBeforeAMoveDoesNotBlameItsTarget) {
  GroupView view = Group({1, 2, 3});
  view.members.erase(NodeId(4));
  EXPECT_EQ(Next(view, Target({1, 2, 4})),
            "waits: the leader has not reported yet whether it can add node 4");
}

TEST(NextStepTest, StandbysOfGroupZeroComeAndGo) {
  GroupTarget target{.voters = Ids({1, 2, 3}), .standbys = Ids({4, 5})};
  EXPECT_EQ(Next(Group({1, 2, 3}), target), "add 4: 1 2 3 4(standby)");
  GroupView view = Group({1, 2, 3}, {4});
  view.members[NodeId(5)].reachable = false;
  EXPECT_EQ(Next(view, target), "waits: node 5 does not answer and cannot be added");
  EXPECT_EQ(Next(Group({1, 2, 3, 5}, {4}), target), "demote 5: 1 2 3 4(standby) 5(standby)");
  target.standbys.clear();
  EXPECT_EQ(Next(Group({1, 2, 3}, {4}), target), "remove 4: 1 2 3");
}

TEST(NextStepTest, ASilentStandbyHoldsNothingElseUp) {
  GroupTarget target{.voters = Ids({1, 2, 3}), .standbys = Ids({5})};
  GroupView view = Group({1, 2, 3, 4});
  view.members[NodeId(5)].reachable = false;
  EXPECT_EQ(Next(view, target), "remove 4: 1 2 3");
}

TEST(WithCommasTest, GroupsByThree) {
  EXPECT_EQ(WithCommas(0), "0");
  EXPECT_EQ(WithCommas(999), "999");
  EXPECT_EQ(WithCommas(1000), "1,000");
  EXPECT_EQ(WithCommas(1'203'112), "1,203,112");
}

}  // namespace
}  // namespace cairn::cluster
