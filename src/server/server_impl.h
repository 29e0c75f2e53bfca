// Server::Impl: the parts of a server, in the order of dependence. Its functions are sorted by job:
// server.cc starts and stops, server_node.cc opens the node, server_services.cc serves clients.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/memory_pool.h"
#include "base/shared_pool.h"
#include "base/strings.h"
#include "cluster/membership/gossip_membership.h"
#include "cluster/node/node.h"
#include "consensus/peer/peer_transport.h"
#include "console/console.h"
#include "env/event_loop.h"
#include "env/host_port.h"
#include "env/limited_file_system.h"
#include "env/posix.h"
#include "env/resolver.h"
#include "env/task_thread.h"
#include "http/health_routes.h"
#include "http/http_server.h"
#include "http2/server.h"
#include "kafka_rpc/kafka_server.h"
#include "monitoring/exporter.h"
#include "monitoring/http2_closings.h"
#include "monitoring/kafka_log.h"
#include "monitoring/metrics_endpoint.h"
#include "monitoring/metrics_history.h"
#include "monitoring/refusal_log.h"
#include "monitoring/rpc_log.h"
#include "monitoring/rpc_metrics.h"
#include "monitoring/tls_refusals.h"
#include "port/client_table.h"
#include "rpc/services.h"
#include "server/audit.h"
#include "server/cpu_limit.h"
#include "server/descriptors.h"
#include "server/health.h"
#include "server/memory_budget.h"
#include "server/memory_limit.h"
#include "server/metric_sources.h"
#include "server/port.h"
#include "server/restart_check.h"
#include "server/security_files.h"
#include "server/self_report.h"
#include "server/server.h"
#include "server/server_archive.h"
#include "server/server_groups.h"
#include "server/server_logins.h"
#include "server/server_schemas.h"
#include "server/server_tokens.h"
#include "telemetry/registry.h"

namespace cairn::server {

class Server::Impl {
 public:
  Impl(const ServerConfig& config, monitoring::Logger& logger, EndCallback on_end, Reread reread);
  ~Impl() { Stop(); }
  absl::Status Start();
  void Stop();
  void Reload(const ServerConfig& config);
  const std::string& address() const { return address_; }
  cluster::Node& node() { return *node_; }
  size_t open_streams() const { return services_->open_streams(); }

 private:
  struct Shard {
    explicit Shard(size_t number)
        : loop(base::StrCat("cairn-shard-", number), env::EventLoop::Lends::kAlways),
          disk(base::StrCat("cairn-disk-", number), env::EventLoop::Lends::kAfterLastTask) {}
    // These outlive the loop, on which a dial may complete at any time.
    std::shared_ptr<SecurityFiles> security;
    std::unique_ptr<consensus::PeerDialer> dialer;
    env::EventLoop loop;
    env::EventLoop disk;
    std::vector<std::unique_ptr<env::TaskThread>> housekeepers;
  };

  std::unique_ptr<consensus::PeerDialer> NewDialer(env::EventLoop& loop, char first_byte) const;
  bool IsTls() const { return !config_.server_tls.certificate.empty(); }
  bool IsPeerTls() const { return !config_.peer_tls.certificate.empty(); }
  // Null without passwords and tokens.
  std::shared_ptr<security::Logins> Logins() const {
    return logins_ == nullptr ? nullptr : logins_->logins();
  }

  // ---- in server.cc ----
  // A lone node announces itself only when it serves. A node of a larger cluster announces itself
  // at once, because the others may be waiting for it.
  void WaitWhenAlone();
  std::vector<http::HealthCheck> Health() const;
  void LogCheck(const http::HealthCheck& check, HealthWatch::State state);
  void StartHealth();

  // ---- in server_node.cc ----
  absl::StatusOr<std::unique_ptr<env::Listener>> Listen();
  // Null without a gateway.
  absl::StatusOr<std::unique_ptr<env::Listener>> ListenForGateway();
  absl::Status DiscardUnusedCluster();
  absl::Status OpenSecurity();
  absl::StatusOr<std::shared_ptr<cluster::GossipMembership>> StartMembership();
  absl::Status OpenNode(std::shared_ptr<cluster::GossipMembership> membership);
  void StartRestartCheck();
  cluster::NodeDescription Description() const;
  nlohmann::ordered_json DescribeFiles() const;

  // ---- in server_services.cc ----
  void StartServices();
  void StartHttp2(const security::CurrentTls* tls);
  void StartKafka();
  std::unique_ptr<kafka_rpc::KafkaServer> NewKafkaServer(std::optional<env::HostPort> gateway);
  void StartHttp();
  MetricSources Sources();
  bool IsNodeRack(std::string_view rack) const;
  void ServeClientLists(cluster::Peers& peers);
  void StartPort(std::unique_ptr<env::Listener> listener,
                 std::unique_ptr<env::Listener> gateway_listener);
  port::ConnectionLimits LimitsOf(const ServerConfig& config) const;
  void ListPools();
  // Applies the shares and the quotas of connections, and keeps a few connections free for super
  // users.
  port::AdmitUser AdmitUser();
  // Hears of clients and nodes whose certificate is refused.
  std::function<void(const std::string& peer, const absl::Status& why)> TlsRefused();

