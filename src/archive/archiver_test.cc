#include "archive/archiver.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "archive/archiver_testing.h"
#include "archive/chain_start.h"
#include "archive/log_match.h"
#include "archive/object_check.h"
#include "archive/object_names.h"
#include "archive/object_testing.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_file_system.h"
#include "env/sim/sim_object_store.h"
#include "env/sim/sim_random.h"

namespace cairn::archive {
namespace {

// Local retention has deleted the archived records.
TEST_F(ArchiverTest, RestartsADeletedChainWithoutHidingTheLoss) {
  TestLog log(clock_, {.offset = Offset(10), .index = Index(6), .term = Term(1)});
  log.Append(3);
  PutStartMarker(store_, folder_, Offset(0), [](const auto&) {});
  RunFor(*NewArchiver(), log, 2);
  const auto objects = Objects();
  ASSERT_EQ(objects.size(), 2u);
  EXPECT_EQ(objects.rbegin()->first, ObjectName(folder_, Offset(10)));
  EXPECT_FALSE(CheckObject(objects.rbegin()->second)->summary.is_skip());
}

TEST_F(ArchiverTest, BatchesRecordsForTheDelay) {
  TestLog log(clock_);
  const auto archiver = NewArchiver();
  RunFor(*archiver, log, 2);
  log.Append(1);
  RunFor(*archiver, log, kDelayMs / 2'000);
  log.Append(1);
  EXPECT_TRUE(Objects().empty());
  RunFor(*archiver, log, kDelayMs / 2'000 + 3);
  EXPECT_EQ(Objects().size(), 1u);
  ExpectArchived(log);
}

TEST_F(ArchiverTest, UploadsNothingUntilTheTopicIsListed) {
  TestLog log(clock_);
  log.Append(1);
  const auto archiver = NewArchiver();
  listing_ = absl::UnavailableError("no route");
  RunFor(*archiver, log, 100);
  EXPECT_TRUE(Objects().empty());
  EXPECT_EQ(archiver->status().trouble, listing_);
  listing_ = absl::OkStatus();
  RunFor(*archiver, log, 100);
  ExpectArchived(log);
}

TEST_F(ArchiverTest, AFlushDoesNotWait) {
  TestLog log(clock_);
  const auto archiver = NewArchiver();
  RunFor(*archiver, log, 1);
  log.Append(3);
  archiver->Flush();  // the archiver has not heard of these records yet
  RunFor(*archiver, log, 3);
  ExpectArchived(log);
  EXPECT_EQ(archiver->status().waiting_ms, 0);
}

TEST_F(ArchiverTest, AnIdlePartitionAsksTheStoreNothing) {
  TestLog log(clock_);
  log.AppendBarrier(Term(1));
  store_.SetFailure(absl::InternalError("was asked"));
  const auto archiver = NewArchiver();
  RunFor(*archiver, log, 2 * kDelayMs / 1'000);
  EXPECT_TRUE(archiver->status().trouble.ok());
}

TEST_F(ArchiverTest, SplitsABacklogIntoObjects) {
  TestLog log(clock_);
  const auto archiver = NewArchiver();
  RunFor(*archiver, log, 1);
  log.Append(20, Term(1), std::string(4 << 20, 'x'));
  RunFor(*archiver, log, 10);
  EXPECT_EQ(Objects().size(), 3u);
  ExpectArchived(log);
}

TEST_F(ArchiverTest, ANewLeaderContinuesTheChain) {
  TestLog log(clock_);
  log.Append(5);
  RunFor(*NewArchiver(1), log, 5);
  ExpectArchived(log);
  log.AppendBarrier(Term(2));
  log.Append(5, Term(2));
  RunFor(*NewArchiver(2), log, kDelayMs / 1'000 + 5);
  EXPECT_EQ(Objects().size(), 2u);
  ExpectArchived(log);
}

TEST_F(ArchiverTest, TheLoserOfARaceContinuesAfterTheWinner) {
  TestLog log(clock_);
  log.Append(5);
  const auto one = NewArchiver(1);
  const auto other = NewArchiver(2);
  for (int i = 0; i < 10; ++i) {
    log.Append(1);
    for (Archiver* archiver : {one.get(), other.get()}) {
      archiver->Note(log.committed());
      archiver->Flush();
      if (archiver->IsDue()) archiver->Write([] {});
    }
    executor_.RunFor(3 * kSecondNs);
  }
  log.Append(1);
  RunFor(*other, log, 2 * kDelayMs / 1'000);
  ExpectArchived(log);
  EXPECT_GT(one->status().objects, 0u);
  EXPECT_GT(other->status().objects, 0u);
}

TEST_F(ArchiverTest, RewritesACorruptObject) {
  TestLog log(clock_);
  const auto archiver = NewArchiver();
  for (int i = 0; i < 3; ++i) {
    log.Append(2);
    archiver->Note(log.committed());
    archiver->Flush();
    RunFor(*archiver, log, 3);
  }
  const auto repair = [&](Archiver& by, Offset first) {
    absl::Status answer = absl::UnknownError("not answered");
    by.Repair(first, [&](absl::Status status) { answer = std::move(status); });
    executor_.RunFor(kSecondNs);
    return answer;
  };
  log.Append(1);  // not archived yet
  // One archiver has asked the store where the chain ends, and the other has not.
  const auto other = NewArchiver(2);
  other->Note(log.committed());
  const auto whole = Objects();
  ASSERT_EQ(whole.size(), 3u);
  for (Archiver* by : {other.get(), archiver.get()}) {
    for (const auto& [name, content] : whole) {
      std::vector<env::Slice> bad;
      bad.emplace_back(content.substr(0, 100) + "rot" + content.substr(103));
      store_.Put(name, std::move(bad), env::PutMode::kReplace, [](const auto&) {});
      executor_.RunFor(kSecondNs);
      EXPECT_TRUE(repair(*by, *ParseObjectName(folder_, name)).ok());
    }
    for (const auto& [name, content] : Objects()) {
      const auto tail = CheckObject(content);
      ASSERT_TRUE(tail.ok()) << tail.status();
      EXPECT_EQ(tail->summary.end, CheckObject(whole.at(name))->summary.end);
    }
  }
  EXPECT_EQ(repair(*archiver, Offset(1)).code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(repair(*archiver, Offset(12)).code(), absl::StatusCode::kNotFound);
  RunFor(*archiver, log, kDelayMs / 1'000 + 5);
  ExpectArchived(log);
}

TEST_F(ArchiverTest, AFormerLeaderWritesNothing) {
  TestLog log(clock_);
  log.Append(5);
  leads_ = absl::UnavailableError("another node leads");
  const auto archiver = NewArchiver();
  RunFor(*archiver, log, 10);
  EXPECT_TRUE(Objects().empty());
  EXPECT_EQ(archiver->status().objects, 0u);
  leads_ = absl::OkStatus();
  RunFor(*archiver, log, 70);
  ExpectArchived(log);
}

TEST_F(ArchiverTest, SkipsExpiredRecords) {
  TestLog log(clock_);
  log.Append(2);
  RunFor(*NewArchiver(), log, 5);
  log.Append(40, Term(1), std::string(4'000, 'x'));
  const Offset gone = log.log().end_offset() - 8;
  ASSERT_TRUE(log.log().DeletePrefix(gone).ok());
  const Offset start = log.log().first().offset;
  ASSERT_GT(start, Offset(4));
  RunFor(*NewArchiver(), log, kDelayMs / 1'000 + 5);
  EXPECT_EQ(Objects().size(), 3u + 1u) << "and an end note";
  const auto skip = CheckObject(Objects()[ObjectName(folder_, Offset(4))]);
  ASSERT_TRUE(skip.ok()) << skip.status();
  EXPECT_TRUE(skip->summary.is_skip());
  EXPECT_EQ(skip->summary.end.offset, start);
}

TEST_F(ArchiverTest, ADivergedLogIsAConflict) {
  TestLog log(clock_);
  log.Append(3);
  RunFor(*NewArchiver(), log, 5);
  const auto before = Objects();
  TestLog copy(clock_);
  copy.Append(5, Term(1), "other");
  const auto archiver = NewArchiver();
  RunFor(*archiver, copy, 2 * kDelayMs / 1'000);
  EXPECT_TRUE(archiver->status().conflict);
  EXPECT_THAT(archiver->status().trouble.message(), testing::HasSubstr("two copies"));
  EXPECT_EQ(Objects(), before);
}

TEST_F(ArchiverTest, ALeaderThatIsBehindItsArchiveIsAConflict) {
  TestLog log(clock_);
  log.Append(5);
  RunFor(*NewArchiver(), log, 5);
  TestLog snapshot(clock_);
  snapshot.Append(2);
  const auto archiver = NewArchiver();
  leads_ = absl::UnavailableError("deposed");
  RunFor(*archiver, snapshot, 5);
  EXPECT_FALSE(archiver->status().conflict);

  leads_ = absl::OkStatus();
  RunFor(*archiver, snapshot, 70);
  EXPECT_TRUE(archiver->status().conflict);
}

TEST_F(ArchiverTest, ALogWithFewerEntriesAndMoreRecordsIsAConflict) {
  TestLog log(clock_);
  log.Append(3);
  const ChainEnd end{.offset = Offset(6), .index = Index(4), .term = Term(1)};
  EXPECT_TRUE(CheckContinues(log.log(), end).ok());
  TestLog copy(clock_);
  copy.Append(2);
  EXPECT_EQ(CheckContinues(copy.log(), end).code(), absl::StatusCode::kOutOfRange)
      << "the rest may come";
  copy.Write(TestBatch(Offset(4), Index(3), Term(1), 10, "v"));
  const ChainEnd later{.offset = Offset(12), .index = Index(7), .term = Term(1)};
  EXPECT_EQ(CheckContinues(copy.log(), later).code(), absl::StatusCode::kFailedPrecondition);
}

// Two archivers that both take themselves for the leader, and a store that fails, is slow and
// loses answers: always one chain without gap or overlap.
TEST_F(ArchiverTest, TheChainIsWholeWhateverTheStoreDoes) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    env::SimRandom random(seed);
    const auto chance = [&](uint64_t of) { return random.Next() % of == 0; };
    for (const auto& [name, content] : Objects()) store_.Delete(name, [](const auto&) {});
    TestLog log(clock_);
    std::vector<std::shared_ptr<Archiver>> archivers = {NewArchiver(1), NewArchiver(2)};
    for (int step = 0; step < 300; ++step) {
      if (chance(3)) log.Append(1 + static_cast<int>(random.Next() % 3));
      if (chance(20)) log.AppendBarrier(log.log().last_term());
      if (chance(10)) store_.LoseAnswers(1 + static_cast<int>(random.Next() % 3));
      if (chance(10)) store_.SetDelay(static_cast<int64_t>(random.Next() % (5 * kSecondNs)));
      if (chance(20)) store_.SetFailure(absl::ResourceExhaustedError("the store is full"));
      if (chance(5)) store_.SetFailure(absl::OkStatus());
      std::shared_ptr<Archiver>& archiver = archivers[random.Next() % 2];
      if (chance(50)) {
        archiver->Stop();
        archiver = NewArchiver(static_cast<int32_t>(step));
      }
      archiver->Note(log.committed());
      if (chance(5)) archiver->Flush();
      if (archiver->IsDue()) archiver->Write([] {});
      executor_.RunFor(static_cast<int64_t>(random.Next() % (2 * kSecondNs)));
    }
    store_.SetFailure(absl::OkStatus());
    store_.LoseAnswers(0);
    store_.SetDelay(1);
    archivers[0]->Note(log.committed());
    archivers[0]->Flush();
    RunFor(*archivers[0], log, 130);
    ASSERT_NO_FATAL_FAILURE(ExpectArchived(log)) << "seed " << seed;
    for (const auto& archiver : archivers) archiver->Stop();
    executor_.RunFor(10 * kSecondNs);
    ASSERT_FALSE(HasFailure()) << "seed " << seed;
  }
}

TEST_F(ArchiverTest, AQuietChainContinuesAfterItsLastObjectHasGoneOffline) {
  TestLog log(clock_);
  log.Append(3);
  const auto archiver = NewArchiver();
  RunFor(*archiver, log, 5);
  clock_.SetWallMs(clock_.WallMs() + 3'600'000);
  RunFor(*archiver, log, 5);
  const uint64_t bytes = archiver->status().chain_bytes;
  store_.SetOffline(true);

  log.Append(2);
  const auto successor = NewArchiver(2);
  RunFor(*successor, log, 5);
  EXPECT_EQ(successor->status().archived_end, Offset(10)) << successor->status().trouble;
  EXPECT_GT(successor->status().chain_bytes, bytes);

  // The next note replaces the first one.
  clock_.SetWallMs(clock_.WallMs() + 3'600'000);
  RunFor(*successor, log, 5);
  EXPECT_EQ(store_.Objects().size(), 2u + 1u);
}

TEST_F(ArchiverTest, AnEndNoteStillDetectsAnotherHistory) {
  TestLog log(clock_);
  log.Append(3);
  const auto archiver = NewArchiver();
  RunFor(*archiver, log, 5);
  clock_.SetWallMs(clock_.WallMs() + 3'600'000);
  RunFor(*archiver, log, 5);
  store_.SetOffline(true);

  TestLog other(clock_);
  other.Append(5, Term(1), "other");
  const auto stranger = NewArchiver(2);
  RunFor(*stranger, other, 5);
  EXPECT_TRUE(stranger->status().conflict);
}

}  // namespace
}  // namespace cairn::archive
