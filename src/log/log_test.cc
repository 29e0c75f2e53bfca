#include "log/log.h"

#include <algorithm>
#include <atomic>
#include <thread>

#include "base/error_info.h"
#include "log/log_testing.h"

namespace cairn::log {
namespace {

TEST_F(LogTest, ReadsBackWhatWasAppendedAcrossSegmentsAndReopens) {
  for (int i = 0; i < 300; ++i) {
    ASSERT_TRUE(Append("value " + std::to_string(i) + std::string(1000, '.')).ok());
  }
  EXPECT_GT(log_->segment_count(), 3u);
  for (const bool clean : {false, true, false}) {
    if (clean) {
      ASSERT_TRUE(log_->Close().ok());
    }
    Reopen();
    EXPECT_TRUE(report_.damages.empty());
    EXPECT_EQ(log_->end_offset(), Offset(300));
    for (int i = 0; i < 300; i += 7) {
      EXPECT_EQ(Get(static_cast<uint64_t>(i))->substr(0, 9),
                ("value " + std::to_string(i) + "...").substr(0, 9));
    }
    if (clean) {
      EXPECT_EQ(report_.scanned_bytes, 0u);
    }
  }
}

TEST_F(LogTest, AReadReturnsWholeBatchesAndStopsAtTheLimit) {
  ASSERT_TRUE(Append("a", 5).ok());
  ASSERT_TRUE(Append("b", 5).ok());
  ASSERT_TRUE(Append("c", 5).ok());
  auto entries = log_->Read(Offset(7), Offset(10), 1 << 20);
  ASSERT_TRUE(entries.ok());
  ASSERT_EQ(entries->size(), 1u);
  EXPECT_EQ(entries->front().header.base_offset, Offset(5));
  EXPECT_TRUE(log_->Read(Offset(10), Offset(10), 1 << 20)->empty());
  EXPECT_EQ(log_->Read(Offset(0), Offset(15), 1 << 20)->size(), 3u);
}

TEST_F(LogTest, BarriersTakeAnIndexButNoOffset) {
  ASSERT_TRUE(Append("a").ok());
  const Entry barrier =
      MakeControlEntry(EntryKind::kBarrier, "", log_->end_index(), Term(2), log_->end_offset(), 0);
  ASSERT_TRUE(log_->Write({&barrier, 1}).ok());
  term_ = Term(2);
  ASSERT_TRUE(Append("b").ok());
  EXPECT_EQ(log_->end_offset(), Offset(2));
  EXPECT_EQ(log_->end_index(), Index(4));
  EXPECT_EQ(*Get(1), "b");
  const auto all = log_->ReadByIndex(Index(1), Index(4), 1 << 20);
  ASSERT_EQ(all->size(), 3u);
  EXPECT_EQ((*all)[1].header.kind, EntryKind::kBarrier);
  EXPECT_EQ(*log_->TermAt(Index(1)), Term(1));
  EXPECT_EQ(*log_->TermAt(Index(2)), Term(2));
  const auto terms = *log_->Terms();
  ASSERT_EQ(terms.size(), 2u);
  EXPECT_EQ(terms[1].first_index, Index(2));
}

TEST_F(LogTest, ASegmentThatEndsWithABarrierStaysUntilThatIsCommitted) {
  for (const bool is_sealed : {false, true}) {
    const Offset start = log_->start_offset();
    ASSERT_TRUE(Append("a").ok());
    const Offset end = log_->end_offset();
    const Index index = log_->end_index();
    const Entry barrier = MakeControlEntry(EntryKind::kBarrier, "", index, term_, end, 0);
    ASSERT_TRUE(log_->Write({&barrier, 1}).ok());
    if (is_sealed) {
      ASSERT_TRUE(log_->SealBefore(end).ok());
    }

    log_->NoteCommitted(index - 1);
    EXPECT_TRUE(absl::IsUnavailable(log_->Trim(end)));
    EXPECT_EQ(log_->start_offset(), start);
    EXPECT_LT(log_->first_index(), index);

    log_->NoteCommitted(index);
    EXPECT_TRUE(log_->Trim(end).ok());
    EXPECT_EQ(log_->first_index(), index + 1);
  }
}

TEST_F(LogTest, TheEndOffsetOfALastBatchProvesItsCommit) {
  ASSERT_TRUE(Append("a").ok());
  log_->NoteCommitted(Index());
  EXPECT_TRUE(log_->Trim(log_->end_offset()).ok());
  EXPECT_EQ(log_->first_index(), log_->end_index());
}

TEST_F(LogTest, FindsTheFirstRecordAtOrAfterATimestamp) {
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(Append(std::string(1000, 'x'), 3, 1000 + i * 10).ok());
  const Offset end = log_->end_offset();
  EXPECT_EQ(*log_->OffsetForTimestamp(0, end), Offset(0));
  EXPECT_EQ(*log_->OffsetForTimestamp(1001, end), Offset(1));
  EXPECT_EQ(*log_->OffsetForTimestamp(1003, end), Offset(3));
  EXPECT_EQ(*log_->OffsetForTimestamp(2500, end), Offset(450));
  EXPECT_EQ(*log_->OffsetForTimestamp(999'999, end), end);
}

TEST_F(LogTest, DeletePrefixMayStopWithinABatch) {
  ASSERT_TRUE(Append("a", 10).ok());
  ASSERT_TRUE(log_->DeletePrefix(Offset(4)).ok());
  EXPECT_EQ(Get(3).status().code(), absl::StatusCode::kOutOfRange);
  EXPECT_EQ(*Get(4), "a");
  Reopen();
  EXPECT_EQ(log_->start_offset(), Offset(4));
  EXPECT_EQ(log_->DeletePrefix(Offset(11)).code(), absl::StatusCode::kOutOfRange);
}

// The fault was that the log seemed to have lost its end, and did not open.
TEST_F(LogTest, RotInWhatTheStartPassedOverIsNoTornTail) {
  env::SimFileSystem disk(1);
  OpenOn(disk);
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(Append("value").ok());
  ASSERT_TRUE(log_->DeletePrefix(Offset(3)).ok());
  const auto crashed = disk.CrashImage(env::CrashChoice::DropAll());
  log_.reset();
  const std::string path = "/log/" + StoreFileName(Offset(0));
  ASSERT_TRUE(crashed->FlipBit(path, 8 * (crashed->Stat(path)->size_bytes - 2)).ok());
  const auto opened = Log::Open(*crashed, clock_, options_, report_);
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_EQ((*opened)->start_offset(), Offset(3));
  EXPECT_EQ((*opened)->end_offset(), Offset(3));
  EXPECT_EQ((*opened)->end_index(), Index(4));
}

// The fault: an unreadable index was taken for a missing index, and the empty segment behind it for
// a failed roll. The log lost its end.
TEST_F(LogTest, AnOpeningThatFailsAnywhereTakesNothingAway) {
  options_.segment_ms = 1000;
  env::SimFileSystem disk(1);
  OpenOn(disk);
  for (int i = 0; i < 150; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
  clock_.now_ms += options_.segment_ms;
  ASSERT_TRUE(ApplyRetention({}, log_->end_offset()).ok());
  const size_t segments = log_->segment_count();
  ASSERT_GE(segments, 3u);
  log_.reset();
  const auto healthy = disk.KillImage();
  ASSERT_TRUE(Log::Open(*healthy, clock_, options_, report_).ok());
  for (uint64_t call = 1; call <= healthy->call_count(); ++call) {
    const auto copy = disk.KillImage();
    copy->FailCall(call, env::SimFault::kIoError);
    RecoveryReport report;
    // The log can do without some files.
    Log::Open(*copy, clock_, options_, report).status().IgnoreError();
    copy->ClearFaults();
    const auto opened = Log::Open(*copy, clock_, options_, report);
    ASSERT_TRUE(opened.ok()) << opened.status() << " after call " << call << " failed";
    EXPECT_EQ((*opened)->end_offset(), Offset(150)) << call;
    EXPECT_EQ((*opened)->segment_count(), segments) << call;
    EXPECT_TRUE(report.damages.empty()) << call;
  }
}

// Some sectors of the indexes are unreadable for good, and there is no space for new indexes.
TEST_F(LogTest, AnIndexThatCannotBeReadOrMadeIsDoneWithout) {
  env::SimFileSystem disk(1);
  OpenOn(disk);
  for (int i = 0; i < 150; ++i) ASSERT_TRUE(Append("value " + std::to_string(i)).ok());
  ASSERT_TRUE(Append(std::string(60 << 10, 'x')).ok());  // a second segment
  ASSERT_GE(log_->segment_count(), 2u);
  for (const bool closed : {false, true}) {
    if (closed) {
      ASSERT_TRUE(log_->Close().ok());
    }
    for (const bool full : {false, true}) {
      const auto copy = disk.KillImage();
      copy->SetFaultInjector([full](const env::SimCall& call) {
        if (!call.path.ends_with(".index")) return env::SimFault::kNone;
        if (call.op == env::SimOp::kRead) return env::SimFault::kIoError;
        return full && call.op == env::SimOp::kCreate ? env::SimFault::kNoSpace
                                                      : env::SimFault::kNone;
      });
      RecoveryReport report;
      auto opened = Log::Open(*copy, clock_, options_, report);
      ASSERT_TRUE(opened.ok()) << opened.status();
      EXPECT_TRUE(report.damages.empty());
      std::shared_ptr<Log> original = std::exchange(log_, *std::move(opened));
      EXPECT_EQ(log_->end_offset(), Offset(151));
      for (const uint64_t offset : {0, 77, 149}) {
        EXPECT_EQ(Get(offset).value(), "value " + std::to_string(offset));
      }
      EXPECT_TRUE(Append("more").ok());
      EXPECT_EQ(Get(151).value(), "more");
      EXPECT_TRUE(log_->Close().ok());
      log_ = std::move(original);
    }
  }
}

// A disk that refuses every write to an index costs neither the log nor its entries.
TEST_F(LogTest, AnIndexThatCannotBeWrittenIsRemoved) {
  env::SimFileSystem disk(1);
  OpenOn(disk);
  ASSERT_TRUE(Append("first").ok());
  disk.SetFaultInjector([](const env::SimCall& call) {
    const bool writes = call.op == env::SimOp::kWrite || call.op == env::SimOp::kTruncate;
    return writes && call.path.ends_with(".index") ? env::SimFault::kNoSpace : env::SimFault::kNone;
  });
  ASSERT_TRUE(Append("second").ok());
  ASSERT_TRUE(log_->TruncateSuffix(Index(log_->end_index().value() - 1)).ok());
  ASSERT_TRUE(Append("third").ok());
  ASSERT_TRUE(log_->Close().ok());
  EXPECT_TRUE(absl::IsNotFound(disk.Stat("/log/" + IndexFileName(Offset(0))).status()));
  disk.ClearFaults();
  log_ = *Log::Open(disk, clock_, options_, report_);
  EXPECT_EQ(log_->end_offset(), Offset(2));
  EXPECT_EQ(Get(1).value(), "third");
}

TEST_F(LogTest, ASegmentThatTheDiskDoesNotLetGoIsRemovedLater) {
  env::SimFileSystem disk(1);
  OpenOn(disk);
  const auto store_files = [&] {
    const auto names = *disk.List("/log");
    return std::count_if(names.begin(), names.end(),
                         [](const auto& entry) { return ParseStoreFileName(entry.name); });
  };
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
  ASSERT_GT(store_files(), 4);
  disk.FailNext(env::SimOp::kRemoveFile, StoreFileName(Offset(0)), env::SimFault::kIoError);
  EXPECT_FALSE(log_->DeletePrefix(log_->end_offset()).ok());
  EXPECT_EQ(log_->segment_count(), 1u);
  EXPECT_EQ(store_files(), 2) << "the others went";
  ASSERT_TRUE(Append("next").ok());
  ASSERT_TRUE(ApplyRetention({}, log_->end_offset()).ok());
  EXPECT_EQ(store_files(), 1);
  log_.reset();
}

TEST_F(LogTest, OpensBesideADeletedSegmentThatCannotBeRemoved) {
  for (const std::string& stuck : {StoreFileName(Offset(0)), IndexFileName(Offset(0))}) {
    env::SimFileSystem disk(1);
    OpenOn(disk);
    for (int i = 0; i < 300; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
    disk.SetFaultInjector([&stuck](const env::SimCall& call) {
      const bool fails = call.op == env::SimOp::kRemoveFile && call.path.ends_with(stuck);
      return fails ? env::SimFault::kIoError : env::SimFault::kNone;
    });
    EXPECT_FALSE(log_->DeletePrefix(Offset(299)).ok());
    ASSERT_TRUE(log_->Close().ok());

    const LogOptions options = log_->options();
    log_.reset();
    RecoveryReport report;
    auto reopened = Log::Open(disk, clock_, options, report);
    ASSERT_TRUE(reopened.ok()) << reopened.status();
    log_ = *std::move(reopened);
    EXPECT_EQ(log_->start_offset(), Offset(299));
    EXPECT_TRUE(log_->has_leftovers());
    EXPECT_TRUE(Append("next").ok());

    disk.SetFaultInjector(nullptr);
    EXPECT_TRUE(log_->Trim(Offset()).ok());
    EXPECT_FALSE(log_->has_leftovers());
    EXPECT_FALSE(disk.Stat("/log/" + stuck).ok());
    log_.reset();
  }
}

TEST_F(LogTest, ATornTailIsCutAndTheLogGoesOn) {
  ASSERT_TRUE(Append("first").ok());
  const auto size = fs_->Stat(StorePath(0))->size_bytes;
  const Entry entry = Next("second");
  ASSERT_TRUE(log_->Write({&entry, 1}).ok());  // not synced: not acknowledged
  const auto with_second = fs_->Stat(StorePath(0))->size_bytes;
  log_.reset();
  auto file = fs_->Open(StorePath(0), env::OpenMode::kReadWrite);
  ASSERT_TRUE((*file)->Truncate(with_second - 1).ok());
  Reopen();
  EXPECT_TRUE(report_.damages.empty());
  EXPECT_EQ(report_.torn_bytes, with_second - 1 - size);
  EXPECT_EQ(log_->end_offset(), Offset(1));
  ASSERT_TRUE(Append("third").ok());
  EXPECT_EQ(*Get(1), "third");
}

TEST_F(LogTest, RotIsReportedAndNeverCutAndTheRestIsServed) {
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(Append("value " + std::to_string(i), 2).ok());
  log_.reset();
  FlipBit(StorePath(0), static_cast<std::streamoff>(kStoreHeaderBytes + kEntryHeaderBytes + 5));
  fs_->RemoveFile(directory_.Join(IndexFileName(Offset(0)))).IgnoreError();
  Reopen();
  ASSERT_EQ(report_.damages.size(), 1u);
  EXPECT_EQ(report_.damages[0].first_offset, Offset(0));
  EXPECT_EQ(report_.damages[0].end_offset, Offset(2));
  EXPECT_NE(report_.damages[0].what.find("expected"), std::string::npos);
  EXPECT_EQ(Get(0).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(Get(1).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(base::GetErrorInfo(Get(1).status())->reason, "DAMAGED_LOG");
  EXPECT_EQ(*Get(2), "value 1");
  ASSERT_TRUE(Append("next").ok());
  EXPECT_EQ(*Get(6), "next");
}

TEST_F(LogTest, ARottenLastEntryIsKnownByTheDurableMark) {
  ASSERT_TRUE(Append("first").ok());
  const auto before = fs_->Stat(StorePath(0))->size_bytes;
  ASSERT_TRUE(Append("second", 3).ok());
  log_.reset();
  FlipBit(StorePath(0), static_cast<std::streamoff>(before) + 10);  // in the entry's header
  Reopen();
  ASSERT_EQ(report_.damages.size(), 1u);
  EXPECT_EQ(report_.damages[0].first_offset, Offset(1));
  EXPECT_EQ(report_.damages[0].end_offset, Offset(4));
  EXPECT_EQ(log_->end_offset(), Offset(4));
  EXPECT_EQ(Get(2).status().code(), absl::StatusCode::kDataLoss);
  ASSERT_TRUE(Append("fourth").ok());
  EXPECT_EQ(*Get(4), "fourth");
  EXPECT_EQ(*Get(0), "first");
  Reopen();
  EXPECT_EQ(Get(2).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(*Get(4), "fourth");
}

TEST_F(LogTest, ASealedSegmentCanBeCut) {
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
  ASSERT_GE(log_->segment_count(), 3u);
  // Its index was trimmed when it was sealed, so the file is shorter than its mapping.
  ASSERT_TRUE(log_->TruncateSuffix(Index(20)).ok());
  EXPECT_EQ(log_->segment_count(), 1u);
  EXPECT_EQ(log_->end_index(), Index(20));
  ASSERT_TRUE(Append("next").ok());
  EXPECT_EQ(*Get(19), "next");
}

TEST_F(LogTest, AMissingSegmentInTheMiddleIsNamedAndTheRestServed) {
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
  ASSERT_TRUE(log_->Close().ok());
  log_.reset();
  const std::vector<uint64_t> bases = StoreBases();
  ASSERT_GE(bases.size(), 4u);
  ASSERT_TRUE(fs_->RemoveFile(StorePath(bases[1])).ok());
  Reopen();
  ASSERT_EQ(report_.damages.size(), 1u);
  EXPECT_EQ(report_.damages[0].first_offset, Offset(bases[1]));
  EXPECT_EQ(report_.damages[0].end_offset, Offset(bases[2]));
  EXPECT_EQ(Get(bases[1]).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_TRUE(Get(bases[2]).ok());
  EXPECT_TRUE(Get(bases[1] - 1).ok());
}

TEST_F(LogTest, AMissingLastSegmentIsAnErrorNotAShorterLog) {
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
  ASSERT_TRUE(log_->Close().ok());
  log_.reset();
  ASSERT_TRUE(fs_->RemoveFile(StorePath(StoreBases().back())).ok());
  RecoveryReport report;
  EXPECT_EQ(Log::Open(*fs_, clock_, options_, report).status().code(), absl::StatusCode::kDataLoss);
}

TEST_F(LogTest, AForeignStoreFileIsRefusedWithBothIdentities) {
  log_.reset();
  options_.topic_id = base::Uuid::FromRandom(9, 9);
  RecoveryReport report;
  const auto opened = Log::Open(*fs_, clock_, options_, report);
  EXPECT_EQ(opened.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_NE(opened.status().ToString().find(options_.topic_id.ToString()), std::string::npos);
}

TEST_F(LogTest, StrayFilesAreLeftAloneAndNoted) {
  std::ofstream(directory_.Join("notes.txt")) << "mine";
  Reopen();
  ASSERT_EQ(report_.notes.size(), 1u);
  EXPECT_NE(report_.notes[0].find("notes.txt"), std::string::npos);
  EXPECT_TRUE(fs_->Stat(directory_.Join("notes.txt")).ok());
}

TEST_F(LogTest, SeveralReadersBesideOneWriterSeeOnlyWholeRecords) {
  std::atomic<uint64_t> committed{0};
  std::atomic<bool> done{false};
  std::atomic<int> failures{0};
  std::vector<std::thread> readers;
  for (int r = 0; r < 3; ++r) {
    readers.emplace_back([&, r] {
      uint64_t at = 0;
      while (!done || at < committed) {
        const Offset limit(committed.load());
        const auto entries = log_->Read(Offset(at), limit, r == 0 ? 1 : 100'000);
        if (!entries.ok()) {
          ++failures;
          return;
        }
        for (const Entry& entry : *entries) {
          if (entry.header.base_offset != Offset(at)) ++failures;
          at = entry.header.end_offset().value();
        }
        if (entries->empty()) std::this_thread::yield();
      }
    });
  }
  for (int i = 0; i < 500; ++i) {
    const Entry entry = Next(std::string(static_cast<size_t>(i * 7 % 3000), 'x'), 3);
    if (!log_->Write({&entry, 1}).ok()) ++failures;
    committed = log_->end_offset().value();
  }
  done = true;
  for (auto& reader : readers) reader.join();
  EXPECT_EQ(failures, 0);
}

// ---- Proglog's faults that concern the log, by their letter in its list ----

TEST_F(LogTest, AncestorFaultA_ResetStartsAnEmptyLogAtTheGivenPlace) {
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
  ASSERT_TRUE(log_->Reset({.offset = Offset(5000), .index = Index(77), .term = Term(3)}).ok());
  EXPECT_EQ(log_->start_offset(), Offset(5000));
  EXPECT_EQ(log_->end_offset(), Offset(5000));
  EXPECT_EQ(log_->end_index(), Index(77));
  term_ = Term(3);
  ASSERT_TRUE(Append("after").ok());
  Reopen();
  EXPECT_EQ(*Get(5000), "after");
  EXPECT_EQ(Get(4999).status().code(), absl::StatusCode::kOutOfRange);
  ASSERT_TRUE(log_->Reset({.offset = Offset(10), .index = Index(2)}).ok());
  term_ = Term(1);
  ASSERT_TRUE(Append("back").ok());
  Reopen();
  EXPECT_EQ(*Get(10), "back");
}

TEST_F(LogTest, AncestorFaultB_TheIndexLeftByAKillIsNotTrusted) {
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(Append("value " + std::to_string(i)).ok());
  Reopen();  // without Close: the index file is longer than what was used
  EXPECT_EQ(log_->end_offset(), Offset(5));
  EXPECT_EQ(*Get(3), "value 3");
  EXPECT_TRUE(Append("value 5").ok());
  EXPECT_EQ(*Get(5), "value 5");
}

TEST_F(LogTest, AncestorFaultC_AnAcknowledgedAppendIsInTheFile) {
  const auto empty = fs_->Stat(StorePath(0))->size_bytes;
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(Append("value").ok());
  EXPECT_GE(fs_->Stat(StorePath(0))->size_bytes, empty + 5 * (kEntryHeaderBytes + 5));
}

TEST_F(LogTest, AncestorFaultD_TruncatingASuffixKeepsThePrefix) {
  for (int i = 0; i < 200; ++i)
    ASSERT_TRUE(Append(std::to_string(i) + std::string(1000, '.')).ok());
  for (const uint64_t from : {200u, 150u, 149u, 64u, 3u}) {
    ASSERT_TRUE(log_->TruncateSuffix(Index(from)).ok());
    EXPECT_EQ(log_->end_index(), Index(from));
    EXPECT_EQ(log_->end_offset(), Offset(from - 1));
    EXPECT_EQ(log_->first_index(), Index(1));
    EXPECT_TRUE(Get(from - 2).ok());
    ASSERT_TRUE(Append("replaced").ok());
    EXPECT_EQ(*Get(from - 1), "replaced");
    Reopen();
    EXPECT_TRUE(report_.damages.empty());
    EXPECT_EQ(log_->end_index(), Index(from + 1));
    EXPECT_EQ(*Get(from - 1), "replaced");
    ASSERT_TRUE(log_->TruncateSuffix(Index(from)).ok());
  }
  EXPECT_EQ(log_->TruncateSuffix(Index(0)).code(), absl::StatusCode::kOutOfRange);
}

TEST_F(LogTest, AncestorFaultE_AppendsContinueBehindTheIndexOfAReset) {
  ASSERT_TRUE(log_->Reset({.offset = Offset(100), .index = Index(500), .term = Term(2)}).ok());
  term_ = Term(2);
  ASSERT_TRUE(Append("x").ok());
  const auto entries = log_->ReadByIndex(Index(500), Index(501), 1);
  ASSERT_TRUE(entries.ok());
  EXPECT_EQ(entries->front().header.index, Index(500));
  EXPECT_EQ(entries->front().header.base_offset, Offset(100));
}

TEST_F(LogTest, AncestorFaultO_DeletingAPrefixKeepsTheActiveSegment) {
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
  ASSERT_TRUE(log_->DeletePrefix(log_->end_offset()).ok());
  EXPECT_EQ(log_->segment_count(), 1u);
  ASSERT_TRUE(Append("alive").ok());
  EXPECT_EQ(*Get(100), "alive");
}

}  // namespace
}  // namespace cairn::log
