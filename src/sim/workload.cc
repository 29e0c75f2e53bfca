#include "sim/workload.h"

#include <utility>

#include "base/strings.h"
#include "broker/internal_topic.h"
#include "sim/checks/last_values.h"
#include "sim/checks/ledger.h"
#include "sim/client.h"
#include "sim/clients/group_member.h"
#include "sim/clients/kafka_client.h"

namespace cairn::sim {
namespace {

// One answer that failed says nothing.
constexpr int64_t kInVainMs = 1'000;
// Longer than clients wait for an answer and pause.
constexpr int64_t kStillTriedMs = 7'000;

}  // namespace

// A producer that sends one batch to one partition until it is acknowledged.
class Workload::Probe final : public Client {
 public:
  Probe(SimCluster& cluster, Workload& workload, std::string topic, int32_t partition)
      : Client(cluster, workload, base::StrCat("probe-", topic, "-", partition)),
        topic_(std::move(topic)),
        partition_(partition) {}

  void Act() override {
    const auto access = FindPartition(topic_, partition_, false);
    if (!access) return Repeat("nothing found");
    const log::Batch batch = MakeBatch();
    const Offset floor = cluster_.history().Floor(access->group);
    Produce(*access, batch, std::nullopt,
            [this, batch, group = access->group,
             floor](const absl::StatusOr<broker::ProduceResult>& result) {
              if (!result.ok()) return Repeat(result.status().ToString());
              cluster_.history().Acknowledged(group, batch, result->base_offset, result->duplicate,
                                              floor);
              done_ = true;
            });
  }
  bool done() const { return done_; }
  std::string Describe() const {
    return base::StrCat(topic_, "/", partition_, " does not take a write: ", error_);
  }

 private:
  void Repeat(std::string error) {
    error_ = std::move(error);
    // Deleted since.
    done_ = cluster_.Metadata()->metadata.FindTopic(topic_) == nullptr;
    if (done_) return;
    world_.After(200, [self = shared_from_this()] { self->Act(); });
  }

