// All Kafka clients run under changing rate quotas, which must delay them and cause no error. Two
// producers ignore throttle_time_ms, and must still be held to their rate.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>

#include "base/strings.h"
#include "cluster/plan/command.h"
#include "log/records.h"
#include "sim/clients/kafka_client.h"
#include "sim/workloads/feature_workload.h"

namespace cairn::sim {
namespace {

constexpr int64_t kBulkBytesPerSecond = 10'000;  // which is also the burst
constexpr int64_t kBulkRecordBytes = 2'000;
// Low enough to delay the other clients, but not until their requests time out.
constexpr int64_t kLowestDefaultRate = 100'000;

class BulkProducer final : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;

  void Act() override {
    if (target().topic.empty() && !SetTarget(kKeptTopic)) return ActIn(100, 500);
    if (!routed()) {
      // Each node has its own token bucket.
      connected_ms_ = world_.now_ms();
      stored_bytes_ = 0;
      return Route();
    }
    log::BatchBuilder builder;
    builder.Add(base::StrCat(name_, "-", ++records_), std::string(kBulkRecordBytes, 'b'),
                world_.clock.WallMs());
    const log::Batch batch = builder.Take();
    SendBatch(batch, 5'000,
              [this, batch, floor = cluster_.history().Floor(target().group)](
                  const kafka::ProduceResponse* response) {
                if (response == nullptr) return RouteFailed();
                const auto& partition = response->topics.at(0).partitions.at(0);
                if (partition.error != 0) {
                  ExpectRetriable("Produce", partition.error);
                  return RouteFailed();
                }
                cluster_.history().Acknowledged(
                    target().group, batch, Offset(static_cast<uint64_t>(partition.base_offset)),
                    false, floor);
                if (response->throttle_ms > 0) world_.coverage.Reached("throttled");
                JudgeRate();
                ActIn(0, 5);
              });
  }

 private:
  // The last request may go into debt.
  void JudgeRate() {
    const int64_t elapsed_ms = world_.now_ms() - connected_ms_;
    if (stored_bytes_ > kBulkBytesPerSecond) world_.coverage.Judged("quota-rate");
    if (stored_bytes_ > kBulkBytesPerSecond * (1'000 + elapsed_ms) / 1'000) {
      Fail(base::StrCat(stored_bytes_, " bytes in ", elapsed_ms, " ms exceed the quota"));
    }
    stored_bytes_ += kBulkRecordBytes;
  }

  uint64_t records_ = 0;
  int64_t connected_ms_ = 0;
  int64_t stored_bytes_ = 0;  // since then
};

class QuotaWorkload final : public FeatureWorkload {
 public:
  using FeatureWorkload::FeatureWorkload;

  // A node that knows the topics therefore knows these quotas.
  void Configure() override {
    for (const KafkaRoute route : kKafkaRoutes) {
      cluster_.OrderAndWait(cluster::SetQuota{
          .entity = {.client_id = NameOnRoute("bulk", route)},
          .limits = {{cluster::QuotaKey::kProducerByteRate, double{kBulkBytesPerSecond}}}});
    }
  }

  void Start() override {
    for (const KafkaRoute route : kKafkaRoutes) {
      workload_.Add(
          std::make_shared<BulkProducer>(cluster_, workload_, NameOnRoute("bulk", route), route));
    }
    ChangeDefault();
  }

  // Other workloads drain their backlogs within fixed times.
  void Finish() override { cluster_.Order(DefaultQuota(std::nullopt)); }

 private:
  static cluster::SetQuota DefaultQuota(std::optional<double> rate) {
    return {.entity = {.client_id = ""},
            .limits = {{cluster::QuotaKey::kProducerByteRate, rate},
                       {cluster::QuotaKey::kConsumerByteRate, rate}}};
  }

  void ChangeDefault() {
    std::optional<double> rate;
    if (!world_.Chance(200)) rate = static_cast<double>(kLowestDefaultRate * world_.Between(1, 3));
    cluster_.Order(DefaultQuota(rate),
                   [this] { faults_.Later(2'000, 15'000, [this] { ChangeDefault(); }); });
  }
};

}  // namespace

std::unique_ptr<FeatureWorkload> NewQuotaWorkload(const RunParts& run) {
  return std::make_unique<QuotaWorkload>(run);
}

}  // namespace cairn::sim
