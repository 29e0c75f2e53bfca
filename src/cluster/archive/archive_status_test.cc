#include "cluster/archive/archive_status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::cluster {
namespace {

using testing::HasSubstr;

constexpr int64_t kDelayMs = 1'000;

TEST(ArchiveStatusTest, AWhileIsNothingWrong) {
  EXPECT_TRUE(ArchiveStatus{}.Check(kDelayMs).ok());
  EXPECT_TRUE((ArchiveStatus{.lag_ms = 600'000, .failing_ms = 60'000}).Check(kDelayMs).ok());
}

TEST(ArchiveStatusTest, EachFaultIsTold) {
  const absl::Status expired = absl::PermissionDeniedError("403 ExpiredToken");
  EXPECT_EQ(ArchiveStatus{.usable = expired}.Check(kDelayMs), expired);
  EXPECT_THAT((ArchiveStatus{.conflicts = 2, .trouble = absl::InternalError("other terms")})
                  .Check(kDelayMs)
                  .message(),
              HasSubstr("the archive has conflicting records for 2 partitions: other terms"));
  EXPECT_THAT((ArchiveStatus{.missing = 1, .lost = "t/0"}).Check(kDelayMs).message(),
              HasSubstr("for 1 partition the archive has lost the oldest records"));
  EXPECT_THAT((ArchiveStatus{.lag_ms = 700'000}).Check(kDelayMs).message(),
              HasSubstr("records have been waiting 700 s"));
  EXPECT_THAT((ArchiveStatus{.lag_ms = 130'000, .failing_ms = 130'000, .trouble = expired})
                  .Check(kDelayMs)
                  .message(),
              HasSubstr("records have been waiting 130 s to be archived: 403"));
  EXPECT_THAT((ArchiveStatus{.removal = expired}).Check(kDelayMs).message(),
              HasSubstr("cannot be deleted from the store: 403"));
}

}  // namespace
}  // namespace cairn::cluster