  const std::string topic_;
  const int32_t partition_;
  bool done_ = false;
  std::string error_;
};

Workload::Workload(SimCluster& cluster)
    : cluster_(cluster),
      group_facts_(std::make_shared<GroupFacts>(cluster.world())),
      reader_facts_(std::make_shared<ReaderFacts>(cluster.world())),
      last_values_(std::make_shared<LastValues>(cluster.world())),
      ledger_(std::make_unique<Ledger>(cluster)) {}
Workload::~Workload() {
  for (const auto& client : clients_) client->LeaveNetwork();
}

void Workload::Add(std::shared_ptr<Client> client) {
  clients_.push_back(std::move(client));
  clients_.back()->Act();
}

void Workload::Start() {
  for (int i = 0; i < 4; ++i) {
    Add(NewProducer(cluster_, *this, base::StrCat("idempotent", i), true));
  }
  for (int i = 0; i < 2; ++i) {
    Add(NewProducer(cluster_, *this, base::StrCat("plain", i), false));
  }
  Add(NewPositionedProducer(cluster_, *this, "positioned0"));
  Add(NewPositionedProducer(cluster_, *this, "positioned1"));
  Add(NewLinearizableReader(cluster_, *this, "linearizable"));
  for (int i = 0; i < 3; ++i) {
    Add(NewTailReader(cluster_, *this, base::StrCat("tail", i)));
  }
  for (int i = 0; i < 4; ++i) {
    Add(NewGroupMember(cluster_, *this, base::StrCat("member", i), group_facts_));
  }
  for (int i = 0; i < 3; ++i) {
    Add(NewConsumerMember(cluster_, *this, base::StrCat("consumer", i), reader_facts_));
  }
  Add(NewAdministrator(cluster_, *this, "administrator"));
}

void Workload::StartHttp() {
  std::vector<std::shared_ptr<Client>> callers;
  for (int i = 0; i < 2; ++i) {
    callers.push_back(NewProducer(cluster_, *this, base::StrCat("http-idempotent", i), true));
  }
  callers.push_back(NewProducer(cluster_, *this, "http-plain", false));
  callers.push_back(NewPositionedProducer(cluster_, *this, "http-positioned"));
  for (int i = 0; i < 2; ++i) {
    callers.push_back(NewStreamReader(cluster_, *this, base::StrCat("http-stream", i)));
  }
  for (const auto& client : callers) {
    client->UseHttp();
    Add(client);
  }
  Add(NewStreamWriter(cluster_, *this, "http-stream-writer"));
}

void Workload::StartKafka() {
  for (const KafkaRoute route : kKafkaRoutes) {
    Add(NewKafkaProducer(cluster_, *this, NameOnRoute("kafka-producer", route), route));
    Add(NewKafkaConsumer(cluster_, *this, NameOnRoute("kafka-consumer", route), route));
    Add(NewKafkaCommitter(cluster_, *this, NameOnRoute("kafka-committer", route), route));
  }
  Add(NewKafkaTopicWatcher(cluster_, *this, "kafka-topic-watcher"));
}

void Workload::StartTableClients() {
  StartTableWriters();
  for (int i = 0; i < 2; ++i) {
    Add(NewTableReader(cluster_, *this, base::StrCat("table-reader", i), last_values_));
  }
  for (const KafkaRoute route : kKafkaRoutes) {
    Add(NewKafkaTableWriter(cluster_, *this, NameOnRoute("kafka-table-writer", route), route));
    Add(NewKafkaTableReader(cluster_, *this, NameOnRoute("kafka-table-reader", route), route));
  }
}

void Workload::StartTableWriters() {
  for (int i = 0; i < 2; ++i) {
    Add(NewTableWriter(cluster_, *this, base::StrCat("table-writer", i), i, last_values_));
  }
}

void Workload::StartTransfers() {
  for (const KafkaRoute route : kKafkaRoutes) {
    Add(NewKafkaTeller(cluster_, *this, NameOnRoute("old-teller", route), route, false));
    Add(NewKafkaTeller(cluster_, *this, NameOnRoute("new-teller", route), route, true));
    Add(NewKafkaLedgerReader(cluster_, *this, NameOnRoute("auditor", route), route));
  }
}

void Workload::StartInRack(const std::string& rack) {
  Add(NewProducer(cluster_, *this, "rack-producer", false));
  Add(NewKafkaRackConsumer(cluster_, *this, "rack-consumer", rack));
}

void Workload::Stop() { stopped_ = true; }

void Workload::NoteProduce(GroupId group, bool answered) {
  if (answered) return void(vain_.erase(group));
  const int64_t now_ms = cluster_.world().now_ms();
  Vain& vain = vain_.try_emplace(group, Vain{.since_ms = now_ms}).first->second;
  vain.last_ms = now_ms;
  vain.committed = cluster_.history().Shown(group);
}

bool Workload::TakesNothing(GroupId group, int64_t after_ms) const {
  const auto vain = vain_.find(group);
  // Kafka clients do not note their attempts, but may have written since.
  if (vain == vain_.end() || cluster_.history().Shown(group) > vain->second.committed) return false;
  const int64_t now_ms = cluster_.world().now_ms();
  return now_ms - vain->second.since_ms >= kInVainMs && vain->second.last_ms > after_ms &&
         now_ms - vain->second.last_ms <= kStillTriedMs;
}

std::string Workload::Probes() {
  if (probes_.empty()) StartProbes();
  for (const auto& probe : probes_) {
    if (!probe->done()) return probe->Describe();
  }
  for (const auto& client : clients_) {
    if (std::string unfinished = client->Unfinished(); !unfinished.empty()) return unfinished;
  }
  if (!group_facts_->probed()) return "nobody coordinates the group";
  if (!reader_facts_->probed()) return "a new member of a group does not get all partitions";
  return "";
}

void Workload::StartProbes() {
  const auto view = cluster_.Metadata();
  group_probe_ = NewGroupProbe(cluster_, *this, group_facts_);
  group_probe_->Act();
  consumer_probe_ = NewConsumerProbe(cluster_, *this, reader_facts_);
  consumer_probe_->Act();
  for (const auto& [number, topic] : view->metadata.topics) {
    if (broker::IsInternalName(topic.name) || topic.name.starts_with(broker::kSchemasTopic))
      continue;
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      probes_.push_back(
          std::make_shared<Probe>(cluster_, *this, topic.name, static_cast<int32_t>(i)));
    }
  }
  for (const auto& probe : probes_) probe->Act();
}

}  // namespace cairn::sim
