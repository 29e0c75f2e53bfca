// The small types of peer_transport.h.
#include <utility>

#include "base/check.h"
#include "consensus/peer/peer_transport.h"

namespace cairn::consensus {

std::string_view ToString(PeerRejection kind) {
  switch (kind) {
    case PeerRejection::kBadChecksum:
      return "bad_checksum";
    case PeerRejection::kMalformed:
      return "malformed";
    case PeerRejection::kOversized:
      return "oversized";
    case PeerRejection::kTruncated:
      return "truncated";
    case PeerRejection::kUnexpected:
      return "unexpected";
    case PeerRejection::kWrongVersion:
      return "wrong_version";
    case PeerRejection::kWrongCluster:
      return "wrong_cluster";
    case PeerRejection::kWrongTarget:
      return "wrong_target";
    case PeerRejection::kNotAllowed:
      return "not_allowed";
    case PeerRejection::kHandshakeTimeout:
      return "handshake_timeout";
    case PeerRejection::kOverloaded:
      return "overloaded";
    case PeerRejection::kRefusedByPeer:
      return "refused_by_peer";
  }
  return "unknown";
}

void PlainDialer::Dial(const std::string& address, env::Network::ConnectCallback done) {
  network_.Connect(
      address, [first_byte = first_byte_, done = std::move(done)](
                   absl::StatusOr<std::unique_ptr<env::Connection>> connected) mutable {
        if (!connected.ok()) return done(connected.status());
        // Shared because both the callback and the Write that it completes need it.
        auto connection = std::make_shared<std::unique_ptr<env::Connection>>(*std::move(connected));
        env::Connection& writer = **connection;
        writer.Write(std::string(1, first_byte),
                     [done = std::move(done), connection](const absl::Status& status) mutable {
                       if (!status.ok()) return done(status);
                       done(std::move(*connection));
                     });
      });
}

PeerResponder::~PeerResponder() {
  if (answer_) Respond(absl::UnavailableError("the request was dropped"));
}

void PeerResponder::Respond(absl::StatusOr<std::string> result) {
  CAIRN_CHECK(answer_, "one answer to one request");
  std::exchange(answer_, {})(std::move(result));
}

}  // namespace cairn::consensus
