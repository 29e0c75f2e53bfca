// OpenClients: the connections of one protocol that live on one loop.
//
// Each is looked at now and then for as long as there are any, and all are ended together. A
// Connection has a place for its `index` here; it is told Poll(now_ns), Drain() and Close(), and
// says itself when it has closed, to be forgotten.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "env/clock.h"
#include "env/executor.h"

namespace cairn::port {

// Belongs to the loop.
template <typename Connection>
class OpenClients {
 public:
  // `loop` and `clock` outlive it. Each connection is looked at every `look_ns`.
  OpenClients(env::Executor& loop, const env::Clock& clock, int64_t look_ns)
      : loop_(loop), clock_(clock), look_ns_(look_ns) {}

  void Add(std::shared_ptr<Connection> connection) {
    connection->index = open_.size();
    open_.push_back(std::move(connection));
    LookLater();
  }

  void Forget(const Connection& connection) {
    const size_t index = connection.index;
    open_[index] = open_.back();
    open_[index]->index = index;
    open_.pop_back();
  }

  // Nobody is to be added any more.
  bool stopping() const { return stopping_; }

  // Drains the connections, and closes those that are left after `deadline_ms`. `done` once they
  // are gone and `idle` says that nothing else is under way. Once.
  void Stop(int64_t deadline_ms, std::function<bool()> idle, absl::AnyInvocable<void()> done) {
    stopping_ = true;
    idle_ = std::move(idle);
    stopped_ = std::move(done);
    deadline_timer_ = loop_.PostAfter(deadline_ms * 1'000'000, [this] {
      for (const auto& one : std::vector(open_)) one->Close();
    });
    for (const auto& one : std::vector(open_)) one->Drain();
    FinishStop();
  }

 private:
  // How often a stop looks whether all is over.
  static constexpr int64_t kStopLookNs = 1'000'000;

  void LookLater() {
    if (open_.empty() || look_timer_ != 0) return;
    look_timer_ = loop_.PostAfter(look_ns_, [this] {
      look_timer_ = 0;
      const int64_t now_ns = clock_.MonotonicNs();
      // Those that are closed take themselves out.
      for (const auto& one : std::vector(open_)) one->Poll(now_ns);
      LookLater();
    });
  }

  // Nothing of the loop's knows this afterwards.
  void FinishStop() {
    if (!open_.empty() || !idle_()) {
      loop_.PostAfter(kStopLookNs, [this] { FinishStop(); });
      return;
    }
    loop_.Cancel(look_timer_);
    loop_.Cancel(deadline_timer_);
    std::exchange(stopped_, nullptr)();
  }

  env::Executor& loop_;
  const env::Clock& clock_;
  const int64_t look_ns_;
  std::vector<std::shared_ptr<Connection>> open_;  // each knows its place
  env::Executor::TimerId look_timer_ = 0;          // 0: none is set
  env::Executor::TimerId deadline_timer_ = 0;
  bool stopping_ = false;
  std::function<bool()> idle_;
  absl::AnyInvocable<void()> stopped_;
};

}  // namespace cairn::port
