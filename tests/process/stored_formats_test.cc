// Data that earlier releases wrote is opened whole, and reads as it did then.
//
// Each data-*.tar.xz holds the data directories of one release: `one` of a node alone; `a`, `b` and
// `c` of a cluster; and beside them what `cairn consume TOPIC --format json` printed at the time.
// Later samples also have a consumer group, an archive and a backup.
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>
#include <regex>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "process/await.h"
#include "process/child_process.h"
#include "process/server_process.h"

namespace cairn::testing {
namespace {

// Sorted: a reader of several partitions gets them in any order among each other. Each line says
// its partition and offset.
std::vector<std::string> SortedLines(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream stream(text);
  for (std::string line; std::getline(stream, line);) lines.push_back(line);
  std::sort(lines.begin(), lines.end());
  return lines;
}

// The newest record of each key, unless that is a tombstone. Compaction keeps these at any age.
std::map<std::string, nlohmann::json> LastValues(const std::vector<std::string>& lines) {
  std::map<std::string, nlohmann::json> records;
  for (const std::string& line : lines) {
    const auto record = nlohmann::json::parse(line);
    nlohmann::json& last = records[record.at("key").dump()];
    if (last.is_null() || last.at("offset") < record.at("offset")) last = record;
  }
  std::erase_if(records, [](const auto& record) { return record.second.at("value").is_null(); });
  return records;
}

class StoredFormatsTest : public ::testing::Test {
 protected:
  // Runs `check` on each sample in turn, because the clusters have the same ports.
  template <typename Check>
  void ForEachSample(Check check) {
    for (const std::string release : {"format-2", "89a18b0", "0f2ad7f", "e129f99", "ef6cc6e",
                                      "31074d2", "efeb188", "cf3efe8"}) {
      SCOPED_TRACE(release);
      for (const auto& old : std::filesystem::directory_iterator(data_.path())) {
        std::filesystem::remove_all(old);
      }
      const std::string sample = FORMATS_DIRECTORY "/data-" + release + ".tar.xz";
      const FinishedProcess done = RunCommand({"tar", "-xJf", sample, "-C", data_.path()});
      ASSERT_EQ(done.exit_code, 0) << done.err;
      ASSERT_NO_FATAL_FAILURE(check());
    }
  }

  bool Has(const std::string& name) const { return std::filesystem::exists(data_ / name); }

  void ExpectGroup(const std::string& prefix, const std::string& address) {
    if (!Has(prefix + ".group.json")) return;
    const std::string then = ReadWholeFile(data_ / (prefix + ".group.json"));
    std::string now;
    EXPECT_TRUE(Await([&] {
      now =
          RunCommand(Cairn({"group", "describe", "readers", "--output", "json", "--addr", address}))
              .out;
      return now == then;
    })) << now;
  }

  // `prefix` names the files with what each topic held. A node that has just started does not know
  // yet how far the logs are committed, and shows less until it does.
  void ExpectAllTopics(const std::string& prefix, const std::string& address) {
    ASSERT_TRUE(Has(prefix + ".plain.jsonl"));
    for (const std::string topic :
         {"default", "plain", "zstd", "lz4", "kafka", "old", "table", "trimmed", "ledger", "recent",
          "jobs", "failed", "mails", "mailers-dead-letters", "undeleted"}) {
      std::string name = prefix;
      name.append(".").append(topic).append(".jsonl");
      if (!Has(name)) continue;  // the release did not have the feature
      const auto then = SortedLines(ReadWholeFile(data_ / name));
      ASSERT_FALSE(then.empty()) << topic;
      // A week after a sample was made, its last segment rolls and is compacted, too.
      const bool is_compacted = topic == "table";
      std::vector<std::string> now;
      ASSERT_TRUE(Await([&] {
        now = SortedLines(
            RunCommand(Cairn({"consume", topic, "--format", "json", "--addr", address})).out);
        return is_compacted ? LastValues(now) == LastValues(then) : now.size() >= then.size();
      })) << topic
          << " at " << address << " has " << now.size() << " of " << then.size() << " records";
      if (is_compacted) {
        EXPECT_TRUE(std::ranges::includes(then, now)) << topic;
        continue;
      }
      EXPECT_EQ(now.size(), then.size()) << topic;
      for (size_t i = 0; i < then.size(); ++i) ASSERT_EQ(now[i], then[i]) << topic;
    }
  }

