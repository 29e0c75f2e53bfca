// Every size, count and time that a client of Kafka controls, with the reason for its bound.
#pragma once

#include <cstddef>
#include <cstdint>

namespace cairn::kafka_rpc {

// The first request of a connection asks for versions; rpc/first_bytes.h lets no larger one
// through.
inline constexpr size_t kMaxFirstFrameBytes = (8u << 20) - 1;
// Of a client that nobody knows yet.
inline constexpr size_t kMaxLoginFrameBytes = 64u << 10;
// Later ones may carry batches: a few of the largest that a topic takes by default (8 MiB).
inline constexpr size_t kMaxFrameBytes = 64u << 20;
// Requests of all connections, until they are answered; less on a node with little memory. Beyond,
// the next one waits, first come, first served.
inline constexpr size_t kMaxRequestBytes = 128u << 20;
// This much of a request is read before it takes memory, which shows the client's speed. A request
// that is complete by then may use the pool's reserve.
inline constexpr size_t kSmallRequestBytes = 32u << 10;

// Produce requests of one connection that are carried out at a time: idempotent producers have five
// under way. Beyond, the connection is not read.
inline constexpr size_t kMaxUnansweredProduces = 16;
inline constexpr size_t kMaxUnansweredBytes = 16u << 20;
// With more answers than this waiting to be written, no request is begun.
inline constexpr size_t kMaxUnwrittenBytes = 1u << 20;

// What a connection reads at once while nothing longer is announced. Most requests are shorter.
inline constexpr size_t kReadBytes = 4096;

// Records in the answer to one Fetch. The first batch comes whatever its size.
inline constexpr size_t kMaxFetchBytes = 16u << 20;
inline constexpr int32_t kMaxFetchWaitMs = 60'000;
// When even the reserve is in use, a Fetch still gets this much of the newest records.
inline constexpr size_t kUnreservedFetchBytes = 16u << 10;
// In a request or a session: all partitions of a cluster.
inline constexpr size_t kMaxFetchPartitions = 100'000;

// From the first byte of the first request to its end, or to kSmallRequestBytes.
inline constexpr int64_t kFirstRequestNs = 10'000'000'000;
// From there to the end of a login, where there has to be one: longer than wrong passwords wait.
inline constexpr int64_t kLoginNs = 30'000'000'000;
// librdkafka asks for a group's coordinator again at most once a second.
inline constexpr int64_t kStuckOffsetsNs = 2'000'000'000;
// For this long after a node's start, requests wait for it to catch up, because many clients give
// up when their only broker closes the connection. Afterwards they do better at another node.
inline constexpr int64_t kNodeStartMs = 10'000;
inline constexpr int64_t kNodeStartPollNs = 20'000'000;
// Of a connection on which nothing happens: as long as Kafka's own brokers have.
inline constexpr int64_t kIdleNs = 600'000'000'000;
// How often connections are checked for these, and for progress.
inline constexpr int64_t kLookNs = 1'000'000'000;

// How long another node has for a request that a gateway passes on to it. Beyond, the client is
// told to try again.
inline constexpr int64_t kPassedNs = 30'000'000'000;

// What a member of a group says of itself, for all protocols it knows together.
inline constexpr size_t kMaxMemberMetadataBytes = 1u << 20;

// Batches over one of these are checked on a worker: they cost a loop over a millisecond.
inline constexpr size_t kMaxPlainBytesOnLoop = 1u << 20;
inline constexpr size_t kMaxPackedBytesOnLoop = 32u << 10;
// Jobs that wait for a worker. A connection has one at most, and max_connections is no higher, so
// the users' shares of the connections also divide this queue.
inline constexpr size_t kMaxQueuedJobs = 1 << 20;

}  // namespace cairn::kafka_rpc
