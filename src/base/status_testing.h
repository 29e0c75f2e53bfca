// ASSERT_OK and EXPECT_OK: test assertions on a Status or StatusOr that print its error.
//
//   ASSERT_OK(log.Sync()) << "after " << writes << " writes";
//
// The expression is evaluated once.
#pragma once

#include <gtest/gtest.h>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace cairn::base {

inline testing::AssertionResult CheckIsOk(const char* expression, const absl::Status& status) {
  if (status.ok()) return testing::AssertionSuccess();
  return testing::AssertionFailure() << expression << " failed: " << status.ToString();
}

template <typename Value>
testing::AssertionResult CheckIsOk(const char* expression, const absl::StatusOr<Value>& result) {
  return CheckIsOk(expression, result.status());
}

}  // namespace cairn::base

#define ASSERT_OK(expression) ASSERT_PRED_FORMAT1(::cairn::base::CheckIsOk, expression)
#define EXPECT_OK(expression) EXPECT_PRED_FORMAT1(::cairn::base::CheckIsOk, expression)
