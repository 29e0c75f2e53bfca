// Supervisor: its exchange of contact reports with the other nodes (docs/adr/0071).
#include <algorithm>
#include <utility>

#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/features.h"
#include "cluster/upkeep/supervisor.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {

void Supervisor::PublishAnswering(const Metadata& metadata, AnsweringNodes::Observation seen,
                                  int64_t now_ms) {
  // A starting node does not know the versions, and hands leadership only to a node that reports.
  const bool are_expected = !dependencies_.gate->caught_up() || Has(metadata, feature::kContacts);
  seen.contacts = contacts_.Refresh(seen.heard, are_expected, now_ms);

  for (const auto& [id, node] : metadata.nodes) {
    if (!node.may_connect() || seen.heard.contains(id)) continue;
    const NodeId relay = seen.contacts->RelayFor(id);
    if (relay != NodeId() && Supports(metadata, id, feature::kContacts)) seen.relays[id] = relay;
  }

  for (const NodeId node : seen.heard) {
    const bool lacks =
        node != dependencies_.self && dependencies_.lags->LacksMetadata(node, now_ms);
    if (lacks) seen.lacking_metadata.insert(node);
  }
  for (const auto& [node, relay] : seen.relays) {
    if (seen.contacts->LacksMetadata(node)) seen.lacking_metadata.insert(node);
  }

  // The node behind a link that has just broken has missed the last announcements.
  const bool has_new_relay = !std::ranges::includes(relays_, seen.relays);
  if (has_new_relay) announced_ms_ = 0;
  relays_ = seen.relays;
  dependencies_.answering->Update(std::move(seen), now_ms);
}

void Supervisor::AnnounceContacts(const Metadata& metadata, int64_t now_ms) {
  if (!dependencies_.gate->caught_up() || !Has(metadata, feature::kContacts)) return;
  const std::set<NodeId> heard = dependencies_.answering->heard();
  const consensus::RaftReplica& replica = dependencies_.controller->replica();
  ContactReport report{.heard = {heard.begin(), heard.end()},
                       .controller = replica.leader(),
                       .term = replica.published_term()};
  if (dependencies_.host->counters().raft.slow_disk.IsSet(now_ms))
    report.has_slow_disk.emplace(true);
  std::vector<NodeId> lacking = report.heard;
  std::erase_if(lacking,
                [&](NodeId node) { return !dependencies_.lags->LacksMetadata(node, now_ms); });
  if (!lacking.empty()) report.lacking_metadata = std::move(lacking);

  const consensus::DiskStalls stalls = dependencies_.host->counters().raft.disks.Own(now_ms);
  if (stalls != consensus::DiskStalls()) {
    report.recent_stall_ms.emplace(stalls.recent_ms);
    report.longest_stall_ms.emplace(stalls.longest_ms);
    report.stall_burden_ms.emplace(stalls.burden_ms);
  }

  // The peers' disks may have become as slow at the same moment.
  const bool stalls_longer = stalls.recent_ms > 2 * announced_contacts_.recent_stall_ms.value_or(0);
  const bool is_due = stalls_longer || now_ms - announced_contacts_ms_ >= ContactTable::kRepeatMs;
  if (report == announced_contacts_ && !is_due) return;

  announced_contacts_ = std::move(report);
  announced_contacts_ms_ = now_ms;
  for (const NodeId node : heard) {
    if (node == dependencies_.self) continue;
    dependencies_.peers->Notify<calls::Contacts>(node, announced_contacts_);
  }
}

void Supervisor::TakeContacts(NodeId from, ContactReport report) {
  const consensus::DiskStalls stalls{.recent_ms = report.recent_stall_ms.value_or(0),
                                     .longest_ms = report.longest_stall_ms.value_or(0),
                                     .burden_ms = report.stall_burden_ms.value_or(0)};
  dependencies_.host->counters().raft.disks.NotePeer(from, stalls, NowMs());

  const bool has_changed = contacts_.Take(from, std::move(report), NowMs());
  if (has_changed) LookWhoAnswers(dependencies_.controller->own_view()->metadata, NowMs());
}

std::set<NodeId> Supervisor::Recipients() const {
  std::set<NodeId> nodes;
  for (const auto& [node, since_ms] : reachability_->since_ms) nodes.insert(node);
  for (const auto& [node, relay] : relays_) nodes.insert(node);
  return nodes;
}

}  // namespace cairn::cluster
