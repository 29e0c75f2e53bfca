#include "apps/records/record_json.h"

#include <gtest/gtest.h>

#include <random>

namespace cairn::apps {
namespace {

std::string ToJson(const ConsumedRecord& record) {
  std::string out;
  AppendJson(record, -1, out);
  return out;
}

TEST(RecordJsonTest, EscapesTextAndEncodesOtherBytes) {
  EXPECT_EQ(ToJson({.offset = 3, .timestamp_ms = 5, .value = "a\"\\\n\x01\xc3\xa9"}),
            "{\"offset\":3,\"timestamp_ms\":5,\"value\":\"a\\\"\\\\\\n\\u0001\xc3\xa9\"}\n");
  EXPECT_EQ(ToJson({.value = "\xff"}),
            "{\"offset\":0,\"timestamp_ms\":0,\"value_base64\":\"/w==\"}\n");
  EXPECT_EQ(ToJson({}), "{\"offset\":0,\"timestamp_ms\":0,\"value\":null}\n");
}

TEST(RecordJsonTest, TakesOverlongAndSurrogateSequencesForBytes) {
  for (const char* bytes :
       {"\xc0\x80", "\xe0\x80\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xc3"}) {
    EXPECT_NE(ToJson({.value = bytes}).find("value_base64"), std::string::npos);
  }
}

TEST(RecordJsonTest, AnyBytesComeBack) {
  std::minstd_rand random(1);
  JsonRecord parsed;
  for (int i = 0; i < 2000; ++i) {
    std::string value(random() % 40, '\0');
    for (char& byte : value) {
      byte = static_cast<char>(random() % (random() % 2 == 0 ? 128 : 256));
    }
    ASSERT_TRUE(parsed.Parse(ToJson({.key = value, .value = value})).ok());
    ASSERT_EQ(parsed.record().value, value);
    ASSERT_EQ(parsed.record().key, value);
  }
}

TEST(RecordJsonTest, WhatConsumePrintsIsTaken) {
  const std::vector<Header> headers = {{.name = "trace", .value = "abc"}, {.name = "none"}};
  std::string line;
  AppendJson({.offset = 3, .timestamp_ms = 5, .key = "k", .value = "v", .headers = headers}, 2,
             line);
  JsonRecord parsed;
  ASSERT_TRUE(parsed.Parse(line).ok());
  const Record& record = parsed.record();
  EXPECT_EQ(record.key, "k");
  EXPECT_EQ(record.value, "v");
  EXPECT_EQ(record.timestamp_ms, 5);
  ASSERT_EQ(record.headers.size(), 2u);
  EXPECT_EQ(record.headers[0].value, "abc");
  EXPECT_EQ(record.headers[1].value, std::nullopt);
}

TEST(RecordJsonTest, NullMeansNone) {
  JsonRecord parsed;
  ASSERT_TRUE(parsed
                  .Parse(R"({"key":null,"value":"v","headers":null,"timestamp_ms":null,)"
                         R"("key_base64":null})")
                  .ok());
  EXPECT_EQ(parsed.record().key, std::nullopt);
  EXPECT_TRUE(parsed.record().headers.empty());
  EXPECT_EQ(parsed.record().timestamp_ms, 0);
}

TEST(RecordJsonTest, HeadersMayBeAnObject) {
  JsonRecord parsed;
  ASSERT_TRUE(parsed.Parse(R"({"value":"v","headers":{"none":null,"trace":"abc"}})").ok());
  ASSERT_EQ(parsed.record().headers.size(), 2u);
  EXPECT_EQ(parsed.record().headers[0].value, std::nullopt);
  EXPECT_EQ(parsed.record().headers[1].name, "trace");
  EXPECT_EQ(parsed.record().headers[1].value, "abc");
  EXPECT_FALSE(parsed.Parse(R"({"value":"v","headers":{"a":1}})").ok());
}

TEST(RecordJsonTest, OtherLayoutsThanLinesAreNamed) {
  JsonRecord parsed;
  const auto refusal = [&](const char* line) { return std::string(parsed.Parse(line).message()); };
  EXPECT_NE(refusal(R"([{"value":"a"},{"value":"b"}])").find("a JSON array"), std::string::npos);
  EXPECT_NE(refusal("  [").find("jq -c '.[]'"), std::string::npos);
  EXPECT_NE(refusal("{").find("jq -c ."), std::string::npos);
  EXPECT_NE(refusal("{\"value\":\"a\"}\r{\"value\":\"b\"}\r").find("tr '\\r'"), std::string::npos);
  EXPECT_NE(parsed.ParseAsValue("[", "").message().find("a JSON array"), std::string::npos);
  EXPECT_NE(parsed.ParseAsValue(R"([{"id":1}])", "id").message().find("a JSON array"),
            std::string::npos);
}

TEST(RecordJsonTest, WhatKcatPrintsIsTaken) {
  JsonRecord parsed;
  ASSERT_TRUE(parsed
                  .Parse(R"({"topic":"x","partition":0,"offset":8,"tstype":"create","ts":9,)"
                         R"("broker":1,"headers":["trace","abc","none",null],"key":"7",)"
                         R"("payload":"world"})")
                  .ok());
  const Record& record = parsed.record();
  EXPECT_EQ(record.key, "7");
  EXPECT_EQ(record.value, "world");
  EXPECT_EQ(record.timestamp_ms, 9);
  ASSERT_EQ(record.headers.size(), 2u);
  EXPECT_EQ(record.headers[0].name, "trace");
  EXPECT_EQ(record.headers[1].value, std::nullopt);
  ASSERT_TRUE(parsed.Parse(R"({"ts":-1,"key":null,"payload":null})").ok());
  EXPECT_EQ(parsed.record().timestamp_ms, 0);
  EXPECT_EQ(parsed.record().value, std::nullopt);
}

TEST(RecordJsonTest, AnUnknownFieldIsRefusedWithTheNearestKnownOne) {
  JsonRecord parsed;
  const auto refusal = [&](const char* line) { return std::string(parsed.Parse(line).message()); };
  EXPECT_NE(refusal(R"({"value":"v","header":[]})")
                .find(R"(unknown field "header"; did you mean )"
                      R"("headers"?)"),
            std::string::npos);
  EXPECT_NE(refusal(R"({"user":"alice"})").find("--json-value"), std::string::npos);
  EXPECT_NE(refusal(R"({"headers":[{"nam":"n"}]})").find(R"("name")"), std::string::npos);
}

TEST(RecordJsonTest, ALongNumberKeepsAllItsDigitsAsAKey) {
  JsonRecord parsed;
  const std::string line = R"({"a":{"id":1},"b":"\"id\":2","id" : 89000000000000000011,"c":3})";
  ASSERT_TRUE(parsed.ParseAsValue(line, "id").ok());
  EXPECT_EQ(parsed.record().key, "89000000000000000011");
  EXPECT_FALSE(parsed.ParseAsValue(R"({"id":[89000000000000000011]})", "id").ok());
}

