// Supervisor: its rounds over the partitions that this node leads, and their reports.
#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "base/gather.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/group_id.h"
#include "cluster/plan/health/stop_check.h"
#include "cluster/upkeep/supervisor.h"
#include "consensus/raft/raft_replica.h"
#include "env/by_executor.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kReportEveryMs = 1'000;
// A node that reaches a controller has caught up by then, so an ordinary start is not announced.
constexpr int64_t kUsualCatchUpMs = 3'000;
// On a node that lacks CPU, the rounds take at most a quarter of the time. The longest pause keeps
// the reports fresh.
constexpr int64_t kPausePerRoundTime = 3;
constexpr int64_t kMaxRoundPauseMs = 2'000;
// Between two tasks, the shard serves its connections.
constexpr size_t kGroupsPerTask = 128;
// A node that lags in more of this node's groups is busy catching up, and would lead badly.
constexpr size_t kMaxLaggingOfPreferredLeader = 128;

void MergeKept(KeptGroups& all, KeptGroups found) {
  all.views.merge(found.views);
  all.shrinks.merge(found.shrinks);
  std::ranges::move(found.notes, std::back_inserter(all.notes));
  std::ranges::copy(found.awake, std::back_inserter(all.awake));
  std::ranges::copy(found.not_led, std::back_inserter(all.not_led));
}

std::set<NodeId> NodesThatCatchUp(const std::vector<LagReport::Replica>& lagging) {
  std::map<NodeId, size_t> counts;
  std::set<NodeId> nodes;
  for (const auto& [group, node] : lagging) {
    ++counts[node];
    if (counts[node] > kMaxLaggingOfPreferredLeader) nodes.insert(node);
  }
  return nodes;
}

// One shard's part of a round.
struct ShardRound {
  GroupKeeper keeper;
  std::shared_ptr<const MetadataView> view;
  broker::ReplicaHost* host;
  std::vector<GroupId> groups;
  std::set<NodeId> catching_up;
  absl::AnyInvocable<void(KeptGroups)> done;
  std::shared_ptr<const std::atomic<bool>> stopped;  // the host may then be gone
  size_t visited = 0;
  KeptGroups kept = {};
};

void VisitLedGroup(ShardRound& round, GroupId group) {
  const Metadata& metadata = round.view->metadata;
  const auto hosted = round.host->Find(group);
  const bool leads =
      hosted != nullptr && hosted->replica != nullptr && hosted->replica->is_leader();
  if (!leads || metadata.FindPartition(group) == nullptr) {
    return round.kept.not_led.push_back(group);
  }

  const Topic& topic = *metadata.FindTopic(TopicOf(group));
  const NodeId preferred = metadata.FindPartition(group)->replicas.front();
  const bool postpones_transfer = round.catching_up.contains(preferred);
  if (!hosted->partition->awaits_gap() && !postpones_transfer) {
    return round.keeper.KeepPartition(*hosted->replica, topic, round.kept);
  }

  GroupKeeper keeper = round.keeper;
  // A new voter would not know of the loss, and could take over too early.
  if (hosted->partition->awaits_gap()) keeper.informed = false;
  if (postpones_transfer) {
    keeper.knows_preferred_leaders = false;
    round.kept.awake.push_back(group);
  }
  keeper.KeepPartition(*hosted->replica, topic, round.kept);
}

void PostRound(env::Executor& loop, ShardRound posted) {
  loop.Post([&loop, round = std::move(posted)]() mutable {
    if (*round.stopped) return round.done({});
    const size_t end = std::min(round.visited + kGroupsPerTask, round.groups.size());
    while (round.visited < end) VisitLedGroup(round, round.groups[round.visited++]);
    if (round.visited == round.groups.size()) return round.done(std::move(round.kept));
    round.host->heartbeats(round.groups.front())->NoteProgress();
    PostRound(loop, std::move(round));
  });
}

}  // namespace

