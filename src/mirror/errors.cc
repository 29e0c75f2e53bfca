#include "mirror/errors.h"

#include "base/error_info.h"
#include "base/strings.h"
#include "client/client_impl.h"

namespace cairn::mirror {
namespace {

using absl::StatusCode;

constexpr std::string_view kSourceReason = "MIRROR_SOURCE";
constexpr std::string_view kStoppedReason = "MIRROR_STOPPED";

struct KnownKafkaError {
  int16_t code;
  std::string_view name;
  StatusCode status;
};

// https://kafka.apache.org/protocol.html#protocol_error_codes
constexpr KnownKafkaError kKnownKafkaErrors[] = {
    {1, "OFFSET_OUT_OF_RANGE", StatusCode::kOutOfRange},
    {2, "CORRUPT_MESSAGE", StatusCode::kUnavailable},
    {3, "UNKNOWN_TOPIC_OR_PARTITION", StatusCode::kUnavailable},
    {5, "LEADER_NOT_AVAILABLE", StatusCode::kUnavailable},
    {6, "NOT_LEADER_OR_FOLLOWER", StatusCode::kUnavailable},
    {7, "REQUEST_TIMED_OUT", StatusCode::kUnavailable},
    {9, "REPLICA_NOT_AVAILABLE", StatusCode::kUnavailable},
    {10, "MESSAGE_TOO_LARGE", StatusCode::kFailedPrecondition},
    {14, "COORDINATOR_LOAD_IN_PROGRESS", StatusCode::kUnavailable},
    {15, "COORDINATOR_NOT_AVAILABLE", StatusCode::kUnavailable},
    {16, "NOT_COORDINATOR", StatusCode::kUnavailable},
    {19, "NOT_ENOUGH_REPLICAS", StatusCode::kUnavailable},
    {20, "NOT_ENOUGH_REPLICAS_AFTER_APPEND", StatusCode::kUnavailable},
    {29, "TOPIC_AUTHORIZATION_FAILED", StatusCode::kPermissionDenied},
    {30, "GROUP_AUTHORIZATION_FAILED", StatusCode::kPermissionDenied},
    {31, "CLUSTER_AUTHORIZATION_FAILED", StatusCode::kPermissionDenied},
    {32, "INVALID_TIMESTAMP", StatusCode::kFailedPrecondition},
    {44, "POLICY_VIOLATION", StatusCode::kFailedPrecondition},
    {45, "OUT_OF_ORDER_SEQUENCE_NUMBER", StatusCode::kUnavailable},
    {46, "DUPLICATE_SEQUENCE_NUMBER", StatusCode::kUnavailable},
    {47, "INVALID_PRODUCER_EPOCH", StatusCode::kUnavailable},
    {48, "INVALID_TXN_STATE", StatusCode::kUnavailable},
    {49, "INVALID_PRODUCER_ID_MAPPING", StatusCode::kUnavailable},
    {51, "CONCURRENT_TRANSACTIONS", StatusCode::kUnavailable},
    {53, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", StatusCode::kPermissionDenied},
    {55, "OPERATION_NOT_ATTEMPTED", StatusCode::kUnavailable},
    {56, "KAFKA_STORAGE_ERROR", StatusCode::kUnavailable},
    {59, "UNKNOWN_PRODUCER_ID", StatusCode::kFailedPrecondition},
    {74, "FENCED_LEADER_EPOCH", StatusCode::kUnavailable},
    {75, "UNKNOWN_LEADER_EPOCH", StatusCode::kUnavailable},
    {78, "OFFSET_NOT_AVAILABLE", StatusCode::kUnavailable},
    {87, "INVALID_RECORD", StatusCode::kFailedPrecondition},
    {88, "UNSTABLE_OFFSET_COMMIT", StatusCode::kUnavailable},
    {90, "PRODUCER_FENCED", StatusCode::kUnavailable},
    {100, "UNKNOWN_TOPIC_ID", StatusCode::kUnavailable},
    {103, "INCONSISTENT_TOPIC_ID", StatusCode::kUnavailable},
};

}  // namespace

absl::Status SourceError(StatusCode code, std::string_view message) {
  return base::MakeError(code, message, kSourceReason);
}

absl::Status KafkaError(int16_t code, std::string_view action) {
  const std::string failure = base::StrCat("cannot ", action, " at the source: ");
  for (const KnownKafkaError& known : kKnownKafkaErrors) {
    if (known.code == code) return SourceError(known.status, base::StrCat(failure, known.name));
  }
  return SourceError(StatusCode::kFailedPrecondition, base::StrCat(failure, "Kafka error ", code));
}

absl::Status Waiting(std::string_view why) {
  return base::MakeError(StatusCode::kUnavailable, why, "MIRROR_WAITING");
}

absl::Status Stopped(std::string_view why) {
  return base::MakeError(StatusCode::kFailedPrecondition, why, kStoppedReason,
                         {{"state", "stopped"}});
}

absl::Status Diverged(std::string_view why) {
  return base::MakeError(
      StatusCode::kFailedPrecondition,
      base::StrCat(why,
                   "; the mirror topic is kept: promote it with --force, or delete it to copy "
                   "it again"),
      kStoppedReason, {{"state", "diverged"}});
}

bool IsStopped(const absl::Status& status) { return HasReason(status, kStoppedReason); }

std::string StateOf(const absl::Status& error) {
  return IsStopped(error) ? base::GetErrorInfo(error)->metadata["state"] : "unknown";
}

bool IsRetriable(const absl::Status& status) {
  return !status.ok() && client::IsTransientForStream(status);
}

absl::Status About(std::string_view subject, const absl::Status& status) {
  if (status.ok()) return status;
  absl::Status result(status.code(), base::StrCat(subject, ": ", status.message()));
  const auto info = base::GetErrorInfo(status);
  return info ? base::WithErrorInfo(result, *info) : result;
}

}  // namespace cairn::mirror
