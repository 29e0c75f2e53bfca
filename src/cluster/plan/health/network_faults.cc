#include "cluster/plan/health/network_faults.h"

#include <algorithm>
#include <optional>

#include "base/strings.h"
#include "cluster/plan/health/partition_totals.h"
#include "cluster/plan/recovery/voter_notes.h"

namespace cairn::cluster {
namespace {

// "1", "1 and 2", "1, 2 and 3".
std::string Listed(const std::vector<std::string>& names) {
  std::string text;
  for (size_t i = 0; i < names.size(); ++i) {
    if (i > 0) text += i + 1 == names.size() ? " and " : ", ";
    text += names[i];
  }
  return text;
}

std::string Advice(LinkFault fault) {
  switch (fault) {
    case LinkFault::kSilent:
      return "allow connections between them, and do not stop any other node until then";
    case LinkFault::kSmallOnly:
      return "large packets are being dropped: use the same MTU across the network, or allow ICMP";
    case LinkFault::kNoGossip:
      return "allow UDP and TCP";
  }
  return "";
}

}  // namespace

std::string Plural(size_t count, std::string_view thing) {
  return base::StrCat(count, " ", thing, count == 1 ? "" : "s");
}

NetworkFaults::NetworkFaults(const Metadata& metadata, const Observed& observed, int64_t now_ms)
    : metadata_(metadata), observed_(observed), now_ms_(now_ms) {
  std::set<NodeId> usable;
  for (const auto& [id, node] : metadata_.nodes) {
    if (node.state == NodeState::kActive && observed_.Hears(id)) usable.insert(id);
  }
  for (const auto& [number, topic] : metadata_.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      LookAtPartition(topic.group(i), topic.partitions[i], usable);
    }
  }
  AddReports();
}

void NetworkFaults::LookAtPartition(GroupId group, const PartitionInfo& partition,
                                    const std::set<NodeId>& usable) {
  const std::vector<NodeId>& replicas = partition.replicas;
  const GroupView* const view = observed_.FreshViewOf(group, now_ms_);
  const auto silent = static_cast<size_t>(
      std::ranges::count_if(replicas, [this](NodeId node) { return !observed_.Hears(node); }));

  if (silent > 0) {
    const bool leaderless = 2 * (replicas.size() - silent) <= replicas.size();
    const bool movable = std::ranges::any_of(usable, [&](NodeId node) {
      return std::find(replicas.begin(), replicas.end(), node) == replicas.end();
    });
    const bool is_unproven = !leaderless && !AcceptsWrites(group);

    for (const NodeId node : replicas) {
      if (observed_.Hears(node)) continue;
      Loss& loss = losses_[node];
      ++loss.replicas;
      if (is_unproven) ++loss.unproven;
      // A group without a leader cannot change its members.
      if (leaderless) {
        ++loss.leaderless;
      } else if (movable) {
        ++loss.movable;
      }
      const bool is_led_elsewhere = !leaderless && view != nullptr && view->leader != node;
      if (is_led_elsewhere && node == replicas.front()) {
        ++loss.led_elsewhere;
      }
    }
  }

  if (view == nullptr) return;
  for (const auto& [node, seen] : view->members) {
    if (node == view->leader || seen.reachable || !observed_.Hears(node)) continue;
    ++behind_[{view->leader, node}];
    // Nodes of earlier versions do not report what they do not reach.
    faults_.emplace(Ends{view->leader, node}, Link{.fault = LinkFault::kSilent,
                                                   .address = AddressOf(node, LinkFault::kSilent)});
  }
}

// The leader's last report may be older than the silence of a voter.
bool NetworkFaults::AcceptsWrites(GroupId group) const {
  const GroupView* const view = LiveViewOf(group, observed_, now_ms_);
  if (view == nullptr || view->IsImpaired(view->leader)) return false;
  const auto working = std::ranges::count_if(VotersOf(view->configuration), [&](NodeId node) {
    const NodeObservation& seen = observed_.Of(node);
    const bool runs = seen.reachable || seen.heard_by != NodeId();
    return runs && !seen.disk_trouble && view->KeepsUp(node);
  });
  return static_cast<size_t>(working) > view->configuration.voter_count() / 2;
}

