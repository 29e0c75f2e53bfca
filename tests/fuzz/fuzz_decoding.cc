// A record as the console decodes it by a schema. The result must be JSON, within the limits.
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string_view>

#include "base/check.h"
#include "decoding/avro_schema.h"
#include "decoding/self_described.h"

namespace {

using cairn::decoding::AvroSchema;
using cairn::decoding::ByteReader;
using cairn::decoding::JsonText;

constexpr char kSchema[] = R"({"type": "record", "name": "R", "fields": [
  {"name": "n", "type": "long"}, {"name": "s", "type": "string"}, {"name": "f", "type": "float"},
  {"name": "d", "type": {"type": "bytes", "logicalType": "decimal", "scale": 3}},
  {"name": "t", "type": {"type": "long", "logicalType": "timestamp-nanos"}},
  {"name": "e", "type": {"type": "enum", "name": "E", "symbols": ["A", "B"]}},
  {"name": "m", "type": {"type": "map", "values": {"type": "array", "items": "null"}}},
  {"name": "next", "type": ["null", "R"]}]})";

void Check(const absl::Status& status, const JsonText& json) {
  CAIRN_CHECK(json.text().size() <= cairn::decoding::kMaxDecodedBytes + 128, "JSON has a limit");
  CAIRN_CHECK(!status.ok() || nlohmann::json::accept(json.text()), "what is read is JSON");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const AvroSchema* const schema = new AvroSchema(*AvroSchema::Parse(kSchema));
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const auto decode : {cairn::decoding::DecodeCbor, cairn::decoding::DecodeMessagePack}) {
    ByteReader bytes(input);
    JsonText json;
    Check(decode(bytes, json), json);
  }
  ByteReader bytes(input);
  JsonText json;
  Check(schema->Decode(bytes, json), json);
  if (const auto parsed = AvroSchema::Parse(input); parsed.ok()) (void)parsed->Fingerprint();
  return 0;
}
