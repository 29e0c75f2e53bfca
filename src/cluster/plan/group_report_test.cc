#include "cluster/plan/group_report.h"

#include <gtest/gtest.h>

namespace cairn::cluster {
namespace {

// The flags, time and lag in entries of the last member end a report without lag in bytes.
constexpr size_t kLegacyMemberBytes = 17;

std::string ReportOf(const MemberView& member) {
  GroupView view;
  view.configuration = consensus::Configuration::OfVoters({NodeId(2)});
  view.members[NodeId(2)] = member;
  return Encode(GroupReport{{GroupId(7), view}});
}

MemberView MemberIn(const std::string& bytes) {
  return DecodeGroupReport(bytes).value().at(GroupId(7)).members.at(NodeId(2));
}

TEST(GroupReportTest, CarriesTheLeadersJudgement) {
  const MemberView member = MemberIn(ReportOf(
      {.reachable = true, .lag_entries = 3, .behind = true, .disk_trouble = true, .lag_bytes = 9}));
  EXPECT_EQ(member.lag_bytes, 9U);
  EXPECT_TRUE(member.behind);
  EXPECT_TRUE(member.disk_trouble);
}

TEST(GroupReportTest, JudgesTheMembersOfAnOlderLeaderByEntries) {
  for (const uint64_t lag : {kLegacyInSyncEntries, kLegacyInSyncEntries + 1}) {
    std::string bytes = ReportOf({.reachable = true, .lag_entries = lag});
    EXPECT_TRUE(MemberIn(bytes).keeps_up());
    bytes[bytes.size() - kLegacyMemberBytes] &= 7;  // the flags that release 0.3 writes
    EXPECT_EQ(MemberIn(bytes).keeps_up(), lag == kLegacyInSyncEntries);
  }
}

}  // namespace
}  // namespace cairn::cluster
