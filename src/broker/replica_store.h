// ReplicaStore: the partition replicas of a node on disk.
//
//   topics/NAME~NUMBER/PARTITION   a replica's log, of the group NUMBER << 16 | PARTITION
//   …/~creating-PARTITION          a replica being made; renamed when whole
//   …/~deleted-PARTITION           a replica being removed
//
// What a topic is stands in the cluster's metadata, not here. A topic's number is never reused, so
// a new topic of an old name meets nothing of the old one. The tilde is no legal character of a
// topic name.
//
// All functions block. Thread-safe, but for two calls about one group at a time; Load comes alone.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "base/types.h"
#include "broker/journal_recovery.h"
#include "broker/topic.h"
#include "consensus/raft/configuration.h"
#include "consensus/raft/core_state.h"
#include "consensus/raft/forced_configuration.h"
#include "consensus/raft/stable_store.h"
#include "env/clock.h"
#include "env/file_system.h"
#include "log/journal.h"
#include "log/log.h"

namespace cairn::broker {

// A replica of a partition, as it is to be on this node.
struct ReplicaSpec {
  TopicInfo topic;
  PartitionId partition;
  GroupId group;
  // Not empty: this node may write the group's first entry, which says that these are its voters;
  // the same on every node that may. Empty: the log begins empty and waits for a leader.
  consensus::Configuration founders;
  // Where the log begins when it is made here.
  Offset first_offset = {};
  // The records before it were deleted, as ShardPartition::DeleteBefore.
  Offset deleted_before = {};
  // What is then remembered of the producers of the records before, as producers.snapshot; "":
  // nothing. An error: why that is not known, and the log cannot be made.
  absl::StatusOr<std::string> producers = std::string();
  // Applied whenever the replica is opened.
  consensus::ForcedConfiguration forced = {};
  // An error: why the replica must stay closed for now.
  absl::Status may_open = absl::OkStatus();
};

class ReplicaStore {
 public:
  ReplicaStore(env::FileSystem& fs, env::Clock& clock, consensus::StableStore& stable,
               std::string directory, log::Journal* journal = nullptr,
               std::shared_ptr<log::IndexCache> index_cache = nullptr,
               std::shared_ptr<std::atomic<uint64_t>> damage_counter = nullptr,
               std::shared_ptr<log::BulkBudget> bulk_budget = nullptr)
      : fs_(fs),
        clock_(clock),
        stable_(stable),
        directory_(std::move(directory)),
        journal_(journal),
        index_cache_(std::move(index_cache)),
        damage_counter_(std::move(damage_counter)),
        bulk_budget_(std::move(bulk_budget)) {}

  // Finishes what interrupted creations and removals left, makes sure that what is here survives a
  // power cut, replays the journal, and lists the groups whose replicas or rows are here. Before
  // anything else. Directories that are not ours are left alone. Errors: as RecoverJournal.
  absl::StatusOr<std::vector<GroupId>> Load(const JournalRecovery& recovery = {});
  // The removed replicas whose files Load could not delete. Remove tries again.
  const std::vector<GroupId>& unremoved() const { return unremoved_; }

  // Whether the group has a replica here.
  bool Holds(GroupId group) const;
  // True on proof that the group's replica belongs to a topic with another name or ID.
  bool HoldsOtherTopic(GroupId group, std::string_view name, const base::Uuid& id) const;

  struct Opened {
    std::unique_ptr<log::Log> log;
    // An error when the log is damaged where it says which terms it holds: the replica can take
    // part again when it is repaired.
    absl::StatusOr<consensus::CoreState> state;
  };
  // Opens the replica, making it first when it is not there. Errors: DATA_LOSS when its directory
  // is gone although it took part in the group: a replica that forgets what it promised must not
  // vote again; those of Log::Open and LoadCoreState.
  absl::StatusOr<Opened> Open(const ReplicaSpec& spec, std::shared_ptr<log::TailCache> tail_cache,
                              log::RecoveryReport& report);

  // For a replica whose directory is absent. Errors: DATA_LOSS when it has taken part in its group.
  absl::Status CheckNeverUsed(const ReplicaSpec& spec) const;

  // The replica and all it promised are gone on return, durably, but for the space. Its log is
  // closed.
  absl::Status Remove(GroupId group);

 private:
  std::string PathOf(const ReplicaSpec& spec) const;
  absl::StatusOr<std::string> FindDirectory(GroupId group) const;
  log::LogOptions LogOptionsFor(const ReplicaSpec& spec, std::string directory,
                                std::shared_ptr<log::TailCache> tail_cache) const;
  absl::Status Create(const ReplicaSpec& spec);
  absl::Status Publish(const ReplicaSpec& spec);
  absl::Status CreateIn(const ReplicaSpec& spec, const std::string& path);
  absl::Status MakeTopicDirectory(const std::string& path);
  absl::Status RemoveTopicDirectory(const std::string& path);
  bool IsStaged(GroupId group) const;
  void SetStaged(GroupId group, bool staged);

  env::FileSystem& fs_;
  env::Clock& clock_;
  consensus::StableStore& stable_;
  const std::string directory_;
  log::Journal* const journal_;                                  // null: there is none
  const std::shared_ptr<log::IndexCache> index_cache_;           // shared with the logs
  const std::shared_ptr<std::atomic<uint64_t>> damage_counter_;  // likewise
  const std::shared_ptr<log::BulkBudget> bulk_budget_;           // likewise
  std::vector<GroupId> unremoved_;                               // constant after Load
  mutable base::Mutex mutex_;
  // New replicas whose files are durable, but not yet the final name of their directory.
  std::set<GroupId> staged_ CAIRN_GUARDED_BY(mutex_);
  // Held while a topic's directory comes or goes.
  base::Mutex topics_mutex_;
  // Topics' directories that survive a power cut. Any other one holds nothing.
  std::set<std::string> durable_topics_ CAIRN_GUARDED_BY(topics_mutex_);
};

}  // namespace cairn::broker
