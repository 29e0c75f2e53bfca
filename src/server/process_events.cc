#include "server/process_events.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>

#include "base/check.h"

namespace cairn::server {

ProcessEvents::ProcessEvents() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&signals, signal);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  signals_ = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
  wakes_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  CAIRN_CHECK(signals_ >= 0 && wakes_ >= 0, "a process that starts has descriptors left");
}

ProcessEvents::~ProcessEvents() {
  close(signals_);
  close(wakes_);
}

int ProcessEvents::Next() {
  while (true) {
    // The watchdog of a stop also takes signals, and may be quicker than this read.
    signalfd_siginfo info;
    if (read(signals_, &info, sizeof(info)) == sizeof(info))
      return static_cast<int>(info.ssi_signo);
    uint64_t wakes = 0;
    if (read(wakes_, &wakes, sizeof(wakes)) == sizeof(wakes)) return 0;
    std::array<pollfd, 2> ready = {pollfd{signals_, POLLIN, 0}, pollfd{wakes_, POLLIN, 0}};
    const int polled = poll(ready.data(), ready.size(), -1);
    CAIRN_CHECK(polled > 0 || errno == EINTR, "two descriptors of this process can be polled");
  }
}

void ProcessEvents::Wake() {
  // A full counter means that a wake-up is already pending.
  while (eventfd_write(wakes_, 1) != 0 && errno == EINTR) {
  }
}

}  // namespace cairn::server
