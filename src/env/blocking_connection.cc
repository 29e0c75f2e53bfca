#include "env/blocking_connection.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/posix.h"

namespace cairn::env {
namespace {

// A socket whose calls wait until a common deadline.
class DeadlineSocket {
 public:
  DeadlineSocket(std::string address, int64_t deadline_ns)
      : address_(std::move(address)), deadline_ns_(deadline_ns) {}
  DeadlineSocket(const DeadlineSocket&) = delete;
  DeadlineSocket& operator=(const DeadlineSocket&) = delete;
  ~DeadlineSocket() { Close(); }

  absl::Status Connect(const addrinfo& to) {
    Close();
    fd_ = socket(to.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd_ < 0) return Error(errno);
    if (connect(fd_, to.ai_addr, to.ai_addrlen) != 0 && errno != EINPROGRESS) return Error(errno);
    CAIRN_RETURN_IF_ERROR(Await(POLLOUT));

    int error = 0;
    socklen_t size = sizeof error;
    if (getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
    return error == 0 ? absl::OkStatus() : Error(error);
  }

  absl::StatusOr<size_t> Receive(std::span<char> into) {
    while (true) {
      CAIRN_RETURN_IF_ERROR(Await(POLLIN));
      const ssize_t size = recv(fd_, into.data(), into.size(), 0);
      if (size >= 0) return static_cast<size_t>(size);
      if (errno != EAGAIN) return Error(errno);
    }
  }

  absl::Status Send(std::string_view bytes) {
    while (!bytes.empty()) {
      CAIRN_RETURN_IF_ERROR(Await(POLLOUT));
      const ssize_t size = send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (size < 0 && errno != EAGAIN) return Error(errno);
      if (size > 0) bytes.remove_prefix(static_cast<size_t>(size));
    }
    return absl::OkStatus();
  }

  void Close() {
    if (fd_ >= 0) close(std::exchange(fd_, -1));
  }
  const std::string& address() const { return address_; }

 private:
  absl::Status Await(int16_t events) {
    if (fd_ < 0) return absl::CancelledError("the connection is closed");
    while (true) {
      const int64_t left_ms = (deadline_ns_ - SystemClock().MonotonicNs()) / 1'000'000;
      if (left_ms <= 0) return Error(ETIMEDOUT);
      pollfd watched{.fd = fd_, .events = events, .revents = 0};
      const int ready = poll(&watched, 1, static_cast<int>(left_ms));
      if (ready > 0) return absl::OkStatus();
      if (ready < 0 && errno != EINTR) return Error(errno);
    }
  }

  absl::Status Error(int error) const {
    return absl::UnavailableError(
        base::StrCat(address_, ": ", std::generic_category().message(error)));
  }

  const std::string address_;
  const int64_t deadline_ns_;
  int fd_ = -1;
};

class BlockingConnection final : public Connection {
 public:
  BlockingConnection(std::shared_ptr<DeadlineSocket> socket, TaskThread& thread)
      : socket_(std::move(socket)), thread_(thread) {}
  ~BlockingConnection() override { socket_->Close(); }

  void Read(std::span<char> into, ReadCallback done) override {
    thread_.Post([socket = socket_, into, done = std::move(done)]() mutable {
      done(socket->Receive(into));
    });
  }

  void Write(std::vector<Slice> data, WriteCallback done) override {
    thread_.Post([socket = socket_, data = std::move(data), done = std::move(done)]() mutable {
      absl::Status status;
      for (const Slice& slice : data) {
        if (status.ok()) status = socket->Send(slice.view());
      }
      done(status);
    });
  }

  void Close() override { socket_->Close(); }
  const std::string& peer_address() const override { return socket_->address(); }
  std::optional<int> ReleaseDescriptor() override { return std::nullopt; }

 private:
  const std::shared_ptr<DeadlineSocket> socket_;  // pending tasks share it
  TaskThread& thread_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Connection>> ConnectBlocking(const HostPort& server,
                                                            TaskThread& thread,
                                                            int64_t timeout_ns) {
  auto socket = std::make_shared<DeadlineSocket>(FormatHostPort(server.host, server.port),
                                                 SystemClock().MonotonicNs() + timeout_ns);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string port = std::to_string(server.port);
  if (const int error = getaddrinfo(server.host.c_str(), port.c_str(), &hints, &found)) {
    return absl::UnavailableError(base::StrCat(socket->address(), ": ", gai_strerror(error)));
  }
  const absl::Cleanup free_addresses = [found] { freeaddrinfo(found); };

  absl::Status status;
  for (const addrinfo* address = found; address != nullptr; address = address->ai_next) {
    status = socket->Connect(*address);
    if (status.ok()) return std::make_unique<BlockingConnection>(std::move(socket), thread);
  }
  return status;
}

}  // namespace cairn::env
