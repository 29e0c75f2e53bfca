#include "archive/listed_chain.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "archive/chain_reader.h"
#include "archive/chain_verifier.h"
#include "archive/object_names.h"
#include "archive/object_testing.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_object_store.h"

namespace cairn::archive {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

constexpr int kInBatch = 2;  // of a batch
constexpr uint64_t kRestoredAt = 8;

// A chain of 12 records in two objects, and that of a partition that was restored from its first 8:
// they end within the second object.
class ListedChainTest : public testing::Test {
 protected:
  ListedChainTest() {
    ChainEnd end;
    for (int i = 0; i < 2; ++i) end = AddObject(old_folder_, end, "old");
    Put(folder_, BuildLink(TestChain(), Offset(0),
                           {.offset = Offset(kRestoredAt), .max_timestamp_ms = 1'007}, old_folder_,
                           {}, "pppp"));
  }

  // Three batches.
  ChainEnd AddObject(const std::string& folder, const ChainEnd& end, std::string_view value) {
    ObjectBuilder builder(TestChain(), end, end.index, end.term, {NodeId(1), 5},
                          std::make_unique<CountingTrail>(""));
    for (uint64_t i = 0; i < 3; ++i) {
      builder.Add(TestBatch(end.offset + i * kInBatch, end.index + i, Term(1), kInBatch, value));
    }
    return Put(folder, builder.Finish());
  }
  ChainEnd Put(const std::string& folder, BuiltObject object) {
    store_.Put(ObjectName(folder, object.summary.first_offset), std::move(object.content),
               env::PutMode::kCreate, [](const auto& put) { ASSERT_TRUE(put.ok()); });
    executor_.RunFor(kSecondNs);
    return object.summary.end;
  }
  void Delete(const std::string& name) {
    store_.Delete(name, [](const absl::Status& status) { ASSERT_TRUE(status.ok()); });
    executor_.RunFor(kSecondNs);
  }
  ListedChain List() {
    absl::StatusOr<ListedChain> listed;
    ListChain(store_, folder_,
              [&](absl::StatusOr<ListedChain> chain) { listed = std::move(chain); });
    executor_.RunFor(kSecondNs);
    EXPECT_TRUE(listed.ok()) << listed.status();
    return listed.ok() ? *listed : ListedChain{};
  }

  // The values from the beginning on, one of each batch.
  std::string ReadAll(Offset from, Offset end) {
    std::string all;
    while (from < end) {
      const auto read = reader_->Read(from, 1 << 20);
      if (!read.ok()) return std::string(read.status().message());
      if (!*read) {
        executor_.RunFor(kSecondNs);
        continue;
      }
      for (const log::Entry& entry : **read) {
        EXPECT_EQ(entry.header.base_offset, from);
        all += entry.body().find("old") == std::string_view::npos ? 'n' : 'o';
        from = entry.header.end_offset();
      }
    }
    return all;
  }
  Offset Start() {
    reader_->AwaitStart(Offset(kRestoredAt), [](const absl::Status&) {});
    executor_.RunFor(kSecondNs);
    return reader_->Start(Offset(kRestoredAt)).value().value_or(Offset(999));
  }
  Offset FindTime(int64_t timestamp_ms) {
    reader_->AwaitTime(timestamp_ms, [](const absl::Status&) {});
    executor_.RunFor(5 * kSecondNs);
    return reader_->FindTime(timestamp_ms).value().value_or(Offset(999));
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::SimObjectStore store_{executor_};
  const std::string old_folder_ = ChainFolder(TestChain().cluster, "orders~1", PartitionId(0));
  const std::string folder_ =
      ChainFolder(TestChain().cluster, "orders~" + TestChain().topic_id.ToString(), PartitionId(0));
  const std::shared_ptr<ChainReader> reader_ = std::make_shared<ChainReader>(
      ChainReader::Dependencies{&store_, &clock_, &executor_,
                                std::make_shared<BlockCache>(64 << 20),
                                [] { return std::optional(absl::OkStatus()); }},
      folder_);
};

TEST_F(ListedChainTest, ARestoredChainContinuesAtTheCut) {
  EXPECT_EQ(Start(), Offset(0));
  EXPECT_EQ(ReadAll(Offset(0), Offset(kRestoredAt)), "oooo");
  AddObject(folder_, {.offset = Offset(kRestoredAt)}, "new");
  EXPECT_EQ(ReadAll(Offset(0), Offset(kRestoredAt + 6)), "oooonnn");
  EXPECT_EQ(Start(), Offset(0));
}

TEST_F(ListedChainTest, RecordsAreFoundByTimeOnBothSides) {
  AddObject(folder_, {.offset = Offset(kRestoredAt), .max_timestamp_ms = 1'007}, "new");
  EXPECT_EQ(FindTime(1'003), Offset(3));
  EXPECT_EQ(FindTime(1'007), Offset(7));
  EXPECT_EQ(FindTime(1'008), Offset(8));
  EXPECT_EQ(FindTime(1'013), Offset(13));
  EXPECT_EQ(FindTime(2'000), Offset(14));
}

// The old chain is another cluster's, or another topic's, which has a retention of its own.
TEST_F(ListedChainTest, WhatIsGoneFromTheOldChainIsGoneFromBoth) {
  Delete(ObjectName(old_folder_, Offset(0)));
  EXPECT_EQ(Start(), Offset(6));
  EXPECT_EQ(ReadAll(Offset(6), Offset(kRestoredAt)), "o");
}

TEST_F(ListedChainTest, ARestoredChainIsRestoredAgain) {
  AddObject(folder_, {.offset = Offset(kRestoredAt)}, "new");
  const std::string again = ChainFolder(
      TestChain().cluster, "orders~" + base::Uuid::FromRandom(7, 7).ToString(), PartitionId(0));
  Put(again, BuildLink(TestChain(), Offset(6), {.offset = Offset(10)}, folder_, {}, ""));
  absl::StatusOr<ListedChain> listed;
  ListChain(store_, again, [&](absl::StatusOr<ListedChain> chain) { listed = std::move(chain); });
  executor_.RunFor(kSecondNs);
  ASSERT_TRUE(listed.ok()) << listed.status();
  std::vector<std::pair<std::string, uint64_t>> objects;
  for (const ListedChain::Object& object : listed->objects) {
    objects.emplace_back(listed->InfoOf(object).name, listed->PartOf(object).end.value());
  }
  EXPECT_THAT(objects,
              ElementsAre(std::pair(ObjectName(old_folder_, Offset(6)), kRestoredAt),
                          std::pair(ObjectName(folder_, Offset(kRestoredAt)), uint64_t{10})));
}

// Retention removes the link when all that it stands for is gone.
TEST_F(ListedChainTest, ToleratesAConcurrentlyDeletedLink) {
  AddObject(folder_, {.offset = Offset(kRestoredAt)}, "new");
  absl::StatusOr<ListedChain> listed;
  ListChain(store_, folder_, [&](absl::StatusOr<ListedChain> chain) { listed = std::move(chain); });
  absl::StatusOr<std::optional<ObjectTail>> link = absl::UnknownError("no answer");
  FindLink(store_, folder_, [&](auto found) { link = std::move(found); });
  Delete(
      ObjectName(folder_, Offset(0)));  // between the names, which are on their way, and the rest
  ASSERT_TRUE(listed.ok()) << listed.status();
  ASSERT_EQ(listed->objects.size(), 1u);
  EXPECT_EQ(listed->objects[0].first, Offset(kRestoredAt));
  ASSERT_TRUE(link.ok()) << link.status();
  EXPECT_FALSE(link->has_value());
}

TEST_F(ListedChainTest, LinksInACircleAreRefused) {
  const std::string circle =
      ChainFolder(TestChain().cluster, "circle~" + TestChain().topic_id.ToString(), PartitionId(0));
  Put(circle, BuildLink(TestChain(), Offset(0), {.offset = Offset(9)}, circle, {}, ""));
  absl::Status status;
  ListChain(store_, circle, [&](const auto& chain) { status = chain.status(); });
  executor_.RunFor(60 * kSecondNs);
  EXPECT_THAT(status.message(), HasSubstr("too many links"));
}

TEST_F(ListedChainTest, ALinkIsNoGap) {
  ChainVerifier verifier;
  const auto take = [&](const env::ObjectInfo& object) {
    absl::StatusOr<ObjectTail> read;
    FindLink(store_, folder_, [&](auto link) { read = **std::move(link); });
    executor_.RunFor(kSecondNs);
    verifier.Take(object, read);
  };
  take({ObjectName(folder_, Offset(0)), 1});
  EXPECT_THAT(verifier.findings(), testing::IsEmpty());
  EXPECT_EQ(verifier.chains().front().skipped, 0u);
  EXPECT_EQ(verifier.chains().front().end, Offset(kRestoredAt));
}

}  // namespace
}  // namespace cairn::archive
