// A log and a store, for the tests of the classes that write to the archive.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "archive/archiver.h"
#include "archive/object_check.h"
#include "archive/object_names.h"
#include "archive/object_testing.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_file_system.h"
#include "env/sim/sim_object_store.h"
#include "env/sim/sim_random.h"

namespace cairn::archive {

inline constexpr int64_t kDelayMs = 60'000;

// One partition's log, of which everything is committed.
class TestLog {
 public:
  explicit TestLog(env::Clock& clock, log::LogStart start = {}) {
    log::LogOptions options;
    options.directory = "/log";
    options.topic_id = TestChain().topic_id;
    options.segment_bytes = 16 << 10;
    EXPECT_TRUE(fs_.CreateDir("/log").ok());
    EXPECT_TRUE(log::Log::Create(fs_, clock, options, start).ok());
    log::RecoveryReport report;
    log_ = *log::Log::Open(fs_, clock, options, report);
  }

  void Append(int batches, Term term = Term(1), std::string_view value = "v") {
    for (int i = 0; i < batches; ++i) {
      Write(TestBatch(log_->end_offset(), log_->end_index(), term, 2, value));
    }
  }
  void AppendBarrier(Term term) {
    Write(log::MakeControlEntry(log::EntryKind::kBarrier, "", log_->end_index(), term,
                                log_->end_offset(), 1));
  }
  void Write(const log::Entry& entry) {
    ASSERT_TRUE(log_->Write({&entry, 1}).ok());
    ASSERT_TRUE(log_->Sync().ok());
  }
  log::Log& log() { return *log_; }
  CommittedLog committed() const { return {log_, log_->end_index(), log_->end_offset()}; }

 private:
  env::SimFileSystem fs_{1};
  std::shared_ptr<log::Log> log_;
};

class ArchiverTest : public testing::Test {
 protected:
  Archiver::Dependencies TestDependencies() {
    return {
        .store = &store_,
        .clock = &clock_,
        .loop = &executor_,
        .reader = &executor_,
        .producers = [](std::string_view before) -> absl::StatusOr<std::unique_ptr<ProducerTrail>> {
          return std::make_unique<CountingTrail>(before);
        },
        .prove_lead = [this](auto done) { done(leads_); },
        .list_topic = [this](auto done) { done(listing_); }};
  }
  Archiver::Options TestOptions(int32_t node = 1) const {
    return {.chain = TestChain(), .folder = folder_, .node = NodeId(node), .delay_ms = kDelayMs};
  }
  std::shared_ptr<Archiver> NewArchiver(int32_t node = 1) {
    return std::make_shared<Archiver>(TestDependencies(), TestOptions(node));
  }

  // Acts as the archiver's owner for a while: passes it the log's state and has it write due
  // objects.
  void RunFor(Archiver& archiver, const TestLog& log, int seconds) {
    for (int i = 0; i < seconds; ++i) {
      archiver.Note(log.committed());
      if (archiver.IsDue()) archiver.Write([] {});
      executor_.RunFor(kSecondNs);
    }
  }

  std::map<std::string, std::string> Objects() {
    std::map<std::string, std::string> objects;
    std::vector<env::ObjectInfo> names;
    store_.List("", "", env::kMaxListedObjects, [&](auto listed) { names = *listed; });
    executor_.RunFor(kSecondNs);
    for (const auto& info : names) {
      store_.Get(info.name, {}, [&objects, info](auto read) { objects[info.name] = *read; });
    }
    executor_.RunFor(kSecondNs);
    return objects;
  }

  // Expects a whole chain with the same records as the log.
  void ExpectArchived(const TestLog& log) {
    Offset next;
    for (const auto& [name, content] : Objects()) {
      EXPECT_EQ(ParseObjectName(folder_, name), next);
      const auto tail = CheckObject(content, [&](const log::EntryHeader& header, auto body) {
        const auto there = log.committed().log->ReadByIndex(header.index, header.index + 1, 1);
        ASSERT_TRUE(there.ok()) << there.status();
        EXPECT_EQ(there->front().header.term, header.term);
        EXPECT_EQ(there->front().body(), body);
      });
      ASSERT_TRUE(tail.ok()) << name << tail.status();
      next = tail->summary.end.offset;
    }
    EXPECT_EQ(next, log.committed().end_offset);
  }

  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::SimObjectStore store_{executor_};
  const std::string folder_ = ChainFolder(TestChain().cluster, "orders~1", PartitionId(0));
  absl::Status leads_;
  absl::Status listing_;
};

}  // namespace cairn::archive
