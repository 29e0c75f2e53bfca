#include "base/json.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace cairn::base {
namespace {

TEST(JsonTest, OnlyOrderedJsonKeepsTheOrderOfMembers) {
  EXPECT_EQ(DumpJson(ParseJson(R"({"b": 1, "a": [2]})")), R"({"a":[2],"b":1})");
  EXPECT_EQ(DumpJson(ParseOrderedJson(R"({"b": 1, "a": [2]})")), R"({"b":1,"a":[2]})");
}

TEST(JsonTest, BadTextIsDiscardedWithoutAnException) {
  for (const char* text : {"", "{", "[1] 2", "\"\xff\""}) {
    EXPECT_TRUE(ParseJson(text).is_discarded()) << text;
    EXPECT_TRUE(ParseOrderedJson(text).is_discarded()) << text;
  }
}

TEST(JsonTest, BytesThatAreNotUtf8AreReplaced) {
  EXPECT_EQ(DumpJson(nlohmann::json("a\xff")), "\"a\uFFFD\"");
  EXPECT_EQ(DumpJson(nlohmann::ordered_json("a\xff")), "\"a\uFFFD\"");
}

TEST(JsonTest, TheStyleIndentsAndEscapes) {
  EXPECT_EQ(DumpJson(ParseJson("[\"\u00e9\"]"), {.indent = 2, .ascii_only = true}),
            "[\n  \"\\u00e9\"\n]");
}

}  // namespace
}  // namespace cairn::base
