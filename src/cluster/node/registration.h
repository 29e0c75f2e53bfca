// Registration: keeps this node's entry in the cluster correct. It reports a new address, notices
// that the node was removed or belongs to another cluster, and cancels a leave after a restart.
//
// Belongs to the controller's loop, except the functions marked otherwise.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/membership/cluster_choice.h"
#include "cluster/node/commands.h"
#include "cluster/node/health_check.h"
#include "cluster/node/node_core.h"

namespace cairn::cluster {

inline constexpr NodeId kFirstNode{1};  // founds the cluster

class Registration {
 public:
  Registration(NodeCore& core, Commands& commands, const HealthCheck& health)
      : core_(core), commands_(commands), health_(health) {}

  // Call it before the node becomes a member. Blocks for the disk.
  absl::Status Load();
  // Every second.
  void Poll();
  // Call it after each change of the metadata.
  void DescribeSelf(const Metadata& metadata);
  // Likewise. After a restart, the node must refuse lost nodes before it has the metadata.
  void RememberLostNodes(const Metadata& metadata);
  // Errors: INVALID_ARGUMENT if this node may not run in a cluster with these settings.
  absl::Status CheckOwnSecurity(const ClusterSettings& settings) const;
  // Call it after each change of the metadata. Ends the node if it has too little security.
  void FollowSecurityMode(const Metadata& metadata);
  // This node's previous address in the metadata, or "" if it has not changed.
  const std::string& former_address() const { return former_address_; }
  // Other clusters that expect a member at this address, each with a description.
  const std::map<base::Uuid, std::string>& claims() const { return claims_; }

  // ---- any thread ----
  void OnExpectedElsewhere(const consensus::PeerIdentity& peer, NodeId as, ClusterChoice choice);
  void OnOtherClusterFound(const std::string& address, const base::Uuid& cluster);
  // kMoved: no group relies on this node's replicas, so it may discard them.
  enum class Replicas : uint8_t { kUnknown, kMoved };
  void OnRemoved(Replicas replicas);
  // Notes on disk that this node leaves its cluster as it stops. It comes back with its next start,
  // whether or not the cluster has removed it by then. Blocks for the disk.
  absl::Status BeginToLeave();
  // Call it after Node::Stop. Forgets an empty cluster of one, or a cluster that this node has
  // left, so that the next start joins anew. Errors: FAILED_PRECONDITION when the cluster holds
  // data; those of the disk.
  absl::Status ForgetUnusedCluster();

 private:
  void CheckIdentity(const Metadata& metadata);
  void CheckClusterToJoin();
  bool HasOtherMembers() const;
  std::optional<bool> IsUnused() const;
  void ComeBack(const Metadata& metadata);
  void Update(const Metadata& metadata);
  // The command that brings this node's marks and stop lease up to date, if they are not.
  std::optional<Command> NextUpdate(const Metadata& metadata);

  NodeCore& core_;
  Commands& commands_;
  const HealthCheck& health_;
  bool described_ = false;  // the command with this node's description is under way
  bool reported_other_cluster_ = false;
  bool reported_other_identity_ = false;
  SecurityMode logged_mode_ = 0;
  std::optional<SecurityMode> lowered_before_start_;  // absent: the node has not caught up yet
  SecurityMode lowered_ = 0;                          // as in the metadata
  int64_t lowered_since_ms_ = 0;
  std::string former_address_;
  std::map<base::Uuid, std::string> claims_;
  std::map<std::string, base::Uuid> elsewhere_;  // addresses of members of other clusters
  std::atomic<bool> leaving_{false};             // StableStore::IsLeaving of the last run
  bool comes_back_ = false;                      // the command that cancels the leave is under way
  bool left_ = false;                       // the cluster removed this node, which is to rejoin
  bool updates_ = false;                    // the command of NextUpdate is under way
  std::optional<StopLease> earlier_lease_;  // of the last run; absent: not known yet
  std::set<NodeId> remembered_lost_;
  telemetry::DutyItem lost_nodes_duty_{core_.duties, telemetry::Duty::kNodeState,
                                       "the list of lost nodes"};
  base::Uuid claimed_by_;  // the cluster that this one gives way to
};

}  // namespace cairn::cluster