  const ServerConfig config_;
  const MemoryBudget memory_ = DivideMemory(config_, MemoryLimit());
  const unsigned cores_ = CoresWithin(memory_, CpuLimit());
  // Shared with their shares.
  const std::shared_ptr<base::MemoryPool> kafka_requests_ =
      base::MemoryPool::New(memory_.kafka_requests);
  const http2::RequestMemory http2_requests_{memory_.http2_requests};
  monitoring::Logger& logger_;
  const EndCallback on_end_;
  const Reread reread_;
  monitoring::RpcLog rpc_log_;
  monitoring::RpcMetrics rpc_metrics_{rpc_log_};
  monitoring::KafkaLog kafka_log_{logger_};
  telemetry::Registry registry_;
  // Shared with its items.
  const std::shared_ptr<telemetry::DutyTable> duties_ =
      std::make_shared<telemetry::DutyTable>(env::SystemClock());
  monitoring::TlsRefusals tls_refusals_{logger_, rpc_log_};
  monitoring::RefusalLog refusals_{logger_, monitoring::LogModule::kRpc, "a client was refused"};
  monitoring::Http2Closings http2_closings_{logger_};
  const Descriptors descriptors_;
  SelfReport report_{{.executor = &scrapes_,
                      .registry = &registry_,
                      .config = &config_,
                      .logger = &logger_,
                      .health = [this] { return Health(); },
                      .files = std::bind_front(&Impl::DescribeFiles, this)}};
  monitoring::MetricsHistory history_{scrapes_, registry_, env::SystemClock()};
  const std::string node_name_;
  std::atomic<bool> serving_{false};
  std::atomic<size_t> max_connections_{LimitsOf(config_).total};
  const std::shared_ptr<base::SharedPool> connections_ =
      base::SharedPool::New("connections", max_connections_);
  std::vector<std::shared_ptr<void>> listed_pools_;
  std::once_flag stopped_;
  // The configuration has been validated.
  port::ClientTable clients_{env::SystemClock(),
                             port::ParseRackNetworks(config_.rack_networks).value(),
                             std::bind_front(&Impl::IsNodeRack, this)};

  // In the order of dependence: later members use earlier members.
  std::unique_ptr<env::FileSystem> disk_;
  std::unique_ptr<env::LimitedFileSystem> fs_;
  monitoring::Exporter exporter_{logger_};
  std::vector<std::unique_ptr<env::TaskThread>> openers_;
  std::vector<std::unique_ptr<Shard>> shards_;
  env::TaskThread stable_writer_{"cairn-stable"};
  env::TaskThread prober_{"cairn-probe"};  // hangs with the disk
  // One for each shard: old entries for followers, compaction, and the logs of coordinators.
  std::vector<std::unique_ptr<env::EventLoop>> readers_;
  env::EventLoop files_{"cairn-files"};  // small blocking work: gossip's and security's files
  env::EventLoop scrapes_{"cairn-metrics"};
  env::EventLoop console_loop_{"cairn-console"};
  env::EventLoop search_loop_{"cairn-search"};
  std::unique_ptr<security::AuditLog> audit_;
  std::shared_ptr<SecurityFiles> security_;  // shared with posted tasks
  std::unique_ptr<ServerTokens> tokens_;     // null: tokens are not accepted
  std::unique_ptr<ServerLogins> logins_;     // null: there are neither passwords nor tokens
  std::unique_ptr<cluster::Node> node_;
  std::unique_ptr<RestartCheck> restart_check_;
  std::atomic<RestartCheck*> restart_check_here_{nullptr};  // for inquiries during the start
  std::unique_ptr<ServerArchive> archive_;                  // null: there is none
  env::EventLoop groups_loop_{"cairn-groups"};  // members over gRPC, and deadlines of plain HTTP
  std::vector<std::unique_ptr<env::EventLoop>> coordinator_loops_;  // one for each shard
  std::unique_ptr<ServerGroups> groups_;
  std::atomic<ServerGroups*> groups_here_{nullptr};  // for the node, which is created earlier
  std::unique_ptr<ServerSchemas> schemas_;
  std::unique_ptr<kafka_rpc::KafkaServer> kafka_;
  std::atomic<kafka_rpc::KafkaServer*> kafka_here_{nullptr};  // for the node, as groups_here_
  std::optional<env::HostPort> gateway_address_;              // that its clients are told
  std::unique_ptr<kafka_rpc::KafkaServer> kafka_gateway_;     // null: there is none
  std::unique_ptr<rpc::Services> services_;
  std::unique_ptr<http2::Server> http2_;
  std::unique_ptr<HealthWatch> health_;
  std::unique_ptr<monitoring::MetricsEndpoint> metrics_;
  std::unique_ptr<console::Console> console_;
  std::unique_ptr<http::HttpServer> http_;
  // Last: its thread ends before the members that its callbacks use.
  env::EventLoop network_{"cairn-net", env::EventLoop::Lends::kAlways};
  env::Resolver resolver_;  // for gossip; its callbacks post to network_
  std::unique_ptr<consensus::PeerDialer> dialer_;
  std::unique_ptr<Port> port_;
  std::string address_;
};

}  // namespace cairn::server
