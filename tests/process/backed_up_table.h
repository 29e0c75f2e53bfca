// BackedUpTable: a compacted topic of one partition, its backup, and a model of its keys. It uses
// the cairn command. Failures of that command fail the test.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "process/child_process.h"

namespace cairn::testing {

class BackedUpTable {
 public:
  // Creates the topic. `addresses` returns the present value of --addr.
  BackedUpTable(std::string topic, std::string destination, std::function<std::string()> addresses,
                uint64_t seed);

  // Sets and deletes random keys.
  void Write();
  void Put(const std::string& key, std::optional<std::string> value);
  // Writes until compaction has removed all records of `key`.
  void AwaitRemoved(const std::string& key);
  // A write that fails for lack of space may still be committed later. So once there is space,
  // DeleteRejected must come before the next write.
  void ExpectWriteRejected();
  void DeleteRejected();
  void ChangeSettings();
  // Deletes the records before a random offset.
  void DeleteRecords();

  // The command that backs the topic up. It may run on any thread.
  std::vector<std::string> BackupCommand() const;
  void BackUp();
  // Restores the backup under another name, and returns how that table differs from the model.
  std::vector<std::string> RestoreAndCompare();
  void DeleteTopic();

 private:
  struct Value {
    uint64_t offset = 0;
    std::optional<std::string> text;  // nullopt: a tombstone
  };

  std::string Run(std::vector<std::string> arguments, const std::string& input = "") const;
  // Repeats the command until it succeeds, or prints `done_before` because an earlier try has.
  void Administer(std::vector<std::string> arguments, const std::string& done_before = "") const;
  // Adds a record to the model, and returns its line for `cairn produce --jsonl`.
  std::string NoteRecord(const std::string& key, std::optional<std::string> value);
  // The last record of each key.
  std::map<std::string, Value> Read(const std::string& topic) const;

  const std::string topic_;
  const std::string destination_;
  const std::function<std::string()> addresses_;
  std::mt19937_64 random_;
  std::map<std::string, Value> model_;
  uint64_t end_ = 0;
  uint64_t deleted_before_ = 0;
  int restores_ = 0;
};

}  // namespace cairn::testing
