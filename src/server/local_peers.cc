#include "server/local_peers.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <fstream>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "env/posix.h"

namespace cairn::server {
namespace {

constexpr std::string_view kHasPeersPrefix = "cairn-has-peers/";

// Returns the socket, or -1.
int AnnounceThatNodeHasPeers() {
  const int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) return -1;
  sockaddr_un address{.sun_family = AF_UNIX};
  const std::string name = base::StrCat(kHasPeersPrefix, env::SystemRandom().Next());
  const size_t length = name.copy(&address.sun_path[1], sizeof(address.sun_path) - 1);
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + length);
  if (bind(descriptor, reinterpret_cast<const sockaddr*>(&address), size) == 0) return descriptor;
  close(descriptor);
  return -1;
}

}  // namespace

AnnouncingDialer::~AnnouncingDialer() {
  if (socket_ >= 0) close(socket_);
}

void AnnouncingDialer::Dial(const std::string& address, env::Network::ConnectCallback done) {
  // After a failure, the next dial tries again.
  if (socket_ < 0) socket_ = AnnounceThatNodeHasPeers();
  dialer_->Dial(address, std::move(done));
}

bool AnyLocalNodeHasPeers() {
  std::ifstream sockets("/proc/net/unix");
  for (std::string line; std::getline(sockets, line);) {
    if (line.contains(kHasPeersPrefix)) return true;
  }
  return !sockets.eof();
}

}  // namespace cairn::server
