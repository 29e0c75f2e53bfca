#include "state/snapshots.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace cairn::state {
namespace {

constexpr int64_t kHourMs = 3'600'000;

void AddAndExpire(SnapshotList& list, int64_t time_ms) {
  list.push_back(backup::NextSnapshot(base::Uuid(), list, time_ms));
  for (const auto& expired : backup::ExpiredSnapshots(list)) {
    std::erase_if(list, [&](const auto& one) { return one.number == expired.number; });
  }
}

TEST(SnapshotsTest, RequiresEveryPartitionOfTheHeldTopicsToReachItsEnd) {
  const Document snapshot{.log_ends = {{"in", {5}}, {"out", {7, 1, 0}}}};
  EXPECT_EQ(FindTopicBehind(snapshot, {{"in", {5}}}), std::nullopt);
  EXPECT_EQ(FindTopicBehind(snapshot, {{"in", {9}}, {"out", {7, 1}}}), std::nullopt);
  EXPECT_EQ(FindTopicBehind(snapshot, {{"in", {9}}, {"out", {6, 1}}}), "out");
  EXPECT_EQ(FindTopicBehind(snapshot, {{"out", {7}}}), "out");
}

TEST(SnapshotsTest, ThinsOutOldSnapshotsAndSurvivesAJumpOfTheClock) {
  SnapshotList list;
  for (int64_t ms = 0; ms < kHourMs * 24 * 100; ms += kHourMs / 2) AddAndExpire(list, ms);
  EXPECT_EQ(list.front().time_ms, kHourMs * 24 * 10);
  EXPECT_EQ(list.size(), 60 + (48 - 30) + (90 - 2));
  AddAndExpire(list, kHourMs * 24 * 10'000);
  EXPECT_EQ(list.front().time_ms, kHourMs * 24 * 11);
  AddAndExpire(list, 1);
  EXPECT_TRUE(std::ranges::is_sorted(list, {}, &backup::SnapshotObject::name));
  EXPECT_EQ(list.back().time_ms, 1);
}

TEST(SnapshotsTest, IgnoresForeignFiles) {
  const std::string name = backup::NextSnapshot(base::Uuid(), {}, 42).name;
  EXPECT_EQ(backup::ParseSnapshotName(name).value().time_ms, 42);
  EXPECT_FALSE(backup::ParseSnapshotName(name + ".bak"));
  EXPECT_FALSE(backup::ParseSnapshotName(""));
}

TEST(SnapshotsTest, DetectsEveryTruncation) {
  const std::string sealed = backup::SealSnapshot("format: 1\nacls: []\n");
  EXPECT_TRUE(backup::CheckSnapshotSeal(sealed).ok());
  for (size_t size = 0; size < sealed.size(); ++size) {
    EXPECT_FALSE(backup::CheckSnapshotSeal(sealed.substr(0, size)).ok()) << size;
  }
}

}  // namespace
}  // namespace cairn::state
