// The turn of an EventLoop: the right to run its tasks and to use its sockets. One thread has it at
// a time: the loop's own thread, or a thread that has relayed a task to the loop. Internal to env.
#pragma once

#include <type_traits>
#include <utility>

#include "env/executor.h"

namespace cairn::env {

// Holds the turn of the calling thread's own loop while it lives. At its end the thread runs the
// tasks that were relayed meanwhile.
class LoopTurn {
 public:
  LoopTurn();
  ~LoopTurn();
  LoopTurn(const LoopTurn&) = delete;
  LoopTurn& operator=(const LoopTurn&) = delete;

  // The loop whose turn the calling thread has, if that is another thread's loop; else null.
  static Executor* Borrowed();
};

// Every handler that is given to Asio is wrapped by this: it runs, and is destroyed, in the turn.
template <typename Handler>
auto InTurn(Handler handler) {
  return [handler = std::move(handler)]<typename... Arguments>(
             Arguments&&... arguments) mutable -> std::invoke_result_t<Handler&, Arguments...> {
    const LoopTurn turn;
    Handler taken = std::move(handler);
    taken(std::forward<Arguments>(arguments)...);
  };
}

}  // namespace cairn::env
