// Replica: the interface that orders, persists and commits a partition's batches.
//
// RaftReplica implements it: committed means durable on a majority of the group's voters. The
// partition above does not know how many there are. Everything runs on the shard's thread unless it
// says otherwise.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "log/batch.h"
#include "log/entry.h"
#include "log/log.h"

namespace cairn::consensus {

class Replica {
 public:
  // The partition. Called on the shard's thread, never from within a call to the replica.
  class Owner {
   public:
    virtual ~Owner() = default;
    // Everything below `high_watermark` is committed (durable on a majority, never to be lost) and
    // can be read here.
    virtual void OnCommitted(Offset high_watermark) = 0;
    // Called once, when OnCommitted has covered what the leader knows to be committed. Until then,
    // the high watermark may be far behind that of the group.
    virtual void OnCaughtUp() {}
    // Batches from a leader on another node were appended here, in order. They are not committed
    // yet.
    virtual void OnAppended(std::span<const log::Entry> batches) = 0;
    // The batches from `from` on are not stored and never will be; the next one gets offset `from`.
    virtual void OnTruncated(Offset from) = 0;
    // The uncommitted proposals will get no further report, and their producers get `error`. Codes
    // as in Partition::Produce. Unless OnTruncated came first, the batches may still be committed.
    virtual void OnAbandoned(const absl::Status& error) = 0;
    // The log is being dropped and will begin at `start`, with the state that SnapshotState
    // returned on another node. The returned function may be empty. It runs first, on the log's
    // writer. The old log may stay after any error, and then continues. OnCommitted and OnAppended
    // are not called until log() shows the outcome.
    using BeforeReset = std::function<absl::Status()>;
    virtual BeforeReset OnReset(Offset start, const std::string& state) = 0;
    // The state that a replica needs, beside the log's start, when it lacks the beginning of the
    // log.
    virtual std::string SnapshotState() = 0;
    // The group's leader changed, as far as this node knows. 0: there is none.
    virtual void OnLeader(NodeId leader) = 0;
  };

  virtual ~Replica() = default;

  // Takes `batches` as the next entries of the log, all or none, and fills in their terms and
  // indexes. They come from log::MakeBatchEntry, have passed ValidateBatch, and are consecutive
  // from next_offset() on. They are not durable on return: OnCommitted or OnAbandoned reports the
  // outcome. After an error the batches are certainly not stored. Errors: UNAVAILABLE with reason
  // NOT_LEADER (and leader_id, when it is known) or DISK_FAILED; RESOURCE_EXHAUSTED with
  // OVERLOADED.
  virtual absl::Status Propose(std::span<log::Entry> batches) = 0;

  // OK if Propose would take this many batches now, else its error.
  virtual absl::Status CheckProposable(size_t batches) const = 0;

  // The offset that the next proposal gets.
  virtual Offset next_offset() const = 0;

  // As CoreState::recovered_alone. Any thread.
  virtual bool recovered_alone() const = 0;

  // Where committed entries are read. The object changes when the log is opened again after a disk
  // fault; readers keep theirs. Thread-safe.
  virtual std::shared_ptr<const log::Log> log() const = 0;

  // Calls `done` with OK once everything that was committed anywhere when this was called is
  // committed here, proven by a round to a majority: then reads here are linearizable. Errors:
  // UNAVAILABLE with NOT_LEADER on any node but the leader, or when the proof did not come.
  virtual void ReadBarrier(absl::AnyInvocable<void(absl::Status)> done) = 0;

  // OK when this replica knows the group's commit index. Errors: UNAVAILABLE with NOT_LEADER while
  // there is no leader, and after a start until the leader has told the index. Thread-safe.
  virtual absl::Status CheckCommitKnown() const = 0;

  // Runs `operation` as the log's writer; see GroupCommit::Run. `done` gets the result on the
  // shard's thread, or UNAVAILABLE when the log is not open.
  using LogOperation = absl::AnyInvocable<absl::Status(log::Log&)>;
  virtual void RunOnLog(LogOperation operation, absl::AnyInvocable<void(absl::Status)> done) = 0;

  // Finishes the running write and abandons the uncommitted batches. Then runs `last`, which may be
  // empty, on the log, closes the log cleanly, and calls `done` with the outcome. Nothing may be
  // called afterwards.
  virtual void Stop(LogOperation last, absl::AnyInvocable<void(absl::Status)> done) = 0;

  // Drops the waiting callbacks without calling them. It replaces Stop when the process ends.
  // Nothing may be called afterwards.
  virtual void DropWaiting() = 0;
};

}  // namespace cairn::consensus
