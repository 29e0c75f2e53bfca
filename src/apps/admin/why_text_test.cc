#include "apps/admin/why_text.h"

#include <gtest/gtest.h>

namespace cairn::apps {
namespace {

TEST(WhyTextTest, SaysInTheEndWhetherThereIsAnythingToWaitFor) {
  const WaitInfo clock{"node 3 (three)",
                       "its clock is 3 hours behind the clocks of most other nodes"};
  const WaitInfo disk{"node 3 (three)", "its disk is full"};
  EXPECT_EQ(WhyText({}), "all is as it should be\n");
  EXPECT_EQ(WhyText({clock}),
            "node 3 (three): its clock is 3 hours behind the clocks of most other nodes\n"
            "all else is as it should be\n");
  EXPECT_EQ(WhyText({disk}), "node 3 (three): its disk is full\n");
  EXPECT_EQ(WhyText({clock, disk}).find("as it should be"), std::string::npos);
}

}  // namespace
}  // namespace cairn::apps