void Supervisor::KeepPartitions(const std::shared_ptr<const MetadataView>& view, int64_t now_ms) {
  // More rounds would only add to the work of a shard that is behind.
  const bool has_to_look = IsController() && !looked_;
  const bool is_due = now_ms >= next_round_ms_ || has_to_look;
  if (round_began_ms_ || !is_due) return;
  round_began_ms_ = now_ms;

  GroupKeeper keeper = Keeper(now_ms);
  // Until the node is informed, its metadata may be old and ask for members that were removed.
  const auto controller = dependencies_.controller->shared_replica();
  keeper.is_starting = !dependencies_.gate->caught_up();
  keeper.informed = controller != nullptr && controller->knows_end() && !keeper.is_starting;
  const NodeId source = controller == nullptr ? NodeId() : controller->leader();
  keeper.knows_preferred_leaders =
      source == dependencies_.self || reachability_->ViewOf(source, now_ms).reachable;
  keeper.records_voters = Has(view->metadata, feature::kOnlineRecovery);
  keeper.stopping = NodesWithStopLeases(view->metadata, observed_.wall_ms);
  keeper.verified = shrink_checks_.Verified();
  keeper.on_wake = [this, &loop = scope_.executor(), stopped = scope_.stop_flag()](GroupId group) {
    loop.Post([this, stopped, group] {
      if (!*stopped) groups_.Visit(group);
    });
  };

  if (!keeper_ || !keeper.JudgesLike(*keeper_)) {
    groups_.VisitAll();
    has_news_ = true;
  }
  keeper_ = keeper;
  const auto before = std::exchange(kept_view_, view);
  if (before != nullptr && before != view) {
    groups_.VisitChangedTopics(before->metadata, view->metadata);
    has_news_ = true;
  }

  // Every shard takes part, so that no report vouches for a shard that hangs.
  broker::ReplicaHost* const host = dependencies_.host;
  env::ByExecutor<GroupId> due;
  for (const broker::ShardExecutors& shard : host->shards()) due[shard.loop].clear();
  for (const GroupId group : groups_.TakeDue()) due[host->executors(group).loop].push_back(group);
  std::set<NodeId> catching_up = NodesThatCatchUp(groups_.Lagging());
  // A node that is away gets no leadership in any case, and its groups may sleep.
  std::erase_if(catching_up,
                [this](NodeId node) { return !reachability_->since_ms.contains(node); });

  const base::Gather<KeptGroups> round([this](KeptGroups kept) { EndRound(std::move(kept)); });
  for (auto& [loop, groups] : due) {
    PostRound(*loop, {.keeper = keeper,
                      .view = view,
                      .host = host,
                      .groups = std::move(groups),
                      .catching_up = catching_up,
                      .done = scope_.Bind(round.Part(&MergeKept)),
                      .stopped = scope_.stop_flag()});
  }
}

void Supervisor::EndRound(KeptGroups kept) {
  if (scope_.stopped()) return;
  const int64_t pause_ms = kPausePerRoundTime * (NowMs() - *round_began_ms_);
  next_round_ms_ = pause_ms > kTickMs ? NowMs() + std::min(pause_ms, kMaxRoundPauseMs) : 0;
  round_began_ms_.reset();
  const bool has_visited = !kept.views.empty();
  shrink_checks_.Update(kept, kept_view_->metadata);
  AnnounceLags(groups_.Update(kept));
  // The controller's own groups are known there at once, as long as that is cheap.
  if (has_visited && IsController() && SurveyIntervalMs() <= kReportEveryMs) reported_ms_ = 0;
  SendReport();
  RecordVotersOf(std::move(kept.notes));
  OnLooked();
}

// After a failure, a later round finds the same notes again.
void Supervisor::RecordVotersOf(std::vector<RecordVoters::Note> notes) {
  if (notes.empty() || records_voters_) return;

  records_voters_ = true;
  if (notes.size() > kMaxPartitionsPerRecovery) notes.resize(kMaxPartitionsPerRecovery);
  const bool holds_steps =
      std::ranges::any_of(notes, [](const auto& note) { return note.changing != NodeId(); });
  dependencies_.peers->CallLeader<calls::RunCommand>(
      kControllerGroup, RecordVoters{std::move(notes)},
      scope_.Bind([this, holds_steps](const absl::StatusOr<CommandResponse>& response) {
        if (!response.ok()) {
          records_voters_ = false;
          return;
        }
        dependencies_.controller->WhenApplied(response->applied, scope_.Bind([this, holds_steps] {
          // The round that takes the steps sends no notes, so rounds never chase each other.
          if (holds_steps) TickNow();
          scope_.After(holds_steps ? kTickMs / 2 * 1'000'000 : 0,
                       [this] { records_voters_ = false; });
        }));
      }));
}

void Supervisor::SendReport() {
  const int64_t now_ms = NowMs();
  const NodeId controller = LastController();
  if (groups_.views().empty() || controller.value() == 0) return;
  if (reported_to_ != controller) {
    reported_to_ = controller;
    groups_.ReportAll();  // a new controller knows nothing yet
  } else if (is_reporting_ || now_ms - reported_ms_ < kReportEveryMs) {
    return;
  }
  reported_ms_ = now_ms;

  const auto view = dependencies_.controller->own_view();
  if (controller != dependencies_.self &&
      !Supports(view->metadata, controller, feature::kReportChanges)) {
    return SendWholeReport(controller, Supports(view->metadata, controller, feature::kLagReports));
  }

  GroupChanges changes{.unchanged = static_cast<int32_t>(groups_.views().size())};
  std::vector<GroupReport> reports = groups_.TakeUnreported();
  for (const GroupReport& report : reports)
    changes.unchanged -= static_cast<int32_t>(report.size());
  const auto done = [this](const absl::Status& status) {
    is_reporting_ = false;
    if (!status.ok()) groups_.ReportAll();
    if (absl::IsAborted(status)) reported_ms_ = 0;
  };

  if (controller == dependencies_.self)
    return done(TakeReports(controller, std::move(reports), changes.unchanged));
  for (const GroupReport& report : reports) changes.reports.push_back(Encode(report));
  is_reporting_ = true;
  dependencies_.peers->Call<calls::ReportChanges>(controller, std::move(changes),
                                                  scope_.Bind(done));
}

