#include "kafka/error_code.h"

#include <gtest/gtest.h>

#include "base/error_info.h"

namespace cairn::kafka {
namespace {

TEST(ErrorCodeTest, ReasonsDecideBeforeCodes) {
  using base::MakeError;
  namespace reason = base::reason;
  EXPECT_EQ(CodeOf(absl::OkStatus()), ErrorCode::kNone);
  EXPECT_EQ(CodeOf(MakeError(absl::StatusCode::kNotFound, "", reason::kUnknownTopic)),
            ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(CodeOf(MakeError(absl::StatusCode::kResourceExhausted, "", reason::kDiskFull)),
            ErrorCode::kStorageError);
  EXPECT_EQ(CodeOf(MakeError(absl::StatusCode::kInvalidArgument, "", reason::kMalformedBatch)),
            ErrorCode::kInvalidRecord);
  EXPECT_EQ(CodeOf(MakeError(absl::StatusCode::kInvalidArgument, "", reason::kMalformedBatch,
                             {{"timestamp_ms", "9"}})),
            ErrorCode::kInvalidTimestamp);
}

TEST(ErrorCodeTest, WhatPassesIsNeverFinal) {
  // Clients give up at -1, and try again at these.
  EXPECT_EQ(CodeOf(absl::UnavailableError("")), ErrorCode::kNotLeader);
  EXPECT_EQ(CodeOf(absl::AbortedError("")), ErrorCode::kNotLeader);
  EXPECT_EQ(CodeOf(absl::DeadlineExceededError("")), ErrorCode::kRequestTimedOut);
  EXPECT_EQ(CodeOf(absl::ResourceExhaustedError("")), ErrorCode::kRequestTimedOut);
  // The batch may be stored: idempotent producers have to know.
  EXPECT_EQ(CodeOf(base::MakeError(absl::StatusCode::kUnavailable, "", base::reason::kNotLeader,
                                   {{"outcome", "unknown"}})),
            ErrorCode::kNotEnoughReplicasAfterAppend);
  EXPECT_EQ(CodeOf(absl::CancelledError("")), ErrorCode::kRequestTimedOut);
  EXPECT_EQ(CodeOf(absl::InternalError("")), ErrorCode::kUnknown);
}

}  // namespace
}  // namespace cairn::kafka
