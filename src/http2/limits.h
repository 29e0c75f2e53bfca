// Every size, count and time that a client of HTTP/2 controls, with the reason for its bound.
#pragma once

#include <cstddef>
#include <cstdint>

namespace cairn::http2 {

// Streams of one connection at a time; a client that wants more waits in its own queue.
inline constexpr uint32_t kMaxStreams = 1024;
// What a client may send before it hears that something was taken: of one stream, enough for
// 1 GB/s at a millisecond's distance; of all streams of a connection.
inline constexpr int32_t kStreamWindowBytes = 1 << 20;
inline constexpr int32_t kConnectionWindowBytes = 8 << 20;
// Of one request, names and values with the 32 bytes that HTTP/2 counts for each. Browsers' cookies
// and traces fit.
inline constexpr size_t kMaxHeaderBytes = 16 << 10;
// The body of a request that is no gRPC call, as over HTTP/1.1.
inline constexpr size_t kMaxBodyBytes = 2 << 20;
// What a client goes on sending behind a refusal is dropped up to here; then its stream is cut off.
inline constexpr size_t kMaxDroppedBytes = 16 << 20;
// Messages up to this size are read as they come. For a longer one, its bytes are taken from the
// memory of all connections first.
inline constexpr size_t kFreeMessageBytes = 64 << 10;

// How long such a message may stall while nobody waits for its memory.
inline constexpr int64_t kMessageNs = 5LL * 60 * 1'000'000'000;

// Read at once: a little of a connection that is idle, more of one that keeps us busy. The first is
// what an idle one costs beside libnghttp2's 13 KiB and a few hundred bytes of ours.
inline constexpr size_t kFirstReadBytes = 256;
inline constexpr size_t kReadBytes = 64 << 10;
// Handed to the socket at once.
inline constexpr size_t kWriteBytes = 256 << 10;
// Unsent bytes of a stream below which its service may write the next message.
inline constexpr size_t kStreamOutputBytes = 64 << 10;

// How often connections are looked at for what follows.
inline constexpr int64_t kLookNs = 1'000'000'000;
// A connection that was silent for the first time is asked for a sign of life, and closed when none
// comes within the second: a vanished client does not hold its streams for the hours of TCP.
inline constexpr int64_t kKeepaliveNs = 30'000'000'000;
inline constexpr int64_t kKeepaliveTimeoutNs = 10'000'000'000;
// A connection without any call gives its descriptor back after this.
inline constexpr int64_t kMaxIdleNs = 15LL * 60 * 1'000'000'000;
// The client's settings must come within this.
inline constexpr int64_t kGreetingNs = 10'000'000'000;
// How long a write may stall.
inline constexpr int64_t kWriteTimeoutNs = 60'000'000'000;
// For the last words to a client that is believed no more, as security::kTlsGoodbyeNs.
inline constexpr int64_t kDismissalNs = 1'000'000'000;
// Pings that a client may send between two looks; more is abuse and ends the connection.
inline constexpr int kMaxPings = 100;

}  // namespace cairn::http2
