// Every size, count and time of the RPC port that a client controls, with the reason for its bound.
#pragma once

#include <cstddef>
#include <cstdint>

#include "log/entry.h"

namespace cairn::rpc {

// A request may carry the largest body a store entry can hold, and the message around it. What a
// topic's own max_batch_bytes (8 MiB unless changed) forbids below that gets a precise
// INVALID_ARGUMENT; what is above is refused with RESOURCE_EXHAUSTED before it fills
// memory.
inline constexpr int kMaxRequestBytes = static_cast<int>(log::kMaxBodyBytes) + (1 << 20);

// Consume answers: the default suits clients that keep gRPC's default limit of 4 MiB for what they
// receive; the maximum bounds what one stream may pin in memory (twice: one response on its way,
// one prepared).
inline constexpr size_t kDefaultResponseBytes = 1 << 20;
inline constexpr size_t kMaxResponseBytes = 16 << 20;

// ProduceStream: requests accepted and not answered, per stream. 1024 covers a disk of 10 ms at
// 100,000 requests a second; the bytes cover 8 batches of the default limit. At either, the stream
// is not read.
inline constexpr size_t kMaxInFlightRequests = 1024;
inline constexpr size_t kMaxInFlightBytes = 64 << 20;
// A stream whose requests the node rejects as overloaded pauses, and repeats them. After this long
// without a success it fails, because a request may be too large to ever fit.
inline constexpr int64_t kMaxOverloadPauseNs = 120'000'000'000;

// Requests of one ProduceStream that are parts of the trace the stream was opened for. A stream may
// last for days, and a trace is looked at whole.
inline constexpr uint32_t kMaxTracedRequests = 1000;

// Clients that are being told that there is no room for them, and how long that may take: a
// connection each, and 2 KiB.
inline constexpr size_t kMaxRefusals = 1024;
inline constexpr int64_t kRefusalTimeoutNs = 5'000'000'000;

// Calls that wait for a reader thread. Each stream and call has at most one; beyond this they are
// refused.
inline constexpr size_t kMaxQueuedReads = 65'536;

// Counting the last records of a topic reads them. Without an earlier deadline, it ends after this.
inline constexpr int64_t kMaxCountingNs = 600'000'000'000;

// Certificates of clients whose check is remembered. A few hundred bytes each.
inline constexpr size_t kMaxCheckedCertificates = 4096;

}  // namespace cairn::rpc
