// BackupClient: gives the real backup and restore code access to a simulated partition.
//
// Its calls block by running the simulation, so they must not be made from a task of the
// simulation. Lives in a shared_ptr.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "backup/partition_client.h"
#include "sim/client.h"

namespace cairn::sim {

class BackupClient final : public Client, public backup::PartitionClient {
 public:
  struct Options {
    std::string topic;
    int32_t partition = 0;
    int64_t longest_pause_ms = 0;     // between two reads
    uint64_t interrupt_permille = 0;  // of the reads fail with CANCELLED, as if the process ended
  };
  BackupClient(SimCluster& cluster, Workload& workload, Options options)
      : Client(cluster, workload, "backup"), options_(std::move(options)) {}

  void Act() override {}

  absl::StatusOr<Range> Describe() override;
  std::unique_ptr<Reader> Read(uint64_t from) override;
  std::unique_ptr<Writer> Write(uint64_t end) override;
  bool IsTransient(const absl::Status& error) const override;
  void BackOff(int failures) override;

 private:
  class BatchStream;
  class BatchAppender;

  // Finds a node whose view of the partition includes all committed records.
  absl::StatusOr<Access> Connect();
  // Runs the simulation until `call` has passed its result to the callback that it gets.
  template <typename Result, typename Call>
  Result Block(Call call);
  void Sleep(int64_t ms) { world_.fabric.RunFor(ms * kMs); }

  const Options options_;
};

}  // namespace cairn::sim
