#include "cluster/upkeep/supervisor.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/error_info.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/command_gate.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/controller_target.h"
#include "cluster/plan/group_id.h"
#include "cluster/plan/health/lost_majority.h"
#include "cluster/plan/next_step.h"
#include "cluster/plan/reconcile/memberships.h"
#include "consensus/raft/raft_replica.h"
#include "env/ownership.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kReconcileEveryMs = 1'000;
constexpr int64_t kBalanceEveryMs = 5'000;
// The group of a deleted topic counts as gone when no node has reported it for this long.
constexpr int64_t kForgetMs = 5'000;
constexpr int64_t kTidyEveryMs = 1'000;
constexpr int64_t kAnnounceEveryMs = 10'000;
// How long a report of damaged logs holds without a repeat.
constexpr int64_t kDamageFreshMs = 5'000;
// How long a report of unreachable nodes holds without a repeat.
constexpr int64_t kReachFreshMs = 5'000;
constexpr int64_t kRoomEveryMs = 5'000;

}  // namespace

Supervisor::Supervisor(Dependencies dependencies)
    : dependencies_(std::move(dependencies)),
      scope_(*dependencies_.loop),
      reach_watch_({.clock = dependencies_.clock,
                    .loop = dependencies_.loop,
                    .peers = dependencies_.peers,
                    .self = dependencies_.self}),
      shrink_checks_({.clock = dependencies_.clock,
                      .scope = &scope_,
                      .peers = dependencies_.peers,
                      .duties = dependencies_.duties}) {}

void Supervisor::Start() {
  Peers& peers = *dependencies_.peers;
  peers.Listen<calls::Report>(scope_, std::bind_front(&Supervisor::TakeReport, this));
  peers.Serve<calls::ReportChanges>(scope_,
                                    [this](NodeId from, const GroupChanges& changes, auto respond) {
                                      respond(TakeChanges(from, changes));
                                    });
  peers.Listen<calls::Damage>(scope_, std::bind_front(&Supervisor::TakeDamage, this));
  peers.Listen<calls::Room>(scope_, std::bind_front(&Supervisor::TakeRoom, this));
  peers.Listen<calls::Reach>(scope_, std::bind_front(&Supervisor::TakeReach, this));
  peers.Listen<calls::Farewell>(scope_, [this](NodeId from, NoPayload) { TakeFarewell(from); });
  peers.Listen<calls::Lagging>(scope_, [this](NodeId from, const LagReport& report) {
    dependencies_.lags->Take(from, report, NowMs());
  });
  peers.Listen<calls::Contacts>(scope_, std::bind_front(&Supervisor::TakeContacts, this));
  peers.Serve<calls::Probe>(
      [](NodeId, const std::string&, auto respond) { respond(absl::OkStatus()); });
  scope_.Post([this] {
    observed_.since_ms = NowMs();
    Tick();
  });
}

void Supervisor::Stop() {
  scope_.Stop();
  OnLooked();
  OnNodesHeard();
}

void Supervisor::WhenLooked(absl::AnyInvocable<void()> done) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (scope_.stopped() || !IsController() || (was_controller_ && looked_)) return done();
  when_looked_.push_back(std::move(done));
  if (was_controller_) return;  // a round is under way
  TickNow();
}

void Supervisor::TickNow() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  dependencies_.loop->Cancel(timer_);
  Tick();
}

void Supervisor::OnLooked() {
  looked_ = true;
  for (auto& done : std::exchange(when_looked_, {})) done();
}

void Supervisor::WhenNodesAreHeard(absl::AnyInvocable<void()> done) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (scope_.stopped()) return done();
  LookWhoAnswers(dependencies_.controller->own_view()->metadata, NowMs());
  if (!awaits_node_) return done();
  when_heard_.push_back(std::move(done));
}

void Supervisor::OnNodesHeard() {
  for (auto& done : std::exchange(when_heard_, {})) done();
}

bool Supervisor::IsController() const { return dependencies_.controller->replica().is_leader(); }

