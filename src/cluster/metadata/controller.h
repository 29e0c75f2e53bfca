// Controller: this node's replica of group 0, and the metadata that results from its log.
//
// Every node has one. The group's leader proposes commands, and every node applies them as they are
// committed. Readers of the metadata get an immutable copy. While the replica is behind, that is
// the newer metadata which MetadataGate has fetched.
//
//   controller/                     the log of group 0, as a partition's
//   controller/metadata.snapshot    the metadata after a prefix of the log; what lets the log be
//   cut
//
// Belongs to a shard's loop, except the marked functions.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "cluster/metadata/metadata_snapshot.h"
#include "cluster/plan/command.h"
#include "cluster/plan/metadata.h"
#include "consensus/raft/core_state.h"
#include "consensus/raft/replica.h"
#include "consensus/raft/replica_status.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

struct CommandRecord;

// Options of group 0's log. Metadata seldom changes, so segments are small and the log can be cut
// soon.
struct MetadataLogOptions {
  uint64_t segment_bytes = 1 << 20;
  // After this many commands, the metadata is saved and the log before it is removed.
  uint64_t compact_every = 4096;
};

// The metadata at one point of the log. Immutable, and shared by all readers.
struct MetadataView {
  Metadata metadata;
  Offset applied;  // includes the commands before this offset
};

