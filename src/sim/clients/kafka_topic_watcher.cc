// A Kafka client that checks the gate of docs/adr/0062: no node shows a topic with fewer partitions
// than it had when that node started, or omits it, unless it was deleted.
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/strings.h"
#include "sim/clients/kafka_client.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

// The first version with topic ids.
constexpr int16_t kMetadataWithTopicIds = 10;
constexpr int64_t kWatchEveryMs = 100;

class KafkaTopicWatcher final : public KafkaClient {
 public:
  using KafkaClient::KafkaClient;

  void Act() override {
    if (!is_watching_) {
      is_watching_ = true;
      WatchRegularly();
    }
    Disconnect();
    Route();
  }

 private:
  // Committed metadata.
  struct Known {
    std::shared_ptr<const cluster::MetadataView> view;  // null: nothing is known
    Term term;  // no controller of an earlier term has to know it
  };
  struct Life {
    uint64_t boot = 0;
    Known at_start;
  };

  void WatchRegularly() {
    Watch();
    if (workload_.stopped()) return;
    world_.After(kWatchEveryMs, [self = shared_from_this(), this] { WatchRegularly(); });
  }

  // What the last call has noted is older than any start that this call finds.
  void Watch() {
    for (size_t number = 0; number < cluster_.size(); ++number) {
      const Machine& machine = cluster_.machine(number);
      Life& life = lives_[number];
      if (life.boot != machine.boot_number()) life = {machine.boot_number(), newest_};
    }
    for (const auto& [number, life] : lives_) {
      const Machine& machine = cluster_.machine(number);
      if (!machine.up() || !cluster_.Belongs(machine)) continue;
      newest_.term = std::max(newest_.term, machine.node().controller_term());
      const auto view = machine.node().metadata();
      if (newest_.view == nullptr || view->applied > newest_.view->applied) newest_.view = view;
    }
  }

  void Locate() override {
    Watch();
    const auto asked = std::ranges::find_if(lives_, [this](const auto& entry) {
      const Machine& machine = cluster_.machine(entry.first);
      return machine.up() && machine.address() == address();
    });
    if (asked == lives_.end()) return ActIn(50, 400);
    const Term term = cluster_.machine(asked->first).node().controller_term();
    Send<kafka::MetadataResponse>(kafka::MetadataRequest(), kMetadataWithTopicIds,
                                  [this, number = asked->first, life = asked->second,
                                   term](const kafka::MetadataResponse* response) {
                                    if (response != nullptr) Judge(number, life, term, *response);
                                    ActIn(50, 400);
                                  });
  }

  void Judge(size_t number, const Life& life, Term term, const kafka::MetadataResponse& response) {
    // Only the node itself may know of a deletion.
    const Machine& machine = cluster_.machine(number);
    const bool still_runs = machine.up() && machine.boot_number() == life.boot;
    // A deposed controller may have told the node where the log ends.
    const bool has_heard_deposed =
        machine.up() && machine.node().gate().caught_up() && term < life.at_start.term;
    if (!still_runs || has_heard_deposed || life.at_start.view == nullptr) return;

    Watch();
    world_.coverage.Judged("kafka-topics");
    for (const auto& [topic_number, topic] : life.at_start.view->metadata.topics) {
      if (newest_.view->metadata.FindTopic(topic_number) == nullptr) continue;
      const auto shown =
          std::ranges::find(response.topics, topic.id, &kafka::MetadataResponse::Topic::topic_id);
      const size_t partitions = shown == response.topics.end() ? 0 : shown->partitions.size();
      if (partitions >= topic.partitions.size()) continue;
      world_.Find(base::StrCat(machine.name(), " shows ", partitions, " of the ",
                               topic.partitions.size(), " partitions of topic ", topic.name));
    }
  }

  bool is_watching_ = false;
  Known newest_;
  std::map<size_t, Life> lives_;  // by machine
};

}  // namespace

std::shared_ptr<Client> NewKafkaTopicWatcher(SimCluster& cluster, Workload& workload,
                                             std::string name) {
  return std::make_shared<KafkaTopicWatcher>(cluster, workload, std::move(name),
                                             KafkaRoute::kDirect);
}

}  // namespace cairn::sim
