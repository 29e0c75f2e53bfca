// EventLoop: one thread that runs posted tasks, timers and sockets (Boost.Asio). The Executor of
// shards and disk writers, and the Network of the RPC port.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "env/executor.h"
#include "env/network.h"

namespace cairn::env {

// Thread-safe except for the Network half, whose objects belong to the loop (Listen may be called
// from any thread before the first Accept).
class EventLoop final : public Executor, public Network {
 public:
  // Whether the loop's thread runs the tasks that it relays to idle loops (docs/adr/0029).
  enum class Lends : uint8_t {
    kNever,
    kAlways,         // no task of this loop blocks
    kAfterLastTask,  // its tasks block, but a Relay is their last action
  };

  // Starts the thread, named `thread_name` (15 characters are shown).
  explicit EventLoop(const std::string& thread_name, Lends lends = Lends::kNever);

  // Runs the tasks posted so far, drops timers, joins the thread. Not from the loop's own thread.
  // The listeners and connections of the loop are gone by then. Waits for a name resolution under
  // way.
  ~EventLoop() override;

  void Post(Task task) override;
  void Relay(Task task) override;
  TimerId PostAfter(int64_t delay_ns, Task task) override;
  void Cancel(TimerId timer) override;

  absl::StatusOr<std::unique_ptr<Listener>> Listen(const std::string& address) override;
  void Connect(const std::string& address, ConnectCallback done) override;
  absl::StatusOr<std::unique_ptr<DatagramSocket>> BindDatagram(const std::string& address) override;

  // Takes over the socket `descriptor`, which another loop has accepted and released. Call it on
  // the loop's thread. Errors: INTERNAL when it is no TCP socket; it is then closed.
  absl::StatusOr<std::unique_ptr<Connection>> Adopt(int descriptor, std::string peer_address);

  // Whether the caller is a task, timer or socket callback of this loop.
  bool IsCurrent() const override;

 private:
  friend class LoopTurn;
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace cairn::env
