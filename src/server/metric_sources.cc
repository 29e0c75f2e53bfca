#include "server/metric_sources.h"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "cluster/node/health_check.h"
#include "env/posix.h"
#include "monitoring/group_metrics.h"
#include "monitoring/group_report.h"
#include "monitoring/node_metrics.h"
#include "monitoring/process_metrics.h"
#include "monitoring/zone_metrics.h"

namespace cairn::server {
namespace {

void AddExpiryMetrics(telemetry::Samples& samples, const security::Certificates& chain,
                      std::string_view side) {
  using telemetry::Metric;
  const auto first = std::ranges::min_element(chain, {}, &security::Certificate::not_after_s);
  samples.Add(Metric::kCertificateExpiry, static_cast<double>(first->not_after_s), {side});

  const security::Certificate due =
      security::FindDueForRenewal(chain, env::SystemClock().WallMs() / 1000)
          .value_or(security::Certificate());
  samples.Add(Metric::kExpiryWarning, static_cast<double>(due.not_after_s), {side, due.subject});
}

void AddRestartMetric(telemetry::Samples& samples, RestartCheck& check) {
  const absl::Status status = check.Check();
  samples.Add(telemetry::Metric::kRestartBlocked, status.ok() ? 0.0 : 1.0,
              {base::StdView(status.message())});
}

std::string_view AuthorizationOf(const ServerConfig& config) {
  if (config.acl_rules) return "rules";
  if (config.acl_model_file.empty()) return "none";
  return config.acl_from_cluster ? "cluster_policy" : "policy_file";
}

// The metrics of `audit` and of TLS exist only when these are configured.
void AddSecurityMetrics(telemetry::Samples& samples, const SecurityFiles& files,
                        const security::AuditLog* audit) {
  using telemetry::Metric;
  samples.Add(Metric::kPolicyVersion,
              files.access() == nullptr ? uint64_t{0} : files.access()->version());
  samples.Add(Metric::kSecurityReloads, files.reloads());
  samples.Add(Metric::kSecurityReloadFailures, files.failures());
  if (files.tls() != nullptr) {
    const auto identity = files.tls()->Get();
    const auto add = [&](const auto& context, const security::Certificates& chain,
                         std::string_view name) {
      if (context == nullptr) return;
      AddExpiryMetrics(samples, chain, name);
      for (const security::RevocationList& list : context->revocation_lists()) {
        samples.Add(Metric::kRevocationExpiry, static_cast<double>(list.valid_to_s),
                    {name, list.authority});
      }
    };
    add(identity->clients, identity->server_chain, "server");
    add(identity->accept_peer, identity->peer_chain, "peer");
  }
  if (audit == nullptr) return;
  const security::AuditCounters counters = audit->counters();
  samples.Add(Metric::kAuditWritten, counters.written);
  samples.Add(Metric::kAuditDropped, counters.dropped);
  samples.Add(Metric::kAuditFailures, counters.failures);
}

void AddQuotaMetrics(telemetry::Samples& samples, cluster::Tenants& tenants) {
  using telemetry::Metric;
  for (size_t i = 0; i < cluster::kQuotaKeyNames.size(); ++i) {
    const auto key = static_cast<cluster::QuotaKey>(i);
    if (IsRate(key)) {
      samples.Add(Metric::kQuotaThrottled,
                  static_cast<double>(tenants.counters().paused_ns(key)) / 1e9, {ToString(key)});
    }
    if (key >= cluster::QuotaKey::kControllerMutationRate) {
      samples.Add(Metric::kQuotaRejections, tenants.counters().rejections(key), {ToString(key)});
    }
  }
  for (const cluster::StorageQuotas::Usage& usage : tenants.Usage()) {
    const std::string prefix = usage.entity.topics.value_or(usage.entity.groups.value_or("")) + "*";
    samples.Add(Metric::kQuotaUsed, static_cast<double>(usage.used) / usage.limit,
                {ToString(usage.key), prefix});
  }
  for (const auto& [pool, usage] : tenants.pools().Usage()) {
    samples.Add(Metric::kPoolUsed, usage.used_ratio, {pool});
    samples.Add(Metric::kPoolShareUsed, usage.share_ratio, {pool});
  }
}

void AddSchemaMetrics(telemetry::Samples& samples, const schemas::RegistryStats& stats) {
  using telemetry::Metric;
  samples.Add(Metric::kSchemaSubjects, stats.subjects);
  samples.Add(Metric::kSchemaVersions, stats.versions);
  samples.Add(Metric::kSchemaBytes, stats.bytes);
  samples.Add(Metric::kSchemaRejectedBatches, stats.rejected_batches);
}

void AddTransactionMetrics(telemetry::Samples& samples,
                           const transactions::TransactionCounters& counters) {
  using telemetry::Metric;
  samples.Add(Metric::kTransactionsOpen, static_cast<double>(counters.unfinished.load()));
  samples.Add(Metric::kTransactionsEnded, counters.committed.load(), {"committed"});
  samples.Add(Metric::kTransactionsEnded, counters.aborted.load(), {"aborted"});
  samples.Add(Metric::kTransactionsEnded, counters.timed_out.load(), {"timed out"});
  samples.Add(Metric::kTransactionRequestsLate, counters.late_requests.load());
}

}  // namespace

void AddMetricSources(telemetry::Registry& registry, const MetricSources& sources) {
  registry.AddSource(
      [sources, start_ms = env::SystemClock().WallMs()](telemetry::Samples& samples) {
        sources.rpc->AddTo(samples);
        sources.kafka->AddTo(samples);
        const auto archived = sources.archive != nullptr
                                  ? sources.archive->archived()
                                  : std::make_shared<const cluster::ArchiveService::Archived>();
        monitoring::AddNodeMetrics(samples, *sources.node, sources.services->consumer_lags(),
                                   *archived);
        monitoring::AddZoneMetrics(samples, sources.node->metadata()->metadata, sources.node->id(),
                                   sources.node->peer_counters().received_from, *sources.zones);
        monitoring::AddGossipMetrics(samples, sources.node->membership());
        monitoring::AddConnectionMetrics(samples, sources.port->counters(),
                                         sources.tls_refused->value());
        sources.http2_closings->AddTo(samples);
        AddSecurityMetrics(samples, *sources.security, sources.audit);
        samples.Add(telemetry::Metric::kAuthorization, 1.0, {AuthorizationOf(*sources.config)});
        AddRestartMetric(samples, *sources.restart_check);
        AddTransactionMetrics(samples, *sources.transactions);
        AddSchemaMetrics(samples, sources.schemas->stats());
        AddQuotaMetrics(samples, sources.node->tenants());
        if (sources.logins != nullptr) sources.logins->AddTo(samples);
        AddMemoryMetrics(samples, sources.memory, *sources.node, sources.archive);
        monitoring::AddProcessMetrics(samples, start_ms);
        monitoring::AddLogMetrics(samples, *sources.logger);
        sources.exporter->AddTo(samples);
        if (sources.archive != nullptr) sources.archive->AddTo(samples);
        samples.Add(telemetry::Metric::kRpcStreams, uint64_t{sources.services->open_streams()});
        samples.Add(telemetry::Metric::kReady, http::Readiness(sources.health()).ok() ? 1.0 : 0.0);
      });
  // Add it after the metrics of partitions, because it may wait.
  registry.AddSource(
      [groups = std::make_shared<monitoring::GroupMetrics>(*sources.groups, *sources.node)](
          telemetry::Samples& samples) { groups->AddTo(samples); });
  registry.AddAnswer(std::string(monitoring::kGroupQuestion),
                     [groups = sources.groups, node = sources.node](
                         std::span<const std::string> names, cluster::InquiryDone done) {
                       const auto group = monitoring::GroupOfInquiry(names);
                       if (!group.ok()) return done(group.status());
                       monitoring::ReportGroup(*groups, *node, *group, std::move(done));
                     });
}

}  // namespace cairn::server