void Supervisor::Tick() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  const int64_t now_ms = NowMs();
  const auto view = dependencies_.controller->own_view();
  const bool controller = IsController();
  if (controller && !was_controller_) {
    observed_ = {};
    observed_.since_ms = now_ms;
    observed_.lost = dependencies_.lost;
    looked_ = false;
    reported_to_ = NodeId();
  }
  was_controller_ = controller;
  observed_.wall_ms = dependencies_.clock->WallMs();
  LookWhoAnswers(view->metadata, now_ms);
  AnnounceContacts(view->metadata, now_ms);
  if (controller) {
    ForgetDeletedGroups(view->metadata, now_ms);
    JudgeSlowDisks(observed_, now_ms);
    KeepController(view->metadata, now_ms);
    LookWhoIsUnwanted(view->metadata, now_ms);
    Reconcile(*view, now_ms);
  }
  // The controller must know the size of a log before it can move it.
  SendRoom(now_ms);
  disk_trouble_ = dependencies_.disk_trouble();
  has_failed_disk_ = absl::IsUnavailable(dependencies_.disk().status);
  KeepPartitions(view, now_ms);
  AnnounceLeads(now_ms);
  if (now_ms - tidied_ms_ >= kTidyEveryMs) {
    tidied_ms_ = now_ms;
    SendReach(view->metadata);
    dependencies_.tidy();
  }
  if (!awaits_node_) OnNodesHeard();
  timer_ = scope_.After(kTickMs * 1'000'000, [this] { Tick(); });
}

int64_t Supervisor::SurveyIntervalMs() const {
  return std::clamp(static_cast<int64_t>(observed_.groups.size()), kReconcileEveryMs,
                    kBalanceEveryMs);
}

void Supervisor::ForgetDeletedGroups(const Metadata& metadata, int64_t now_ms) {
  if (now_ms - forgotten_ms_ < SurveyIntervalMs()) return;
  forgotten_ms_ = now_ms;
  std::erase_if(observed_.groups, [&](const auto& group) {
    return group.first != kControllerGroup && now_ms - group.second.reported_ms > kForgetMs &&
           metadata.FindPartition(group.first) == nullptr;
  });
  const auto is_deleted = [&](const auto& entry) {
    return metadata.FindPartition(entry.first) == nullptr;
  };
  std::erase_if(observed_.log_bytes, is_deleted);
  std::erase_if(observed_.peak_bytes, is_deleted);
  std::erase_if(observed_.moves, is_deleted);
}

// The network's loop answers other nodes even while the loop that reports problems hangs.
std::string Supervisor::MissingReport(const Metadata& metadata, NodeId node, int64_t now_ms) const {
  if (node == dependencies_.self || !IsController()) return "";
  const int64_t expected_ms = std::max(observed_.since_ms, observed_.Of(node).reachable_since_ms);
  const int64_t silent_ms =
      now_ms - std::max(expected_ms, dependencies_.shortages->LastReportMs(node));
  if (silent_ms <= Shortages::kFreshMs || !Supports(metadata, node, feature::kDutyReports))
    return "";
  return base::StrCat("has not reported on its duties for ", silent_ms / 1000, " s");
}

