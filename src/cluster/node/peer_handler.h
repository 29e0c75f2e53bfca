// PeerHandler: decides which peers may connect, and hands their messages to the Raft groups and
// their calls to Peers.
//
// Runs on the network's executor; nothing here blocks.
#pragma once

#include <map>
#include <string>

#include "cluster/node/joining.h"
#include "cluster/node/node_core.h"
#include "cluster/node/registration.h"

namespace cairn::cluster {

class PeerHandler final : public consensus::PeerTransport::Handler {
 public:
  PeerHandler(NodeCore& core, Joining& joining, Registration& standing)
      : core_(core), joining_(joining), registration_(standing) {}

  std::string ClusterIdentity() const override { return core_.cluster_identity(); }
  std::string NameOf(NodeId node) const override { return core_.NameOf(node); }
  void OnIntroduced(const consensus::PeerIdentity& peer,
                    const consensus::Meeting& meeting) override {
    joining_.OnIntroduced(peer, meeting);
  }
  absl::Status ValidatePeer(const consensus::PeerIdentity& peer,
                            consensus::PeerPurpose purpose) override;
  void OnMessage(NodeId from, GroupId group, consensus::Message message) override {
    received_.push_back({from, group, std::move(message)});
  }
  void OnMessagesEnd() override { OnLaneMessages(std::exchange(received_, {})); }
  consensus::DiskMark MarkOf(NodeId peer) override;
  uint16_t LowestPeerVersion() override;
  absl::Status ValidateOwnMark(const consensus::PeerIdentity& peer,
                               const consensus::DiskMark& mark) override;
  void OnLaneMessages(std::vector<consensus::ReceivedMessage>&& messages) override;
  void OnLanesUp(NodeId peer) override { core_.host->heartbeats().NoteChange(peer); }
  void OnRequest(const consensus::PeerIdentity& from, uint16_t method, std::string payload,
                 consensus::PeerResponder responder) override;
  void OnPeerUp(const consensus::PeerIdentity& peer) override;
  void OnPeerDown(NodeId peer, const absl::Status& why) override;
  void OnRejected(consensus::PeerRejection kind, const std::string& address,
                  const absl::Status& why) override;

 private:
  // Returns false for a message that is left to the replica host.
  bool TakeHere(consensus::ReceivedMessage& received);

  NodeCore& core_;
  Joining& joining_;
  Registration& registration_;
  std::vector<consensus::ReceivedMessage> received_;   // in the current read
  std::map<std::string, int64_t> rejections_said_ms_;  // by error
};

}  // namespace cairn::cluster
