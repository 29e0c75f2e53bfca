#include "console/record_filter.h"

#include <gtest/gtest.h>

#include <string>

namespace cairn::console {
namespace {

log::RecordView Valued(std::string_view value) {
  log::RecordView record;
  record.value = value;
  return record;
}

RecordFilter Of(std::string_view text, std::string_view field = "") {
  return RecordFilter::Make(text, field).value();
}

TEST(RecordFilterTest, FindsTextInKeyValueAndHeadersWhateverItsCase) {
  log::RecordView record;
  record.key = "Order-17";
  record.value = std::string_view("\xff\x00\x01 J\xc3\x9cRGEN", 11);
  record.headers = {{"trace", "aBc"}, {"empty", std::nullopt}};
  for (const char* text : {"order-17", "j\xc3\xbcrgen", "TRACE", "ABC", ""}) {
    EXPECT_TRUE(Of(text).Matches(record)) << text;
  }
  for (const char* text : {"order-18", "order.17", "traceabc"}) {
    EXPECT_FALSE(Of(text).Matches(record)) << text;
  }
}

TEST(RecordFilterTest, FindsFieldsOfJson) {
  const log::RecordView record =
      Valued(R"( {"customer": {"id": 42, "name": "J\u00fcrgen"}, "http.status": 200,
               "items": [{"sku": "A-1"}, {"sku": "B-2"}], "paid": true, "note": null})");
  const std::pair<const char*, const char*> there[] = {
      {"42", "customer.id"},  {"j\xc3\xbcrgen", "customer.name"},
      {"200", "http.status"}, {"b-2", "items.1.sku"},
      {"true", "paid"},       {"null", "note"},
      {"", "customer"},       {"", "note"}};
  for (const auto& [text, field] : there) EXPECT_TRUE(Of(text, field).Matches(record)) << field;
  const std::pair<const char*, const char*> missing[] = {
      {"4", "customer.id"}, {"42", "id"}, {"", "customer.age"}, {"", "items.2"}, {"", "items.x"}};
  for (const auto& [text, field] : missing) EXPECT_FALSE(Of(text, field).Matches(record)) << field;
  EXPECT_FALSE(Of("", "a").Matches(Valued("{\"a\":")));
  EXPECT_FALSE(Of("", "a").Matches(Valued("no JSON: a")));
}

TEST(RecordFilterTest, AcceptsOrRejectsTheNotationsOfJqAndJsonPath) {
  const log::RecordView record =
      Valued(R"({"id":7,"$ref":7,"a[b]":7,"x.y":7,"items":[{"sku":1},{"sku":7}]})");
  for (const char* field : {"$.id", ".id", "$['id']", R"(.["x.y"])", "items[1].sku", "items[*].sku",
                            ".items[].sku", "$ref", "a[b]"}) {
    EXPECT_TRUE(Of("7", field).Matches(record)) << field;
  }
  EXPECT_FALSE(Of("7", "items[0].sku").Matches(record));
  for (const char* field : {"$..sku", "items[-1]", "items[0:1]", "items[?(@.sku)]", "items[0"}) {
    EXPECT_FALSE(RecordFilter::Make("", field).ok()) << field;
  }
}

TEST(RecordFilterTest, ComparesNumbersByValue) {
  for (const char* json : {R"({"n":1e+05})", R"({"n":100000})", R"({"n":100000.0})"}) {
    for (const char* text : {"100000", "100000.00", "1e5"}) {
      EXPECT_TRUE(Of(text, "n").Matches(Valued(json))) << json << text;
      EXPECT_TRUE(Of(text, "n").MayMatch(json)) << json << text;
    }
    EXPECT_FALSE(Of("10000", "n").Matches(Valued(json))) << json;
  }
  EXPECT_TRUE(Of("1.71", "n").Matches(Valued(R"({"n":"1.7100"})")));
  EXPECT_FALSE(Of("123", "n").Matches(Valued(R"({"n":"0123"})")));
  EXPECT_FALSE(Of("9007199254740993", "n").Matches(Valued(R"({"n":9007199254740992,"m":1e1})")));
}

TEST(RecordFilterTest, ManyBracketsAreNoTrouble) {
  const std::string deep = R"({"a":)" + std::string(500'000, '[') + std::string(500'000, ']') + "}";
  EXPECT_FALSE(Of("x", "a").Matches(Valued(deep)));
  EXPECT_TRUE(Of("", "a").Matches(Valued(deep)));
}

TEST(RecordFilterTest, RefusesWhatNobodyTypes) {
  EXPECT_FALSE(RecordFilter::Make(std::string(1025, 'x'), "").ok());
  EXPECT_FALSE(RecordFilter::Make("\xff", "").ok());
}

TEST(RecordFilterTest, FindsTextThatJsonHasEscaped) {
  const std::string json =
      R"({"a":"M\u00FCller \ud83d\ude42 \ud83d","url":"http:\/\/x\/\"y\"","b":"\\u0041"})";
  for (const char* text :
       {"m\xc3\x9cller", "\xf0\x9f\x99\x82", "http://x/\"y\"", "M\\u00fc", "\\u0041"}) {
    EXPECT_TRUE(Of(text).Matches(Valued(json))) << text;
    EXPECT_TRUE(Of(text).MayMatch("\\" + json)) << text;
  }
  for (const char* text : {"Muller", R"("b":"A)", R"("b":"\A)"}) {
    EXPECT_FALSE(Of(text).Matches(Valued(json))) << text;
  }
  EXPECT_FALSE(Of("absent").MayMatch("a length of \\\x02 and \\n"));
}

}  // namespace
}  // namespace cairn::console
