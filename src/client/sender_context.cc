#include "client/sender_context.h"

namespace cairn::client {
namespace {

// A producer's idle streams take at most one connection. Further ones end when they are answered.
constexpr size_t kMaxKeptStreams = Brokers::kMaxStreamsPerConnection;

}  // namespace

bool SenderContext::TryKeepStream(const std::string& address) {
  const base::MutexLock lock(streams_mutex);
  size_t& kept = kept_streams[address];
  if (kept == kMaxKeptStreams) return false;
  ++kept;
  return true;
}

void SenderContext::ReleaseStream(const std::string& address) {
  const base::MutexLock lock(streams_mutex);
  --kept_streams[address];
}

void SenderContext::WakeTimerBy(SteadyTime when) {
  if (when >= timer_wakes_at.load()) return;
  base::MutexLock lock(timer_mutex);
  timer_called = true;
  timer_alarm.NotifyOne();
}

void SenderContext::NotifySettled() {
  base::MutexLock lock(settled_mutex);
  settled.NotifyAll();
}

}  // namespace cairn::client
