#include "security/tls/distinguished_name.h"

#include <gtest/gtest.h>

#include <string_view>

namespace cairn::security {
namespace {

// The same certificates, as OpenSSL 3.0, the principal of Java 17 and its keytool print them.
struct Spellings {
  std::string_view openssl;
  std::string_view kafka;
  std::string_view keytool;
};
constexpr Spellings kSpellings[] = {
    {"emailAddress=it@example.com,CN=guest,O=Example",
     "1.2.840.113549.1.9.1=#160e6974406578616d706c652e636f6d,CN=guest,O=Example",
     "EMAILADDRESS=it@example.com, CN=guest, O=Example"},
    {R"(CN=a=b#c,serialNumber=42,O=Example\, Inc.,street=Main St,C=DE)",
     R"(CN=a\=b\#c,2.5.4.5=#13023432,O=Example\, Inc.,STREET=Main St,C=DE)",
     R"(CN="a=b#c", SERIALNUMBER=42, O="Example, Inc.", STREET=Main St, C=DE)"},
    {"title=Dr,UID=u1+OU=x+CN=y,DC=org", "2.5.4.12=#0c024472,CN=y+OU=x+UID=u1,DC=org",
     "T=Dr, CN=y + OU=x + UID=u1, DC=org"},
    {R"(CN=\ pad\ ,O=Müller \<x\>\;\"q\")", R"(CN=\ pad\ ,O=Müller \<x\>\;\"q\")",
     R"(CN=" pad ", O="Müller <x>;\"q\"")"},
    {R"(GN=J,SN=Doe,CN=\#x)", R"(2.5.4.42=#0c014a,2.5.4.4=#0c03446f65,CN=\#x)",
     R"(GIVENNAME=J, SURNAME=Doe, CN="#x")"}};

TEST(DistinguishedNameTest, EachSpellingGivesThoseOfOpensslAndKafka) {
  for (const Spellings& one : kSpellings) {
    for (const std::string_view typed : {one.openssl, one.kafka, one.keytool}) {
      const auto name = DistinguishedName::Parse(typed);
      ASSERT_TRUE(name) << typed;
      EXPECT_EQ(name->text, one.openssl) << typed;
      EXPECT_EQ(name->kafka_text, one.kafka) << typed;
    }
  }
}

TEST(DistinguishedNameTest, HasTheCommonNameWithoutEscapes) {
  EXPECT_EQ(DistinguishedName::Parse(R"(cn=Doe\2c John,o=Example)")->common_name, "Doe, John");
  EXPECT_EQ(DistinguishedName::Parse("OU=shop,O=Example")->common_name, "");
}

TEST(DistinguishedNameTest, OtherTextIsNoName) {
  for (const char* const text : {"", "shop", "YQ==", "=a", "CN=", "CN=a,", "CN=a,b", "CN=\"a",
                                 "CN=a\\", "CN=#", "CN=#0", "CN=#0c05", "CN=\xff", "team=a"}) {
    EXPECT_FALSE(DistinguishedName::Parse(text)) << text;
  }
}

}  // namespace
}  // namespace cairn::security