void NetworkFaults::AddReports() {
  for (const auto& [from, links] : observed_.unreached) {
    const NodeInfo* const reporter = metadata_.FindNode(from);
    if (reporter == nullptr || !reporter->is_member() || !observed_.Hears(from)) continue;
    for (const ReachReport::Link& link : links) {
      const NodeId to(link.node);
      const NodeInfo* const node = metadata_.FindNode(to);
      const bool known = link.fault >= static_cast<int8_t>(LinkFault::kSilent) &&
                         link.fault <= static_cast<int8_t>(LinkFault::kNoGossip);
      const bool is_member = node != nullptr && node->is_member();
      if (!known || !is_member || !observed_.Hears(to)) continue;
      const auto fault = static_cast<LinkFault>(link.fault);
      faults_[{from, to}] = {.fault = fault,
                             .address = link.address.empty() ? AddressOf(to, fault) : link.address,
                             .for_ms = link.for_ms};
    }
  }
}

std::string NetworkFaults::AddressOf(NodeId node, LinkFault fault) const {
  const NodeInfo* const info = metadata_.FindNode(node);
  if (info == nullptr) return "";
  return fault == LinkFault::kNoGossip ? info->description.gossip_address
                                       : info->description.rpc_address;
}

NetworkFaults::Loss NetworkFaults::LossOf(NodeId silent) const {
  const auto it = losses_.find(silent);
  return it == losses_.end() ? Loss() : it->second;
}

// The node with the most broken connections is taken for their cause, again and again.
std::vector<Wait> NetworkFaults::Waits() const {
  std::vector<Wait> waits;
  for (const LinkFault fault : {LinkFault::kSilent, LinkFault::kSmallOnly, LinkFault::kNoGossip}) {
    Faults left;
    for (const auto& [ends, link] : faults_) {
      if (link.fault == fault) left.emplace(ends, link);
    }

    while (!left.empty()) {
      std::map<NodeId, std::set<NodeId>> others;
      for (const auto& [ends, link] : left) {
        others[ends.first].insert(ends.second);
        others[ends.second].insert(ends.first);
      }

      const auto hub = std::ranges::max_element(
          others, [](const auto& a, const auto& b) { return a.second.size() < b.second.size(); });
      std::set<NodeId> hubs = {hub->first};
      if (hub->second.size() == 1) hubs.insert(*hub->second.begin());

      Faults reported;
      for (const auto& [ends, link] : left) {
        if (ends.first == hub->first || ends.second == hub->first) reported.emplace(ends, link);
      }
      std::erase_if(left, [&](const auto& one) { return reported.contains(one.first); });
      waits.push_back(Describe(hubs, reported));
    }
  }
  return waits;
}

// `hubs`: the node that all of `faults` have in common, or the two at the ends of the only one.
Wait NetworkFaults::Describe(const std::set<NodeId>& hubs, const Faults& faults) const {
  const LinkFault fault = faults.begin()->second.fault;
  std::set<std::string> addresses;
  std::set<NodeId> others;
  int64_t for_ms = 0;
  size_t behind = 0;
  for (const auto& [ends, link] : faults) {
    if (!link.address.empty()) addresses.insert(link.address);
    for (const NodeId node : {ends.first, ends.second}) {
      if (!hubs.contains(node)) others.insert(node);
    }
    for_ms = std::max(for_ms, link.for_ms);
    const auto partitions = behind_.find(ends);
    if (partitions != behind_.end()) behind += partitions->second;
  }

  std::vector<std::string> names;
  for (const NodeId node : others.empty() ? hubs : others)
    names.push_back(metadata_.NodeText(node));
  Wait wait;
  std::string what;
  if (others.empty()) {
    wait.about = Listed(names);
    what = fault == LinkFault::kSilent ? "cannot reach each other"
           : fault == LinkFault::kSmallOnly
               ? "can exchange only small packets"
               : "cannot exchange gossip, although they can reach each other";
  } else {
    wait.about = metadata_.NodeText(*hubs.begin());
    what = (fault == LinkFault::kSilent      ? "is cut off from "
            : fault == LinkFault::kSmallOnly ? "can exchange only small packets with "
                                             : "cannot exchange gossip with ") +
           Listed(names);
  }

  wait.why = what;
  if (!addresses.empty()) {
    wait.why += " at " + Listed({addresses.begin(), addresses.end()});
  }
  if (for_ms > 0) wait.why += base::StrCat(" for ", for_ms / 1000, " s");
  if (behind > 0) {
    wait.why +=
        base::StrCat("; ", Plural(behind, "replica"), behind == 1 ? " falls" : " fall", " behind");
  }
  wait.why += "; " + Advice(fault);
  return wait;
}

}  // namespace cairn::cluster
