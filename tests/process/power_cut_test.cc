// The journal under real power cuts on ext4 and XFS, with small writes to 200 partitions.
// CAIRN_SOAK_SECONDS repeats the cuts of the first two tests for that long.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <random>

#include "cairn/consumer.h"
#include "cairn/producer.h"
#include "process/power_disk.h"
#include "process/returning_nodes.h"

namespace cairn::testing {
namespace {

using ::testing::HasSubstr;

constexpr int kPartitions = 200;
constexpr int kInFlight = 100;

std::string ValueOf(int number) { return std::to_string(number) + std::string(500, ' '); }

class PowerCutTest : public ReturningNodes, public ::testing::WithParamInterface<DiskFormat> {
 protected:
  void SetUp() override {
    if (!AddDisk()) GTEST_SKIP() << "needs root, loop devices and this file system";
  }
  void TearDown() override {
    if (producer_ != nullptr) producer_->Cancel();
    producer_.reset();
    nodes_.clear();  // before their disks
  }

  bool AddDisk() {
    const std::string path = scratch_ / NameOf(disks_.size());
    return disks_
        .emplace_back(std::make_unique<PowerDisk>(path + ".img", path, 400 << 20, GetParam()))
        ->mounted();
  }
  // The smallest ring wraps often. Each start has another number of shards.
  void StartAll() {
    for (size_t node = 0; node < disks_.size(); ++node) {
      std::vector<std::string> flags = {"--journal-bytes", "1", "--shards",
                                        std::to_string(1 + starts_++ % 2)};
      if (node > 0) flags.insert(flags.end(), {"--start-join-addrs", nodes_[0]->address()});
      StartNode(node, flags);
    }
  }
  void Begin(size_t nodes) {
    while (disks_.size() < nodes) ASSERT_TRUE(AddDisk());
    StartAll();
    ASSERT_TRUE(AwaitAtRest(nodes)) << Explain();
    const auto created = Run(
        {"topic", "create", "t", "--partitions", std::to_string(kPartitions), "--timeout", "120"});
    ASSERT_EQ(created.exit_code, 0) << created.err;
    auto producer = Producer::Create(
        nodes_[0]->NewClient(),
        {.topic = "t", .linger_ms = 0, .partitioner = [](const Record& record, int32_t count) {
           return std::stoi(std::string(*record.value)) % count;
         }});
    ASSERT_TRUE(producer.ok()) << producer.status();
    producer_ = *std::move(producer);
  }

  // Returns while the last records are in flight.
  void Write(int records) {
    for (int i = 0; i < records; ++i) {
      ASSERT_TRUE(Await([&] { return produced_ - answered_ < kInFlight; })) << Explain();
      const std::string value = ValueOf(produced_++);
      const auto done = [this](const absl::StatusOr<Delivery>& result) {
        EXPECT_TRUE(result.ok()) << result.status();
        ++answered_;
      };
      ASSERT_EQ(producer_->Produce({.value = value}, done), absl::OkStatus());
    }
  }
  void CutPower() {
    for (const auto& node : nodes_) {
      if (!node->Ended()) node->Signal(SIGKILL);
    }
    for (const auto& node : nodes_) node->Wait();
    for (const auto& disk : disks_) disk->CutPower();
  }
  void WriteAndCutPower() {
    ASSERT_NO_FATAL_FAILURE(Begin(1));
    Write(10 * kPartitions);
    ASSERT_EQ(producer_->Flush(), absl::OkStatus());
    CutPower();
  }
  void CutPowerUnderLoad(size_t nodes) {
    ASSERT_NO_FATAL_FAILURE(Begin(nodes));
    const char* const seconds = std::getenv("CAIRN_SOAK_SECONDS");
    const auto end = std::chrono::steady_clock::now() +
                     std::chrono::seconds(seconds != nullptr ? std::stoi(seconds) : 0);
    std::minstd_rand random(1);
    int cuts = 0;
    for (; !HasFailure() && (cuts < 2 || std::chrono::steady_clock::now() < end); ++cuts) {
      Write(1'000 + static_cast<int>(random() % 6'000));
      EXPECT_GT(nodes_[0]->Metric("cairn_journaled_writes_total"), 0);
      CutPower();
      StartAll();
    }
    ExpectAllRecords();
    std::cout << produced_ << " records over " << cuts << " power cuts\n";
  }

