#include "cluster/node/joining.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/data_directory.h"
#include "cluster/membership/cluster_choice.h"
#include "cluster/membership/formation.h"
#include "cluster/membership/gossip_membership.h"
#include "cluster/membership/joiner.h"
#include "cluster/peers/greeter.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/identity/cluster_identity.h"
#include "cluster/plan/validate.h"
#include "env/random_uuid.h"

namespace cairn::cluster {
namespace {

// Nodes that start together may be unavailable to each other for this long.
constexpr int64_t kQuietJoinMs = 15'000;

// True if asking again cannot change the cluster's answer.
bool IsRefusedForGood(const absl::Status& why) {
  const auto info = base::GetErrorInfo(why);
  return absl::IsInvalidArgument(why) || (info && info->reason == base::reason::kNodeRemoved);
}

}  // namespace

Joining::Joining(NodeCore& core, Commands& commands, Registration& standing, Steps steps)
    : core_(core), commands_(commands), registration_(standing), steps_(std::move(steps)) {
  core.peers.Serve<calls::Join>(
      [this](NodeId, const JoinRequest& join, auto respond) { OnJoin(join, std::move(respond)); });
  core.peers.Serve<calls::Greeting>([this](NodeId, NoPayload, auto respond) {
    std::string met;
    for (const std::string& address : core_.addresses.Met()) met += address + "\n";
    respond(std::move(met));
  });
  core.peers.Serve<calls::Form>([this](NodeId, FormRequest request, auto respond) {
    core_.host->opener(kControllerGroup)
        .Post([this, asked = std::move(request), answer = std::move(respond)]() mutable {
          if (formation_ != nullptr) return answer(formation_->Answer(asked));
          const auto& identity = core_.directory->identity();
          answer(FormAnswer{.node = identity.node_uuid,
                            .knows_cluster = identity.has_joined() || !identity.awaited.is_nil()});
        });
  });
}

void Joining::Stop() {
  if (joiner_ != nullptr) joiner_->Stop();
  if (formation_ != nullptr) formation_->Stop();
}

consensus::PeerIdentity Joining::Identity() const {
  const auto& identity = core_.directory->identity();
  return {.cluster = identity.cluster_id,
          .node_uuid = identity.node_uuid,
          .node = identity.node,
          .name = core_.options.description.name,
          .address = core_.options.description.rpc_address,
          .run = core_.run,
          .run_started_ms = core_.started_ms};
}

absl::Status Joining::EnterCluster() {
  const absl::Status described = ValidateDescription(core_.options.description);
  const auto& stored = core_.directory->identity();
  awaited_at_start_ = stored.awaited;
  ExpectInGossip(stored.has_joined() ? stored.cluster_id : stored.awaited);

  if (core_.directory->identity().has_joined()) {
    // The cluster keeps the node's previous description.
    if (!described.ok()) {
      core_.Event(EventLevel::kError, "the cluster rejected this node's registration",
                  {{"error", std::string(described.message())}});
    }
    steps_.start_transport(Identity());
    return steps_.start_member(core_.directory->identity().node == kFirstNode ? kFirstNode
                                                                              : NodeId());
  }

  CAIRN_RETURN_IF_ERROR(described);
  CAIRN_RETURN_IF_ERROR(core_.options.as_new_node);
  const base::Uuid awaited = core_.directory->identity().awaited;
  const uint32_t expect = core_.options.bootstrap_expect;
  const bool may_found = awaited.is_nil() && (expect > 0 || core_.options.bootstrap ||
                                              core_.options.join_addresses.empty());
  const bool founds_alone = may_found && expect <= 1;
  if (founds_alone && core_.options.found_after_ms == 0) {
    CAIRN_RETURN_IF_ERROR(JoinFreshCluster());
    steps_.start_transport(Identity());
    return steps_.start_member(kFirstNode);
  }

  steps_.start_transport(Identity());
  Joiner::Dependencies with;
  with.peers = &core_.peers;
  with.executor = &core_.host->opener(kControllerGroup);
  with.random = core_.dependencies.random;
  with.addresses = [this] { return core_.JoinCandidates(); };
  with.request = {core_.directory->identity().node_uuid, core_.options.description,
                  core_.options.security};
  with.joined = [this](const JoinResponse& response) { return OnLetIn(response); };
  with.refused = [this, began_ms = core_.NowMs()](const std::string& address,
                                                  const absl::Status& why) {
    if (IsRefusedForGood(why)) {
      return core_.End(NodeEnd::kRefused,
                       base::StrCat("the cluster at ", address,
                                    " rejected this node: ", base::StdView(why.message())));
    }
    // All nodes may have the same list of addresses.
    const bool is_self = base::StdView(why.message()).ends_with("is the caller itself");
    const bool expected =
        (is_self || absl::IsUnavailable(why)) && core_.NowMs() - began_ms < kQuietJoinMs;
    core_.Event(expected ? EventLevel::kInfo : EventLevel::kWarn, "not joined yet",
                {{"address", address}, {"error", std::string(why.message())}});
  };
  with.heard = [this](const base::Uuid& cluster) { OnClusterHeard(cluster); };

  if (!awaited.is_nil()) {
    core_.Event(EventLevel::kInfo, "waiting to join the cluster that was discovered earlier",
                {{"cluster", awaited.ToString()},
                 {"hint", "with an empty --data-dir, the node may form a cluster of its own"}});
  }
  if (may_found) with.found = [this] { return FoundCluster(); };
  if (founds_alone) {
    founding_ = true;
    with.found_after_ns = core_.options.found_after_ms * 1'000'000;
  }

  joiner_ = std::make_shared<Joiner>(std::move(with));
  if (may_found && !founds_alone) AwaitExpectedNodes();
  joiner_->Start();
  return absl::OkStatus();
}

void Joining::AwaitExpectedNodes() {
  const auto addresses = [this] {
    std::vector<std::string> all = core_.JoinCandidates();
    if (const auto& gossip = core_.dependencies.membership) {
      for (std::string& address : gossip->NewNodes()) all.push_back(std::move(address));
    }
    return all;
  };

  formation_ = std::make_shared<Formation>(Formation::Dependencies{
      .peers = &core_.peers,
      .executor = &core_.host->opener(kControllerGroup),
      .clock = core_.dependencies.clock,
      .node = core_.directory->identity().node_uuid,
      .address = core_.options.description.rpc_address,
      .expect = core_.options.bootstrap_expect,
      .security = core_.options.security,
      .listen_ns = core_.options.found_after_ms * 1'000'000,
      .addresses = addresses,
      .on_wait =
          [this](const std::string& why) {
            core_.Event(EventLevel::kInfo, "waiting to form a cluster", {{"why", why}});
          },
      .found = [this] { joiner_->Found(); }});
  formation_->Start();
}

absl::Status Joining::JoinFreshCluster() {
  const base::Uuid cluster = env::RandomUuid(*core_.dependencies.random);
  if (formation_ != nullptr) return core_.directory->JoinWithCofounders(cluster, kFirstNode);
  return core_.directory->Join(cluster, kFirstNode);
}

absl::Status Joining::FoundCluster() {
  absl::Status status = absl::OkStatus();
  if (!core_.directory->identity().has_joined()) status = JoinFreshCluster();
  if (status.ok()) status = steps_.start_member(kFirstNode);
  if (!status.ok()) {
    core_.Event(EventLevel::kError, "forming a cluster failed, to be tried again",
                {{"error", std::string(status.message())}});
    return status;
  }
  core_.transport->UpdateIdentity(Identity());
  core_.Event(EventLevel::kInfo, "formed a cluster",
              {{"cluster", core_.directory->identity().cluster_id.ToString()}});
  founding_ = false;
  return absl::OkStatus();
}

void Joining::ExpectInGossip(const base::Uuid& cluster) const {
  const auto& gossip = core_.dependencies.membership;
  if (gossip != nullptr && !cluster.is_nil()) gossip->Expect(cluster);
}

void Joining::OnClusterHeard(const base::Uuid& cluster) {
  if (formation_ != nullptr) formation_->Stop();
  ExpectInGossip(cluster);
  const absl::Status kept = core_.directory->Await(cluster);
  if (kept.ok()) return;
  core_.Event(EventLevel::kWarn, "cannot keep in mind that there is a cluster to join",
              {{"cluster", cluster.ToString()}, {"error", std::string(kept.message())}});
}

absl::Status Joining::OnLetIn(const JoinResponse& response) {
  if (formation_ != nullptr) formation_->Stop();
  absl::Status status = core_.directory->Join(response.cluster_id, response.node);
  if (status.ok()) status = steps_.start_member(NodeId());
  if (!status.ok()) {
    core_.Event(EventLevel::kError, "joining failed, to be tried again",
                {{"error", std::string(status.message())}});
    return status;
  }
  core_.transport->UpdateIdentity(Identity());
  core_.Event(EventLevel::kInfo, "joined",
              {{"cluster", response.cluster_id.ToString()},
               {"node_id", base::StrCat(response.node.value())},
               {"name", core_.options.description.name}});
  return absl::OkStatus();
}

// Runs on the network's executor, before the peer is validated.
void Joining::OnIntroduced(const consensus::PeerIdentity& peer, const consensus::Meeting& meeting) {
  if (peer.node_uuid == core_.directory->identity().node_uuid) {
    if (peer.run == core_.run && !meeting.dialled.empty()) own_addresses_.insert(meeting.dialled);
    return OnSameDirectory(peer);
  }
  if (peer.cluster.is_nil()) return;
  const bool is_new = joiner_ != nullptr && !core_.member;
  if (is_new || peer.cluster != core_.directory->identity().cluster_id) {
    return OnClusterMet(peer, meeting, is_new);
  }
  const auto view = core_.metadata();
  const NodeInfo* known = view->metadata.FindNode(peer.node);
  // The local metadata may be older than the peer. A node that has just joined or restarted knows
  // no member yet, and must answer the controller to learn of them.
  const bool member = known == nullptr ? peer.node.value() != 0 && peer.node != core_.id()
                                       : known->uuid == peer.node_uuid && known->may_connect();
  if (member && !peer.address.empty()) {
    core_.transport->SetPeer(peer.node, core_.addresses.Introduced(peer.node, peer.address));
  }
}

void Joining::OnClusterMet(const consensus::PeerIdentity& peer, const consensus::Meeting& meeting,
                           bool is_new) {
  const NodeOptions& options = core_.options;
  const ClusterChoice choice = ChooseCluster({.identity = options.cluster_identity,
                                              .node_name = options.description.name,
                                              .has_join_addresses = HasOtherJoinAddresses()},
                                             peer, meeting);
  if (is_new) {
    const bool is_awaited = peer.cluster == awaited_at_start_ &&
                            MatchIdentities(options.cluster_identity, peer.cluster_identity) !=
                                IdentityMatch::kDifferent;
    if (choice == ClusterChoice::kUnproven && !is_awaited) return OnUnprovenCall(peer);
    const bool may_join = choice == ClusterChoice::kOwn || is_awaited;
    if (peer.address.empty() || !may_join) return;
    founding_ = false;
    return joiner_->HeardMember(peer.cluster, peer.address);
  }

  if (choice == ClusterChoice::kOther) return;
  if (!meeting.dialled.empty())
    return registration_.OnOtherClusterFound(meeting.dialled, peer.cluster);
  if (meeting.target != NodeId()) registration_.OnExpectedElsewhere(peer, meeting.target, choice);
}

// All nodes may have the same list, with only the first node in it.
bool Joining::HasOtherJoinAddresses() const {
  const auto& gossip = core_.dependencies.membership;
  return std::ranges::any_of(core_.options.join_addresses, [&](const std::string& address) {
    const bool is_own = address == core_.options.description.rpc_address ||
                        own_addresses_.contains(address) ||
                        (gossip != nullptr && gossip->LeadsToSelf(address));
    return !is_own;
  });
}

// The caller's clients may know this address, so a second cluster here could take their records.
void Joining::OnUnprovenCall(const consensus::PeerIdentity& peer) {
  founding_ = false;
  joiner_->PostponeFounding();

  // A cluster often calls its new member before that one has tried its join addresses.
  constexpr int64_t kUsualJoinNs = 10'000'000'000;
  const int64_t now_ns = core_.dependencies.clock->MonotonicNs();
  if (!first_call_ns_) first_call_ns_ = now_ns;
  if (now_ns - *first_call_ns_ < kUsualJoinNs || has_reported_call_) return;

  has_reported_call_ = true;
  core_.Event(EventLevel::kWarn, "a cluster expects a member here, but no join address leads to it",
              {{"cluster", peer.cluster.ToString()},
               {"caller", peer.address},
               {"hint", "if this node replaces that member, add the caller to start_join_addrs"}});
}

// Two processes with copies of one data directory look like one node, and each would acknowledge
// records that the other never gets. The process that started later ends. Both reach that decision,
// in whichever order they learn of each other.
void Joining::OnSameDirectory(const consensus::PeerIdentity& other) {
  if (other.run.is_nil() || other.run == core_.run) return;  // this process has called itself
  const auto age = [](int64_t started_ms, const base::Uuid& run) {
    return std::tuple(started_ms, run.ToString());
  };
  const std::string both =
      base::StrCat("one at ", other.address, " and one at ", core_.options.description.rpc_address);
  if (age(other.run_started_ms, other.run) < age(core_.started_ms, core_.run)) {
    return core_.End(
        NodeEnd::kCopied,
        base::StrCat("two processes are running with copies of the same data directory, ", both,
                     "; this one started later and is exiting. Keep its directory until you know "
                     "which one is the copy; with a new --data-dir it joins as a new node"));
  }
  core_.Event(EventLevel::kError, "two processes run with copies of one data directory",
              {{"error", base::StrCat(both, "; the other one started later and must be stopped")}});
}

void Joining::GreetOthers() {
  if (greeter_ == nullptr) {
    greeter_ =
        std::make_shared<Greeter>(Greeter::Dependencies{.peers = &core_.peers,
                                                        .executor = &core_.loop(),
                                                        .clock = core_.dependencies.clock,
                                                        .random = core_.dependencies.random});
  }

  std::set<std::string> strange;
  for (std::string& address : core_.JoinCandidates()) strange.insert(std::move(address));
  if (!registration_.former_address().empty()) strange.insert(registration_.former_address());
  const auto view = core_.metadata();
  for (const auto& [node, info] : view->metadata.nodes) {
    if (node != core_.id() && core_.transport->Trouble(node).empty()) {
      strange.erase(info.description.rpc_address);
    }
  }

  const bool alone = core_.LeaderOf(kControllerGroup).value() == 0;
  if (alone) {
    // A node that introduced itself may know the leader's address.
    for (std::string& address : core_.addresses.Met()) strange.insert(std::move(address));
  }

  strange.erase(core_.options.description.rpc_address);
  greeter_->Poll(std::move(strange), alone);
}

absl::Status Joining::CheckNewNode(const JoinRequest& join) const {
  CAIRN_RETURN_IF_ERROR(core_.gate->CheckCaughtUp());
  const auto view = core_.metadata();
  if (view->metadata.cluster_id.is_nil()) return absl::UnavailableError("the cluster is forming");
  CAIRN_RETURN_IF_ERROR(CheckSecurity(view->metadata.settings, join.security));

  // An admitted node asks again if it has missed the answer.
  const bool is_known = view->metadata.FindNodeByUuid(join.node_uuid) != nullptr;
  if (is_known || !core_.dependencies.check_admission) return absl::OkStatus();
  const absl::Status may_admit = core_.dependencies.check_admission();
  if (may_admit.ok()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      base::StrCat(NodeText(core_.id(), core_.options.description.name),
                   " admits no new node: ", may_admit.message()));
}

void Joining::OnJoin(const JoinRequest& join,
                     absl::AnyInvocable<void(absl::StatusOr<JoinResponse>)> done) {
  if (absl::Status fit = CheckNewNode(join); !fit.ok()) return done(std::move(fit));
  commands_.Run(
      RegisterNode{.uuid = join.node_uuid, .node = join.node, .replaces = {}},
      [this, then = std::move(done)](const absl::StatusOr<CommandResult>& result) mutable {
        if (!result.ok()) return then(result.status());
        then(JoinResponse{core_.metadata()->metadata.cluster_id, result->node});
      });
}

}  // namespace cairn::cluster
