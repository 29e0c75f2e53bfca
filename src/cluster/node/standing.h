// Standing: keeps the place of this node in its cluster right. Tells the cluster a new address,
// notices that the node was removed or belongs to another cluster, and comes back after a leave.
//
// Belongs to the controller's loop, but for the functions marked otherwise.
#pragma once

#include <atomic>
#include <map>
#include <string>

#include "cluster/node/commands.h"
#include "cluster/node/node_core.h"

namespace cairn::cluster {

class Standing {
 public:
  Standing(NodeCore& core, Commands& commands) : core_(core), commands_(commands) {}

  // Before the node is a member. Blocking for the disk.
  absl::Status Load();
  // Every second.
  void Look();
  // With each change of the metadata.
  void DescribeSelf(const Metadata& metadata);
  // The address that the metadata had for this node before; "": the same.
  const std::string& former_address() const { return former_address_; }
  // Other clusters that expect a node of theirs at this address, in words.
  const std::map<base::Uuid, std::string>& claims() const { return claims_; }

  // ---- any thread ----
  void OnExpectedElsewhere(const consensus::PeerIdentity& peer, NodeId as);
  void OnOtherClusterFound(const std::string& address, const base::Uuid& cluster);
  void OnRemoved();
  // This node wants to leave its cluster while it is stopped. It comes back with its next start,
  // whether the cluster has let it go by then or not. Blocking for the disk.
  absl::Status BeginToLeave();
  // After Node::Stop: forgets a cluster that this node is alone in and that holds nothing, or that
  // it has left, so that the next start joins anew. Errors: FAILED_PRECONDITION when the cluster
  // holds something; of the disk.
  absl::Status ForgetUnusedCluster();

 private:
  void CheckClusterToJoin();
  bool IsUnused(const Metadata& metadata) const;
  void ComeBack(const Metadata& metadata);

  NodeCore& core_;
  Commands& commands_;
  bool described_ = false;  // the command with this node's description is under way
  std::string former_address_;
  std::map<base::Uuid, std::string> claims_;
  std::map<std::string, base::Uuid> elsewhere_;  // addresses of members of other clusters
  std::atomic<bool> leaving_{false};             // as StableStore::IsLeaving, of the last run
  bool comes_back_ = false;                      // the command is under way
  bool left_ = false;      // the cluster removed this node as it had wanted when it stopped
  base::Uuid claimed_by_;  // the cluster that this one gives way to
};

}  // namespace cairn::cluster
