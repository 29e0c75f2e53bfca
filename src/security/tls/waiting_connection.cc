#include "security/tls/waiting_connection.h"

#include <array>
#include <utility>

namespace cairn::security {
namespace {

// A client that gives up sends at most two alerts, and a peer its ClientHello. After more, the
// connection just waits.
constexpr size_t kMaxAheadBytes = 4 << 10;

}  // namespace

struct WaitingConnection::Ahead {
  // Moves bytes to `into`, or returns how the stream has ended.
  absl::StatusOr<size_t> Take(std::span<char> into) {
    if (bytes.empty()) return *end;
    const size_t size = bytes.copy(into.data(), into.size());
    bytes.erase(0, size);
    return size;
  }

  std::array<char, 256> buffer;
  std::string bytes;
  std::optional<absl::StatusOr<size_t>> end;  // 0, or the error
  bool is_reading = false;
  absl::AnyInvocable<void()> on_left;  // null once the connection has left the queue
  absl::AnyInvocable<void()> on_read;  // completes the owner's Read
};

WaitingConnection::WaitingConnection(std::unique_ptr<env::Connection> below,
                                     env::Executor& executor, absl::AnyInvocable<void()> on_left)
    : below_(std::move(below)), executor_(executor), ahead_(std::make_shared<Ahead>()) {
  ahead_->on_left = std::move(on_left);
  ReadAhead();
}

void WaitingConnection::ReadAhead() {
  ahead_->is_reading = true;
  below_->Read(ahead_->buffer, [this, ahead = ahead_](const absl::StatusOr<size_t>& size) {
    ahead->is_reading = false;
    if (size.ok() && *size > 0) {
      ahead->bytes.append(ahead->buffer.data(), *size);
    } else {
      ahead->end = size;
    }

    if (ahead->on_read) return std::exchange(ahead->on_read, nullptr)();
    // The destructor resets on_left, so this object exists while it is set.
    if (!ahead->on_left) return;
    if (ahead->end) return std::exchange(ahead->on_left, nullptr)();
    if (ahead->bytes.size() < kMaxAheadBytes) ReadAhead();
  });
}

void WaitingConnection::Read(std::span<char> into, ReadCallback done) {
  ahead_->on_left = nullptr;
  const bool has_result = !ahead_->bytes.empty() || ahead_->end.has_value();
  if (has_result) {
    return executor_.Post([result = ahead_->Take(into), then = std::move(done)]() mutable {
      then(std::move(result));
    });
  }
  if (!ahead_->is_reading) return below_->Read(into, std::move(done));
  ahead_->on_read = [ahead = ahead_.get(), into, then = std::move(done)]() mutable {
    then(ahead->Take(into));
  };
}

void WaitingConnection::Write(std::vector<env::Slice> data, WriteCallback done) {
  below_->Write(std::move(data), std::move(done));
}

void WaitingConnection::Close() {
  ahead_->on_left = nullptr;
  below_->Close();
}

}  // namespace cairn::security
