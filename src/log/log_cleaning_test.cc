// Compaction of one log: what stays, what readers see, and what a crash leaves at every step.
#include "log/log_cleaning.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>

#include "log/compression.h"
#include "log/log_testing.h"

namespace cairn::log {
namespace {

struct Written {
  std::string key;
  std::optional<std::string> value;
};

// Offset, key and value.
using Record = std::tuple<uint64_t, std::string, std::optional<std::string>>;

// All records that a reader gets from `from` on, in pieces of one batch.
std::vector<Record> RecordsOf(const Log& log, uint64_t from = 0) {
  std::vector<Record> records;
  Offset next = std::max(Offset(from), log.start_offset());
  while (next < log.end_offset()) {
    const auto batches = log.Read(next, log.end_offset(), 1);
    EXPECT_TRUE(batches.ok()) << batches.status();
    if (!batches.ok() || batches->empty()) break;
    for (const Entry& batch : *batches) {
      std::string scratch;
      const auto section = UncompressedRecords(batch, scratch);
      RecordsReader reader(*section, batch.header.base_timestamp_ms);
      RecordView record;
      size_t count = 0;
      while (*reader.Next(record)) {
        ++count;
        const Offset offset = batch.header.base_offset + reader.offset_delta();
        if (offset < next) continue;
        records.emplace_back(
            offset.value(), std::string(record.key.value_or("")),
            record.value ? std::optional(std::string(*record.value)) : std::nullopt);
      }
      EXPECT_EQ(count, batch.header.records_left());
      next = batch.header.end_offset();
    }
  }
  return records;
}

std::map<std::string, std::string> LastValues(const std::vector<Record>& records) {
  std::map<std::string, std::string> values;
  for (const auto& [offset, key, value] : records) {
    if (value) {
      values[key] = *value;
    } else {
      values.erase(key);
    }
  }
  return values;
}

class LogCleaningTest : public LogTest {
 protected:
  void Append(const std::vector<Written>& records, Codec codec = Codec::kNone) {
    BatchBuilder builder;
    for (const Written& record : records) builder.Add(record.key, record.value, clock_.WallMs());
    Batch batch = builder.Take();
    ASSERT_TRUE(CompressBatch(batch, codec).ok());
    batch.producer_id = 9;
    batch.producer_epoch = 0;
    batch.base_sequence = static_cast<int32_t>(log_->end_offset().value());
    const Entry entry =
        MakeBatchEntry(std::move(batch), log_->end_index(), term_, log_->end_offset());
    ASSERT_TRUE(log_->Write({&entry, 1}).ok());
    ASSERT_TRUE(log_->Sync().ok());
  }

  // Has the records so far in sealed segments.
  void Seal() {
    clock_.now_ms += 10'000;
    log_->SetLimits(options_.segment_bytes, 1);
    ASSERT_TRUE(ApplyRetention({}, Offset()).ok());
    log_->SetLimits(options_.segment_bytes, INT64_MAX);
  }

  std::vector<EntryHeader> Headers() const {
    const auto batches = log_->ReadAllBatches(Offset(), log_->end_offset(), 1 << 30);
    EXPECT_TRUE(batches.ok()) << batches.status();
    std::vector<EntryHeader> headers;
    if (batches.ok()) {
      for (const Entry& batch : *batches) headers.push_back(batch.header);
    }
    return headers;
  }

  Offset Sealed() const { return log_->sealed_segments().back()->end_offset(); }

  // One pass over all that is sealed.
  absl::Status Clean(const CleaningPlan& plan = {}) { return Clean(*fs_, plan); }
  absl::Status Clean(env::FileSystem& fs, CleaningPlan plan = {}) {
    plan.clean = clean_;
    plan.last_record = last_record_;
    if (plan.limit == Offset()) plan.limit = Sealed();
    plan.segment_bytes = options_.segment_bytes;
    auto cleaning = LogCleaning::Begin(fs, log_, plan);
    if (!cleaning.ok()) return cleaning.status();
    while (true) {
      const auto progress = (*cleaning)->Step();
      if (!progress.ok()) return progress.status();
      if (*progress == LogCleaning::Progress::kDone) break;
      if (*progress != LogCleaning::Progress::kAdopt) continue;
      if (absl::Status adopted = log_->AdoptCleaned((*cleaning)->file()); !adopted.ok()) {
        return adopted;
      }
    }
    clean_ = (*cleaning)->end();
    last_record_ = (*cleaning)->last_record();
    log_->ForgetCached(clean_);
    return absl::OkStatus();
  }

