// LastValues: the clients of a compacted topic, and their knowledge of its keys.
//
// Writers set and delete 50 keys, each key by one writer, which waits for the answer before it
// writes that key again. Readers read a partition from its beginning behind a barrier, and must end
// with the last value of every key: no older value, and no deleted key. Every replica, at any time,
// and the archive in the end must show the same.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "broker/partition.h"
#include "sim/client.h"

namespace cairn::sim {

inline constexpr std::string_view kTableTopic = "table";
inline constexpr int32_t kTablePartitions = 2;
// How long deletions stay. Readers that take longer may miss them.
inline constexpr int64_t kTableDeleteMs = 3'000;
// A replica knows the age of a deletion to a second.
inline constexpr int64_t kLongestTableReadMs = kTableDeleteMs / 2;

broker::TopicSettingsChange TableSettings();

class LastValues {
 public:
  explicit LastValues(World& world) : world_(world) {}

  struct Value {
    Offset offset;
    std::optional<std::string> text;  // nullopt: the key was deleted
  };
  // By key, of one partition.
  using Table = std::map<std::string, Value>;

  // A write begins: until its answer comes, the value of the key is unknown.
  void Writes(int32_t partition, const std::string& key) { open_.insert({partition, key}); }
  // The write was acknowledged.
  void Written(int32_t partition, const std::string& key, Value value);
  // Passes on each acknowledged write.
  using Observer =
      std::function<void(int32_t partition, const std::string& key, const Value& value)>;
  void Observe(Observer observer) { observer_ = std::move(observer); }
  // An administrator deletes the records before this offset, so their keys may have any state.
  void AskedToDelete(int32_t partition, Offset before) { deleted_before_[partition] = before; }
  // Without the keys that are being written.
  Table Of(int32_t partition) const;

  // Compares the table that a reader of the partition has seen with `known`, the table at the
  // reader's start.
  void Compare(const std::string& who, int32_t partition, const Table& known, const Table& seen);
  // Adds a batch to the table that a reader has seen.
  void Apply(const log::Entry& batch, Offset from, Table& seen);

  // Compares the committed records of every open replica with the keys that were last written
  // before their end. Returns why a replica could not be read; "": all were read.
  std::string CompareReplicas(SimCluster& cluster);

  // Counts the clients' reads of a whole table.
  void CountReader() { ++compared_; }
  uint64_t compared() const { return compared_; }

 private:
  absl::StatusOr<Table> ReadTable(const log::Log& log, Offset end);

  World& world_;
  Observer observer_;
  std::map<std::pair<int32_t, std::string>, Offset> deleted_at_;  // the last time
  std::map<int32_t, Table> tables_;
  std::map<int32_t, Offset> deleted_before_;
  std::set<std::pair<int32_t, std::string>> open_;
  uint64_t compared_ = 0;
};

std::shared_ptr<Client> NewTableWriter(SimCluster& cluster, Workload& workload, std::string name,
                                       int number, std::shared_ptr<LastValues> values);
std::shared_ptr<Client> NewTableReader(SimCluster& cluster, Workload& workload, std::string name,
                                       std::shared_ptr<LastValues> values);

}  // namespace cairn::sim
