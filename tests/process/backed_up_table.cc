#include "process/backed_up_table.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <sstream>
#include <thread>
#include <utility>

#include "process/await.h"

namespace cairn::testing {
namespace {

constexpr uint64_t kModelKeys = 60;
constexpr int kRecordsPerWrite = 15;

}  // namespace

BackedUpTable::BackedUpTable(std::string topic, std::string destination,
                             std::function<std::string()> addresses, uint64_t seed)
    : topic_(std::move(topic)),
      destination_(std::move(destination)),
      addresses_(std::move(addresses)),
      random_(seed) {
  Administer({"topic", "create", topic_, "--cleanup-policy", "compact", "--segment-ms", "500",
              "--config", "delete.retention.ms=500ms", "--config", "min.cleanable.dirty.ratio=0"},
             "already exists");
}

std::string BackedUpTable::Run(std::vector<std::string> arguments, const std::string& input) const {
  arguments.insert(arguments.end(), {"--addr", addresses_()});
  const FinishedProcess done = RunCommand(Cairn(arguments), input);
  EXPECT_EQ(done.exit_code, 0) << arguments.front() << ": " << done.out << done.err;
  return done.out;
}

void BackedUpTable::Administer(std::vector<std::string> arguments,
                               const std::string& done_before) const {
  arguments.insert(arguments.end(), {"--addr", addresses_()});
  FinishedProcess last;
  EXPECT_TRUE(Await([&] {
    last = RunCommand(Cairn(arguments));
    return last.exit_code == 0 || (!done_before.empty() && last.err.contains(done_before));
  })) << last.err;
}

std::string BackedUpTable::NoteRecord(const std::string& key, std::optional<std::string> value) {
  nlohmann::json record = {{"key", key}, {"value", nullptr}};
  if (value) record["value"] = *value;
  model_[key] = {.offset = end_++, .text = std::move(value)};
  return record.dump() + "\n";
}

void BackedUpTable::Write() {
  std::string lines;
  for (int i = 0; i < kRecordsPerWrite; ++i) {
    const std::string key = "k" + std::to_string(random_() % kModelKeys);
    const bool deletes = random_() % 3 == 0;
    lines += NoteRecord(key, deletes ? std::nullopt : std::optional("v" + std::to_string(end_)));
  }
  Run({"produce", topic_, "--jsonl"}, lines);
}

void BackedUpTable::Put(const std::string& key, std::optional<std::string> value) {
  Run({"produce", topic_, "--jsonl"}, NoteRecord(key, std::move(value)));
}

void BackedUpTable::AwaitRemoved(const std::string& key) {
  EXPECT_TRUE(Await(
      [&] {
        Write();
        std::this_thread::sleep_for(std::chrono::milliseconds(500));  // the age of a segment
        return !Read(topic_).contains(key);
      },
      std::chrono::minutes(2)));
}

void BackedUpTable::ExpectWriteRejected() {
  // Larger than the padding of a segment.
  const std::string record = "rejected:" + std::string(500'000, 'x') + "\n";
  const FinishedProcess done = RunCommand(
      Cairn({"produce", topic_, "--key-separator", ":", "--timeout", "3", "--addr", addresses_()}),
      record);
  EXPECT_NE(done.exit_code, 0);
}

void BackedUpTable::DeleteRejected() {
  Put("rejected", std::nullopt);
  model_["rejected"] = Read(topic_)["rejected"];
  end_ = model_["rejected"].offset + 1;
}

void BackedUpTable::ChangeSettings() {
  const char* const policies[] = {"compact", "compact", "compact,delete", "delete"};
  const std::string policy = policies[random_() % std::size(policies)];
  const std::string lag_ms = random_() % 4 == 0 ? "5000" : "0";
  Administer({"topic", "alter", topic_, "--cleanup-policy", policy, "--config",
              "min.compaction.lag.ms=" + lag_ms + "ms"});
}

void BackedUpTable::DeleteRecords() {
  deleted_before_ = std::max(deleted_before_, random_() % (end_ + 1));
  Administer({"topic", "alter", topic_, "--cleanup-policy", "compact,delete"});
  Administer({"topic", "delete-records", topic_, "--partition", "0", "--before",
              std::to_string(deleted_before_)});
}

std::vector<std::string> BackedUpTable::BackupCommand() const {
  return Cairn({"backup", destination_, topic_, "--addr", addresses_()});
}

void BackedUpTable::BackUp() { Run({"backup", destination_, topic_, "--verify-all"}); }

std::map<std::string, BackedUpTable::Value> BackedUpTable::Read(const std::string& topic) const {
  std::map<std::string, Value> table;
  std::istringstream lines(Run({"consume", topic, "--format", "json"}));
  for (std::string line; std::getline(lines, line);) {
    const auto record = nlohmann::json::parse(line);
    Value& value = table[record.at("key").get<std::string>()];
    value = {.offset = record.at("offset").get<uint64_t>(), .text = std::nullopt};
    if (!record.at("value").is_null()) value.text = record.at("value").get<std::string>();
  }
  return table;
}

std::vector<std::string> BackedUpTable::RestoreAndCompare() {
  const std::string copy = topic_ + "-copy-" + std::to_string(++restores_);
  Run({"restore", "--from", destination_, "--copy", "--topic", topic_, "--as", copy});
  std::map<std::string, Value> restored = Read(copy);
  Administer({"topic", "delete", copy}, "no topic");
  std::vector<std::string> differences;
  for (const auto& [key, expected] : model_) {
    const Value found = restored[key];
    restored.erase(key);
    // A backup may keep the records that were deleted after it had copied them.
    const bool right = found.text ? found.text == expected.text && found.offset == expected.offset
                                  : !expected.text || expected.offset < deleted_before_;
    if (right) continue;
    differences.push_back(key + " is " + found.text.value_or("absent") + " instead of " +
                          expected.text.value_or("deleted"));
  }
  for (const auto& [key, value] : restored) differences.push_back(key + " was never written");
  return differences;
}

void BackedUpTable::DeleteTopic() { Administer({"topic", "delete", topic_}, "no topic"); }

}  // namespace cairn::testing
