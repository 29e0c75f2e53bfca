#include "env/asio_network.h"

#include <fcntl.h>
#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/asio_address.h"
#include "env/host_port.h"
#include "env/loop_turn.h"
#include "env/posix.h"
#include "env/resolver.h"

namespace cairn::env {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

// The kernel cuts this down to net.core.somaxconn (4096 by default).
constexpr int kListenBacklog = 4096;

absl::StatusCode CodeOf(const error_code& error) {
  if (error.category() != boost::system::system_category()) {
    return absl::StatusCode::kUnavailable;  // name resolution
  }
  switch (error.value()) {
    case ECANCELED:
      return absl::StatusCode::kCancelled;
    case EADDRINUSE:
      return absl::StatusCode::kAlreadyExists;
    case EADDRNOTAVAIL:  // the interface may not be up yet, or all local ports are in use
      return absl::StatusCode::kUnavailable;
    case EACCES:
    case EPERM:
      return absl::StatusCode::kPermissionDenied;
    case EMFILE:
    case ENFILE:
    case ENOBUFS:
    case ENOMEM:
      return absl::StatusCode::kResourceExhausted;
    case ECONNREFUSED:
    case ECONNRESET:
    case ECONNABORTED:
    case EPIPE:
    case ETIMEDOUT:
    case EHOSTUNREACH:
    case ENETUNREACH:
    case ENETDOWN:
    case ENOTCONN:
      return absl::StatusCode::kUnavailable;
    default:
      return absl::StatusCode::kInternal;
  }
}

absl::Status NetworkError(const error_code& error, std::string_view operation,
                          std::string_view address) {
  return absl::Status(CodeOf(error), base::StrCat(operation, " ", address, ": ", error.message()));
}

absl::Status Cancelled(std::string_view operation, std::string_view address) {
  return absl::CancelledError(base::StrCat(operation, " ", address, ": closed"));
}

std::string ToString(const tcp::endpoint& endpoint) {
  return FormatEndpoint(endpoint.address(), endpoint.port());
}

void SetCloseOnExec(int descriptor) { ::fcntl(descriptor, F_SETFD, FD_CLOEXEC); }

// The kernel charges its send buffers to the container, and would queue megabytes for each client
// that reads slowly. Bytes in flight are not limited.
void LimitUnsentBytes(int descriptor) {
  constexpr int kUnsentBytes = 128 << 10;
  // A failure only leaves the kernel's default.
  ::setsockopt(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kUnsentBytes, sizeof(kUnsentBytes));
}

// Slices in one system call: the same number as Asio uses.
constexpr size_t kSlicesAtOnce = 64;

class AsioConnection final : public Connection {
 public:
  AsioConnection(tcp::socket socket, std::string peer)
      : state_(std::make_shared<State>(std::move(socket), std::move(peer))) {
    error_code ignored;  // a socket that is already reset says so at its first Read
    state_->socket.set_option(tcp::no_delay(true), ignored);
    SetCloseOnExec(state_->socket.native_handle());
  }
  ~AsioConnection() override { AsioConnection::Close(); }
  AsioConnection(const AsioConnection&) = delete;
  AsioConnection& operator=(const AsioConnection&) = delete;

  void Read(std::span<char> into, ReadCallback done) override {
    CAIRN_CHECK(!state_->reading, "one Read at a time");
    CAIRN_CHECK(!into.empty(), "0 bytes read mean that the peer has closed");
    state_->reading = true;
    state_->socket.async_read_some(asio::buffer(into.data(), into.size()),
                                   InTurn([state = state_, done = std::move(done)](
                                              const error_code& error, size_t size) mutable {
                                     state->reading = false;
                                     if (state->closed) {
                                       done(Cancelled("read from", state->peer));
                                     } else if (error == asio::error::eof) {
                                       done(size_t{0});
                                     } else if (error) {
                                       done(NetworkError(error, "read from", state->peer));
                                     } else {
                                       done(size);
                                     }
                                   }));
  }

  void Write(std::vector<Slice> data, WriteCallback done) override {
    CAIRN_CHECK(!state_->writing, "one Write at a time");
    state_->writing = true;
    state_->data = std::move(data);
    state_->buffers.clear();
    for (const Slice& slice : state_->data) {
      state_->buffers.push_back(asio::buffer(slice.view().data(), slice.size()));
    }
    state_->unsent = state_->buffers;
    // Asio would wake the loop's own thread just to say that the bytes are gone.
    if (Executor* const borrowed = LoopTurn::Borrowed(); borrowed != nullptr && state_->SendNow()) {
      return borrowed->Post(
          [state = state_, done = std::move(done)]() mutable { state->EndWrite({}, done); });
    }
    WriteRest(state_, std::move(done));
  }

  void Close() override {
    state_->closed = true;
    error_code ignored;  // close releases the descriptor even when it fails
    state_->socket.close(ignored);
  }

  int64_t opened_ns() const override { return opened_ns_; }
  const std::string& peer_address() const override { return state_->peer; }

  uint64_t DeliveredBytes() override {
    int queued = 0;
    if (state_->closed || ::ioctl(state_->socket.native_handle(), SIOCOUTQ, &queued) != 0)
      queued = 0;
    return state_->sent_bytes - std::min(state_->sent_bytes, static_cast<uint64_t>(queued));
  }

  std::optional<int> ReleaseDescriptor() override {
    CAIRN_CHECK(!state_->reading && !state_->writing, "an operation still uses the descriptor");
    if (state_->closed) return std::nullopt;
    state_->closed = true;
    error_code error;
    const int descriptor = state_->socket.release(error);
    if (error) return std::nullopt;
    ::fcntl(descriptor, F_SETFL, ::fcntl(descriptor, F_GETFL) | O_NONBLOCK);
    return descriptor;
  }

 private:
  // Shared with the handlers of pending operations, which may outlive the connection.
  struct State {
    State(tcp::socket s, std::string p) : socket(std::move(s)), peer(std::move(p)) {}

    // Returns whether the kernel took all unsent bytes at once. Errors are left to WriteRest.
    bool SendNow() {
      if (closed || unsent.size() > kSlicesAtOnce) return false;
      std::array<iovec, kSlicesAtOnce> pieces;
      std::ranges::transform(unsent, pieces.begin(), [](const asio::const_buffer& buffer) {
        return iovec{const_cast<void*>(buffer.data()), buffer.size()};
      });
      const msghdr message{.msg_iov = pieces.data(), .msg_iovlen = unsent.size()};
      const ssize_t sent = ::sendmsg(socket.native_handle(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
      return sent >= 0 && NoteSent(static_cast<size_t>(sent));
    }

    // Returns whether everything is sent.
    bool NoteSent(size_t bytes) {
      sent_bytes += bytes;
      while (!unsent.empty() && unsent.front().size() <= bytes) {
        bytes -= unsent.front().size();
        unsent = unsent.subspan(1);
      }
      if (!unsent.empty()) unsent.front() += bytes;
      return unsent.empty();
    }

    void EndWrite(const error_code& error, WriteCallback& done) {
      writing = false;
      data.clear();
      if (closed) return done(Cancelled("write to", peer));
      done(error ? NetworkError(error, "write to", peer) : absl::OkStatus());
    }

    tcp::socket socket;
    const std::string peer;
    std::vector<Slice> data;                  // the bytes of the pending Write
    std::vector<asio::const_buffer> buffers;  // the same, in Asio's form
    std::span<asio::const_buffer> unsent;     // the unsent rest of `buffers`
    uint64_t sent_bytes = 0;                  // that the kernel has taken
    bool reading = false;
    bool writing = false;
    bool closed = false;
  };

  // Step by step, because the steps of Asio's async_write would use the socket outside of the turn.
  static void WriteRest(const std::shared_ptr<State>& state, WriteCallback done) {
    const std::span<const asio::const_buffer> some =
        state->unsent.first(std::min(state->unsent.size(), kSlicesAtOnce));
    state->socket.async_write_some(
        some, InTurn([state, done = std::move(done)](const error_code& error, size_t sent) mutable {
          if (error || state->closed || state->NoteSent(sent)) return state->EndWrite(error, done);
          WriteRest(state, std::move(done));
        }));
  }

  const std::shared_ptr<State> state_;
  const int64_t opened_ns_ = SystemClock().MonotonicNs();
};

class AsioListener final : public Listener {
 public:
  AsioListener(tcp::acceptor acceptor, std::string address)
      : state_(std::make_shared<State>(std::move(acceptor), std::move(address))) {}
  ~AsioListener() override { AsioListener::Close(); }
  AsioListener(const AsioListener&) = delete;
  AsioListener& operator=(const AsioListener&) = delete;

  void Accept(AcceptCallback done) override {
    CAIRN_CHECK(!state_->accepting, "one Accept at a time");
    state_->accepting = true;
    state_->acceptor.async_accept(InTurn([state = state_, done = std::move(done)](
                                             const error_code& error, tcp::socket socket) mutable {
      state->accepting = false;
      if (state->closed) return done(Cancelled("accept on", state->address));
      if (error) return done(NetworkError(error, "accept on", state->address));
      LimitUnsentBytes(socket.native_handle());
      error_code gone;  // the peer may have reset the connection already
      const tcp::endpoint peer = socket.remote_endpoint(gone);
      done(std::make_unique<AsioConnection>(std::move(socket), gone ? "unknown" : ToString(peer)));
    }));
  }

  void Close() override {
    state_->closed = true;
    error_code ignored;
    state_->acceptor.close(ignored);
  }

  const std::string& local_address() const override { return state_->address; }

 private:
  struct State {
    State(tcp::acceptor a, std::string s) : acceptor(std::move(a)), address(std::move(s)) {}
    tcp::acceptor acceptor;
    const std::string address;
    bool accepting = false;
    bool closed = false;
  };

  const std::shared_ptr<State> state_;  // shared with the handler of a pending Accept
};

error_code ListenOn(tcp::acceptor& acceptor, const tcp::endpoint& endpoint) {
  error_code error;
  if (acceptor.open(endpoint.protocol(), error)) return error;
  SetCloseOnExec(acceptor.native_handle());
  // So that a restart need not wait for the old connections' TIME_WAIT; Linux still refuses a
  // second listener on the port.
  if (acceptor.set_option(tcp::acceptor::reuse_address(true), error)) return error;
  if (acceptor.bind(endpoint, error)) return error;
  acceptor.listen(kListenBacklog, error);
  return error;
}

// A loop's resolver, which stops before the loop's handlers are destroyed. Asio's own looks up one
// name at a time, and the loop's end waits for it.
class ResolverService final : public asio::execution_context::service {
 public:
  static inline asio::execution_context::id id;  // Asio requires this name

  explicit ResolverService(asio::execution_context& context) : service(context) {}
  Resolver& resolver() { return resolver_; }

 private:
  void shutdown() override { resolver_.Stop(); }

  Resolver resolver_;
};

// Connects to the first of a name's addresses that answers. Each attempt begins when the previous
// one has failed or is slow, because a firewall may drop one address family (RFC 8305).
class ConnectRace : public std::enable_shared_from_this<ConnectRace> {
 public:
  ConnectRace(asio::io_context& io, std::string address, std::vector<tcp::endpoint> endpoints,
              Network::ConnectCallback done)
      : address_(std::move(address)),
        endpoints_(std::move(endpoints)),
        done_(std::move(done)),
        timer_(io) {
    sockets_.reserve(endpoints_.size());  // they must not move
  }

  void TryNext() {
    constexpr std::chrono::milliseconds kHeadStart(250);
    const size_t index = sockets_.size();
    if (!done_ || index == endpoints_.size()) return;

    sockets_.emplace_back(timer_.get_executor())
        .async_connect(endpoints_[index],
                       InTurn([self = shared_from_this(), index](const error_code& error) {
                         self->OnEnd(index, error);
                       }));
    if (sockets_.size() == endpoints_.size()) return;
    timer_.expires_after(kHeadStart);
    timer_.async_wait(InTurn([self = shared_from_this()](const error_code& cancelled) {
      if (!cancelled) self->TryNext();
    }));
  }

 private:
  void OnEnd(size_t index, const error_code& error) {
    if (!done_) return;
    if (error && ++failures_ < endpoints_.size()) return TryNext();

    Network::ConnectCallback done = std::exchange(done_, nullptr);
    timer_.cancel();
    if (error) return done(NetworkError(error, "connect to", address_));

    tcp::socket winner = std::move(sockets_[index]);
    error_code ignored;  // close releases the descriptor even when it fails
    for (tcp::socket& other : sockets_) other.close(ignored);
    done(std::make_unique<AsioConnection>(std::move(winner), ToString(endpoints_[index])));
  }

  const std::string address_;
  const std::vector<tcp::endpoint> endpoints_;  // at least one
  Network::ConnectCallback done_;               // null once it has been called
  asio::steady_timer timer_;
  std::vector<tcp::socket> sockets_;  // of the attempts so far
  size_t failures_ = 0;
};

// `address` is the one that the caller has named.
void ConnectToAny(asio::io_context& io, const std::string& address, uint16_t port,
                  const Resolver::Addresses& found, Network::ConnectCallback done) {
  if (!found.ok()) {
    return done(absl::UnavailableError(
        base::StrCat("connect to ", address, ": ", base::StdView(found.status().message()))));
  }
  std::vector<tcp::endpoint> endpoints;
  for (const std::string& text : *found) {
    error_code error;
    endpoints.emplace_back(asio::ip::make_address(text, error), port);
    if (error) return done(NetworkError(error, "connect to", address));
  }

  std::make_shared<ConnectRace>(io, address, std::move(endpoints), std::move(done))->TryNext();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Listener>> AsioListen(asio::io_context& io,
                                                     const std::string& address) {
  CAIRN_ASSIGN_OR_RETURN(const HostPort wanted, ParseHostPort(address));
  error_code error;
  const auto found =
      tcp::resolver(io).resolve(wanted.host, std::to_string(wanted.port),
                                tcp::resolver::passive | tcp::resolver::numeric_service, error);
  if (error) {
    return absl::InvalidArgumentError(base::StrCat("listen on ", address, ": ", error.message()));
  }
  std::vector<tcp::endpoint> endpoints(found.begin(), found.end());
  // A name with both kinds of address (localhost) means IPv4, which is what clients try by default.
  std::stable_partition(endpoints.begin(), endpoints.end(),
                        [](const tcp::endpoint& e) { return e.address().is_v4(); });
  absl::Status first =
      absl::InvalidArgumentError(base::StrCat("listen on ", address, ": the name has no address"));
  bool tried = false;
  for (const tcp::endpoint& endpoint : endpoints) {
    tcp::acceptor acceptor(io);
    error = ListenOn(acceptor, endpoint);
    if (!error) {
      std::string local = ToString(acceptor.local_endpoint(error));
      if (!error) return std::make_unique<AsioListener>(std::move(acceptor), std::move(local));
    }
    if (!tried) first = NetworkError(error, "listen on", address);
    tried = true;
  }
  return first;
}

absl::StatusOr<std::unique_ptr<Connection>> AsioAdopt(asio::io_context& io, int descriptor,
                                                      std::string peer_address) {
  sockaddr_storage address{};
  socklen_t size = sizeof(address);
  tcp::socket socket(io);
  error_code error;
  if (::getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &size) != 0) {
    error = error_code(errno, boost::system::system_category());
  } else {
    socket.assign(address.ss_family == AF_INET6 ? tcp::v6() : tcp::v4(), descriptor, error);
  }
  if (error) {
    ::close(descriptor);
    return absl::InternalError(
        base::StrCat("take over the socket of ", peer_address, ": ", error.message()));
  }
  return std::make_unique<AsioConnection>(std::move(socket), std::move(peer_address));
}

void AsioConnect(asio::io_context& io, const std::string& address, Network::ConnectCallback done) {
  absl::StatusOr<HostPort> wanted = ParseHostPort(address);
  if (wanted.ok() && wanted->port == 0) {
    wanted = absl::InvalidArgumentError(base::StrCat("connect to ", address, ": port 0"));
  }
  if (!wanted.ok()) {
    asio::post(
        io, InTurn([status = wanted.status(), done = std::move(done)]() mutable { done(status); }));
    return;
  }
  Resolver& resolver = asio::use_service<ResolverService>(io).resolver();
  resolver.Resolve(wanted->host, [&io, address, port = wanted->port,
                                  then = std::move(done)](Resolver::Addresses found) mutable {
    asio::post(io, InTurn([&io, address, port, addresses = std::move(found),
                           connected = std::move(then)]() mutable {
                 ConnectToAny(io, address, port, addresses, std::move(connected));
               }));
  });
}

}  // namespace cairn::env
