// History: what clients were told and what replicas show, and whether the two agree.
//
// One committed log per group: the first replica that shows an entry as committed sets it, every
// other one, and the same one later, must show the same: kind, term, index, offsets, body. So one
// check covers log matching, lost and changed entries, dense offsets and doubled batches. Groups
// are never reused, so nothing here is ever forgotten.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/types.h"
#include "broker/partition.h"
#include "broker/replica_host.h"
#include "log/batch.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace cairn::sim {

// The key of a batch's first record tells it from all others.
std::string KeyOf(std::string_view records);

class History {
 public:
  explicit History(World& world) : world_(world) {}

  // ---- what clients were told ----

  // `batch` was acknowledged at `base`. `floor`: Floor() when it was first sent.
  void Acknowledged(GroupId group, const log::Batch& batch, Offset base, bool duplicate,
                    Offset floor);
  // The same without an offset: the batch was called a duplicate.
  void CalledDuplicate(GroupId group, const log::Batch& batch, Offset floor);
  // `batch` was refused for good: it is nowhere.
  void Refused(GroupId group, const log::Batch& batch, const absl::Status& why);
  // Everything below was acknowledged to somebody, or read behind a barrier, by now.
  Offset Floor(GroupId group) const;
  // A barrier that began when Floor() was `floor` has proven `high_watermark`.
  void Proven(GroupId group, Offset floor, Offset high_watermark);
  // What a client has read, from anywhere.
  void Read(GroupId group, const broker::FetchResult& result);
  // The same of one batch, by a client that sees [base, end) and the records.
  void ReadBatch(GroupId group, Offset base, Offset end, std::string_view records);
  // The topic is being deleted: nothing is owed any more.
  void Deleted(GroupId group);
  // The replicas with the newest entries are lost, so the log is learned again. Floor() stays: no
  // offset may be acknowledged twice.
  void Lost(GroupId group);

  // A client asks to delete the records before `offset`; and was told that nobody sees them.
  void AskedToDelete(GroupId group, Offset offset);
  void DeletedBefore(GroupId group, Offset offset);
  // What is wrong with a replica that lets clients read from `log_start` on: it shows what was
  // deleted. Empty: nothing.
  std::string ShowsDeleted(GroupId group, Offset log_start) const;
  // Up to here records may be missing though no retention removed them.
  Offset MayBeginAt(GroupId group) const;
  // The highest start that any replica's log has had, including replicas that were removed since.
  Offset FurthestStart(GroupId group) const;

  // The topic of this name will begin with what these groups have before the offsets.
  struct Past {
    GroupId group;
    Offset end;
  };
  void Restored(std::string topic, std::vector<Past> partitions) {
    restored_.emplace(std::move(topic), std::move(partitions));
  }
  // Whose group it is. Before anything is read there.
  void Know(GroupId group, const std::string& topic, int32_t partition);

  // The group that has the offset: of what was restored, another one.
  GroupId Holder(GroupId group, Offset offset) const;

  // ---- what replicas show ----

  // Reads what `machine` shows as committed and was not looked at since it booted.
  void Look(Machine& machine, size_t number);

  // The archive has this entry. Beside it nothing may have been committed.
  void Archived(GroupId group, const log::Entry& entry) {
    group = Holder(group, entry.header.base_offset);
    Take(group, groups_[group], entry, "the archive");
  }

  // What all replicas show is read again from the beginning.
  void LookAgain() { views_.clear(); }

  // What was acknowledged and no replica has shown; empty when there is nothing.
  std::string Missing() const;
  // Whether the replica shows everything that any replica has shown.
  bool IsComplete(GroupId group, Offset high_watermark) const;

  // The end of what replicas have shown.
  Offset Shown(GroupId group) const;

  // Passes on each committed batch when it is first seen.
  using Observer = std::function<void(GroupId group, const log::EntryHeader& batch)>;
  void Observe(Observer observer) { observer_ = std::move(observer); }

  uint64_t entries() const { return entries_; }
  uint64_t acknowledged() const { return acknowledged_; }

 private:
  struct Fact {
    uint64_t hash;  // of the header but for durable_bytes, and of the body
    Term term;
    Offset base;
    Offset end;
    std::string key;
  };
  // What a client was told.
  struct Ack {
    Offset base;
    Offset end;
    std::string key;
    const char* how = "acknowledged";
  };
  struct Group {
    absl::flat_hash_map<uint64_t, Fact> by_index;
    std::map<uint64_t, uint64_t> index_by_offset;  // of batches: base offset to index
    std::map<std::string, Offset> keys;
    std::set<std::string> refused;
    std::map<std::string, Offset> duplicates;  // by key: the floor
    std::vector<Ack> acks;                     // not verified yet
    Offset shown_end;                          // of what replicas have shown
    Offset floor;
    std::map<Term, size_t> leaders;
    Offset start;  // the furthest start of any replica's log
    std::optional<Past> past;
    bool deleted = false;
    // Of a compacted topic: replicas may lack records, and batches have no key of their own.
    bool compacted = false;
    std::map<uint64_t, uint64_t> records;  // of a compacted topic: offset to hash
    Offset asked_to_delete;
    Offset deleted_before;
  };
  // How far a replica was looked at, in one life of it.
  struct View {
    uint64_t boot = 0;
    std::weak_ptr<consensus::RaftReplica> replica;
    Index next{1};
    Offset high_watermark;
    bool damaged = false;
  };

  // Metadata of two nodes that are of the same point of the log are the same.
  void LookAtMetadata(Machine& machine, size_t number);
  void LookAt(Machine& machine, size_t number,
              const std::shared_ptr<consensus::RaftReplica>& replica, Offset high_watermark);
  bool Take(GroupId id, Group& group, const log::Entry& entry, const std::string& who);
  // What is wrong with the records that are left of a batch; empty: nothing.
  static std::string WrongRecords(Group& group, const log::Entry& entry);
  void VerifyAcks(GroupId id, Group& group);
  // False if records from `from` on were deleted before any replica has shown them.
  static bool HasSeenAll(const Group& group, Offset from);

  World& world_;
  Observer observer_;
  std::map<GroupId, Group> groups_;
  std::map<std::string, std::vector<Past>> restored_;  // by topic
  std::map<std::pair<size_t, GroupId>, View> views_;
  std::map<size_t, std::shared_ptr<const cluster::MetadataView>> metadata_;  // looked at last
  absl::flat_hash_map<uint64_t, uint64_t> metadata_hashes_;                  // by what is applied
  uint64_t entries_ = 0;
  uint64_t acknowledged_ = 0;
};

}  // namespace cairn::sim
