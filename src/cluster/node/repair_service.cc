#include "cluster/node/repair_service.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "cluster/archive/archive_folder.h"
#include "cluster/archive/archive_reads.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/recovery/voter_notes.h"
#include "cluster/replicas/arranger.h"
#include "cluster/replicas/compactor.h"
#include "cluster/replicas/repairer.h"
#include "cluster/upkeep/supervisor.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kLookPauseNs = 1'000'000'000;

bool MayLackRecords(const NodeCore& core, GroupId group) {
  const auto view = core.metadata();
  const Topic* const topic = view->metadata.FindTopic(TopicOf(group));
  return topic != nullptr && broker::MayLackRecords(topic->settings);
}

}  // namespace

// The leader has all committed entries, the other replicas have most, and the archive has the old
// ones.
std::vector<NodeId> SourcesOf(const NodeCore& core, GroupId group) {
  const auto view = core.metadata();
  std::vector<NodeId> nodes = {core.LeaderOf(group)};
  if (group == kControllerGroup) {
    // Before the first snapshot, only the damaged log itself names the other nodes.
    const std::vector<NodeId> others = core.KnownOthers();
    nodes.insert(nodes.end(), others.begin(), others.end());
  } else if (const PartitionInfo* partition = view->metadata.FindPartition(group)) {
    nodes.insert(nodes.end(), partition->replicas.begin(), partition->replicas.end());
    // A replica that is leaving may have the only intact copy.
    const std::vector<NodeId> voters = PossibleVotersOf(view->metadata, *partition);
    nodes.insert(nodes.end(), voters.begin(), voters.end());
  }

  std::vector<NodeId> sources;
  for (const NodeId node : nodes) {
    const bool asked = std::find(sources.begin(), sources.end(), node) != sources.end();
    if (node.value() != 0 && node != core.id() && !asked) sources.push_back(node);
  }
  if (group != kControllerGroup && core.archive_reads() != nullptr) {
    sources.push_back(Repairer::kArchive);
  }
  return sources;
}

RepairService::RepairService(NodeCore& core, std::function<absl::Status()> start_member)
    : core_(core), start_member_(std::move(start_member)) {
  core.peers.Serve<calls::Entries>([this](NodeId, const EntriesRequest& request, auto respond) {
    OnEntries(request, std::move(respond));
  });
}

void RepairService::Start() {
  if (repairer_ == nullptr) repairer_ = MakeRepairer();
}

void RepairService::Poll() { repairer_->Look(); }

void RepairService::Stop() {
  if (repairer_ != nullptr) repairer_->Stop();
}

void RepairService::RepairController(std::shared_ptr<log::Log> log) {
  core_.controller->SetDamagedLog(log);
  Start();
  core_.scope.Every(kLookPauseNs, [this, damaged = std::move(log)] {
    if (core_.controller->damaged_log() != damaged) return false;
    repairer_->Look();
    return true;
  });
}

std::shared_ptr<Repairer> RepairService::MakeRepairer() {
  using RepairEvent = Repairer::Dependencies::Event;
  const auto read_archive = [this](GroupId group, const archive::EntryRange& range,
                                   archive::EntriesDone done) {
    const auto reads = core_.archive_reads();
    const auto hosted = core_.host->Find(group);
    if (reads == nullptr || hosted == nullptr) {
      return done(absl::UnavailableError("it is no longer being read"));
    }
    reads->ReadEntries(ArchiveFolder(core_.cluster_id(), hosted->spec), range, std::move(done));
  };

  const auto log_event = [this](RepairEvent event, GroupId group, const std::string& words) {
    const std::string name = core_.metadata()->metadata.GroupText(group);
    if (event == RepairEvent::kBegun) {
      core_.Event(EventLevel::kWarn, "damaged log, being repaired",
                  {{"group", name}, {"what", words}});
    } else if (event == RepairEvent::kFailed) {
      core_.Event(EventLevel::kError, "damaged log not repaired yet",
                  {{"group", name}, {"error", words}});
    } else {
      core_.Event(EventLevel::kInfo, "damaged log repaired", {{"group", name}, {"what", words}});
    }
  };

  const auto new_duty = [this](GroupId group) {
    return std::make_unique<telemetry::DutyItem>(core_.duties, telemetry::Duty::kRepair,
                                                 core_.metadata()->metadata.GroupText(group));
  };

  return std::make_shared<Repairer>(Repairer::Dependencies{
      .fs = core_.dependencies.fs,
      .clock = core_.dependencies.clock,
      .loop = &core_.loop(),
      .host = core_.host.get(),
      .controller = core_.controller,
      .peers = &core_.peers,
      .self = core_.id(),
      .sources = [this](GroupId group) { return SourcesOf(core_, group); },
      .may_lack_records = [this](GroupId group) { return MayLackRecords(core_, group); },
      .read_archive = read_archive,
      .report = [this](const DamageReport& report) { ReportDamage(report); },
      .reopen = [this](GroupId group) { ReopenReplica(group); },
      .event = log_event,
      .new_duty = new_duty});
}

void RepairService::ReportDamage(const DamageReport& report) {
  if (core_.member) core_.supervisor->TakeDamage(core_.id(), report);
  for (const NodeId node : core_.OtherMembers()) core_.peers.Notify<calls::Damage>(node, report);
}

void RepairService::ReopenReplica(GroupId group) {
  if (group != kControllerGroup) return core_.arranger->Reopen(group);
  core_.host->opener(group).Post([this, group] {
    if (core_.stopping) return;
    core_.controller->SetDamagedLog(nullptr);
    const absl::Status started = start_member_();
    if (started.ok()) return;
    core_.Event(EventLevel::kError, "repaired log of the controller not opened, to be tried again",
                {{"error", std::string(started.message())}});
    core_.scope.After(kLookPauseNs, [this, group] { ReopenReplica(group); });
  });
}

void RepairService::OnEntries(const EntriesRequest& request, EntriesDone done) {
  if (request.clean.value() == 0) return GiveEntries(request, std::move(done));
  // The asking log is compacted further. This log may still have records whose deletions the asker
  // has dropped, so it is compacted first.
  core_.scope.Post([this, request, done = std::move(done)]() mutable {
    const auto clean = core_.compactor->CleanOf(request.group);
    if (clean && *clean >= request.clean) return GiveEntries(request, std::move(done));
    core_.compactor->CleanUpTo(request.group, request.clean);
    done(absl::UnavailableError("the local log must be compacted first"));
  });
}

void RepairService::GiveEntries(const EntriesRequest& request, EntriesDone done) {
  const auto replica = core_.ReplicaOf(request.group);
  if (replica == nullptr || replica->went_back()) {
    return done(
        absl::NotFoundError("this node has no replica of the group that can serve the request"));
  }

  const broker::ShardExecutors& shard = core_.host->executors(request.group);
  env::Executor* const reader = shard.reader != nullptr ? shard.reader : shard.disk;
  shard.loop->Post([this, replica, reader, request, done = std::move(done)]() mutable {
    std::string state;
    if (request.group == kControllerGroup && request.from < replica->log()->first_index()) {
      state = core_.controller->SnapshotState();
    }
    reader->Post([log = replica->log(), committed = replica->known_committed(), request,
                  state = std::move(state), done = std::move(done)]() mutable {
      auto response = AnswerEntries(*log, committed, request);
      if (!response.ok()) return done(response.status());
      response->state = std::move(state);
      done(std::move(response));
    });
  });
}

}  // namespace cairn::cluster
