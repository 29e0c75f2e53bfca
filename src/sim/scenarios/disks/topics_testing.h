// A simulated cluster with several topics, for tests of what their logs leave on the disks.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/topic_setting_table.h"
#include "env/files.h"
#include "log/records.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {

class TopicsTest : public SimClusterTest {
 protected:
  using SimClusterTest::SimClusterTest;

  static constexpr int64_t kRecordBytes = 20'000;

  // For three minutes at most. The condition is checked once a second.
  bool RunLonger(const std::function<bool()>& done) {
    for (int second = 0; second < 180; ++second) {
      if (done()) return true;
      world_.fabric.RunFor(kSecond);
    }
    return done();
  }

  cluster::Topic Find(const std::string& name) {
    return *cluster_.Metadata()->metadata.FindTopic(name);
  }
  void Create(const std::string& name, int32_t partitions,
              broker::TopicSettingsChange settings = {}) {
    cluster_.machine(0).node().CreateTopic(name, partitions, 3, std::move(settings),
                                           [](const auto&) {});
    ASSERT_TRUE(RunUntil([&] {
      return cluster_.Metadata()->metadata.FindTopic(name) != nullptr &&
             cluster_.Unsettled(true).empty();
    }));
  }
  void Alter(const std::string& name, broker::TopicSettingsChange settings) {
    settings.own = broker::SetBy(settings);
    cluster::AlterTopic command;
    command.name = name;
    command.settings = std::move(settings);
    cluster_.OrderAndWait(command);
  }
  void DeleteRecords(const std::string& name, Offset before) {
    const cluster::Topic found = Find(name);
    cluster::DeleteRecords command;
    for (size_t i = 0; i < found.partitions.size(); ++i) {
      command.places.push_back({found.number, PartitionId(static_cast<int32_t>(i)), before});
    }
    cluster_.OrderAndWait(command);
  }

  // Sends one record to the partition's leader. Returns whether it is known to be stored.
  bool TryProduce(GroupId group, const std::optional<std::string>& key = std::nullopt) {
    for (size_t at = 0; at < cluster_.size(); ++at) {
      const auto hosted = cluster_.machine(at).node().host().Find(group);
      if (hosted == nullptr || hosted->replica == nullptr || !hosted->serves()) continue;
      log::BatchBuilder builder;
      builder.Add(key, std::string(kRecordBytes, 'x'), world_.clock.WallMs());
      const auto is_stored = std::make_shared<std::optional<bool>>();  // it may come too late
      hosted->partition->Produce(builder.Take(), std::nullopt,
                                 [is_stored](const auto& result) { *is_stored = result.ok(); });
      RunUntil([&] { return is_stored->has_value(); });
      return is_stored->value_or(false);
    }
    return false;
  }
  // Stores this many records in each partition.
  void Fill(const std::string& name, int records,
            const std::optional<std::string>& key = std::nullopt) {
    const cluster::Topic found = Find(name);
    for (int record = 0; record < records; ++record) {
      for (size_t i = 0; i < found.partitions.size(); ++i) {
        ASSERT_TRUE(RunLonger([&] { return TryProduce(found.group(i), key); })) << name;
      }
    }
  }

  // The size of the topic's files on a machine, plus 1 for each directory.
  int64_t StoredBytes(size_t machine, const std::string& name) {
    const Disk disk = cluster_.machine(machine).CopyDisk();
    std::vector<std::string> directories;
    const auto topics = disk.fs->List("/data/topics");
    for (const env::DirectoryEntry& topic : topics.value()) {
      if (topic.name.starts_with(name + "~")) directories.push_back("/data/topics/" + topic.name);
    }

    int64_t bytes = 0;
    while (!directories.empty()) {
      const std::string directory = directories.back();
      directories.pop_back();
      ++bytes;
      const auto entries = disk.fs->List(directory);
      for (const env::DirectoryEntry& entry : entries.value()) {
        const std::string path = env::JoinPath(directory, entry.name);
        if (entry.is_directory) {
          directories.push_back(path);
        } else {
          bytes += static_cast<int64_t>(disk.fs->Stat(path).value().size_bytes);
        }
      }
    }
    return bytes;
  }
};

}  // namespace cairn::sim
