// What connections cost before a protocol has taken them over, with the reason for each bound.
#pragma once

#include <cstddef>
#include <cstdint>

namespace cairn::port {

// A connection that has begun to send must show its protocol within this time. Long enough for two
// retransmissions of a lost packet.
inline constexpr int64_t kFirstBytesTimeoutNs = 5'000'000'000;
// Connections that have not shown what they are. Each costs a descriptor, a timer and 64 bytes, or
// up to kMaxClientHelloBytes while its ClientHello is on the way: 16 MiB for all of them.
inline constexpr size_t kMaxPendingConnections = 1024;
// A connection that has sent nothing by then is idle. Some Kafka clients connect at startup and
// send their first request much later; Apache Kafka waits ten minutes for them.
inline constexpr int64_t kIdleTimeoutNs = 600'000'000'000;
// Idle connections do not count as pending. Beyond this number, or when a new connection needs the
// room, the oldest one is closed.
inline constexpr size_t kMaxIdleConnections = 1024;
// Connections beyond the limits that are kept until they were told so. Their descriptors come out
// of the quarter that Descriptors leaves to files.
inline constexpr size_t kMaxGuests = 64;
// A TLS ClientHello, with the headers of its records. Those of browsers with post-quantum key
// shares have 2 KiB, and session tickets add a few more; the protocol itself would allow 16 MiB.
inline constexpr size_t kMaxClientHelloBytes = 16 << 10;
// Descriptors of connections given away that the census looks at for one new connection, at a
// limit: each look is a system call of less than a microsecond, and a refused client comes again.
inline constexpr size_t kCensusLooks = 256;
// How long accepting rests when the process is out of descriptors or too many connections are
// pending.
inline constexpr int64_t kAcceptBackoffNs = 100'000'000;

}  // namespace cairn::port
