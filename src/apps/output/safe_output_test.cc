#include "apps/output/safe_output.h"

#include <gtest/gtest.h>

#include <sstream>

namespace cairn::apps {
namespace {

TEST(SafeOutputTest, TextPassesAndControlCharactersDoNot) {
  std::ostringstream stream;
  {
    const SafeOutput safe(stream);
    stream << "group\tK\xc3\xb6ln " << 7 << '\n'
           << "a\x1b[31m" << '\xc2' << '\x9b' << "b" << std::flush;
    EXPECT_EQ(stream.str(), "group\tK\xc3\xb6ln 7\na\\u001b[31m\\u009bb");
    stream << "\xe2\x80";
  }
  stream << "\x1b";
  EXPECT_EQ(stream.str(), "group\tK\xc3\xb6ln 7\na\\u001b[31m\\u009bb\\xe2\\x80\x1b");
}

TEST(SafeOutputTest, AStreamThatFailsSaysSo) {
  class Full final : public std::streambuf {};
  Full full;
  std::ostream stream(&full);
  const SafeOutput safe(stream);
  stream << "a";
  EXPECT_FALSE(stream.good());
}

}  // namespace
}  // namespace cairn::apps
