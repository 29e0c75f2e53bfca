#include "kafka/error_code.h"

#include <array>

#include "base/error_info.h"

namespace cairn::kafka {
namespace {

struct ReasonRow {
  std::string_view reason;
  ErrorCode code;
};

constexpr std::array kReasons = {
    ReasonRow{base::reason::kNotLeader, ErrorCode::kNotLeader},
    ReasonRow{base::reason::kDiskFailed, ErrorCode::kNotLeader},
    ReasonRow{base::reason::kShuttingDown, ErrorCode::kNotLeader},
    ReasonRow{base::reason::kOffsetOutOfRange, ErrorCode::kOffsetOutOfRange},
    ReasonRow{base::reason::kDiskFull, ErrorCode::kStorageError},
    ReasonRow{base::reason::kDamagedLog, ErrorCode::kStorageError},
    ReasonRow{base::reason::kOverloaded, ErrorCode::kRequestTimedOut},
    ReasonRow{base::reason::kUnknownTopic, ErrorCode::kUnknownTopicOrPartition},
    ReasonRow{base::reason::kUnknownPartition, ErrorCode::kUnknownTopicOrPartition},
    ReasonRow{base::reason::kRecordTooLarge, ErrorCode::kMessageTooLarge},
    ReasonRow{base::reason::kBatchTooLarge, ErrorCode::kMessageTooLarge},
    ReasonRow{base::reason::kEmptyBatch, ErrorCode::kInvalidRecord},
    ReasonRow{base::reason::kMalformedBatch, ErrorCode::kInvalidRecord},
    ReasonRow{base::reason::kRecordWithoutKey, ErrorCode::kInvalidRecord},
    ReasonRow{base::reason::kInvalidSchemaId, ErrorCode::kInvalidRecord},
    ReasonRow{base::reason::kOutOfOrderSequence, ErrorCode::kOutOfOrderSequence},
    ReasonRow{base::reason::kDuplicateSequence, ErrorCode::kDuplicateSequence},
    ReasonRow{base::reason::kStaleProducerEpoch, ErrorCode::kInvalidProducerEpoch},
    ReasonRow{base::reason::kUnknownProducer, ErrorCode::kUnknownProducer},
    // The retry is verified again, and gets the coordinator's error.
    ReasonRow{base::reason::kTransactionOver, ErrorCode::kNotEnoughReplicas},
    ReasonRow{base::reason::kInvalidTransactionState, ErrorCode::kInvalidTransactionState},
    ReasonRow{base::reason::kInvalidTopicName, ErrorCode::kInvalidTopic},
    ReasonRow{base::reason::kTopicIsMirror, ErrorCode::kPolicyViolation},
    ReasonRow{base::reason::kQuotaExceeded, ErrorCode::kPolicyViolation},
    ReasonRow{base::reason::kTopicExists, ErrorCode::kTopicExists},
    // Passes when the last node is upgraded. Java's clients, kafkajs and Sarama ask again.
    ReasonRow{base::reason::kMixedVersions, ErrorCode::kNotController},
};

}  // namespace

ErrorCode CodeOf(const absl::Status& status) {
  if (status.ok()) return ErrorCode::kNone;
  if (const auto info = base::GetErrorInfo(status)) {
    if (info->metadata.contains("outcome")) return ErrorCode::kNotEnoughReplicasAfterAppend;
    if (info->metadata.contains("min_insync_replicas")) return ErrorCode::kNotEnoughReplicas;
    // Of all that can be wrong with a batch, clients know this by a code of its own.
    if (info->metadata.contains("timestamp_ms")) return ErrorCode::kInvalidTimestamp;
    for (const ReasonRow& row : kReasons) {
      if (row.reason == info->reason) return row.code;
    }
  }
  switch (status.code()) {
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kAborted:
      return ErrorCode::kNotLeader;
    case absl::StatusCode::kCancelled:  // this node stops
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kResourceExhausted:
      return ErrorCode::kRequestTimedOut;
    case absl::StatusCode::kUnauthenticated:
    case absl::StatusCode::kPermissionDenied:
      return ErrorCode::kTopicNotPermitted;
    case absl::StatusCode::kNotFound:
      return ErrorCode::kUnknownTopicOrPartition;
    case absl::StatusCode::kDataLoss:
      return ErrorCode::kStorageError;
    case absl::StatusCode::kInvalidArgument:
      return ErrorCode::kInvalidRequest;
    default:
      return ErrorCode::kUnknown;
  }
}

bool IsForGood(ErrorCode code) {
  switch (code) {
    case ErrorCode::kMessageTooLarge:
    case ErrorCode::kInvalidTimestamp:
    case ErrorCode::kInvalidPartitions:
    case ErrorCode::kInvalidReplicationFactor:
    case ErrorCode::kInvalidReplicaAssignment:
    case ErrorCode::kInvalidConfig:
    case ErrorCode::kInvalidRequest:
    case ErrorCode::kPolicyViolation:
    case ErrorCode::kTransactionNotPermitted:
    case ErrorCode::kInvalidTransactionState:
    case ErrorCode::kInvalidTransactionTimeout:
    case ErrorCode::kSecurityDisabled:
    case ErrorCode::kLoginFailed:
    case ErrorCode::kUnsupportedCompression:
    case ErrorCode::kGroupFull:
    case ErrorCode::kInvalidRecord:
      return true;
    default:
      return false;
  }
}

}  // namespace cairn::kafka
