#include "apps/records/record_printer.h"

#include <gtest/gtest.h>

#include <fstream>

#include "apps/records/record_json.h"
#include "env/temporary_directory_testing.h"

namespace cairn::apps {
namespace {

std::string Print(const RecordPrinter& printer, std::string_view topic, int32_t partition) {
  std::string out = "before\n";
  printer.Append({.offset = 7, .timestamp_ms = 9, .key = "k", .value = "v"}, topic, partition,
                 decoding::RecordDecoder({}, "orders"), out);
  return out.substr(std::string("before\n").size());
}

TEST(RecordPrinterTest, JsonSaysFromWhereARecordIs) {
  const RecordPrinter printer("json", "ignored");
  EXPECT_EQ(Print(printer, "", -1), R"({"offset":7,"timestamp_ms":9,"key":"k","value":"v"})"
                                    "\n");
  const std::string line = Print(printer, "orders", 2);
  EXPECT_EQ(line,
            R"({"topic":"orders","partition":2,"offset":7,"timestamp_ms":9,"key":"k","value":"v"})"
            "\n");
  // `cairn produce --jsonl` takes it.
  JsonRecord record;
  EXPECT_EQ(record.Parse(line), absl::OkStatus());
  EXPECT_EQ(record.record().value, "v");
}

TEST(RecordPrinterTest, TextHasTheKeyWhenThereIsASeparator) {
  EXPECT_EQ(Print(RecordPrinter("value", ""), "orders", 2), "v\n");
  EXPECT_EQ(Print(RecordPrinter("value", ": "), "orders", 2), "k: v\n");
  EXPECT_EQ(Print(RecordPrinter("raw", ""), "orders", 2), "v");
}

TEST(RecordPrinterTest, PrintsBinaryRecordsAsJsonWhereThereIsASchema) {
  const env::TemporaryDirectory folder;
  std::ofstream(folder.path() + "/orders.cbor").flush();
  const decoding::RecordDecoder decoder({.folder = folder.path()}, "orders");
  const auto print = [&](const char* format, const std::string& value) {
    std::string out;
    RecordPrinter(format, "")
        .Append({.offset = 7, .timestamp_ms = 9, .value = value}, "", -1, decoder, out);
    return out;
  };
  const std::string value("\x81\x01");
  EXPECT_EQ(print("value", value), "[1]\n");
  EXPECT_EQ(print("raw", value), value);
  const std::string line = print("json", value);
  EXPECT_EQ(line, R"({"offset":7,"timestamp_ms":9,"value_base64":"gQE=","value_json":"[1]"})"
                  "\n");
  JsonRecord record;
  EXPECT_EQ(record.Parse(line), absl::OkStatus());
  EXPECT_EQ(record.record().value, value) << "stored again, it is what it was";
  EXPECT_EQ(print("value", "\x81"), "\x81\n");
  EXPECT_EQ(
      print("json", "\x81"),
      R"({"offset":7,"timestamp_ms":9,"value_base64":"gQ==","value_note":"it ends too early"})"
      "\n");
}

}  // namespace
}  // namespace cairn::apps
