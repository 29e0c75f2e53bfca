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
    return groups[group];
  }
  absl::StatusOr<bool> Commit(const std::string& group, const GroupOffsets& offsets) override {
    if (has_members) return false;
    ++commits;
    for (const auto& [place, committed] : offsets) groups[group][place] = committed;
    return true;
  }

  uint64_t& offset(const std::string& group) { return groups[group][{"orders", 0}].offset; }

  std::map<std::string, GroupOffsets> groups;
  std::string unreadable;
  bool has_members = false;
  int commits = 0;
};

class GroupSyncTest : public testing::Test, public env::Clock {
 protected:
  int64_t WallMs() const override { return now_ms_; }
  int64_t MonotonicNs() const override { return now_ms_ * 1'000'000; }

  absl::Status Sync(uint64_t end = 100) {
    return sync_.Run([end](const std::string& topic, int32_t) {
      return topic == "orders" ? std::optional(end) : std::nullopt;
    });
  }

  int64_t now_ms_ = 0;
  MemoryGroups from_;
  MemoryGroups to_;
  GroupSync sync_{from_, to_, *this};
};

TEST_F(GroupSyncTest, FollowsTheCopiedRecordsOfMirroredTopicsOnly) {
  from_.offset("billing") = 50;
  from_.groups["billing"][{"other", 0}].offset = 7;
  ASSERT_TRUE(Sync(20).ok());
  EXPECT_EQ(to_.offset("billing"), 20U);
  ASSERT_TRUE(Sync(60).ok());
  EXPECT_EQ(to_.offset("billing"), 50U);
  EXPECT_EQ(to_.groups["billing"].size(), 1U);
}

TEST_F(GroupSyncTest, LeavesAGroupAloneWhileItHasMembersOrIsAhead) {
  from_.offset("billing") = 50;
  to_.has_members = true;
  ASSERT_TRUE(Sync().ok());
  EXPECT_EQ(sync_.groups_in_use(), std::set<std::string>{"billing"});
  to_.has_members = false;
  ASSERT_TRUE(Sync().ok());
  EXPECT_EQ(to_.offset("billing"), 50U);
  EXPECT_TRUE(sync_.groups_in_use().empty());

  from_.offset("billing") = 60;
  to_.offset("billing") = 70;
  ASSERT_TRUE(Sync().ok());
  EXPECT_EQ(to_.offset("billing"), 70U);
}

TEST_F(GroupSyncTest, CommitsUnchangedOffsetsOnceADay) {
  from_.offset("billing") = 50;
  for (int hour = 0; hour <= 48; ++hour, now_ms_ += 3'600'000) ASSERT_TRUE(Sync().ok());
  EXPECT_EQ(to_.commits, 3);
}

TEST_F(GroupSyncTest, OneFailingGroupDoesNotHoldBackTheOthers) {
  from_.offset("a") = from_.offset("b") = 5;
  to_.unreadable = "a";
  EXPECT_EQ(Sync().message(), "group a: no coordinator");
  EXPECT_FALSE(to_.groups.contains("a"));
  EXPECT_EQ(to_.offset("b"), 5U);
}

}  // namespace
}  // namespace cairn::mirror
