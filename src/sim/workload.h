// Workload: the clients of a simulation. Each is an endless chain of requests with pauses, to
// machines by chance; all that they are told goes into the History.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/partition.h"
#include "sim/clients/kafka_counts.h"
#include "sim/sim_cluster.h"

namespace cairn::sim {

class Client;
class GroupFacts;
class LastValues;
class Ledger;
class ReaderFacts;

// A topic of which only those records are removed that a client deletes, though the disks do not
// keep them all when there is an archive.
inline constexpr std::string_view kKeptTopic = "orders";

class Workload {
 public:
  explicit Workload(SimCluster& cluster);
  ~Workload();

  // Clients begin; they never end by themselves.
  void Start();
  // More of them, which call nodes over HTTP/2.
  void StartHttp();
  // More of them, which use the Kafka protocol, directly and through gateways.
  void StartKafka();
  // The writers and readers of the compacted topic, or only two writers.
  void StartTableClients();
  void StartTableWriters();
  // Transactional producers, and readers of committed records.
  void StartTransfers();
  // One producer, and one Kafka consumer that names this rack.
  void StartInRack(const std::string& rack);
  // Starts one more client.
  void Add(std::shared_ptr<Client> client);
  // No new requests but those of Probe.
  void Stop();
  bool stopped() const { return stopped_; }

  // Sends one batch to every partition, again and again until each was acknowledged. Which one was
  // not; empty when all were.
  std::string Probes();

  // A client sent a batch to this group, and it was taken or refused; or nobody took it.
  void NoteProduce(GroupId group, bool answered);
  // Whether clients have tried in vain for more than a moment, and still do, also after `after_ms`.
  bool TakesNothing(GroupId group, int64_t after_ms = 0) const;

  uint64_t reads() const { return reads_; }
  // Batches that came by ConsumeStream.
  uint64_t streamed() const { return streamed_; }
  // Reads of what the disk had no more.
  uint64_t archived() const { return archived_; }
  const GroupFacts& group() const { return *group_facts_; }
  LastValues& last_values() { return *last_values_; }
  Ledger& ledger() { return *ledger_; }
  KafkaCounts& kafka(KafkaRoute route) { return kafka_[route]; }
  void CountRead() { ++reads_; }
  void CountStreamed() { ++streamed_; }
  void CountArchived() { ++archived_; }

 private:
  class Probe;
  void StartProbes();
  SimCluster& cluster_;
  bool stopped_ = false;
  uint64_t reads_ = 0;
  uint64_t streamed_ = 0;
  uint64_t archived_ = 0;
  std::map<KafkaRoute, KafkaCounts> kafka_;
  struct Vain {
    int64_t since_ms;
    int64_t last_ms = 0;
    Offset committed = Offset();  // at the last attempt
  };
  std::map<GroupId, Vain> vain_;  // tries since the last answer
  std::vector<std::shared_ptr<Client>> clients_;
  std::vector<std::shared_ptr<Probe>> probes_;
  std::shared_ptr<GroupFacts> group_facts_;    // shared by the members
  std::shared_ptr<ReaderFacts> reader_facts_;  // the same
  std::shared_ptr<LastValues> last_values_;    // shared by the clients of the table
  const std::unique_ptr<Ledger> ledger_;
  std::shared_ptr<Client> group_probe_;
  std::shared_ptr<Client> consumer_probe_;
};

}  // namespace cairn::sim
