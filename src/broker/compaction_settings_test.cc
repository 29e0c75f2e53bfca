#include "broker/compaction_settings.h"

#include <gtest/gtest.h>

#include <set>

namespace cairn::broker {
namespace {

TEST(CompactionSettingsTest, AreKafkasUnlessTheTopicHasItsOwn) {
  TopicSettings topic;
  EXPECT_EQ(CompactionOf(topic), CompactionSettings());
  topic.kept = {{"delete.retention.ms", "100"},
                {"min.cleanable.dirty.ratio", "0.01"},
                {"max.compaction.lag.ms", "9000"},
                {"min.compaction.lag.ms", "5"},
                {"preallocate", "true"}};
  EXPECT_EQ(CompactionOf(topic), (CompactionSettings{.delete_retention_ms = 100,
                                                     .min_lag_ms = 5,
                                                     .max_lag_ms = 9000,
                                                     .min_dirty_ratio = 0.01}));
}

TEST(CompactionSettingsTest, AFileIsClosedWhenItsRecordsHaveToBeCompacted) {
  TopicSettings topic;
  topic.kept = {{"max.compaction.lag.ms", "9000"}};
  EXPECT_EQ(RollAfterMs(topic, GroupId(1)), topic.segment_ms);
  topic.cleanup_policy = kCleanupCompact;
  EXPECT_EQ(RollAfterMs(topic, GroupId(1)), 9000);
}

TEST(CompactionSettingsTest, JitterSpreadsTheRollsOfATopicsPartitions) {
  TopicSettings topic{.segment_ms = 60'000, .kept = {{"segment.jitter.ms", "10000"}}};
  std::set<int64_t> seconds;
  for (uint64_t i = 0; i < 30; ++i) seconds.insert(RollAfterMs(topic, GroupId(65'536 + i)) / 1000);
  EXPECT_EQ(seconds, std::set<int64_t>({50, 51, 52, 53, 54, 55, 56, 57, 58, 59}));

  topic.kept["segment.jitter.ms"] = "9223372036854775807";
  for (uint64_t i = 0; i < 30; ++i) EXPECT_GE(RollAfterMs(topic, GroupId(i)), 30'000);
}

}  // namespace
}  // namespace cairn::broker
