#include "cluster/node/tenants.h"

#include <algorithm>
#include <utility>

#include "base/items.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "cluster/peers/peer_calls.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

constexpr size_t kMaxQuotasNamed = 3;
constexpr size_t kMaxFindingsNamed = 3;

}  // namespace

Tenants::Tenants(NodeCore& core, Commands& commands) : core_(core), commands_(commands) {
  core.peers.Serve<calls::QuotaUsage>([this](NodeId from, UsageReport report, auto respond) {
    storage_quotas_.TakeReport(from, std::move(report), core_.NowMs());
    respond(absl::OkStatus());
  });
}

void Tenants::ChangeAcls(cluster::ChangeAcls change, const CommitOptions& options, Done done) {
  if (std::max(change.add.size(), change.remove.size()) > kMaxAclsPerCommand) {
    return done(absl::FailedPreconditionError(
        base::StrCat("the request would exceed the limit of ", kMaxAclsPerCommand,
                     " ACLs added and as many removed at once")));
  }
  commands_.Run(std::move(change), options,
                [then = std::move(done)](const absl::StatusOr<CommandResult>& result) mutable {
                  then(result.status());
                });
}

std::vector<StorageQuotas::Usage> Tenants::Usage() const {
  std::vector<StorageQuotas::Usage> all = storage_quotas_.usage();
  const auto schemas = core_.host->schemas().Get();
  const auto view = core_.metadata();
  for (const auto& [entity, limits] : view->metadata.quotas) {
    if (entity.topics && limits.contains(QuotaKey::kSchemaBytes) && schemas != nullptr) {
      all.push_back({entity, QuotaKey::kSchemaBytes, limits.at(QuotaKey::kSchemaBytes),
                     schemas->QuotaBytes(*entity.topics)});
    }
    if (!entity.topics || !limits.contains(QuotaKey::kPartitions)) continue;
    all.push_back({entity, QuotaKey::kPartitions, limits.at(QuotaKey::kPartitions),
                   static_cast<uint64_t>(PartitionsWithPrefix(view->metadata, *entity.topics))});
  }
  return all;
}

void Tenants::SetGroupMeasurer(std::weak_ptr<const std::function<void()>> measure) {
  const base::MutexLock lock(mutex_);
  measure_groups_ = std::move(measure);
}

void Tenants::Follow(const Metadata& metadata) {
  const auto update = [&metadata](QuotaTable& known, auto& quotas) {
    bool changed = false;
    QuotaTable::ForEachDifference(known, metadata.quotas,
                                  [&changed](const auto&... /*difference*/) { changed = true; });
    if (!changed) return;
    known = metadata.quotas;
    quotas.SetTable(known);
  };
  // An outdated rate only delays clients, but an outdated storage quota would reject their writes.
  update(rate_table_, client_quotas_);
  if (core_.gate->caught_up()) update(storage_table_, storage_quotas_);
}

void Tenants::Poll() {
  full_pools_ = pools_.Poll();
  if (storage_quotas_.limits_topics() || storage_quotas_.limits_groups()) MeasureUsage();
}

void Tenants::MeasureUsage() {
  std::vector<UsageReport::Partition> led;
  for (const auto& hosted : core_.host->All()) {
    if (hosted->replica != nullptr && hosted->replica->is_leader()) {
      led.push_back({hosted->spec.group, hosted->replica->published_term(),
                     hosted->replica->log()->size_bytes()});
    }
  }

  const auto topic_of = [view = core_.metadata()](GroupId group) -> std::string_view {
    const Topic* const topic = view->metadata.FindTopic(TopicOf(group));
    if (topic == nullptr || broker::IsInternalName(topic->name)) return "";
    return topic->name;
  };
  const UsageReport report = storage_quotas_.Measure(led, topic_of, core_.NowMs());
  for (const NodeId node : core_.OtherMembers())
    core_.peers.Notify<calls::QuotaUsage>(node, report);

  std::shared_ptr<const std::function<void()>> measure_groups;
  {
    const base::MutexLock lock(mutex_);
    measure_groups = measure_groups_.lock();
  }
  if (measure_groups != nullptr && storage_quotas_.limits_groups()) (*measure_groups)();
}

std::shared_ptr<const void> Tenants::AddFinding(std::string line) {
  auto finding = std::make_shared<const std::string>(std::move(line));
  const base::MutexLock lock(mutex_);
  std::erase_if(findings_, [](const auto& one) { return one.expired(); });
  findings_.push_back(finding);
  return finding;
}

std::string Tenants::Trouble() const {
  std::vector<std::string> lines;
  // All nodes know the usage, so only the controller reports it.
  if (core_.controller->replica().is_leader()) {
    for (const StorageQuotas::Usage& usage : storage_quotas_.usage()) {
      if (static_cast<double>(usage.used) < usage.limit || lines.size() == kMaxQuotasNamed)
        continue;
      const absl::Status reached = QuotaExceeded(usage.entity, usage.key, usage.limit);
      lines.push_back(base::StrCat(reached.message(), "; see `cairn quota list`"));
    }
  }
  lines.insert(lines.end(), full_pools_.begin(), full_pools_.end());

  size_t findings = 0;
  const base::MutexLock lock(mutex_);
  for (const auto& one : findings_) {
    const auto line = one.lock();
    if (line == nullptr) continue;
    ++findings;
    if (findings <= kMaxFindingsNamed) lines.push_back(*line);
  }
  if (findings > kMaxFindingsNamed) {
    lines.back() += base::StrCat(" (and ", findings - kMaxFindingsNamed, " more findings)");
  }
  return base::JoinItems(lines, "\n");
}

}  // namespace cairn::cluster
