#include "http2/mailbox.h"

#include <utility>

#include "http2/connection.h"

namespace cairn::http2 {
namespace {

// Operations lead to events, and events to operations. After this many turns the loop serves its
// sockets.
constexpr int kMaxTurns = 1024;

}  // namespace

void Mailbox::Post(OperationTarget::Operation operation) {
  {
    const base::MutexLock lock(mutex_);
    posted_.push_back(std::move(operation));
    if (std::exchange(awake_, true)) return;
  }
  loop_.Relay([self = shared_from_this()] { self->Run(); });
}

void Mailbox::Touch(std::shared_ptr<Connection> connection) {
  if (touched_.empty() || touched_.back() != connection) touched_.push_back(std::move(connection));
  {
    const base::MutexLock lock(mutex_);
    if (std::exchange(awake_, true)) return;
  }
  Wake();
}

void Mailbox::Wake() {
  loop_.Post([self = shared_from_this()] { self->Run(); });
}

void Mailbox::Run() {
  for (int turn = 0;; ++turn) {
    {
      const base::MutexLock lock(mutex_);
      if (posted_.empty()) {
        awake_ = false;
        break;
      }
      if (turn == kMaxTurns) {
        Wake();
        break;
      }
      being_applied_.swap(posted_);
    }
    for (OperationTarget::Operation& operation : being_applied_) {
      OperationTarget* const target = operation.target;
      target->Apply(std::move(operation));
    }
    being_applied_.clear();
  }
  // Sending makes room, which may touch connections again.
  for (const auto& connection : std::exchange(touched_, {})) connection->Flush();
}

}  // namespace cairn::http2
