#include "kafka_rpc/groups/topic_pattern.h"

#include <gtest/gtest.h>

namespace cairn::kafka_rpc {
namespace {

TEST(TopicPatternTest, ConvertsNamedGroups) {
  EXPECT_EQ(ToRe2Syntax("(?<team>[a-z]+)-(?<kind>.*)"), "(?P<team>[a-z]+)-(?P<kind>.*)");
  EXPECT_EQ(ToRe2Syntax(R"(\\(?<a>x)[[:alpha:]]\Q(\E(?<b>y))"),
            R"(\\(?P<a>x)[[:alpha:]]\Q(\E(?P<b>y))");
}

TEST(TopicPatternTest, LeavesEverythingElseUnchanged) {
  for (const char* pattern :
       {"", "(?P<a>x)", "(?<=a)b", "(?<!a)b", R"(\(?<a>)", R"(\Q(?<a>\E)", R"(\Q(?<a>)", "[(?<a>]",
        "[](?<a>]", "[^](?<a>]", R"([\](?<a>])", "[[:alpha:](?<a>]", "[", "[^", "\\", "[\\"}) {
    EXPECT_EQ(ToRe2Syntax(pattern), pattern);
  }
}

}  // namespace
}  // namespace cairn::kafka_rpc
