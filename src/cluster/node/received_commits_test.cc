#include "cluster/node/received_commits.h"

#include <gtest/gtest.h>

namespace cairn::cluster {
namespace {

TEST(ReceivedCommitsTest, ARepeatedCallWaitsForTheFirstAndGetsItsAnswer) {
  ReceivedCommits received;
  const ReceivedCommits::Id id(Term(4), "run/1");
  ASSERT_FALSE(received.Begin(id).has_value());
  for (size_t i = 0; i < ReceivedCommits::kMaxCalls; ++i) {
    const ReceivedCommits::Id other(Term(4), std::to_string(i));
    ASSERT_FALSE(received.Begin(other).has_value());
    received.End(other, CommandResponse());
  }
  EXPECT_TRUE(absl::IsUnavailable(received.Begin(id).value().status()));
  received.End(id, absl::AlreadyExistsError("topic"));
  EXPECT_TRUE(absl::IsAlreadyExists(received.Begin(id).value().status()));
}

TEST(ReceivedCommitsTest, ACallRunsAgainAfterATransientErrorOrInAnotherTerm) {
  ReceivedCommits received;
  const ReceivedCommits::Id id(Term(4), "run/1");
  ASSERT_FALSE(received.Begin(id).has_value());
  received.End(id, absl::UnavailableError("no leader"));
  EXPECT_FALSE(received.Begin(id).has_value());
  EXPECT_FALSE(received.Begin({Term(5), id.second}).has_value());
}

}  // namespace
}  // namespace cairn::cluster
