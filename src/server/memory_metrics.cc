#include "server/memory_metrics.h"

#include <cstdint>
#include <string_view>

namespace cairn::server {

void AddMemoryMetrics(telemetry::Samples& samples, const MemorySources& sources,
                      cluster::Node& node, const ServerArchive* archive) {
  using telemetry::Metric;
  const auto add = [&samples](std::string_view pool, uint64_t used, uint64_t limit) {
    samples.Add(Metric::kMemoryPoolUsed, used, {pool});
    samples.Add(Metric::kMemoryPoolLimit, limit, {pool});
  };
  const auto add_with_queue = [&](std::string_view name, const auto& pool) {
    add(name, pool.used_bytes(), pool.limit_bytes());
    samples.Add(Metric::kMemoryPoolWaiting, uint64_t{pool.waiting()}, {name});
  };
  const auto add_with_reserve = [&](std::string_view name, const base::MemoryPool& pool) {
    const base::MemoryPool& reserve = pool.reserve();
    add(name, pool.used_bytes() + reserve.used_bytes(), pool.limit_bytes() + reserve.limit_bytes());
    samples.Add(Metric::kMemoryPoolWaiting, uint64_t{pool.waiting() + reserve.waiting()}, {name});
  };
  const MemoryBudget& budget = *sources.budget;
  broker::ReplicaHost& host = node.host();
  samples.Add(Metric::kMemoryLimit, budget.limit);
  add_with_reserve("kafka_requests", *sources.kafka_requests);
  add_with_queue("http2_requests", *sources.http2_requests);
  add("writes", host.counters().inflight_bytes, budget.writes);
  add("replication", host.replication_memory().used_bytes(), budget.replication);
  add_with_reserve("responses", node.response_memory());
  add_with_queue("forwarded_reads", node.forwarded_memory());
  add("tail_cache", host.tail_cache_bytes(), budget.tail_cache);
  add("index_cache", host.index_cache().used_bytes(), budget.index_cache);
  add("producer_state", host.counters().producer_state_bytes, budget.producer_state);
  add("compaction", node.compaction().key_bytes, budget.compaction);
  add("delayed_jobs", sources.delayed_jobs->used_bytes(), budget.delayed_jobs);
  if (archive == nullptr) return;
  const cluster::ArchiveStatus status = archive->status();
  add("archive_cache", status.cache_bytes, budget.archive_cache);
  samples.Add(Metric::kMemoryPoolWaiting, status.waiting_downloads, {"archive_cache"});
  add("archive_uploads", status.upload_bytes, budget.archive_uploads);
}

}  // namespace cairn::server
