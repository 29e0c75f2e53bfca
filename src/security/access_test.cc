#include "security/access.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <tuple>
#include <vector>

#include "base/error_info.h"

namespace cairn::security {
namespace {

using testing::HasSubstr;

// Proglog's own files.
constexpr char kAncestorModel[] = R"([request_definition]
r = sub, obj, act
[policy_definition]
p = sub, obj, act
[policy_effect]
e = some(where (p.eft == allow))
[matchers]
m = r.sub == p.sub && r.obj == p.obj && r.act == p.act
)";
constexpr char kAncestorPolicy[] = "p, root, *, produce\np, root, *, consume\n";

// A model as cairn's users would write it.
constexpr char kModel[] = R"([request_definition]
r = sub, obj, act
[policy_definition]
p = sub, obj, act, eft
[role_definition]
g = _, _
[policy_effect]
e = some(where (p.eft == allow)) && !some(where (p.eft == deny))
[matchers]
m = g(r.sub, p.sub) && keyMatch(r.obj, p.obj) && (r.act == p.act || p.act == "*")
)";

constexpr Object kDefault = {.name = "default", .unnamed = true};

Caller Named(std::string subject) { return {.subject = std::move(subject), .address = "host:1"}; }
Object Topic(std::string_view name) { return {.name = name}; }
Permission OnTopic(Action action) { return PermissionFor(action, AclResource::kTopic); }

TEST(AwaitedPolicyTest, ServesOnlyAdministratorsOfBothPoliciesUntilItIsConfirmed) {
  Access local;
  Access access;
  ASSERT_TRUE(
      local.Load(kModel, "model", "p, root, *, *, allow\np, former, *, *, allow\n", "local").ok());
  ASSERT_TRUE(
      access.Load(kModel, "model", "p, root, *, *, allow\np, shop, *, *, allow\n", "stored").ok());
  access.AwaitPolicy(local);
  const auto code = [&](const char* user) {
    return access.Check(Named(user), OnTopic(Action::kProduce), Topic("orders")).code();
  };
  EXPECT_EQ(code("root"), absl::StatusCode::kOk);
  EXPECT_EQ(code("shop"), absl::StatusCode::kUnavailable);
  EXPECT_EQ(code("former"), absl::StatusCode::kUnavailable);
  access.ConfirmPolicy();
  EXPECT_EQ(code("shop"), absl::StatusCode::kOk);
  EXPECT_EQ(code("former"), absl::StatusCode::kPermissionDenied);
}

class AccessTest : public testing::Test {
 protected:
  void Load(std::string_view model, std::string_view policy) {
    const absl::Status loaded = access_.Load(model, "model.conf", policy, "policy.csv");
    ASSERT_TRUE(loaded.ok()) << loaded;
  }
  bool May(const std::string& subject, Action action, const Object& object) {
    const Caller caller = Named(subject);
    const bool allowed = access_.Check(caller, OnTopic(action), object).ok();
    EXPECT_EQ(access_.May(caller, OnTopic(action), object), allowed);
    return allowed;
  }

  std::vector<std::string> heard_;
  bool wants_all_ = true;
  Access access_{{.wants = [this](bool allowed) { return wants_all_ || !allowed; },
                  .record =
                      [this](const AccessDecision& decision) {
                        heard_.push_back(decision.caller.subject + " " + decision.caller.address +
                                         " " + std::string(decision.action) + " " +
                                         std::string(decision.object) + ": " + decision.rule);
                      }}};
};

TEST_F(AccessTest, WithoutAPolicyEveryoneMay) {
  EXPECT_FALSE(access_.enforced());
  EXPECT_TRUE(May("", Action::kCluster, {}));
  EXPECT_TRUE(heard_.empty());
}

TEST_F(AccessTest, TheAncestorsFilesAllowWhatItsClientsAsk) {
  Load(kAncestorModel, kAncestorPolicy);
  EXPECT_TRUE(May("root", Action::kProduce, kDefault));
  EXPECT_TRUE(May("root", Action::kConsume, kDefault));
  EXPECT_FALSE(May("nobody", Action::kProduce, kDefault));
  EXPECT_FALSE(May("root", Action::kDelete, kDefault));
}

