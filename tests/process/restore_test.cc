// `cairn restore` without --copy: topics go on behind records that stay in the archive.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "process/await.h"
#include "process/cluster_process.h"
#include "process/server_process.h"
#include "process/table_records.h"

namespace cairn::testing {
namespace {

using Json = nlohmann::json;
using ::testing::HasSubstr;

class RestoreTest : public ::testing::Test {
 protected:
  std::vector<std::string> ArchiveFlags() const {
    return {"--archive-url", "file://" + place_, "--archive-delay-ms", "100"};
  }
  void Start(ServerProcess& server) const { server.Start({}, ArchiveFlags()); }
  // Kills a node and takes its disk away, once all is archived.
  static void Lose(ServerProcess& server) {
    Run(server, {"archive", "flush"});
    server.Kill();
    std::filesystem::remove_all(server.data_dir());
  }

  static FinishedProcess Try(const ServerProcess& server, std::vector<std::string> arguments,
                             const std::string& input = "") {
    arguments.insert(arguments.end(), {"--addr", server.address()});
    return RunCommand(Cairn(std::move(arguments)), input);
  }
  static std::string Run(const ServerProcess& server, std::vector<std::string> arguments,
                         const std::string& input = "") {
    const auto done = Try(server, std::move(arguments), input);
    EXPECT_EQ(done.exit_code, 0) << done.err << done.out;
    return done.out;
  }
  std::string Restore(const ServerProcess& server, std::vector<std::string> more = {}) const {
    std::vector<std::string> arguments = {"restore", "--from", place_};
    arguments.insert(arguments.end(), more.begin(), more.end());
    return Run(server, arguments);
  }
  static std::string Records(const ServerProcess& server, const std::string& topic) {
    return Run(server, {"consume", topic, "--format", "json"});
  }
  static std::string ClusterOf(const ServerProcess& server) {
    return Json::parse(Run(server, {"cluster", "status", "--output", "json"}))["cluster_id"];
  }

  // The request of an idempotent producer, which sends again when it has no answer.
  static Json ProduceCounted(const ServerProcess& server, const std::string& topic, int sequence) {
    const Json request = {{"topic", topic},
                          {"record", {{"value", "Y291bnRlZA=="}}},
                          {"producer", {{"id", "7"}, {"epoch", 0}, {"baseSequence", sequence}}}};
    const auto done = RunCommand({"curl", "-sS", "-H", "content-type: application/json", "-d",
                                  request.dump(), server.address() + "/log.v1.Log/Produce"});
    return Json::parse(done.out, nullptr, /*allow_exceptions=*/false);
  }

