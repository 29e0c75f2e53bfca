#include "archive/chain_verifier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "archive/object_testing.h"

namespace cairn::archive {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class ChainVerifierTest : public testing::Test {
 protected:
  // An object with the records [first, end).
  void Take(uint64_t first, uint64_t end) {
    ObjectTail tail{.store_bytes = 1};
    tail.summary = {.chain = TestChain(),
                    .first_offset = Offset(first),
                    .first_index = Index(first + 1),
                    .end = {.offset = Offset(end), .index = Index(end + 1), .term = Term(1)},
                    .records = end - first};
    verifier_.Take({ObjectName(folder_, Offset(first)), 100}, tail);
  }

  const std::string folder_ = ChainFolder(TestChain().cluster, "orders~1", PartitionId(0));
  ChainVerifier verifier_;
};

TEST_F(ChainVerifierTest, AWholeChainIsCounted) {
  Take(0, 5);
  Take(5, 9);
  EXPECT_THAT(verifier_.findings(), IsEmpty());
  ASSERT_EQ(verifier_.chains().size(), 1u);
  const VerifiedChain& chain = verifier_.chains().front();
  EXPECT_EQ(chain.end, Offset(9));
  EXPECT_EQ(chain.objects, 2u);
  EXPECT_EQ(chain.bytes, 200u);
  EXPECT_EQ(chain.records, 9u);
}

TEST_F(ChainVerifierTest, AChainBeginsWhereRetentionHasLeftIt) {
  verifier_.TakeStart({.chain_folder = folder_, .start = Offset(5)});
  verifier_.TakeStart({.chain_folder = folder_, .start = Offset(2)});
  Take(5, 9);
  Take(9, 12);
  EXPECT_THAT(verifier_.findings(), IsEmpty());
  EXPECT_EQ(verifier_.chains().front().records, 7u);
}

TEST_F(ChainVerifierTest, ABeginningThatRetentionDidNotRemoveIsMissing) {
  verifier_.TakeStart({.chain_folder = folder_, .start = Offset(2)});
  Take(5, 9);
  EXPECT_THAT(verifier_.findings(),
              ElementsAre(HasSubstr("the records from offset 2 on are missing")));
}

TEST_F(ChainVerifierTest, NobodyRemovesTheBeginningOfABackup) {
  verifier_.TakeBackup(TestChain().cluster);
  Take(5, 9);
  EXPECT_THAT(verifier_.findings(),
              ElementsAre(HasSubstr("the records from offset 0 on are missing")));
}

TEST_F(ChainVerifierTest, GapsAndOverlapsAreFoundOnce) {
  Take(0, 5);
  Take(6, 9);
  Take(8, 12);
  Take(12, 13);
  EXPECT_THAT(verifier_.findings(),
              ElementsAre(HasSubstr("records from offset 5 on are missing"),
                          HasSubstr("the object before it ends at offset 9")));
}

TEST_F(ChainVerifierTest, AnObjectThatCannotBeReadIsNamedAndTheNextOneIsNot) {
  Take(0, 5);
  verifier_.Take({ObjectName(folder_, Offset(5)), 1}, absl::DataLossError("cut short"));
  Take(9, 12);
  EXPECT_THAT(verifier_.findings(), ElementsAre(HasSubstr("5: cut short")));
}

TEST_F(ChainVerifierTest, ReportsForeignObjects) {
  verifier_.Take({folder_ + "notes.txt", 1}, absl::DataLossError(""));
  verifier_.Take(
      {ObjectName(ChainFolder(TestChain().cluster, "other~1", PartitionId(0)), Offset(0)), 1},
      absl::DataLossError("x"));
  EXPECT_THAT(verifier_.findings(), ElementsAre(HasSubstr("notes.txt"), HasSubstr("other~1")));
}

}  // namespace
}  // namespace cairn::archive
