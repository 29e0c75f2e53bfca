#include "decoding/record_decoder.h"

#include <gmock/gmock.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "base/hex.h"
#include "env/temporary_directory_testing.h"
#include "log/v1/log.pb.h"

namespace cairn::decoding {
namespace {

using testing::HasSubstr;
using namespace std::string_literals;

constexpr char kOrder[] = R"({"type": "record", "name": "Order", "namespace": "shop", "fields": [
  {"name": "id", "type": "long"},
  {"name": "customer", "type": ["null", "string"]},
  {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}},
  {"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "Item", "fields": [
    {"name": "sku", "type": "string"}, {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}}]}}},
  {"name": "former", "type": ["null", "Order"]},
  {"name": "by_day", "type": {"type": "map", "values": "int"}},
  {"name": "weight", "type": "double"},
  {"name": "hash", "type": {"type": "fixed", "name": "Hash", "size": 2}}]})";

// A record of kOrder: 17, "ann", PAID, one item for 12.34, no earlier order, {"mon": -2}, 0.5, two
// bytes.
const std::string kOrderBytes =
    "\x22\x02\x06"
    "ann"
    "\x02"
    "\x02\x04"
    "A1"
    "\x04\x04\xd2"
    "\x00\x00"
    "\x02\x06mon\x03\x00"
    "\x00\x00\x00\x00\x00\x00\xe0\x3f"
    "\xff\x01"s;
constexpr char kOrderJson[] =
    R"({"id":17,"customer":"ann","state":"PAID","items":[{"sku":"A1","price":"12.34"}],)"
    R"("former":null,"by_day":{"mon":-2},"weight":0.5,"hash":"/wE="})";

class RecordDecoderTest : public testing::Test {
 protected:
  void Put(const std::string& name, const std::string& content) {
    const std::filesystem::path path = folder_.path() + "/" + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << content;
  }
  DecodedRecord Value(const std::string& bytes, const std::string& topic = "orders") {
    return RecordDecoder({.folder = folder_.path()}, topic).Value(bytes);
  }

  env::TemporaryDirectory folder_;
};

TEST_F(RecordDecoderTest, ReadsAvroOfItsTopicAlone) {
  EXPECT_FALSE(RecordDecoder({.folder = folder_.path()}, "orders").may_decode());
  Put("orders.avsc", kOrder);
  EXPECT_TRUE(RecordDecoder({.folder = folder_.path()}, "orders").may_decode());
  EXPECT_FALSE(RecordDecoder({.folder = folder_.path()}, "other").may_decode());
  EXPECT_EQ(Value(kOrderBytes).json, kOrderJson);
  EXPECT_EQ(Value(kOrderBytes).note, "");
  EXPECT_EQ(Value(kOrderBytes, "other").json, "");
}

TEST_F(RecordDecoderTest, SaysWhyARecordDoesNotFit) {
  Put("orders.avsc", kOrder);
  const auto why = [&](const std::string& bytes) {
    const DecodedRecord read = Value(bytes);
    EXPECT_EQ(read.json, "");
    return read.note;
  };
  EXPECT_EQ(why(kOrderBytes.substr(0, 9)), "it ends too early");
  EXPECT_EQ(why(kOrderBytes + "x"), "it has 1 trailing bytes");
  EXPECT_EQ(why("\x22\x06"), "the schema has no branch 3");
  EXPECT_EQ(why("{\"id\":17}"), "the schema has no branch 17");
  Put("orders.avsc", R"({"type":"record","name":"R","fields":[{"name":"f","type":"Missing"}]})");
  EXPECT_THAT(why("x"), HasSubstr("orders.avsc: it does not define the type \"Missing\""));
  Put("orders.avsc", "no schema");
  EXPECT_THAT(why("x"), HasSubstr("it is not valid JSON"));
}

TEST_F(RecordDecoderTest, ARecordCannotBeDeeperOrLargerThanItsLimits) {
  Put("orders.avsc",
      R"({"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]}]})");
  EXPECT_EQ(Value(std::string(1 << 20, '\x02')).note, "it is more than 64 levels deep");
  Put("orders.avsc", R"({"type":"array","items":"null"})");
  EXPECT_EQ(Value("\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01").note, "its JSON form exceeds 4 MiB")
      << "an endless list of nothing";
}

