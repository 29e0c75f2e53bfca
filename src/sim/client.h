// Client: what the clients of the workload have in common: finding a partition somewhere, calling
// it, and giving up after a while.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "broker/partition.h"
#include "log/batch.h"
#include "sim/clients/http_caller.h"
#include "sim/sim_cluster.h"

namespace cairn::sim {

class Workload;

inline constexpr std::string_view kDeadLettersTopic = "dead-letters";
inline constexpr std::string_view kTeamJobsTopic =
    "team-jobs";  // also the prefix of its dead letters

// True for the internal topics, those of the schema workload, the dead letters, the compacted topic
// and its restored copies.
bool HasOwnClients(std::string_view topic);

// One partition, as one machine offers it now.
struct Access {
  size_t machine;
  uint64_t boot;
  std::string topic;
  int32_t number;  // of the partition
  GroupId group;
  std::shared_ptr<broker::Partition> partition;
};

class Client : public std::enable_shared_from_this<Client> {
 public:
  Client(SimCluster& cluster, Workload& workload, std::string name)
      : cluster_(cluster), workload_(workload), world_(cluster.world()), name_(std::move(name)) {}
  virtual ~Client() = default;
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // One request; ends in a call of Again.
  virtual void Act() = 0;

  // From now on it calls nodes over HTTP/2, from a host of its own, and not within the process.
  void UseHttp(int32_t window_bytes = 1 << 20);
  // Before the network ends.
  virtual void LeaveNetwork() { http_.reset(); }
  // What the client must still achieve after the workload has stopped; empty: nothing.
  virtual std::string Unfinished() const { return ""; }

 protected:
  // Acts again in `low` to `high` ms.
  void Again(int64_t low_ms, int64_t high_ms);

  // A topic by chance, but for that of groups, and a partition of it; through the leader's machine
  // mostly, `anywhere` through any. nullopt: nothing can be reached now.
  std::optional<Access> Find(bool anywhere);
  std::optional<Access> FindPartition(
      const std::string& topic, int32_t partition, bool anywhere,
      broker::Isolation isolation = broker::Isolation::kUncommitted);

  // 1 to 5 records, the first with a key that nobody else has.
  log::Batch MakeBatch();

  // The calls of Partition. The callbacks run in the simulation's own tasks, exactly once; with
  // UNAVAILABLE after kTimeoutMs, when the answer may still come about.
  using ProduceDone = absl::AnyInvocable<void(absl::StatusOr<broker::ProduceResult>)>;
  using Done = absl::AnyInvocable<void(absl::Status)>;
  void Produce(const Access& access, const log::Batch& batch, std::optional<Offset> expected,
               ProduceDone done);
  void Barrier(const Access& access, Done done);
  void Wait(const Access& access, Offset from, Done done);
  // Reads at `from` and checks it. False: nothing came of it.
  bool Fetch(const Access& access, Offset from, Offset& next);
  // A number for a producer.
  void AllocateProducerId(absl::AnyInvocable<void(std::optional<int64_t>)> done);

  // The machine of the access is up still, in the same life.
  bool IsValid(const Access& access) const;

  SimCluster& cluster_;
  Workload& workload_;
  World& world_;
  const std::string name_;
  std::unique_ptr<HttpCaller> http_;  // null: it calls within the process

 private:
  void ProduceByHttp(const Access& access, const log::Batch& batch, std::optional<Offset> expected,
                     ProduceDone done);
  // Runs `call` with a callback for the partition; whatever comes first, answer or timeout, calls
  // `done`.
  template <typename Result, typename Call>
  void Ask(const Access& access, absl::AnyInvocable<void(Result)> done, Call call);

  uint64_t next_key_ = 1;
};

// The gRPC request that appends `batch`, serialized.
std::string ProduceRequestOf(const Access& access, const log::Batch& batch,
                             std::optional<Offset> expected);

// The kinds of clients.
std::shared_ptr<Client> NewProducer(SimCluster& cluster, Workload& workload, std::string name,
                                    bool idempotent);
std::shared_ptr<Client> NewPositionedProducer(SimCluster& cluster, Workload& workload,
                                              std::string name);
std::shared_ptr<Client> NewLinearizableReader(SimCluster& cluster, Workload& workload,
                                              std::string name);
std::shared_ptr<Client> NewTailReader(SimCluster& cluster, Workload& workload, std::string name);
// Follows partitions by ConsumeStream. After UseHttp.
std::shared_ptr<Client> NewStreamReader(SimCluster& cluster, Workload& workload, std::string name);
// Pipelines batches by ProduceStream, from a host of its own.
std::shared_ptr<Client> NewStreamWriter(SimCluster& cluster, Workload& workload, std::string name);
std::shared_ptr<Client> NewAdministrator(SimCluster& cluster, Workload& workload, std::string name);

}  // namespace cairn::sim