  const ScratchDir scratch_;
  const std::string place_ = scratch_ / "archive";
  ServerProcess first_{scratch_ / "first"};
  ServerProcess second_{scratch_ / "second"};
  ServerProcess third_{scratch_ / "third"};
};

TEST_F(RestoreTest, ALostClusterIsThereAgainWithoutACopy) {
  Start(first_);
  Run(first_, {"topic", "create", "orders", "--segment-ms", "77777777"});
  Run(first_, {"produce", "orders"}, "one\ntwo\n");
  Run(first_, {"produce", "default"}, "in the topic that every cluster has\n");
  for (int sequence = 0; sequence < 3; ++sequence) ProduceCounted(first_, "orders", sequence);
  const std::string records = Records(first_, "orders");
  const std::string lost = ClusterOf(first_);
  Lose(first_);

  Start(second_);
  EXPECT_THAT(Restore(second_), HasSubstr("restored 6 records, 0 of them already present"));
  EXPECT_EQ(Records(second_, "orders"), records);
  EXPECT_EQ(Run(second_, {"consume", "default"}), "in the topic that every cluster has\n");
  const std::string described = Run(second_, {"topic", "describe", "orders"});
  EXPECT_THAT(described, HasSubstr("offsets [0, 5)"));
  EXPECT_THAT(described, HasSubstr("77,777,777 ms"));
  // The new cluster may have records in the archive by now.
  EXPECT_THAT(Restore(second_, {"--cluster", lost}),
              HasSubstr("restored 6 records, 6 of them already present"));

  // The producer missed the answer for its last record.
  EXPECT_EQ(ProduceCounted(second_, "orders", 2)["offset"], "4");
  EXPECT_EQ(ProduceCounted(second_, "orders", 3)["offset"], "5");
  // No other producer gets its id.
  Run(second_, {"produce", "orders"}, "new\n");
  const std::string more = Records(second_, "orders");
  EXPECT_THAT(more, ::testing::StartsWith(records));
  second_.Kill();
  Start(second_);
  EXPECT_EQ(Records(second_, "orders"), more);

  // The restored cluster is lost and restored again.
  const std::string cluster = ClusterOf(second_);
  Lose(second_);
  Start(third_);
  Restore(third_, {"--cluster", cluster});
  EXPECT_EQ(Records(third_, "orders"), more);
  Restore(third_, {"--cluster", cluster, "--copy", "--topic", "orders", "--as", "copied"});
  EXPECT_EQ(Records(third_, "copied"), more);
}

TEST_F(RestoreTest, ATopicComesBackAsItWasBesideThePresentOne) {
  Start(first_);
  const auto produce = [&](const std::string& time_ms, const std::string& value) {
    Run(first_, {"produce", "orders", "--jsonl"},
        R"({"timestamp_ms":)" + time_ms + R"(,"value":")" + value + "\"}\n");
  };
  Run(first_, {"topic", "create", "orders"});
  const int64_t now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(
                             std::chrono::system_clock::now().time_since_epoch())
                             .count() +
                         1'000;
  produce(std::to_string(now_ms), "good");
  produce(std::to_string(now_ms + 1), "also good");
  produce(std::to_string(now_ms + 1'000), "a mistake");
  Run(first_, {"archive", "flush"});
  const std::vector<std::string> then = {"--topic", "orders", "--at",
                                         std::to_string(now_ms + 1) + "ms"};
  EXPECT_THAT(Restore(first_, then), HasSubstr("restored 2 records, 2 of them already present"));
  Restore(first_, {then[0], then[1], then[2], then[3], "--as", "orders-then"});
  EXPECT_EQ(Run(first_, {"consume", "orders-then"}), "good\nalso good\n");
  // The third record is not "already present".
  const auto later = RunCommand(Cairn({"restore", "--from", place_, "--topic", "orders", "--as",
                                       "orders-then", "--addr", first_.address()}));
  EXPECT_EQ(later.exit_code, 1) << later.out << later.err;
  EXPECT_THAT(later.out, HasSubstr("was restored up to an earlier time"));
  Run(first_, {"produce", "orders-then"}, "better\n");
  EXPECT_EQ(Run(first_, {"consume", "orders-then"}), "good\nalso good\nbetter\n");
  EXPECT_EQ(Run(first_, {"consume", "orders"}), "good\nalso good\na mistake\n");
  Run(first_, {"archive", "flush"});
  const auto verified =
      RunCommand(Cairn({"archive", "verify", "--deep", "--archive-url", "file://" + place_}));
  EXPECT_EQ(verified.exit_code, 0) << verified.out;
  EXPECT_THAT(verified.out, HasSubstr("orders-then"));
}

TEST_F(RestoreTest, AnArchiveThatRetentionHasShortenedIsWhole) {
  Start(first_);
  Run(first_, {"topic", "create", "orders"});
  for (const char* line : {"old\n", "new\n"}) {
    Run(first_, {"produce", "orders"}, line);
    Run(first_, {"archive", "flush"});
  }
  // Only in the archive: the disk's newest file stays.
  Run(first_, {"topic", "alter", "orders", "--retention-bytes", "0B"});
  const auto oldest = [&] {
    return RunCommand({"sh", "-c", "ls " + place_ + "/*/topics/orders*/0 | head -n 1"}).out;
  };
  ASSERT_TRUE(Await([&] { return oldest() == "00000000000000000001\n"; }, std::chrono::minutes(2)));
  const auto verified =
      RunCommand(Cairn({"archive", "verify", "--archive-url", "file://" + place_}));
  EXPECT_EQ(verified.exit_code, 0) << verified.out;
  Start(second_);
  for (const char* name : {"linked", "copied"}) {
    std::vector<std::string> how = {"--topic",    "orders",    "--as",           name,
                                    "--keep-all", "--cluster", ClusterOf(first_)};
    if (name == std::string("copied")) how.emplace_back("--copy");
    EXPECT_THAT(Restore(second_, how), HasSubstr("restored 1 record, 0 of them already present"));
    EXPECT_THAT(Records(second_, name), HasSubstr(R"("offset":1,)"));
  }
}

TEST_F(RestoreTest, SaysWhenTheServersCannotReadThere) {
  Start(first_);
  Run(first_, {"produce", "default"}, "x\n");
  Run(first_, {"topic", "create", "orders"});
  Run(first_, {"produce", "orders"}, "x\n");
  Lose(first_);
  const std::vector<std::string> restore = {"restore", "--from", place_};
  second_.Start();
  third_.Start({}, {"--archive-url", "file://" + (scratch_ / "elsewhere")});
  for (const ServerProcess* server : {&second_, &third_}) {
    const auto refused = Try(*server, restore);
    EXPECT_EQ(refused.exit_code, 1);
    EXPECT_THAT(refused.err, HasSubstr("does not archive to this location"));
    EXPECT_EQ(Try(*server, {"topic", "describe", "orders"}).exit_code, 1);
  }
}

TEST_F(RestoreTest, AnHeirLetsGoOfOldRecords) {
  Start(first_);
  Run(first_, {"topic", "create", "orders"});
  Run(first_, {"produce", "orders"}, "old\n");
  Run(first_, {"archive", "flush"});
  const std::string lost = ClusterOf(first_);
  first_.Kill();
  Start(second_);
  Restore(second_);
  EXPECT_THAT(Run(second_, {"archive", "inherit", lost, "--archive-url", "file://" + place_}),
              HasSubstr("has inherited the archive of " + lost));
  Run(second_, {"produce", "orders"}, "new\n");
  EXPECT_EQ(Run(second_, {"consume", "orders"}), "old\nnew\n");
  Run(second_, {"archive", "flush"});
  Run(second_, {"topic", "alter", "orders", "--retention-bytes", "0B"});
  const auto old_objects = [&] {
    return RunCommand({"sh", "-c", "find " + place_ + "/" + lost + "/topics/orders* -type f"}).out;
  };
  EXPECT_TRUE(Await([&] { return old_objects().empty(); }, std::chrono::minutes(2)));
  second_.Kill();  // the node may still cache the records
  Start(second_);
  EXPECT_EQ(Run(second_, {"consume", "orders"}), "new\n");
  // The first cluster was not lost after all.
  Start(first_);
  EXPECT_TRUE(Await([&] {
    return Run(first_, {"archive", "status"}).find("has inherited this cluster") !=
           std::string::npos;
  }));
}

// Each replica knows the batches from before the loss, so any replica can lead.
TEST_F(RestoreTest, ThreeNewNodesGoOn) {
  Start(first_);
  Run(first_, {"topic", "create", "orders"});
  for (int sequence = 0; sequence < 2; ++sequence) ProduceCounted(first_, "orders", sequence);
  const std::string records = Records(first_, "orders");
  Lose(first_);
  // A new cluster takes over from a server that had no users.
  ClusterProcess cluster({.flags = std::vector(3, ArchiveFlags()), .without = {"aged", "secured"}});
  cluster.Start();
  Restore(cluster.node(0));
  for (size_t node = 0; node < 3; ++node) EXPECT_EQ(Records(cluster.node(node), "orders"), records);
  const auto leader = static_cast<size_t>(
      Json::parse(Run(cluster.node(0), {"topic", "describe", "orders", "--output",
                                        "json"}))["partitions"][0]["leader"]
          .get<int>() -
      1);
  cluster.Kill(leader);
  const ServerProcess& other = cluster.node((leader + 1) % 3);
  Json answer;
  EXPECT_TRUE(Await([&] {
    answer = ProduceCounted(other, "orders", 1);
    return answer.contains("offset");
  }));
  EXPECT_EQ(answer["offset"], "1");
  EXPECT_EQ(Records(other, "orders"), records);
}

TEST_F(RestoreTest, ACompactedTopicIsCopiedAndCompactedAgain) {
  std::vector<std::string> flags = ArchiveFlags();
  flags.insert(flags.end(), {"--retention-interval-ms", "50"});
  first_.Start({}, flags);
  Run(first_, {"topic", "create", "table", "--cleanup-policy", "compact", "--segment-ms", "100"});
  Run(first_, {"produce", "table", "--jsonl"}, TableRecords("v"));
  ASSERT_TRUE(Await([&] { return Run(first_, {"consume", "table"}) == "v9\n\n"; }));
  const std::string records = Records(first_, "table");
  Lose(first_);

  second_.Start({}, flags);
  Restore(second_);
  EXPECT_TRUE(Await([&] { return Records(second_, "table") == records; }));
  EXPECT_THAT(Run(second_, {"topic", "describe", "table"}), HasSubstr("offsets [0, 21)"));
}

TEST_F(RestoreTest, LinkedAndCopiedTopicsKeepTheirKafkaConfigs) {
  Start(first_);
  Run(first_, {"topic", "create", "linked", "--config", "message.timestamp.type=LogAppendTime"});
  Run(first_, {"topic", "create", "copied", "--cleanup-policy", "compact", "--config",
               "min.compaction.lag.ms=2592000000"});
  std::vector<Json> settings;
  const auto settings_of = [](const ServerProcess& server, const std::string& topic) {
    return Json::parse(Run(server, {"topic", "describe", topic, "--output", "json"}))["settings"];
  };
  for (const std::string topic : {"linked", "copied"}) {
    Run(first_, {"produce", topic, "--key-separator", ":"}, "k:v\n");
    settings.push_back(settings_of(first_, topic));
    ASSERT_EQ(settings.back()["kafka_configs"].size(), 1);
  }
  Lose(first_);
  Start(second_);
  Restore(second_);
  EXPECT_EQ(settings_of(second_, "linked"), settings[0]);
  EXPECT_EQ(settings_of(second_, "copied"), settings[1]);
}

TEST_F(RestoreTest, ASoleReplicaOfACompactedTopicIsRepairedFromTheArchive) {
  Start(first_);
  Run(first_, {"topic", "create", "table", "--cleanup-policy", "compact"});
  for (const std::string line : {"a:1\n", "b:needle\n", "c:3\n"}) {
    Run(first_, {"produce", "table", "--key-separator", ":"}, line);
  }
  Run(first_, {"archive", "flush"});
  first_.Signal(SIGTERM);
  ASSERT_EQ(first_.Wait(), 0);
  const auto damaged = RunCommand(
      {"sh", "-c", "sed -i s/needle/neddle/ " + first_.data_dir() + "/topics/table~*/0/*.store"});
  ASSERT_EQ(damaged.exit_code, 0) << damaged.err;
  Start(first_);
  EXPECT_TRUE(Await(
      [&] {
        return Try(first_, {"consume", "table"}).out == "1\nneedle\n3\n";
      },
      std::chrono::minutes(1)))
      << first_.events();
}

}  // namespace
}  // namespace cairn::testing
