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
  for (const auto& [group, node] : report.replicas) reported.lagging[group].push_back(node);
  const base::MutexLock lock(mutex_);
  std::swap(reports_[from], reported);
}

std::vector<NodeId> LagTable::Find(GroupId group, NodeId leader, int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  const auto report = reports_.find(leader);
  if (report == reports_.end() || now_ms - report->second.at_ms > kLagReportFreshMs) return {};
  const auto lagging = report->second.lagging.find(group);
  return lagging == report->second.lagging.end() ? std::vector<NodeId>() : lagging->second;
}

bool LagTable::HasDiskTrouble(NodeId node, int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  const auto report = reports_.find(node);
  return report != reports_.end() && report->second.disk_trouble &&
         now_ms - report->second.at_ms <= kLagReportFreshMs;
}

}  // namespace cairn::cluster
