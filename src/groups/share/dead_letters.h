// Writes the dead letters of a share group's failed records (KIP-1191).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "env/executor.h"
#include "groups/share/delivery_state.h"
#include "log/records.h"

namespace cairn::cluster {
class Node;
struct Topic;
}  // namespace cairn::cluster

namespace cairn::groups {

// The headers that a letter has after those of its job. The last three are optional.
namespace letter_header {
inline constexpr std::string_view kTopic = "__dlq.errors.topic";
inline constexpr std::string_view kPartition = "__dlq.errors.partition";
inline constexpr std::string_view kOffset = "__dlq.errors.offset";
inline constexpr std::string_view kGroup = "__dlq.errors.group";
inline constexpr std::string_view kDeliveries = "__dlq.errors.delivery.count";
inline constexpr std::string_view kMessage = "__dlq.errors.message";
inline constexpr std::string_view kReason = "__dlq.errors.reason";
// The timestamp of a copied job.
inline constexpr std::string_view kTimestamp = "__dlq.errors.timestamp";
// The job's record no longer existed.
inline constexpr std::string_view kGone = "__dlq.errors.gone";
}  // namespace letter_header

struct DeadLetters {
  std::string group;
  SharePartition source;
  std::vector<JobRange> failed;  // The ranges ascend, and there is at least one.
  std::string topic;
  // A letter copies its job's key, value, headers and timestamp.
  bool copies = false;
};

struct WrittenLetters {
  int64_t end = 0;  // The failed offsets below it have committed letters.
  // Why the letter of the offset `end` exceeds the limits of the topic; OK if it does not.
  absl::Status oversize = {};
};

// The settings that decide whether a job's letter can be written.
struct LetterRules {
  bool copies = false;
  uint64_t max_record_bytes = 0;
  uint64_t max_batch_bytes = 0;

  friend bool operator==(const LetterRules&, const LetterRules&) = default;
};

// What a letter claims. Any producer may have written it.
struct OpenedLetter {
  std::string group;
  std::string topic;
  int32_t partition = 0;
  uint64_t offset = 0;
  std::string reason;
  log::RecordView job = {};  // It has the letter's timestamp.
  bool has_copy = false;
  bool is_gone = false;
};

// Returns nullopt if the record is not a dead letter.
std::optional<OpenedLetter> OpenLetter(log::RecordView record);
// Returns an upper bound for the letter's size in a batch.
size_t LetterBytes(const log::RecordView& letter);

// The limits for jobs and letters. They are those for Kafka clients, which may have sent the job.
log::BatchLimits JobLimitsOf(const cluster::Topic& topic);
// Empties `jobs` into a batch, which is compressed if it would be too large otherwise. Errors: as
// log::ValidateBatch, if it exceeds `limits`.
absl::StatusOr<log::Batch> BuildJobBatch(log::BatchBuilder& jobs, const log::BatchLimits& limits);

// The reason that a dead letter gives.
std::string_view FailureText(JobFailure failure);

// Reads on `reader`, and appends one batch. `done` runs on any thread. Markers and aborted records
// get no letter. Errors: FAILED_PRECONDITION if the topic does not accept dead letters; those of
// reads and appends.
void WriteDeadLetters(cluster::Node& node, env::Executor& reader, DeadLetters letters,
                      absl::AnyInvocable<void(absl::StatusOr<WrittenLetters>)> done);

}  // namespace cairn::groups
