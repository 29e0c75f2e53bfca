#include "archive/store_gate.h"

#include <gtest/gtest.h>

#include "env/sim/sim_executor.h"
#include "env/sim/sim_object_store.h"

namespace cairn::archive {
namespace {

constexpr int64_t kWhileNs = 1'000'000'000;

TEST(StoreGateTest, PassesRequestsOnUntilItIsClosed) {
  env::SimClock clock;
  env::SimExecutor executor(clock);
  env::SimObjectStore store(executor);
  StoreGate gate(store, executor);
  std::vector<env::Slice> content;
  content.emplace_back(std::string("abc"));
  absl::Status put = absl::UnknownError("not called");
  gate.Put("a", std::move(content), env::PutMode::kCreate,
           [&](const auto& result) { put = result.status(); });
  executor.RunFor(kWhileNs);
  EXPECT_TRUE(put.ok()) << put;

  // Closing the gate destroys pending callbacks, although the store responds later.
  const auto held = std::make_shared<int>();
  bool called = false;
  gate.Get("a", {}, [held, &called](const auto&) { called = true; });
  EXPECT_EQ(held.use_count(), 2);
  gate.Close();
  EXPECT_EQ(held.use_count(), 1);
  gate.Delete("a", [held, &called](const auto&) { called = true; });
  EXPECT_EQ(held.use_count(), 1);
  executor.RunFor(kWhileNs);
  EXPECT_FALSE(called);
}

}  // namespace
}  // namespace cairn::archive