// For a controller before 0.5.
void Supervisor::SendWholeReport(NodeId controller, bool with_lag_bytes) {
  groups_.ReportAll();
  for (GroupReport& report : groups_.TakeUnreported()) {
    for (auto& [group, view] : report) {
      for (auto& [node, member] : view.members) {
        if (!with_lag_bytes) member.lag_bytes.reset();
      }
    }
    dependencies_.peers->Notify<calls::Report>(controller, std::move(report));
  }
}

void Supervisor::TakeReport(NodeId from, GroupReport report) {
  std::vector<GroupReport> reports;
  reports.push_back(std::move(report));
  TakeReports(from, std::move(reports), 0).IgnoreError();  // the sender repeats all of it
}

absl::Status Supervisor::TakeChanges(NodeId from, const GroupChanges& changes) {
  std::vector<GroupReport> reports;
  for (const std::string& bytes : changes.reports) {
    CAIRN_ASSIGN_OR_RETURN(reports.emplace_back(), DecodeGroupReport(bytes));
  }
  return TakeReports(from, std::move(reports), changes.unchanged);
}

// All groups of a leader's last report have the same time, which tells them from those that it led
// before.
absl::Status Supervisor::TakeReports(NodeId from, std::vector<GroupReport> reports,
                                     int32_t unchanged) {
  if (!IsController()) {
    constexpr std::string_view kWhy = "this node is not the controller";
    dependencies_.controller->replica().decisions().Log(
        {kControllerGroup, "ignored a report", from, kWhy});
    return absl::UnavailableError(base::AbslView(kWhy));
  }

  const int64_t last_ms = changes_taken_ms_[from];
  const int64_t now_ms = std::max(NowMs(), last_ms + 1);
  changes_taken_ms_[from] = now_ms;
  for (GroupReport& report : reports) {
    for (auto& [group, reported] : report) {
      GroupView& view = observed_.groups[group];
      has_news_ = has_news_ || view.leader != from || view.may_change != reported.may_change ||
                  view.configuration != reported.configuration;
      view = std::move(reported);
      view.leader = from;
      view.reported_ms = now_ms;
    }
  }

  if (unchanged == 0) return absl::OkStatus();
  std::vector<GroupView*> others;
  for (auto& [group, view] : observed_.groups) {
    if (view.leader == from && view.reported_ms == last_ms && group != kControllerGroup)
      others.push_back(&view);
  }
  // A former leader's late report has replaced one, or this controller is new.
  if (std::cmp_not_equal(others.size(), unchanged)) return absl::AbortedError("report all groups");
  for (GroupView* const view : others) view->reported_ms = now_ms;
  return absl::OkStatus();
}

void Supervisor::AnnounceLags(bool has_changed) {
  const int64_t now_ms = NowMs();
  const MetadataGate& gate = *dependencies_.gate;
  const bool lacks_metadata = !gate.caught_up() && gate.running_ms() >= kUsualCatchUpMs;
  const bool has_same_state = announced_lags_.disk_trouble == disk_trouble_ &&
                              announced_lags_.has_failed_disk.has_value() == has_failed_disk_ &&
                              announced_lags_.lacks_metadata.has_value() == lacks_metadata;
  if (!has_changed && has_same_state && now_ms - announced_lags_ms_ < LagTable::kRepeatMs) return;

  announced_lags_ = {
      .replicas = has_changed ? groups_.Lagging() : std::move(announced_lags_.replicas),
      .disk_trouble = disk_trouble_};
  if (has_failed_disk_) announced_lags_.has_failed_disk.emplace(true);
  if (lacks_metadata) announced_lags_.lacks_metadata.emplace(true);
  announced_lags_ms_ = now_ms;

  const auto view = dependencies_.controller->own_view();
  std::set<NodeId> recipients = Recipients();
  std::erase_if(recipients, [&view](NodeId node) {
    return !Supports(view->metadata, node, feature::kLagReports);
  });
  // Such a node may know its peers only from the part of its log that it has not applied.
  if (lacks_metadata) {
    for (const NodeId node : dependencies_.known_others()) recipients.insert(node);
  }
  for (const NodeId node : recipients) {
    dependencies_.peers->NotifyOrRelay<calls::Lagging>(node, announced_lags_);
  }
}

}  // namespace cairn::cluster
