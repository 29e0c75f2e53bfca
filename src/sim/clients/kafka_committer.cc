// A Kafka consumer that stores its offset in a consumer group, without being a member.
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "base/strings.h"
#include "groups/groups_topic.h"
#include "sim/clients/kafka_client.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

// The last version that names one group.
constexpr int16_t kFetchOneGroup = 7;

class KafkaCommitter final : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;

  void Act() override {
    if (target().topic.empty() && !SetTarget(kKeptTopic)) return ActIn(100, 500);
    if (!routed()) return Route();
    workload_.stopped() || world_.Chance(500) ? FetchOffset() : Commit();
  }

  std::string Unfinished() const override {
    return served_after_stop_ ? "" : base::StrCat(name_, " cannot read its offset: ", last_error());
  }

 private:
  void Locate() override { LocateCoordinator(group_, 0); }

  void Commit() {
    const int64_t offset = next_offset_++;
    uncertain_.insert(offset);
    const kafka::OffsetCommitRequest request{
        .group = group_,
        .topics = {{.name = target().topic,
                    .partitions = {{.partition = target().partition, .offset = offset}},
                    .topic_id = target().topic_id}}};
    Send<kafka::OffsetCommitResponse>(
        request, [this, offset](const kafka::OffsetCommitResponse* response) {
          if (response == nullptr ||
              Failed("OffsetCommit", response->topics.at(0).partitions.at(0).error)) {
            return RouteFailed();
          }
          uncertain_.erase(offset);
          acknowledged_ = offset;
          ActIn(0, 600);
        });
  }

  void FetchOffset() {
    const kafka::OffsetFetchRequest request{
        .group = group_,
        .topics = {{{.name = target().topic, .partitions = {target().partition}}}}};
    Send<kafka::OffsetFetchResponse>(
        request, kFetchOneGroup, [this](const kafka::OffsetFetchResponse* response) {
          if (response == nullptr || Failed("OffsetFetch", response->error)) return RouteFailed();
          const auto& partition = response->topics.at(0).partitions.at(0);
          if (Failed("OffsetFetch", partition.error)) return RouteFailed();
          if (partition.offset != acknowledged_ && !uncertain_.contains(partition.offset)) {
            return Fail(base::StrCat("OffsetFetch returned ", partition.offset, " after offset ",
                                     acknowledged_, " was committed"));
          }
          if (partition.offset >= 0) world_.coverage.Judged("kafka-offset");
          counts().offsets += partition.offset >= 0 ? 1 : 0;
          served_after_stop_ = workload_.stopped();
          ActIn(0, 600);
        });
  }

  bool Failed(std::string_view api, int16_t error) {
    if (error != 0) ExpectRetriable(api, error);
    return error != 0;
  }

  const std::string group_ = GroupInFirstPartition(name_);
  int64_t next_offset_ = 0;
  int64_t acknowledged_ = kafka::kNoOffset;
  std::set<int64_t> uncertain_;  // commits without an acknowledgement, which may take effect late
  bool served_after_stop_ = false;
};

}  // namespace

std::shared_ptr<Client> NewKafkaCommitter(SimCluster& cluster, Workload& workload, std::string name,
                                          KafkaRoute route) {
  return std::make_shared<KafkaCommitter>(cluster, workload, std::move(name), route);
}

}  // namespace cairn::sim
