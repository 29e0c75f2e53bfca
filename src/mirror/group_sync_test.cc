#include "mirror/group_sync.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

namespace cairn::mirror {
namespace {

class MemoryGroups final : public GroupStore {
 public:
  absl::Status List(std::set<std::string>& names) override {
    for (const auto& [name, offsets] : groups) names.insert(name);
    return absl::OkStatus();
  }
  absl::StatusOr<GroupOffsets> Read(const std::string& group) override {
    if (group == unreadable) return absl::UnavailableError("no coordinator");
    if (group == denied) return absl::PermissionDeniedError("not permitted");
    return groups[group];
  }
  absl::StatusOr<bool> Commit(const std::string& group, const GroupOffsets& offsets) override {
    if (has_members) return false;
    ++commits;
    for (const auto& [place, committed] : offsets) {
      groups[group][place] = {committed.offset, committed.metadata, epoch, epoch != 0};
      groups[group][place].of_queue = committed.of_queue;
    }
    return true;
  }
  absl::StatusOr<SettingsByGroup> ReadSettings(const std::set<std::string>& /*groups*/) override {
    return settings;
  }
  absl::Status Configure(const std::string& group, const QueueSettings& changes) override {
    for (const auto& [name, value] : changes) settings[group][name] = value;
    return absl::OkStatus();
  }

  uint64_t offset(const std::string& group) { return groups[group][{"orders", 0}].offset; }
  void CommitAsClient(const std::string& group, uint64_t offset) {
    groups[group][{"orders", 0}] = {.offset = offset, .mirror_epoch = epoch};
  }

  int32_t epoch = 0;
  std::map<std::string, GroupOffsets> groups;
  SettingsByGroup settings;
  std::string unreadable;
  std::string denied;
  bool has_members = false;
  int commits = 0;
};

class GroupSyncTest : public testing::Test, public env::Clock {
 protected:
  int64_t WallMs() const override { return now_ms_; }
  int64_t MonotonicNs() const override { return now_ms_ * 1'000'000; }

  void SetUp() override { mirror_.epoch = 1; }

  GroupSnapshot Take(GroupSync& sync) const { return sync.Take({{"orders", mirror_.epoch}}); }
  static GroupReport Store(GroupSync& sync, const GroupSnapshot& snapshot) {
    return sync.Store(snapshot, UpTo({{{"orders", 0}, 100}}));
  }
  // Each returns the offset of "billing" at the destination.
  uint64_t Follow(uint64_t at_source) {
    source_.CommitAsClient("billing", at_source);
    report_ = Store(forward_, Take(forward_));
    EXPECT_TRUE(report_.status.ok()) << report_.status;
    return mirror_.offset("billing");
  }
  uint64_t CopyBack() {
    GroupSync back(source_, mirror_, Direction::kBack, *this);
    EXPECT_TRUE(Store(back, Take(back)).status.ok());
    return source_.offset("billing");
  }

