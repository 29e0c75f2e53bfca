// The sizes that govern how a leader sends a follower its backlog. The simulator uses smaller ones.
#pragma once

#include <cstddef>
#include <cstdint>

namespace cairn::consensus {

struct CopyLimits {
  // Entries in one message, and at least one: large enough to cost little per byte, small enough
  // for another group's heartbeat to wait behind it.
  size_t message_bytes = 512 << 10;
  // Unacknowledged backlog for one peer, over all groups. Heartbeats and new records wait behind
  // it: 170 ms at 100 Mbit/s.
  size_t window_bytes = 2 << 20;
  // The window of a fast link grows to this: half of the transport's queue.
  size_t max_window_bytes = 8 << 20;
  // Entries in one reference to the archive. A follower that lacks less gets no references.
  size_t reference_bytes = 4 << 20;
};

}  // namespace cairn::consensus