  // An export as the releases before 0.9 wrote it: without topic IDs, and without units.
  static std::string InFormat1(std::string text) {
    if (!text.starts_with("format: 2\n")) return text;
    text.replace(0, text.find('\n'), "format: 1");
    text.erase(std::min(text.find("topic_ids:\n"), text.size()));
    return std::regex_replace(text, std::regex(R"re((\.ms|\.bytes): "(\d+)(ms|B)")re"), "$1: $2");
  }

  void ExpectSchemasAndQueue(const std::string& prefix, const std::string& address) {
    if (!Has(prefix + ".schemas.json")) return;
    const auto expect = [&](const std::string& file, const std::vector<std::string>& command) {
      FinishedProcess now;
      EXPECT_TRUE(Await([&] {
        now = RunCommand(command);
        if (!ReadWholeFile(data_ / file).starts_with("format: 2\n")) now.out = InFormat1(now.out);
        const std::string then = ReadWholeFile(data_ / file);
        // Exports of 0.5 lack the finished jobs of the sample's queue.
        const std::string as_in_0_5 = absl::StrReplaceAll(
            now.out,
            {{"\n        start: 1\n        finished:\n          - \"2+2\"", " {start: 1}"}});
        return now.out == then || as_in_0_5 == then;
      })) << file
          << ": " << now.out << now.err;
    };
    expect(prefix + ".schemas.json",
           {"python3", "-c",
            "import http.client, sys; c = http.client.HTTPConnection(sys.argv[1]); "
            "c.request('GET', '/schemas'); sys.stdout.buffer.write(c.getresponse().read())",
            address});
    // The node alone got more topics after its export.
    if (prefix != "one") expect(prefix + ".state.yaml", Cairn({"export", "--addr", address}));
    const FinishedProcess jobs = RunCommand(Cairn(
        {"consume", "jobs", "--queue", "workers", "--follow", "--count", "2", "--addr", address}));
    EXPECT_EQ(SortedLines(jobs.out), SortedLines("again-2\nnew-5\n")) << jobs.err;
  }

  // The last of more changes than a metadata snapshot covers. The sample's export lacks this topic.
  void ExpectAndDeleteChangedTopic(const std::string& address) {
    if (!Has("a/controller/metadata.snapshot")) return;
    FinishedProcess described;
    EXPECT_TRUE(Await([&] {
      described = RunCommand(
          Cairn({"topic", "describe", "changed", "--output", "json", "--addr", address}));
      return described.out.contains(R"("retention_bytes":1000004500)");
    })) << described.out
        << described.err;

    const FinishedProcess deleted =
        RunCommand(Cairn({"topic", "delete", "changed", "--yes", "--addr", address}));
    EXPECT_EQ(deleted.exit_code, 0) << deleted.err;
  }

  // A paused queue with a dead letter, a job that was delayed, and a new job.
  void ExpectDeclaredQueue(const std::string& prefix, const std::string& address) {
    if (!Has(prefix + ".queue.json")) return;
    const auto then = nlohmann::json::parse(ReadWholeFile(data_ / (prefix + ".queue.json")));
    nlohmann::json now;
    ASSERT_TRUE(Await([&] {
      const FinishedProcess described = RunCommand(
          Cairn({"queue", "describe", "mailers", "--output", "json", "--addr", address}));
      now = nlohmann::json::parse(described.out, nullptr, /*allow_exceptions=*/false);
      return described.exit_code == 0;
    }));
    // The delayed job has become due since.
    for (const char* field : {"lag", "dead_lettered", "paused", "settings"}) {
      EXPECT_EQ(now[field], then[field]) << field;
    }

    const FinishedProcess resumed =
        RunCommand(Cairn({"queue", "resume", "mailers", "--addr", address}));
    ASSERT_EQ(resumed.exit_code, 0) << resumed.err;
    const FinishedProcess jobs = RunCommand(Cairn(
        {"consume", "mails", "--queue", "mailers", "--follow", "--count", "2", "--addr", address}));
    EXPECT_EQ(SortedLines(jobs.out), SortedLines("late-1\nnew-4\n")) << jobs.err;
  }

