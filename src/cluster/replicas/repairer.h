// Repairer: repairs this node's damaged logs from the other replicas, one at a time, and tells all
// nodes which logs are damaged.
//
// It stands between the logs, which know their damage (log::Log::damages), the other nodes, which
// have the entries (calls::Entries), and the archive, which may have them, too. A replica
// neither votes nor leads until its log is repaired (RaftReplica::CheckDamage).
//
// Belongs to the controller's loop. Files are read, checked and written in steps on the reader's
// executor of the replica's shard. Only changes to the log run on the log's writer.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/archived_entries.h"
#include "base/backoff.h"
#include "broker/replica_host.h"
#include "cluster/metadata/controller.h"
#include "cluster/peers/peer_payloads.h"
#include "cluster/peers/peers.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "env/scope.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

class Repairer : public std::enable_shared_from_this<Repairer> {
 public:
  static constexpr NodeId kArchive{0};

  // All dependencies outlive Stop. The executors also outlive their queued tasks.
  struct Dependencies {
    env::FileSystem* fs;
    env::Clock* clock;
    env::Executor* loop;
    broker::ReplicaHost* host;
    std::shared_ptr<Controller> controller;
    Peers* peers;
    NodeId self;
    // The nodes to ask for a Raft group's entries, the most likely one first. kArchive: the
    // archive.
    std::function<std::vector<NodeId>(GroupId)> sources;
    // Whether compaction may have removed records of the group.
    std::function<bool(GroupId)> may_lack_records;
    std::function<void(GroupId, const archive::EntryRange&, archive::EntriesDone)> read_archive;
    // Gets the damaged logs with each Look while there are some, and once more when all are
    // repaired.
    std::function<void(const DamageReport&)> report;
    // Reopens a partition's replica after a repair, if it was opened with only a part of its log.
    std::function<void(GroupId)> reopen;
    enum class Event { kBegun, kDone, kFailed };
    std::function<void(Event, GroupId, const std::string& words)> event;
    // Returns the duty of repairing the group's log.
    std::function<std::unique_ptr<telemetry::DutyItem>(GroupId)> new_duty;
  };
  explicit Repairer(Dependencies dependencies)
      : dependencies_(std::move(dependencies)), scope_(*dependencies_.loop) {}

  // Finds the damaged logs, and begins a repair unless one is under way. Call it about once a
  // second.
  void Look();
  void Stop();

 private:
  class Job;

  // A damaged log.
  struct Patient {
    GroupId group;
    std::shared_ptr<const log::Log> log;
    env::Executor* loop = nullptr;  // the replica's
    env::Executor* reader = nullptr;
    std::shared_ptr<consensus::RaftReplica> replica;  // null: the log is too damaged for one
    // Runs an operation on the log's writer; `done` runs on any thread.
    std::function<void(consensus::Replica::LogOperation, absl::AnyInvocable<void(absl::Status)>)>
        run_on_log;
  };
  // The failed repairs of one log.
  struct Attempts {
    int64_t next_ms = 0;
    base::Backoff backoff_ms{1'000, 60'000};
    std::string words;
    std::unique_ptr<telemetry::DutyItem> duty;
  };

  std::vector<Patient> Damaged() const;
  // The replicas that have nothing to repair here, but must catch up or cannot be opened.
  DamageReport Unusable() const;
  Patient OfReplica(GroupId group, std::shared_ptr<consensus::RaftReplica> replica) const;
  // `here` returns the group's current log.
  Patient OfClosedLog(GroupId group, std::shared_ptr<log::Log> log,
                      std::function<std::shared_ptr<log::Log>()> here) const;
  void Report(const std::vector<Patient>& patients);
  void OnJobDone(GroupId group, const absl::Status& status, const std::string& words);
  void OnRepaired(GroupId group);

  const Dependencies dependencies_;
  env::Scope scope_;
  std::shared_ptr<Job> job_;
  std::map<GroupId, Attempts> attempts_;
  bool reported_ = false;  // the last report was not empty
};

}  // namespace cairn::cluster
