// Tells whether a node in this network namespace has peers. If none has, no cluster can expect a
// node at a loopback address, so a new node there may form its own at once. See docs/adr/0018.
#pragma once

#include <memory>
#include <string>

#include "consensus/peer/peer_transport.h"

namespace cairn::server {

// From its first dial on, holds an abstract Unix socket that AnyLocalNodeHasPeers finds. The kernel
// removes the socket when the process ends.
class AnnouncingDialer final : public consensus::PeerDialer {
 public:
  explicit AnnouncingDialer(std::unique_ptr<consensus::PeerDialer> dialer)
      : dialer_(std::move(dialer)) {}
  AnnouncingDialer(const AnnouncingDialer&) = delete;
  AnnouncingDialer& operator=(const AnnouncingDialer&) = delete;
  ~AnnouncingDialer() override;

  void Dial(const std::string& address, env::Network::ConnectCallback done) override;

 private:
  std::unique_ptr<consensus::PeerDialer> dialer_;
  int socket_ = -1;
};

// Also true if that cannot be determined.
bool AnyLocalNodeHasPeers();

}  // namespace cairn::server