  void ExpectIntact(const std::string& directory) {
    const FinishedProcess verified = RunCommand(Cairn({"log", "verify", data_ / directory}));
    EXPECT_EQ(verified.exit_code, 0) << verified.out << verified.err;
  }

  const ScratchDir data_;
};

TEST_F(StoredFormatsTest, ANodeAloneReadsWhatEachReleaseStored) {
  ForEachSample([this] {
    std::vector<std::string> flags = {"--node-name", "one"};
    if (Has("one.archive")) {
      flags.insert(flags.end(), {"--archive-url", "file://" + (data_ / "one.archive")});
    }
    ServerProcess server(data_ / "one");
    ASSERT_NO_FATAL_FAILURE(server.Start({}, flags));
    ExpectAllTopics("one", server.address());
    ExpectGroup("one", server.address());
    ExpectSchemasAndQueue("one", server.address());
    ExpectDeclaredQueue("one", server.address());
    server.Signal(SIGTERM);
    EXPECT_EQ(server.Wait(), 0) << server.events();
    ExpectIntact("one");
  });
}

TEST_F(StoredFormatsTest, AJournalOfEachFormatRestoresWhatItsStoreLacks) {
  ForEachSample([this] {
    if (!Has("one.recent.jsonl")) return;
    int cut = 0;
    for (const auto& topic : std::filesystem::directory_iterator(data_ / "one/topics")) {
      if (!topic.path().filename().string().starts_with("recent~")) continue;
      const auto store = topic.path() / "0/00000000000000000000.store";
      std::filesystem::resize_file(store, std::filesystem::file_size(store) - 500);
      ++cut;
    }
    ASSERT_EQ(cut, 1);
    ServerProcess server(data_ / "one");
    ASSERT_NO_FATAL_FAILURE(server.Start(
        {}, {"--node-name", "one", "--archive-url", "file://" + (data_ / "one.archive")}));
    ExpectAllTopics("one", server.address());
  });
}

TEST_F(StoredFormatsTest, AclRulesQuotasAndMirrorTopicsAreKept) {
  ForEachSample([this] {
    if (!Has("teams")) return;
    const std::string password = data_ / "teams.password";
    ServerProcess server(data_ / "teams");
    ASSERT_NO_FATAL_FAILURE(server.Start({}, {"--node-name", "teams", "--passwords", "--acl-rules",
                                              "--admin-password-file", password}));
    const auto expect = [&](const std::string& file, std::vector<std::string> command) {
      command.insert(command.end(), {"--password-file", password, "--addr", server.address()});
      FinishedProcess now;
      EXPECT_TRUE(Await([&] {
        now = RunCommand(Cairn(command));
        return SortedLines(now.out) == SortedLines(ReadWholeFile(data_ / file));
      })) << file
          << ": " << now.out << now.err;
    };
    expect("teams.acls.json", {"acl", "list", "--output", "json", "--login-user", "admin"});
    expect("teams.quotas.json", {"quota", "list", "--output", "json", "--user", "admin"});
    expect("teams.ledger.jsonl", {"consume", "ledger", "--format", "json", "--user", "shop"});
  });
}

// Release 0.1 did not note in the metadata that a topic has had local retention.
TEST_F(StoredFormatsTest, ATopicWhoseOldRecordsAreOnlyInTheArchiveCannotBeCompacted) {
  const std::string sample = FORMATS_DIRECTORY "/data-89a18b0.tar.xz";
  ASSERT_EQ(RunCommand({"tar", "-xJf", sample, "-C", data_.path()}).exit_code, 0);
  ServerProcess server(data_ / "one");
  ASSERT_NO_FATAL_FAILURE(server.Start(
      {}, {"--node-name", "one", "--archive-url", "file://" + (data_ / "one.archive")}));
  // The message is that of the leaders' check, which does not depend on the note.
  FinishedProcess done;
  ASSERT_TRUE(Await([&] {
    done = RunCommand(Cairn({"topic", "alter", "old", "--local-retention-bytes", "-1",
                             "--cleanup-policy", "compact", "--addr", server.address()}));
    return done.exit_code == 0 || !done.err.contains("try again");
  }));
  EXPECT_NE(done.err.find("old/0 before offset"), std::string::npos) << done.err;
  ExpectAllTopics("one", server.address());
}

TEST_F(StoredFormatsTest, ADeletedTopicIsRestoredFromTheArchiveOfEachRelease) {
  ForEachSample([this] {
    if (!Has("one.gone.jsonl")) return;
    const std::string archive = "file://" + (data_ / "one.archive");
    ServerProcess server(data_ / "one");
    ASSERT_NO_FATAL_FAILURE(server.Start({}, {"--node-name", "one", "--archive-url", archive}));

    const FinishedProcess restored = RunCommand(
        Cairn({"restore", "--from", archive, "--topic", "gone", "--addr", server.address()}));
    ASSERT_EQ(restored.exit_code, 0) << restored.err;

    const FinishedProcess read =
        RunCommand(Cairn({"consume", "gone", "--format", "json", "--addr", server.address()}));
    EXPECT_EQ(SortedLines(read.out), SortedLines(ReadWholeFile(data_ / "one.gone.jsonl")))
        << read.err;
  });
}

TEST_F(StoredFormatsTest, TheBackupOfEachReleaseIsRestored) {
  ForEachSample([this] {
    if (!Has("one.backup")) return;
    ServerProcess server(data_ / "fresh");
    ASSERT_NO_FATAL_FAILURE(server.Start({}, {"--node-name", "fresh"}));
    const FinishedProcess restored = RunCommand(
        Cairn({"restore", "--copy", "--from", data_ / "one.backup", "--addr", server.address()}));
    ASSERT_EQ(restored.exit_code, 0) << restored.err;
    // The backup has the topics plain, kafka, table and ledger.
    for (const std::string topic : {"default", "zstd", "lz4", "old", "trimmed", "recent", "jobs",
                                    "failed", "mails", "mailers-dead-letters", "undeleted"}) {
      std::filesystem::remove(data_ / ("one." + topic + ".jsonl"));
    }
    ExpectAllTopics("one", server.address());
  });
}

// At the addresses that they had, which the cluster knows them by.
TEST_F(StoredFormatsTest, AClusterOfThreeReadsWhatEachReleaseStored) {
  ForEachSample([this] {
    ServerProcess a(data_ / "a", "127.0.0.1:29410");
    ServerProcess b(data_ / "b", "127.0.0.1:29412");
    ServerProcess c(data_ / "c", "127.0.0.1:29414");
    ASSERT_NO_FATAL_FAILURE(a.Start({}, {"--node-name", "a", "--bind-addr", "127.0.0.1:29411"}));
    ASSERT_NO_FATAL_FAILURE(b.Start({}, {"--node-name", "b", "--bind-addr", "127.0.0.1:29413",
                                         "--start-join-addrs", "127.0.0.1:29411"}));
    ASSERT_NO_FATAL_FAILURE(c.Start({}, {"--node-name", "c", "--bind-addr", "127.0.0.1:29415",
                                         "--start-join-addrs", "127.0.0.1:29411"}));
    for (const ServerProcess* node : {&a, &b, &c}) ExpectAllTopics("three", node->address());
    ExpectGroup("three", a.address());
    ExpectAndDeleteChangedTopic(a.address());
    ExpectSchemasAndQueue("three", a.address());
    ExpectDeclaredQueue("three", a.address());
    for (ServerProcess* node : {&a, &b, &c}) node->Kill();
    for (const char* directory : {"a", "b", "c"}) ExpectIntact(directory);
  });
}

}  // namespace
}  // namespace cairn::testing