  int64_t now_ms_ = 0;
  MemoryGroups source_;
  MemoryGroups mirror_;
  GroupSync forward_{source_, mirror_, Direction::kToMirror, *this};
  GroupReport report_;
};

TEST_F(GroupSyncTest, RaisesAndLowersTheOffsetsOfMirroredTopicsUpToTheirEnds) {
  source_.groups["billing"][{"other", 0}].offset = 7;
  EXPECT_EQ(Follow(50), 50U);
  EXPECT_EQ(Follow(20), 20U);
  EXPECT_EQ(Follow(999), 100U);
  EXPECT_EQ(mirror_.groups["billing"].size(), 1U);
}

TEST_F(GroupSyncTest, AListedGroupThatMayNotBeDescribedIsOnlyAWarning) {
  source_.denied = "foreign";
  source_.CommitAsClient("foreign", 3);
  EXPECT_EQ(Follow(10), 10U);
  EXPECT_EQ(Take(forward_).warnings.size(), 1U);
}

TEST_F(GroupSyncTest, LeavesAGroupAloneWhileItHasMembersAndOnceItHasCommitted) {
  EXPECT_EQ(Follow(10), 10U);
  mirror_.has_members = true;
  EXPECT_EQ(Follow(50), 10U);
  EXPECT_EQ(report_.differences.at(0).state, GroupDifference::State::kHasMembers);
  mirror_.has_members = false;
  EXPECT_EQ(Follow(50), 50U);
  mirror_.CommitAsClient("billing", 70);
  EXPECT_EQ(Follow(60), 70U);
  EXPECT_EQ(Follow(80), 70U);
  EXPECT_EQ(report_.differences.at(0).state, GroupDifference::State::kMoved);
}

TEST_F(GroupSyncTest, AQueueGetsItsSettingsUntilItHasMoved) {
  source_.groups["mailers"][{"orders", 0}] = {.offset = 5, .of_queue = true};
  auto& limit = source_.settings["mailers"]["share.delivery.count.limit"];
  limit = "7";
  EXPECT_EQ(forward_.Compare(Take(forward_), UpTo({{{"orders", 0}, 100}})).other_settings.size(),
            1U);
  Follow(0);
  EXPECT_TRUE(mirror_.groups["mailers"].at({"orders", 0}).of_queue);
  EXPECT_EQ(mirror_.settings, source_.settings);
  limit.reset();
  Follow(0);
  EXPECT_EQ(mirror_.settings, source_.settings);
  mirror_.CommitAsClient("mailers", 9);
  limit = "3";
  Follow(0);
  EXPECT_NE(mirror_.settings, source_.settings);
}

TEST_F(GroupSyncTest, AnAdoptionDiscardsWhatWasCommittedBefore) {
  mirror_.CommitAsClient("billing", 90);
  mirror_.CommitAsClient("never-copied", 90);
  ++mirror_.epoch;
  EXPECT_EQ(Follow(60), 60U);
  EXPECT_EQ(mirror_.offset("never-copied"), 0U);
}

TEST_F(GroupSyncTest, AGroupThatCannotBeReadAtTheSourceIsNotReset) {
  mirror_.CommitAsClient("billing", 90);
  ++mirror_.epoch;
  source_.unreadable = "billing";
  EXPECT_FALSE(Store(forward_, Take(forward_)).status.ok());
  EXPECT_EQ(mirror_.offset("billing"), 90U);
}

TEST_F(GroupSyncTest, OnlyRaisesOffsetsOfUnknownOrigin) {
  mirror_.epoch = 0;
  EXPECT_EQ(Follow(50), 50U);
  EXPECT_EQ(Follow(20), 50U);
}

TEST_F(GroupSyncTest, AnOldSnapshotUndoesNeitherANewerOneNorARewind) {
  source_.CommitAsClient("billing", 50);
  const GroupSnapshot old = Take(forward_);
  for (const uint64_t later : {80U, 20U}) {
    EXPECT_EQ(Follow(later), later);
    EXPECT_TRUE(Store(forward_, old).status.ok());
    EXPECT_EQ(mirror_.offset("billing"), later);
  }
}

TEST_F(GroupSyncTest, StoresTheSnapshotAndNotWhatWasCommittedSince) {
  source_.CommitAsClient("billing", 50);
  const GroupSnapshot snapshot = Take(forward_);
  source_.CommitAsClient("billing", 80);
  EXPECT_TRUE(Store(forward_, snapshot).status.ok());
  EXPECT_EQ(mirror_.offset("billing"), 50U);
}

TEST_F(GroupSyncTest, CopiesEachCommitBackOnce) {
  EXPECT_EQ(Follow(50), 50U);
  source_.CommitAsClient("billing", 40);
  EXPECT_EQ(CopyBack(), 40U) << "the group has not moved";
  mirror_.CommitAsClient("billing", 30);
  EXPECT_EQ(CopyBack(), 30U);
  source_.CommitAsClient("billing", 90);
  EXPECT_EQ(CopyBack(), 90U) << "the group has returned";
}

TEST_F(GroupSyncTest, CommitsUnchangedOffsetsOnceADay) {
  for (int hour = 0; hour <= 48; ++hour, now_ms_ += 3'600'000) Follow(50);
  EXPECT_EQ(mirror_.commits, 3);
}

TEST_F(GroupSyncTest, OneFailingGroupDoesNotHoldBackTheOthers) {
  source_.CommitAsClient("a", 5);
  source_.CommitAsClient("b", 5);
  mirror_.unreadable = "a";
  EXPECT_EQ(Store(forward_, Take(forward_)).status.message(), "group a: no coordinator");
  EXPECT_FALSE(mirror_.groups.contains("a"));
  EXPECT_EQ(mirror_.offset("b"), 5U);
}

}  // namespace
}  // namespace cairn::mirror
