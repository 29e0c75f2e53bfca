// Joining: brings a node into its cluster, finds the other members under new addresses, and lets
// new nodes in.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "cluster/node/commands.h"
#include "cluster/node/node_core.h"
#include "cluster/node/registration.h"

namespace cairn::cluster {

class Formation;
class Greeter;
class Joiner;

class Joining {
 public:
  // The steps of a start. Node implements them, and Joining decides when they run.
  struct Steps {
    std::function<void(consensus::PeerIdentity)> start_transport;
    std::function<absl::Status(NodeId first_voter)> start_member;
  };
  Joining(NodeCore& core, Commands& commands, Registration& standing, Steps steps);

  // Starts as a member, founds a cluster, or begins to ask for admission. Blocks for the disk.
  absl::Status EnterCluster();
  // Runs on the controller's opener.
  void Stop();
  // Whether the node waits to found a cluster. Any thread.
  bool founding() const { return founding_; }
  // As PeerTransport::Handler::OnIntroduced.
  void OnIntroduced(const consensus::PeerIdentity& peer, const consensus::Meeting& meeting);
  // Runs on the controller's loop, every second.
  void GreetOthers();

 private:
  consensus::PeerIdentity Identity() const;
  absl::Status JoinFreshCluster();
  absl::Status FoundCluster();
  void AwaitExpectedNodes();
  void ExpectInGossip(const base::Uuid& cluster) const;
  void OnClusterHeard(const base::Uuid& cluster);
  absl::Status OnLetIn(const JoinResponse& response);
  // `peer` is a member of a cluster that this node does not belong to.
  void OnClusterMet(const consensus::PeerIdentity& peer, const consensus::Meeting& meeting,
                    bool is_new);
  bool HasOtherJoinAddresses() const;
  void OnUnprovenCall(const consensus::PeerIdentity& peer);
  void OnSameDirectory(const consensus::PeerIdentity& other);
  absl::Status CheckNewNode(const JoinRequest& join) const;
  void OnJoin(const JoinRequest& join, absl::AnyInvocable<void(absl::StatusOr<JoinResponse>)> done);

  NodeCore& core_;
  Commands& commands_;
  Registration& registration_;
  const Steps steps_;
  std::atomic<bool> founding_{false};
  base::Uuid awaited_at_start_;  // set before the transport starts
  // These three belong to the network's executor.
  std::set<std::string> own_addresses_;   // at which this node has called itself
  std::optional<int64_t> first_call_ns_;  // of a cluster that may be this node's own
  bool has_reported_call_ = false;
  std::shared_ptr<Joiner> joiner_;
  std::shared_ptr<Formation> formation_;  // null: the node waits for no other new nodes
  std::shared_ptr<Greeter> greeter_;
};

}  // namespace cairn::cluster