  // Each partition must hold its records once and in order. Returns how many there are.
  int ReadAll() {
    int records = 0;
    const auto client = nodes_[0]->NewClient();
    for (int partition = 0; partition < kPartitions && !HasFailure(); ++partition) {
      const auto consumer = Consumer::Create(
          client,
          {.topic = "t", .partition = partition, .stop_at_end = true, .linearizable = true});
      EXPECT_TRUE(consumer.ok()) << consumer.status() << Explain();
      if (!consumer.ok()) break;
      ConsumedRecord record;
      for (int next = partition; (*consumer)->Next(record, 60'000) == Consumer::Result::kRecord;
           next += kPartitions) {
        EXPECT_EQ(record.value, ValueOf(next));
        ++records;
      }
      EXPECT_EQ((*consumer)->status(), absl::OkStatus());
    }
    return records;
  }
  void ExpectAllRecords() {
    ASSERT_EQ(producer_->Flush(), absl::OkStatus());
    EXPECT_EQ(ReadAll(), produced_);
    for (const auto& node : nodes_)
      EXPECT_THAT(node->events(), Not(::testing::ContainsRegex(R"("msg":"[^"]*damage)")));
  }
  std::string Data(const std::string& name = "") const {
    return nodes_[0]->data_dir() + "/" + name;
  }

  std::vector<std::unique_ptr<PowerDisk>> disks_;
  std::unique_ptr<Producer> producer_;
  int starts_ = 0;
  int produced_ = 0;
  std::atomic<int> answered_ = 0;
};

TEST_P(PowerCutTest, ASoleNodeLosesNothing) { CutPowerUnderLoad(1); }

TEST_P(PowerCutTest, ThreeNodesAtOnceLoseNothing) { CutPowerUnderLoad(3); }

TEST_P(PowerCutTest, ACutDuringTheReplayLosesNothing) {
  if (RunCommand({"strace", "-o", "/dev/null", "true"}).exit_code != 0)
    GTEST_SKIP() << "needs strace";
  ASSERT_NO_FATAL_FAILURE(WriteAndCutPower());
  for (const std::string write : {"20", "300", "700"}) {
    nodes_[0]->TryStart({"strace", "-D", "-f", "-qq", "-o", "/dev/null", "-e", "trace=pwritev",
                         "-e", "inject=pwritev:signal=SIGKILL:when=" + write},
                        {"--node-name", NameOf(0)});
    CutPower();
  }
  StartAll();
  ExpectAllRecords();
}

TEST_P(PowerCutTest, AFullDiskServesReadsAndResumesItsReplayWhenThereIsSpace) {
  ASSERT_NO_FATAL_FAILURE(WriteAndCutPower());
  disks_[0]->Fill();
  ASSERT_NO_FATAL_FAILURE(StartAll());
  EXPECT_TRUE(Await([&] {
    return Run({"cluster", "why"}).out.find("full") != std::string::npos;
  })) << Explain();
  ExpectAllRecords();
  disks_[0]->Free();
  ASSERT_TRUE(AwaitAtRest(1)) << Explain();
  Write(5 * kPartitions);
  EXPECT_GT(nodes_[0]->Metric("cairn_journaled_writes_total"), 0);
  CutPower();
  StartAll();
  ExpectAllRecords();
}

TEST_P(PowerCutTest, TheToolsSeeJournaledRecordsAndACleanStopRemovesTheJournal) {
  ASSERT_NO_FATAL_FAILURE(WriteAndCutPower());
  const auto verified =
      RunCommand(Cairn({"log", "verify", Data("topics/t~2"), "--output", "json"}));
  ASSERT_EQ(verified.exit_code, 0) << verified.out << verified.err;
  EXPECT_EQ(nlohmann::json::parse(verified.out)["records"], produced_);
  EXPECT_THAT(ReadWholeFile(Data("cairn.json")), HasSubstr("journal"));
  StartAll();
  Terminate(0);
  EXPECT_THAT(ReadWholeFile(Data("cairn.json")), ::testing::Not(HasSubstr("journal")));
  EXPECT_FALSE(std::filesystem::exists(Data("journal")));
  CutPower();
  StartAll();
  ExpectAllRecords();
}

// This also shows that the other tests depend on the replay.
TEST_P(PowerCutTest, WithoutItsJournalANodeStartsOnlyAfterTheLossIsAccepted) {
  ASSERT_NO_FATAL_FAILURE(WriteAndCutPower());
  std::filesystem::remove(Data("journal/0"));
  EXPECT_FALSE(nodes_[0]->TryStart({}, {"--node-name", NameOf(0)}));
  EXPECT_THAT(nodes_[0]->log(),
              AllOf(HasSubstr("journal/0 is missing"), HasSubstr("--without-journal")));
  EXPECT_THAT(RunCommand(Cairn({"log", "verify", Data()})).out, HasSubstr("journal/0 is missing"));
  const auto recovered =
      RunCommand(Cairn({"cluster", "recover", "--data-dir", Data(), "--without-journal"}));
  ASSERT_EQ(recovered.exit_code, 0) << recovered.err;
  EXPECT_THAT(recovered.err, HasSubstr("may be lost"));
  StartAll();
  EXPECT_LT(ReadAll(), produced_);
  EXPECT_TRUE(Await([&] {
    return Run({"cluster", "why"}).out.find("may be lost") != std::string::npos;
  })) << Explain();
}

INSTANTIATE_TEST_SUITE_P(Disks, PowerCutTest,
                         ::testing::Values(DiskFormat::kExt4, DiskFormat::kXfs));

}  // namespace
}  // namespace cairn::testing
