// What a program can act on in an error: a reason in UPPER_SNAKE_CASE and named values, carried
// inside an absl::Status. The rpc layer turns it into google.rpc.ErrorInfo (domain "cairn"), the
// client library back.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace cairn::base {

struct ErrorInfo {
  std::string reason;
  std::map<std::string, std::string> metadata;

  friend bool operator==(const ErrorInfo&, const ErrorInfo&) = default;
};

// The reasons cairn uses. Adding one is an API change: document it in docs/errors.md.
namespace reason {
inline constexpr std::string_view kUnknownTopic = "UNKNOWN_TOPIC";
inline constexpr std::string_view kTopicRecreated = "TOPIC_RECREATED";  // topic_id, of the new one
inline constexpr std::string_view kUnknownPartition = "UNKNOWN_PARTITION";
inline constexpr std::string_view kTopicExists = "TOPIC_EXISTS";
inline constexpr std::string_view kInvalidTopicName = "INVALID_TOPIC_NAME";
inline constexpr std::string_view kOffsetOutOfRange =
    "OFFSET_OUT_OF_RANGE";  // log_start, high_watermark
inline constexpr std::string_view kRecordTooLarge = "RECORD_TOO_LARGE";  // limit_bytes, size_bytes
inline constexpr std::string_view kBatchTooLarge = "BATCH_TOO_LARGE";    // limit_bytes, size_bytes
inline constexpr std::string_view kEmptyBatch = "EMPTY_BATCH";
inline constexpr std::string_view kRecordWithoutKey = "RECORD_WITHOUT_KEY";
inline constexpr std::string_view kMalformedBatch = "MALFORMED_BATCH";
inline constexpr std::string_view kInvalidSchemaId = "INVALID_SCHEMA_ID";  // bad_records
inline constexpr std::string_view kSchemaRegistry = "SCHEMA_REGISTRY";     // error_code
inline constexpr std::string_view kTopicIsMirror = "TOPIC_IS_MIRROR";
inline constexpr std::string_view kNotAMirror = "NOT_A_MIRROR";
inline constexpr std::string_view kSparseLog = "SPARSE_LOG";  // offset
inline constexpr std::string_view kUnexpectedOffset =
    "UNEXPECTED_OFFSET";  // expected_offset, actual_offset
inline constexpr std::string_view kOutOfOrderSequence =
    "OUT_OF_ORDER_SEQUENCE";  // expected_sequence, sequence
inline constexpr std::string_view kStaleProducerEpoch =
    "STALE_PRODUCER_EPOCH";  // current_epoch, epoch
inline constexpr std::string_view kUnknownProducer = "UNKNOWN_PRODUCER";
inline constexpr std::string_view kDuplicateSequence =
    "DUPLICATE_SEQUENCE";  // older than the window
inline constexpr std::string_view kDiskFull = "DISK_FULL";
inline constexpr std::string_view kDiskFailed = "DISK_FAILED";
inline constexpr std::string_view kOutOfDescriptors = "OUT_OF_DESCRIPTORS";  // limit
inline constexpr std::string_view kDamagedLog = "DAMAGED_LOG";  // file, position, expected, found
inline constexpr std::string_view kOverloaded = "OVERLOADED";
inline constexpr std::string_view kShuttingDown = "SHUTTING_DOWN";
inline constexpr std::string_view kNotLeader = "NOT_LEADER";          // leader_id, leader_addr
inline constexpr std::string_view kClusterExists = "CLUSTER_EXISTS";  // cluster_id, offered_id
inline constexpr std::string_view kNodeNameTaken =
    "NODE_NAME_TAKEN";  // name, node_id, holder_uuid, uuid
inline constexpr std::string_view kNodeRemoved = "NODE_REMOVED";          // node_id
inline constexpr std::string_view kNodeInUse = "NODE_IN_USE";             // node_id
inline constexpr std::string_view kMixedVersions = "MIXED_VERSIONS";      // node_id
inline constexpr std::string_view kUnknownNode = "UNKNOWN_NODE";          // node_id
inline constexpr std::string_view kNodeUnreachable = "NODE_UNREACHABLE";  // node_id
inline constexpr std::string_view kNoIdentity = "NO_IDENTITY";
inline constexpr std::string_view kUnknownUser = "UNKNOWN_USER";    // user
inline constexpr std::string_view kNotPermitted = "NOT_PERMITTED";  // subject, action, object
inline constexpr std::string_view kNotAReplica = "NOT_A_REPLICA";   // replicas
inline constexpr std::string_view kArchiveUnreachable = "ARCHIVE_UNREACHABLE";
inline constexpr std::string_view kUnknownGroup = "UNKNOWN_GROUP";
inline constexpr std::string_view kGroupInUse = "GROUP_IN_USE";
inline constexpr std::string_view kStaleMember = "STALE_MEMBER";
inline constexpr std::string_view kTransactionOver = "TRANSACTION_OVER";
inline constexpr std::string_view kInvalidTransactionState = "INVALID_TRANSACTION_STATE";
inline constexpr std::string_view kProducerFenced = "PRODUCER_FENCED";
inline constexpr std::string_view kUnknownTransaction = "UNKNOWN_TRANSACTION";
inline constexpr std::string_view kTokenExpired = "TOKEN_EXPIRED";    // subject
inline constexpr std::string_view kQuotaExceeded = "QUOTA_EXCEEDED";  // quota, limit
inline constexpr std::string_view kNotSent = "NOT_SENT";              // the client library's own
}  // namespace reason

// `status` with `info` attached (replacing what it carried). `status` must not be OK.
absl::Status WithErrorInfo(absl::Status status, const ErrorInfo& info);

// Shorthand: absl::Status(code, message) that carries {reason, metadata}.
absl::Status MakeError(absl::StatusCode code, std::string_view message, std::string_view reason,
                       std::map<std::string, std::string> metadata = {});

// What WithErrorInfo attached, or nullopt.
std::optional<ErrorInfo> GetErrorInfo(const absl::Status& status);

inline bool HasReason(const absl::Status& status, std::string_view wanted) {
  const auto info = GetErrorInfo(status);
  return info && info->reason == wanted;
}

}  // namespace cairn::base
