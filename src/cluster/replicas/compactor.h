// Compactor: has this node's replicas of compacted topics cleaned, one at a time: of the records
// with the same key the last one stays.
//
// Sits between log::LogCleaning, which works on one log, and the leaders of the groups, which know
// when a deletion may go from all replicas (CompactionMarks). Each replica cleans its own log when
// it likes. docs/adr/0028.
//
// Belongs to the controller's loop. Reading and writing happens in steps on the reader's executor
// of the replica's shard, and only what changes the log in its writer's place.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "broker/compaction_settings.h"
#include "broker/replica_host.h"
#include "cluster/plan/metadata.h"
#include "cluster/replicas/clean_report.h"
#include "cluster/replicas/compaction_limits.h"
#include "cluster/replicas/compaction_marks.h"
#include "cluster/replicas/compaction_state.h"
#include "consensus/peer/peer_transport.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "log/log_cleaning.h"

namespace cairn::cluster {

class Compactor : public std::enable_shared_from_this<Compactor> {
 public:
  // All of it outlives the compactor's Stop, and its executors what is queued on them then.
  struct Dependencies {
    env::FileSystem* fs;
    env::Clock* clock;
    env::Executor* loop;
    broker::ReplicaHost* host;
    consensus::PeerTransport* transport;
    std::shared_ptr<CompactionMarks> marks;
    NodeId self;
    std::function<NodeId(GroupId)> leader;
    // This node is no member of the Raft group, and has to give up its log before it joins again.
    std::function<void(GroupId)> begin_anew;
    std::function<void(GroupId, const absl::Status&)> on_failure;
    CompactionLimits limits;
    CompactionCounters* counters;
  };
  explicit Compactor(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  // Tells the leaders how far the logs here are clean, and begins a pass where one is due. To be
  // called about once a second. `may_clean`: every node knows logs that lack records.
  void Look(const Metadata& metadata, bool may_clean);
  void Stop() { stopped_ = true; }

  // Up to where the log here is clean; nullopt: that is not known yet.
  std::optional<Offset> CleanOf(GroupId group) const;
  // Another replica, which is clean up to `offset`, needs entries of this one.
  void CleanUpTo(GroupId group, Offset offset);
  // Why a log waits for its pass, in words, when that lasts; "": none does.
  std::string trouble() const;

 private:
  class Pass;

  // A replica here.
  struct Place {
    std::weak_ptr<const log::Log> log;     // that the state belongs to
    std::optional<CompactionState> state;  // nullopt: being read
    Offset archived;
    int64_t configuration = 0;      // as the leader named it last
    Offset wanted;                  // of CleanUpTo
    int64_t next_ms = 0;            // after a failure
    int64_t marked_ms = 0;          // when a pass used a new mark
    std::optional<int64_t> due_ms;  // since when a pass is due
    // As of broker::FetchResult; nullopt: the replica has not caught up yet.
    std::optional<Offset> deletions_before;
  };
  using Hosted = std::shared_ptr<const broker::HostedReplica>;

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  env::Executor& ReaderOf(GroupId group) const;
  void LoadState(GroupId group, const std::shared_ptr<const log::Log>& log);
  static void TellDeletions(const broker::HostedReplica& hosted, Place& place, Offset dropped);
  void Report();
  void TakeAnswer(const CleanAnswer& answer);
  // The pass that is due for the replica; nullopt: none.
  std::optional<log::CleaningPlan> PlanFor(const Hosted& hosted, const broker::TopicSettings& topic,
                                           const Place& place) const;
  void NoteWaiting();
  void Begin(const Hosted& hosted, const log::CleaningPlan& plan);
  void OnPassDone(GroupId group, const log::Log* log, const absl::Status& status,
                  CompactionState state);

  const Dependencies dependencies_;
  std::atomic<bool> stopped_{false};
  std::map<GroupId, Place> places_;
  std::map<GroupId, broker::CompactionSettings> settings_;
  bool has_pass_ = false;  // one is under way
  GroupId last_;           // that had a pass: the others come first
  int64_t looked_ms_ = 0;
  int64_t reported_ms_ = 0;
  bool no_room_ = false;  // in the last look
};

}  // namespace cairn::cluster
