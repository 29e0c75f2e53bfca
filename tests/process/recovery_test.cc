// What operators see when nodes start, stop and are backed up under unusual conditions.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <future>

#include "cairn/transactions.h"
#include "process/returning_nodes.h"

namespace cairn::testing {
namespace {

using ::testing::HasSubstr;
namespace fs = std::filesystem;

class RecoveryTest : public ReturningNodes {
 protected:
  std::string Data(const std::string& name) const { return nodes_[0]->data_dir() + "/" + name; }
  std::string Must(std::vector<std::string> arguments, const std::string& input = "") {
    const FinishedProcess done = Run(std::move(arguments), input);
    EXPECT_EQ(done.exit_code, 0) << done.err;
    return done.out;
  }
  bool AwaitWhy(const std::string& words) {
    return Await([&] { return Run({"cluster", "why"}).out.find(words) != std::string::npos; });
  }
};

TEST_F(RecoveryTest, LinkedTopicsAndPartitionsAreReplayedVerifiedAndDeleted) {
  for (const std::string linked : {"topics/t~2", "topics/t~3/0"}) {
    ASSERT_NO_FATAL_FAILURE(StartNode(0));
    Must({"topic", "create", "t"});
    Must({"produce", "t"}, "first\n");
    Terminate(0);
    const ScratchDir volume;
    fs::rename(Data(linked), volume / "t");
    fs::create_directory_symlink(volume / "t", Data(linked));
    ASSERT_NO_FATAL_FAILURE(StartNode(0));
    const std::string topic = Data(linked.substr(0, linked.find('~') + 2));
    const std::string store = topic + "/0/00000000000000000000.store";
    const auto size = fs::file_size(store);
    Must({"produce", "t"}, "second\n");
    nodes_[0]->Kill();
    fs::resize_file(store, size);  // as a power cut does
    EXPECT_THAT(RunCommand(Cairn({"log", "verify", topic})).out, HasSubstr(" 2 records"));

    fs::rename(volume / "t", volume / "unmounted");
    ASSERT_NO_FATAL_FAILURE(StartNode(0));
    EXPECT_TRUE(AwaitWhy("is missing")) << Explain();
    Terminate(0);
    fs::rename(volume / "unmounted", volume / "t");
    ASSERT_NO_FATAL_FAILURE(StartNode(0));
    EXPECT_EQ(Must({"consume", "t"}), "first\nsecond\n");
    Must({"topic", "delete", "t"});
    EXPECT_TRUE(Await([&] { return !fs::exists(topic) && fs::is_empty(volume / "t"); }));
    Terminate(0);
  }
  EXPECT_THAT(nodes_[0]->log(), HasSubstr("replaying the journal"));
}

TEST_F(RecoveryTest, TheDirectoryRequiresTheJournalsFormatUntilACleanStop) {
  ASSERT_NO_FATAL_FAILURE(StartNode(0));
  const int version = static_cast<uint8_t>(ReadWholeFile(Data("journal/0")).at(8));
  EXPECT_THAT(ReadWholeFile(Data("cairn.json")), HasSubstr("journal-" + std::to_string(version)));
  Terminate(0);
  EXPECT_THAT(ReadWholeFile(Data("cairn.json")), ::testing::Not(HasSubstr("journal")));
}

TEST_F(RecoveryTest, AJournalThatCouldNotBeCreatedIsTriedAgain) {
  ASSERT_NO_FATAL_FAILURE(StartNode(0));
  Terminate(0);
  fs::create_directory_symlink(scratch_ / "nowhere", Data("journal"));
  ASSERT_NO_FATAL_FAILURE(StartNode(0));
  Produce("direct");
  EXPECT_EQ(nodes_[0]->Metric("cairn_journaled_writes_total"), 0);
  fs::remove(Data("journal"));
  EXPECT_TRUE(Await([&] {
    Produce("journaled");
    return nodes_[0]->Metric("cairn_journaled_writes_total") > 0;
  }));
}

// 16 logs are closed at a time, so this stop takes more than the 10 seconds that a hung one gets.
TEST_F(RecoveryTest, ASlowStopContinuesWhileItClosesLogs) {
  ASSERT_NO_FATAL_FAILURE(StartNode(0));
  Must({"topic", "create", "t", "--partitions", "320", "--timeout", "50"});
  ASSERT_TRUE(AwaitAtRest(1));
  // A log with new records needs more syncs to close.
  std::string lines;
  for (int key = 0; key < 5'000; ++key) lines += std::to_string(key) + ":value\n";
  Must({"produce", "t", "--key-separator", ":"}, lines);
  const std::string pid = std::to_string(nodes_[0]->pid());
  const auto strace = std::async(std::launch::async, [&] {
    RunCommand({"strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync", "-e",
                "inject=fdatasync:delay_enter=600000", "-p", pid});
  });
  const auto ended = [&] {
    return strace.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  };
  EXPECT_TRUE(Await([&] {
    return ended() ||
           ReadWholeFile("/proc/" + pid + "/status").find("TracerPid:\t0") == std::string::npos;
  }));
  if (ended()) GTEST_SKIP() << "needs strace, and the permission to attach it";
  Terminate(0);
  EXPECT_THAT(nodes_[0]->log(), HasSubstr("closing logs"));
  EXPECT_FALSE(fs::exists(Data("journal")));
}

TEST_F(RecoveryTest, WithoutAnyJournalPartitionsWaitUntilTheLossIsAccepted) {
  ASSERT_NO_FATAL_FAILURE(StartThree());
  Produce("kept");
  for (const auto& node : nodes_) node->Kill();
  for (size_t node = 0; node < kNodes; ++node)
    fs::remove_all(nodes_[node]->data_dir() + "/journal");
  for (const size_t node : {0U, 1U}) ASSERT_NO_FATAL_FAILURE(StartNode(node));
  ASSERT_TRUE(AwaitWhy("2 of its 3 replicas are damaged")) << Explain();
  EXPECT_EQ(nodes_[0]->Metric("cairn_replicas_damaged"), 1);
  const FinishedProcess early = Run({"cluster", "accept-loss"});
  EXPECT_EQ(early.exit_code, 1);
  EXPECT_THAT(early.out, HasSubstr("default/0: unchanged"));
  ASSERT_NO_FATAL_FAILURE(StartNode(2));
  ASSERT_TRUE(AwaitWhy("3 of its 3 replicas are damaged")) << Explain();
  EXPECT_EQ(Run({"cluster", "accept-loss", "unknown"}).exit_code, 1);
  ASSERT_TRUE(Await([&] { return Run({"cluster", "accept-loss", "--dry-run"}).exit_code == 0; }));
  EXPECT_EQ(RunJson({"cluster", "accept-loss"})["groups"][0]["end_offset"], 1);
  ASSERT_TRUE(AwaitAtRest(kNodes)) << Explain();
  EXPECT_EQ(Must({"consume", "default", "--linearizable"}), "kept\n");
}

TEST_F(RecoveryTest, ALostMarkerFailsItsTransactionAndHidesNoLaterOne) {
  ASSERT_NO_FATAL_FAILURE(StartNode(0, {"--journal-bytes", "0"}));
  auto producer = TransactionalProducer::Create(nodes_[0]->NewClient(), {.id = "a"}).value();
  for (const char* const value : {"before", "uncertain", "after"}) {
    ASSERT_EQ(producer->Produce("default", {.value = value}), absl::OkStatus());
    ASSERT_EQ(producer->Commit(), absl::OkStatus());
  }
  ASSERT_TRUE(Await([&] { return Run({"consume", "default"}).out.ends_with("after\n"); }));
  producer.reset();
  nodes_[0]->Kill();
  const std::string store = Data("topics/default~1/0/00000000000000000000.store");
  std::string bytes = ReadWholeFile(store);
  bytes[bytes.find("uncertain") + 30] ^= 1;  // in the header of the next entry
  WriteWholeFile(store, bytes);
  ASSERT_NO_FATAL_FAILURE(StartNode(0));
  const FinishedProcess all = Run({"consume", "default"});
  EXPECT_EQ(all.exit_code, 1);
  EXPECT_EQ(all.out, "before\n");
  EXPECT_THAT(all.err, HasSubstr("whether this transaction committed"));
  EXPECT_EQ(Must({"consume", "default", "--from", "4"}), "after\n");
}

TEST_F(RecoveryTest, ABackupDoesNotTakeATopicThatItMayNotSeeForDeleted) {
  const std::string password = scratch_ / "password";
  WriteWholeFile(password, "a long password");
  fs::permissions(password, fs::perms::owner_read);
  ASSERT_NO_FATAL_FAILURE(
      StartNode(0, {"--passwords", "--acl-rules", "--admin-password-file", password}));
  const auto as = [&](const std::string& user, std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--user", user, "--password-file", password});
    return Must(std::move(arguments), "record\n");
  };
  as("admin", {"topic", "create", "hidden"});
  as("admin", {"produce", "hidden"});
  as("admin", {"user", "set", "job", "--new-password-file", password});
  as("admin", {"acl", "allow", "job", "read", "--topics", "default"});
  for (const char* const user : {"admin", "job"}) as(user, {"backup", scratch_ / "backup"});
  as("admin", {"topic", "delete", "hidden"});
  as("admin", {"restore", "--copy", "--from", scratch_ / "backup"});
  EXPECT_EQ(as("admin", {"consume", "hidden"}), "record\n");
}

}  // namespace
}  // namespace cairn::testing
