#include "apps/setup/deployment.h"

#include <algorithm>
#include <functional>
#include <future>
#include <iostream>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "apps/admin/stop_verdict.h"
#include "apps/setup/deploy_command.h"
#include "apps/setup/gossip_key.h"
#include "apps/setup/node_address.h"
#include "apps/setup/node_state.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

// A poll may use a password that the node does not have yet, and too many of those are delayed.
constexpr absl::Duration kDeployPoll = absl::Milliseconds(700);

// For a few seconds, the controller takes a node that has stopped for one that is in sync.
constexpr int64_t kRestartLeaseMs = 60'000;

// A replaced node stays in the list for a while, and may have the address of its successor.
const NodeInfo* FindMember(const ClusterInfo& cluster, const DefinedNode& node) {
  const auto found = std::ranges::find_if(cluster.nodes, [&node](const NodeInfo& member) {
    return member.reachable && member.address == RpcAddressOf(node.address);
  });
  return found == cluster.nodes.end() ? nullptr : &*found;
}

class Deployment {
 public:
  Deployment(ClusterDirectory& directory, const DeployOptions& options, CommandResult& result)
      : directory_(directory), options_(options), result_(result) {}

  absl::Status Run() {
    CAIRN_RETURN_IF_ERROR(InspectAll());
    // A new node needs the current key. The key is compared again at the end, so an error can wait.
    const bool has_new_key = KnowsMember() && AdoptKey().value_or(false);
    if (has_new_key) CAIRN_RETURN_IF_ERROR(InspectAll());

    // Files that one node must not get are outdated for all.
    bool may_deploy = FindProofOfOutdatedFiles() == nullptr;
    for (Target& target : targets_) {
      const bool was_silent = target.state.kind == Kind::kSilent;
      const bool is_skipped = target.state.kind == Kind::kUnverified;
      absl::Status deployed;
      if (may_deploy && !is_skipped) deployed = Deploy(target);
      if (deployed.ok() && target.state.kind == Kind::kCurrent) continue;

      // A machine that is down must not keep a revocation from the others, but bad files stop here.
      const bool has_good_files =
          was_silent || is_skipped || target.state.kind == Kind::kNeedsRestart;
      may_deploy = options_.command.empty() || (may_deploy && has_good_files && SomeNodeAnswers());
      may_restart_ = false;
      result_.AddMissing(base::StrCat(Describe(*target.node), ": ", target.state.step,
                                      deployed.ok() ? "" : "; ", deployed.message()));
    }

    const auto is_current = [](const Target& target) {
      return target.state.kind == Kind::kCurrent;
    };
    if (may_restart_ && std::ranges::all_of(targets_, is_current)) CheckCluster();
    return absl::OkStatus();
  }

  absl::Status CheckNothingIsLost() {
    CAIRN_RETURN_IF_ERROR(InspectAll());
    const Target* const target = FindProofOfOutdatedFiles();
    if (target == nullptr) return absl::OkStatus();
    return absl::FailedPreconditionError(
        base::StrCat("nothing was changed: ", Describe(*target->node), ": ", target->state.step));
  }

 private:
  using Kind = DeployedState::Kind;
  struct Target {
    const DefinedNode* node;
    DeployedState state;
  };

  static std::string Describe(const DefinedNode& node) {
    return base::StrCat(node.name, " at ", RpcAddressOf(node.address));
  }

  // A node that cannot be verified counts unless another one shows that the directory is current.
  const Target* FindProofOfOutdatedFiles() const {
    const bool has_witness = std::ranges::any_of(
        targets_, [](const Target& target) { return target.state.is_verified; });
    const auto found = std::ranges::find_if(targets_, [has_witness](const Target& target) {
      return target.state.would_lose || (target.state.kind == Kind::kUnverified && !has_witness);
    });
    return found == targets_.end() ? nullptr : &*found;
  }

  // Repeats `attempt` until it succeeds, or the time is over.
  absl::Status Await(const std::function<absl::Status()>& attempt) const {
    const absl::Time deadline = absl::Now() + options_.timeout;
    while (true) {
      absl::Status status = attempt();
      if (status.ok() || absl::Now() >= deadline) return status;
      absl::SleepFor(kDeployPoll);
    }
  }

