// ProcessEvents: what the main thread of a server waits for: the signals that end it or have it
// read its files again, and what its own threads want of it.
#pragma once

#include <csignal>

namespace cairn::server {

class ProcessEvents {
 public:
  // Keeps SIGTERM, SIGINT and SIGHUP from this thread, and from those that it starts later: they
  // wait until Next takes them.
  ProcessEvents();
  ~ProcessEvents();
  ProcessEvents(const ProcessEvents&) = delete;
  ProcessEvents& operator=(const ProcessEvents&) = delete;

  // Waits; returns a signal, or 0 when Wake was called since the last 0. Of one thread.
  int Next();
  // Any thread.
  void Wake();

 private:
  int signals_;  // signalfd
  int wakes_;    // eventfd
};

}  // namespace cairn::server
