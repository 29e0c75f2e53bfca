// The snapshot of a partition's ProducerStates and TransactionStates: file "producers.snapshot"
// beside the store files. It is a cache: without it the states are rebuilt from all headers of the
// log, and the producers of what retention removed are forgotten.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "broker/producer_states.h"
#include "broker/transaction_states.h"
#include "env/file_system.h"
#include "log/log.h"

namespace cairn::broker {

// Durable on return. Blocking.
absl::Status WriteProducerSnapshot(env::FileSystem& fs, const std::string& directory,
                                   std::string_view encoded);
// As above, for a leader's state that precedes a reset of the log to `start`. If the old log stays,
// LoadProducers takes its transactions from that log.
absl::Status WriteSnapshotForReset(env::FileSystem& fs, const std::string& directory, Offset start,
                                   std::string_view encoded);

// The states below an offset, and the batches of the log behind it.
struct LoadedProducers {
  ProducerStates states;
  Offset end;                             // of what `states` covers
  std::vector<log::EntryHeader> batches;  // behind it, in order
  TransactionStates transactions = {};    // has noted these batches, but not committed them
};

// The content of the file, and the state in a Raft snapshot. Without transactions it is that of
// ProducerStates::Encode. Errors of Decode: DATA_LOSS.
std::string EncodeProducerSnapshot(const ProducerStates& states,
                                   const TransactionStates& transactions, Offset end);
absl::StatusOr<LoadedProducers> DecodeProducerSnapshot(std::string_view bytes);

// From the snapshot, if it fits the log, otherwise from the log's start. A snapshot that is ahead
// of the log, or meant for a reset, still supplies the producers that precede it. Damaged ranges
// are passed over: their producers are then unknown, which accepts any sequence. Blocking. Errors:
// those of the file system.
absl::StatusOr<LoadedProducers> LoadProducers(env::FileSystem& fs, const log::Log& log,
                                              int64_t now_ms);

}  // namespace cairn::broker
