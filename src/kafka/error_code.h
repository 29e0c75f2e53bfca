// Kafka's error codes, as its protocol numbers them, and what cairn's errors are among them.
//
// A client decides by the code alone whether it tries again. -1 is final for most of them, so it
// never stands for what passes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace cairn::kafka {

// https://kafka.apache.org/protocol.html#protocol_error_codes
enum class ErrorCode : int16_t {
  kUnknown = -1,
  kNone = 0,
  kOffsetOutOfRange = 1,
  kCorruptMessage = 2,
  kUnknownTopicOrPartition = 3,
  kLeaderNotAvailable = 5,
  kNotLeader = 6,
  kRequestTimedOut = 7,
  kMessageTooLarge = 10,
  kOffsetMetadataTooLarge = 12,
  kNetworkException = 13,
  kCoordinatorLoading = 14,
  kCoordinatorNotAvailable = 15,
  kNotCoordinator = 16,
  kInvalidTopic = 17,
  kNotEnoughReplicas = 19,
  kNotEnoughReplicasAfterAppend = 20,
  kInvalidRequiredAcks = 21,
  kIllegalGeneration = 22,
  kInconsistentProtocol = 23,
  kInvalidGroupId = 24,
  kUnknownMember = 25,
  kInvalidSessionTimeout = 26,
  kRebalanceInProgress = 27,
  kTooManyOffsets = 28,
  kTopicNotPermitted = 29,
  kGroupNotPermitted = 30,
  kClusterNotPermitted = 31,
  kInvalidTimestamp = 32,
  kUnsupportedMechanism = 33,
  kIllegalSaslState = 34,
  kUnsupportedVersion = 35,
  kTopicExists = 36,
  kInvalidPartitions = 37,
  kInvalidReplicationFactor = 38,
  kInvalidReplicaAssignment = 39,
  kInvalidConfig = 40,
  kNotController = 41,
  kInvalidRequest = 42,
  kPolicyViolation = 44,
  kOutOfOrderSequence = 45,
  kDuplicateSequence = 46,
  kInvalidProducerEpoch = 47,
  kInvalidTransactionState = 48,
  kInvalidProducerMapping = 49,
  kInvalidTransactionTimeout = 50,
  kConcurrentTransactions = 51,
  kTransactionNotPermitted = 53,
  kSecurityDisabled = 54,
  kNotAttempted = 55,
  kStorageError = 56,
  kLoginFailed = 58,
  kUnknownProducer = 59,
  kNonEmptyGroup = 68,
  kUnknownGroup = 69,
  kUnknownFetchSession = 70,
  kInvalidFetchSessionEpoch = 71,
  kFencedLeaderEpoch = 74,
  kUnknownLeaderEpoch = 75,
  kUnsupportedCompression = 76,
  kOffsetNotAvailable = 78,
  kMemberIdRequired = 79,
  kPreferredLeaderNotAvailable = 80,
  kGroupFull = 81,
  kFencedInstance = 82,
  kNoEligibleLeader = 83,
  kElectionNotNeeded = 84,
  kNoReassignmentInProgress = 85,
  kSubscribedTo = 86,
  kInvalidRecord = 87,
  kUnstableOffsets = 88,
  kThrottlingQuotaExceeded = 89,
  kProducerFenced = 90,
  kUnknownUser = 91,
  kDuplicateResource = 92,
  kUnacceptableCredential = 93,
  kUnknownTopicId = 100,
  kUnknownTransaction = 105,
  kFencedMemberEpoch = 110,
  kUnreleasedInstance = 111,
  kUnsupportedAssignor = 112,
  kStaleMemberEpoch = 113,
  kMismatchedEndpointType = 114,
  kUnsupportedEndpointType = 115,
  kTransactionAbortable = 120,
  kInvalidRecordState = 121,
  kUnknownShareSession = 122,
  kInvalidShareSessionEpoch = 123,
  kInvalidRegex = 128,
  kRebootstrapRequired = 129,
};

// The code that clients of topics get for an error of the layers below. What has none is
// kUnknown and wants a line in the log.
ErrorCode CodeOf(const absl::Status& status);

// Whether the client can only get the same error again, and its user has to change something. Not
// so for errors that clients take in their stride, such as that a topic exists or is unknown.
bool IsForGood(ErrorCode code);

// What a client is told, beside the reason in words.
struct Refusal {
  ErrorCode code = ErrorCode::kNone;
  std::string why;
};

}  // namespace cairn::kafka
