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
        messages(base::MemoryPool::New(limit_bytes / 3 * 2)) {}

  // The window with which each stream begins.
  size_t initial_window_bytes() const {
    return std::clamp(windows->limit_bytes() / kCoveredInitialWindows, kMinInitialWindowBytes,
                      kMaxInitialWindowBytes);
  }

  // Of all its parts.
  size_t limit_bytes() const {
    return windows->limit_bytes() + messages->limit_bytes() + messages->reserve().limit_bytes();
  }
  size_t used_bytes() const {
    return windows->used_bytes() + messages->used_bytes() + messages->reserve().used_bytes();
  }
  size_t waiting() const { return messages->waiting() + messages->reserve().waiting(); }

  // For the streams' windows, and the bytes that arrive in them. Nobody waits for it.
  std::shared_ptr<base::MemoryPool> windows;
  // For messages that exceed their window, or that a service keeps. Streams wait for it in turn.
  // Only complete messages use its reserve, so they never wait for a client.
  std::shared_ptr<base::MemoryPool> messages;
};

}  // namespace cairn::http2
