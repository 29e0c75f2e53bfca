// The journal's cost in syncs, and what replay makes of corruption and of failed syncs.
#include <gtest/gtest.h>

#include "log/journal_testing.h"
#include "log/log_model_testing.h"
#include "log/log_repair_testing.h"

namespace cairn::log {
namespace {

class JournalTest : public ::testing::Test {
 protected:
  static constexpr const char* kFile = JournaledLogs::kFile;
  enum class Outcome { kWhole, kReported, kRefused, kSilentLoss };

  // The first write stamps the stores, and takes them beyond their first page.
  void SetUp() override {
    Restart();
    Round(4'000);
  }

  void Restart() {
    run_ = std::make_unique<JournaledLogs>(fs_, random_, sizes_);
    ASSERT_EQ(run_->Start(), absl::OkStatus());
  }

  // Appends an entry to each healthy log. Returns how many were journaled.
  size_t Round(size_t bytes = 100) {
    std::vector<std::shared_ptr<Log>> written;
    for (size_t i = 0; i < JournaledLogs::kLogs; ++i) {
      if (run_->logs[i]->failed()) continue;
      const Entry entry = run_->Next(i, bytes);
      expected_[i].entries[entry.header.index.value()] = entry;
      expected_[i].optional_end = entry.header.end_index().value();
      EXPECT_EQ(run_->logs[i]->Write({&entry, 1}), absl::OkStatus());
      written.push_back(run_->logs[i]);
    }
    const LogSyncer::Round round = run_->Sync(written);
    for (const absl::Status& result : round.results) EXPECT_EQ(result, absl::OkStatus());
    for (Expectation& expected : expected_) expected.required_end = expected.optional_end;
    return round.journaled;
  }
  void Rounds(int count, size_t bytes = 100) {
    for (int i = 0; i < count; ++i) ASSERT_EQ(Round(bytes), JournaledLogs::kLogs);
  }

  void StayIdle() {
    for (int64_t ms = 0; ms < 5'000; ms += LogSyncer::kTickMs) {
      run_->clock.now_ms += LogSyncer::kTickMs;
      if (!run_->Tick()) return;
    }
    FAIL() << "the checkpoints do not end";
  }

  Outcome Recover(env::FileSystem& disk) {
    JournaledLogs run(disk, random_, sizes_);
    if (!run.Start().ok()) return Outcome::kRefused;
    Outcome outcome = Outcome::kWhole;
    for (size_t i = 0; i < JournaledLogs::kLogs; ++i) {
      if (run.logs[i]->damaged()) {
        outcome = Outcome::kReported;
      } else if (!Compare(*run.logs[i], expected_[i]).empty()) {
        return Outcome::kSilentLoss;
      }
    }
    return outcome;
  }
  std::unique_ptr<env::SimFileSystem> PowerCut() {
    return fs_.CrashImage(env::CrashChoice::DropAll());
  }

  static std::string StoreOf(size_t i) {
    return env::JoinPath(JournaledLogs::DirectoryOf(i), StoreFileName(Offset(0)));
  }
  static uint64_t FrameAt(uint64_t i) { return kJournalHeaderBytes + i * kJournalBlockBytes; }
  static void Overwrite(env::FileSystem& disk, const std::string& path, uint64_t at,
                        std::string_view bytes) {
    const auto file = disk.Open(path, env::OpenMode::kReadWrite);
    ASSERT_TRUE(file.ok() && (*file)->WriteAt(at, {&bytes, 1}).ok() && (*file)->Sync().ok());
  }
  static void Zero(env::FileSystem& disk, const std::string& path, uint64_t at, size_t bytes) {
    Overwrite(disk, path, at, std::string(bytes, '\0'));
  }

  env::SimFileSystem fs_{1};
  env::SimRandom random_{1};
  JournaledLogs::Sizes sizes_{.ring_bytes = 512 << 10, .segment_bytes = 16 << 20};
  std::unique_ptr<JournaledLogs> run_;
  std::array<Expectation, JournaledLogs::kLogs> expected_;
};

TEST_F(JournalTest, SmallWritesShareOneSyncLapAfterLap) {
  const uint64_t before = fs_.call_count(env::SimOp::kSync);
  Rounds(1'000);
  EXPECT_LT(fs_.call_count(env::SimOp::kSync) - before, 1'200u);
  EXPECT_EQ(fs_.Stat(kFile)->size_bytes, sizes_.ring_bytes);
  EXPECT_EQ(run_->journal_errors, 0);
  EXPECT_EQ(Recover(*PowerCut()), Outcome::kWhole);
}

TEST_F(JournalTest, LargeWritesAreSyncedDirectly) {
  sizes_.ring_bytes = 64 << 20;
  ASSERT_EQ(run_->Stop(), absl::OkStatus());
  Restart();
  EXPECT_EQ(Round(60 << 10), JournaledLogs::kLogs);
  EXPECT_EQ(Round(64 << 10), 0u);
  Rounds(1);
  EXPECT_EQ(Recover(*PowerCut()), Outcome::kWhole);
}

TEST_F(JournalTest, ACleanStopLeavesNoJournal) {
  Rounds(5);
  ASSERT_EQ(run_->Stop(), absl::OkStatus());
  const auto disk = PowerCut();
  EXPECT_TRUE(absl::IsNotFound(disk->Stat("/journal").status()));
  EXPECT_EQ(*env::ReadFile(*disk, "/files", 1), "0");
  EXPECT_EQ(Recover(*disk), Outcome::kWhole);
}

TEST_F(JournalTest, IsReplayedAfterItWasSwitchedOff) {
  Rounds(5);
  sizes_.ring_bytes = 0;
  const auto disk = PowerCut();
  EXPECT_EQ(Recover(*disk), Outcome::kWhole);
  EXPECT_TRUE(absl::IsNotFound(disk->Stat("/journal").status()));
}

// An older release cuts a log without clearing its stamp.
TEST_F(JournalTest, LeftoverFilesAreNotReplayed) {
  Rounds(5);
  fs_.FailNext(env::SimOp::kRemoveFile, kFile, env::SimFault::kIoError);
  const std::string leftover = *env::ReadFile(fs_, kFile, UINT32_MAX);
  ASSERT_FALSE(run_->Stop().ok());
  const std::string block =
      env::ReadFile(fs_, StoreOf(0), UINT32_MAX)->substr(0, kStoreHeaderBytes);
  ASSERT_EQ(run_->Open(0), absl::OkStatus());
  ASSERT_EQ(run_->logs[0]->TruncateSuffix(Index(3)), absl::OkStatus());
  expected_[0].required_end = expected_[0].optional_end = 3;
  Overwrite(fs_, StoreOf(0), 0, block);
  ASSERT_EQ(*env::ReadFile(fs_, kFile, UINT32_MAX), leftover);
  EXPECT_EQ(Recover(fs_), Outcome::kWhole);
}

TEST_F(JournalTest, RestoresPagesThatAPowerCutDestroyed) {
  Rounds(1);
  // A page is in the journal once a write to it was acknowledged.
  for (int i = 0; i < 20; ++i) {
    if (i % 3 == 0) StayIdle();
    Rounds(1, 500);
    ASSERT_EQ(Recover(*fs_.CrashImage(env::CrashChoice::Destroy())), Outcome::kWhole) << i;
  }
}

TEST_F(JournalTest, ALostLastPageOfAnIdleLogIsReportedWithAndWithoutAJournal) {
  for (const uint64_t ring_bytes : {sizes_.ring_bytes, uint64_t{0}}) {
    sizes_.ring_bytes = ring_bytes;
    Restart();
    for (int i = 0; i < 10; ++i) Round();
    StayIdle();
    const auto disk = PowerCut();
    Zero(*disk, StoreOf(0), disk->Stat(StoreOf(0))->size_bytes - 1'000, 1'000);
    EXPECT_EQ(Recover(*disk), Outcome::kReported) << ring_bytes;
  }
}

TEST_F(JournalTest, DamageToAnyByteOrBlockBeforeTheLastFrameIsNeverSilent) {
  Rounds(5);
  std::map<Outcome, int> outcomes;
  for (uint64_t at = 0; at < FrameAt(4); at += at % kJournalBlockBytes < 1'024 ? 1 : 64) {
    for (const auto& choice : {env::CrashChoice::DropAll(), env::CrashChoice::KeepAll()}) {
      auto disk = fs_.CrashImage(choice);
      ASSERT_TRUE(disk->FlipBit(kFile, at * 8 + at % 8).ok());
      if (at % kJournalBlockBytes == 0) Zero(*disk, kFile, at, kJournalBlockBytes);
      const Outcome outcome = Recover(*disk);
      ++outcomes[outcome];
      const bool stores_lost = choice.kind == env::CrashChoice::Kind::kDropAll;
      ASSERT_TRUE(outcome == Outcome::kWhole || (stores_lost && outcome == Outcome::kReported))
          << at;
    }
  }
  EXPECT_GT(outcomes[Outcome::kReported], 1'000);
}

TEST_F(JournalTest, TheNextFrameNamesTheVictimsOfALostFrame) {
  Rounds(1);
  const Entry entry = run_->Next(0, 10);
  ASSERT_TRUE(run_->logs[0]->Write({&entry, 1}).ok());
  ASSERT_EQ(run_->Sync({run_->logs.data(), 1}).journaled, 1u);
  const auto disk = PowerCut();
  Zero(*disk, kFile, FrameAt(0), kJournalBlockBytes);
  EXPECT_EQ(Recover(*disk), Outcome::kReported);
}

TEST_F(JournalTest, AnIndexEntryDoesNotHideALostRow) {
  Rounds(8, 1'000);
  const auto disk = fs_.CrashImage(env::CrashChoice::KeepAll());
  Zero(*disk, kFile, FrameAt(0), kJournalBlockBytes);
  Zero(*disk, StoreOf(0), 5'500, 100);
  EXPECT_EQ(Recover(*disk), Outcome::kReported);
}

TEST_F(JournalTest, LossesOfUnknownLogsAreRefusedUntilTheJournalIsDiscarded) {
  Rounds(8);
  for (const uint64_t at : {uint64_t{0}, FrameAt(3)}) {
    const auto disk = fs_.CrashImage(env::CrashChoice::KeepAll());
    Zero(*disk, kFile, at, 2 * kJournalBlockBytes);
    EXPECT_EQ(Recover(*disk), Outcome::kRefused);
    JournaledLogs run(*disk, random_, sizes_);
    run.accepts_loss = true;
    ASSERT_EQ(run.Replay(), absl::OkStatus());
    ASSERT_EQ(run.journal->Stop(), absl::OkStatus());
    EXPECT_EQ(Recover(*disk), Outcome::kWhole);
  }
}

TEST_F(JournalTest, ALostEndIsNeverSilentInAnyLap) {
  for (int step = 0; step < 6; ++step) {
    Rounds(43);
    const uint64_t size = fs_.Stat(kFile)->size_bytes;
    for (uint64_t kept = 0; kept + kJournalBlockBytes < size; kept += 9'973) {
      auto disk = PowerCut();
      Zero(*disk, kFile, kept, size - kept);
      ASSERT_NE(Recover(*disk), Outcome::kSilentLoss) << step << ", zeroed from " << kept;
      disk = PowerCut();
      ASSERT_TRUE((*disk->Open(kFile, env::OpenMode::kReadWrite))->Truncate(kept).ok());
      ASSERT_EQ(Recover(*disk), Outcome::kRefused) << step << ", cut at " << kept;
    }
  }
}

TEST_F(JournalTest, AZeroedLastFrameIsRefusedAtEveryPlaceOfTheRing) {
  for (int step = 0; step < 150; ++step) {
    Rounds(1, 1'500);
    const auto disk = PowerCut();
    const uint64_t last = ScanJournal(*disk, kFile)->rows.begin()->second.back().file_position;
    Zero(*disk, kFile, last / kJournalBlockBytes * kJournalBlockBytes, kJournalBlockBytes);
    ASSERT_EQ(Recover(*disk), Outcome::kRefused) << step;
  }
}

TEST_F(JournalTest, RecordsOfZerosAreNoDamage) {
  const auto ring = *JournalRing::Create(fs_, "/ring", {run_->node, 1}, {.max_bytes = 1 << 20});
  ASSERT_EQ(ring->Append({{.length = 20'000}}, std::string(20'000, '\0'), 1), absl::OkStatus());
  EXPECT_EQ(ScanJournal(fs_, "/ring")->completeness, absl::OkStatus());
}

TEST_F(JournalTest, KeepsTheRowsOfALogOrAStoreThatIsAbsentForOneStart) {
  run_->logs[1]->SetLimits(kMinSegmentBytes, INT64_MAX);
  Round();
  Rounds(5);
  const std::string second_store = "/log1/" + StoreFileName(Offset(1));
  for (const std::string& path : {JournaledLogs::DirectoryOf(0), StoreOf(0), second_store}) {
    const auto disk = PowerCut();
    ASSERT_TRUE(disk->Rename(path, "/away").ok());
    {
      JournaledLogs run(*disk, random_, sizes_);
      run.absent_logs_were_removed = false;
      ASSERT_EQ(run.Replay(), absl::OkStatus());
      run.StartJournal();
      EXPECT_TRUE(absl::IsUnavailable(run.journal->Stop())) << path;
    }
    ASSERT_TRUE(disk->Rename("/away", path).ok());
    EXPECT_EQ(Recover(*disk), Outcome::kWhole) << path;
  }
}

TEST_F(JournalTest, AMissingOrForeignFileIsRefused) {
  const auto disk = PowerCut();
  JournaledLogs other(*disk, random_, sizes_);
  other.node = base::Uuid::FromRandom(8, 8);
  EXPECT_TRUE(absl::IsDataLoss(other.Replay()));
  ASSERT_TRUE(disk->RemoveFile(kFile).ok());
  EXPECT_EQ(Recover(*disk), Outcome::kRefused);
}

TEST_F(JournalTest, OneCopyOfTheStampIsEnoughAndTheLossOfBothIsReported) {
  StayIdle();
  Rounds(5);
  for (const size_t copy : kStoreHeaderCopies) {
    const auto disk = PowerCut();
    Zero(*disk, StoreOf(0), copy, kStoreHeaderBytes / 2);
    EXPECT_EQ(Recover(*disk), Outcome::kWhole);
  }
  const auto disk = PowerCut();
  Zero(*disk, StoreOf(0), 0, kStoreHeaderBytes);
  EXPECT_EQ(Recover(*disk), Outcome::kReported);
}

TEST_F(JournalTest, AFailedSyncOfTheJournalCostsNoWrite) {
  Rounds(3);
  fs_.FailNext(env::SimOp::kSync, kFile, env::SimFault::kIoError);
  EXPECT_EQ(Round(), 0u);
  EXPECT_EQ(run_->journal_errors, 1);
  EXPECT_EQ(Recover(*PowerCut()), Outcome::kWhole);
  StayIdle();
  run_->clock.now_ms += 1'000;
  Rounds(3);
  EXPECT_EQ(Recover(*PowerCut()), Outcome::kWhole);
}

TEST_F(JournalTest, ALogWhoseCheckpointFailedOpensOnlyAfterItsReplay) {
  Rounds(10, 1'000);
  fs_.FailNext(env::SimOp::kSync, StoreOf(0), env::SimFault::kIoError, 2);
  StayIdle();
  EXPECT_EQ(run_->failed_checkpoints, 1);
  EXPECT_FALSE(run_->Open(0).ok());
  EXPECT_EQ(Round(), 0u);
  EXPECT_EQ(Recover(*PowerCut()), Outcome::kWhole);
  ASSERT_EQ(run_->Open(0), absl::OkStatus());
  EXPECT_EQ(Compare(*run_->logs[0], expected_[0]), "");
  Round();
  Rounds(1);
  EXPECT_EQ(Recover(*PowerCut()), Outcome::kWhole);
}

TEST_F(JournalTest, EntriesThatAFailedSyncDroppedAreUnavailableAndNotDamaged) {
  Rounds(10, 1'000);
  fs_.FailNext(env::SimOp::kSync, StoreOf(0), env::SimFault::kIoError);
  StayIdle();
  Zero(fs_, StoreOf(0), 6'000, 9'000);  // as when the kernel evicts the pages
  const Log& log = *run_->logs[0];
  EXPECT_TRUE(absl::IsUnavailable(log.Read(Offset(5), log.end_offset(), 1).status()));
  EXPECT_TRUE(absl::IsUnavailable(log.ReadByIndex(Index(6), log.end_index(), 1).status()));
  EXPECT_FALSE(log.damaged());
  ASSERT_EQ(run_->Open(0), absl::OkStatus());
  EXPECT_EQ(Compare(*run_->logs[0], expected_[0]), "");
}

TEST_F(JournalTest, AReplayWithoutSpaceKeepsTheJournalUntilItSucceeds) {
  Rounds(10, 1'000);
  const auto disk = PowerCut();
  disk->SetFreeBytes(0);
  JournaledLogs run(*disk, random_, sizes_);
  EXPECT_TRUE(absl::IsResourceExhausted(run.Start()));
  disk->SetFreeBytes(1 << 30);
  EXPECT_TRUE(absl::IsUnavailable(run.journal->Stop()));
  EXPECT_EQ(Recover(*disk), Outcome::kWhole);
}

TEST_F(JournalTest, WithoutSpaceALogIsReadOnlyAndComplete) {
  Rounds(10, 1'000);
  const auto disk = PowerCut();
  disk->SetFreeBytes(0);
  JournaledLogs run(*disk, random_, sizes_);
  ASSERT_TRUE(absl::IsResourceExhausted(run.Start()));
  LogOptions options = run_->logs[0]->options();
  options.journal = run.journal.get();
  RecoveryReport report;
  const auto log = Log::OpenReadOnly(*disk, run.clock, options, report);
  ASSERT_EQ(log.status(), absl::OkStatus());
  const Entry entry = run_->Next(0, 10);
  EXPECT_TRUE(absl::IsResourceExhausted((*log)->Write({&entry, 1})));
  EXPECT_FALSE((*log)->failed());
  EXPECT_EQ(Compare(**log, expected_[0]), "");
  disk->SetFreeBytes(1 << 30);
  EXPECT_FALSE((*log)->Write({&entry, 1}).ok());
  EXPECT_TRUE((*log)->failed());
  EXPECT_EQ(Recover(*disk->CrashImage(env::CrashChoice::DropAll())), Outcome::kWhole);
}

// The row reads as torn while its log is recovered, and as intact at the next start.
TEST_F(JournalTest, ATornRowNeverOverwritesTheEntryThatTookItsPlace) {
  Rounds(2);
  const auto acknowledged = expected_;
  Rounds(1);
  expected_ = acknowledged;
  fs_.Crash(env::CrashChoice::DropAll());
  const std::string intact = *env::ReadFile(fs_, kFile, UINT32_MAX);
  const uint64_t last = ScanJournal(fs_, kFile)->rows.begin()->second.back().file_position;
  Zero(fs_, kFile, last / kJournalBlockBytes * kJournalBlockBytes, 512);
  sizes_.ring_bytes = 0;
  fs_.FailNext(env::SimOp::kCreate, "/files", env::SimFault::kNoSpace);
  Restart();
  Round(300);
  Overwrite(fs_, kFile, 0, intact);
  EXPECT_EQ(Recover(*PowerCut()), Outcome::kWhole);
}

TEST_F(JournalTest, AFullRingKeepsTheFramesThatTheLastSyncedFrameNeeds) {
  const auto ring = *JournalRing::Create(fs_, "/ring", {run_->node, 1}, {.max_bytes = FrameAt(4)});
  for (int i = 0; i < 4; ++i) {
    ASSERT_EQ(ring->Append({}, "", 1), absl::OkStatus());
    ring->NoteSynced();
  }
  EXPECT_TRUE(absl::IsResourceExhausted(ring->Append({}, "", 4)));
}

TEST_F(JournalTest, OldRowsLeaveARepairedStoreAlone) {
  Rounds(10);
  const auto healthy_disk = PowerCut();
  JournaledLogs healthy(*healthy_disk, random_, sizes_);
  ASSERT_EQ(healthy.Start(), absl::OkStatus());
  ASSERT_TRUE(fs_.FlipBit(StoreOf(0), uint64_t{2'000} * 8).ok());
  ASSERT_NE(Compare(*run_->logs[0], expected_[0]), "");
  ASSERT_EQ(Repair(fs_, *run_->logs[0], *healthy.logs[0]), absl::OkStatus());
  Round();
  Rounds(1);
  EXPECT_EQ(Recover(*PowerCut()), Outcome::kWhole);
}

}  // namespace
}  // namespace cairn::log
