#include "port/far_connection.h"

#include <algorithm>
#include <atomic>
#include <utility>

namespace cairn::port {

struct FarConnection::Home {
  std::unique_ptr<env::Connection> connection;  // null: closed
  std::string buffer;
  std::atomic<uint64_t> delivered_bytes{0};  // read on the other loop
};

struct FarConnection::Here {
  std::span<char> into;
  ReadCallback on_read;  // empty: nothing is read
  WriteCallback on_written;
};

FarConnection::FarConnection(std::unique_ptr<env::Connection> connection, env::Executor& home,
                             env::Executor& here)
    : home_executor_(home),
      here_executor_(here),
      peer_(connection->peer_address()),
      home_(std::make_shared<Home>()),
      here_(std::make_shared<Here>()) {
  home_->connection = std::move(connection);
}

void FarConnection::Read(std::span<char> into, ReadCallback done) {
  here_->into = into;
  here_->on_read = std::move(done);
  home_executor_.Post([home = home_, here = here_, size = into.size(), &to = here_executor_] {
    if (home->connection == nullptr) return;
    home->buffer.resize(size);
    home->connection->Read(home->buffer, [home, here, &to](absl::StatusOr<size_t> read) {
      std::string bytes = home->buffer.substr(0, read.value_or(0));
      to.Post([here, read = std::move(read), bytes = std::move(bytes)] {
        if (!here->on_read) return;  // closed meanwhile
        std::ranges::copy(bytes, here->into.begin());
        std::exchange(here->on_read, nullptr)(read);
      });
    });
  });
}

void FarConnection::Write(std::vector<env::Slice> data, WriteCallback done) {
  here_->on_written = std::move(done);
  home_executor_.Post(
      [home = home_, here = here_, data = std::move(data), &to = here_executor_]() mutable {
        if (home->connection == nullptr) return;
        home->connection->Write(std::move(data), [here, &to](absl::Status written) {
          to.Post([here, written = std::move(written)] {
            if (here->on_written) std::exchange(here->on_written, nullptr)(written);
          });
        });
      });
}

uint64_t FarConnection::DeliveredBytes() {
  home_executor_.Post([home = home_] {
    if (home->connection != nullptr) home->delivered_bytes = home->connection->DeliveredBytes();
  });
  return home_->delivered_bytes;
}

void FarConnection::Close() {
  home_executor_.Post([home = home_] { home->connection.reset(); });
  here_executor_.Post([on_read = std::exchange(here_->on_read, nullptr),
                       on_written = std::exchange(here_->on_written, nullptr)]() mutable {
    if (on_read) on_read(absl::CancelledError("the connection was closed"));
    if (on_written) on_written(absl::CancelledError("the connection was closed"));
  });
}

}  // namespace cairn::port
