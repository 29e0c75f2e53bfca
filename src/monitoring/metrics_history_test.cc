#include "monitoring/metrics_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"

namespace cairn::monitoring {
namespace {

using telemetry::Metric;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

TEST(MetricsHistoryTest, ReadsOnceAMinuteAndKeepsAnHour) {
  env::SimClock clock;
  env::SimExecutor executor(clock);
  telemetry::Registry registry(10);
  uint64_t readings = 0;
  registry.AddSource([&](telemetry::Samples& samples) {
    ++readings;
    for (const char* partition : {"0", "1"}) {
      samples.Add(Metric::kProducedRecords, readings * 10, {"t", partition});
    }
    samples.Add(Metric::kRpcRequests, uint64_t{3}, {"/a", "OK"});
    samples.Add(Metric::kRpcRequests, uint64_t{4}, {"/b", "OK"});
  });
  MetricsHistory history(executor, registry, clock);
  EXPECT_EQ(history.Text(), "");
  history.Start();
  executor.RunFor(60'000'000'000);
  EXPECT_THAT(history.Text(), StartsWith("# AT "));
  EXPECT_THAT(history.Text(), HasSubstr("\ncairn_partition_produced_records_total 20\n"));
  EXPECT_THAT(history.Text(), HasSubstr("\ncairn_rpc_requests_total{code=\"OK\"} 7\n"));
  executor.RunFor(int64_t{1'000'000'000} * 3 * 3600);
  EXPECT_EQ(readings, 181u);
  EXPECT_THAT(history.Text(), Not(HasSubstr("produced_records_total 2400\n"))) << "of before";
  EXPECT_THAT(history.Text(), HasSubstr("produced_records_total 2420\n"));
  EXPECT_THAT(history.Text(), HasSubstr("produced_records_total 3620\n"));
  bool stopped = false;
  history.Stop([&] { stopped = true; });
  executor.RunFor(3600 * int64_t{1'000'000'000});
  EXPECT_TRUE(stopped);
  EXPECT_EQ(readings, 181u);
}

}  // namespace
}  // namespace cairn::monitoring
