// Compactor: compacts this node's replicas of compacted topics, one at a time. The last record of
// each key stays.
//
// It stands between log::LogCleaning, which works on one log, and the groups' leaders, which know
// when all replicas may drop a deletion (CompactionMarks). Each replica cleans its log on its own
// schedule. See docs/adr/0028.
//
// Belongs to the controller's loop. Files are read and written in steps on the reader's executor of
// the replica's shard. Only changes to the log run on the log's writer.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/compaction_settings.h"
#include "broker/replica_host.h"
#include "cluster/metadata/metadata_gate.h"
#include "cluster/peers/peers.h"
#include "cluster/plan/metadata.h"
#include "cluster/replicas/clean_report.h"
#include "cluster/replicas/compaction_limits.h"
#include "cluster/replicas/compaction_state.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "env/scope.h"
#include "log/log_cleaning.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

class Compactor : public std::enable_shared_from_this<Compactor> {
 public:
  // All dependencies outlive Stop. The executors also outlive their queued tasks.
  struct Dependencies {
    env::FileSystem* fs;
    env::Clock* clock;
    env::Executor* loop;
    broker::ReplicaHost* host;
    Peers* peers;
    MetadataGate* gate;
    std::function<NodeId(GroupId)> leader;
    // This node is no member of the Raft group, and has to give up its log before it joins again.
    std::function<void(GroupId)> begin_anew;
    std::shared_ptr<telemetry::DutyTable> duties;
    CompactionLimits limits;
    CompactionCounters* counters;
  };
  explicit Compactor(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  // Tells the leaders how far the local logs are clean, and begins a pass if one is due. Call it
  // about once a second. `may_clean`: every node's version supports compacted logs.
  void Poll(const Metadata& metadata, bool may_clean);
  void Stop() { scope_.Stop(); }

  // The offset up to which the local log is clean; nullopt while unknown.
  std::optional<Offset> CleanOf(GroupId group) const;
  // Asks for a pass up to `offset`, because a replica that is clean that far needs entries from
  // this replica.
  void CleanUpTo(GroupId group, Offset offset);

 private:
  class Pass;

  // A local replica.
  struct Place {
    std::weak_ptr<const log::Log> log;     // the log that `state` describes
    std::optional<CompactionState> state;  // nullopt: being read
    Offset archived;
    Index configuration;            // as the leader named it last
    Offset wanted;                  // of CleanUpTo
    int64_t next_ms = 0;            // no pass before this time, after a failure
    int64_t marked_ms = 0;          // when a pass used a new mark
    std::optional<int64_t> due_ms;  // since when a pass is due
    // See broker::FetchResult. nullopt: the replica has not caught up yet.
    std::optional<Offset> deletions_before;
    std::unique_ptr<telemetry::DutyItem> duty = nullptr;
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
  uint64_t UsableBytes(const log::Log& log) const;  // any thread
  // Begins the pass of the first candidate that needs one, unless a pass is under way.
  void BeginNext();
  // Begins the pass if the settings that it was planned by, and the log, are still the same.
  void ConfirmAndBegin(const Hosted& hosted, const broker::TopicSettings& settings,
                       const log::CleaningPlan& plan);
  void Begin(const Hosted& hosted, const log::CleaningPlan& plan);
  void OnPassDone(GroupId group, const log::Log* log, const absl::Status& status,
                  CompactionState state);

  const Dependencies dependencies_;
  env::Scope scope_{*dependencies_.loop};
  std::map<GroupId, Place> places_;
  std::map<GroupId, broker::CompactionSettings> settings_;
  bool has_pass_ = false;  // a pass is under way
  GroupId last_;           // had the last pass, so other groups come first
  int64_t looked_ms_ = 0;
  int64_t reported_ms_ = 0;
  // The replicas that were due in the last Poll and have not had their turn since.
  std::deque<std::pair<GroupId, broker::TopicSettings>> candidates_;
};

}  // namespace cairn::cluster
