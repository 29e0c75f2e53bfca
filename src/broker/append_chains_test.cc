#include "broker/append_chains.h"

#include <gtest/gtest.h>

#include "base/error_info.h"
#include "base/status_testing.h"

namespace cairn::broker {
namespace {

constexpr int64_t kPeriod = AppendChains::kRememberNs;

bool IsRejected(const AppendChains& chains, const log::ChainPosition& position) {
  return base::HasReason(chains.Check(position), base::reason::kOverloaded);
}

TEST(AppendChainsTest, ABatchFollowsOnlyItsOwnPredecessor) {
  AppendChains chains;
  EXPECT_OK(chains.Check({}));
  EXPECT_OK(chains.Check({.chain = 7, .number = 1}));
  chains.Note({.chain = 7, .number = 1}, 0);

  EXPECT_OK(chains.Check({.chain = 7, .number = 2, .predecessor = 1}));
  EXPECT_TRUE(IsRejected(chains, {.chain = 7, .number = 3, .predecessor = 2}));
  EXPECT_TRUE(IsRejected(chains, {.chain = 8, .number = 2, .predecessor = 1}));
}

TEST(AppendChainsTest, NothingFollowsABatchThatMayBeLost) {
  AppendChains chains;
  chains.Note({.chain = 7, .number = 1}, 0);
  chains.Note({.chain = 8, .number = 1}, kPeriod);
  chains.Clear();

  EXPECT_TRUE(IsRejected(chains, {.chain = 7, .number = 2, .predecessor = 1}));
  EXPECT_TRUE(IsRejected(chains, {.chain = 8, .number = 2, .predecessor = 1}));
}

TEST(AppendChainsTest, AnUnusedChainIsForgottenAfterAFullPeriod) {
  AppendChains chains;
  chains.Note({.chain = 7, .number = 1}, kPeriod - 1);
  chains.Note({.chain = 8, .number = 1}, kPeriod);
  EXPECT_OK(chains.Check({.chain = 7, .number = 2, .predecessor = 1}));

  chains.Note({.chain = 8, .number = 2, .predecessor = 1}, 2 * kPeriod);
  EXPECT_TRUE(IsRejected(chains, {.chain = 7, .number = 2, .predecessor = 1}));
  EXPECT_OK(chains.Check({.chain = 8, .number = 3, .predecessor = 2}));
}

}  // namespace
}  // namespace cairn::broker
