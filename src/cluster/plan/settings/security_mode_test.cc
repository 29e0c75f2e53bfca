#include "cluster/plan/settings/security_mode.h"

#include <gtest/gtest.h>

#include "cluster/plan/cluster_testing.h"

namespace cairn::cluster {
namespace {

class SecurityModeTest : public testing::Test {
 protected:
  // As the nodes do: each reports whatever is new.
  SecurityMode Run(const std::vector<SecurityMode>& modes) {
    for (int round = 0; round < 2; ++round) {
      for (int32_t i = 0; i < std::ssize(modes); ++i) {
        const ReportSecurity report{NodeId(i + 1), modes[static_cast<size_t>(i)]};
        if (IsNews(metadata_, report)) Do(metadata_, report);
        EXPECT_FALSE(IsNews(metadata_, report));
      }
    }
    return metadata_.settings.security;
  }
  static constexpr SecurityMode kAll = protection::kAll;
  Metadata metadata_ = TestCluster(3);
};

TEST_F(SecurityModeTest, RisesWithTheLastNodeAndFallsOnlyByACommand) {
  for (const Protection& one : Protections()) {
    SCOPED_TRACE(one.name);
    metadata_ = TestCluster(3);
    const SecurityMode less = kAll & ~one.bit & ~one.dependents;
    EXPECT_EQ(Run({kAll, kAll, less}), less);
    EXPECT_EQ(Run({kAll, kAll, kAll}), kAll);
    EXPECT_EQ(Run({less, less, less}), kAll);
    EXPECT_TRUE(CheckSecurity(metadata_.settings, less).ToString().contains(one.name));

    Run({kAll, kAll, kAll});
    Do(metadata_, ChangeSettings{.lowered_security = one.bit});
    EXPECT_EQ(Run({kAll, kAll, kAll}), less);
    EXPECT_EQ(Run({kAll, less, kAll}), less);
    EXPECT_EQ(Run({kAll, kAll, kAll}), kAll);
  }
}

TEST_F(SecurityModeTest, AnOperatorRequiresOnlyWhatAllNodesHave) {
  Run({kAll, kAll, protection::kTls});
  EXPECT_FALSE(Apply(metadata_, ChangeSettings{.raised_security = protection::kLogins}).ok());
  Do(metadata_, ChangeSettings{.lowered_security = protection::kTls});
  Do(metadata_, ChangeSettings{.raised_security = protection::kTls});
  EXPECT_EQ(Run({kAll, kAll, protection::kTls}), protection::kTls);
}

TEST_F(SecurityModeTest, ADeadNodeNeitherDelaysItNorEndsALowering) {
  Do(metadata_, SetNodeState{NodeId(3), NodeState::kDead});
  EXPECT_EQ(Run({kAll, kAll, 0}), kAll);

  Do(metadata_, ChangeSettings{.lowered_security = protection::kLogins});
  const SecurityMode less = kAll & ~protection::kLogins;
  EXPECT_EQ(Run({kAll, kAll, less}), less);
  Do(metadata_, SetNodeState{NodeId(3), NodeState::kActive});
  EXPECT_EQ(Run({kAll, kAll, less}), less);
}

}  // namespace
}  // namespace cairn::cluster
