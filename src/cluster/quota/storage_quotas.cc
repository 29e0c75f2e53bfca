#include "cluster/quota/storage_quotas.h"

#include <algorithm>

#include "absl/container/inlined_vector.h"
#include "broker/internal_topic.h"

namespace cairn::cluster {
namespace {

constexpr auto kGroupCoordinators = static_cast<uint64_t>(broker::kGroupsTopic.partitions);

// Work that continues at a quota may double the usage, and may always add this much.
constexpr double kLeastHeadroomBytes = 1 << 20;

double WithHeadroom(double bytes) { return bytes + std::max(bytes, kLeastHeadroomBytes); }

// The entries whose keys are prefixes of `name`.
template <typename Prefixes>
auto PrefixesOf(Prefixes& prefixes, std::string_view name) {
  absl::InlinedVector<typename Prefixes::value_type*, 4> found;
  for (size_t length = 0; length <= name.size(); ++length) {
    const std::string_view prefix = name.substr(0, length);
    const auto next = prefixes.lower_bound(prefix);
    if (next == prefixes.end() || !next->first.starts_with(prefix)) break;
    if (next->first.size() == length) found.push_back(&*next);
  }
  return found;
}

}  // namespace

void StorageQuotas::SetTable(const QuotaTable& table) {
  const base::MutexLock lock(mutex_);
  std::vector<QuotaEntity> changed;
  QuotaTable::ForEachDifference(table_, table,
                                [&changed](const QuotaEntity& entity, const auto&... /*limits*/) {
                                  changed.push_back(entity);
                                });
  table_ = table;

  for (const QuotaEntity& entity : changed) {
    const std::optional<std::string>& name = entity.topics ? entity.topics : entity.groups;
    if (!name) continue;
    Prefixes& prefixes = entity.topics ? topics_ : groups_;
    const QuotaKey key = entity.topics ? QuotaKey::kStoredBytes : QuotaKey::kGroupBytes;
    if (const auto limit = FindLimit(table, entity, key)) {
      prefixes[*name].limit = *limit;
    } else {
      prefixes.erase(*name);
    }
  }
  limits_topics_ = !topics_.empty();
  limits_groups_ = !groups_.empty();
}

absl::Status StorageQuotas::AdmitAppend(std::string_view topic, uint64_t bytes, Append append) {
  if (!limits_topics()) return absl::OkStatus();
  const base::MutexLock lock(mutex_);
  const auto matching = PrefixesOf(topics_, topic);
  for (auto* entry : matching) {
    Prefix& prefix = entry->second;
    const auto used = static_cast<double>(prefix.used);
    if (used < prefix.limit) {
      prefix.used_when_full = 0;
      continue;
    }
    if (prefix.used_when_full == 0) prefix.used_when_full = prefix.used;
    if (append == Append::kTombstones &&
        used < WithHeadroom(static_cast<double>(prefix.used_when_full)))
      continue;
    counters_.AddRejection(QuotaKey::kStoredBytes);
    return QuotaExceeded({.topics = entry->first}, QuotaKey::kStoredBytes, entry->second.limit);
  }
  for (auto* entry : matching) entry->second.used += bytes;
  return absl::OkStatus();
}

absl::Status StorageQuotas::AdmitGroup(std::string_view group, const GroupMeter& meter,
                                       base::Claim claim) {
  if (!limits_groups()) return absl::OkStatus();
  const base::MutexLock lock(mutex_);
  for (const auto* entry : PrefixesOf(groups_, group)) {
    const double part = entry->second.limit / kGroupCoordinators;
    const double limit = claim == base::Claim::kNew ? part : WithHeadroom(part);
    if (static_cast<double>(meter(entry->first)) < limit) continue;
    counters_.AddRejection(QuotaKey::kGroupBytes);
    return QuotaExceeded({.groups = entry->first}, QuotaKey::kGroupBytes, entry->second.limit);
  }
  return absl::OkStatus();
}

void StorageQuotas::MeasureGroups(const GroupMeter& meter) {
  const base::MutexLock lock(mutex_);
  for (auto& [name, prefix] : groups_) prefix.own = std::max(prefix.own, meter(name));
}

// A deposed leader may still report the partition.
void StorageQuotas::Note(const UsageReport::Partition& partition, int64_t now_ms) {
  Measured& known = partitions_[partition.group];
  if (partition.term >= known.partition.term) known = {partition, now_ms};
}

UsageReport StorageQuotas::Measure(std::span<const UsageReport::Partition> led,
                                   const TopicOfGroup& topic_of, int64_t now_ms) {
  const base::MutexLock lock(mutex_);
  UsageReport own;
  auto& reported = own.partitions.emplace();
  for (const UsageReport::Partition& partition : led) {
    const std::string_view topic = topic_of(partition.group);
    const auto matching = PrefixesOf(topics_, topic);
    if (topic.empty() || matching.empty()) continue;
    for (auto* entry : matching) entry->second.own += partition.bytes;
    reported.push_back(partition);
    Note(partition, now_ms);
  }

  for (auto& [name, prefix] : topics_) {
    prefix.used = 0;
    if (prefix.own > 0) own.topics.push_back({name, prefix.own});
    prefix.own = 0;
  }
  for (auto& [name, prefix] : groups_) {
    prefix.used = prefix.own;
    prefix.own = 0;
    if (prefix.used > 0) own.groups.push_back({name, prefix.used});
  }

  AddReports(topic_of, now_ms);
  return own;
}

void StorageQuotas::AddReports(const TopicOfGroup& topic_of, int64_t now_ms) {
  const auto is_stale = [now_ms](const auto& one) { return now_ms - one.second.at_ms > kFreshMs; };
  std::erase_if(reports_, is_stale);
  std::erase_if(partitions_, is_stale);
  for (const auto& [group, measured] : partitions_) {
    const std::string_view topic = topic_of(group);
    if (topic.empty()) continue;
    for (auto* entry : PrefixesOf(topics_, topic)) entry->second.used += measured.partition.bytes;
  }
  for (const auto& [node, report] : reports_) {
    for (const UsageReport::Usage& usage : report.usage.topics) {
      const auto entry = topics_.find(usage.prefix);
      if (entry != topics_.end()) entry->second.used += usage.bytes;
    }
    for (const UsageReport::Usage& usage : report.usage.groups) {
      const auto entry = groups_.find(usage.prefix);
      if (entry != groups_.end()) entry->second.used = std::max(entry->second.used, usage.bytes);
    }
  }
}

void StorageQuotas::TakeReport(NodeId from, UsageReport report, int64_t now_ms) {
  const base::MutexLock lock(mutex_);
  if (report.partitions) {
    for (const UsageReport::Partition& partition : *report.partitions) Note(partition, now_ms);
    report = {.groups = std::move(report.groups)};
  }
  reports_[from] = {.usage = std::move(report), .at_ms = now_ms};
}

std::vector<StorageQuotas::Usage> StorageQuotas::usage() const {
  std::vector<Usage> all;
  const base::MutexLock lock(mutex_);
  all.reserve(topics_.size() + groups_.size());
  for (const auto& [name, prefix] : topics_) {
    all.push_back({{.topics = name}, QuotaKey::kStoredBytes, prefix.limit, prefix.used});
  }
  for (const auto& [name, prefix] : groups_) {
    all.push_back(
        {{.groups = name}, QuotaKey::kGroupBytes, prefix.limit, prefix.used * kGroupCoordinators});
  }
  return all;
}

}  // namespace cairn::cluster
