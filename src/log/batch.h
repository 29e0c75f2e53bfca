// A batch: records appended together; the unit of storage, of replication and of compression.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>

#include "base/pool_user.h"
#include "base/trace_context.h"

namespace cairn::log {

// How a batch's records section is compressed. The numbers are Kafka's; gzip and snappy come from
// its clients only.
enum class Codec : uint8_t { kNone = 0, kGzip = 1, kSnappy = 2, kLz4 = 3, kZstd = 4 };

inline constexpr int64_t kNoProducerId = -1;
inline constexpr int16_t kNoProducerEpoch = -1;
inline constexpr int32_t kNoSequence = -1;
// Of Batch::max_timestamp_ms: not counted yet.
inline constexpr int64_t kUnknownTimestampMs = std::numeric_limits<int64_t>::min();

// Of a record whose producer has not set one.
inline constexpr int64_t kNoRecordTimestampMs = -1;
// Batch::append_time among the attributes of an entry, and of a Kafka record batch.
inline constexpr uint16_t kAppendTimeAttribute = 1 << 3;
// The batch belongs to a transaction, or is the marker that ends one (transaction_marker.h).
inline constexpr uint16_t kTransactionalAttribute = 1 << 4;
inline constexpr uint16_t kMarkerAttribute = 1 << 5;
// cairn's own: the producer has few batches in flight, so a partition remembers only its last ones.
inline constexpr uint16_t kShortWindowAttribute = 1 << 13;
// cairn's own, in reads and in the archive: readers of committed records do not get this batch.
inline constexpr uint16_t kHiddenAttribute = 1 << 14;

// What a batch does in a transaction.
enum class TransactionRole : uint8_t {
  kNone = 0,
  kRecords = 1,
  // Requests for a marker. They have no records; the partition builds the marker.
  kCommit = 2,
  kAbort = 3,
  kAbortHanging = 4,  // of a transaction that no coordinator knows
};

struct BatchTransaction {
  TransactionRole role = TransactionRole::kNone;
  // The coordinator's count of the producer's transactions. With kAbortHanging: the transaction's
  // first offset.
  int64_t number = 0;
  int32_t coordinator_epoch = 0;  // of a marker

  bool is_marker() const { return role > TransactionRole::kRecords; }
};

// The place of a batch among the pipelined batches of one sender. It is stored only after its
// predecessor (broker/append_chains.h). A number of 0 means none.
struct ChainPosition {
  uint64_t chain = 0;   // unique in the cluster
  uint64_t number = 0;  // unique in the chain, also for a repeated batch
  uint64_t predecessor = 0;
};

// A batch that has no place in a log yet. `records` is the records section (records.h), compressed
// as a whole by `codec`. Timestamps are milliseconds since the Unix epoch; each record's own is a
// delta to base_timestamp_ms.
struct Batch {
  std::string records;
  uint32_t record_count = 0;
  // How many of them compaction had removed where the batch was stored before; the others keep
  // their offsets.
  uint32_t removed = 0;
  Codec codec = Codec::kNone;
  int64_t base_timestamp_ms = 0;
  int64_t max_timestamp_ms = 0;
  // Idempotence: all three set, or none. base_sequence is the sequence of the first record; the
  // batch covers [base_sequence, base_sequence + record_count), wrapping from 2^31-1 to 0.
  int64_t producer_id = kNoProducerId;
  int16_t producer_epoch = kNoProducerEpoch;
  int32_t base_sequence = kNoSequence;
  // CRC32C of `records`, where it is known already.
  std::optional<uint32_t> records_crc = std::nullopt;
  // A producer that the partition does not know may have sent other batches elsewhere: this one
  // need not be its first. Never stored.
  bool may_begin_anywhere = false;
  // The producer got its id after the topic was created, so it has not written to an earlier topic
  // of this name. The leader's node sets it. Never stored.
  bool is_newer_than_topic = false;
  // Sent by a Kafka client, for which the size limit has Kafka's meaning. Never stored.
  bool from_kafka = false;
  bool short_window = false;  // stored as kShortWindowAttribute
  // The timestamp is a leader's, not the producer's (Kafka's LogAppendTime). All records have it.
  bool append_time = false;
  // Whose work it is, when that is traced: sampled, or nothing. Never stored.
  base::TraceContext trace = {};
  BatchTransaction transaction = {};
  // Whose share of the node's memory for writes it uses. Never stored.
  base::PoolUser sender = {};
  // It has only tombstones, for a compacted topic. Never stored.
  bool deletes_keys = false;
  // Another topic has accepted the records, so their schema IDs are not validated. Never stored.
  bool is_copy = false;
  ChainPosition chain = {};  // never stored
};

}  // namespace cairn::log