TEST_F(RecordDecoderTest, FollowsTheNumbersOfARegistry) {
  Put("orders.avsc", kOrder);
  const std::string numbered = "\x00\x00\x00\x00\x11"s + kOrderBytes;
  EXPECT_EQ(Value(numbered).json, kOrderJson);
  EXPECT_EQ(Value(numbered).note,
            "written with registry schema 17, and decoded with the topic's schema");
  Put("ids/17.avsc",
      R"({"type":"record","name":"Old","fields":[{"name":"name","type":"string"}]})");
  EXPECT_EQ(Value("\x00\x00\x00\x00\x11\x06"
                  "ann"s)
                .json,
            R"({"name":"ann"})");
  EXPECT_EQ(Value("\x00\x00\x00\x00\x11\x06"
                  "ann"s,
                  "any")
                .json,
            R"({"name":"ann"})");
  EXPECT_EQ(Value(numbered).json, "") << "it says itself what it is";
  Put("events.json", "");
  EXPECT_EQ(Value("\x00\x00\x00\x00\x12{\"a\":1}"s, "events").json, R"({"a":1})");
}

TEST_F(RecordDecoderTest, ReadsKeysByTheirOwnSchemas) {
  Put("keys/orders.avsc", R"("long")");
  const RecordDecoder decoder({.folder = folder_.path()}, "orders");
  EXPECT_EQ(decoder.Key("\x22").json, "17");
  EXPECT_EQ(decoder.Value("\x22").json, "");
}

TEST_F(RecordDecoderTest, ReadsSelfDescribedRecordsWhereAFileSaysSo) {
  const std::string cbor =
      "\xa1\x61"
      "a\x01";
  EXPECT_EQ(Value(cbor).json, "");
  Put("orders.cbor", "");
  EXPECT_EQ(Value(cbor).json, R"({"a":1})");
  EXPECT_EQ(Value(cbor + cbor).note, "it has 4 trailing bytes");
  Put("metrics.msgpack", "");
  EXPECT_EQ(Value("\x81\xa1"
                  "a\x01",
                  "metrics")
                .json,
            R"({"a":1})");
}

TEST_F(RecordDecoderTest, ShowsLogicalTypesAndAmbiguousBranchesOfAvro) {
  struct Case {
    const char* schema;
    const char* hex;
    const char* json;
  };
  const Case cases[] = {
      {R"({"type":"bytes","logicalType":"decimal","precision":76,"scale":38})",
       "220080a566ecaf47bb7ec3833fb000000000", R"("1.71000000000000000000000000000000000000")"},
      {R"({"type":"bytes","logicalType":"decimal","precision":4,"scale":3})", "02ff",
       R"("-0.001")"},
      {R"({"type":"bytes","logicalType":"decimal","precision":4})", "04ff00", R"("-256")"},
      {R"({"type":"bytes","logicalType":"decimal","precision":64,"scale":127})", "0201",
       R"("AQ==")"},
      {R"({"type":"int","logicalType":"date"})", "01", R"("1969-12-31")"},
      {R"({"type":"int","logicalType":"time-millis"})", "02", R"("00:00:00.001")"},
      {R"({"type":"long","logicalType":"timestamp-millis"})", "d00f", R"("1970-01-01T00:00:01Z")"},
      {R"({"type":"long","logicalType":"local-timestamp-micros"})", "02",
       R"("1970-01-01T00:00:00.000001")"},
      {R"({"type":"long","logicalType":"timestamp-millis"})", "feffffffffffffffff01",
       "9223372036854775807"},
      {R"("double")", "00000000006af840", "100000"},
      {R"(["null","string","long"])", "020241", R"("A")"},
      {R"([{"type":"record","name":"Created","fields":[]},{"type":"record","name":"Deleted","fields":[]}])",
       "02", R"({"Deleted":{}})"},
  };
  for (const Case& one : cases) {
    Put("orders.avsc", one.schema);
    EXPECT_EQ(Value(base::BytesOfHex(one.hex).value()).json, one.json) << one.schema;
  }
}

