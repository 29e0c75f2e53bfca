#include "base/status_testing.h"

#include <gtest/gtest-spi.h>

#include <memory>

namespace cairn::base {
namespace {

absl::StatusOr<int> ReadMissingNumber() { return absl::NotFoundError("no such file"); }

TEST(StatusTestingTest, AcceptsSuccessAndEvaluatesItOnce) {
  int calls = 0;
  const auto create = [&calls]() -> absl::StatusOr<std::unique_ptr<int>> {
    return std::make_unique<int>(++calls);
  };
  ASSERT_OK(create());
  EXPECT_OK(create().status());
  EXPECT_EQ(calls, 2);
}

TEST(StatusTestingTest, PrintsTheExpressionAndItsError) {
  EXPECT_FATAL_FAILURE(ASSERT_OK(ReadMissingNumber()),
                       "ReadMissingNumber() failed: NOT_FOUND: no such file");
  EXPECT_NONFATAL_FAILURE(EXPECT_OK(absl::DataLossError("bad CRC")) << "of entry 7",
                          "DATA_LOSS: bad CRC\nof entry 7");
}

}  // namespace
}  // namespace cairn::base
