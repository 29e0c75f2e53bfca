#include "cluster/node/peer_handler.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/rollback/rollback_watch.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kSayAgainMs = 60'000;
// Limits the different rejections that are logged in that time, so that a broken peer cannot fill
// the log. All rejections are counted.
constexpr size_t kMaxRejectionsSaid = 100;
// Part of the protocol: a refusal carries only its text, and a removed node may discard its data
// only after these words. Releases before 0.5 do not send them.
constexpr std::string_view kAfterItsReplicasMoved = " after its replicas had moved";
// Members call a new node before it has stored its ID. If it cannot join, it warns itself.
constexpr std::string_view kHasNoIdYet = "this is node 0, not ";
// A node's own address may be among those to join.
constexpr std::string_view kCalledItself = "is the caller itself";

}  // namespace

// A node that the cluster has removed is not let in again.
absl::Status PeerHandler::ValidatePeer(const consensus::PeerIdentity& peer,
                                       consensus::PeerPurpose /*purpose*/) {
  if (peer.node.value() == 0) return absl::OkStatus();
  const auto view = core_.metadata();
  const NodeInfo* known = view->metadata.FindNode(peer.node);
  // An unknown node is newer than the local metadata.
  if (known != nullptr && known->uuid != peer.node_uuid) {
    return absl::FailedPreconditionError(base::StrCat(
        view->metadata.NodeText(peer.node), " has data directory ", known->uuid.ToString(),
        ", not ", peer.node_uuid.ToString(), "; a wiped node joins as a new node"));
  }
  const bool lost = (known != nullptr && known->fence == Fence::kLost) ||
                    (core_.member && core_.lost.contains(peer.node));
  const bool is_former_member = known != nullptr && !known->is_member();
  if (!lost && !is_former_member) return absl::OkStatus();
  return base::MakeError(absl::StatusCode::kFailedPrecondition,
                         base::StrCat(NodeText(peer.node, peer.name), " was removed",
                                      lost ? "" : kAfterItsReplicasMoved),
                         base::reason::kNodeRemoved,
                         {{"node_id", base::StrCat(peer.node.value())}});
}

// A node that returns with an earlier release and an old copy of its disk must get no vote.
uint16_t PeerHandler::LowestPeerVersion() {
  if (core_.requires_level_9) return consensus::kPeerVersionWithLevel9;
  return core_.requires_level_8 ? consensus::kPeerVersionWithLevel8 : consensus::kPeerVersionMin;
}

consensus::DiskMark PeerHandler::MarkOf(NodeId peer) { return core_.rollback->MarkOf(peer); }

absl::Status PeerHandler::ValidateOwnMark(const consensus::PeerIdentity& peer,
                                          const consensus::DiskMark& mark) {
  return core_.rollback->ValidateOwnMark(peer, mark);
}

void PeerHandler::OnLaneMessages(std::vector<consensus::ReceivedMessage>&& messages) {
  // A removed node or a copy ignores Raft messages. Two such nodes could form a majority of an old
  // configuration.
  if (!core_.member || core_.ended) return;
  std::erase_if(messages, [this](consensus::ReceivedMessage& one) { return TakeHere(one); });
  if (!messages.empty()) core_.host->Deliver(std::move(messages));
}

bool PeerHandler::TakeHere(consensus::ReceivedMessage& received) {
  if (const absl::Status sane = consensus::CheckMessage(received.message); !sane.ok()) {
    core_.Event(EventLevel::kError, "impossible message",
                {{"from", base::StrCat(received.from.value())},
                 {"from_name", core_.NameOf(received.from)},
                 {"group", base::StrCat(received.group.value())},
                 {"error", std::string(sane.message())}});
    return true;
  }
  if (received.group != kControllerGroup ||
      std::holds_alternative<consensus::NodeHeartbeat>(received.message))
    return false;
  core_.loop().Post([this, one = std::move(received)]() mutable {
    // Otherwise the kept history's leader could make a voter of a node that is about to forget.
    if (core_.rollback->is_found()) return;
    core_.controller->replica().Receive(one.from, std::move(one.message));
  });
  return true;
}

void PeerHandler::OnRequest(const consensus::PeerIdentity& from, uint16_t method,
                            std::string payload, consensus::PeerResponder responder) {
  core_.peers.Answer(method, from.node, std::move(payload), std::move(responder), core_.member);
}

void PeerHandler::OnPeerUp(const consensus::PeerIdentity& peer) {
  core_.Event(EventLevel::kInfo, "peer up",
              {{"node_id", base::StrCat(peer.node.value())},
               {"name", peer.name},
               {"address", peer.address}});
}

void PeerHandler::OnPeerDown(NodeId peer, const absl::Status& why) {
  core_.host->heartbeats().NoteDisconnected(peer);
  core_.Event(EventLevel::kWarn, "peer down",
              {{"node_id", base::StrCat(peer.value())},
               {"name", core_.NameOf(peer)},
               {"error", std::string(why.message())}});
}

void PeerHandler::OnRejected(consensus::PeerRejection kind, const std::string& address,
                             const absl::Status& why) {
  const auto info = base::GetErrorInfo(why);
  const bool removed = info && info->reason == base::reason::kNodeRemoved;
  if (removed && kind == consensus::PeerRejection::kRefusedByPeer) {
    const bool moved =
        base::StdView(why.message()).find(kAfterItsReplicasMoved) != std::string::npos;
    return registration_.OnRemoved(moved ? Registration::Replicas::kMoved
                                         : Registration::Replicas::kUnknown);
  }

  // The same peer calls again every second.
  const int64_t now_ms = core_.NowMs();
  std::erase_if(rejections_said_ms_,
                [&](const auto& said) { return now_ms - said.second > kSayAgainMs; });
  if (rejections_said_ms_.size() >= kMaxRejectionsSaid) return;
  const bool is_new = rejections_said_ms_.emplace(std::string(why.message()), now_ms).second;
  if (!is_new) return;

  const std::string_view text = base::StdView(why.message());
  const bool expected = text.contains(kHasNoIdYet) || text.ends_with(kCalledItself);
  core_.Event(expected ? EventLevel::kInfo : EventLevel::kWarn, "peer connection rejected",
              {{"kind", std::string(consensus::ToString(kind))},
               {"address", address},
               {"error", std::string(why.message())}});
}

}  // namespace cairn::cluster
