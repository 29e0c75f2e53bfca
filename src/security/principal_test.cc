#include "security/principal.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "security/acl/acl_table.h"
#include "security/caller.h"
#include "security/super_users.h"
#include "security/tls/tls_identity.h"
#include "security/users/user.h"

namespace cairn::security {
namespace {

using TextPairs = std::vector<std::pair<std::string, std::string>>;

TEST(PrincipalTest, IsReadAsPeopleTypeIt) {
  for (const auto& [typed, text] :
       TextPairs{{"shop", "User:shop"},
                 {" user : Shop ", "User:Shop"},
                 {"*", "User:*"},
                 {"GROUP:Sales, EMEA", "Group:Sales, EMEA"},
                 {"partner:ann", "User:partner:ann"},
                 {"User:group:ann", "User:group:ann"},
                 {"*.example.com", "User:*.example.com"},
                 {"cn=shop, o=Example", "User:CN=shop,O=Example"},
                 {"CN = shop", "User:CN=shop"},
                 {R"(CN=shop\ )", R"(User:CN=shop\ )"},
                 {"2.5.4.5=#13023432,CN=shop", "User:2.5.4.5=#13023432,CN=shop"},
                 {"uid=ann,ou=people,dc=example", "User:uid=ann,ou=people,dc=example"},
                 {"Group:cn=admins, ou=it", "Group:cn=admins, ou=it"}}) {
    EXPECT_EQ(Principal::Parse(typed).text(), text);
    EXPECT_EQ(CheckNewPrincipal(text, {}), absl::OkStatus());
  }
}

TEST(PrincipalTest, OneThatMatchesNoClientIsRejectedWithTheCause) {
  for (const auto& [text, cause] : TextPairs{{"user:bulk", "write \"User:bulk\""},
                                             {"User: bulk", "write \"User:bulk\""},
                                             {"User:CN=a, O=b", "write \"User:CN=a,O=b\""},
                                             {"Role:bulk", "User or Group"},
                                             {"User:", "empty"},
                                             {"User:User:bulk", "two types"},
                                             {"User:bu*", "wildcards"},
                                             {"User:CN=*,O=b", "wildcards"},
                                             {"Group:*", "wildcards"},
                                             {"User:shop,bulk", "one principal"},
                                             {"User:shop;User:bulk", "one principal"},
                                             {"Group:a,Group:b", "one principal"},
                                             {"User:CN=a,O=Example, Inc.", "as \\,"},
                                             {"User:O = b, CN = a", "RFC2253"},
                                             {"User:/O=b/CN=a", "RFC2253"}}) {
    const absl::Status status = CheckNewPrincipal(text, {});
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << text;
    EXPECT_THAT(std::string(status.message()), testing::HasSubstr(cause)) << text;
  }
}

TEST(PrincipalTest, AnExistingUserIsAcceptedWhateverItsName) {
  UserTable table;
  table.users.Set("Doe, John", {});
  EXPECT_EQ(CheckNewPrincipal("User:Doe, John", table), absl::OkStatus());
}

TEST(PrincipalTest, ARuleThatIsRejectedAsNewStillAppliesFromTheLog) {
  for (const AclRule& rule :
       std::vector<AclRule>{{.name = "t", .principal = "user:bulk"},
                            {.name = " t", .principal = "User:bulk"},
                            {.name = "t*", .principal = "User:bulk"},
                            {.name = "*", .prefixed = true, .principal = "User:bulk"}}) {
    EXPECT_TRUE(absl::IsInvalidArgument(CheckNewRule(rule, {}))) << Describe(rule);
    EXPECT_EQ(AclTable().Change({&rule, 1}, {}), absl::OkStatus()) << Describe(rule);
  }
  EXPECT_EQ(CheckNewRule({.name = "*", .principal = "User:*"}, {}), absl::OkStatus());
}

TEST(PrincipalTest, SuperUsersCountAsTypedAndAsMeant) {
  const SuperUsers users({"user:ops", "cn=root, o=Example"});
  EXPECT_TRUE(users.Contains(Caller{.subject = "ops"}));
  EXPECT_TRUE(users.Contains(Caller{.subject = "user:ops"}));
  EXPECT_TRUE(users.Contains(CallerNamed(Principal::User("CN=root,O=Example"))));
  EXPECT_FALSE(users.Contains(CallerNamed(Principal::User("CN=root"))));
}

TEST(PrincipalTest, ACertificateHasItsCommonNameAndBothSpellingsOfItsFullName) {
  const PeerCertificate certificate{
      .common_name = "a", .distinguished_name = *DistinguishedName::Parse("serialNumber=42,CN=a")};
  const std::vector<std::string> expected = {"User:a", "User:*", "User:serialNumber=42,CN=a",
                                             "User:2.5.4.5=#13023432,CN=a"};
  EXPECT_EQ(AllPrincipalsOf({.subject = "a", .principals = certificate.principals()}), expected);
  EXPECT_THAT(AllPrincipalsOf(CallerNamed(Principal::Parse("serialNumber=42,CN=a"))),
              testing::IsSupersetOf(expected));
}

TEST(PrincipalTest, OnlyAclRulesKnowACertificateWithoutACommonName) {
  const PeerCertificate certificate{.distinguished_name = *DistinguishedName::Parse("OU=shop")};
  EXPECT_EQ(TlsIdentity{.acl_rules = true}.SubjectOf(certificate), "OU=shop");
  EXPECT_EQ(TlsIdentity().SubjectOf(certificate), "");
}

}  // namespace
}  // namespace cairn::security
