#include "cluster/replicas/lag_table.h"

#include <utility>

namespace cairn::cluster {
namespace {

// The sender of an older report has stopped.
constexpr int64_t kLagReportFreshMs = 5 * LagTable::kRepeatMs;

}  // namespace

void LagTable::Take(NodeId from, const LagReport& report, int64_t now_ms) {
  Reported reported;
  reported.at_ms = now_ms;
  reported.disk_trouble = report.disk_trouble;
  reported.lacks_metadata = report.lacks_metadata.value_or(false);
  for (const auto& [group, node] : report.replicas) reported.lagging[group].push_back(node);

  const base::MutexLock lock(mutex_);
  Reported& last = reports_[from];
  if (report.has_failed_disk.value_or(false)) {
    reported.disk_failed_since_ms = last.disk_failed_since_ms.value_or(now_ms);
  }
  std::swap(last, reported);
}

const LagTable::Reported* LagTable::FindFresh(NodeId node, int64_t now_ms) const {
  const auto report = reports_.find(node);
  if (report == reports_.end() || now_ms - report->second.at_ms > kLagReportFreshMs) return nullptr;
  return &report->second;
}

std::vector<NodeId> LagTable::Find(GroupId group, NodeId leader, int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  const Reported* const report = FindFresh(leader, now_ms);
  if (report == nullptr) return {};
  const auto lagging = report->lagging.find(group);
  return lagging == report->lagging.end() ? std::vector<NodeId>() : lagging->second;
}

bool LagTable::HasDiskTrouble(NodeId node, int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  const Reported* const report = FindFresh(node, now_ms);
  return report != nullptr && report->disk_trouble;
}

std::optional<int64_t> LagTable::DiskFailedMs(NodeId node, int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  const Reported* const report = FindFresh(node, now_ms);
  if (report == nullptr || !report->disk_failed_since_ms) return std::nullopt;
  return report->at_ms - *report->disk_failed_since_ms;
}

bool LagTable::LacksMetadata(NodeId node, int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  const Reported* const report = FindFresh(node, now_ms);
  return report != nullptr && report->lacks_metadata;
}

}  // namespace cairn::cluster
