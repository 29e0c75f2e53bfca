// For tests: one connection over TLS that stays open, for protocols that are spoken byte by byte.
#pragma once

#include <array>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "env/event_loop.h"
#include "security/tls/tls_connection.h"
#include "security/tls/tls_context.h"

namespace cairn::server {

class SecureClient {
 public:
  // Connects to `address`, says `first` in the clear and shakes hands. `loop` outlives it.
  SecureClient(env::EventLoop& loop, const std::string& address,
               const std::shared_ptr<const security::TlsContext>& context,
               const std::string& first = "")
      : loop_(loop), state_(std::make_shared<State>()) {
    std::promise<void> done;
    loop_.Connect(address, [&, context](auto connected) {
      if (!connected.ok()) return done.set_value();
      auto raw = std::make_shared<std::unique_ptr<env::Connection>>(*std::move(connected));
      const auto secure = [&, context, raw](const absl::Status& /*said*/) {
        security::TlsConnection::Connect(std::move(*raw), "127.0.0.1", context, loop_,
                                         5'000'000'000, [&](auto secured) {
                                           if (secured.ok()) {
                                             state_->connection = *std::move(secured);
                                             state_->ended = false;
                                             Read(state_);
                                           }
                                           done.set_value();
                                         });
      };
      if (first.empty()) return secure(absl::OkStatus());
      (*raw)->Write(first, secure);
    });
    done.get_future().wait();
  }
  ~SecureClient() {
    std::promise<void> gone;
    loop_.Post([&] {
      state_->connection.reset();
      gone.set_value();
    });
    gone.get_future().wait();
  }
  SecureClient(const SecureClient&) = delete;
  SecureClient& operator=(const SecureClient&) = delete;

  void Send(std::string bytes) {
    loop_.Post([state = state_, bytes = std::move(bytes)] {
      if (state->ended) return;  // changes on this thread alone
      auto kept = std::make_shared<std::string>(bytes);
      state->connection->Write(*kept, [kept](const absl::Status&) {});
    });
  }

  // Takes what `size_of` finds at the beginning of what has come: so many bytes, or 0 for more to
  // come. "" when the server has ended the connection, or says nothing for a minute.
  std::string Receive(const std::function<size_t(const std::string& received)>& size_of) {
    std::unique_lock lock(state_->mutex);
    size_t size = 0;
    state_->changed.wait_for(lock, std::chrono::minutes(1), [&] {
      size = size_of(state_->received);
      return size > 0 || state_->ended;
    });
    std::string taken = state_->received.substr(0, size);
    state_->received.erase(0, size);
    return taken;
  }

  bool is_open() const {
    const std::scoped_lock lock(state_->mutex);
    return !state_->ended;
  }

 private:
  struct State {
    std::unique_ptr<env::Connection> connection;  // the loop's
    std::array<char, 16384> buffer;
    mutable std::mutex mutex;
    std::condition_variable changed;
    std::string received;
    bool ended = true;
  };

  static void Read(const std::shared_ptr<State>& state) {
    state->connection->Read(state->buffer, [state](absl::StatusOr<size_t> size) {
      const bool ended = !size.ok() || *size == 0;
      {
        const std::scoped_lock lock(state->mutex);
        if (ended) {
          state->ended = true;
        } else {
          state->received.append(state->buffer.data(), *size);
        }
      }
      state->changed.notify_all();
      if (!ended && state->connection != nullptr) Read(state);
    });
  }

  env::EventLoop& loop_;
  const std::shared_ptr<State> state_;  // shared with callbacks on their way
};

}  // namespace cairn::server