TEST_F(AccessTest, SaysWhoMayNotDoWhat) {
  Load(kAncestorModel, kAncestorPolicy);
  const absl::Status denied =
      access_.Check(Named("alice"), OnTopic(Action::kProduce), Topic("orders"));
  EXPECT_EQ(denied.code(), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(denied.message(), "alice not permitted to produce to orders");
  EXPECT_EQ(base::GetErrorInfo(denied)->reason, base::reason::kNotPermitted);
}

TEST_F(AccessTest, NobodyMayNothingAndIsNotAskedFor) {
  Load(kModel, "p, , *, *, allow\n");  // a rule for the empty subject
  const absl::Status denied = access_.Check(Named(""), OnTopic(Action::kProduce), Topic("orders"));
  EXPECT_EQ(denied.code(), absl::StatusCode::kUnauthenticated);
  EXPECT_FALSE(access_.May(Named(""), OnTopic(Action::kProduce), Topic("orders")));
}

TEST_F(AccessTest, ADenialOfTheDefaultTopicIsNotPassedByNamingNone) {
  Load(kModel, "p, alice, *, *, allow\np, alice, default, produce, deny\n");
  EXPECT_TRUE(May("alice", Action::kProduce, Topic("orders")));
  EXPECT_FALSE(May("alice", Action::kProduce, Topic("default")));
  EXPECT_FALSE(May("alice", Action::kProduce, kDefault));
}

TEST_F(AccessTest, WhoMayUseATopicMayDescribeItUnlessForbidden) {
  Load(kModel,
       "p, alice, orders, consume, allow\np, bob, orders, describe, deny\n"
       "p, bob, orders, consume, allow\n");
  EXPECT_TRUE(May("alice", Action::kDescribe, Topic("orders")));
  EXPECT_FALSE(May("alice", Action::kDescribe, Topic("other")));
  EXPECT_FALSE(May("bob", Action::kDescribe, Topic("orders")));
  EXPECT_FALSE(May("alice", Action::kCreate, Topic("orders")));
}

TEST_F(AccessTest, AnotherActionCanStandInAndIsAuditedAsItself) {
  Load(kModel, "p, bob, group:g, describe, deny\np, bob, group:g, consume, allow\n");
  Permission permission = PermissionFor(Action::kDescribe, AclResource::kGroup);
  EXPECT_FALSE(access_.May(Named("bob"), permission, {.name = "g"}));
  permission.or_action = Action::kConsume;
  EXPECT_TRUE(access_.Check(Named("bob"), permission, {.name = "g"}).ok());
  EXPECT_THAT(heard_.back(), HasSubstr("consume group:g: allowed"));
}

TEST_F(AccessTest, APolicyGrantsWhatOnlyAclRulesDistinguish) {
  Load(kModel, "p, alice, orders, create, allow\n");
  Permission permission = OnTopic(Action::kDescribe);
  permission.acls_only = true;
  EXPECT_TRUE(May("alice", Action::kCreate, Topic("orders")));
  EXPECT_TRUE(access_.Check(Named("alice"), permission, Topic("orders")).ok());
  EXPECT_EQ(heard_.size(), 1u);
}

TEST_F(AccessTest, KnowsWhoMayProduceToATopicThatIsNotThereYet) {
  EXPECT_TRUE(access_.CheckSomewhere(Named("anybody"), OnTopic(Action::kProduce)).ok())
      << "there is no policy";
  Load(kModel, "p, alice, orders*, produce, allow\np, bob, orders*, consume, allow\n");
  EXPECT_TRUE(access_.CheckSomewhere(Named("alice"), OnTopic(Action::kProduce)).ok());
  EXPECT_FALSE(access_.CheckSomewhere(Named("bob"), OnTopic(Action::kProduce)).ok());
  EXPECT_FALSE(access_.CheckSomewhere(Named("eve"), OnTopic(Action::kProduce)).ok());
  EXPECT_FALSE(access_.CheckSomewhere(Named(""), OnTopic(Action::kProduce)).ok());
}

TEST_F(AccessTest, ABrokenPolicyLeavesTheLastGoodOne) {
  Load(kAncestorModel, kAncestorPolicy);
  const uint64_t version = access_.version();
  const absl::Status broken = access_.Load(kAncestorModel, "model.conf",
                                           "p, root, *, produce\nx, who, knows\n", "policy.csv");
  EXPECT_EQ(broken.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_THAT(std::string(broken.message()), HasSubstr("policy.csv:2"));
  EXPECT_FALSE(access_.Load("[matchers]", "model.conf", kAncestorPolicy, "policy.csv").ok());
  EXPECT_EQ(access_.version(), version);
  EXPECT_TRUE(May("root", Action::kConsume, kDefault));
  EXPECT_FALSE(May("alice", Action::kConsume, kDefault));
}

TEST_F(AccessTest, AMisspeltEffectIsRefused) {
  constexpr char kWithEffects[] =
      "[request_definition]\nr = sub, obj, act\n[policy_definition]\np = sub, obj, act, eft\n"
      "[policy_effect]\ne = some(where (p.eft == allow))\n[matchers]\nm = r.sub == p.sub\n";
  constexpr char kMisspelt[] = "p, alice, x, any, allow\np, bob, x, any, Allow\n";
  Access access;
  EXPECT_TRUE(absl::IsInvalidArgument(access.Load(kWithEffects, "m", kMisspelt, "p.csv")));
}

TEST_F(AccessTest, AModelOfOtherRequestsIsRefused) {
  const absl::Status refused = access_.Load(
      "[request_definition]\nr = sub, dom, obj, act\n[policy_definition]\np = sub, dom, obj, act\n"
      "[policy_effect]\ne = some(where (p.eft == allow))\n[matchers]\nm = r.sub == p.sub\n",
      "model.conf", "", "policy.csv");
  EXPECT_EQ(refused.message(),
            "model.conf: the request definition has 4 values, but cairn requires three: subject, "
            "object, action");
  EXPECT_FALSE(access_.enforced());
}

TEST_F(AccessTest, AMatcherWithoutAValueAllowsNothing) {
  Load(R"([request_definition]
r = sub, obj, act
[policy_definition]
p = sub, obj, act
[policy_effect]
e = !some(where (p.eft == deny))
[matchers]
m = ipMatch(r.sub, p.sub)
)",
       "p, 10.0.0.0/8, x, y\n");
  EXPECT_FALSE(May("alice", Action::kProduce, Topic("orders")));
  EXPECT_THAT(heard_.back(), HasSubstr("denied: "));
}

TEST_F(AccessTest, TellsTheAuditorWhatItAsksFor) {
  Load(kModel, "p, writers, orders, produce, allow\ng, alice, writers\n");
  EXPECT_TRUE(access_.Check(Named("alice"), OnTopic(Action::kProduce), Topic("orders")).ok());
  EXPECT_FALSE(access_.Check(Named("bob"), OnTopic(Action::kProduce), Topic("orders")).ok());
  EXPECT_FALSE(access_.Check(Named(""), OnTopic(Action::kProduce), Topic("orders")).ok());
  ASSERT_EQ(heard_.size(), 3u);
  EXPECT_EQ(heard_[0],
            "alice host:1 produce orders: allowed by policy.csv:1: p, writers, orders, produce, "
            "allow");
  EXPECT_EQ(heard_[1], "bob host:1 produce orders: denied: no rule allows it");
  EXPECT_EQ(heard_[2],
            " host:1 produce orders: denied: no certificate with a common name was presented");
  wants_all_ = false;
  EXPECT_TRUE(access_.Check(Named("alice"), OnTopic(Action::kProduce), Topic("orders")).ok());
  EXPECT_EQ(heard_.size(), 3u);
}

TEST(AuditedChangesTest, AreRecordedWithAndWithoutAPolicy) {
  std::vector<std::string> lines;
  Access access({.wants = [](bool allowed) { return !allowed; },
                 .record =
                     [&lines](const AccessDecision& decision) {
                       lines.push_back(
                           std::string(decision.action) + " " + std::string(decision.object) + " " +
                           std::string(decision.operation) + " " + std::string(decision.user));
                     },
                 .changes = true});
  for (const bool with_policy : {false, true}) {
    if (with_policy) {
      std::string policy;
      for (const std::string_view action : ActionNames()) {
        policy += "p, alice, *, " + std::string(action) + ", allow\n";
      }
      ASSERT_TRUE(access.Load(kModel, "model.conf", policy, "policy.csv").ok());
    }
    lines.clear();
    const std::tuple<Action, AclResource, Object> requests[] = {
        {Action::kProduce, AclResource::kTopic, {.name = "orders"}},
        {Action::kConsume, AclResource::kGroup, {.name = "billing"}},
        {Action::kCluster, AclResource::kCluster, {.operation = "ListUsers"}},
        {Action::kDelete, AclResource::kTopic, {.name = "orders", .is_change = true}},
        {Action::kConsume,
         AclResource::kGroup,
         {.name = "billing", .operation = "ResetOffsets", .is_change = true}},
        {Action::kCluster,
         AclResource::kCluster,
         {.operation = "SetUser", .user = "bob", .is_change = true}}};
    for (const auto& [action, resource, object] : requests) {
      EXPECT_TRUE(access.Check(Named("alice"), PermissionFor(action, resource), object).ok());
    }
    EXPECT_EQ(lines,
              (std::vector<std::string>{"delete orders  ", "consume group:billing ResetOffsets ",
                                        "cluster * SetUser bob"}));
  }
}

// Tries every truncation, and changed bytes. A policy is taken whole or not at all, and never lets
// in a subject that no rule names.
TEST_F(AccessTest, BrokenPoliciesNeverLetAnybodyIn) {
  const std::string policy = "p, alice, *, produce, allow\np, bob, orders, consume, deny\n";
  Load(kModel, policy);
  wants_all_ = false;
  int refused = 0;
  int tried = 0;
  const auto attempt = [&](const std::string& broken) {
    ++tried;
    if (!access_.Load(kModel, "model.conf", broken, "policy.csv").ok()) ++refused;
    EXPECT_TRUE(access_.enforced());
    for (const Action action : {Action::kProduce, Action::kCluster}) {
      EXPECT_FALSE(access_.May(Named("mallory"), OnTopic(action), kDefault)) << broken;
    }
  };
  for (size_t size = 0; size <= policy.size(); ++size) attempt(policy.substr(0, size));
  for (size_t at = 0; at < policy.size(); ++at) {
    for (const char byte : {'\0', ',', '\n', '"', '*',  'p',  '\xff', '(', '.', '#', '\\', ' ',
                            'g',  '=', '|',  '!', '\'', '\t', '1',    '/', ';', '%', 'z'}) {
      std::string changed = policy;
      changed[at] = byte;
      attempt(changed);
      changed = policy;
      changed.insert(at, 1, byte);
      attempt(changed);
    }
  }
  EXPECT_GE(tried, 2000);
  EXPECT_GT(refused, 100);
}

TEST_F(AccessTest, ManyThreadsAskWhilePoliciesChange) {
  wants_all_ = false;
  Load(kModel, "p, alice, always, consume, allow\n");
  std::atomic<bool> stop = false;
  std::atomic<int> wrong = 0;
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; !stop.load(); ++i) {
        const std::string other = "data" + std::to_string((i + t) % 50);
        if (!access_.May(Named("alice"), OnTopic(Action::kConsume), Topic("always"))) ++wrong;
        if (access_.May(Named("bob"), OnTopic(Action::kConsume), Topic(other))) ++wrong;
      }
    });
  }
  for (int i = 0; i < 50; ++i) {
    Load(kModel, "p, alice, data" + std::to_string(i) +
                     ", consume, allow\np, alice, always, consume, allow\n");
  }
  stop = true;
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(wrong.load(), 0);
}

TEST(ActionTest, EachHasAName) {
  for (const std::string_view name : ActionNames()) EXPECT_EQ(ToString(*ParseAction(name)), name);
  EXPECT_EQ(ParseAction("write"), std::nullopt);
}

}  // namespace
}  // namespace cairn::security
