#include "kafka_rpc/refusals.h"

#include <string>
#include <string_view>

#include "absl/strings/numbers.h"
#include "base/error_info.h"
#include "base/strings.h"
#include "operations/topic_changes.h"

namespace cairn::kafka_rpc {
namespace {

constexpr std::string_view kKafkaErrorReason = "KAFKA_ERROR";

kafka::ErrorCode CodeOfChange(const absl::Status& why, kafka::ErrorCode denied) {
  using kafka::ErrorCode;
  if (const auto info = base::GetErrorInfo(why)) {
    if (info->reason == operations::kThrottled) return ErrorCode::kThrottlingQuotaExceeded;
    if (info->reason == base::reason::kUnknownUser) return ErrorCode::kUnknownUser;
    int32_t code = 0;
    if (info->reason == kKafkaErrorReason && absl::SimpleAtoi(info->metadata.at("code"), &code)) {
      return static_cast<ErrorCode>(code);
    }
  }
  switch (const ErrorCode code = kafka::CodeOf(why)) {
    case ErrorCode::kTopicNotPermitted:
      return denied;
    // Admin clients do not expect the errors of a Produce request.
    case ErrorCode::kNotLeader:
    case ErrorCode::kNotEnoughReplicasAfterAppend:
      return ErrorCode::kRequestTimedOut;
    case ErrorCode::kUnknown:
      return absl::IsFailedPrecondition(why) ? ErrorCode::kPolicyViolation : code;
    default:
      return code;
  }
}

}  // namespace

absl::Status StatusOf(const kafka::Refusal& refusal) {
  return base::MakeError(absl::StatusCode::kInvalidArgument, refusal.why, kKafkaErrorReason,
                         {{"code", base::StrCat(static_cast<int32_t>(refusal.code))}});
}

kafka::Refusal RefusalOfChange(const absl::Status& why, kafka::ErrorCode denied) {
  return {.code = CodeOfChange(why, denied), .why = std::string(why.message())};
}

}  // namespace cairn::kafka_rpc
