// RequestMemory: the memory for the incoming requests of all connections (docs/adr/0084).
//
// It has two pools, because HTTP/2 cannot take a window back: in one pool, the windows of idle
// streams could keep a large message waiting forever.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>

#include "base/memory_pool.h"
#include "http2/limits.h"

namespace cairn::http2 {

// Thread-safe. Copies share the pools.
struct RequestMemory {
  explicit RequestMemory(size_t limit_bytes)
      : windows(base::MemoryPool::New(limit_bytes / 4)),
        messages(base::MemoryPool::New(limit_bytes - limit_bytes / 4)) {}

  // The window with which each stream begins.
  size_t initial_window_bytes() const {
    return std::clamp(windows->limit_bytes() / kCoveredInitialWindows, kMinInitialWindowBytes,
                      kMaxInitialWindowBytes);
  }

  // For the streams' windows, and the bytes that arrive in them. Nobody waits for it.
  std::shared_ptr<base::MemoryPool> windows;
  // For messages that exceed their window, or that a service keeps. Streams wait for it in turn.
  std::shared_ptr<base::MemoryPool> messages;
};

}  // namespace cairn::http2
