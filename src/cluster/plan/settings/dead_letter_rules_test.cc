#include "cluster/plan/settings/dead_letter_rules.h"

#include <gtest/gtest.h>

#include "base/status_testing.h"
#include "broker/restore_hold.h"
#include "cluster/plan/cluster_testing.h"
#include "cluster/plan/settings/share_settings.h"

namespace cairn::cluster {
namespace {

class DeadLetterRulesTest : public testing::Test {
 protected:
  DeadLetterRulesTest() {
    Create(metadata_, "letters", {Ids({1})});
    Create(metadata_, "plain", {Ids({1})});
    Do(metadata_, SetConfig("letters", kAcceptsDeadLetters, "true"));
  }

  static AlterTopic SetConfig(std::string topic, std::string_view name, std::string value) {
    AlterTopic command{.name = std::move(topic)};
    command.settings.kept[std::string(name)] = std::move(value);
    return command;
  }
  static AlterTopic Compact(std::string topic) {
    return {.name = std::move(topic), .settings = {.cleanup_policy = broker::kCleanupCompact}};
  }
  static ConfigureGroup SendLettersTo(std::string topic) {
    return {"queue", {{std::string(kDeadLetterTopic.name), std::move(topic)}}};
  }
  absl::StatusCode Check(const Command& command) const {
    return CheckDeadLetterTopics(metadata_, command).code();
  }

  static constexpr auto kAccepted = absl::StatusCode::kOk;
  static constexpr auto kRejected = absl::StatusCode::kInvalidArgument;
  Metadata metadata_ = TestCluster(1);
};

TEST_F(DeadLetterRulesTest, ATopicStaysSuitableWhileAQueueNamesIt) {
  EXPECT_EQ(Check(Compact("letters")), kAccepted);

  Do(metadata_, SendLettersTo("letters"));
  EXPECT_EQ(Check(Compact("letters")), kRejected);
  EXPECT_EQ(Check(SetConfig("letters", kAcceptsDeadLetters, "false")), kRejected);
  EXPECT_EQ(Check(AlterTopic{.name = "letters", .settings = {.retention_ms = -1}}), kAccepted);
  EXPECT_EQ(Check(Compact("plain")), kAccepted);
}

TEST_F(DeadLetterRulesTest, AQueueCannotNameAnUnsuitableTopic) {
  EXPECT_EQ(Check(SendLettersTo("letters")), kAccepted);
  EXPECT_EQ(Check(SendLettersTo(" plain ")), kRejected);
  Do(metadata_, Compact("letters"));
  EXPECT_EQ(Check(SendLettersTo("letters")), kRejected);

  // A restore has not given the topic its configs yet.
  Do(metadata_, SetConfig("plain", broker::kRestoreHoldConfig, "source"));
  EXPECT_EQ(Check(SendLettersTo("plain")), kAccepted);
}

TEST_F(DeadLetterRulesTest, AMissingTopicCanOnlyBeCreatedSuitable) {
  ASSERT_OK(CheckDeadLetterTopics(metadata_, SendLettersTo("later")));
  Do(metadata_, SendLettersTo("later"));

  CreateTopic create{.name = "later"};
  EXPECT_EQ(Check(create), kRejected);
  create.settings.kept[std::string(kAcceptsDeadLetters)] = "true";
  EXPECT_EQ(Check(create), kAccepted);
  create.settings.cleanup_policy = broker::kCleanupCompact;
  EXPECT_EQ(Check(create), kRejected);
}

TEST_F(DeadLetterRulesTest, WhatAnEarlierReleaseHasAcceptedCanBeRepeatedAndMended) {
  Do(metadata_, SendLettersTo("plain"));
  EXPECT_EQ(Check(SendLettersTo("plain")), kAccepted);
  EXPECT_EQ(Check(AlterTopic{.name = "plain", .settings = {.retention_ms = -1}}), kAccepted);
  EXPECT_EQ(Check(Compact("plain")), kRejected);
  EXPECT_EQ(Check(SetConfig("plain", kAcceptsDeadLetters, "true")), kAccepted);
}

}  // namespace
}  // namespace cairn::cluster
