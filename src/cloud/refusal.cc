#include "cloud/refusal.h"

#include <algorithm>
#include <array>

namespace cairn::cloud {
namespace {

using absl::StatusCode;

template <size_t N>
bool IsOneOf(std::string_view code, const std::array<std::string_view, N>& codes) {
  return std::ranges::contains(codes, code);
}

// They pass whatever the status is: 400 RequestTimeout is common where a network is slow.
constexpr std::array<std::string_view, 19> kPassing = {"RequestTimeout",
                                                       "RequestTimeoutException",
                                                       "PriorRequestNotComplete",
                                                       "InternalError",
                                                       "ServiceUnavailable",
                                                       "SlowDown",
                                                       "SlowDownRead",
                                                       "SlowDownWrite",
                                                       "Throttling",
                                                       "ThrottlingException",
                                                       "ThrottledException",
                                                       "RequestThrottled",
                                                       "RequestThrottledException",
                                                       "TooManyRequests",
                                                       "TooManyRequestsException",
                                                       "TransactionInProgressException",
                                                       "RequestLimitExceeded",
                                                       "LimitExceededException",
                                                       "BandwidthLimitExceeded"};

// The upload was corrupted or truncated in transit; sending it again usually succeeds.
constexpr std::array<std::string_view, 3> kCorruptUpload = {
    "BadDigest", "XAmzContentSHA256Mismatch", "IncompleteBody"};

// 409: the name is being written.
constexpr std::array<std::string_view, 2> kContended = {"ConditionalRequestConflict",
                                                        "OperationAborted"};

// Amazon says so with 400, others with 403.
constexpr std::array<std::string_view, 4> kBadKeys = {"ExpiredToken", "InvalidToken",
                                                      "InvalidAccessKeyId", "TokenRefreshRequired"};

constexpr std::array<std::string_view, 4> kFull = {
    "QuotaExceeded", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded", "StorageQuotaExceeded"};

// Amazon's Glacier and Intelligent-Tiering archives, and Azure's archive tier.
constexpr std::array<std::string_view, 3> kOffline = {"InvalidObjectState", "BlobArchived",
                                                      "BlobBeingRehydrated"};

bool IsPassingStatus(long status) {
  switch (status) {
    case 408:
    case 429:
      return true;
    case 501:  // the store cannot do it at all
    case 505:
    case 507:
      return false;
    default:
      return status >= 500;  // also what proxies say of a store that does not answer
  }
}

StatusCode CodeOf(long status, bool creates) {
  switch (status) {
    case 403:
      return StatusCode::kPermissionDenied;
    case 304:  // older versions of MinIO
    case 412:
      return creates ? StatusCode::kAlreadyExists : StatusCode::kFailedPrecondition;
    case 404:
      return StatusCode::kNotFound;
    case 416:
      return StatusCode::kOutOfRange;
    case 501:
      return StatusCode::kUnimplemented;
    case 507:
      return StatusCode::kResourceExhausted;
    default:
      return StatusCode::kFailedPrecondition;
  }
}

}  // namespace

Refusal JudgeRefusal(long status, std::string_view code, bool creates) {
  if (IsOneOf(code, kPassing) || IsOneOf(code, kCorruptUpload)) {
    return {StatusCode::kUnavailable, Passes::kWithTime};
  }
  // The second is said of a bucket whose settings do not allow the request.
  if (IsOneOf(code, kContended) || (status == 409 && creates && code != "InvalidBucketState")) {
    return {creates ? StatusCode::kAlreadyExists : StatusCode::kUnavailable, Passes::kAtOnce};
  }
  if (IsOneOf(code, kOffline)) return {.code = StatusCode::kPermissionDenied, .is_offline = true};
  if (IsOneOf(code, kFull)) return {StatusCode::kResourceExhausted};
  if (IsOneOf(code, kBadKeys) || status == 401) {
    return {.code = StatusCode::kPermissionDenied, .blames_credentials = true};
  }
  // The bucket is missing, not an object in it.
  if (code == "NoSuchBucket") return {StatusCode::kFailedPrecondition};
  // Some stores say it with another status than 501.
  if (code == "NotImplemented") return {StatusCode::kUnimplemented};
  if (IsPassingStatus(status)) return {StatusCode::kUnavailable, Passes::kWithTime};
  return {CodeOf(status, creates)};
}

}  // namespace cairn::cloud
