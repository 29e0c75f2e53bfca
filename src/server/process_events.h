// ProcessEvents: the events that a server's main thread waits for: signals to stop or to reload
// files, and wake-ups from its own threads.
#pragma once

#include <csignal>

namespace cairn::server {

class ProcessEvents {
 public:
  // Blocks SIGTERM, SIGINT and SIGHUP in this thread and in the threads that it starts later. The
  // signals stay pending until Next takes them.
  ProcessEvents();
  ~ProcessEvents();
  ProcessEvents(const ProcessEvents&) = delete;
  ProcessEvents& operator=(const ProcessEvents&) = delete;

  // Waits and returns a signal, or 0 if Wake was called since the last 0. Only one thread may call
  // it.
  int Next();
  // Any thread.
  void Wake();

 private:
  int signals_;  // signalfd
  int wakes_;    // eventfd
};

}  // namespace cairn::server
