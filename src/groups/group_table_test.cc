#include "groups/group_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::groups {
namespace {

OffsetsRecord Commit(const std::string& group, int32_t partition, int64_t offset) {
  return {.group = group,
          .offsets = {{.topic = "orders", .partition = partition, .offset = offset}}};
}

class GroupTableTest : public testing::Test {
 protected:
  void Apply(const AnyRecord& record) { ASSERT_TRUE(table_.Apply(Encode(record)).ok()); }
  int64_t OffsetOf(const GroupTable& table, const std::string& group, int32_t partition) {
    const GroupTable::Entry* entry = table.Find(group);
    if (entry == nullptr || !entry->offsets.contains({"orders", partition})) return -1;
    return entry->offsets.at({"orders", partition}).offset;
  }

  GroupTable table_;
};

TEST_F(GroupTableTest, TheLastRecordCounts) {
  Apply(Commit("a", 0, 1));
  Apply(Commit("a", 0, 2));
  Apply(Commit("a", 1, 5));
  Apply(GroupRecord{.id = "a", .generation = 1});
  EXPECT_EQ(OffsetOf(table_, "a", 0), 2);
  Apply(GoneRecord{.group = "a", .offsets = {{"orders", 0}}});
  EXPECT_EQ(OffsetOf(table_, "a", 0), -1);
  EXPECT_EQ(OffsetOf(table_, "a", 1), 5);
  Apply(GoneRecord{.group = "a"});
  EXPECT_EQ(table_.Find("a"), nullptr);
  EXPECT_EQ(table_.size_bytes(), 0u);
}

TEST_F(GroupTableTest, WhatIsWrittenAnewIsTheSame) {
  for (int group = 0; group < 50; ++group) {
    const std::string id = "group-" + std::to_string(group);
    if (group % 3 != 0) Apply(GroupRecord{.id = id, .generation = group});
    for (int32_t partition = 0; partition < group * 50; ++partition)
      Apply(Commit(id, partition, int64_t{partition} * 2));
  }
  GroupTable next;
  std::string after;
  int steps = 0;
  do {
    for (const std::string& record : table_.RecordsBehind(after, 10'000))
      ASSERT_TRUE(next.Apply(record).ok());
    ++steps;
  } while (!after.empty());
  EXPECT_GT(steps, 5);
  EXPECT_EQ(next.size_bytes(), table_.size_bytes());
  ASSERT_EQ(next.entries().size(), table_.entries().size());
  for (const auto& [id, entry] : next.entries()) {
    EXPECT_EQ(entry.stored, table_.Find(id)->stored);
    EXPECT_EQ(entry.offsets, table_.Find(id)->offsets);
  }
}

TEST_F(GroupTableTest, ARewriteKeepsTheTimesOfTopicsAndTheGroupWithoutAName) {
  Apply(LeadsRecord{.topic_expiry_ms = 5});
  Apply(LeadsRecord{.topic_expiry_ms = 6});
  for (const std::string group : {"", "a"}) {
    OffsetsRecord orders{.group = group, .committed_ms = 10};
    for (int32_t i = 0; i < 1500; ++i)
      orders.offsets.push_back({.topic = "orders", .partition = i});
    Apply(orders);
    Apply(OffsetsRecord{.group = group, .committed_ms = 20, .offsets = {{.topic = "refunds"}}});
  }

  GroupTable copy;
  std::string after;
  do {
    for (const std::string& record : table_.RecordsBehind(after, 1)) {
      ASSERT_TRUE(copy.Apply(record).ok());
    }
  } while (!after.empty());

  EXPECT_EQ(copy.topic_expiry_ms(), 5);
  ASSERT_EQ(copy.entries().size(), 2u);
  for (const auto& [group, entry] : copy.entries()) {
    EXPECT_EQ(entry.committed_ms, 20);
    EXPECT_THAT(entry.topics_ms,
                testing::ElementsAre(testing::Pair("orders", 10), testing::Pair("refunds", 20)));
  }
}

TEST_F(GroupTableTest, ADeletedOffsetDoesNotReturnWithItsTransaction) {
  for (const int32_t partition : {0, 1}) {
    Apply(PendingOffsetsRecord{
        .group = "a", .producer = 7, .number = 1, .offsets = Commit("a", partition, 5).offsets});
  }
  Apply(GoneRecord{.group = "a", .offsets = {{"orders", 0}}, .with_pending = true});
  Apply(GoneRecord{.group = "a", .offsets = {{"orders", 1}}});
  Apply(TransactionEndRecord{.group = "a", .producer = 7, .number = 1, .commit = true});
  EXPECT_EQ(OffsetOf(table_, "a", 0), -1);
  EXPECT_EQ(OffsetOf(table_, "a", 1), 5) << "the record of an earlier release keeps its meaning";
}

TEST_F(GroupTableTest, OffsetsThatAreIgnoredCountAsOvertaken) {
  for (const int32_t partition : {1, 0}) {
    Apply(PendingOffsetsRecord{.group = "a",
                               .producer = 7,
                               .number = 1,
                               .ticket = partition + 1,
                               .offsets = Commit("a", partition, 5).offsets});
  }
  EXPECT_TRUE(table_.IsOvertaken("a", 7, 1, 1));
  EXPECT_FALSE(table_.IsOvertaken("a", 7, 1, 2));
  Apply(TransactionEndRecord{.group = "a", .producer = 7, .number = 1, .commit = true});
  EXPECT_EQ(OffsetOf(table_, "a", 0), -1);
  EXPECT_EQ(OffsetOf(table_, "a", 1), 5);
}

TEST_F(GroupTableTest, AGroupCountsForItsOwnerAlsoAfterARewrite) {
  GroupTable table;
  ASSERT_TRUE(table.Apply(Encode(GroupRecord{.id = "g"})).ok());
  ASSERT_TRUE(table.Apply(Encode(OffsetsRecord{.group = "g", .owner = std::string("bulk")})).ok());
  GroupTable copy;
  std::string after;
  for (const std::string& record : table.RecordsBehind(after, SIZE_MAX)) {
    ASSERT_TRUE(copy.Apply(record).ok());
  }
  EXPECT_EQ(copy.pool()->Usage().top_user, "bulk");
  EXPECT_EQ(copy.pool()->Usage().used_ratio,
            static_cast<double>(table.size_bytes()) / kMaxStateBytes);
  ASSERT_TRUE(copy.Apply(Encode(GoneRecord{.group = "g"})).ok());
  EXPECT_EQ(copy.pool()->Usage().used_ratio, 0);
}

}  // namespace
}  // namespace cairn::groups
