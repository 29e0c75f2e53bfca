// Members of two consumer groups that read a topic together: they join, share, commit, fall silent
// and leave. In one group the members decide who reads what, in the other the coordinator.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "groups/places.h"
#include "sim/client.h"

namespace cairn::sim {

// What all members of the group were told. The checks:
// * in a generation each partition has one owner;
// * an offset that was read is not older than any whose commit was acknowledged before.
class GroupFacts {
 public:
  explicit GroupFacts(World& world) : world_(world) {}

  void Owns(int32_t generation, int32_t partition, const std::string& member);
  // Offsets rise with each commit, whoever makes it.
  int64_t NextOffset() { return ++last_offset_; }
  void Committed(int32_t partition, int64_t offset);
  int64_t Floor(int32_t partition) const;
  void Read(int32_t partition, int64_t offset, int64_t floor);

  // The group's offsets were read behind the end of all faults.
  void SetProbed() { probed_ = true; }
  bool probed() const { return probed_; }

  uint64_t commits() const { return commits_; }
  // In which somebody was given something.
  uint64_t generations() const;

 private:
  World& world_;
  std::map<std::pair<int32_t, int32_t>, std::string> owners_;  // by generation and partition
  std::map<int32_t, int64_t> committed_;                       // by partition
  int64_t last_offset_ = 0;
  uint64_t commits_ = 0;
  bool probed_ = false;
};

// What the members of a group were told whose coordinator assigns. The checks: a partition has one
// reader at a time, and those of the offsets.
class ReaderFacts {
 public:
  explicit ReaderFacts(World& world) : world_(world), offsets_(world) {}

  // The member has an answer to what it sent at this time.
  void Hears(const std::string& member, int64_t sent_ms);
  void Reads(const groups::Place& place, const std::string& member);
  void Releases(const groups::Place& place, const std::string& member);
  GroupFacts& offsets() { return offsets_; }

  // A new member was given all partitions behind the end of all faults.
  void SetProbed() { probed_ = true; }
  bool probed() const { return probed_; }

 private:
  World& world_;
  GroupFacts offsets_;
  std::map<groups::Place, std::string> readers_;
  std::map<std::string, int64_t> heard_ms_;  // by member
  bool probed_ = false;
};

// `facts` is shared by the members.
std::shared_ptr<Client> NewConsumerMember(SimCluster& cluster, Workload& workload, std::string name,
                                          std::shared_ptr<ReaderFacts> facts);
// Joins a group of its own until it has all partitions, and says so to `facts`.
std::shared_ptr<Client> NewConsumerProbe(SimCluster& cluster, Workload& workload,
                                         std::shared_ptr<ReaderFacts> facts);
std::shared_ptr<Client> NewGroupMember(SimCluster& cluster, Workload& workload, std::string name,
                                       std::shared_ptr<GroupFacts> facts);

// Reads the offsets of the group until that works, and says so to `facts`.
std::shared_ptr<Client> NewGroupProbe(SimCluster& cluster, Workload& workload,
                                      std::shared_ptr<GroupFacts> facts);

}  // namespace cairn::sim
