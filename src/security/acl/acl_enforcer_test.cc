#include "security/acl/acl_enforcer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "base/strings.h"
#include "env/sim/sim_random.h"
#include "security/access.h"

namespace cairn::security {
namespace {

AclRule TopicRule(std::string principal, AclOperation operation, std::string name) {
  const bool prefixed = name.size() > 1 && name.ends_with('*');
  if (prefixed) name.pop_back();
  return {.name = std::move(name),
          .prefixed = prefixed,
          .principal = std::move(principal),
          .operation = operation};
}

AclRule Denial(AclRule rule) {
  rule.deny = true;
  return rule;
}

Permission ForTopic(Action action) { return PermissionFor(action, AclResource::kTopic); }

class AclAccessTest : public testing::Test {
 protected:
  AclAccessTest() { access_.UseAcls({.super_users = SuperUsers({"admin", "Group:ops"})}); }

  void Add(const std::vector<AclRule>& rules) {
    ASSERT_EQ(table_.Change(rules, {}), absl::OkStatus());
    access_.SetAcls(table_);
  }
  bool May(std::string user, Action action, std::string_view object,
           std::string address = "10.0.0.1:9") {
    const Resource resource = ParsePolicyObject(object);
    return access_
        .Check({.subject = std::move(user), .address = std::move(address)},
               PermissionFor(action, resource.kind), {.name = resource.name})
        .ok();
  }

