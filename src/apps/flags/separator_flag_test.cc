#include "apps/flags/separator_flag.h"

#include <gtest/gtest.h>

namespace cairn::apps {
namespace {

// A text with zeros in it.
template <size_t kSize>
std::string Bytes(const char (&text)[kSize]) {
  return {text, kSize - 1};
}

std::string Separator(const std::string& typed) {
  CLI::App app;
  std::string separator;
  AddKeySeparator(app, separator, "");
  app.parse(std::vector<std::string>{"--key-separator=" + typed});
  return separator;
}

TEST(SeparatorFlagTest, ReadsEscapesAsTheyAreTyped) {
  EXPECT_EQ(Separator(R"(\t)"), "\t");
  EXPECT_EQ(Separator("\t"), "\t");
  EXPECT_EQ(Separator(R"(\0)"), Bytes("\0"));
  EXPECT_EQ(Separator(R"(\x1f\x1E)"), "\x1f\x1e");
  EXPECT_EQ(Separator(R"(: \t)"), ": \t");
}

TEST(SeparatorFlagTest, EverythingElseIsItself) {
  for (const char* text :
       {"::", ",", R"(\)", R"(\\)", R"(\x)", R"(\xg1)", R"(C:\data)", "\xc3\xa9"}) {
    EXPECT_EQ(Separator(text), text);
  }
}

}  // namespace
}  // namespace cairn::apps
