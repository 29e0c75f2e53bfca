// The half of a server that serves clients: gRPC, Kafka, HTTP, and the port before them.
#include <algorithm>
#include <thread>
#include <utility>

#include "api/status_codec.h"
#include "base/strings.h"
#include "cluster/node/health_check.h"
#include "cluster/node/reports.h"
#include "decoding/schema_registry.h"
#include "monitoring/http_guard.h"
#include "port/far_connection.h"
#include "rpc/admin/list_clients.h"
#include "rpc/limits.h"
#include "server/membership_options.h"
#include "server/server_impl.h"
#include "server/stop_endpoint.h"

namespace cairn::server {
namespace {

bool IsProbe(const http::Request& request) {
  return request.path == "/livez" || request.path == "/readyz" || request.path == "/metrics" ||
         request.path == "/may-stop";
}

}  // namespace

void Server::Impl::ListPools() {
  cluster::SharedPools& pools = node_->tenants().pools();
  listed_pools_ = {pools.Add("connections", connections_),
                   pools.Add("http_connections", http_->connections()),
                   pools.Add("http_workers", http_->long_polls()),
                   pools.Add("http_bodies", http_->bodies()),
                   pools.Add("kafka_requests", kafka_requests_),
                   pools.Add("http2_requests", http2_requests_.messages),
                   pools.Add("writes", node_->host().write_shares()),
                   pools.Add("queued_calls", services_->queued_calls()),
                   pools.Add("metadata_changes", node_->commands().pending_shares()),
                   pools.Add("responses", node_->response_memory().shared_from_this())};
}

std::function<void(const std::string& peer, const absl::Status& why)> Server::Impl::TlsRefused() {
  return [this](const std::string& peer, const absl::Status& why) {
    tls_refusals_.Tell(peer, why);
    security_->NoteRefused(peer, why);
  };
}

port::AdmitUser Server::Impl::AdmitUser() {
  return [this, super_users = security::SuperUsers(config_.super_users)](
             const std::string& subject,
             const security::Principals& principals) -> absl::StatusOr<std::shared_ptr<void>> {
    constexpr size_t kMaxReserved = 8;
    const std::string user = subject.empty() ? security::kAnonymous : subject;
    if (super_users.Contains(user, principals)) return nullptr;
    // The port also counts other nodes, and clients that have not authenticated.
    const size_t limit = max_connections_;
    if (config_.acl_rules &&
        port_->counters().connections > limit - std::min(kMaxReserved, limit / 10)) {
      return absl::ResourceExhaustedError(base::StrCat(
          "no connection is free for user ", user, ": the last ones are reserved for super users"));
    }
    CAIRN_ASSIGN_OR_RETURN(auto counted,
                           node_->tenants().client_quotas().Connect(user, principals));
    CAIRN_ASSIGN_OR_RETURN(auto lease, connections_->Take({.name = subject}));
    return std::make_shared<std::pair<std::shared_ptr<void>, base::SharedPool::Lease>>(
        std::move(counted), std::move(lease));
  };
}

bool Server::Impl::IsNodeRack(std::string_view rack) const {
  const auto view = node_->metadata();
  return std::ranges::any_of(view->metadata.nodes, [rack](const auto& one) {
    return one.second.description.rack == rack;
  });
}

void Server::Impl::ServeClientLists(cluster::Peers& peers) {
  peers.Serve<rpc::ListClientsCall>([this](NodeId, std::string payload, auto respond) {
    console_loop_.Post([this, request = std::move(payload), then = std::move(respond)]() mutable {
      then(rpc::ListOwnClients(*node_, clients_, request));
    });
  });
}

void Server::Impl::StartServices() {
  rpc::ServicesOptions options;
  options.reader_threads = std::max(2u, cores_);
  options.crowded_bytes = memory_.writes / 2;
  options.access = security_->access();
  options.access_from_cluster = config_.acl_from_cluster;
  options.tls = IsTls() ? security_->tls() : nullptr;
  options.logins = Logins();
  options.reflection = !config_.no_reflection;
  options.tracer = exporter_.tracer();
  options.clients = &clients_;
  services_ = std::make_unique<rpc::Services>(*node_, groups_->client(), groups_->transactions(),
                                              node_->clock(), groups_loop_, rpc_metrics_, options);
  StartHttp2(options.tls);
}

void Server::Impl::StartHttp2(const security::CurrentTls* tls) {
  http2::Application application{
      .methods = services_->methods(),
      .encode_status =
          [](const absl::Status& status) {
            api::EncodedStatus encoded = api::EncodeStatus(status);
            return http2::WireStatus{encoded.code, std::move(encoded.message),
                                     std::move(encoded.details)};
          },
      .http =
          [this](http::Request request, std::function<void(http::Response)> respond) {
            return http_->Ask(std::move(request), std::move(respond));
          },
      .max_message_bytes = rpc::kMaxRequestBytes,
      .keepalive = {.time_ns = config_.grpc_keepalive_time_ms * 1'000'000,
                    .timeout_ns = config_.grpc_keepalive_timeout_ms * 1'000'000},
      .on_closing = std::bind_front(&monitoring::Http2Closings::Tell, &http2_closings_),
      .on_request_refused = [this](std::string_view peer,
                                   std::string_view why) { refusals_.Tell(peer, why); },
      .on_unbelieved = TlsRefused(),
      .throttle = services_->throttle(),
      .admit_user = AdmitUser(),
      .is_isolated = [this] { return node_->health().IsCutOff(); },
      .responses = &node_->response_memory(),
      .clients = &clients_};
  if (config_.names_clients()) {
    application.pool_user = [this](const http2::Caller* caller, const std::string& address) {
      const std::string subject = caller == nullptr ? "" : caller->Subject().value_or("");
      // The body of a plain HTTP request arrives before its login is checked.
      if (subject.empty()) return base::PoolUser{"at " + address.substr(0, address.rfind(':'))};
      return node_->tenants().pools().UserOf(subject, caller->principals());
    };
  }
  if (logins_ != nullptr) {
    application.log_in = [this](std::string_view authorization, const std::string& address,
                                std::function<void(std::shared_ptr<const rpc::Caller>)> done) {
      services_->identities()->LogIn(authorization, address, std::move(done));
    };
  }
  http2::ServerOptions options;
  options.loops = shards_.size();
  options.requests = http2_requests_;
  options.tls = tls;
  if (services_->identities() != nullptr) {
    options.identify = [this](std::string pem) {
      return services_->identities()->CallerOf(std::move(pem));
    };
  }
  options.on_tls_refused = TlsRefused();
  options.on_lost = std::bind_front(&monitoring::RpcLog::OnConnectionRejected, &rpc_log_);
  http2_ = std::make_unique<http2::Server>(env::SystemClock(), std::move(application),
                                           std::move(options));
}

void Server::Impl::StartKafka() {
  if (config_.no_kafka) return;
  kafka_log_.TraceTo(exporter_.tracer());
  kafka_ = NewKafkaServer(std::nullopt);
  kafka_here_ = kafka_.get();
  if (gateway_address_) kafka_gateway_ = NewKafkaServer(gateway_address_);
}

std::unique_ptr<kafka_rpc::KafkaServer> Server::Impl::NewKafkaServer(
    std::optional<env::HostPort> gateway) {
  kafka_rpc::KafkaServerOptions options;
  options.gateway = std::move(gateway);
  options.requests = kafka_requests_;
  options.loops = shards_.size();
  options.workers = std::max(2u, cores_);
  options.guards = {.access = security_->access(),
                    .tls = IsTls() ? security_->tls() : nullptr,
                    .logins = Logins(),
                    .admit_user = AdmitUser(),
                    .pools = &node_->tenants().pools(),
                    .clients = &clients_};
  options.auto_create = !config_.no_kafka_auto_create;
  options.on_tls_refused = TlsRefused();
  options.on_http = [this](std::unique_ptr<env::Connection> socket, env::EventLoop& loop,
                           std::string received, std::string subject,
                           security::Principals principals) {
    auto far = std::make_unique<port::FarConnection>(std::move(socket), loop, network_);
    network_.Post([this, far = std::move(far), received = std::move(received),
                   subject = std::move(subject), principals = std::move(principals)]() mutable {
      http_->Serve(std::move(far), std::move(received), std::move(subject), std::move(principals));
    });
  };
  return std::make_unique<kafka_rpc::KafkaServer>(*node_, groups_->coordinators(),
                                                  groups_->transactions(), node_->clock(),
                                                  kafka_log_, std::move(options));
}

void Server::Impl::StartHttp() {
  http::RouteTable routes;
  const monitoring::HttpGuard guard(security_->access(), config_.health_without_certificate,
                                    security_->users());
  const std::optional<monitoring::OwnHosts> own_hosts = OwnHostsOf(config_, address_, node_name_);
  http::AddHealthRoutes(
      routes, [this] { return Health(); },
      [guard, own_hosts](const http::Request& request) {
        return guard.MaySeeCluster(request) &&
               (!own_hosts || own_hosts->CheckBrowser(request).ok());
      },
      [this](std::vector<http::HealthCheck>& checks) { CheckForRollout(*node_, checks); });
  metrics_ = std::make_unique<monitoring::MetricsEndpoint>(
      own_hosts, [this](NodeId node, cluster::Inquiry inquiry, cluster::InquiryDone done) {
        node_->reports().Ask(node, std::move(inquiry), std::move(done));
      });
  const monitoring::GuardedRoutes guarded(routes, guard, monitoring::RefuseAsText);
  metrics_->AddTo(guarded);
  AddStopRoute(guarded, *node_, own_hosts);
  console_ = std::make_unique<console::Console>(console::Console::Options{
      .node = node_.get(),
      .groups = &groups_->coordinators(),
      .executor = &console_loop_,
      .searcher = &search_loop_,
      .clock = &env::SystemClock(),
      .observer = &rpc_metrics_,
      .checks = [this] { return Health(); },
      .guard = guard,
      .node_name = node_name_,
      .cluster_name = config_.cluster_name,
      .has_admin_file = !config_.admin_password_file.empty(),
      .own_hosts = own_hosts,
      .record_schemas = schemas_->ForConsole(
          {.folder = config_.record_schemas,
           .registry = decoding::SchemaRegistry::Open(config_.schema_registry)},
          guard),
      .single_sign_on =
          [this] { return tokens_ == nullptr ? std::nullopt : tokens_->SingleSignOn(); }});
  console_->AddTo(guarded);
  schemas_->AddTo(routes, guard, own_hosts);
  const auto carry = [this, own = own_hosts](
                         const http::Request& request,
                         http::RouteTable::Respond respond) -> http::RouteTable::Abandon {
    // Browsers name the origin of the page. Pages of other origins must not send such requests.
    if (const absl::Status meant =
            own && !request.Header("origin").empty() ? own->Check(request.host) : absl::OkStatus();
        !meant.ok()) {
      respond({.status = 403, .body = base::StrCat(base::StdView(meant.message()), "\n")});
      return [] {};
    }
    return services_->connect_calls().Carry(
        request, [respond = std::make_shared<http::RouteTable::Respond>(std::move(respond))](
                     http::Response response) { (*respond)(std::move(response)); });
  };
  routes.AddOthers(
      [this](const http::Request& request) { return services_->connect_calls().IsCall(request); },
      carry);
  // A worker that has gone must not acquire jobs.
  routes.AddWaitingOthers(
      [](const http::Request& request) { return request.path == "/cairn.v1.Queues/Receive"; },
      carry);
  const auto pool_user = [this](const http::Request& request) -> std::optional<base::PoolUser> {
    if (IsProbe(request) || (request.subject.empty() && config_.names_clients()))
      return std::nullopt;
    return node_->tenants().pools().UserOf(request.subject, request.principals);
  };
  http_ = std::make_unique<http::HttpServer>(
      network_, std::move(routes), HttpLimitsOf(memory_, max_connections_),
      [this](std::string_view peer, std::string_view why) { refusals_.Tell(peer, why); },
      logins_ == nullptr ? nullptr : logins_->ForHttp(),
      http::HttpServer::Users{.challenge = config_.passwords ? "" : "Bearer realm=\"cairn\"",
                              .admit = AdmitUser(),
                              .pool_user = pool_user,
                              .clients = &clients_,
                              .is_isolated = [this] { return node_->health().IsCutOff(); }});
}

MetricSources Server::Impl::Sources() {
  return {.rpc = &rpc_metrics_,
          .kafka = &kafka_log_,
          .node = node_.get(),
          .services = services_.get(),
          .groups = &groups_->coordinators(),
          .transactions = &groups_->transactions().counters(),
          .schemas = &schemas_->registry(),
          .port = port_.get(),
          .zones = &clients_.zones(),
          .tls_refused = &tls_refusals_.counter(),
          .http2_closings = &http2_closings_,
          .security = security_.get(),
          .restart_check = restart_check_.get(),
          .config = &config_,
          .logins = logins_.get(),
          .audit = audit_.get(),
          .logger = &logger_,
          .exporter = &exporter_,
          .archive = archive_.get(),
          .memory = {.budget = &memory_,
                     .kafka_requests = kafka_requests_.get(),
                     .http2_requests = &http2_requests_,
                     .delayed_jobs = groups_->coordinators().options().schedule_memory.get()},
          .health = [this] { return Health(); }};
}

void Server::Impl::StartPort(std::unique_ptr<env::Listener> listener,
                             std::unique_ptr<env::Listener> gateway_listener) {
  Port::Options options;
  options.clients_tls = IsTls();
  options.peers_tls = IsPeerTls();
  for (const auto& shard : shards_) {
    if (shard->dialer != nullptr) options.lanes.push_back(&shard->loop);
  }
  options.peer_names = config_.peer_names;
  options.limits = LimitsOf(config_);
  port_ = std::make_unique<Port>(
      network_, std::move(listener),
      Port::Protocols{.http2 = *http2_, .http = *http_, .kafka = kafka_.get(), .peers = *node_},
      Port::Guards{
          .tls = security_->tls(),
          .logger = logger_,
          .observer = rpc_metrics_,
          .refusals = refusals_,
          .on_tls_refused = TlsRefused(),
          .on_stranger = [this](const std::string& peer,
                                const absl::Status& why) { security_->NoteRefused(peer, why); }},
      std::move(options));
  if (gateway_listener != nullptr) {
    logger_.Log(
        monitoring::LogModule::kServer, monitoring::LogLevel::kInfo,
        "clients of Kafka reach the whole cluster",
        {{"address", gateway_listener->local_address()},
         {"advertised", env::FormatHostPort(gateway_address_->host, gateway_address_->port)}});
    port_->AddGateway(std::move(gateway_listener), *kafka_gateway_);
  }
  ListPools();
  AddMetricSources(registry_, Sources());  // before the first request
  registry_.AddAnswer(std::string(monitoring::kHistoryQuestion),
                      [this](std::span<const std::string> /*names*/, cluster::InquiryDone done) {
                        done(history_.Text());
                      });
  history_.Start();
  port_->Start();
}

port::ConnectionLimits Server::Impl::LimitsOf(const ServerConfig& config) const {
  constexpr size_t kMaxExtraPeers = 1024;  // 60 nodes with all their lanes
  const auto available = static_cast<size_t>(descriptors_.max_connection());
  const size_t total = config.max_connections != 0 ? config.max_connections : available;
  // If the limit leaves no descriptors, they come out of those for files.
  const size_t spare = available - std::min(total, available) + available / 16;
  return {.total = total,
          .per_address = config.max_connections_per_address,
          .extra_peers = std::min(spare, kMaxExtraPeers)};
}

}  // namespace cairn::server
