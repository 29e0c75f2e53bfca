// The part of Reconcile that decides the states of nodes, and explains their silence.
#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_split.h"
#include "base/strings.h"
#include "cluster/plan/identity/node_argument.h"
#include "cluster/plan/next_step.h"
#include "cluster/plan/reconcile/memberships.h"
#include "cluster/plan/reconcile/reconcile_round.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {
namespace {

class NodeReconciler {
 public:
  explicit NodeReconciler(ReconcileRound& round) : round_(round) {}

  void Run() {
    for (const auto& [id, node] : metadata_.nodes) CheckNode(node);
    for (Wait& wait : faults_.Waits())
      round_.waits.Note(std::move(wait.about), std::move(wait.why));
  }

 private:
  // For operators: it decides nothing.
  std::string GossipSays(NodeId node) const {
    const auto it = observed_.nodes.find(node);
    if (it == observed_.nodes.end() || it->second.gossip.status == GossipStatus::kUnknown) {
      return "";
    }
    const GossipObservation& gossip = it->second.gossip;
    return base::StrCat(" (gossip reports ", ToString(gossip.status), " for ",
                        std::max<int64_t>(0, round_.now_ms - gossip.since_ms) / 1000, " s)");
  }
  // "": the controller can connect to it.
  std::string TroubleWith(NodeId node) const {
    const auto it = observed_.nodes.find(node);
    return it == observed_.nodes.end() ? "" : it->second.trouble;
  }
  // When most nodes are silent at once, the network is cut and the nodes are probably well.
  bool MostAreSilent() const {
    size_t members = 0;
    size_t silent = 0;
    for (const auto& [id, node] : metadata_.nodes) {
      if (!node.holds_name()) continue;
      ++members;
      if (!round_.IsReachable(id)) ++silent;
    }
    return silent * 2 > members;
  }

  void CheckNode(const NodeInfo& node) {
    if (!node.is_member()) return;

    const std::string text = metadata_.NodeText(node.id);
    if (const auto seen = observed_.nodes.find(node.id); seen != observed_.nodes.end()) {
      for (const absl::string_view cause :
           absl::StrSplit(seen->second.shortage, '\n', absl::SkipEmpty())) {
        round_.waits.Note(text, std::string(cause));
      }
    }
    // Releases before 0.6 do not report that themselves.
    if (std::string frozen = VersionTrouble(metadata_, node.description);
        !frozen.empty() && round_.IsReachable(node.id)) {
      round_.waits.Note(text, std::move(frozen));
    }

    const bool lost = observed_.lost.contains(node.id) || node.fence != Fence::kNone;
    switch (node.state) {
      case NodeState::kActive:
        if (lost) {
          Retire(node);
        } else if (!round_.IsReachable(node.id)) {
          CheckSilentNode(node, text);
        } else if (const std::string trouble = TroubleWith(node.id); !trouble.empty()) {
          round_.waits.Note(
              text, base::StrCat("can send to the cluster, but cannot be reached: ", trouble));
        }
        NoteFailedDisk(node, text);
        break;
      case NodeState::kDead:
        if (lost || metadata_.FindNodeByName(node.description.name) != nullptr) {
          Retire(node);
        } else if (round_.IsReachable(node.id)) {
          round_.plan.commands.emplace_back(
              SetNodeState{node.id, NodeState::kActive, observed_.wall_ms});
        } else if (observed_.Of(node.id).heard_by != NodeId()) {
          round_.waits.Note(text, DescribeBrokenLink(node, round_.SilentMs(node.id)));
        }
        break;
      case NodeState::kDraining:
        CheckDrainingNode(node, text);
        break;
      case NodeState::kRemoved:
        break;
    }
  }

  void CheckSilentNode(const NodeInfo& node, const std::string& text) {
    const int64_t silent_ms = round_.SilentMs(node.id);
    const std::string trouble = TroubleWith(node.id);
    const std::string line =
        observed_.Of(node.id).heard_by != NodeId()
            ? DescribeBrokenLink(node, silent_ms)
            : base::StrCat("has not answered for ", silent_ms / 1000, " s", GossipSays(node.id),
                           "; ", trouble, trouble.empty() ? "" : "; ", LossOf(node.id),
                           WhatHelps(node.id, silent_ms));
    if (silent_ms < metadata_.settings.grace_ms) {
      round_.waits.Note(text, line);
    } else if (MostAreSilent()) {
      round_.waits.Note(text, line +
                                  "; most nodes do not answer, which suggests a network partition: "
                                  "no replicas are moved until more of them do");
    } else {
      round_.plan.commands.emplace_back(SetNodeState{node.id, NodeState::kDead, observed_.wall_ms});
    }
  }

  // The node runs. After a restart it could not catch up with the metadata.
  std::string DescribeBrokenLink(const NodeInfo& node, int64_t silent_ms) const {
    const auto own = observed_.groups.find(kControllerGroup);
    const std::string controller =
        own == observed_.groups.end()
            ? "the controller"
            : "the controller, " + metadata_.NodeText(own->second.leader) + ",";
    const std::string trouble = TroubleWith(node.id);
    return base::StrCat(
        "is cut off from ", controller, " for ", silent_ms / 1000, " s, but ",
        metadata_.NodeText(observed_.Of(node.id).heard_by), " hears it; ", trouble,
        trouble.empty() ? "" : "; ", "repair the link between the controller and ",
        node.description.rpc_address,
        ", and stop no node until then; it serves no Kafka client if it starts without that link");
  }

