// Other threads use a log while its writer works. They must never see a half-done step as a
// failure, as damage or as a log without segments.
//
// Most tests look at the log before every change that the writer makes to the disk. One test uses a
// real thread, for the moments between two changes.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <string>
#include <thread>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "log/log_cleaning.h"
#include "log/log_testing.h"

namespace cairn::log {
namespace {

// The start of the log may have passed the place, but nothing is lost.
bool IsHealthy(const absl::Status& status) { return status.ok() || absl::IsOutOfRange(status); }

// The first wrong answer of the functions for any thread, or "". Reads [first, end).
std::string WrongAnswer(const Log& log, const LogStart& first, const LogStart& end) {
  if (log.failed()) return "the log has failed";
  if (log.segment_count() == 0) return "the log has no segment";
  const Offset start = log.start_offset();
  if (start > log.end_offset()) return "the log starts behind its end";
  for (Offset at = first.offset; at < end.offset; at = at + 1) {
    const absl::Status read = log.Read(at, end.offset, 1).status();
    if (!IsHealthy(read)) return base::StrCat("offset ", at.value(), ": ", read.ToString());
  }
  for (Index at = first.index; at < end.index; ++at) {
    const absl::Status read = log.ReadByIndex(at, end.index, 1).status();
    if (!IsHealthy(read)) return base::StrCat("index ", at.value(), ": ", read.ToString());
  }
  return log.damaged() ? "the log is damaged" : "";
}

class LogBesideWriterTest : public LogTest {
 protected:
  void SetUp() override {
    options_.segment_bytes = kMinSegmentBytes;
    ASSERT_NO_FATAL_FAILURE(OpenOn(disk_));
    for (int i = 0; i < 12; ++i) ASSERT_TRUE(AppendKeyed().ok());
    ASSERT_GE(log_->segment_count(), 4U);
  }
  void TearDown() override { log_.reset(); }  // before its disk

  // All records have one key, and three of them fill a segment.
  absl::Status AppendKeyed() {
    BatchBuilder builder;
    builder.Add("key", std::string(1'000, 'x'), clock_.WallMs());
    const Entry entry =
        MakeBatchEntry(builder.Take(), log_->end_index(), term_, log_->end_offset());
    CAIRN_RETURN_IF_ERROR(log_->Write({&entry, 1}));
    return log_->Sync();
  }

  // Runs `write`, and reads the entries before `committed` at each of its changes to the disk.
  void Watch(const LogStart& committed, const std::function<absl::Status()>& write) {
    const LogStart first = log_->first();
    std::string wrong;
    int changes = 0;
    disk_.SetMutationHook([&](const env::SimCall&) {
      ++changes;
      if (!wrong.empty()) return;
      wrong = WrongAnswer(*log_, first, committed);
      if (!wrong.empty()) wrong += base::StrCat(", before change ", changes);
    });
    const absl::Status written = write();
    disk_.SetMutationHook(nullptr);
    EXPECT_TRUE(written.ok()) << written;
    EXPECT_GT(changes, 1);
    EXPECT_EQ(wrong, "");
    EXPECT_EQ(WrongAnswer(*log_, first, committed), "");
  }

  absl::Status Clean() {
    CAIRN_ASSIGN_OR_RETURN(
        const auto cleaning,
        LogCleaning::Begin(disk_, log_,
                           {.limit = log_->sealed_segments().back()->end_offset(),
                            .segment_bytes = 2 * options_.segment_bytes}));
    while (true) {
      CAIRN_ASSIGN_OR_RETURN(const auto progress, cleaning->Step());
      if (progress == LogCleaning::Progress::kDone) return absl::OkStatus();
      if (progress == LogCleaning::Progress::kAdopt) {
        CAIRN_RETURN_IF_ERROR(log_->AdoptCleaned(cleaning->file()));
      }
    }
  }

  absl::Status ResetAhead() {
    return log_->Reset(
        {.offset = log_->end_offset() + 100, .index = log_->end_index() + 100, .term = term_});
  }

  env::SimFileSystem disk_{1};
};

TEST_F(LogBesideWriterTest, AppendsAndRollsLeaveTheLogHealthy) {
  Watch(log_->next(), [&] {
    for (int i = 0; i < 4; ++i) CAIRN_RETURN_IF_ERROR(AppendKeyed());
    return absl::OkStatus();
  });
}

TEST_F(LogBesideWriterTest, ACutLeavesTheLogHealthy) {
  Watch({.offset = Offset(4), .index = Index(5)}, [&] { return log_->TruncateSuffix(Index(5)); });
}

// A leader reads uncommitted entries for its followers. It may lose the lead, and cut these
// entries, before the read has ended.
TEST_F(LogBesideWriterTest, EntriesThatAreCutDuringTheirReadAreNoDamage) {
  const Index last = log_->end_index() - 1;
  bool cut = false;
  disk_.SetFaultInjector([&](const env::SimCall& call) {
    if (call.op == env::SimOp::kRead && !std::exchange(cut, true)) {
      EXPECT_TRUE(log_->TruncateSuffix(last).ok());
    }
    return env::SimFault::kNone;
  });
  const absl::Status read = log_->ReadByIndex(last, last + 1, 1).status();
  disk_.ClearFaults();
  EXPECT_TRUE(absl::IsAborted(read)) << read;
  EXPECT_FALSE(log_->damaged());
}

TEST_F(LogBesideWriterTest, ADeletionLeavesTheLogHealthy) {
  Watch(log_->next(), [&] { return log_->DeletePrefix(Offset(8)); });
}

TEST_F(LogBesideWriterTest, AResetLeavesTheLogHealthy) {
  Watch(log_->next(), [&] { return ResetAhead(); });
}

TEST_F(LogBesideWriterTest, ACleaningLeavesTheLogHealthy) {
  Watch(log_->next(), [&] { return Clean(); });
}

TEST_F(LogBesideWriterTest, ACloseLeavesTheLogHealthy) {
  Watch(log_->next(), [&] { return log_->Close(); });
}

// The log is still asked for its bounds until it is opened again.
TEST_F(LogBesideWriterTest, AResetThatFailsLeavesSegments) {
  const uint32_t generation = log_->generation();
  disk_.FailNext(env::SimOp::kCreate, ".store", env::SimFault::kIoError);
  ASSERT_FALSE(ResetAhead().ok());
  EXPECT_TRUE(log_->failed());
  ASSERT_GT(log_->segment_count(), 0U);
  EXPECT_EQ(log_->generation(), generation);
}

TEST_F(LogBesideWriterTest, AReaderAtTheStartMeetsNoLossWhileTheStartMoves) {
  std::atomic<bool> done = false;
  std::string wrong;
  std::thread reader([&] {
    while (!done && wrong.empty()) {
      const LogStart first = log_->first();
      wrong = WrongAnswer(*log_, first, {.offset = first.offset + 1, .index = first.index + 1});
    }
  });
  absl::Status written;
  for (int i = 0; i < 1'000 && written.ok(); ++i) {
    for (int j = 0; j < 3; ++j) written.Update(AppendKeyed());
    written.Update(log_->DeletePrefix(log_->sealed_segments().front()->end_offset()));
  }
  done = true;
  reader.join();
  EXPECT_TRUE(written.ok()) << written;
  EXPECT_EQ(wrong, "");
}

}  // namespace
}  // namespace cairn::log
