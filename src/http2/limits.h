// Every size, count and time that a client of HTTP/2 controls, with the reason for its bound.
#pragma once

#include <cstddef>
#include <cstdint>

namespace cairn::http2 {

// Streams of one connection at a time; a client that wants more waits in its own queue.
inline constexpr uint32_t kMaxStreams = 1024;
// Calls of one connection whose clients have left, and whose services have not finished. Beyond
// this, new calls are rejected: cancelling does not let a client exceed kMaxStreams without bound.
inline constexpr size_t kMaxAbandonedCalls = 4096;
// The window with which a stream begins is as large as lets the pool of windows cover this many.
// The lower bound admits most requests in one round trip; the upper one is HTTP/2's default.
inline constexpr size_t kCoveredInitialWindows = kMaxStreams;
inline constexpr size_t kMinInitialWindowBytes = 4 << 10;
inline constexpr size_t kMaxInitialWindowBytes = 65'535;
// The largest window of a stream, beside a long message: enough for 1 GB/s at a millisecond's
// distance.
inline constexpr size_t kMaxWindowBytes = 1 << 20;
// Bytes on their way on all streams of a connection. They are returned on arrival, so that a paused
// stream does not stop the others; the streams' windows bound the memory.
inline constexpr int32_t kConnectionWindowBytes = 8 << 20;
// Of one request, names and values with the 32 bytes that HTTP/2 counts for each. Browsers' cookies
// and traces fit.
inline constexpr size_t kMaxHeaderBytes = 16 << 10;
// The body of a request that is no gRPC call, as over HTTP/1.1.
inline constexpr size_t kMaxBodyBytes = 2 << 20;
// What a client goes on sending behind a refusal is dropped up to here; then its stream is cut off.
inline constexpr size_t kMaxDroppedBytes = 16 << 20;
// A message that no window can hold waits for memory of its own. Its window first grows to this
// size, to show the client's speed.
inline constexpr size_t kShortMessageBytes = 64 << 10;
// What a service needs for a request that it keeps, beside the request's bytes.
inline constexpr size_t kKeptMessageOverheadBytes = 512;

// How long a message with memory of its own may stall while nobody waits for its memory.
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
// A call that needs a live client ends after 40 s of silence, whatever the keepalive settings are:
// the first time until a ping, and the second for its answer.
inline constexpr int64_t kLiveClientPingNs = 10'000'000'000;
inline constexpr int64_t kLiveClientTimeoutNs = 30'000'000'000;
// A client whose message waits for memory is pinged at each look. It loses its turn if it has not
// answered for this long, or the streams of a frozen client would each hold the memory in vain.
inline constexpr int64_t kUnresponsiveNs = 2'000'000'000;
// A connection without any call gives its descriptor back after this.
inline constexpr int64_t kMaxIdleNs = 15LL * 60 * 1'000'000'000;
// A connection is closed when its node has been cut off for this long. Two restarts in a row look
// the same for a moment, and a client that returns may have found no better node.
inline constexpr int64_t kIsolatedNs = 5'000'000'000;
// The client's settings must come within this.
inline constexpr int64_t kGreetingNs = 10'000'000'000;
// For the last words to a client that is cut off, as security::kTlsGoodbyeNs.
inline constexpr int64_t kDismissalNs = 1'000'000'000;

// Pings that a client may send between two looks, beside those that its calls have earned. A slow
// client pings long after the frames were sent, so it may save about a socket buffer's worth.
inline constexpr int kMaxUnearnedPings = 100;
inline constexpr int kMaxEarnedPings = 1 << 18;
// A reset is rapid if it ends an unanswered call within this time. A connection may have that many
// in a row, without any response or completed call between them, and that many more for each look.
inline constexpr int64_t kRapidResetNs = 10'000'000;
inline constexpr int kMaxRapidResets = 4096;
inline constexpr int kForgivenRapidResets = 100;

}  // namespace cairn::http2