  // The node itself reports the fault.
  void NoteFailedDisk(const NodeInfo& node, const std::string& text) {
    if (!observed_.Of(node.id).disk_failed_ms || round_.HasLostDisk(node.id)) return;
    if (metadata_.ReplicasOn(node.id) == 0) return;
    round_.waits.Note(
        text,
        base::StrCat("unless its disk recovers, its replicas are rebuilt after ",
                     metadata_.settings.grace_ms / 1000, " s, where other nodes can take them"));
  }

  // What its silence means for clients; "" when it holds nothing.
  std::string LossOf(NodeId node) const {
    const NetworkFaults::Loss loss = faults_.LossOf(node);
    if (loss.leaderless > 0) {
      return base::StrCat(Plural(loss.leaderless, "partition"),
                          loss.leaderless == 1 ? " has no leader and cannot accept writes; "
                                               : " have no leader and cannot accept writes; ");
    }
    if (loss.unproven > 0) {
      return base::StrCat(Plural(loss.unproven, "partition"), " may be unable to accept writes; ");
    }
    if (loss.led_elsewhere > 0) {
      return base::StrCat(Plural(loss.led_elsewhere, "partition"),
                          loss.led_elsewhere == 1 ? " has a new leader" : " have new leaders",
                          ", and writes continue; ");
    }
    return loss.replicas > 0 ? "writes continue; " : "";
  }

  std::string WhatHelps(NodeId node, int64_t silent_ms) const {
    const NetworkFaults::Loss loss = faults_.LossOf(node);
    std::string advice = "restart it";
    if (loss.movable > 0 && !MostAreSilent()) {
      advice +=
          base::StrCat(", or ", Plural(loss.movable, "replica"), loss.movable == 1 ? " is" : " are",
                       " rebuilt on other nodes after ", metadata_.settings.grace_ms / 1000, " s");
      if (loss.leaderless + loss.unproven == 0) {
        advice += base::StrCat("; if it will not return, `cairn cluster drain ",
                               NodeArgument(metadata_, node), "` rebuilds ",
                               loss.movable == 1 ? "it" : "them", " now");
      }
    }
    if (loss.leaderless > 0 && silent_ms >= kLeaderlessMs) {
      advice += "; if it is permanently lost, replace it, or see: cairn cluster accept-loss --help";
    }
    return advice;
  }

  // An operator gave the node up, or it lost its disk and has come back as a new one, under its old
  // name. The former one is drained, and removed when it holds nothing. Until then it goes by a
  // name of its own, so that a name always means one node.
  void Retire(const NodeInfo& node) {
    std::string name = NameWithId(node.description.name, node.id);
    const bool taken =
        std::any_of(metadata_.nodes.begin(), metadata_.nodes.end(), [&](const auto& entry) {
          return entry.second.is_member() && entry.second.description.name == name;
        });
    // Somebody has called a node so on purpose: then it waits for an operator.
    if (taken)
      return round_.waits.Note(metadata_.NodeText(node.id),
                               "is dead, and another node has its name");
    round_.plan.commands.emplace_back(UpdateNode{.node = node.id, .name = std::move(name)});
    round_.plan.commands.emplace_back(
        SetNodeState{node.id, NodeState::kDraining, observed_.wall_ms});
  }

  void CheckDrainingNode(const NodeInfo& node, const std::string& text) {
    if (const int64_t replicas = metadata_.ReplicasOn(node.id); replicas > 0) {
      round_.waits.Note(
          text, base::StrCat("is draining: ", Plural(static_cast<size_t>(replicas), "replica"),
                             " must move to other nodes"));
    } else if (const Memberships memberships = MembershipsOf(metadata_, observed_, node.id);
               !memberships.none()) {
      round_.waits.Note(text, base::StrCat("is draining: ", Describe(metadata_, memberships)));
    } else if (!node.stays_when_drained || node.fence != Fence::kNone ||
               metadata_.IsReplaced(node)) {
      round_.plan.commands.emplace_back(RemoveNode{node.id, observed_.wall_ms});
    } else if (!round_.IsReachable(node.id) &&
               round_.SilentMs(node.id) >= metadata_.settings.grace_ms) {
      round_.waits.Note(text, base::StrCat("is drained and does not answer; if it will not return, "
                                           "run `cairn cluster remove ",
                                           NodeArgument(metadata_, node.id), "`"));
    }
  }

  ReconcileRound& round_;
  const Metadata& metadata_ = round_.metadata;
  const Observed& observed_ = round_.observed;
  const NetworkFaults faults_{metadata_, observed_, round_.now_ms};
};

}  // namespace

void ReconcileNodes(ReconcileRound& round) { NodeReconciler(round).Run(); }

}  // namespace cairn::cluster
