#include "apps/access/acl_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "apps/access/kafka_acls.h"

namespace cairn::apps {
namespace {

std::vector<std::string> TextsOfRules(const absl::StatusOr<std::vector<security::AclRule>>& rules) {
  std::vector<std::string> texts;
  for (const security::AclRule& rule : rules.value()) texts.push_back(Describe(rule));
  return texts;
}

TEST(AclWordsTest, MakeOneRuleForEachOperationAndResource) {
  EXPECT_THAT(
      TextsOfRules(RulesOf({.principal = "*",
                            .operations = "Consume, DESCRIBE_CONFIGS",
                            .topics = {"shop-*"},
                            .groups = {"*"},
                            .deny = true})),
      testing::ElementsAre("deny User:* read on topic shop-*", "deny User:* read on group *",
                           "deny User:* describe-configs on topic shop-*",
                           "deny User:* describe-configs on group *"));
}

TEST(AclWordsTest, AreReadAsPeopleTypeThem) {
  AclWords words{.principal = "user: bulk", .operations = "read", .groups = {R"(a, b\,c,)"}};
  EXPECT_THAT(
      TextsOfRules(RulesOf(words)),
      testing::ElementsAre("allow User:bulk read on group a", "allow User:bulk read on group b,c"));
  words.literal = true;
  EXPECT_THAT(TextsOfRules(RulesOf(words)),
              testing::ElementsAre(R"(allow User:user: bulk read on group a, b\,c,)"));
  EXPECT_FALSE(RulesOf({.principal = "a", .operations = "read", .topics = {"t", " "}}).ok());
}

TEST(AclWordsTest, RejectPatternsAndRulesWithoutAResource) {
  EXPECT_FALSE(RulesOf({.principal = "a", .operations = "read", .topics = {"*-orders"}}).ok());
  EXPECT_FALSE(RulesOf({.principal = "a", .operations = "read"}).ok());
  EXPECT_FALSE(RulesOf({.principal = "a", .operations = ",", .cluster = true}).ok());
}

TEST(ReadKafkaAclsTest, KeepsEveryRuleOrNone) {
  const std::string list =
      "Current ACLs for resource `ResourcePattern(resourceType=TRANSACTIONAL_ID, name=a, "
      "patternType=PREFIXED)`: \r\n"
      "\t(principal=User:CN=a,O=b, host=10.0.0.1, operation=ALL, permissionType=DENY)\r\n";
  EXPECT_THAT(TextsOfRules(ReadKafkaAcls(list)),
              testing::ElementsAre("deny User:CN=a,O=b all on transactional-id a* from 10.0.0.1"));
  EXPECT_FALSE(
      ReadKafkaAcls(list + "(principal=User:a, host=h, operation=ALL, permissionType=DENY)").ok());
  EXPECT_FALSE(ReadKafkaAcls(list + "Error while executing ACL command").ok());
}

}  // namespace
}  // namespace cairn::apps
