// What operators and machines do to a cluster, at random, for as long as CAIRN_SOAK_SECONDS says:
// power cuts on real disks, kills, pauses, full and lost disks, new addresses, nodes that leave and
// come. Records are produced all the while. After each blow the cluster has to come to rest and say
// so; nothing acknowledged may be missing, nothing may be there twice. A compacted topic is backed
// up during each blow, and its restored table must equal the model. tests/process/soak runs it
// long.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <iostream>
#include <map>
#include <random>

#include "process/backed_up_table.h"
#include "process/cluster_load.h"
#include "process/history.h"
#include "process/node_client.h"
#include "process/power_disk.h"
#include "process/returning_nodes.h"

namespace cairn::testing {
namespace {

constexpr uint64_t kDiskBytes = 400 << 20;
constexpr int kBlowsOfAChapter = 6;
constexpr size_t kRecordsBetween = 200;
constexpr int kExtraTopics = 10;

uint64_t FromEnvironment(const char* name, uint64_t otherwise) {
  const char* const text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

class ClusterSoakTest : public ReturningNodes {
 protected:
  ~ClusterSoakTest() override { nodes_.clear(); }  // before their disks go

  bool MakeDisks() {
    for (size_t node = 0; node < kNodes; ++node) {
      disks_.push_back(std::make_unique<PowerDisk>(scratch_ / (NameOf(node) + ".img"),
                                                   scratch_ / NameOf(node), kDiskBytes));
      if (!disks_.back()->mounted()) return false;
    }
    return true;
  }
  // With the flags that the operator once wrote down: all addresses there were.
  void Restart(size_t node) {
    std::string others;
    for (size_t other = 0; other < nodes_.size(); ++other) {
      if (other != node) others += (others.empty() ? "" : ",") + nodes_[other]->address();
    }
    ASSERT_NO_FATAL_FAILURE(StartNode(node, {"--start-join-addrs", others}));
  }
  size_t Pick(size_t count) { return std::uniform_int_distribution<size_t>(0, count - 1)(random_); }

  // A disk may be too busy for a controller. A call that was broken off may have had its effect.
  void Carry(const std::vector<std::string>& arguments, const std::string& had_its_effect) {
    FinishedProcess last;
    EXPECT_TRUE(Await([&] {
      last = Run(arguments);
      return last.exit_code == 0 || last.err.contains(had_its_effect);
    })) << last.err;
  }

  // ---- blows ----

  void KillOne() {
    const size_t node = Pick(kNodes);
    nodes_[node]->Kill();
    load_->AwaitAcknowledged(kRecordsBetween);
    Restart(node);
  }
  void StopOne() {
    const size_t node = Pick(kNodes);
    Terminate(node);
    load_->AwaitAcknowledged(kRecordsBetween);
    Restart(node);
  }
  void PauseOne() {
    const size_t node = Pick(kNodes);
    nodes_[node]->Signal(SIGSTOP);
    load_->AwaitAcknowledged(kRecordsBetween);
    nodes_[node]->Signal(SIGCONT);
  }
  void CutPowerOfOne() {
    const size_t node = Pick(kNodes);
    nodes_[node]->Kill();
    disks_[node]->CutPower();
    load_->AwaitAcknowledged(kRecordsBetween);
    Restart(node);
  }
  void CutPowerOfAll() {
    for (const auto& node : nodes_) node->Kill();
    for (const auto& disk : disks_) disk->CutPower();
    for (size_t node = 0; node < kNodes; ++node) ASSERT_NO_FATAL_FAILURE(Restart(node));
  }
  void MoveOne() {
    const size_t node = Pick(kNodes);
    Terminate(node);
    Move(node);
    Restart(node);
  }
  void LoseADisk() {
    const size_t node = Pick(kNodes);
    nodes_[node]->Kill();
    disks_[node]->Replace();
    Restart(node);
  }
  void ReplaceANode() {
    const size_t node = Pick(kNodes);
    ASSERT_EQ(Run({"cluster", "drain", NameOf(node)}).exit_code, 0);
    // With two left a topic that wants three copies keeps this one until there is a third again:
    // the drain is taken back.
    load_->AwaitAcknowledged(kRecordsBetween);
    if (nodes_[node]->Ended() || Run({"cluster", "resume", NameOf(node)}).exit_code != 0) {
      EXPECT_EQ(nodes_[node]->Wait(), 0) << nodes_[node]->events();
      disks_[node]->Replace();
      Restart(node);
    }
  }
  void FillADisk() {
    const size_t node = Pick(kNodes);
    disks_[node]->Fill();
    EXPECT_TRUE(Await([&] {
      return Run({"cluster", "why"}).out.find("full") != std::string::npos;
    })) << "nobody says that the disk of "
        << NameOf(node) << " is full\n"
        << Explain();
    disks_[node]->Free();
  }
  void BackUpOnFullDisks() {
    for (const auto& disk : disks_) disk->Fill();
    table_->ExpectWriteRejected();
    table_->BackUp();
    for (const auto& disk : disks_) disk->Free();
    table_->DeleteRejected();
  }
  void MakeAndDeleteTopics() {
    for (int i = 0; i < kExtraTopics; ++i) {
      const std::string name = "extra-" + std::to_string(i);
      Carry({"topic", "create", name, "--partitions", "3"}, "already exists");
    }
    for (int i = 0; i < kExtraTopics; ++i) {
      Carry({"topic", "delete", "extra-" + std::to_string(i)}, "no topic");
    }
  }

  void Strike() {
    using Blow = void (ClusterSoakTest::*)();
    static const std::vector<std::pair<const char*, Blow>> kBlows = {
        {"kill a node", &ClusterSoakTest::KillOne},
        {"stop a node", &ClusterSoakTest::StopOne},
        {"pause a node", &ClusterSoakTest::PauseOne},
        {"cut the power of a node", &ClusterSoakTest::CutPowerOfOne},
        {"cut the power of all nodes", &ClusterSoakTest::CutPowerOfAll},
        {"move a node to another address", &ClusterSoakTest::MoveOne},
        {"lose a disk", &ClusterSoakTest::LoseADisk},
        {"drain a node", &ClusterSoakTest::ReplaceANode},
        {"fill a disk", &ClusterSoakTest::FillADisk},
        {"fill all disks and back up", &ClusterSoakTest::BackUpOnFullDisks},
        {"make and delete topics", &ClusterSoakTest::MakeAndDeleteTopics},
    };
    const auto& [name, blow] = kBlows[Pick(kBlows.size())];
    last_ = name;
    ++struck_[name];
    (this->*blow)();
  }

  // ---- a chapter: some blows, then every replica is compared with what clients were told ----

  void PlayChapter(int number) {
    const std::string topic = "chapter-" + std::to_string(number);
    ASSERT_EQ(Run({"topic", "create", topic}).exit_code, 0) << Explain();
    load_.reset();
    CreateTable(number);
    history_ = std::make_unique<History>();
    for (int blow = 0; blow < kBlowsOfAChapter && !HasFailure(); ++blow) {
      std::vector<std::string> addresses;
      addresses.reserve(nodes_.size());
      addresses.reserve(nodes_.size());
      for (const auto& node : nodes_) addresses.push_back(node->address());
      load_ = std::make_unique<ClusterLoad>(LoadOptions{.topic = topic,
                                                        .addresses = addresses,
                                                        .producers = 2,
                                                        .first_producer = blow * 2,
                                                        .timeout_ms = 1'500,
                                                        .disks_fill_up = true},
                                            *history_);
      load_->AwaitAcknowledged(kRecordsBetween);
      ChangeTable();
      // This backup may fail or be cut short. The next one must complete it.
      auto backup = std::async(std::launch::async, [command = table_->BackupCommand()] {
        std::vector<std::string> limited = {"timeout", "--signal=KILL", "20"};
        limited.insert(limited.end(), command.begin(), command.end());
        RunCommand(limited);
      });
      Strike();
      backup.wait();
      if (HasFatalFailure()) return;
      // Producers know the former addresses: who moved is met again in the next round.
      load_->AwaitAcknowledged(kRecordsBetween);
      load_->Finish();
      ASSERT_TRUE(AwaitAtRest(kNodes)) << "after: " << last_ << "\n" << Explain();
      table_->Write();
      ExpectTableRestored();
    }
    table_->DeleteTopic();
    for (const std::string& fault : history_->Check(ReadReplicas(topic))) ADD_FAILURE() << fault;
    acknowledged_ += history_->acknowledged();
    ASSERT_EQ(Run({"topic", "delete", topic}).exit_code, 0);
  }
  void CreateTable(int number) {
    const std::string topic = "table-" + std::to_string(number);
    table_ = std::make_unique<BackedUpTable>(
        topic, scratch_ / topic, [this] { return Addresses(); }, random_());
  }
  void ChangeTable() {
    table_->Write();
    if (Pick(2) == 0) table_->ChangeSettings();
    if (Pick(4) == 0) table_->DeleteRecords();
  }
  void ExpectTableRestored() {
    table_->BackUp();
    EXPECT_THAT(table_->RestoreAndCompare(), ::testing::IsEmpty()) << "after: " << last_;
    ++restores_;
  }
  std::vector<ReplicaContent> ReadReplicas(const std::string& topic) {
    std::vector<ReplicaContent> replicas;
    EXPECT_TRUE(Await([&] {
      replicas.clear();
      std::set<size_t> sizes;
      for (size_t node = 0; node < kNodes; ++node) {
        auto content = NodeClient(nodes_[node]->address()).ReadAll(NameOf(node), topic);
        if (!content.ok()) return false;
        sizes.insert(content->records.size());
        replicas.push_back(*std::move(content));
      }
      return sizes.size() == 1;
    })) << "the replicas do not become equally long";
    return replicas;
  }

  std::vector<std::unique_ptr<PowerDisk>> disks_;
  std::mt19937_64 random_;
  std::unique_ptr<History> history_;
  std::unique_ptr<ClusterLoad> load_;  // tells the history
  std::unique_ptr<BackedUpTable> table_;
  size_t restores_ = 0;
  std::string last_;
  std::map<std::string, int> struck_;
  size_t acknowledged_ = 0;
};

TEST_F(ClusterSoakTest, WhatWasAcknowledgedSurvivesOperatorsAndPowerCuts) {
  if (!MakeDisks()) GTEST_SKIP() << "needs root and loop devices";
  const auto seed = FromEnvironment("CAIRN_SOAK_SEED", 1);
  const std::chrono::seconds length(FromEnvironment("CAIRN_SOAK_SECONDS", 1));
  random_.seed(seed);
  ASSERT_NO_FATAL_FAILURE(StartThree());
  const auto end = std::chrono::steady_clock::now() + length;
  int chapters = 0;
  do {
    PlayChapter(chapters++);
  } while (!HasFailure() && std::chrono::steady_clock::now() < end);
  load_.reset();
  std::cout << "seed " << seed << ": " << chapters << " chapters, " << acknowledged_
            << " records acknowledged, " << restores_ << " restored tables compared\n";
  for (const auto& [what, times] : struck_) std::cout << "  " << what << ": " << times << "\n";
  if (HasFailure()) std::cout << "the last blow: " << last_ << "\n" << Explain();
}

TEST_F(ClusterSoakTest, ABackupOnFullDisksNoticesATombstoneThatCompactionHasDropped) {
  if (!MakeDisks()) GTEST_SKIP() << "needs root and loop devices";
  ASSERT_NO_FATAL_FAILURE(StartThree());
  CreateTable(0);
  table_->Put("gone", "secret");
  table_->BackUp();
  table_->Put("gone", std::nullopt);
  EXPECT_THAT(table_->RestoreAndCompare(),
              ::testing::ElementsAre("gone is secret instead of deleted"))
      << "the comparison finds an outdated backup";
  table_->AwaitRemoved("gone");
  ASSERT_TRUE(AwaitAtRest(kNodes)) << Explain();
  BackUpOnFullDisks();
  ASSERT_TRUE(AwaitAtRest(kNodes)) << Explain();
  EXPECT_THAT(table_->RestoreAndCompare(), ::testing::IsEmpty());
  table_->DeleteRecords();
  table_->Write();
  ExpectTableRestored();
}

}  // namespace
}  // namespace cairn::testing
