#include "base/offset_spans.h"

#include <gtest/gtest.h>

namespace cairn::base {
namespace {

TEST(OffsetSpansTest, TextRoundTripsAndRejectsWhatIsNoSet) {
  const OffsetSpans spans = {{5, 8}, {9, 11}};
  EXPECT_EQ(SpansText(spans), "5+3 1+2");
  EXPECT_EQ(ParseSpans(" 5+1  0+2 1+2"), spans);
  for (const char* text : {"5", "5+0", "-1+2", "1+2+3", "1+1 9223372036854775807+1"}) {
    EXPECT_FALSE(ParseSpans(text)) << text;
  }
  EXPECT_EQ(SpansWithin(spans, {6, 9}), (OffsetSpans{{6, 8}}));
  EXPECT_TRUE(Covers(spans, OffsetSpan{9, 11}));
  EXPECT_FALSE(Covers(spans, OffsetSpan{7, 10}));
}

}  // namespace
}  // namespace cairn::base
