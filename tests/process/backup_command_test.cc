// `cairn backup` and `cairn restore` against real servers: the restored records equal the
// originals.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "archive/batch_objects.h"
#include "archive/object_check.h"
#include "archive/object_names.h"
#include "broker/producer_trail.h"
#include "cairn/admin.h"
#include "process/await.h"
#include "process/server_process.h"
#include "process/table_records.h"

namespace cairn::testing {
namespace {

using Json = nlohmann::json;
using ::testing::HasSubstr;

class BackupTest : public ::testing::Test {
 protected:
  BackupTest() { source_.Start(); }

  static std::vector<std::string> At(const ServerProcess& server,
                                     std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--addr", server.address()});
    return Cairn(std::move(arguments));
  }
  static std::string Run(const ServerProcess& server, std::vector<std::string> arguments,
                         const std::string& input = "") {
    const auto done = RunCommand(At(server, std::move(arguments)), input);
    EXPECT_EQ(done.exit_code, 0) << done.err << done.out;
    return done.out;
  }

  // Records of every kind.
  static void Fill(const ServerProcess& server, const std::string& topic, int partitions) {
    Run(server, {"topic", "create", topic, "--partitions", std::to_string(partitions),
                 "--segment-ms", "77777777"});
    for (int partition = 0; partition < partitions; ++partition) {
      const std::string to = std::to_string(partition);
      Run(server, {"produce", topic, "--partition", to, "--jsonl"},
          R"({"timestamp_ms":1700000000000,"key":"k","value":"one","headers":[{"name":"h","value":null},{"name":"","value":"x"}]})"
          "\n"
          R"({"timestamp_ms":1600000000001,"value_base64":"/wAB"})"
          "\n"
          R"({"timestamp_ms":1700000000002,"key":"gone","value":null})"
          "\n");
      Run(server, {"produce", topic, "--partition", to, "--codec", "zstd"},
          std::string(5'000, 'z') + "\n" + to + "\n");
    }
  }
  static std::string Records(const ServerProcess& server, const std::string& topic,
                             int partitions) {
    std::string all;
    for (int partition = 0; partition < partitions; ++partition) {
      all += Run(server,
                 {"consume", topic, "--partition", std::to_string(partition), "--format", "json"});
    }
    return all;
  }
  // The files of the backup that hold records.
  std::vector<std::string> Objects() const {
    std::vector<std::string> found;
    std::error_code error;
    for (auto at = std::filesystem::recursive_directory_iterator(place_, error);
         at != std::filesystem::recursive_directory_iterator(); at.increment(error)) {
      const std::string path = at->path().string();
      if (at->is_regular_file() && path.contains("/topics/")) {
        found.push_back(path);
      }
    }
    return found;
  }
  Json BackUp(std::vector<std::string> more = {}) {
    std::vector<std::string> arguments = {"backup", place_, "--output", "json"};
    arguments.insert(arguments.end(), more.begin(), more.end());
    return Json::parse(Run(source_, arguments));
  }
  static uint64_t Sum(const Json& result, const char* what) {
    uint64_t sum = 0;
    for (const Json& row : result["partitions"]) sum += row[what].get<uint64_t>();
    return sum;
  }
  std::string Restore(std::vector<std::string> more = {}) {
    std::vector<std::string> arguments = {"restore", "--from", place_, "--copy"};
    arguments.insert(arguments.end(), more.begin(), more.end());
    return Run(target_, arguments);
  }

  const ScratchDir scratch_;
  const std::string place_ = scratch_ / "backup";
  ServerProcess source_{scratch_ / "source"};
  ServerProcess target_{scratch_ / "target"};
};

TEST_F(BackupTest, ARestoredClusterShowsTheSameRecordsAndSettings) {
  Fill(source_, "orders", 3);
  Fill(source_, "logs", 1);
  Run(source_, {"produce", "default"}, "in the topic that every cluster has\n");
  EXPECT_THAT(Run(source_, {"backup", place_, "--verify"}), HasSubstr("backed up 21 new records"));

  target_.Start();
  EXPECT_THAT(Restore(), HasSubstr("restored 21 records, 0 of them already present"));
  for (const auto& [topic, partitions] : {std::pair{"orders", 3}, {"logs", 1}, {"default", 1}}) {
    EXPECT_EQ(Records(target_, topic, partitions), Records(source_, topic, partitions));
  }
  EXPECT_THAT(Run(target_, {"topic", "describe", "orders"}), HasSubstr("77,777,777 ms"));
  // Again: there is nothing to do.
  EXPECT_THAT(Restore(), HasSubstr("restored 21 records, 21 of them already present"));
  EXPECT_EQ(Records(target_, "orders", 3), Records(source_, "orders", 3));
}

TEST_F(BackupTest, TheNextRunCopiesOnlyWhatIsNew) {
  Fill(source_, "orders", 2);
  EXPECT_EQ(Sum(BackUp(), "records"), 10);
  const size_t objects = Objects().size();
  const Json idle = BackUp();
  EXPECT_EQ(Sum(idle, "records"), 0);
  EXPECT_EQ(Sum(idle, "objects"), 0);
  EXPECT_EQ(Objects().size(), objects);

  Run(source_, {"produce", "orders", "--partition", "1"}, "new\n");
  EXPECT_EQ(Sum(BackUp({"--verify-all"}), "records"), 1);
  EXPECT_EQ(Objects().size(), objects + 1);
  target_.Start();
  Restore();
  EXPECT_EQ(Records(target_, "orders", 2), Records(source_, "orders", 2));
}

TEST_F(BackupTest, ATopicThatWasDeletedAndMadeAnewIsAnotherOne) {
  Fill(source_, "orders", 1);
  BackUp();
  Run(source_, {"topic", "delete", "orders"});
  Run(source_, {"topic", "create", "orders"});
  Run(source_, {"produce", "orders"}, "of the second\n");
  EXPECT_EQ(Sum(BackUp(), "records"), 1);
  EXPECT_THAT(Run(source_, {"restore", "--from", place_, "--list"}), HasSubstr(", deleted "));
  target_.Start();
  Restore();
  EXPECT_EQ(Records(target_, "orders", 1), Records(source_, "orders", 1));

  // A deleted topic comes back, too.
  Run(source_, {"topic", "delete", "orders"});
  BackUp();
  Restore({"--topic", "orders", "--as", "orders-again"});
  EXPECT_EQ(Records(target_, "orders-again", 1), Records(target_, "orders", 1));
}

// Runs a command until `condition`, a command of the shell, holds, and kills it.
void KillWhen(const std::string& condition, const std::vector<std::string>& command) {
  std::vector<std::string> shell = {"sh", "-c",
                                    R"(condition=$1; shift; "$@" >&2 & 
                                       until eval "$condition" || ! kill -0 $!; do sleep 0.001; done
                                       kill -9 $!; wait; true)",
                                    "sh", condition};
  shell.insert(shell.end(), command.begin(), command.end());
  EXPECT_EQ(RunCommand(shell).exit_code, 0);
}

TEST_F(BackupTest, WhatWasKilledGoesOn) {
  constexpr int kPartitions = 24;
  Run(source_, {"topic", "create", "orders", "--partitions", std::to_string(kPartitions)});
  std::string lines;
  for (int i = 0; i < 20'000; ++i) lines += std::to_string(i) + "\n";
  for (int partition = 0; partition < kPartitions; ++partition) {
    Run(source_,
        {"produce", "orders", "--partition", std::to_string(partition), "--batch-bytes", "4096"},
        lines);
  }
  KillWhen("ls " + place_ + "/*/topics/*/3/*", At(source_, {"backup", place_}));
  BackUp({"--verify-all"});
  EXPECT_EQ(Objects().size(), kPartitions);

  target_.Start();
  KillWhen("find " + target_.data_dir() + "/topics/ -name '0*.store' -size +20k | grep -q .",
           At(target_, {"restore", "--from", place_, "--copy"}));
  Restore();
  EXPECT_EQ(Records(target_, "orders", kPartitions), Records(source_, "orders", kPartitions));
}

TEST_F(BackupTest, ALogThatBeginsLaterBeginsThereAgain) {
  const auto client = source_.NewClient();
  ASSERT_TRUE(Admin(client).CreateTopic({.name = "late", .first_offsets = {1'000, 0}}).ok());
  Run(source_, {"produce", "late", "--partition", "0"}, "a\nb\n");
  Run(source_, {"produce", "late", "--partition", "1"}, "c\n");
  BackUp();
  target_.Start();
  Restore();
  EXPECT_THAT(Records(target_, "late", 2), HasSubstr(R"("offset":1001)"));
  EXPECT_EQ(Records(target_, "late", 2), Records(source_, "late", 2));
  EXPECT_THAT(Run(target_, {"topic", "describe", "late"}), HasSubstr("offsets [1000, 1002)"));

  // It goes on there after a restart, too.
  target_.Kill();
  target_.Start();
  Run(target_, {"produce", "late", "--partition", "0"}, "d\n");
  EXPECT_THAT(Records(target_, "late", 1), HasSubstr(R"("offset":1002)"));
}

TEST_F(BackupTest, ATopicWithOtherRecordsIsRefusedAndTheOthersAreRestored) {
  Fill(source_, "orders", 1);
  Fill(source_, "logs", 1);
  BackUp();
  target_.Start();
  Run(target_, {"topic", "create", "orders"});
  Run(target_, {"produce", "orders"}, "somebody else's\n");
  const auto restored = RunCommand(At(target_, {"restore", "--from", place_, "--copy"}));
  EXPECT_EQ(restored.exit_code, 1);
  EXPECT_THAT(restored.out,
              HasSubstr("topic 'orders' exists and has different records at offset 0"));
  EXPECT_THAT(restored.out, HasSubstr("restored 5 records"));
  EXPECT_EQ(Run(target_, {"consume", "orders"}), "somebody else's\n");
  EXPECT_EQ(Records(target_, "logs", 1), Records(source_, "logs", 1));
}

TEST_F(BackupTest, RecordsThatTheTopicHasDeletedDoNotCountAsPresent) {
  Run(source_, {"topic", "create", "orders"});
  Run(source_, {"produce", "orders"}, "a\nb\nc\n");
  BackUp();
  const auto restore = At(source_, {"restore", "--from", place_, "--topic", "orders"});

  Run(source_, {"topic", "delete-records", "orders", "--before", "2"});
  const auto partial = RunCommand(restore);
  EXPECT_EQ(partial.exit_code, 0) << partial.out << partial.err;
  EXPECT_THAT(partial.out, HasSubstr("offsets 0 to 1 are not restored"));
  EXPECT_THAT(partial.out, HasSubstr("restored 1 record,"));

  Run(source_, {"topic", "delete-records", "orders", "--before", "3"});
  const auto nothing = RunCommand(restore);
  EXPECT_EQ(nothing.exit_code, 1) << nothing.out << nothing.err;
  EXPECT_THAT(nothing.out, HasSubstr("begins after the records that are to be restored"));
}

TEST_F(BackupTest, ADamagedObjectIsNamed) {
  Fill(source_, "orders", 1);
  BackUp();
  ASSERT_EQ(Objects().size(), 1);
  const std::string object = Objects().front();
  std::string content = ReadWholeFile(object);
  content[1'200] = static_cast<char>(content[1'200] ^ 1);
  std::filesystem::permissions(object, std::filesystem::perms::owner_all);
  WriteWholeFile(object, content);
  const std::string name = std::filesystem::relative(object, place_);
  const auto verified = RunCommand(At(source_, {"backup", place_, "--verify-all"}));
  EXPECT_EQ(verified.exit_code, 1);
  EXPECT_THAT(verified.out, HasSubstr(name));
  target_.Start();
  const auto restored = RunCommand(At(target_, {"restore", "--from", place_, "--copy"}));
  EXPECT_EQ(restored.exit_code, 1);
  EXPECT_THAT(restored.out, HasSubstr(name));
}

TEST_F(BackupTest, SaysWhatIsWrongWithACommand) {
  const auto fails = [&](std::vector<std::string> arguments, int code, const std::string& why) {
    const auto done = RunCommand(At(source_, std::move(arguments)));
    EXPECT_EQ(done.exit_code, code) << done.out;
    EXPECT_THAT(done.err, HasSubstr(why));
  };
  fails({"backup", "orders"}, 2, "'orders' is not a valid backup location");
  fails({"backup", "ftp://there"}, 2, "s3://BUCKET/PREFIX or file:///DIR");
  fails({"backup", place_, "nobody"}, 1, "nobody");
  EXPECT_FALSE(std::filesystem::exists(place_));
  fails({"backup", "/dev/null/backup"}, 1, "/dev/null");
  fails({"restore", "--from", place_, "--copy"}, 1, "backup or archive found");
  Run(source_, {"backup", place_});
  fails({"restore", "--from", place_, "--copy", "--at", "earliest"}, 2, "is not a valid time");
  fails({"restore", "--from", place_, "--copy", "--topic", "nobody"}, 1, "no topic 'nobody'");
  fails({"restore", "--from", place_, "--copy", "--as", "new"}, 2, "--topic");
}

TEST_F(BackupTest, ATopicComesBackAsItWasBesideThePresentOne) {
  Run(source_, {"topic", "create", "orders"});
  const auto produce = [&](int64_t time_ms, const std::string& value) {
    Run(source_, {"produce", "orders", "--jsonl"},
        R"({"timestamp_ms":)" + std::to_string(time_ms) + R"(,"value":")" + value + "\"}\n");
  };
  // The restore goes by the records' own times. A topic is unknown at a time before its creation.
  const int64_t begin_ms = std::chrono::duration_cast<std::chrono::milliseconds>(
                               std::chrono::system_clock::now().time_since_epoch())
                               .count() +
                           1'000;
  produce(begin_ms, "good");
  produce(begin_ms + 1, "also good");
  produce(begin_ms + 1'000, "a mistake");
  BackUp();
  const std::string then = std::to_string(begin_ms + 1) + "ms";
  EXPECT_THAT(
      Run(source_, {"restore", "--from", place_, "--topic", "orders", "--at", then, "--dry-run"}),
      HasSubstr("orders/0  offsets [0, 2)"));
  Run(source_, {"restore", "--from", place_, "--copy", "--topic", "orders", "--as", "orders-then",
                "--at", then});
  EXPECT_EQ(Run(source_, {"consume", "orders-then"}), "good\nalso good\n");
  EXPECT_EQ(Run(source_, {"consume", "orders"}), "good\nalso good\na mistake\n");
  const auto early = RunCommand(
      At(source_, {"restore", "--from", place_, "--topic", "orders", "--at", "1d", "--dry-run"}));
  EXPECT_THAT(early.err, HasSubstr("no topic 'orders' to restore as of that time"));
}

// All nodes and their disks are lost; their archive is there.
TEST_F(BackupTest, AClusterComesBackFromItsArchive) {
  ServerProcess lost(scratch_ / "lost");
  lost.Start({}, {"--archive-url", "file://" + place_, "--archive-delay-ms", "100"});
  Fill(lost, "orders", 2);
  const std::string records = Records(lost, "orders", 2);
  const auto is_archived = [&] {
    const Json list =
        Json::parse(Run(lost, {"restore", "--from", place_, "--list", "--output", "json"}));
    if (list["clusters"].empty()) return false;
    for (const Json& topic : list["clusters"][0]["topics"]) {
      if (topic["topic"] == "orders") return topic["end_offsets"] == Json({5, 5});
    }
    return false;
  };
  ASSERT_TRUE(Await(is_archived, std::chrono::minutes(2)));
  const auto refused = RunCommand(At(lost, {"backup", place_}));
  EXPECT_THAT(refused.err, HasSubstr("marks this location as the cluster's archive"));
  lost.Kill();
  std::filesystem::remove_all(lost.data_dir());

  target_.Start();
  Restore();
  EXPECT_EQ(Records(target_, "orders", 2), records);
}

TEST_F(BackupTest, ACompactedTopicComesBackWithItsLastValuesAtTheirOffsets) {
  source_.Kill();
  source_.Start({}, {"--retention-interval-ms", "50"});
  Run(source_, {"topic", "create", "table", "--cleanup-policy", "compact", "--segment-ms", "100"});
  for (const std::string mark : {"first-", "second-"}) {
    Run(source_, {"produce", "table", "--jsonl"}, TableRecords(mark));
    ASSERT_TRUE(Await([&] { return Run(source_, {"consume", "table"}) == mark + "9\n\n"; }));
    BackUp({"--verify"});
  }
  target_.Start();
  Restore();
  // The first backup may still have the first values.
  EXPECT_THAT(Records(target_, "table", 1), ::testing::EndsWith(Records(source_, "table", 1)));
  EXPECT_THAT(Run(target_, {"topic", "describe", "table"}), HasSubstr("compact"));
  EXPECT_THAT(Run(target_, {"topic", "describe", "table"}), HasSubstr("offsets [0, 42)"));
  Restore();
}

TEST_F(BackupTest, ARestoreAcceptsRecordsThatThePresentSettingsReject) {
  Run(source_, {"topic", "create", "table"});
  Run(source_, {"produce", "table"}, std::string(2'000, 'x') + "\n");
  Run(source_,
      {"topic", "alter", "table", "--cleanup-policy", "compact", "--max-record-bytes", "999"});
  BackUp();
  target_.Start();
  Restore();
  EXPECT_EQ(Records(target_, "table", 1), Records(source_, "table", 1));
  EXPECT_THAT(Run(target_, {"topic", "describe", "table"}), HasSubstr("compact"));
  EXPECT_THAT(Run(target_, {"topic", "describe", "table"}), HasSubstr(" 999 bytes"));
}

TEST_F(BackupTest, KafkaConfigsAndInheritedSettingsComeBack) {
  Run(source_, {"topic", "create", "table", "--cleanup-policy", "compact", "--config",
                "min.compaction.lag.ms=2592000000", "--config", "max.message.bytes=5000",
                "--config", "message.timestamp.after.max.ms=9000000000000"});
  // The default rejects this timestamp, and LogAppendTime would replace it.
  Run(source_, {"produce", "table", "--jsonl"},
      R"({"timestamp_ms":4000000000000,"key":"k","value":"v"})"
      "\n");
  Run(source_, {"topic", "alter", "table", "--config", "message.timestamp.type=LogAppendTime",
                "--delete-config", "message.timestamp.after.max.ms"});
  BackUp();
  target_.Start();
  Restore();
  EXPECT_EQ(Records(target_, "table", 1), Records(source_, "table", 1));
  const auto original = Admin(source_.NewClient()).DescribeTopic("table");
  const auto restored = Admin(target_.NewClient()).DescribeTopic("table");
  ASSERT_TRUE(original.ok() && restored.ok());
  EXPECT_EQ(original->settings.kafka_configs.size(), 3);
  EXPECT_EQ(restored->settings.kafka_configs, original->settings.kafka_configs);
  EXPECT_EQ(restored->settings.max_batch_bytes, 5'000);
  EXPECT_THAT(original->inherited_settings, ::testing::Contains("segment_ms"));
  EXPECT_EQ(restored->inherited_settings, original->inherited_settings);
  EXPECT_THAT(Run(target_, {"topic", "describe", "table"}),
              HasSubstr("message.timestamp.type=LogAppendTime"));
}

TEST_F(BackupTest, AnInheritedSettingKeepsItsValueOnANodeWithAnotherDefault) {
  Fill(source_, "orders", 1);
  BackUp();
  target_.Start({}, {"--default-retention-ms", "1000ms"});
  Restore();
  EXPECT_EQ(Admin(target_.NewClient()).DescribeTopic("orders")->settings.retention_ms, -1);
}

TEST_F(BackupTest, AConfigThatTheClusterCannotSatisfyIsReportedAndTheRestIsRestored) {
  ServerProcess tiered(scratch_ / "tiered");
  tiered.Start({}, {"--archive-url", "file://" + (scratch_ / "archive")});
  Run(tiered, {"topic", "create", "orders", "--config", "remote.storage.enable=true", "--config",
               "compression.type=zstd"});
  Run(tiered, {"backup", place_});
  EXPECT_THAT(Run(source_, {"restore", "--from", place_, "--copy"}),
              HasSubstr("orders  remote.storage.enable=true not applied: "));
  EXPECT_THAT(Run(source_, {"topic", "describe", "orders"}), HasSubstr("compression.type=zstd"));
}

TEST_F(BackupTest, TheTopicCommandRejectsInvalidConfigs) {
  const auto fails = [&](std::vector<std::string> arguments, const std::string& why) {
    arguments.insert(arguments.begin(), {"topic", "alter", "default"});
    const auto done = RunCommand(At(source_, std::move(arguments)));
    EXPECT_EQ(done.exit_code, 2) << done.out;
    EXPECT_THAT(done.err, HasSubstr(why));
  };
  fails({"--config", "delete.retention.ms"}, "is not KEY=VALUE");
  fails({"--config", "delete.retention.ms=soon"}, "is not a duration");
  fails({"--config", "colour=red"}, "unknown setting colour");
  fails({"--delete-config", "colour"}, "unknown setting colour");
  fails({"--config", "flush.ms=1", "--config", "flush.ms=2"}, "is given twice");
  fails({"--config", "retention.ms=1ms", "--retention-ms", "2ms"}, "also set by --retention-ms");
  EXPECT_THAT(Run(source_, {"topic", "alter", "default", "--config", "retention.ms=77777ms"}),
              HasSubstr("77,777 ms"));
  EXPECT_THAT(Run(source_, {"topic", "alter", "default", "--delete-config", "retention.ms"}),
              ::testing::Not(HasSubstr("77,777 ms")));
}

class CompactedBackupTest : public BackupTest {
 protected:
  CompactedBackupTest() {
    Restart();
    Run(source_,
        {"topic", "create", "table", "--cleanup-policy", "compact", "--segment-ms", "100"});
  }
  void Restart() {
    source_.Kill();
    source_.Start({}, {"--retention-interval-ms", "50"});
  }
  // Overwrites the table, and waits until compaction has left two records.
  void Overwrite(const std::string& mark) {
    Run(source_, {"produce", "table", "--jsonl"}, TableRecords(mark));
    ASSERT_TRUE(Await([&] { return Run(source_, {"consume", "table"}) == mark + "9\n\n"; }));
  }
};

TEST_F(CompactedBackupTest, CountsRecordsAndRefusesATimeWhoseRecordsAreGone) {
  Run(source_, {"produce", "table", "--key-separator", ":"}, "kept:good\n");
  const Json good = Json::parse(Run(source_, {"consume", "table", "--format", "json"}));
  Overwrite("bad-");
  BackUp();
  const auto refused =
      RunCommand(At(source_, {"restore", "--from", place_, "--copy", "--topic", "table", "--as",
                              "then", "--at", good["timestamp_ms"].dump() + "ms"}));
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_THAT(refused.out, HasSubstr("cannot be restored as it was at that time"));
  EXPECT_THAT(
      Run(source_, {"restore", "--from", place_, "--copy", "--topic", "table", "--as", "now"}),
      HasSubstr("restored 2 records, 0 of them"));
}

TEST_F(CompactedBackupTest, KeepsAtMostTwoFullCopies) {
  for (const char letter : {'a', 'b', 'c', 'd'}) {
    Overwrite(std::string(1'000, letter));  // large enough to exceed the dirty ratio
    Restart();
    BackUp({"--verify-all"});
  }
  size_t base_objects = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(place_)) {
    const bool of_base = entry.path().string().find("/bases/") != std::string::npos;
    base_objects += of_base && entry.is_regular_file() ? 1 : 0;
  }
  EXPECT_EQ(base_objects, 4);  // two lists, each with one part
  target_.Start();
  Restore();
  EXPECT_EQ(Records(target_, "table", 1), Records(source_, "table", 1));
}

TEST_F(CompactedBackupTest, AKeyStaysDeletedWhenTheTopicIsNoLongerCompacted) {
  Run(source_, {"topic", "alter", "table", "--config", "delete.retention.ms=100ms", "--config",
                "min.cleanable.dirty.ratio=0"});
  Run(source_, {"produce", "table", "--key-separator", ":"}, "gone:secret\n");
  BackUp();
  Run(source_, {"produce", "table", "--jsonl"},
      R"({"key":"gone","value":null})"
      "\n");
  const auto has_key = [](const ServerProcess& server) {
    return Records(server, "table", 1).find("gone") != std::string::npos;
  };
  ASSERT_TRUE(Await(
      [&] {
        Run(source_, {"produce", "table", "--key-separator", ":"}, "other:value\n");
        return !has_key(source_);
      },
      std::chrono::minutes(1)));
  Run(source_, {"topic", "alter", "table", "--cleanup-policy", "delete"});
  BackUp({"--verify-all"});
  target_.Start();
  Restore();
  EXPECT_FALSE(has_key(target_));
}

TEST_F(CompactedBackupTest, ARestoreRefusesAnInterruptedBackupThatMayLackKeys) {
  Overwrite("first-");
  BackUp();
  ASSERT_EQ(Objects().size(), 1);
  const std::string first = Objects().front();
  const auto tail = archive::CheckObject(ReadWholeFile(first), [](const auto&, auto) {});
  ASSERT_TRUE(tail.ok()) << tail.status();
  EXPECT_EQ(tail->summary.complete_at, Offset(21));

  // The next run is interrupted after an object whose records were superseded by later ones.
  Overwrite(std::string(1'000, 's'));
  archive::BatchObjects objects(tail->summary.chain, tail->summary.end, {},
                                broker::ContinueProducers);
  objects.NotePartitionEnd(Offset(42));
  ASSERT_TRUE(objects.AddGap(Offset(31), 0).ok());
  objects.Finish();
  const std::vector<archive::BuiltObject> ended = objects.TakeEnded();
  std::string content;
  for (const env::Slice& slice : ended.front().content) content += slice.view();
  WriteWholeFile(archive::ObjectName(first.substr(0, first.rfind('/') + 1), Offset(21)), content);

  target_.Start();
  const auto refused = RunCommand(At(target_, {"restore", "--from", place_, "--copy"}));
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_THAT(refused.out, HasSubstr("table/0 may lack keys"));
  EXPECT_THAT(Restore({"--topic", "table", "--as", "part", "--allow-incomplete"}),
              HasSubstr("part/0  may lack keys"));
  EXPECT_EQ(Run(target_, {"consume", "part"}), "first-9\n\n");
}

TEST_F(CompactedBackupTest, OnlyARestoredCopyOfACompactedTopicCanHaveLocalRetention) {
  const auto refused = [&](std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {"topic", "alter", "table", "--local-retention-ms", "1d"});
    EXPECT_THAT(RunCommand(At(source_, std::move(arguments))).err,
                HasSubstr("has been compacted cannot have local retention"));
  };
  refused({"--cleanup-policy", "delete"});
  Run(source_, {"topic", "alter", "table", "--cleanup-policy", "delete"});
  refused({});
  BackUp();
  Run(source_, {"restore", "--from", place_, "--copy", "--topic", "table", "--as", "copy"});
  Run(source_, {"topic", "alter", "copy", "--local-retention-ms", "1d"});
}

}  // namespace
}  // namespace cairn::testing
