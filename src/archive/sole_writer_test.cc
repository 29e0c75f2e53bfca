#include "archive/sole_writer.h"

#include "env/object_store_testing.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_object_store.h"

namespace cairn::archive {
namespace {

using env::ObjectStoreTest;

class SoleWriterUnderTest : public env::StoreUnderTest {
 public:
  env::ObjectStore& store() override { return writer_; }
  void Await(const std::function<bool()>& done) override {
    while (!done()) executor_.RunFor(1'000'000);
  }

  env::SimObjectStore& behind() { return store_; }

 private:
  env::SimClock clock_;
  env::SimExecutor executor_{clock_};
  env::SimObjectStore store_{executor_};
  SoleWriter writer_{store_};
};

// Other errors pass through unchanged.
INSTANTIATE_TEST_SUITE_P(SoleWriter, ObjectStoreTest,
                         testing::Values(env::StoreFactory{
                             "Simulated",
                             [](std::string&) { return std::make_unique<SoleWriterUnderTest>(); }}),
                         [](const auto& tested) { return tested.param.name; });

TEST(SoleWriterTest, EmulatesConditionalWrites) {
  SoleWriterUnderTest at;
  at.behind().SetCreating(env::SimObjectStore::Creating::kNever);
  EXPECT_TRUE(at.Put("a/1", "first").ok());
  EXPECT_TRUE(absl::IsAlreadyExists(at.Put("a/1", "second").status()));
  EXPECT_TRUE(at.Put("a", "a name that others begin with").ok());
  EXPECT_EQ(*at.Get("a/1"), "first");
  EXPECT_TRUE(at.Put("a/1", "third", env::PutMode::kReplace).ok());
  EXPECT_EQ(*at.Get("a/1"), "third");
}

TEST(SoleWriterTest, OtherFailuresAreNoReasonToWriteWithoutACondition) {
  SoleWriterUnderTest at;
  at.behind().SetFailure(absl::UnavailableError("no route"));
  EXPECT_TRUE(absl::IsUnavailable(at.Put("b", "x").status()));
  at.behind().SetFailure(absl::OkStatus());
  EXPECT_TRUE(at.behind().Objects().empty());
}

}  // namespace
}  // namespace cairn::archive
