#include "apps/access/policy_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::apps {
namespace {

using testing::HasSubstr;

constexpr char kModel[] = R"([request_definition]
r = sub, obj, act
[policy_definition]
p = sub, obj, act, eft
[policy_effect]
e = some(where (p.eft == allow)) && !some(where (p.eft == deny))
[matchers]
m = r.sub == p.sub && r.obj == p.obj
)";

PolicyTexts Texts(const std::string& policy, bool followed) {
  return {.model = kModel,
          .model_name = "model",
          .policy = policy,
          .policy_name = "policy",
          .followed = followed};
}

TEST(PolicyCheckTest, AMisspeltEffectIsRefusedInANewPolicyAndInAStoredOne) {
  const std::string policy = "p, alice, orders, any, allow\np, alice, orders, any, Denied\n";
  const auto ask = [&](bool followed) {
    return AskPolicy(Texts(policy, followed), "alice", {"orders", "consume"});
  };
  EXPECT_EQ(ask(false).status().code(), absl::StatusCode::kInvalidArgument);
  const absl::Status stored = ask(true).status();
  EXPECT_EQ(stored.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(stored.message()), HasSubstr("policy:2: "));
  EXPECT_THAT(std::string(stored.message()), HasSubstr("cairn acl set"));
}

TEST(PolicyCheckTest, SaysWhichRuleDecides) {
  const auto answer =
      AskPolicy(Texts("p, alice, orders, any, allow\n", true), "alice", {"orders", "consume"});
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_TRUE(answer->allowed);
  EXPECT_THAT(answer->why, HasSubstr("policy:1"));
  EXPECT_EQ(answer->warning, "");
}

}  // namespace
}  // namespace cairn::apps
