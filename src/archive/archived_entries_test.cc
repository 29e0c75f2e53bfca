#include "archive/archived_entries.h"

#include <gtest/gtest.h>

#include "archive/object_names.h"
#include "archive/object_testing.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_object_store.h"

namespace cairn::archive {
namespace {

class ArchivedEntriesTest : public testing::Test {
 protected:
  // An object with a barrier and two batches, and one with a batch of the next term.
  ArchivedEntriesTest() {
    ObjectBuilder builder = Builder(Term());
    builder.Add(
        log::MakeControlEntry(log::EntryKind::kBarrier, "", Index(1), Term(1), Offset(0), 0));
    builder.Add(TestBatch(Offset(0), Index(2), Term(1), 10, "a"));
    builder.Add(TestBatch(Offset(10), Index(3), Term(2), 10, "b"));
    Put(folder_, builder.Finish());
    ObjectBuilder next = Builder(end_.term);
    next.Add(TestBatch(Offset(20), Index(4), Term(3), 10, "c"));
    Put(folder_, next.Finish());
  }

  ObjectBuilder Builder(Term base_term) const {
    return {TestChain(), end_, end_.index, base_term, {}, std::make_unique<CountingTrail>("")};
  }
  void Put(const std::string& folder, BuiltObject object) {
    end_ = object.summary.end;
    store_.Put(ObjectName(folder, object.summary.first_offset), std::move(object.content),
               env::PutMode::kCreate, [](const auto&) {});
    executor_.RunFor(kSecondNs);
  }
  absl::StatusOr<ArchivedEntries> Read(uint64_t offset, uint64_t from, uint64_t limit) {
    return Read(folder_, offset, from, limit);
  }
  absl::StatusOr<ArchivedEntries> Read(const std::string& folder, uint64_t offset, uint64_t from,
                                       uint64_t limit) {
    absl::StatusOr<ArchivedEntries> found = absl::UnknownError("no answer");
    ReadEntries(store_, folder,
                {.offset = Offset(offset), .from = Index(from), .limit = Index(limit)},
                [&](auto answer) { found = std::move(answer); });
    executor_.RunFor(kSecondNs);
    return found;
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::SimObjectStore store_{executor_};
  const std::string folder_ = ChainFolder(TestChain().cluster, "orders~1", PartitionId(0));
  ChainEnd end_;
};

TEST_F(ArchivedEntriesTest, ReturnsTheOriginalEntries) {
  const auto found = Read(0, 1, 3);
  ASSERT_TRUE(found.ok()) << found.status();
  EXPECT_EQ(found->term_before, Term());
  ASSERT_EQ(found->entries.size(), 2u);
  EXPECT_EQ(found->entries[0].header.kind, log::EntryKind::kBarrier);
  const log::Entry batch = TestBatch(Offset(0), Index(2), Term(1), 10, "a");
  EXPECT_EQ(found->entries[1].header.body_crc, batch.header.body_crc);
  EXPECT_EQ(found->entries[1].body(), batch.body());
}

TEST_F(ArchivedEntriesTest, ReturnsThePrecedingTerm) {
  EXPECT_EQ(Read(10, 3, 9)->term_before, Term(1));
  EXPECT_EQ(Read(20, 4, 9)->term_before, Term(2)) << "the first one of an object";
}

TEST_F(ArchivedEntriesTest, ReportsMissingEntries) {
  EXPECT_TRUE(absl::IsNotFound(Read(30, 5, 9).status()));
  const std::string restored =
      ChainFolder(TestChain().cluster, RestoredDirectory("orders", base::Uuid::FromRandom(5, 6)),
                  PartitionId(0));
  Put(restored, BuildLink(TestChain(), Offset(0), end_, folder_, {}, ""));
  EXPECT_TRUE(absl::IsNotFound(Read(restored, 10, 3, 9).status()))
      << "the log of a restored partition has other indexes";
}

TEST_F(ArchivedEntriesTest, RejectsACorruptObject) {
  std::string content = store_.Objects().begin()->second;
  content[1'200] = static_cast<char>(content[1'200] ^ 1);
  store_.Put(store_.Objects().begin()->first, {env::Slice(std::move(content))},
             env::PutMode::kReplace, [](const auto&) {});
  executor_.RunFor(kSecondNs);
  EXPECT_EQ(Read(0, 1, 3).status().code(), absl::StatusCode::kDataLoss);
}

}  // namespace
}  // namespace cairn::archive