  void KeepSettings(const DefinedNode& node, DeployedState& state) const {
    if (state.dropped_settings.empty()) return;
    state.kind = Kind::kBlocked;
    state.would_lose = true;
    state.step = base::StrCat(
        "it runs with settings that its new cairn.yaml lacks: ", state.dropped_settings,
        "; add them to ", directory_.PathOf(node.File("cairn.yaml")), ", or pass --drop-settings");
  }

  absl::Status InspectAll() {
    std::vector<std::future<absl::StatusOr<DeployedState>>> answers;
    for (const DefinedNode& node : directory_.nodes()) {
      answers.push_back(
          std::async(std::launch::async, InspectNode, std::cref(directory_), std::cref(node)));
    }
    targets_.clear();
    for (size_t i = 0; i < answers.size(); ++i) {
      CAIRN_ASSIGN_OR_RETURN(DeployedState state, answers[i].get());
      if (!options_.drops_settings) KeepSettings(directory_.nodes()[i], state);
      targets_.push_back({.node = &directory_.nodes()[i], .state = std::move(state)});
    }

    // A node that is down comes first, so that others may stop. A node with a new key comes next,
    // before the others learn that its old one is revoked.
    std::ranges::stable_sort(targets_, {}, [](const Target& target) {
      return std::pair(target.state.kind != Kind::kSilent, !target.state.has_new_key);
    });
    return absl::OkStatus();
  }

  // A node that is a member of the cluster, and accepts the directory's password.
  absl::StatusOr<Admin> FindAdmin() const {
    absl::Status error = absl::UnavailableError("no node accepts the directory's password");
    for (const Target& target : targets_) {
      if (!target.state.accepts_login) continue;
      CAIRN_ASSIGN_OR_RETURN(Admin admin, AdminOfNode(directory_, *target.node));
      error = admin.DescribeCluster().status();
      if (error.ok()) return admin;
    }
    return error;
  }

  absl::StatusOr<ClusterInfo> DescribeCluster() const {
    CAIRN_ASSIGN_OR_RETURN(Admin admin, FindAdmin());
    return admin.DescribeCluster();
  }

  bool SomeNodeAnswers() const {
    return std::ranges::any_of(
        targets_, [](const Target& target) { return target.state.kind != Kind::kSilent; });
  }

  // Asking a node that is in no cluster yet would only wait for the timeout.
  bool KnowsMember() const {
    return std::ranges::any_of(targets_,
                               [](const Target& target) { return target.state.is_member; });
  }

  bool IsServing(const DefinedNode& node) const {
    if (!KnowsMember()) return false;
    const absl::StatusOr<ClusterInfo> cluster = DescribeCluster();
    return cluster.ok() && FindMember(*cluster, node) != nullptr;
  }

  absl::StatusOr<bool> AdoptKey() {
    CAIRN_ASSIGN_OR_RETURN(Admin admin, FindAdmin());
    return AdoptGossipKey(directory_, admin);
  }

  // Leaves the node's latest state in `target`.
  absl::Status Deploy(Target& target) {
    const bool has_command = !options_.command.empty();
    if (target.state.kind == Kind::kSilent) {
      if (!has_command) return absl::OkStatus();
      // If only this machine cannot connect to it, it must not be stopped unchecked.
      const bool is_serving = IsServing(*target.node);
      CAIRN_RETURN_IF_ERROR(RunCommand(*target.node, is_serving ? "copy" : "restart"));
    } else if (target.state.kind == Kind::kOutdated && !target.node->is_local) {
      if (!has_command) return absl::OkStatus();
      CAIRN_RETURN_IF_ERROR(RunCommand(*target.node, "copy"));
    }
    CAIRN_RETURN_IF_ERROR(AwaitState(target, Kind::kNeedsRestart));
    if (target.state.kind != Kind::kNeedsRestart || !has_command) return absl::OkStatus();
    return may_restart_ ? Restart(target) : absl::OkStatus();
  }

  absl::Status Restart(Target& target) {
    int32_t id = 0;
    CAIRN_RETURN_IF_ERROR(Await([&] { return LeaseStop(*target.node, id); }));
    CAIRN_RETURN_IF_ERROR(RunCommand(*target.node, "restart"));
    CAIRN_RETURN_IF_ERROR(AwaitState(target, Kind::kCurrent));
    if (id == 0 || target.state.kind != Kind::kCurrent) return absl::OkStatus();

    absl::Status rejoined = Await([&] { return CheckHasRejoined(*target.node, id); });
    if (!rejoined.ok()) target.state = {.kind = Kind::kBlocked, .step = "see its log"};
    return rejoined;
  }

