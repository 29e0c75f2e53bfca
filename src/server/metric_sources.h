// The sources of a scrape.
#pragma once

#include <functional>
#include <vector>

#include "cluster/node/node.h"
#include "groups/coordinators.h"
#include "http/health_routes.h"
#include "monitoring/exporter.h"
#include "monitoring/http2_closings.h"
#include "monitoring/kafka_log.h"
#include "monitoring/logger.h"
#include "monitoring/rpc_metrics.h"
#include "rpc/services.h"
#include "schemas/registry.h"
#include "security/audit_log.h"
#include "server/memory_metrics.h"
#include "server/port.h"
#include "server/restart_check.h"
#include "server/security_files.h"
#include "server/server_archive.h"
#include "server/server_logins.h"
#include "telemetry/instruments.h"
#include "telemetry/registry.h"
#include "transactions/transaction_coordinator.h"

namespace cairn::server {

// The parts of a server that have metrics. All of them outlive the last scrape.
struct MetricSources {
  monitoring::RpcMetrics* rpc;
  monitoring::KafkaLog* kafka;
  cluster::Node* node;
  rpc::Services* services;
  groups::Coordinators* groups;
  const transactions::TransactionCounters* transactions;
  const schemas::Registry* schemas;
  Port* port;
  const port::ZoneTraffic* zones;
  telemetry::Counter* tls_refused;  // handshakes that failed
  const monitoring::Http2Closings* http2_closings;
  SecurityFiles* security;
  RestartCheck* restart_check;
  const ServerConfig* config;
  const ServerLogins* logins;  // null: there are no passwords
  security::AuditLog* audit;   // null: there is none
  monitoring::Logger* logger;
  monitoring::Exporter* exporter;
  const ServerArchive* archive;  // null: there is none
  MemorySources memory;
  std::function<std::vector<http::HealthCheck>()> health;
};

void AddMetricSources(telemetry::Registry& registry, const MetricSources& sources);

}  // namespace cairn::server
