// The clients of the simulated queue. Workers accept, release, reject, renew, stall and die.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "sim/checks/job_history.h"
#include "sim/checks/last_values.h"
#include "sim/clients/kafka_client.h"
#include "sim/workload.h"

namespace cairn::sim {

// Other workloads add transactions, deletions, retention, compaction and the archive to these.
inline constexpr std::array<std::string_view, 3> kJobTopics = {kKeptTopic, "rolling", kTableTopic};

// Shared by the workload and its clients.
struct SimQueue {
  const std::string group;
  JobHistory history;
  bool drains = false;  // gRPC workers run although the workload has stopped, and accept all jobs
};

std::shared_ptr<Client> NewJobProducer(SimCluster& cluster, Workload& workload,
                                       std::shared_ptr<SimQueue> queue);
std::shared_ptr<Client> NewGrpcWorker(SimCluster& cluster, Workload& workload, std::string name,
                                      std::shared_ptr<SimQueue> queue);
std::shared_ptr<Client> NewKafkaWorker(SimCluster& cluster, Workload& workload, KafkaRoute route,
                                       std::shared_ptr<SimQueue> queue);

}  // namespace cairn::sim
