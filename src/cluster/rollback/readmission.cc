#include "cluster/rollback/readmission.h"

#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/replicas/arranger.h"
#include "cluster/rollback/rollback_watch.h"
#include "consensus/raft/raft_replica.h"
#include "consensus/raft/stable_store.h"
#include "env/ownership.h"

namespace cairn::cluster {
namespace {

using Rollback = consensus::StableStore::Rollback;

std::string DescribeConflict(const Metadata& metadata, GroupId group,
                             const consensus::HistoryConflict& conflict) {
  const Topic* const topic = metadata.FindTopic(TopicOf(group));
  const std::string remedy =
      base::StrCat("choose one with `cairn cluster accept-loss ",
                   topic == nullptr ? "" : topic->name + " ", "--keep NODE`");
  return base::StrCat(metadata.GroupText(group),
                      " has two histories: this replica's committed entries reach index ",
                      conflict.own_end.index.value(), " of term ", conflict.own_end.term.value(),
                      ", but ", metadata.NodeText(conflict.leader), " leads term ",
                      conflict.leader_term.value(), " with another entry, of term ",
                      conflict.other_term.value(), ", at index ", conflict.index.value(),
                      "; both are kept; ", remedy);
}

// Metadata that was given up may have given a topic's number to another topic. The Arranger removes
// the replicas of deleted topics. Blocking.
absl::Status RemoveForeignReplicas(broker::ReplicaHost& host, const std::vector<GroupId>& held,
                                   const Metadata& confirmed) {
  for (const GroupId group : held) {
    const Topic* const topic = confirmed.FindTopic(TopicOf(group));
    const bool is_foreign = topic == nullptr
                                ? TopicOf(group) >= confirmed.next_topic
                                : confirmed.FindPartition(group) == nullptr ||
                                      host.HoldsOtherTopic(group, topic->name, topic->id);
    if (is_foreign) CAIRN_RETURN_IF_ERROR(host.Remove(group));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status Readmission::DiscardOldMetadata() {
  CAIRN_ASSIGN_OR_RETURN(const auto stored, core_.stable->Load(kControllerGroup));
  if (stored.rollback != Rollback::kConfirmed) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(core_.controller->RemoveFiles());
  return core_.stable->Remove(kControllerGroup);
}

bool Readmission::is_starting() const { return opens_replicas_ || core_.rollback->went_back(); }

void Readmission::Poll() {
  CAIRN_DCHECK_ON(core_.loop());
  histories_.Poll();
  unused_.Poll();
  if (opens_replicas_) opens_replicas_ = core_.arranger->IsOpening();
  if (is_busy_ || core_.ended) return;
  if (core_.controller->replica().went_back()) return AskController();
  if (!core_.rollback->went_back() || !core_.gate->caught_up()) return;

  is_busy_ = true;
  core_.gate->Confirm(core_.scope.Guard(
      [this](const MetadataGate::View& confirmed) { MarkPartitions(confirmed); }));
}

void Readmission::AskController() {
  for (const NodeId peer : core_.rollback->KnownPeers()) {
    core_.peers.Call<calls::Members>(
        peer, kControllerGroup,
        core_.scope.Bind([this](const absl::StatusOr<GroupMembers>& members) {
          // Only the controller answers, and the next poll asks again.
          if (members.ok()) OnConfirmed(*members);
        }));
  }
}

void Readmission::OnConfirmed(const GroupMembers& members) {
  if (is_busy_ || !core_.controller->replica().went_back()) return;
  is_busy_ = true;
  auto done = core_.scope.Bind([this](const absl::Status& stored) {
    is_busy_ = false;
    duty_.Report(stored);
    if (!stored.ok()) return;
    core_.End(NodeEnd::kWentBack,
              "the controller works without this node, whose metadata went back in time; the node "
              "starts again, and receives the current metadata");
  });
  core_.stable->executor().Post(
      core_.scope.Guard([stable = core_.stable.get(), members, then = std::move(done)]() mutable {
        consensus::StableStore::Changes changes(kControllerGroup);
        changes.SetRollback(Rollback::kConfirmed);
        absl::Status status = stable->Depart(kControllerGroup, {members.term, members.committed});
        if (status.ok()) status = stable->WriteNow(std::move(changes));
        then(std::move(status));
      }));
}

// In its lost future, the node may have joined and left any group.
void Readmission::MarkPartitions(const MetadataGate::View& view) {
  std::vector<GroupId> groups;
  for (const auto& [number, topic] : view->metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) groups.push_back(topic.group(i));
  }
  auto on_stored = [this](const absl::Status& stored) {
    is_busy_ = false;
    duty_.Report(stored);
    if (core_.rollback->went_back()) return;
    opens_replicas_ = true;
    core_.arranger->Follow(core_.controller->own_view(), core_.metadata());
  };
  auto mark = core_.scope.Bind(
      [this, on_stored, marked = std::move(groups)](const absl::Status& removed) mutable {
        if (!removed.ok()) return on_stored(removed);
        core_.rollback->EndRollback(std::move(marked), on_stored);
      });

  core_.host->opener(kControllerGroup)
      .Post(core_.scope.Guard([this, view, then = std::move(mark)]() mutable {
        then(RemoveForeignReplicas(*core_.host, core_.held, view->metadata));
      }));
}

std::vector<std::string> Readmission::Troubles() const {
  const auto view = core_.metadata();
  std::vector<std::string> lines = {histories_.Trouble()};
  const consensus::RaftReplica& controller = core_.controller->replica();
  if (controller.went_back()) {
    lines.emplace_back(
        "its data directory went back in time, so it cannot vote; if the other nodes have no "
        "controller although all of them run, see `cairn cluster accept-loss`");
  } else if (core_.rollback->went_back()) {
    lines.emplace_back(
        "its data directory went back in time; its replicas stay closed until it has the current "
        "metadata");
  }
  if (const auto conflict = controller.conflict()) {
    lines.push_back(DescribeConflict(view->metadata, kControllerGroup, *conflict));
  }

  size_t conflicts = 0;
  for (const auto& hosted : core_.host->Troubled()) {
    const auto conflict = hosted->replica != nullptr ? hosted->replica->conflict() : std::nullopt;
    if (!conflict) continue;
    ++conflicts;
    if (conflicts == 1)
      lines.push_back(DescribeConflict(view->metadata, hosted->spec.group, *conflict));
  }
  if (conflicts > 1) {
    lines.push_back(base::StrCat(conflicts - 1,
                                 " more of its replicas have two histories; `cairn cluster "
                                 "accept-loss --keep NODE --dry-run` lists them"));
  }
  return lines;
}

}  // namespace cairn::cluster
