// Supervisor: this node's duties for the groups that it leads. It moves their members and leaders
// towards the metadata, and reports their state to the controller. On the controller it also
// changes the metadata as the cluster needs.
//
// Every kTickMs it visits the groups that are awake or affected by a change (led_groups.h). Belongs
// to the controller's loop; reads each group on the group's own loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/replica_host.h"
#include "cluster/metadata/controller.h"
#include "cluster/metadata/metadata_gate.h"
#include "cluster/peers/answering_nodes.h"
#include "cluster/peers/contacts.h"
#include "cluster/peers/peer_payloads.h"
#include "cluster/peers/peers.h"
#include "cluster/peers/reach_watch.h"
#include "cluster/plan/group_report.h"
#include "cluster/plan/health/room_report.h"
#include "cluster/plan/next_step.h"
#include "cluster/plan/observed.h"
#include "cluster/plan/reconcile.h"
#include "cluster/replicas/compaction_marks.h"
#include "cluster/replicas/lag_table.h"
#include "cluster/replicas/replication_steps.h"
#include "cluster/upkeep/disk_watch.h"
#include "cluster/upkeep/group_keeper.h"
#include "cluster/upkeep/led_groups.h"
#include "cluster/upkeep/shortages.h"
#include "cluster/upkeep/shrink_checks.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/scope.h"

namespace cairn::cluster {

class Supervisor {
 public:
  // All dependencies outlive Stop.
  struct Dependencies {
    env::Clock* clock;
    env::Executor* loop;
    broker::ReplicaHost* host;
    std::shared_ptr<Controller> controller;
    const MetadataGate* gate;
    Peers* peers;
    NodeId self;
    // Completes a command of the reconcile loop, and proposes it.
    std::function<void(Command, Controller::Done)> run;
    // The gossip state of the nodes. Empty: there is no gossip.
    std::function<std::map<NodeId, GossipObservation>()> gossip;
    std::set<NodeId> lost;  // Observed::lost
    // The shortages that nodes have reported.
    const Shortages* shortages;
    AnsweringNodes* answering;  // gets the nodes that answer
    LagTable* lags;             // gets the reports of all nodes, this one included
    const ReplicationSteps* steps;
    // Whether this node's disk is full or fails.
    std::function<bool()> disk_trouble;
    std::function<DiskState()> disk;  // of the logs
    // Called when the controller has begun a move.
    std::function<void(const ReplicaMove&)> on_move;
    // Nodes that may be added to the groups of compacted topics: CompactionMarks::empty_nodes.
    std::function<EmptyNodes()> empty_nodes;
    // Called every second, for retries.
    std::function<void()> tidy;
    std::function<std::vector<NodeId>()> known_others;  // as NodeCore::KnownOthers
    std::shared_ptr<telemetry::DutyTable> duties;
  };
  explicit Supervisor(Dependencies dependencies);

  // Also begins to serve the reports of other nodes.
  void Start();
  void Stop();

  // Notes the damaged logs of a node, which may be this one. Runs on the loop.
  void TakeDamage(NodeId from, const DamageReport& report);
  // This node has begun to lead a group. On the loop.
  void OnLeading(GroupId group, Term term);
  // Makes the reconcile loop run with the next tick instead of within a second. Repeated calls are
  // cheap. Runs on the loop.
  void Wake() { reconciled_ms_ = 0; }
  // OK if no group relies on the node any more, so that it can be removed. Call it on the
  // controller. Errors: FAILED_PRECONDITION with NODE_IN_USE.
  absl::Status CheckLetGo(NodeId node);
  // Calls `done` once all led groups were checked after this node became the controller, or at once
  // on another node. Runs on the loop.
  void WhenLooked(absl::AnyInvocable<void()> done);
  // Whether this node is the controller, and has checked its led groups since. On the loop.
  bool HasLooked() const { return IsController() && was_controller_ && looked_; }
  // Brings the observations of nodes up to date, and calls `done` when no active node is awaited.
  // A node that was never heard is awaited for kSilentMs: it has just joined, or this node has just
  // started. Runs on the loop.
  void WhenNodesAreHeard(absl::AnyInvocable<void()> done);
  // Notes that the controller has begun a move. Runs on the loop.
  void OnMove(const ReplicaMove& move);
  // This node's observations of the cluster. Use it on the loop.
  const Observed& observed() const { return observed_; }

 private:
  static constexpr int64_t kTickMs = 250;

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  bool IsController() const;
  void ForgetDamage(int64_t now_ms);
  void LookWhoIsUnwanted(const Metadata& metadata, int64_t now_ms);
  void Tick();
  void LookWhoAnswers(const Metadata& metadata, int64_t now_ms);
  // A line for `cairn cluster why` if a reachable node has sent no report of its problems, or "".
  std::string MissingReport(const Metadata& metadata, NodeId node, int64_t now_ms) const;
  // Adds what the peers report to the node's own observation, and publishes both.
  void PublishAnswering(const Metadata& metadata, AnsweringNodes::Observation seen, int64_t now_ms);
  void AnnounceContacts(const Metadata& metadata, int64_t now_ms);
  void TakeContacts(NodeId from, ContactReport report);
  // The nodes that answer, directly or through a peer.
  std::set<NodeId> Recipients() const;
  void KeepPartitions(const std::shared_ptr<const MetadataView>& view, int64_t now_ms);
  void KeepController(const Metadata& metadata, int64_t now_ms);
  GroupKeeper Keeper(int64_t now_ms) const;
  void RecordVotersOf(std::vector<RecordVoters::Note> notes);
  void TickNow();
  void EndRound(KeptGroups kept);
  absl::Status TakeChanges(NodeId from, const GroupChanges& changes);
  void ForgetDeletedGroups(const Metadata& metadata, int64_t now_ms);
  // How often the controller goes through all partitions while nothing changes.
  int64_t SurveyIntervalMs() const;
  void OnLooked();
  void OnNodesHeard();
  // A report of another node about the groups that it leads.
  void TakeReport(NodeId from, GroupReport report);
  // How much room a node has, this one included.
  void TakeRoom(NodeId from, const RoomReport& report);
  // Which nodes another one, or this, does not reach.
  void TakeReach(NodeId from, ReachReport report);
  // Notes that a node is about to stop. It gets no lead until it has answered for long enough
  // again.
  void TakeFarewell(NodeId from);
  NodeId LastController();
  void SendReport();
  void SendWholeReport(NodeId controller, bool with_lag_bytes);
  // Errors: ABORTED if the leader has to report all its groups.
  absl::Status TakeReports(NodeId from, std::vector<GroupReport> reports, int32_t unchanged);
  void SendRoom(int64_t now_ms);
  void SendReach(const Metadata& metadata);
  void Reconcile(const MetadataView& view, int64_t now_ms);
  void LogDecisions(const ReconcilePlan& plan);
  void AnnounceLeads(int64_t now_ms);
  void AnnounceLags(bool has_changed);

  Dependencies dependencies_;
  env::Scope scope_;
  env::Executor::TimerId timer_ = 0;
  std::shared_ptr<const Reachability> reachability_ = std::make_shared<Reachability>();
  LedGroups groups_;
  std::optional<int64_t> round_began_ms_;  // absent between rounds
  int64_t next_round_ms_ = 0;
  // Those of the last round.
  std::optional<GroupKeeper> keeper_;
  std::shared_ptr<const MetadataView> kept_view_;
  bool is_reporting_ = false;                   // a report is under way
  std::map<NodeId, int64_t> changes_taken_ms_;  // the reported_ms of each leader's last report
  bool has_news_ = true;                        // for the reconcile loop
  bool looked_ = false;                         // as controller
  std::vector<absl::AnyInvocable<void()>> when_looked_;
  std::map<NodeId, int64_t> known_since_ms_;  // when this node first saw each member
  bool awaits_node_ = false;
  std::vector<absl::AnyInvocable<void()>> when_heard_;
  NodeId reported_to_;
  int64_t reported_ms_ = 0;
  NodeId reported_room_to_;
  int64_t reported_room_ms_ = 0;
  int64_t reconciled_ms_ = 0;
  int64_t forgotten_ms_ = 0;
  int64_t balanced_ms_ = 0;
  std::optional<int64_t> feature_level_due_ms_;
  int64_t tidied_ms_ = 0;
  size_t commands_under_way_ = 0;
  bool records_voters_ = false;  // a command is under way
  bool was_controller_ = false;
  Observed observed_;
  std::set<std::string> logged_waits_;  // It is empty unless decisions are logged.
  struct DamageSaid {
    int64_t at_ms;
    DamageReport report;
  };
  std::map<NodeId, DamageSaid> damage_;
  ReachWatch reach_watch_;
  ShrinkChecks shrink_checks_;
  bool reported_unreached_ = false;
  NodeId last_controller_;
  std::map<NodeId, int64_t> reach_said_ms_;  // of Observed::unreached
  std::vector<LedGroup> led_;                // to be announced
  int64_t announced_ms_ = 0;
  ContactTable contacts_;
  std::map<NodeId, NodeId> relays_;  // as in AnsweringNodes::Observation
  ContactReport announced_contacts_;
  int64_t announced_contacts_ms_ = 0;
  bool disk_trouble_ = false;
  bool has_failed_disk_ = false;
  LagReport announced_lags_;
  int64_t announced_lags_ms_ = 0;
};

}  // namespace cairn::cluster