void Supervisor::LookWhoAnswers(const Metadata& metadata, int64_t now_ms) {
  auto looked = std::make_shared<Reachability>();
  const auto gossip =
      dependencies_.gossip ? dependencies_.gossip() : std::map<NodeId, GossipObservation>();
  const auto shortages = dependencies_.shortages->Now(now_ms);
  // Forget the observations of removed nodes.
  std::erase_if(observed_.nodes, [&](const auto& seen) {
    const NodeInfo* const node = metadata.FindNode(seen.first);
    return node != nullptr && !node->is_member();
  });
  size_t members = 0;  // without those that are known to be gone
  std::set<NodeId> answering;
  std::set<NodeId> silent;  // without those that have had no time to answer
  awaits_node_ = false;
  for (const auto& [id, node] : metadata.nodes) {
    if (!node.is_member()) continue;
    if (node.state != NodeState::kDead && node.fence == Fence::kNone) ++members;
    std::optional<int64_t> heard =
        id == dependencies_.self ? now_ms : dependencies_.peers->transport().LastHeardMs(id);
    const int64_t known_ms = now_ms - known_since_ms_.emplace(id, now_ms).first->second;
    if (!heard && node.state == NodeState::kActive && known_ms <= kSilentMs) awaits_node_ = true;
    NodeObservation& seen = observed_.nodes[id];
    if (heard) seen.last_heard_ms = *heard;
    seen.reachable = heard && now_ms - *heard <= kSilentMs;
    const auto said = gossip.find(id);
    seen.gossip = said == gossip.end() ? GossipObservation() : said->second;
    seen.trouble = dependencies_.peers->transport().Trouble(id);
    const auto relay = relays_.find(id);
    seen.heard_by = relay == relays_.end() || seen.reachable ? NodeId() : relay->second;
    const auto shortage = shortages.find(id);
    seen.shortage = shortage == shortages.end() ? "" : shortage->second;
    if (seen.reachable && !dependencies_.peers->transport().IsGone(id)) {
      answering.insert(id);
    } else if (heard || known_ms > kSilentMs) {
      silent.insert(id);
    }
    seen.disk_trouble = seen.reachable && dependencies_.lags->HasDiskTrouble(id, now_ms);
    seen.disk_failed_ms =
        seen.reachable ? dependencies_.lags->DiskFailedMs(id, now_ms) : std::nullopt;
    if (!seen.reachable) continue;
    if (seen.disk_trouble) looked->disk_trouble.insert(id);
    if (seen.disk_failed_ms) looked->disk_failed.insert(id);
    const auto before = reachability_->since_ms.find(id);
    looked->since_ms[id] = before == reachability_->since_ms.end() ? now_ms : before->second;
    seen.reachable_since_ms = looked->since_ms[id];
    if (seen.shortage.empty()) seen.shortage = MissingReport(metadata, id, now_ms);
  }
  const consensus::Configuration voters =
      dependencies_.controller->replica().Status().configuration;
  PublishAnswering(metadata,
                   {.members = members,
                    .heard = std::move(answering),
                    .missing_voters = MissingMajority(voters, silent)},
                   now_ms);
  looked->contacts = dependencies_.answering->contacts();
  ForgetDamage(now_ms);
  std::erase_if(observed_.unreached, [&](const auto& said) {
    return said.second.empty() || now_ms - reach_said_ms_[said.first] > kReachFreshMs;
  });
  for (const auto& [group, nodes] : observed_.damaged) {
    for (const auto& [node, words] : nodes) looked->damaged[group].insert(node);
  }
  looked->empty = dependencies_.empty_nodes();
  reachability_ = std::move(looked);
}

GroupKeeper Supervisor::Keeper(int64_t now_ms) const {
  return {.reachability = reachability_,
          .steps = dependencies_.steps,
          .self = dependencies_.self,
          .now_ms = now_ms};
}

void Supervisor::KeepController(const Metadata& metadata, int64_t now_ms) {
  if (metadata.cluster_id.is_nil()) return;
  consensus::RaftReplica& replica = dependencies_.controller->replica();
  GroupView& view = observed_.groups[kControllerGroup];
  // Compute the target from the current voters. With the last round's voters, the last step would
  // be undone and redone for ever.
  view.leader = dependencies_.self;
  view.configuration = replica.Status().configuration;
  view = Keeper(now_ms).KeepController(replica, ControllerTarget(metadata, observed_));
}

void Supervisor::LookWhoIsUnwanted(const Metadata& metadata, int64_t now_ms) {
  for (const auto& [id, node] : metadata.nodes) {
    const bool goes = node.state == NodeState::kDraining || node.state == NodeState::kDead;
    if (goes && metadata.ReplicasOn(id) == 0) {
      observed_.unwanted_since_ms.emplace(id, now_ms);
    } else {
      observed_.unwanted_since_ms.erase(id);
    }
  }
}

absl::Status Supervisor::CheckLetGo(NodeId node) {
  const auto view = dependencies_.controller->own_view();
  const NodeInfo* const info = view->metadata.FindNode(node);
  // The command's own errors take precedence.
  if (info == nullptr || !info->is_member() || info->state == NodeState::kActive) {
    return absl::OkStatus();
  }
  LookWhoIsUnwanted(view->metadata, NowMs());
  if (!observed_.unwanted_since_ms.contains(node)) return absl::OkStatus();
  const Memberships memberships = MembershipsOf(view->metadata, observed_, node);
  if (memberships.none()) return absl::OkStatus();
  return base::MakeError(
      absl::StatusCode::kFailedPrecondition,
      base::StrCat(view->metadata.NodeText(node), " cannot be removed yet: ",
                   Describe(view->metadata, memberships), "; try again in a moment"),
      base::reason::kNodeInUse, {{"node_id", base::StrCat(node.value())}});
}