class Controller final : public consensus::Replica::Owner,
                         public std::enable_shared_from_this<Controller> {
 public:
  struct Dependencies {
    env::FileSystem* fs;
    env::Clock* clock;
    env::Executor* loop;
    std::string data_dir;
    MetadataLogOptions log = {};
    std::shared_ptr<telemetry::DutyTable> duties = nullptr;
  };
  // Callbacks run on the loop, after each change.
  struct Listener {
    std::function<void(std::shared_ptr<const MetadataView>)> on_metadata;
    std::function<void(NodeId leader)> on_leader;
    // Called when a command is unknown to this program, damaged or unreadable. Nothing more is
    // applied until the command can be read.
    std::function<void(const absl::Status&)> on_stuck;
    // Called for each command, before the view includes it. `request_id` is "" or that of Propose.
    std::function<void(std::string_view request_id, const Command&,
                       const absl::StatusOr<CommandResult>&)>
        on_applied;
    // Called when a snapshot replaces commands that this node has not applied.
    std::function<void()> on_skipped;
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<CommandResult>, Offset applied)>;

  Controller(Dependencies dependencies, Listener listener);

  // Opens the log of group 0 and loads the snapshot. A missing log is created: empty, or with a
  // first entry that names `first_voter` if that is not 0. Blocking; call it once, before
  // SetReplica. Errors: DATA_LOSS, UNIMPLEMENTED (Metadata::Decode), those of the log.
  struct Opened {
    std::unique_ptr<log::Log> log;
    // DATA_LOSS if damage hides the log's terms.
    absl::StatusOr<consensus::CoreState> state;
  };
  absl::StatusOr<Opened> Open(consensus::StableStore& stable, const base::Uuid& cluster_id,
                              NodeId first_voter);
  // Deletes the log and the snapshot, durably. Blocking; before Open.
  absl::Status RemoveFiles();
  void SetReplica(std::shared_ptr<consensus::RaftReplica> replica);
  consensus::RaftReplica& replica() { return *replica_; }
  // Null: it is not open yet. Any thread.
  std::shared_ptr<consensus::RaftReplica> shared_replica() const;
  // Returns the log while it is too damaged for a replica, else null. Any thread.
  std::shared_ptr<log::Log> damaged_log() const;
  void SetDamagedLog(std::shared_ptr<log::Log> log);
  // Resumes applying commands after the log was repaired.
  void OnRepaired();

  // Proposes a command as the group's leader. Once it is committed and applied, `done` gets the
  // result and the next offset, on the loop. Errors: those of Apply; UNAVAILABLE with NOT_LEADER.
  // `request_id`, unless it is "", becomes the key of the record.
  void Propose(const Command& command, std::string_view request_id, Done done);

  // The newest metadata that this node knows, by which it serves clients. Any thread.
  std::shared_ptr<const MetadataView> view() const;
  // The metadata that this node's own log gives, by which it places its replicas. Any thread.
  std::shared_ptr<const MetadataView> own_view() const;
  // Why no more commands are applied; OK while they are.
  const absl::Status& stuck() const { return stuck_; }

  // The end of the committed commands, as this replica knows it.
  Offset high_watermark() const { return high_watermark_; }

  // Calls `done` on the loop once the local metadata includes the commands before `offset`. Any
  // thread.
  void WhenApplied(Offset offset, absl::AnyInvocable<void()> done);

  // As consensus::Replica::DropWaiting.
  void DropWaiting();

  // ---- Replica::Owner ----
  void OnCommitted(Offset high_watermark) override;
  void OnCaughtUp() override;
  void OnAppended(std::span<const log::Entry>) override {}
  void OnTruncated(Offset) override {}
  void OnAbandoned(const absl::Status& error) override;
  // Also called when a damaged prefix is dropped because no other replica still has it.
  BeforeReset OnReset(Offset start, const std::string& state) override;
  std::string SnapshotState() override;
  void OnLeader(NodeId leader) override;

 private:
  friend class MetadataGate;

  // True once this run has learned what the group has committed. Until then the view is the last
  // snapshot, and may lack topics and nodes that exist. Any thread.
  bool informed() const { return informed_.load(std::memory_order_acquire); }
  // Makes committed metadata the view until the replica has reached it. Ignores older metadata.
  void Adopt(std::shared_ptr<const MetadataView> fetched);
  // Returns to the replica's own metadata.
  void DropAdopted();
  bool has_adopted() const;  // any thread

  absl::Status ApplyUpTo(Offset end);
  absl::Status ApplyRecord(const CommandRecord& record);
  void ApplyLater();
  void ApplyAgain();
  void Publish();
  void Tell();
  void MaybeCompact();
  void Compact();

  const Dependencies dependencies_;
  const Listener listener_;
  const std::string directory_;
  const std::shared_ptr<MetadataSnapshotFile> snapshot_;
  std::shared_ptr<consensus::RaftReplica> replica_;  // is set under mutex_

  Metadata metadata_;
  Offset applied_;
  Offset high_watermark_;
  absl::Status stuck_;
  bool caught_up_ = false;  // the replica; `informed_` follows when its commands are applied
  std::atomic<bool> informed_{false};
  bool compacting_ = false;  // or waiting to try again
  telemetry::DutyItem snapshot_duty_{dependencies_.duties, telemetry::Duty::kSnapshots,
                                     "the cluster's metadata"};
  uint64_t applied_since_snapshot_ = 0;  // commands
  std::map<Offset, Done> proposals_;     // by the offset of the command
  std::multimap<Offset, absl::AnyInvocable<void()>> waiting_;

  mutable base::Mutex mutex_;
  std::shared_ptr<const MetadataView> own_view_ CAIRN_GUARDED_BY(mutex_);
  std::shared_ptr<const MetadataView> view_ CAIRN_GUARDED_BY(mutex_);  // own_view_, or a later one
  // Every request reads the view, so threads have copies with their own lock and reference count.
  static constexpr size_t kViewCopies = 31;
  static constexpr size_t kCacheLineBytes = 64;
  struct alignas(kCacheLineBytes) ViewCopy {
    base::Mutex mutex;
    uint64_t version CAIRN_GUARDED_BY(mutex) = 0;
    std::shared_ptr<const MetadataView> view CAIRN_GUARDED_BY(mutex);
  };
  std::atomic<uint64_t> view_version_ = 1;
  mutable std::array<ViewCopy, kViewCopies> view_copies_;
  std::shared_ptr<log::Log> damaged_log_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster
