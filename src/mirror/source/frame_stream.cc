#include "mirror/source/frame_stream.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <optional>
#include <span>
#include <utility>

#include "base/mutex.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/host_port.h"
#include "kafka/messages.h"
#include "security/tls/tls_connection.h"

namespace cairn::mirror {
namespace {

// A fetch response with one batch of the largest size that a log takes, and room to spare.
constexpr int32_t kMaxFrameBytes = 128 << 20;
// Clients try the next broker after this time, well before the kernel gives up.
constexpr int64_t kConnectTimeoutMs = 10'000;
constexpr auto kStopCheckInterval = std::chrono::milliseconds(100);
constexpr char kTlsAlert = 21;  // the first byte of a TLS server's answer to plain text

}  // namespace

// Belongs to the loop, except Wait. The owner reads `frame` after Wait has returned OK.
class FrameStream::Socket : public std::enable_shared_from_this<Socket> {
 public:
  std::unique_ptr<env::Connection> connection;
  bool abandoned = false;
  std::string frame;

  void Finish(absl::Status status) {
    const base::MutexLock lock(mutex_);
    result_ = std::move(status);
    finished_.NotifyAll();
  }

  // With `timeout_ms` 0, waits for an operation that has its own time limit.
  absl::Status Wait(const SourceAccess& access, int64_t timeout_ms) {
    const base::MutexLock lock(mutex_);
    int64_t deadline_ms = access.NowMs() + timeout_ms;
    while (!result_) {
      if (progressed_.exchange(false)) deadline_ms = access.NowMs() + timeout_ms;
      if (timeout_ms > 0 && access.stop.is_set()) return absl::CancelledError("interrupted");
      if (timeout_ms > 0 && access.NowMs() >= deadline_ms) {
        return absl::UnavailableError(base::StrCat("no response within ", timeout_ms, " ms"));
      }
      finished_.WaitFor(mutex_, kStopCheckInterval);
    }
    return *std::exchange(result_, std::nullopt);
  }

  void Exchange(std::vector<env::Slice> request) {
    connection->Write(std::move(request), [self = shared_from_this()](absl::Status status) {
      if (!status.ok()) return self->Finish(std::move(status));
      self->frame.assign(kafka::kLengthBytes, '\0');
      self->filled_ = 0;
      self->has_length_ = false;
      self->ReadMore();
    });
  }

 private:
  void ReadMore() {
    if (abandoned) return;
    if (filled_ == frame.size()) {
      if (std::exchange(has_length_, true)) return Finish(absl::OkStatus());
      const int32_t length = kafka::DecodeLength(frame);
      if (length <= 0 || length > kMaxFrameBytes) {
        return Finish(absl::FailedPreconditionError(
            frame[0] == kTlsAlert ? "the broker requires TLS; use --from-tls or --from-tls-ca-file"
                                  : "the response is not in the Kafka protocol, or is too large"));
      }
      frame.resize(static_cast<size_t>(length));
      filled_ = 0;
    }
    connection->Read(std::span(frame).subspan(filled_), [self = shared_from_this()](
                                                            const absl::StatusOr<size_t>& bytes) {
      if (!bytes.ok()) return self->Finish(bytes.status());
      if (*bytes == 0) {
        return self->Finish(absl::UnavailableError("the broker closed the connection"));
      }
      self->filled_ += *bytes;
      self->progressed_ = true;
      self->ReadMore();
    });
  }

  size_t filled_ = 0;
  bool has_length_ = false;
  std::atomic<bool> progressed_ = false;
  base::Mutex mutex_;
  base::CondVar finished_;
  std::optional<absl::Status> result_ CAIRN_GUARDED_BY(mutex_);
};

FrameStream::FrameStream(const SourceAccess& access, env::EventLoop& loop)
    : access_(access), loop_(loop), socket_(std::make_shared<Socket>()) {}

FrameStream::~FrameStream() {
  loop_.Post([socket = socket_] {
    socket->abandoned = true;
    socket->connection = nullptr;
  });
}

absl::Status FrameStream::Connect(const std::string& address) {
  CAIRN_ASSIGN_OR_RETURN(const env::HostPort place, env::ParseHostPort(address));
  const int64_t timeout_ms = std::min(access_.timeout_ms, kConnectTimeoutMs);
  const auto keep = [socket = socket_](auto connected) {
    if (connected.ok() && !socket->abandoned) socket->connection = std::move(*connected);
    socket->Finish(connected.ok() ? absl::OkStatus() : connected.status());
  };
  loop_.Post([&loop = loop_, address, keep] { loop.Connect(address, keep); });
  CAIRN_RETURN_IF_ERROR(socket_->Wait(access_, timeout_ms));
  if (!access_.tls) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const auto context, access_.tls());
  loop_.Post([&] {
    security::TlsConnection::Connect(std::move(socket_->connection), place.host, context, loop_,
                                     timeout_ms * 1'000'000, keep);
  });
  const absl::Status secured = socket_->Wait(access_, 0);
  return {secured.code(), base::StrCat("TLS handshake: ", secured.message())};
}

absl::StatusOr<std::string> FrameStream::Exchange(std::vector<env::Slice> request) {
  loop_.Post([socket = socket_, slices = std::move(request)]() mutable {
    socket->Exchange(std::move(slices));
  });
  CAIRN_RETURN_IF_ERROR(socket_->Wait(access_, access_.timeout_ms));
  return std::move(socket_->frame);
}

}  // namespace cairn::mirror