void Supervisor::Reconcile(const MetadataView& view, int64_t now_ms) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  const Metadata& metadata = view.metadata;
  if (metadata.cluster_id.is_nil() || commands_under_way_ > 0 ||
      now_ms - reconciled_ms_ < (has_news_ ? kReconcileEveryMs : SurveyIntervalMs())) {
    return;
  }
  // A plan that ignores the commands of an earlier term would overwrite them.
  const consensus::ReplicaStatus raft = dependencies_.controller->replica().Status();
  if (!raft.own_term_committed || view.applied < raft.high_watermark) return;
  reconciled_ms_ = now_ms;
  const ReconcileOptions options{.balances = now_ms - balanced_ms_ >= kBalanceEveryMs,
                                 .marks = dependencies_.steps->Marks(metadata.settings)};
  if (options.balances) balanced_ms_ = now_ms;
  ReconcilePlan plan = cluster::Reconcile(metadata, observed_, now_ms, options);
  for (const ReplicaMove& move : plan.moves) OnMove(move);
  LogDecisions(plan);
  // A node that was stopped just after its upgrade may return with the old version.
  const bool hears_all = std::ranges::all_of(metadata.nodes, [this](const auto& one) {
    const NodeInfo& node = one.second;
    return !node.is_member() || node.state == NodeState::kDead || observed_.Hears(node.id);
  });
  const auto level = hears_all ? NextFeatureLevel(metadata) : std::nullopt;
  if (!level || !feature_level_due_ms_) feature_level_due_ms_ = now_ms + kFeatureLevelDelayMs;
  if (level && now_ms >= *feature_level_due_ms_) plan.commands.emplace_back(*level);
  has_news_ = !plan.commands.empty();
  for (Command& command : plan.commands) {
    ++commands_under_way_;
    // A failed command is planned again in a later round.
    dependencies_.run(std::move(command), scope_.Guard([this](const absl::StatusOr<CommandResult>&,
                                                              Offset) { --commands_under_way_; }));
  }
}

void Supervisor::LogDecisions(const ReconcilePlan& plan) {
  const consensus::DecisionLog& decisions = dependencies_.controller->replica().decisions();
  if (!decisions.enabled()) return logged_waits_.clear();

  for (const LeaderChoice& choice : plan.leaders) {
    decisions.Log({choice.group, "chose a preferred leader", choice.leader, choice.reason});
  }

  // A wait is repeated only when its text changes.
  std::set<std::string> waits;
  for (const Wait& wait : plan.waits) {
    std::string text = base::StrCat(wait.about, ": ", wait.why);
    if (!logged_waits_.contains(text)) {
      decisions.Log({kControllerGroup, "the controller waits", NodeId(), text});
    }
    waits.insert(std::move(text));
  }
  logged_waits_ = std::move(waits);
}

void Supervisor::OnMove(const ReplicaMove& move) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  observed_.moves[move.group] = {.reason = move.reason, .to = move.to, .began_ms = NowMs()};
  dependencies_.on_move(move);
}

// A node that does not hear the controller, or whose full disk has closed its controller replica,
// may still reach it. Without reports, the controller would trust the last ones.
NodeId Supervisor::LastController() {
  const NodeId leader = dependencies_.controller->replica().leader();
  if (leader.value() != 0) {
    last_controller_ = leader;
  } else if (last_controller_ == dependencies_.self) {
    last_controller_ = NodeId();
  }
  return last_controller_;
}

