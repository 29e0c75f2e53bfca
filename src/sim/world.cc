#include "sim/world.h"

#include <cinttypes>
#include <cstdio>

namespace cairn::sim {

void World::Note(std::string_view event) {
  trace_hash_ = Mix(trace_hash_, static_cast<uint64_t>(clock.MonotonicNs()));
  trace_hash_ = Mix(trace_hash_, HashBytes(event));
  if (on_note) on_note(event);
  if (!verbose_) return;
  std::fprintf(stderr, "%10.3f %.*s\n", static_cast<double>(clock.MonotonicNs()) / 1e9,
               static_cast<int>(event.size()), event.data());
}

bool World::RunUntil(int64_t limit_ms, const std::function<std::string()>& missing,
                     int64_t step_ms) {
  const int64_t end_ms = now_ms() + limit_ms;
  while (!failed()) {
    if (missing().empty()) return true;
    if (now_ms() >= end_ms) return false;
    fabric.RunFor(step_ms * kMs);
  }
  return true;
}

bool World::RunWhileAdvancing(int64_t limit_ms, const std::function<std::string()>& missing,
                              const std::function<int64_t()>& progress, int64_t step_ms) {
  for (;;) {
    const int64_t before = progress();
    if (RunUntil(limit_ms, missing, step_ms)) return true;
    if (progress() <= before) return false;
  }
}

void World::Expect(int64_t limit_ms, std::string_view what,
                   const std::function<std::string()>& missing, int64_t step_ms) {
  if (failed() || RunUntil(limit_ms, missing, step_ms)) return;
  Find(base::StrCat(what, " after ", limit_ms / 1000, " s: ", missing()));
}

}  // namespace cairn::sim
