// Kafka's clients while leaders change and die: each record is stored once, in order, and the
// consumer, which has no leave to begin anew, goes through all of it. CAIRN_SOAK_SECONDS makes the
// test long: tests/process/soak --kafka.

#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>

#include "absl/strings/str_join.h"
#include "process/cluster_process.h"
#include "process/kafka_load.h"

namespace cairn::testing {
namespace {

constexpr int kProducers = 2;
constexpr size_t kSome = 100;
constexpr int kTransfersBetweenKills = 5;
constexpr int kShortRounds = 3;

class KafkaKillTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NO_FATAL_FAILURE(cluster_.Start()); }

  std::string Bootstrap() const { return absl::StrJoin(cluster_.addresses(), ","); }

  // Another node leads, and says so.
  void Transfer() {
    const size_t leader = cluster_.AwaitLeader();
    const size_t next = cluster_.OtherThan(leader);
    const FinishedProcess transfer =
        RunCommand(Cairn({"cluster", "transfer", "default", "0", "--to", cluster_.NameOf(next),
                          "--addr", Bootstrap()}));
    if (transfer.exit_code != 0) return;  // it lagged, or an election was faster
    EXPECT_NE(cluster_.AwaitLeader({leader}), leader);
    ++changes_;
  }

  void KillLeader(KafkaLoad& load) {
    const size_t leader = cluster_.AwaitLeader();
    cluster_.Kill(leader);
    load.Await(kSome);  // the other two go on
    cluster_.Restart(leader);
    ++changes_;
  }

  ClusterProcess cluster_;
  History history_;
  int changes_ = 0;
};

TEST_F(KafkaKillTest, EachRecordIsStoredOnceAndNobodyLosesItsPlace) {
  const char* const asked = std::getenv("CAIRN_SOAK_SECONDS");
  const auto end = std::chrono::steady_clock::now() +
                   std::chrono::seconds(asked == nullptr ? 0 : std::stoi(asked));
  {
    KafkaLoad load("default", Bootstrap(), kProducers, history_);
    for (int round = 0;
         (round < kShortRounds || std::chrono::steady_clock::now() < end) && !HasFailure();
         ++round) {
      for (int i = 0; i < kTransfersBetweenKills; ++i) Transfer();
      load.Await(kSome);
      KillLeader(load);
      load.Await(kSome);
    }
    load.Finish();
  }
  std::cout << history_.acknowledged() << " records through " << changes_ << " changes of leader\n";
  cluster_.ExpectConsistent(history_);
}

}  // namespace
}  // namespace cairn::testing