  Offset clean_;
  std::optional<Offset> last_record_;
};

TEST_F(LogCleaningTest, KeepsTheLastRecordOfEachKeyAndItsOffset) {
  Append({{"a", "1"}, {"b", "1"}, {"a", "2"}});
  Append({{"c", "1"}, {"a", "3"}});
  Seal();
  ASSERT_TRUE(Clean().ok());
  EXPECT_EQ(RecordsOf(*log_), (std::vector<Record>{{1, "b", "1"}, {3, "c", "1"}, {4, "a", "3"}}));
  Reopen();
  EXPECT_TRUE(report_.damages.empty());
  EXPECT_EQ(RecordsOf(*log_).size(), 3u);
  EXPECT_EQ(log_->end_offset(), Offset(5));
}

TEST_F(LogCleaningTest, ReadersGoOnFromEveryOffset) {
  for (int i = 0; i < 200; ++i) {
    Append({{"x", std::to_string(i)}, {std::to_string(i % 10), std::to_string(i)}},
           i % 3 == 0   ? Codec::kZstd
           : i % 3 == 1 ? Codec::kGzip
                        : Codec::kNone);
  }
  Seal();
  Append({{"x", "end"}});
  ASSERT_TRUE(Clean().ok());
  const std::vector<Record> all = RecordsOf(*log_);
  EXPECT_EQ(all.size(), 12u);
  for (uint64_t from = 0; from < log_->end_offset().value(); ++from) {
    std::vector<Record> expected = all;
    std::erase_if(expected, [&](const Record& one) { return std::get<0>(one) < from; });
    EXPECT_EQ(RecordsOf(*log_, from), expected) << from;
  }
}

TEST_F(LogCleaningTest, EachIndexAndProducerIsStillThere) {
  for (int i = 0; i < 500; ++i) Append({{"k", std::to_string(i)}});
  Seal();
  const std::vector<EntryHeader> before = Headers();
  ASSERT_TRUE(Clean().ok());
  EXPECT_LT(log_->size_bytes(), 5'000u);
  const std::vector<EntryHeader> after = Headers();
  ASSERT_EQ(after.size(), before.size());
  for (size_t i = 0; i < after.size(); ++i) {
    const bool is_last = i + 1 == after.size();
    EntryHeader expected = is_last ? before[i] : Hollowed(before[i]);
    expected.durable_bytes = after[i].durable_bytes;
    EXPECT_EQ(after[i], expected);
    const auto by_index = log_->ReadByIndex(after[i].index, after[i].index + 1, 1);
    ASSERT_TRUE(by_index.ok()) << by_index.status();
    EXPECT_EQ(by_index->front().header, after[i]);
  }
  EXPECT_EQ(log_->Terms()->size(), 1u);
}

TEST_F(LogCleaningTest, DeletionsGoOnlyBelowTheMark) {
  Append({{"a", "1"}, {"b", "1"}});
  Append({{"a", std::nullopt}, {"b", std::nullopt}, {"c", "1"}});
  Seal();
  ASSERT_TRUE(Clean().ok());
  EXPECT_EQ(RecordsOf(*log_).size(), 3u);
  ASSERT_TRUE(Clean({.deletions_before = Offset(3)}).ok());
  EXPECT_EQ(RecordsOf(*log_), (std::vector<Record>{{3, "b", std::nullopt}, {4, "c", "1"}}));
}

// Otherwise a reader would wait behind the deletion for ever, although the log goes on.
TEST_F(LogCleaningTest, TheLastRecordStaysAlsoWhenItDeletes) {
  Append({{"a", "1"}});
  Append({{"a", std::nullopt}});
  Seal();
  ASSERT_TRUE(Clean().ok());
  ASSERT_TRUE(Clean({.deletions_before = Offset(2)}).ok());
  EXPECT_EQ(RecordsOf(*log_), (std::vector<Record>{{1, "a", std::nullopt}}));
  Append({{"b", "1"}});
  Seal();
  ASSERT_TRUE(Clean({.deletions_before = Offset(2)}).ok());
  EXPECT_EQ(RecordsOf(*log_), (std::vector<Record>{{2, "b", "1"}}));
}

TEST_F(LogCleaningTest, RecordsWithoutAKeyStay) {
  Append({{"a", "1"}});
  ASSERT_TRUE(LogTest::Append("no key", 2).ok());
  Append({{"a", "2"}});
  Seal();
  ASSERT_TRUE(Clean().ok());
  EXPECT_EQ(RecordsOf(*log_).size(), 3u);
}

TEST_F(LogCleaningTest, APassThatHasNoMemoryForAllKeysGoesOnInTheNext) {
  for (int i = 0; i < 600; ++i) Append({{std::to_string(i % 300), std::to_string(i)}});
  Seal();
  int passes = 0;
  while (clean_ < Sealed()) {
    ASSERT_TRUE(Clean({.key_bytes = 10'000}).ok());
    ASSERT_LT(++passes, 30);
  }
  EXPECT_GT(passes, 3);
  const auto records = RecordsOf(*log_);
  EXPECT_EQ(records.size(), 300u);
  EXPECT_EQ(LastValues(records)["7"], "307");
}

TEST_F(LogCleaningTest, ABatchWithMoreKeysThanFitInMemoryDoesNotStopCompaction) {
  Append({{"a", "1"}, {"b", "1"}, {"c", "1"}});
  Append({{"d", "old"}, {"d", "new"}});
  Seal();
  ASSERT_TRUE(Clean({.key_bytes = 1}).ok());
  ASSERT_TRUE(Clean({.key_bytes = 1}).ok());
  EXPECT_EQ(clean_, Sealed());
  EXPECT_EQ(RecordsOf(*log_).size(), 4u);
}

TEST_F(LogCleaningTest, OldRecordsDoNotShareAFileWithMuchYoungerOnes) {
  for (const char* key : {"a", "b", "c", "d"}) {
    Append({{key, "1"}});
    Seal();  // ten seconds later
  }
  ASSERT_TRUE(Clean({.merge_span_ms = 15'000}).ok());
  EXPECT_EQ(log_->sealed_segments().size(), 2u);
}

TEST_F(LogCleaningTest, SmallNeighboursBecomeOneFile) {
  for (int i = 0; i < 10; ++i) {
    Append({{"k", std::to_string(i)}});
    Seal();
  }
  EXPECT_EQ(StoreBases().size(), 11u);
  ASSERT_TRUE(Clean().ok());
  EXPECT_EQ(StoreBases().size(), 2u);
  Reopen();
  EXPECT_TRUE(report_.damages.empty());
  EXPECT_EQ(RecordsOf(*log_), (std::vector<Record>{{9, "k", "9"}}));
}

TEST_F(LogCleaningTest, AFileThatLosesNothingStays) {
  options_.segment_bytes = 4 << 10;
  log_->SetLimits(options_.segment_bytes, INT64_MAX);
  for (int i = 0; i < 100; ++i) Append({{std::to_string(i), std::string(200, 'x')}});
  Seal();
  const auto before = log_->sealed_segments();
  ASSERT_TRUE(Clean().ok());
  EXPECT_EQ(log_->sealed_segments(), before);
}

// A follower gets thinned batches from its leader, into a file that was begun before.
TEST_F(LogCleaningTest, ThinnedBatchesCanBeWrittenAnew) {
  for (int i = 0; i < 50; ++i) Append({{"k", std::to_string(i)}, {"l" + std::to_string(i), "1"}});
  Seal();
  ASSERT_TRUE(Clean().ok());
  const auto records = RecordsOf(*log_);
  const auto entries = *log_->ReadByIndex(Index(1), log_->end_index(), 1 << 30);
  env::SimFileSystem disk(1);
  OpenOn(disk);
  ASSERT_TRUE(log_->Write(entries).ok());
  ASSERT_TRUE(log_->Sync().ok());
  EXPECT_EQ(RecordsOf(*log_), records);
  log_.reset();
  log_ = *Log::Open(disk, clock_, options_, report_);
  EXPECT_EQ(RecordsOf(*log_), records);
  std::string block(kStoreHeaderBytes, '\0');
  const auto file = disk.Open("/log/" + StoreFileName(Offset()), env::OpenMode::kReadOnly);
  ASSERT_TRUE((*file)->ReadAt(0, {block.data(), block.size()}).ok());
  EXPECT_EQ(DecodeStoreHeader(block)->format, kCleanedStoreFormat);
}

// The power fails before each change that two passes make to the disk. Whatever was kept, each key
// has its last value after the next opening, and another pass finishes the work.
TEST_F(LogCleaningTest, APowerCutAtEachChangeLosesNothing) {
  options_.segment_bytes = 4 << 10;
  env::SimFileSystem disk(1);
  OpenOn(disk);
  std::mt19937 random(7);
  for (int i = 0; i < 120; ++i) {
    const bool deletes = random() % 5 == 0;
    Append({{std::to_string(random() % 9),
             deletes ? std::nullopt
                     : std::optional(std::string(50, static_cast<char>('a' + i % 26)))}});
  }
  Seal();
  const auto expected = LastValues(RecordsOf(*log_));
  uint64_t states = 0;
  const auto look = [&](const env::CrashChoice& choice) {
    const auto image = disk.CrashImage(choice);
    RecoveryReport report;
    const auto opened = Log::Open(*image, clock_, options_, report);
    ASSERT_TRUE(opened.ok()) << states << ": " << opened.status();
    ASSERT_TRUE(report.damages.empty()) << states << ": " << Describe(report.damages.front());
    ASSERT_EQ(LastValues(RecordsOf(**opened)), expected) << states;
    ASSERT_EQ((*opened)->end_offset(), Offset(120)) << states;
    ++states;
  };
  disk.SetMutationHook([&](const env::SimCall&) {
    if (HasFatalFailure()) return;
    look(env::CrashChoice::DropAll());
    look(env::CrashChoice::KeepAll());
    look(env::CrashChoice::KeepLast());
    look(env::CrashChoice::Random(states));
  });
  ASSERT_TRUE(Clean(disk).ok());
  ASSERT_TRUE(Clean(disk, {.deletions_before = Sealed()}).ok());
  disk.SetMutationHook(nullptr);
  EXPECT_EQ(LastValues(RecordsOf(*log_)), expected);
  EXPECT_GT(states, 200u);
}

// After a failed sync, a rename is visible but may never reach the disk.
TEST_F(LogCleaningTest, AFailedDirectorySyncAndALaterPowerCutLoseNothing) {
  options_.segment_bytes = 4 << 10;
  int failures = 0;
  for (uint64_t seed = 0; seed < 80 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    env::SimFileSystem disk(seed);
    OpenOn(disk);
    clean_ = {};
    last_record_.reset();
    for (const char* key : {"a", "b", "a", "c"}) {
      Append({{key, "value"}});
      Seal();
    }
    const auto expected = LastValues(RecordsOf(*log_));
    uint64_t syncs = 0;
    disk.SetFaultInjector([&](const env::SimCall& call) {
      const bool fails = call.op == env::SimOp::kSyncDir && syncs++ == seed % 5;
      return fails ? env::SimFault::kIoError : env::SimFault::kNone;
    });
    failures += Clean(disk).ok() ? 0 : 1;
    disk.ClearFaults();
    log_.reset();
    const auto look = [&](const env::CrashChoice& choice) {
      const auto image = disk.CrashImage(choice);
      RecoveryReport report;
      const auto opened = Log::Open(*image, clock_, options_, report);
      ASSERT_TRUE(opened.ok()) << opened.status();
      ASSERT_TRUE(report.damages.empty()) << Describe(report.damages.front());
      EXPECT_EQ(LastValues(RecordsOf(**opened)), expected);
    };
    disk.SetMutationHook(
        [&](const env::SimCall& call) { look(env::CrashChoice::Random(seed + call.number)); });
    ASSERT_TRUE(Log::Open(disk, clock_, options_, report_).ok());
    look(env::CrashChoice::DropAll());
  }
  EXPECT_GT(failures, 40);
}

}  // namespace
}  // namespace cairn::log
