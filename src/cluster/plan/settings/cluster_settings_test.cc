#include "cluster/plan/settings/cluster_settings.h"

#include <gtest/gtest.h>

#include "cluster/plan/cluster_testing.h"

namespace cairn::cluster {
namespace {

TEST(ClusterSettingsTest, EverySettingOfTheApiTravelsByNameIntoTheSnapshot) {
  ForEachClusterSetting([](const auto& row) {
    ChangeSettings change;
    ASSERT_EQ(SetByName(row.name, row.high, change).ok(), row.in_api) << row.name;
    Metadata metadata = TestCluster(1);
    Do(metadata, DecodeCommand(Encode(Command(change))).value());
    auto expected = SettingsByName(ClusterSettings());
    if (row.in_api) expected.at(row.name) = row.high;
    EXPECT_EQ(SettingsByName(Metadata::Decode(metadata.Encode()).value().settings), expected);
  });
}

TEST(ClusterSettingsTest, RejectsUnknownNamesRepeatsAndValuesThatWouldWrapAround) {
  ChangeSettings change{.grace_ms = 1};
  EXPECT_EQ(SetByName("grace", 1, change).message(), "unknown cluster setting \"grace\"");
  EXPECT_EQ(SetByName("grace_ms", 2, change).message(), "grace_ms is given twice");
  EXPECT_EQ(SetByName("copy_rate_mib", (int64_t{1} << 32) + 5, change).message(),
            "copy_rate_mib is 4294967301, expected 1 to 1000000");
  EXPECT_EQ(SetByName("balance_paused", 2, change).message(),
            "balance_paused is 2, expected 0 to 1");
  EXPECT_EQ(change, ChangeSettings{.grace_ms = 1});
}

}  // namespace
}  // namespace cairn::cluster
