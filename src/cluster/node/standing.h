// Standing: keeps this node's entry in the cluster correct. It reports a new address, notices that
// the node was removed or belongs to another cluster, and cancels a leave after a restart.
//
// Belongs to the controller's loop, except the functions marked otherwise.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <string>

#include "cluster/node/commands.h"
#include "cluster/node/node_core.h"

namespace cairn::cluster {

inline constexpr NodeId kFirstNode{1};  // founds the cluster

class Standing {
 public:
  Standing(NodeCore& core, Commands& commands) : core_(core), commands_(commands) {}

  // Call it before the node becomes a member. Blocks for the disk.
  absl::Status Load();
  // Every second.
  void Look();
  // Call it after each change of the metadata.
  void DescribeSelf(const Metadata& metadata);
  // This node's previous address in the metadata, or "" if it has not changed.
  const std::string& former_address() const { return former_address_; }
  // Other clusters that expect a member at this address, each with a description.
  const std::map<base::Uuid, std::string>& claims() const { return claims_; }

  // ---- any thread ----
  void OnExpectedElsewhere(const consensus::PeerIdentity& peer, NodeId as);
  void OnOtherClusterFound(const std::string& address, const base::Uuid& cluster);
  void OnRemoved();
  // Notes on disk that this node leaves its cluster as it stops. It comes back with its next start,
  // whether or not the cluster has removed it by then. Blocks for the disk.
  absl::Status BeginToLeave();
  // Call it after Node::Stop. Forgets an empty cluster of one, or a cluster that this node has
  // left, so that the next start joins anew. Errors: FAILED_PRECONDITION when the cluster holds
  // data; those of the disk.
  absl::Status ForgetUnusedCluster();

 private:
  void CheckClusterToJoin();
  bool HasOtherMembers() const;
  std::optional<bool> IsUnused() const;
  void ComeBack(const Metadata& metadata);

  NodeCore& core_;
  Commands& commands_;
  bool described_ = false;  // the command with this node's description is under way
  bool reported_other_cluster_ = false;
  std::string former_address_;
  std::map<base::Uuid, std::string> claims_;
  std::map<std::string, base::Uuid> elsewhere_;  // addresses of members of other clusters
  std::atomic<bool> leaving_{false};             // StableStore::IsLeaving of the last run
  bool comes_back_ = false;                      // the command that cancels the leave is under way
  bool left_ = false;                            // the cluster removed this node at its own request
  base::Uuid claimed_by_;                        // the cluster that this one gives way to
};

}  // namespace cairn::cluster