TEST_F(RecordDecoderTest, AcceptsAvroAsItsToolsWriteIt) {
  Put("orders.avsc", "/* names */ {\"type\":\"string\",\"doc\":\"http://x\"} // all\n");
  EXPECT_EQ(Value(base::BytesOfHex("0241").value()).json, R"("A")");
  EXPECT_EQ(Value(base::BytesOfHex("c301c70345637248018f0241").value()).json, R"("A")");
  EXPECT_THAT(Value(base::BytesOfHex("c301000345637248018f0241").value()).note,
              HasSubstr("another Avro schema"));
  Put("orders.avsc", base::BytesOfHex("fffe220069006e0074002200").value());  // "int" in UTF-16
  EXPECT_EQ(Value("\x0e").json, "7");
  Put("orders.avsc", kOrder);
  EXPECT_EQ(Value(base::BytesOfHex("c30109e3527dd3c69330").value() + kOrderBytes).json, kOrderJson);
}

TEST_F(RecordDecoderTest, SaysWhenAPrefixIsAGuess) {
  Put("orders.avsc", R"({"type":"record","name":"R","fields":[{"name":"sensor","type":"int"},
      {"name":"samples","type":{"type":"array","items":"int"}}]})");
  const DecodedRecord plain = Value(base::BytesOfHex("00082818000000").value());
  EXPECT_EQ(plain.json, R"({"sensor":0,"samples":[20,12,0,0]})");
  EXPECT_EQ(plain.note, "");
  Put("orders.avsc", R"({"type":"fixed","name":"F","size":6})");
  EXPECT_THAT(Value(base::BytesOfHex("000000000207").value()).note,
              HasSubstr("wrong if it was written with registry schema 2"));
}

TEST_F(RecordDecoderTest, LooksForAMessageInTheFileThatDeclaresTheNamedOne) {
  google::protobuf::FileDescriptorSet files;
  ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(R"(
      file { name: "order.proto" message_type { name: "Order" field { name: "id" number: 1 type: TYPE_INT32 } } }
      file { name: "refund.proto" message_type { name: "Refund" field { name: "cents" number: 1 type: TYPE_INT32 } } })",
                                                            &files));
  Put("ids/3.desc", files.SerializeAsString());
  Put("ids/3.message", "Order");
  EXPECT_EQ(Value(base::BytesOfHex("0000000003000807").value()).json, R"({"id":7})");
}

// The file that declares `message`, after the files that it imports.
void AddFiles(const google::protobuf::FileDescriptor& file,
              google::protobuf::FileDescriptorSet& files) {
  for (int i = 0; i < file.dependency_count(); ++i) AddFiles(*file.dependency(i), files);
  for (const auto& known : files.file()) {
    if (known.name() == file.name()) return;
  }
  file.CopyTo(files.add_file());
}

TEST_F(RecordDecoderTest, ReadsProtobufByADescriptorFile) {
  google::protobuf::FileDescriptorSet files;
  AddFiles(*logapi::v1::Record::descriptor()->file(), files);
  Put("orders.desc", files.SerializeAsString());
  Put("orders.message", "log.v1.Record\n");
  logapi::v1::Record record;
  record.set_value("v");
  record.set_timestamp_ms(5);
  const std::string bytes = record.SerializeAsString();
  EXPECT_EQ(Value(bytes).json,
            R"({"value":"dg==","offset":"0","term":"0","type":0,"headers":[],"timestamp_ms":"5"})");
  EXPECT_EQ(Value(bytes + "\xfa\x7f\x01z").note,
            "4 of its 9 bytes are fields that log.v1.Record does not have");
  EXPECT_EQ(Value("\xfa\x7f\x01z").note, "it has no field of log.v1.Record");
  EXPECT_EQ(Value("\xff\xff").note, "it is not a valid log.v1.Record message");
  const int index = logapi::v1::Record::descriptor()->index();
  const std::string path = "\x02"s + static_cast<char>(index * 2);
  EXPECT_EQ(Value("\x00\x00\x00\x00\x11"s + path + bytes).json, Value(bytes).json);
  Put("orders.message", "log.v1.Nothing");
  EXPECT_THAT(Value(bytes).note, HasSubstr("it has no message \"log.v1.Nothing\""));
  Put("orders.desc", "no descriptor");
  EXPECT_THAT(Value(bytes).note, HasSubstr("it is not a descriptor set"));
}

}  // namespace
}  // namespace cairn::decoding
