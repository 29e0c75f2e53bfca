#include "broker/topic_configs.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace cairn::broker {
namespace {

using kafka::ErrorCode;
using testing::HasSubstr;

std::string WhyNot(std::string_view name, std::string_view value, int32_t replicas = 3) {
  TopicConfigChange change({.replicas = replicas}, {});
  const auto refusal = change.Set(name, value);
  if (!refusal) return "";
  EXPECT_EQ(refusal->code, ErrorCode::kInvalidConfig);
  return refusal->why;
}

TEST(TopicConfigsTest, TakesTheSettingsThatProgramsGiveTheirTopics) {
  // Kafka Streams, Connect, Debezium, MirrorMaker, Terraform.
  for (const auto& [name, value] : std::initializer_list<std::pair<const char*, const char*>>{
           {"cleanup.policy", "compact"},
           {"cleanup.policy", "compact, delete"},
           {"message.timestamp.type", "CreateTime"},
           {"segment.bytes", "52428800"},
           {"retention.ms", "-1"},
           {"local.retention.ms", "-2"},
           {"min.insync.replicas", "2"},
           {"unclean.leader.election.enable", "false"},
           {"compression.type", "lz4"},
           {"min.cleanable.dirty.ratio", "0.01"},
           {"delete.retention.ms", "100"},
           {"remote.storage.enable", "false"}}) {
    EXPECT_EQ(WhyNot(name, value), "") << name;
  }
}

TEST(TopicConfigsTest, RefusesWhatItCannotDoByName) {
  EXPECT_THAT(WhyNot("cleanup.policy", "shred"),
              HasSubstr("cleanup.policy must be delete, compact"));
  EXPECT_THAT(WhyNot("message.timestamp.type", "WallClock"), HasSubstr("CreateTime"));
  EXPECT_THAT(WhyNot("min.insync.replicas", "3"), HasSubstr("a majority"));
  EXPECT_THAT(WhyNot("min.insync.replicas", "3", 1), HasSubstr("a majority"));
  EXPECT_EQ(WhyNot("min.insync.replicas", "2", 1), "") << "Kafka caps it at the one replica";
  EXPECT_THAT(WhyNot("remote.storage.enable", "TRUE"), HasSubstr("--archive-url"));
  EXPECT_THAT(WhyNot("retention.ms", "a week"), HasSubstr("retention.ms must be a whole number"));
  EXPECT_THAT(WhyNot("min.cleanable.dirty.ratio", "2"), HasSubstr("expected 0 to 1"));
  EXPECT_THAT(WhyNot("preallocate", "yes"), HasSubstr("true or false"));
  EXPECT_THAT(WhyNot("retention.days", "7"), HasSubstr("unknown setting retention.days"));
}

TEST(TopicConfigsTest, ShowsWhatWasSetForTheTopic) {
  TopicConfigChange change({.replicas = 3}, {});
  ASSERT_FALSE(change.Set("cleanup.policy", "compact,delete"));
  ASSERT_FALSE(change.Set("compression.type", "zstd"));
  TopicSettingsChange wanted = change.change();
  wanted.retention_ms = -1;  // which is the default, too
  wanted.own = 1 << 1;       // retention_ms, the second row
  const TopicInfo topic{
      .name = "t", .replication_factor = 5, .settings = NewTopicSettings({}, wanted)};
  const auto configs = ConfigsOf(topic, {});
  const auto find = [&](std::string_view name) {
    return *std::ranges::find(configs, name, &TopicConfig::name);
  };
  EXPECT_EQ(find("cleanup.policy").value, "compact,delete");
  EXPECT_EQ(find("cleanup.policy").default_value, "delete");
  EXPECT_TRUE(find("cleanup.policy").own);
  EXPECT_TRUE(find("retention.ms").own) << "tools would set it again and again";
  EXPECT_FALSE(find("segment.ms").own);
  EXPECT_EQ(find("compression.type").value, "zstd");
  EXPECT_EQ(find("min.insync.replicas").value, "3") << "the majority of five";
  EXPECT_FALSE(find("min.insync.replicas").own);
}

TEST(TopicConfigsTest, AddsToListsAndTakesOut) {
  const TopicSettings now;
  TopicConfigChange change({}, now);
  ASSERT_FALSE(change.Append("cleanup.policy", "compact"));
  EXPECT_EQ(change.change().cleanup_policy, kCleanupDelete | kCleanupCompact);
  ASSERT_FALSE(change.Subtract("cleanup.policy", "delete"));
  EXPECT_EQ(change.change().cleanup_policy, kCleanupNone) << "the topic has only delete";
  EXPECT_THAT(change.Append("retention.ms", "5")->why, HasSubstr("not a list"));
}

TEST(TopicConfigsTest, ResetsWhatIsNotNamed) {
  TopicSettings now;
  now.retention_ms = 5;
  now.kept = {{"compression.type", "lz4"}, {"flush.ms", "1"}};
  TopicConfigChange change({}, now);
  ASSERT_FALSE(change.Set("flush.ms", "2"));
  change.Reset("a.setting.that.nobody.knows");
  change.ResetOthers();
  const TopicSettings after = Apply(now, FillResets(change.change(), TopicSettings{}));
  EXPECT_EQ(after.retention_ms, -1);
  EXPECT_EQ(after.kept, (KeptSettings{{"flush.ms", "2"}}));
}

TopicSettings Changed(const TopicSettings& now, const TopicConfigChange& change) {
  TopicSettingsChange wanted = change.change();
  wanted.own = SetBy(wanted);
  return Apply(now, FillResets(wanted, {}));
}

TopicSettings With(const TopicSettings& now, const char* name, const char* value) {
  TopicConfigChange change({.replicas = 3}, now);
  EXPECT_FALSE(change.Set(name, value)) << name;
  TopicSettings result = Changed(now, change);
  EXPECT_FALSE(CheckConfigs(result)) << name;
  return result;
}

std::map<std::string, std::string> Listed(const TopicSettings& settings) {
  std::map<std::string, std::string> values;
  for (const TopicConfig& config : ConfigsOf({.replication_factor = 3, .settings = settings}, {})) {
    EXPECT_TRUE(values.emplace(config.name, config.value).second) << config.name;
  }
  return values;
}

TEST(TopicConfigsTest, ValuesReadBackAsTheyWereWritten) {
  for (const auto& [name, value] : {std::pair("cleanup.policy", "delete,compact"),
                                    {"cleanup.policy", ""},
                                    {"local.retention.ms", "-1"},
                                    {"retention.bytes", "-5"},
                                    {"max.message.bytes", "50000000"},
                                    {"max.decompressed.message.bytes", "10000000"},
                                    {"message.timestamp.type", "LogAppendTime"}}) {
    EXPECT_EQ(Listed(With({}, name, value)).at(name), value);
  }
  TopicSettings settings = With({}, "cleanup.policy", "delete,compact");
  settings.cleanup_policy = kCleanupDelete;  // through gRPC
  EXPECT_EQ(Listed(settings).at("cleanup.policy"), "delete");
}

TEST(TopicConfigsTest, WritingAllListedValuesBackChangesNothing) {
  EXPECT_EQ(Listed({}).at("delete.retention.ms"), "86400000");
  const TopicSettings own_record_limit{.max_record_bytes = 1000,
                                       .own = BitOf(*FindTopicSetting("max_record_bytes"))};
  for (const TopicSettings& now :
       {TopicSettings(), own_record_limit, With({}, "max.message.bytes", "50000000")}) {
    TopicConfigChange change({.replicas = 3}, now);
    for (const auto& [name, value] : Listed(now)) ASSERT_FALSE(change.Set(name, value)) << name;
    change.ResetOthers();
    const TopicSettings after = Changed(now, change);
    EXPECT_FALSE(CheckConfigs(after));
    EXPECT_EQ(Listed(after), Listed(now));
    EXPECT_EQ(after.max_record_bytes, now.max_record_bytes);
  }
}

TEST(TopicConfigsTest, TheRecordLimitFollowsTheKafkaLimitUnlessAUserHasSetIt) {
  const TopicSettings first = With({}, "max.message.bytes", "2000000");
  EXPECT_EQ(first.max_record_bytes, 2'000'000);
  EXPECT_EQ(With(first, "max.message.bytes", "50000000").max_record_bytes, 32 << 20);
  TopicSettings own = first;
  own.max_record_bytes = 1000;
  EXPECT_EQ(With(own, "max.message.bytes", "3000000").max_record_bytes, 1000);
}

TEST(TopicConfigsTest, CompactedTopicsStayOnDisks) {
  TopicSettings settings;
  settings.cleanup_policy = kCleanupCompact;
  settings.local_retention_ms = 1000;
  EXPECT_THAT(CheckConfigs(settings)->why, HasSubstr("local_retention_ms"));
  // The node's own default does not stand in the way.
  TopicSettings defaults;
  defaults.local_retention_ms = 1000;
  const auto made = NewTopicSettings(defaults, {.cleanup_policy = kCleanupCompact});
  EXPECT_FALSE(CheckConfigs(made).has_value());
}

}  // namespace
}  // namespace cairn::broker
