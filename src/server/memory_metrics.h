// The metrics of the memory pools.
#pragma once

#include "base/memory_pool.h"
#include "cluster/node/node.h"
#include "http2/request_memory.h"
#include "server/memory_budget.h"
#include "server/server_archive.h"
#include "telemetry/samples.h"

namespace cairn::server {

// The parts of the budget that the node does not own. The referents outlive the registry.
struct MemorySources {
  const MemoryBudget* budget;
  const base::MemoryPool* kafka_requests;
  const http2::RequestMemory* http2_requests;
  const base::MemoryPool* delayed_jobs;
};

// `archive` may be null. Any thread.
void AddMemoryMetrics(telemetry::Samples& samples, const MemorySources& sources,
                      cluster::Node& node, const ServerArchive* archive);

}  // namespace cairn::server