TEST(RecordJsonTest, ALineOfOtherJsonIsAValueAndHoldsItsKey) {
  JsonRecord parsed;
  const std::string line = R"({"user": "alice", "id": 7})";
  ASSERT_TRUE(parsed.ParseAsValue(line, "user").ok());
  EXPECT_EQ(parsed.record().key, "alice");
  EXPECT_EQ(parsed.record().value, line);
  ASSERT_TRUE(parsed.ParseAsValue(line, "id").ok());
  EXPECT_EQ(parsed.record().key, "7");
  ASSERT_TRUE(parsed.ParseAsValue("[1]", "").ok());
  EXPECT_EQ(parsed.record().key, std::nullopt);
  for (const char* wrong : {"{}", "[1]", "{", R"({"user":null})"}) {
    EXPECT_FALSE(parsed.ParseAsValue(wrong, "user").ok()) << wrong;
  }
}

TEST(RecordJsonTest, SaysWhatIsWrongWithALine) {
  JsonRecord record;
  for (const char* wrong :
       {"", "7", "{", R"({"value":7})", R"({"value_base64":"*"})", R"({"headers":7})",
        R"({"headers":[{"value":"v"}]})", R"({"timestamp_ms":"now"})"}) {
    EXPECT_FALSE(record.Parse(wrong).ok()) << wrong;
  }
}

TEST(RecordJsonTest, TheKeyFieldMayBeNested) {
  JsonRecord parsed;
  const std::string line =
      R"({"a.b":"top","a":{"b":"below","c":"]"},"items":[{"n":[0,1]}, {"n": 1.50 }],"x[":"odd"})";
  for (const auto& [field, key] : {std::pair("a.b", "top"),
                                   {"$.a.c", "]"},
                                   {"items[1].n", "1.50"},
                                   {"items.0.n.1", "1"},
                                   {"x[", "odd"}}) {
    ASSERT_TRUE(parsed.ParseAsValue(line, field).ok()) << field;
    EXPECT_EQ(parsed.record().key, key) << field;
  }
  for (const char* wrong : {"items[*].n", "a.d", "items[-1]"}) {
    EXPECT_FALSE(parsed.ParseAsValue(line, wrong).ok()) << wrong;
  }
}

TEST(RecordJsonTest, AKeyToEncodeKeepsTheOrderOfItsMembers) {
  JsonRecord parsed;
  const std::string line = R"({"key": {"tenant":"a","id":1.0}, "value": null})";
  ASSERT_TRUE(parsed.Parse(line, {.key = true}).ok());
  EXPECT_EQ(parsed.record().key, R"({"tenant":"a","id":1.0})");
  ASSERT_TRUE(parsed.ParseAsValue(line, "key", {.key = true}).ok());
  EXPECT_EQ(parsed.record().key, R"({"tenant":"a","id":1.0})");
}

}  // namespace
}  // namespace cairn::apps
