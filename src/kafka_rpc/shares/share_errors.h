// The errors of share groups, as Kafka clients get them. Any thread.
#pragma once

#include <optional>
#include <string_view>

#include "kafka/error_code.h"

namespace cairn::kafka_rpc {

inline std::optional<std::string_view> ShareErrorText(kafka::ErrorCode error) {
  switch (error) {
    case kafka::ErrorCode::kInconsistentProtocol:
      return "this group is not a share group";
    case kafka::ErrorCode::kUnknownGroup:
      return "the share group does not exist";
    case kafka::ErrorCode::kInvalidGroupId:
      return "the id of a share group must have 1 to 255 bytes";
    case kafka::ErrorCode::kNonEmptyGroup:
      return "the share group has members or workers";
    case kafka::ErrorCode::kGroupFull:
    case kafka::ErrorCode::kTooManyOffsets:
      return "the share group has reached its limit of members or partitions, or its quota";
    case kafka::ErrorCode::kInvalidRecordState:
      return "the member does not hold the record, or the group allows no renewals";
    case kafka::ErrorCode::kRequestTimedOut:
      return "the group's coordinator is unavailable, or its disk is full";
    default:
      return std::nullopt;
  }
}

// Sets the error of a response or of a row.
template <typename Row>
void SetShareError(Row& row, kafka::ErrorCode error) {
  const bool is_other_type = error == kafka::ErrorCode::kInconsistentProtocol;
  row.error = static_cast<int16_t>(is_other_type ? kafka::ErrorCode::kUnknownGroup : error);
  row.error_text = ShareErrorText(error);
}

}  // namespace cairn::kafka_rpc
