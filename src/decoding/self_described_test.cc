#include "decoding/self_described.h"

#include <gtest/gtest.h>

#include <string>

#include "base/hex.h"

namespace cairn::decoding {
namespace {

using Decoder = absl::Status(ByteReader&, JsonText&);

// Decodes all of the hexadecimal bytes, and returns the JSON or the error.
std::string Read(Decoder decode, const char* hex) {
  const std::string bytes = base::BytesOfHex(hex).value();
  ByteReader reader(bytes);
  JsonText json;
  const absl::Status status = decode(reader, json);
  if (!status.ok()) return std::string(status.message());
  return reader.empty() ? json.text() : "it goes on";
}

// Most are examples of RFC 8949, appendix A.
TEST(SelfDescribedTest, ReadsCbor) {
  const std::pair<const char*, const char*> cases[] = {
      {"00", "0"},
      {"1818", "24"},
      {"1bffffffffffffffff", "18446744073709551615"},
      {"3903e7", "-1000"},
      {"3bffffffffffffffff", "-18446744073709551616"},
      {"f93c00", "1"},
      {"f90001", "5.960464477539063e-08"},
      {"f9c400", "-4"},
      {"f97c00", "\"Infinity\""},
      {"fa47c35000", "100000"},
      {"fb3ff199999999999a", "1.1"},
      {"f5", "true"},
      {"f6", "null"},
      {"f7", "null"},
      {"c11a514b67b0", R"("2013-03-21T20:04:00Z")"},
      {"c1fb41d452d9ec200000", R"("2013-03-21T20:04:00.5Z")"},
      {"c249010000000000000000", R"("18446744073709551616")"},
      {"c349010000000000000000", R"("-18446744073709551617")"},
      {"d82063616263", R"({"tag":32,"value":"abc"})"},
      {"d9d9f701", "1"},
      {"f0", R"({"simple":16})"},
      {"a1f000", "it contains a key that is neither a string nor a number"},
      {"d9010082644f736c6fd81900",
       "it uses CBOR string references (tag 25), which are not supported"},
      {"4401020304", "\"AQIDBA==\""},
      {"62c3bc", "\"\xc3\xbc\""},
      {"7f657374726561646d696e67ff", "\"streaming\""},
      {"9f018202039f0405ffff", "[1,[2,3],[4,5]]"},
      {"a201020304", R"({"1":2,"3":4})"},
      {"bf61610161629f0203ffff", R"({"a":1,"b":[2,3]})"},
      {"a0", "{}"},
  };
  for (const auto& [hex, json] : cases) EXPECT_EQ(Read(DecodeCbor, hex), json) << hex;
}

TEST(SelfDescribedTest, ReadsMessagePack) {
  const std::pair<const char*, const char*> cases[] = {
      {"7f", "127"},
      {"ff", "-1"},
      {"cfffffffffffffffff", "18446744073709551615"},
      {"d080", "-128"},
      {"d1ff7f", "-129"},
      {"d38000000000000000", "-9223372036854775808"},
      {"ca3fc00000", "1.5"},
      {"cb3ff199999999999a", "1.1"},
      {"c2", "false"},
      {"c0", "null"},
      {"a3616263", R"("abc")"},
      {"d903616263", R"("abc")"},
      {"c403010203", R"("AQID")"},
      {"82a16101a162920203", R"({"a":1,"b":[2,3]})"},
      {"8101c3", R"({"1":true})"},
      {"d6ff00000001", R"("1970-01-01T00:00:01Z")"},
      {"d7ff7735940000000001", R"("1970-01-01T00:00:01.5Z")"},
      {"c70cff00000000ffffffffffffffff", R"("1969-12-31T23:59:59Z")"},
      {"d60500000001", R"({"type":5,"bytes":"AAAAAQ=="})"},
      {"dc0002c0c0", "[null,null]"},
  };
  for (const auto& [hex, json] : cases) EXPECT_EQ(Read(DecodeMessagePack, hex), json) << hex;
}

TEST(SelfDescribedTest, RefusesWhatIsBrokenOrTooDeep) {
  for (Decoder* decode : {DecodeCbor, DecodeMessagePack}) {
    EXPECT_EQ(Read(decode, ""), "it ends too early");
  }
  EXPECT_EQ(Read(DecodeCbor, "9f01"), "it ends too early");
  EXPECT_EQ(Read(DecodeCbor, "5affffffff00"), "it ends too early");
  EXPECT_EQ(Read(DecodeCbor, "1c"), "it is not valid CBOR");
  EXPECT_EQ(Read(DecodeCbor, "61ff"), "it contains a string that is not valid UTF-8");
  EXPECT_EQ(Read(DecodeCbor, "a18000"), "it contains a key that is neither a string nor a number");
  EXPECT_EQ(Read(DecodeMessagePack, "c1"), "it is not valid MessagePack");
  EXPECT_EQ(Read(DecodeMessagePack, "819000"),
            "it contains a key that is neither a string nor a number");
  EXPECT_EQ(Read(DecodeMessagePack, "ddffffffff"), "it ends too early");
  const std::string lists(100'000, '\x81');
  ByteReader cbor(lists);
  JsonText json;
  EXPECT_EQ(DecodeCbor(cbor, json).message(), "it is more than 64 levels deep");
  const std::string tags(1'000'000, '\xc1');
  ByteReader tagged(tags);
  JsonText other;
  EXPECT_EQ(DecodeCbor(tagged, other).message(), "it is more than 64 levels deep");
}

}  // namespace
}  // namespace cairn::decoding