void Supervisor::SendRoom(int64_t now_ms) {
  const NodeId controller = LastController();
  const DiskState disk = dependencies_.disk();
  if (controller.value() == 0 || !disk.free_bytes) return;
  // A new controller knows nothing yet.
  if (controller == reported_room_to_ && now_ms - reported_room_ms_ < kRoomEveryMs) return;
  reported_room_to_ = controller;
  reported_room_ms_ = now_ms;
  RoomReport report{.free_bytes = *disk.free_bytes};
  if (disk.use) report.disk = *disk.use;
  if (dependencies_.host->counters().raft.bulk_budget->IsLimiting(now_ms * 1'000'000)) {
    report.limits_bulk_work.emplace(true);
  }
  for (const auto& hosted : dependencies_.host->All()) {
    if (hosted->replica == nullptr || !hosted->replica->is_leader()) continue;
    report.logs.push_back(
        {.group = hosted->spec.group, .bytes = hosted->replica->log()->size_bytes()});
  }
  dependencies_.peers->Notify<calls::Room>(controller, std::move(report));
}

void Supervisor::TakeRoom(NodeId from, const RoomReport& report) {
  if (!IsController()) return;
  NodeObservation& seen = observed_.nodes[from];
  seen.free_bytes = report.free_bytes;
  seen.limits_bulk_work = report.limits_bulk_work.value_or(false);
  if (const auto& disk = report.disk) {
    seen.disk = {.size_bytes = disk->used_bytes + report.free_bytes,
                 .used_bytes = disk->used_bytes,
                 .replica_bytes = disk->replica_bytes};
    if (disk->sync_ms >= 0) seen.sync_ms = disk->sync_ms;
  }
  for (const RoomReport::Log& log : report.logs) NoteLogBytes(observed_, log.group, log.bytes);
}

void Supervisor::SendReach(const Metadata& metadata) {
  const NodeId controller = LastController();
  ReachReport report =
      reach_watch_.Poll(metadata, dependencies_.gossip ? dependencies_.gossip()
                                                       : std::map<NodeId, GossipObservation>());
  if (report.links.empty() && !std::exchange(reported_unreached_, false)) return;
  reported_unreached_ = !report.links.empty();
  if (controller.value() != 0)
    dependencies_.peers->Notify<calls::Reach>(controller, std::move(report));
}

void Supervisor::TakeReach(NodeId from, ReachReport report) {
  if (!IsController()) return;
  if (report.links.size() > kMaxLinksPerReport) report.links.resize(kMaxLinksPerReport);
  reach_said_ms_[from] = NowMs();
  observed_.unreached[from] = std::move(report.links);
}

void Supervisor::TakeDamage(NodeId from, const DamageReport& report) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (report.empty()) {
    damage_.erase(from);
  } else {
    damage_[from] = {NowMs(), report};
  }
}

void Supervisor::TakeFarewell(NodeId from) {
  auto looked = std::make_shared<Reachability>(*reachability_);
  if (const auto since = looked->since_ms.find(from); since != looked->since_ms.end()) {
    since->second = NowMs();
  }
  reachability_ = std::move(looked);
}

void Supervisor::ForgetDamage(int64_t now_ms) {
  std::erase_if(damage_,
                [&](const auto& said) { return now_ms - said.second.at_ms > kDamageFreshMs; });
  observed_.damaged.clear();
  for (const auto& [node, said] : damage_) {
    for (const auto& [group, words] : said.report) observed_.damaged[group][node] = words;
  }
}

void Supervisor::OnLeading(GroupId group, Term term) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  led_.push_back({group, term});
  groups_.Visit(group);
  reported_room_to_ = NodeId();  // the controller may not know the size of this log
}

// Leaders announce their groups to nodes without a replica. They do so after each change, and
// repeat it now and then for nodes that missed it.
void Supervisor::AnnounceLeads(int64_t now_ms) {
  if (now_ms - announced_ms_ >= kAnnounceEveryMs) {
    announced_ms_ = now_ms;
    led_.clear();
    for (const auto& hosted : dependencies_.host->All()) {
      if (hosted->replica != nullptr && hosted->replica->is_leader()) {
        led_.push_back({hosted->spec.group, hosted->replica->published_term()});
      }
    }
  }
  if (led_.empty()) return;
  for (const NodeId node : Recipients()) {
    if (node != dependencies_.self) dependencies_.peers->NotifyOrRelay<calls::Leads>(node, led_);
  }
  led_.clear();
}

}  // namespace cairn::cluster
