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

TEST(RecordFilterTest, ManyBracketsAreNoTrouble) {
  const std::string deep = R"({"a":)" + std::string(500'000, '[') + std::string(500'000, ']') + "}";
  EXPECT_FALSE(Of("x", "a").Matches(Valued(deep)));
  EXPECT_TRUE(Of("", "a").Matches(Valued(deep)));
}

TEST(RecordFilterTest, RefusesWhatNobodyTypes) {
  EXPECT_FALSE(RecordFilter::Make(std::string(1025, 'x'), "").ok());
  EXPECT_FALSE(RecordFilter::Make("\xff", "").ok());
}

}  // namespace
}  // namespace cairn::console
