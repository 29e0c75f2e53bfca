#include "decoding/schema_registry.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_format.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/status_testing.h"
#include "decoding/record_decoder.h"

namespace cairn::decoding {
namespace {

struct TaggedRecord {
  struct Header {
    std::string_view name;
    std::optional<std::string_view> value;
  };
  std::optional<std::string_view> value;
  std::vector<Header> headers = {};
};

class SchemaRegistryTest : public testing::Test {
 protected:
  struct StoppedClock final : env::Clock {
    int64_t MonotonicNs() const override { return ms * 1'000'000; }
    int64_t WallMs() const override { return ms; }
    int64_t ms = 0;
  };

  void Register(const std::string& path, const char* type, const std::string& schema,
                const char* references = "[]") {
    const nlohmann::json body = {
        {"schemaType", type}, {"schema", schema}, {"references", base::ParseJson(references)}};
    bodies_[path] = base::DumpJson(body);
  }
  DecodedRecord Decode(int id, const std::string& hex) {
    return RecordDecoder({.registry = registry_}, "orders")
        .Value(base::BytesOfHex(absl::StrFormat("00%08x%s", id, hex)).value());
  }

  std::map<std::string, std::string> bodies_;
  bool down_ = false;
  size_t requests_ = 0;
  StoppedClock clock_;
  std::shared_ptr<SchemaRegistry> registry_ = std::make_shared<SchemaRegistry>(
      [this](const std::string& path, int64_t /*timeout_ms*/) -> absl::StatusOr<std::string> {
        ++requests_;
        if (down_) return absl::UnavailableError("down");
        if (!bodies_.contains(path)) return absl::NotFoundError("not found");
        return bodies_[path];
      },
      clock_);
};

TEST_F(SchemaRegistryTest, FetchesASchemaAndItsReferencesOnce) {
  Register("/subjects/shop%2Fitem/versions/2", "AVRO",
           R"({"type":"record","name":"shop.Item","fields":[{"name":"sku","type":"string"}]})");
  Register("/schemas/ids/1", "AVRO", R"({"type":"array","items":"shop.Item"})",
           R"([{"name":"shop.Item","subject":"shop/item","version":2}])");
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Decode(1, "02024100").json, R"([{"sku":"A"}])");
  EXPECT_EQ(requests_, 2U);
  EXPECT_EQ(Decode(1, "02").note,
            "registry schema 1: it contains a number that is too long or truncated");
}

TEST_F(SchemaRegistryTest, ShowsEveryFieldOfProtobuf) {
  Register("/schemas/ids/1", "PROTOBUF", R"(syntax = "proto3";
      import "google/protobuf/timestamp.proto"; import "confluent/meta.proto";
      enum Status { PENDING = 0; }
      message Other {}
      message Order { int32 id = 1 [(confluent.field_meta).doc = "x"]; Status status = 2; bool gift = 3;
                      google.protobuf.Timestamp at = 4; map<int32, string> notes = 5; optional int32 unset = 6; })");
  EXPECT_EQ(
      Decode(1, "02020807220208012a050801120141").json,
      R"({"id":7,"status":"PENDING","gift":false,"at":"1970-01-01T00:00:01Z","notes":{"1":"A"}})");
  Register("/schemas/ids/2", "PROTOBUF", R"(syntax = "proto2";
      message P { optional int32 id = 1; optional group G = 3 { optional int32 a = 4; } extensions 10 to 15; }
      extend P { optional int32 more = 10; })");
  EXPECT_EQ(Decode(2, "0008011b20041c5009").json, R"({"id":1,"g":{"a":4},"[more]":9})");
}

TEST_F(SchemaRegistryTest, NamesTheFaultOfASchema) {
  Register("/schemas/ids/1", "PROTOBUF", "syntax = \"proto3\";\nmessage {");
  EXPECT_THAT(Decode(1, "00").note, testing::HasSubstr("line 2"));
  std::string deep;
  for (int i = 0; i < 50'000; ++i) deep += "message A {";
  Register("/schemas/ids/2", "PROTOBUF", deep);
  EXPECT_THAT(Decode(2, "00").note, testing::HasSubstr("nested too deeply"));
  bodies_["/schemas/ids/3"] = "<html>";
  EXPECT_THAT(Decode(3, "00").note, testing::HasSubstr("is not a schema"));
}

TEST_F(SchemaRegistryTest, BoundsTheRequestsAfterFailures) {
  for (int id = 1; id < 100; ++id) EXPECT_NE(Decode(id, "00").note, "");
  EXPECT_EQ(requests_, SchemaRegistry::kMaxFailures);
  clock_.ms += SchemaRegistry::kRetryMs;
  down_ = true;
  for (int id = 1; id < 100; ++id) EXPECT_THAT(Decode(id, "00").note, testing::EndsWith("down"));
  EXPECT_EQ(requests_, SchemaRegistry::kMaxFailures + 1);
  clock_.ms += SchemaRegistry::kRetryMs;
  down_ = false;
  Register("/schemas/ids/1", "JSON", "{}");
  EXPECT_EQ(Decode(1, "7b7d").json, "{}");
}

TEST_F(SchemaRegistryTest, BinaryKeysHaveALimitOfTheirOwn) {
  const RecordDecoder decoder({.registry = registry_}, "orders");
  for (int id = 1; id < 100; ++id)
    decoder.Key(base::BytesOfHex(absl::StrFormat("0070%06x", id)).value());
  EXPECT_EQ(requests_, SchemaRegistry::kMaxFailures);
  Register("/schemas/ids/1", "JSON", "{}");
  EXPECT_EQ(Decode(1, "7b7d").json, "{}");
}

TEST_F(SchemaRegistryTest, OnlyAnOutageIsAnErrorAndIsNeverHidden) {
  const RecordDecoder decoder({.registry = registry_, .hides_failures = true}, "orders");
  const auto record_of = [](std::string_view value) { return TaggedRecord{.value = value}; };
  const std::string unknown = base::BytesOfHex("000000000100").value();
  EXPECT_OK(decoder.FetchValueSchema(record_of(unknown)));
  EXPECT_EQ(decoder.Value(unknown).note, "");

  down_ = true;
  EXPECT_OK(decoder.FetchValueSchema(record_of("text")));
  for (const std::string& value :
       {base::BytesOfHex("000000000200").value(), std::string(20, '\1')}) {
    EXPECT_EQ(decoder.FetchValueSchema(record_of(value)).code(), absl::StatusCode::kUnavailable);
    EXPECT_THAT(decoder.Value(value).note, testing::EndsWith("down"));
  }
}

TEST(RegistryOptionsTest, RejectsUrlsThatWouldLeakOrMislead) {
  const auto check = [](const char* url) {
    RegistryOptions options;
    options.url = url;
    return CheckRegistryOptions(options);
  };
  EXPECT_TRUE(check("http://127.0.0.1:8081/prefix/").ok());
  for (const char* url : {"127.0.0.1:8081", "http://", "http://a,http://b", "http://u:secret@a"}) {
    EXPECT_FALSE(check(url).ok()) << url;
    EXPECT_THAT(std::string(check(url).message()), testing::Not(testing::HasSubstr("secret")));
  }
}

}  // namespace
}  // namespace cairn::decoding
