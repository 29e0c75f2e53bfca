#include "archive/store_meter.h"

#include <gtest/gtest.h>

#include "env/sim/sim_executor.h"
#include "env/sim/sim_object_store.h"

namespace cairn::archive {
namespace {

using telemetry::Metric;

double ValueOf(const telemetry::Samples& samples, const std::string& operation,
               const std::string& outcome) {
  for (const telemetry::Sample& sample : samples.of(Metric::kArchiveRequests)) {
    if (sample.labels == std::vector{operation, outcome}) return std::get<double>(sample.value);
  }
  return 0;
}

TEST(StoreMeterTest, CountsRequestsByResult) {
  env::SimClock clock;
  env::SimExecutor executor(clock);
  env::SimObjectStore store(executor);
  store.SetDelay(30'000'000);
  StoreMeter meter(store, clock);
  int answers = 0;
  for (int i = 0; i < 2; ++i) {
    meter.Put("a", {}, env::PutMode::kCreate, [&](const auto&) { ++answers; });
  }
  meter.Get("b", {}, [&](const auto&) { ++answers; });
  meter.List("", "", 10, [&](const auto&) { ++answers; });
  meter.Delete("a", [&](const auto&) { ++answers; });
  executor.RunFor(1'000'000'000);
  EXPECT_EQ(answers, 5);

  telemetry::Samples samples(0);
  meter.AddTo(samples);
  EXPECT_EQ(ValueOf(samples, "put", "OK"), 1);
  EXPECT_EQ(ValueOf(samples, "put", "ALREADY_EXISTS"), 1);
  EXPECT_EQ(ValueOf(samples, "get", "NOT_FOUND"), 1);
  EXPECT_EQ(ValueOf(samples, "list", "OK"), 1);
  EXPECT_EQ(ValueOf(samples, "delete", "OK"), 1);
  const auto& durations = samples.of(Metric::kArchiveDuration);
  ASSERT_EQ(durations.size(), 4U);
  EXPECT_NEAR(std::get<telemetry::HistogramValue>(durations[0].value).sum, 0.06, 1e-6);
}

}  // namespace
}  // namespace cairn::archive