  absl::Status RunCommand(const DefinedNode& node, const std::string& action) const {
    std::cerr << Describe(node) << ": " << action << std::endl;
    return RunDeployCommand(options_.command,
                            {directory_.PathOf(node.name), node.address.host, action});
  }

  // Waits until the node is in the state `goal`, is current, or needs an operator.
  absl::Status AwaitState(Target& target, Kind goal) const {
    const auto has_arrived = [&target, goal] {
      const Kind kind = target.state.kind;
      return kind == goal || kind == Kind::kCurrent || kind == Kind::kBlocked;
    };
    if (has_arrived()) return absl::OkStatus();
    return Await([&]() -> absl::Status {
      CAIRN_ASSIGN_OR_RETURN(target.state, InspectNode(directory_, *target.node));
      return has_arrived() ? absl::OkStatus() : absl::DeadlineExceededError("the wait timed out");
    });
  }

  // Sets `id` if the node is a member.
  absl::Status LeaseStop(const DefinedNode& node, int32_t& id) const {
    CAIRN_ASSIGN_OR_RETURN(Admin admin, FindAdmin());
    CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, admin.DescribeCluster());
    const NodeInfo* const member = FindMember(cluster, node);
    if (member == nullptr) return absl::OkStatus();  // nothing relies on it

    id = member->id;
    CAIRN_RETURN_IF_ERROR(
        cluster::StopError(CheckStopOf(cluster, id), cluster::NodeText(NodeId(id), member->name)));
    return admin.LeaseStop(id, kRestartLeaseMs);
  }

  // Its lease ends when its new process has registered.
  absl::Status CheckHasRejoined(const DefinedNode& node, int32_t id) const {
    CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, DescribeCluster());
    const NodeInfo* const member = FindMember(cluster, node);
    const bool is_back = member != nullptr && member->id == id && member->stop_lease_left_ms == 0;
    if (is_back) return absl::OkStatus();
    return absl::UnavailableError(base::StrCat("it has not rejoined as node ", id));
  }

  absl::Status CheckAllHaveJoined(ClusterInfo& cluster) const {
    CAIRN_ASSIGN_OR_RETURN(cluster, DescribeCluster());
    for (const DefinedNode& node : directory_.nodes()) {
      const NodeInfo* const member = FindMember(cluster, node);
      if (member != nullptr && member->gossip == "alive") continue;
      return absl::UnavailableError(
          base::StrCat(Describe(node), member == nullptr ? " has not joined" : " does not gossip",
                       "; see its log"));
    }
    return absl::OkStatus();
  }

  void CheckCluster() {
    ClusterInfo cluster;
    if (const absl::Status joined = Await([&] { return CheckAllHaveJoined(cluster); });
        !joined.ok()) {
      return result_.AddMissing(base::StrCat("cluster: ", joined.message()));
    }

    for (const NodeInfo& member : cluster.nodes) {
      const auto defines = [&member](const DefinedNode& node) {
        return RpcAddressOf(node.address) == member.address;
      };
      // A replaced node drains until its replicas are rebuilt.
      const bool is_gone = member.state != NodeState::kActive && !member.reachable;
      if (is_gone || std::ranges::any_of(directory_.nodes(), defines)) continue;
      result_.AddMissing(base::StrCat(member.name, " at ", member.address,
                                      ": this member has no files here; use --add ", member.address,
                                      ", or drain it"));
    }

    const absl::StatusOr<bool> has_new_key = AdoptKey();
    if (!has_new_key.ok()) {
      result_.AddMissing(
          base::StrCat("cluster: its gossip key is unknown: ", has_new_key.status().message()));
    } else if (*has_new_key) {
      result_.AddMissing("cluster: the files have just got its gossip key; deploy them again");
    }
  }

  ClusterDirectory& directory_;
  const DeployOptions& options_;
  CommandResult& result_;
  std::vector<Target> targets_;  // in the order of deployment
  bool may_restart_ = true;      // no step has failed
};

}  // namespace

absl::Status CheckNothingIsLost(ClusterDirectory& directory, const DeployOptions& options) {
  CommandResult unused;
  return Deployment(directory, options, unused).CheckNothingIsLost();
}

absl::Status DeployDirectory(ClusterDirectory& directory, const DeployOptions& options,
                             CommandResult& result) {
  return Deployment(directory, options, result).Run();
}

}  // namespace cairn::apps
