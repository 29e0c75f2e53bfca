#include "groups/coordinator.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>

#include "env/sim/sim_executor.h"
#include "env/sim/sim_random.h"

namespace cairn::groups {
namespace {

// A partition whose leader never confirms its term.
class StalledPartition final : public broker::Partition {
 public:
  void Produce(log::Batch /*batch*/, std::optional<Offset> /*expected*/,
               ProduceCallback /*done*/) override {}
  void PostBehindAnswers(absl::AnyInvocable<void()> /*task*/) override {}
  Offset log_start() const override { return {}; }
  Offset high_watermark() const override { return {}; }
  absl::StatusOr<broker::FetchResult> ReadNow(Offset /*from*/, size_t /*max_bytes*/,
                                              broker::ReadSource /*source*/) override {
    return absl::UnavailableError("stalled");
  }
  void CountConsumed(uint64_t /*records*/, uint64_t /*bytes*/) override {}
  broker::RecordWait AwaitRecords(Offset /*from*/, Ready /*ready*/) override { return {}; }
  absl::StatusOr<Offset> Find(broker::LogPlace /*place*/) const override { return Offset(); }
  void AwaitPlace(broker::LogPlace /*place*/, broker::EndIs /*end*/, Ready /*ready*/) override {}
};

class EmptyCatalog final : public TopicCatalog {
 public:
  std::optional<KnownTopic> Find(std::string_view /*name*/) const override { return std::nullopt; }
  int64_t version() const override { return 0; }
};

TEST(CoordinatorTest, EveryRequestDuringASlowLoadIsToldToRetry) {
  env::SimClock clock;
  env::SimExecutor executor(clock);
  env::SimRandom random(1);
  const EmptyCatalog topics;
  const auto coordinator = std::make_shared<Coordinator>(
      Coordinator::Dependencies{.executor = executor,
                                .reader = executor,
                                .clock = clock,
                                .random = random,
                                .topics = topics,
                                .may_mix_protocols = {},
                                .on_failure = {}},
      CoordinatorOptions(), std::make_shared<StalledPartition>(), LeadsRecord());
  coordinator->Start();
  for (int request = 0; request < 3; ++request) {
    std::optional<ErrorCode> answer;
    coordinator->WhenReady([&](Coordinator* /*loaded*/, ErrorCode error) { answer = error; });
    executor.RunFor(6'000'000'000);
    ASSERT_EQ(answer, ErrorCode::kCoordinatorLoading) << "request " << request;
  }
  coordinator->End();
}

}  // namespace
}  // namespace cairn::groups
