// Random scripts over several logs and a small ring, with power cuts at every change of the disk
// and with failing calls. Nothing acknowledged is missing, nothing that was cut returns, and no
// log is damaged.
#include <gtest/gtest.h>

#include <cstdlib>
#include <optional>

#include "env/limited_file_system.h"
#include "log/journal_testing.h"
#include "log/log_model_testing.h"

namespace cairn::log {
namespace {

constexpr int kJournalSteps = 120;

// CAIRN_CRASH_SCRIPTS=1000 makes a long run of it.
uint64_t JournalScripts() {
  const char* const scripts = std::getenv("CAIRN_CRASH_SCRIPTS");
  return scripts != nullptr ? std::strtoull(scripts, nullptr, 10) : 8;
}

class JournalScript {
 public:
  // Every fourth seed has hardly any descriptors.
  explicit JournalScript(uint64_t seed)
      : fs(seed),
        random(seed),
        limited_(fs, seed % 4 == 3 ? 3 : 1000),
        sizes_{.ring_bytes = uint64_t{64 << 10} << (seed % 3), .segment_bytes = 16 << 10} {
    Restart();
  }

  // One random operation. The expectations hold before, during and after it.
  void Step() {
    const size_t i = random.Below(JournaledLogs::kLogs);
    if (run_->logs[i]->failed() && random.Below(2) == 0) return Reopen(i);
    switch (random.Below(48)) {
      case 0:
      case 1:
      case 2:
        return Truncate(i);
      case 3:
        return DeletePrefix(i);
      case 4:
        return Reset(i);
      case 5:
        return Recreate(i);
      case 6:
        run_->Release(i);
        run_->logs[i]->Close().IgnoreError();
        return Reopen(i);
      case 7:
        return Reopen(i);
      case 8:
        if (random.Below(2) == 0) run_->Stop().IgnoreError();
        return Restart();
      case 9:
      case 10:
        run_->clock.now_ms += static_cast<int64_t>(random.Below(4'000));
        run_->Tick();
        return;
      default:
        return WriteRound();
    }
  }

  void CutPower() {
    fs.Crash(env::CrashChoice::Random(random.Next()));
    Restart();
  }

  void Check(const env::CrashChoice& choice) {
    if (::testing::Test::HasFailure()) return;
    SCOPED_TRACE(base::StrCat("choice ", static_cast<int>(choice.kind), "/", choice.seed));
    const auto image = fs.CrashImage(choice);
    env::SimRandom stamps(choice.seed + 1);
    JournaledLogs run(*image, stamps, sizes_);
    ASSERT_EQ(run.Start(), absl::OkStatus());
    for (size_t i = 0; i < JournaledLogs::kLogs; ++i) {
      ASSERT_FALSE(run.logs[i]->damaged()) << Describe(run.logs[i]->damages()[0]);
      if (replacement_[i] && Compare(*run.logs[i], *replacement_[i]).empty()) continue;
      ASSERT_EQ(Compare(*run.logs[i], expected_[i]), "") << "log " << i;
    }
  }

  env::SimFileSystem fs;
  env::SimRandom random;
  bool replaces_logs = true;
  uint64_t journaled = 0;

 private:
  void Restart() {
    run_.reset();
    run_ = std::make_unique<JournaledLogs>(limited_, random, sizes_);
    if (!run_->Replay().ok()) {
      fs.ClearFaults();
      ASSERT_EQ(run_->Replay(), absl::OkStatus());
    }
    run_->StartJournal();
    for (size_t i = 0; i < JournaledLogs::kLogs; ++i) Reopen(i);
  }

  void Reopen(size_t i) {
    const bool opened = run_->Open(i).ok();
    fs.ClearFaults();
    if (!opened) {
      ASSERT_EQ(run_->Open(i), absl::OkStatus());
    }
    const Log& log = *run_->logs[i];
    ASSERT_FALSE(log.damaged()) << Describe(log.damages()[0]);
    ASSERT_EQ(Compare(log, expected_[i]), "") << "log " << i;
    expected_[i].required_end = expected_[i].optional_end = log.end_index().value();
    expected_[i].start_offset = expected_[i].new_start_offset = log.start_offset().value();
  }

  void WriteRound() {
    std::vector<std::shared_ptr<Log>> written;
    std::vector<Expectation*> expectations;
    for (size_t i = 0; i < JournaledLogs::kLogs; ++i) {
      Log& log = *run_->logs[i];
      if (log.failed() || random.Below(3) == 0) continue;
      const size_t bytes = random.Below(random.Below(20) == 0 ? 12'000 : 700);
      const Entry entry = run_->Next(i, bytes, random.Below(20) == 0);
      expected_[i].entries[entry.header.index.value()] = entry;
      expected_[i].optional_end = entry.header.end_index().value();
      if (log.Write({&entry, 1}).ok()) {
        written.push_back(run_->logs[i]);
        expectations.push_back(&expected_[i]);
      } else if (!log.failed()) {
        expected_[i].optional_end = log.end_index().value();
      }
    }
    const LogSyncer::Round round = run_->Sync(written);
    journaled += round.journaled;
    for (size_t i = 0; i < written.size(); ++i) {
      if (round.results[i].ok()) expectations[i]->required_end = expectations[i]->optional_end;
    }
  }

  void Truncate(size_t i) {
    Log& log = *run_->logs[i];
    Expectation& expected = expected_[i];
    const uint64_t from =
        log.end_index().value() -
        random.Below(std::min<uint64_t>(log.end_index() - log.first_index(), 6) + 1);
    if (log.failed() || from == log.end_index().value() ||
        expected.entries.at(from).header.base_offset.value() < expected.new_start_offset) {
      return;
    }
    expected.required_end = std::min(expected.required_end, from);
    if (log.TruncateSuffix(Index(from)).ok()) expected.optional_end = from;
  }

  void DeletePrefix(size_t i) {
    Log& log = *run_->logs[i];
    if (log.failed()) return;
    const uint64_t index =
        log.first_index().value() + random.Below(log.end_index() - log.first_index() + 1);
    const Offset target = index == log.end_index().value()
                              ? log.end_offset()
                              : expected_[i].entries.at(index).header.base_offset;
    if (target <= log.start_offset()) return;
    expected_[i].new_start_offset = std::max(expected_[i].new_start_offset, target.value());
    if (log.DeletePrefix(target).ok()) expected_[i].start_offset = target.value();
  }

  // The new store has the name of the first one, so the journal may still have rows for that name.
  void Reset(size_t i) {
    if (!replaces_logs) return;
    replacement_[i].emplace();
    ASSERT_EQ(run_->logs[i]->Reset({}), absl::OkStatus());
    expected_[i] = *std::exchange(replacement_[i], std::nullopt);
  }

  void Recreate(size_t i) {
    if (!replaces_logs) return;
    run_->Release(i);
    replacement_[i].emplace();
    ASSERT_TRUE(limited_.Rename(JournaledLogs::DirectoryOf(i), "/deleted").ok());
    ASSERT_TRUE(limited_.SyncDir("/").ok());
    ASSERT_TRUE(env::RemoveTree(limited_, "/deleted").ok());
    expected_[i] = *std::exchange(replacement_[i], std::nullopt);
    Reopen(i);
  }

  env::LimitedFileSystem limited_;
  const JournaledLogs::Sizes sizes_;
  std::unique_ptr<JournaledLogs> run_;
  std::array<Expectation, JournaledLogs::kLogs> expected_;
  // While a log is being replaced, a crash may leave either.
  std::array<std::optional<Expectation>, JournaledLogs::kLogs> replacement_;
};

TEST(JournalCrashTest, EveryAcknowledgedEntrySurvivesAPowerCutAtEveryChange) {
  for (uint64_t seed = 0; seed < JournalScripts() && !HasFailure(); ++seed) {
    JournalScript script(seed);
    script.fs.SetMutationHook([&](const env::SimCall& call) {
      SCOPED_TRACE(base::StrCat("seed ", seed, ", call ", call.number, " of ", call.path));
      for (const auto& choice :
           {env::CrashChoice::DropAll(), env::CrashChoice::KeepAll(), env::CrashChoice::KeepLast(),
            env::CrashChoice::Random(call.number), env::CrashChoice::Random(~call.number)}) {
        script.Check(choice);
      }
    });
    for (int step = 1; step <= kJournalSteps && !HasFailure(); ++step) {
      script.Step();
      if (step % 50 == 0) script.CutPower();
    }
    script.fs.SetMutationHook(nullptr);
    EXPECT_GT(script.journaled, 20u);
  }
}

TEST(JournalCrashTest, EveryAcknowledgedEntrySurvivesFailingCallsKillsAndPowerCuts) {
  constexpr std::array kFaults = {env::SimFault::kIoError, env::SimFault::kNoSpace,
                                  env::SimFault::kShortWrite};
  uint64_t journaled = 0;
  for (uint64_t seed = 0; seed < JournalScripts() * 30 && !HasFailure(); ++seed) {
    JournalScript script(seed);
    script.replaces_logs = false;
    const auto inject = [&](const env::SimCall& call) {
      // A segment that is cut off while its directory cannot be synced may come back.
      if (call.op == env::SimOp::kSyncDir && call.path.starts_with("/log"))
        return env::SimFault::kNone;
      const uint64_t one_in =
          call.op == env::SimOp::kSync && call.path.ends_with(".store") ? 4 : 20;
      return script.random.Below(one_in) == 0 ? kFaults[script.random.Below(kFaults.size())]
                                              : env::SimFault::kNone;
    };
    for (int step = 1; step <= kJournalSteps && !HasFailure(); ++step) {
      SCOPED_TRACE(base::StrCat("seed ", seed, ", step ", step));
      if (script.random.Below(4) == 0) script.fs.SetFaultInjector(inject);
      step % 50 == 0 ? script.CutPower() : script.Step();
      script.fs.ClearFaults();
      script.Check(step % 2 == 0 ? env::CrashChoice::DropAll()
                                 : env::CrashChoice::Random(script.random.Next()));
    }
    journaled += script.journaled;
  }
  EXPECT_GT(journaled, JournalScripts() * 300);
}

}  // namespace
}  // namespace cairn::log