  AclTable table_;
  Access access_;
};

TEST_F(AclAccessTest, ServesOnlySuperUsersUntilTheRulesAreKnown) {
  EXPECT_TRUE(May("admin", Action::kCluster, "*"));
  EXPECT_TRUE(
      absl::IsUnavailable(access_.Check({.subject = "shop"}, ForTopic(Action::kConsume), {"t"})));
  Add({});
  EXPECT_TRUE(absl::IsPermissionDenied(
      access_.Check({.subject = "shop"}, ForTopic(Action::kConsume), {"t"})));
  EXPECT_TRUE(absl::IsUnauthenticated(access_.Check({}, ForTopic(Action::kConsume), {"t"})));
}

TEST_F(AclAccessTest, ARuleForAllTopicsCoversNothingElse) {
  Add({TopicRule("User:shop", AclOperation::kAll, "*")});
  EXPECT_TRUE(May("shop", Action::kDelete, "orders"));
  EXPECT_FALSE(May("shop", Action::kConsume, "group:orders"));
  EXPECT_FALSE(May("shop", Action::kProduce, "transaction:orders"));
  EXPECT_FALSE(May("shop", Action::kDescribe, "*"));
  EXPECT_FALSE(May("shop", Action::kCluster, "*"));
}

TEST_F(AclAccessTest, AnOperationOnTheClusterCanStandInUnlessADenialIsFinal) {
  Add({{.resource = AclResource::kCluster,
        .name = "kafka-cluster",
        .principal = "User:shop",
        .operation = AclOperation::kCreate},
       Denial(TopicRule("User:shop", AclOperation::kCreate, "ledger"))});
  const Caller shop{.subject = "shop"};
  Permission create = ForTopic(Action::kCreate);
  EXPECT_FALSE(access_.May(shop, create, {.name = "orders"}));
  create.or_on_cluster = AclOperation::kCreate;
  EXPECT_TRUE(access_.May(shop, create, {.name = "orders"}));
  EXPECT_TRUE(access_.May(shop, create, {.name = "ledger"}));
  create.denial_is_final = true;
  EXPECT_TRUE(access_.May(shop, create, {.name = "orders"}));
  EXPECT_EQ(access_.Check(shop, create, {.name = "ledger"}).message(),
            "shop not permitted (requires create on topic ledger, or create on "
            "the cluster)");
  EXPECT_FALSE(May("shop", Action::kProduce, "orders"));
}

TEST_F(AclAccessTest, ATopicsNameNeverStandsForAnotherResource) {
  Add({{.resource = AclResource::kGroup, .name = "*", .principal = "User:shop"},
       {.resource = AclResource::kCluster, .name = "kafka-cluster", .principal = "User:shop"}});
  for (const char* const name : {"group:g", "*"}) {
    EXPECT_FALSE(access_.May({.subject = "shop"}, ForTopic(Action::kDescribe), {.name = name}));
  }
  EXPECT_FALSE(access_.CheckSomewhere({.subject = "shop"}, ForTopic(Action::kProduce)).ok());
}

TEST_F(AclAccessTest, ADenialForAnyPrincipalOfTheCallerDecides) {
  AclRule from_lab = Denial(TopicRule("User:*", AclOperation::kWrite, "shop-ledger"));
  from_lab.host = "10.2.0.0/16";
  Add({TopicRule("User:shop", AclOperation::kAll, "shop-*"), from_lab,
       Denial(TopicRule("Group:interns", AclOperation::kRead, "shop-*"))});
  EXPECT_TRUE(May("shop", Action::kProduce, "shop-ledger"));
  EXPECT_TRUE(May("shop", Action::kProduce, "shop-ledger", "[fe80::1%eth0]:9"));
  EXPECT_FALSE(May("shop", Action::kProduce, "shop-ledger", "10.2.7.7:9"));
  EXPECT_FALSE(May("shop", Action::kProduce, "shop-ledger", "[::ffff:10.2.7.7]:9"));
  const auto in = [](const char* group) {
    return Caller{.subject = "shop",
                  .principals = std::make_shared<std::vector<std::string>>(1, group)};
  };
  EXPECT_FALSE(access_.May(in("Group:interns"), ForTopic(Action::kConsume), {"shop-ledger"}));
  EXPECT_TRUE(
      access_.May(in("Group:ops"), PermissionFor(Action::kCluster, AclResource::kCluster), {}));
}

TEST_F(AclAccessTest, ARemovedRuleStopsAtOnceAndRaisesTheVersion) {
  const std::vector<AclRule> rules = {TopicRule("User:shop", AclOperation::kRead, "t")};
  Add(rules);
  ASSERT_TRUE(May("shop", Action::kConsume, "t"));
  const uint64_t version = access_.version();
  EXPECT_FALSE(access_.SetAcls(table_));
  ASSERT_TRUE(table_.Change({}, rules).ok());
  EXPECT_TRUE(access_.SetAcls(table_));
  EXPECT_GT(access_.version(), version);
  EXPECT_FALSE(May("shop", Action::kConsume, "t"));
  EXPECT_EQ(table_, AclTable());
}

TEST_F(AclAccessTest, AnIdempotentProducerNeedsWriteOnSomeTopic) {
  Add({TopicRule("User:a", AclOperation::kWrite, "*"),
       TopicRule("User:b", AclOperation::kWrite, "x-*"),
       Denial(TopicRule("User:b", AclOperation::kWrite, "x-")),
       TopicRule("User:c", AclOperation::kWrite, "x-y*"),
       Denial(TopicRule("User:c", AclOperation::kAll, "x-*")),
       TopicRule("User:d", AclOperation::kRead, "*")});
  for (const auto& [user, may] : {std::pair("a", true), {"b", true}, {"c", false}, {"d", false}}) {
    EXPECT_EQ(access_.CheckSomewhere({.subject = user}, ForTopic(Action::kProduce)).ok(), may)
        << user;
  }
}

TEST_F(AclAccessTest, AGroupNameBeyondCasbinsLimitIsStillDecided) {
  Add({{.resource = AclResource::kGroup, .name = "*", .principal = "User:shop"}});
  EXPECT_TRUE(May("shop", Action::kConsume, "group:" + std::string(30'000, '\xff')));
}

TEST(AclTableTest, ChangesNothingBeyondALimit) {
  std::vector<AclRule> rules;
  for (size_t i = 0; i <= kMaxAclRulesOfPrincipal; ++i) {
    rules.push_back(TopicRule("User:shop", AclOperation::kRead, base::StrCat("t", i)));
  }
  AclTable table;
  EXPECT_TRUE(absl::IsFailedPrecondition(table.Change(rules, {})));
  EXPECT_EQ(table, AclTable());
}

// The most rows, with names that triple when they are escaped.
TEST(AclEnforcerTest, CompilesTheLargestPolicyOfAPrincipal) {
  const std::string principal = "User:x";
  const size_t filler = kMaxAclBytesOfPrincipal / kMaxAclRulesOfPrincipal - principal.size() - 5;
  std::vector<AclRule> rules(kMaxAclRulesOfPrincipal);
  for (size_t i = 0; i < rules.size(); ++i) {
    rules[i] = {.resource = AclResource::kTransactionalId,
                .name = base::StrCat(10'000 + i, std::string(filler, ',')),
                .principal = principal,
                .operation = AclOperation::kAlterConfigs};
  }
  AclTable table;
  ASSERT_EQ(table.Change(rules, {}), absl::OkStatus());
  AclEnforcer enforcer;
  enforcer.Set(table);
  std::string why;
  EXPECT_TRUE(enforcer.Allows({.principals = std::span(&principal, 1),
                               .host = "::1",
                               .resource = AclResource::kTransactionalId,
                               .name = rules.back().name,
                               .operation = AclOperation::kDescribeConfigs},
                              &why))
      << why;
}

TEST(AclRuleTest, RejectsWhatCouldNeverMatch) {
  const AclText good{
      .resource = "TOPIC", .name = "t", .principal = "User:a", .operation = "DESCRIBE_CONFIGS"};
  EXPECT_EQ(Describe(ReadAclRule(good).value()), "allow User:a describe-configs on topic t");
  for (const auto& [member, value] : {std::pair(&AclText::host, "example.com"),
                                      {&AclText::principal, "a"},
                                      {&AclText::name, ""},
                                      {&AclText::name, "a\nb"},
                                      {&AclText::name, "\xff"},
                                      {&AclText::resource, "cluster"},
                                      {&AclText::operation, "fly"}}) {
    AclText bad = good;
    bad.*member = value;
    EXPECT_TRUE(absl::IsInvalidArgument(ReadAclRule(bad).status())) << value;
  }
}

// Kafka's documented rules, without Casbin.
bool AllowedByKafka(const std::vector<AclRule>& rules, const AclRequest& request) {
  bool allowed = false;
  for (const AclRule& rule : rules) {
    if (rule.resource != request.resource || !rule.Covers(request.name) ||
        !std::ranges::contains(request.principals, rule.principal) ||
        (rule.host != "*" && rule.host != request.host)) {
      continue;
    }
    const bool named = rule.operation == AclOperation::kAll || rule.operation == request.operation;
    if (named && rule.deny) return false;
    const bool describes = request.operation == AclOperation::kDescribe &&
                           rule.operation <= AclOperation::kAlter &&
                           rule.operation != AclOperation::kCreate;
    const bool describes_configs = request.operation == AclOperation::kDescribeConfigs &&
                                   rule.operation == AclOperation::kAlterConfigs;
    allowed = allowed || (!rule.deny && (named || describes || describes_configs));
  }
  return allowed;
}

TEST(AclEnforcerTest, DecidesRandomRequestsByKafkasRules) {
  constexpr std::array kNames = {"a", "ab", "abc", "b", "*", "a*", "a,b", "a%2Cb", " a", "#\"ä;"};
  constexpr std::array kUsers = {"User:a", "User:CN=a, O=b", "User:*"};
  constexpr std::array kHosts = {"10.0.0.1", "::1", "*"};
  env::SimRandom random(60);
  const auto below = [&random](size_t count) { return random.Next() % count; };
  size_t allowed = 0;
  for (int round = 0; round < 100; ++round) {
    std::vector<AclRule> rules(1 + below(60));
    for (AclRule& rule : rules) {
      rule = {.resource = below(2) == 0 ? AclResource::kTopic : AclResource::kGroup,
              .name = kNames[below(kNames.size())],
              .prefixed = below(2) == 0,
              .principal = kUsers[below(3)],
              .host = kHosts[below(3)],
              .operation = static_cast<AclOperation>(2 + below(10)),
              .deny = below(4) == 0};
    }
    AclTable table;
    ASSERT_TRUE(table.Change(rules, {}).ok());
    AclEnforcer enforcer;
    enforcer.Set(table);
    for (int i = 0; i < 200; ++i) {
      const std::array<std::string, 2> principals = {kUsers[below(2)], "User:*"};
      const AclRequest request{
          .principals = principals,
          .host = kHosts[below(2)],
          .resource = below(2) == 0 ? AclResource::kTopic : AclResource::kGroup,
          .name = kNames[below(kNames.size())],
          .operation = static_cast<AclOperation>(3 + below(9))};
      std::string why;
      const bool decided = enforcer.Allows(request, &why);
      ASSERT_EQ(decided, AllowedByKafka(rules, request)) << request.name << ": " << why;
      allowed += decided ? 1 : 0;
    }
  }
  EXPECT_THAT(allowed, testing::AllOf(testing::Gt(2'000U), testing::Lt(18'000U)));
}

// `true &&` hides the comparisons from the index.
TEST(RuleIndexTest, FindsTheRulesOfWildcardSubjectsAndPrefixes) {
  constexpr std::array kSubjects = {"a", "b", "*", "c"};
  constexpr std::array kObjects = {"x", "xy", "x*", "*", "x*z", "y", "xyz*"};
  env::SimRandom random(61);
  for (const std::string matcher :
       {R"((r.sub == p.sub || p.sub == "*") && keyMatch(r.obj, p.obj))",
        R"(keyMatch(r.obj, p.obj) && ("*" == p.sub || g(r.sub, p.sub)))",
        R"((r.sub == p.sub || p.obj == "y") && (keyMatch(r.obj, p.obj) || p.obj == "y"))"}) {
    for (int round = 0; round < 50; ++round) {
      std::string policy = "g, c, a\n";
      for (int i = 0; i < 6; ++i) {
        policy += base::StrCat("p, ", kSubjects[random.Next() % 3], ", ",
                               kObjects[random.Next() % kObjects.size()],
                               i == 3 ? ", deny\n" : ", allow\n");
      }
      const auto enforcer_of = [&policy](const std::string& condition) {
        const std::string model =
            "[request_definition]\nr = sub, obj\n[policy_definition]\np = sub, obj, eft\n"
            "[role_definition]\ng = _, _\n[policy_effect]\ne = priority(p.eft) || "
            "deny\n[matchers]\nm = ";
        return casbin::Enforcer::Create(casbin::Model::Parse(model + condition, "m").value(),
                                        policy)
            .value();
      };
      const auto indexed = enforcer_of(matcher);
      const auto scanned = enforcer_of("true && " + matcher);
      for (const std::string_view subject : kSubjects) {
        for (const std::string_view object : kObjects) {
          ASSERT_EQ(indexed->Enforce({subject, object})->rule,
                    scanned->Enforce({subject, object})->rule)
              << matcher << "\n"
              << policy << subject << " " << object;
        }
      }
    }
  }
}

}  // namespace
}  // namespace cairn::security
