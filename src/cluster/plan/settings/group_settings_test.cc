#include "cluster/plan/settings/group_settings.h"

#include <gtest/gtest.h>

#include "base/escaped_name.h"
#include "base/strings.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {
namespace {

ConfigureGroup SetOfGroup(std::string_view group, const GroupSetting& setting,
                          std::optional<std::string> value) {
  return {base::EscapeName(group), {{std::string(setting.name), std::move(value)}}};
}

TEST(GroupSettingsTest, AGroupHasTheDefaultsUntilItIsConfiguredAndAfterAReset) {
  GroupSettingsTable table;
  const std::string group = "not text: \xff";
  ASSERT_TRUE(Change(table, SetOfGroup(group, kConsumerSessionTimeout, "60000")).ok());
  EXPECT_EQ(ValueOf(SettingsOfGroup(table, group), kConsumerSessionTimeout), 60'000);
  EXPECT_EQ(ValueOf(SettingsOfGroup(table, group), kConsumerHeartbeatInterval), 3'000);
  EXPECT_EQ(ValueOf(SettingsOfGroup(table, "other"), kConsumerSessionTimeout), 45'000);
  ASSERT_TRUE(Change(table, SetOfGroup(group, kConsumerSessionTimeout, std::nullopt)).ok());
  EXPECT_TRUE(table.empty());
}

TEST(GroupSettingsTest, ARejectedChangeLeavesTheTableAlone) {
  GroupSettingsTable table;
  ASSERT_TRUE(Change(table, SetOfGroup("g", kConsumerSessionTimeout, "10000")).ok());
  const GroupSettingsTable before = table;
  for (const ConfigureGroup& bad :
       {SetOfGroup("g", kConsumerSessionTimeout, "5"),
        SetOfGroup("g", kConsumerSessionTimeout, "soon"),
        SetOfGroup("g", kConsumerHeartbeatInterval, "10000"),
        SetOfGroup(std::string(kMaxConfiguredGroupBytes + 1, 'g'), kConsumerSessionTimeout, "9000"),
        ConfigureGroup{"g", {{"retention.ms", "1"}}}}) {
    EXPECT_TRUE(absl::IsInvalidArgument(Change(table, bad)));
    EXPECT_TRUE(table == before);
  }
}

TEST(GroupSettingsTest, AFullTableStillChangesItsGroups) {
  GroupSettingsTable table;
  for (size_t i = 0; i < kMaxConfiguredGroups; ++i) {
    ASSERT_TRUE(Change(table, SetOfGroup(base::StrCat(i), kConsumerSessionTimeout, "9000")).ok());
  }
  EXPECT_TRUE(
      absl::IsFailedPrecondition(Change(table, SetOfGroup("g", kConsumerSessionTimeout, "9000"))));
  EXPECT_TRUE(Change(table, SetOfGroup("7", kConsumerSessionTimeout, "8000")).ok());
}

TEST(GroupSettingsTest, SurvivesASnapshotAndIsAbsentFromOneWithoutSettings) {
  Metadata metadata;
  EXPECT_EQ(metadata.Encode().find("group_settings"), std::string::npos);
  ASSERT_TRUE(
      Change(metadata.group_settings, SetOfGroup("\xff", kConsumerSessionTimeout, "9000")).ok());
  EXPECT_EQ(Metadata::Decode(metadata.Encode()), absl::StatusOr<Metadata>(metadata));
}

TEST(GroupSettingsTest, NeedsRelease5OnEveryNode) {
  EXPECT_EQ(SetOfGroup("g", kConsumerSessionTimeout, std::nullopt).Needs().level, 5);
}

}  // namespace
}  // namespace cairn::cluster
