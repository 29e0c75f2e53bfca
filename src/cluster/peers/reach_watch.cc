#include "cluster/peers/reach_watch.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "cluster/peers/peer_calls.h"

namespace cairn::cluster {
namespace {

// A probe fills several Ethernet packets, and adds next to nothing to a node's traffic.
constexpr size_t kProbeBytes = 4096;
constexpr int64_t kProbeEveryMs = 5'000;
// A restarted node loses one probe.
constexpr int kProbeFailures = 2;
constexpr int64_t kProbeHungMs = 1'000;
// Gossip marks a paused node as failed for a short time.
constexpr int64_t kGossipMs = 10'000;

}  // namespace

ReachWatch::ReachWatch(const Dependencies& dependencies)
    : dependencies_(dependencies), since_ms_(NowMs()), scope_(*dependencies.loop) {}

ReachReport ReachWatch::Poll(const Metadata& metadata,
                             const std::map<NodeId, GossipObservation>& gossip) {
  const int64_t now_ms = NowMs();
  ReachReport report;
  std::erase_if(probes_, [&](const auto& one) {
    const NodeInfo* const node = metadata.FindNode(one.first);
    return node == nullptr || !node->is_member();
  });

  for (const auto& [id, node] : metadata.nodes) {
    if (id == dependencies_.self || !node.is_member()) continue;
    if (report.links.size() == kMaxLinksPerReport) break;

    const int64_t heard_ms =
        std::max(since_ms_, dependencies_.peers->transport().LastHeardMs(id).value_or(0));
    const Probes& probes = probes_[id];
    const auto add = [&, to = id.value()](LinkFault fault, const std::string& address,
                                          int64_t since_ms) {
      report.links.push_back({.node = to,
                              .fault = static_cast<int8_t>(fault),
                              .address = address,
                              .for_ms = now_ms - since_ms});
    };

    if (now_ms - heard_ms > kSilentMs) {
      add(LinkFault::kSilent, node.description.rpc_address, heard_ms);
      continue;
    }

    Probe(id, now_ms);
    if (probes.failures >= kProbeFailures) {
      const bool connects = probes.has_hung && dependencies_.peers->transport().Trouble(id).empty();
      add(connects ? LinkFault::kSmallOnly : LinkFault::kSilent, node.description.rpc_address,
          probes.failing_since_ms);
      continue;
    }

    const auto said = gossip.find(id);
    const bool has_failed = said != gossip.end() && said->second.status == GossipStatus::kFailed;
    if (has_failed && now_ms - said->second.since_ms > kGossipMs) {
      add(LinkFault::kNoGossip, node.description.gossip_address, said->second.since_ms);
    }
  }
  return report;
}

void ReachWatch::Probe(NodeId node, int64_t now_ms) {
  Probes& probes = probes_[node];
  if (probes.under_way || now_ms - probes.sent_ms < kProbeEveryMs) return;
  probes.sent_ms = now_ms;
  probes.under_way = true;
  dependencies_.peers->Call<calls::Probe>(
      node, std::string(kProbeBytes, '\0'),
      scope_.Bind(
          [this, node, now_ms](const absl::Status& answer) { OnProbed(node, now_ms, answer); }));
}

void ReachWatch::OnProbed(NodeId node, int64_t sent_ms, const absl::Status& answer) {
  const auto found = probes_.find(node);
  if (found == probes_.end()) return;
  Probes& probes = found->second;
  probes.under_way = false;
  probes.has_hung = (probes.failures > 0 && probes.has_hung) || NowMs() - sent_ms >= kProbeHungMs;

  // Any answer proves that the probe arrived, also the error of a version without this call.
  if (!absl::IsUnavailable(answer) && !absl::IsDeadlineExceeded(answer)) {
    probes.failures = 0;
  } else {
    if (probes.failures == 0) probes.failing_since_ms = sent_ms;
    ++probes.failures;
  }
}

}  // namespace cairn::cluster
