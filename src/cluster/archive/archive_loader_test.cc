#include "cluster/archive/archive_loader.h"

#include <gtest/gtest.h>

#include <optional>
#include <utility>

#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kLoaderSecond = 1'000'000'000;

// Every object has ten entries: 1 to 10, 11 to 20, and so on.
class ArchiveLoaderTest : public testing::Test {
 protected:
  using Result = absl::StatusOr<std::vector<log::Entry>>;

  void Read(const archive::EntryRange& range, archive::EntriesDone done) {
    ++reads_;
    if (hangs_) return;
    if (!failure_.ok()) return done(failure_);
    archive::ArchivedEntries object;
    const Index end((range.from.value() + 9) / 10 * 10 + 1);
    for (Index index = range.from; index < end; ++index) {
      object.entries.push_back(
          log::MakeControlEntry(log::EntryKind::kBarrier, "", index, Term(1), Offset(), 0));
    }
    done(std::move(object));
  }
  void Begin(uint64_t group, uint64_t from, uint64_t limit) {
    result_.reset();
    loader_.Load(GroupId(group), {Offset(), Index(from), Index(limit)},
                 [this](Result result) { result_ = std::move(result); });
    loop_.RunUntilIdle();
  }
  absl::StatusCode Load(uint64_t group, uint64_t from, uint64_t limit) {
    Begin(group, from, limit);
    return result_.value().status().code();
  }

  env::SimClock clock_;
  env::SimExecutor loop_{clock_};
  ArchiveLoader loader_{clock_, loop_, [this](GroupId, const auto& range, auto done) {
                          Read(range, std::move(done));
                        }};
  std::optional<Result> result_;
  absl::Status failure_;
  bool hangs_ = false;
  int reads_ = 0;
};

TEST_F(ArchiveLoaderTest, ReadsEachObjectOnce) {
  EXPECT_EQ(Load(1, 1, 5), absl::StatusCode::kOk);
  EXPECT_EQ(Load(1, 5, 25), absl::StatusCode::kOk);
  EXPECT_EQ(result_->value().size(), 20U);
  EXPECT_EQ(result_->value().back().header.index, Index(24));
  EXPECT_EQ(reads_, 3);
  EXPECT_EQ(Load(1, 2, 3), absl::StatusCode::kOk) << "the leader went back";
  EXPECT_EQ(result_->value().front().header.index, Index(2));
}

TEST_F(ArchiveLoaderTest, HoldsObjectsOfFourGroupsAtMost) {
  for (uint64_t group = 1; group <= 4; ++group) EXPECT_EQ(Load(group, 1, 2), absl::StatusCode::kOk);
  EXPECT_EQ(Load(5, 1, 2), absl::StatusCode::kAborted);
  EXPECT_EQ(Load(1, 2, 11), absl::StatusCode::kOk);
  EXPECT_EQ(Load(5, 1, 2), absl::StatusCode::kOk);
  loop_.RunFor(30 * kLoaderSecond);
  EXPECT_EQ(Load(6, 1, 2), absl::StatusCode::kOk);
}

TEST_F(ArchiveLoaderTest, WaitsForAStoreThatIsNotReadyYet) {
  failure_ = absl::UnavailableError("not yet");
  Begin(1, 1, 2);
  loop_.RunFor(3 * kLoaderSecond);
  failure_ = absl::OkStatus();
  loop_.RunFor(kLoaderSecond);
  EXPECT_TRUE(result_.value().ok());
}

TEST_F(ArchiveLoaderTest, OnlyOneGroupWaitsForAStoreThatHangs) {
  hangs_ = true;
  Begin(1, 1, 2);
  loop_.RunFor(20 * kLoaderSecond);
  EXPECT_TRUE(absl::IsDeadlineExceeded(result_.value().status()));
  EXPECT_EQ(Load(2, 1, 2), absl::StatusCode::kDeadlineExceeded);
  hangs_ = false;
  loop_.RunFor(60 * kLoaderSecond);
  EXPECT_EQ(Load(2, 1, 2), absl::StatusCode::kOk);
}

}  // namespace
}  // namespace cairn::cluster
