// The half of a server that makes it a node: its security, membership and cluster node.
#include <algorithm>
#include <thread>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/replicas/unused_cluster.h"
#include "env/lmdb_store.h"
#include "monitoring/node_events.h"
#include "server/kafka_gateway.h"
#include "server/local_peers.h"
#include "server/membership_options.h"
#include "server/node_options.h"
#include "server/node_security.h"
#include "server/secure_dialer.h"
#include "server/server_impl.h"

namespace cairn::server {
namespace {

// How many logs are opened or closed at one time. Most of that time is waiting for the disk, which
// serves many logs as fast as one.
constexpr size_t kMinOpeners = 16;
constexpr size_t kMaxOpeners = 64;
constexpr size_t kFilesPerOpener = 64;  // of the descriptors for files
// Of all shards. Each has one sync in flight, which a commit may find ahead of it in the disk's
// queue.
constexpr size_t kHousekeepers = 8;

}  // namespace

absl::StatusOr<std::unique_ptr<env::Listener>> Server::Impl::Listen() {
  CAIRN_ASSIGN_OR_RETURN(const env::HostPort bind, env::ParseHostPort(config_.bind_addr));
  const std::string wanted = env::FormatHostPort(bind.host, config_.rpc_port);
  auto listener = network_.Listen(wanted);
  if (!listener.ok()) {
    return absl::Status(listener.status().code(),
                        base::StrCat(base::StdView(listener.status().message()),
                                     "; choose another --rpc-port or --bind-addr"));
  }
  address_ = (*listener)->local_address();
  return listener;
}

absl::StatusOr<std::unique_ptr<env::Listener>> Server::Impl::ListenForGateway() {
  if (config_.kafka_gateway_addr.empty()) return nullptr;
  CAIRN_ASSIGN_OR_RETURN(auto listener, network_.Listen(config_.kafka_gateway_addr));
  gateway_address_ = AdvertisedGateway(config_, listener->local_address());
  return listener;
}

// This runs before gossip and the port: a new node that hears of a cluster waits for it forever.
absl::Status Server::Impl::DiscardUnusedCluster() {
  if (!config_.is_told_to_join()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const bool is_discarded,
                         cluster::DiscardUnusedCluster({.fs = fs_.get(),
                                                        .clock = &env::SystemClock(),
                                                        .random = &env::SystemRandom(),
                                                        .disk = &stable_writer_,
                                                        .open_store = env::OpenLmdbStore},
                                                       config_.data_dir));
  if (!is_discarded) return absl::OkStatus();

  logger_.Log(monitoring::LogModule::kCluster, monitoring::LogLevel::kInfo,
              "discarded an unused single-node cluster, because this node is configured to join "
              "others",
              {{"data_dir", config_.data_dir}});
  return ForgetGossipKeys(config_, *fs_);
}

absl::Status Server::Impl::OpenSecurity() {
  SecurityFiles::Options options = SecurityFiles::OptionsFor(config_);
  if (!config_.oidc_file.empty()) {
    tokens_ = std::make_unique<ServerTokens>(config_, *fs_, logger_, duties_);
    options.take_issuers = std::bind_front(&ServerTokens::TakeIssuers, tokens_.get());
  }
  if (!config_.audit.path.empty()) {
    CAIRN_ASSIGN_OR_RETURN(audit_,
                           OpenAudit(config_, *fs_, files_, logger_, duties_, options.auditor));
  }
  CAIRN_ASSIGN_OR_RETURN(security_, SecurityFiles::Open({.fs = fs_.get(),
                                                         .clock = &env::SystemClock(),
                                                         .executor = &files_,
                                                         .logger = &logger_,
                                                         .duties = duties_},
                                                        std::move(options)));
  if (config_.has_logins()) {
    logins_ = std::make_unique<ServerLogins>(security_, logger_, config_.passwords,
                                             tokens_ == nullptr ? nullptr : tokens_->verifier());
  }
  dialer_ = std::make_unique<AnnouncingDialer>(NewDialer(network_, consensus::kPeerFirstByte));
  return absl::OkStatus();
}

std::unique_ptr<consensus::PeerDialer> Server::Impl::NewDialer(env::EventLoop& loop,
                                                               char first_byte) const {
  if (!IsPeerTls()) return std::make_unique<consensus::PlainDialer>(loop, first_byte);
  return std::make_unique<SecureDialer>(
      loop, loop, *security_->tls(), security::NodeRule{.names = config_.peer_names}, first_byte);
}

absl::Status Server::Impl::OpenNode(std::shared_ptr<cluster::GossipMembership> membership) {
  const size_t count = config_.shards != 0 ? config_.shards : cores_;
  std::vector<broker::ShardExecutors> executors;
  for (size_t i = 0; i < count; ++i) {
    shards_.push_back(std::make_unique<Shard>(i));
    readers_.push_back(std::make_unique<env::EventLoop>(base::StrCat("cairn-backlog-", i)));
    coordinator_loops_.push_back(
        std::make_unique<env::EventLoop>(base::StrCat("cairn-groups-", i)));
    executors.push_back({.loop = &shards_.back()->loop,
                         .disk = &shards_.back()->disk,
                         .reader = readers_.back().get()});
    auto& housekeepers = shards_.back()->housekeepers;
    while (housekeepers.size() < std::max<size_t>(2, kHousekeepers / count)) {
      housekeepers.push_back(std::make_unique<env::TaskThread>(base::StrCat("cairn-house-", i)));
      executors.back().housekeepers.push_back(housekeepers.back().get());
    }
  }
  cluster::NodeOptions node = NodeOptionsFor(config_, memory_, Description());
  node.description.gossip_address = membership->address();
  node.as_new_node = CheckNewNode(config_, security_->tls_in_use());
  constexpr uint64_t kMinRingBytes = 4 << 20;
  node.broker.journal_bytes =
      config_.journal_bytes == 0
          ? 0
          : std::max<uint64_t>(config_.journal_bytes, kMinRingBytes * executors.size());
  // To close an unsynced file, the file system has to sync it.
  node.broker.max_unsynced_stores = descriptors_.max_files() / 2;
  node.broker.on_recovery = [this](const std::string& topic, PartitionId partition,
                                   const log::RecoveryReport& report) {
    monitoring::LogRecovery(logger_, topic, partition, report);
  };
  cluster::Node::Dependencies dependencies;
  dependencies.fs = fs_.get();
  dependencies.clock = &env::SystemClock();
  dependencies.random = &env::SystemRandom();
  dependencies.shards = std::move(executors);
  const auto openers =
      std::clamp<size_t>(descriptors_.max_files() / kFilesPerOpener, kMinOpeners, kMaxOpeners);
  for (size_t i = 0; i < openers; ++i) {
    openers_.push_back(std::make_unique<env::TaskThread>(base::StrCat("cairn-open-", i)));
    dependencies.openers.push_back(openers_.back().get());
  }
  dependencies.prober = &prober_;
  dependencies.stable_writer = &stable_writer_;
  dependencies.network = &network_;
  dependencies.dialer = dialer_.get();
  for (size_t i = 0; i < std::min(count, consensus::kMaxLanes); ++i) {
    Shard& shard = *shards_[i];
    shard.security = security_;
    shard.dialer = NewDialer(shard.loop, consensus::FirstByteOfLane(i));
    dependencies.lanes.push_back({.loop = &shard.loop, .dialer = shard.dialer.get()});
  }
  dependencies.open_store = env::OpenLmdbStore;
  dependencies.events = [this](cluster::EventLevel level, const std::string& event,
                               const cluster::EventFields& fields) {
    monitoring::LogEvent(logger_, monitoring::LogModule::kCluster, level, event, fields);
  };
  dependencies.logs_decisions = [this] {
    return logger_.Enabled(monitoring::LogModule::kCluster, monitoring::LogLevel::kDebug);
  };
  dependencies.check_admission = [this] {
    return CheckAdmission(config_, security_->tls_in_use());
  };
  dependencies.membership = std::move(membership);
  dependencies.answer_inquiry = [this](cluster::Inquiry inquiry, cluster::InquiryDone done) {
    if (inquiry.what == cluster::Inquiry::What::kArchive) {
      return ServerArchive::Answer(archive_.get(), inquiry.names, std::move(done));
    }
    report_.Answer(std::move(inquiry), std::move(done));
  };
  dependencies.add_methods = [this](cluster::Peers& peers) {
    ServerGroups::AddMethods(peers, groups_here_);
    AddPassedKafkaCalls(peers, kafka_here_);
    ServeClientLists(peers);
  };
  dependencies.tracer = exporter_.tracer();
  dependencies.duties = duties_;
  dependencies.on_end = on_end_;
  if (config_.acl_from_cluster) {
    dependencies.on_access_policy = [security = security_](const cluster::AccessPolicy& policy) {
      security->TakeClusterPolicy(policy);
    };
  }
  if (config_.acl_rules)
    dependencies.on_acls = std::bind_front(&SecurityFiles::TakeAcls, security_);
  if (config_.has_logins()) {
    dependencies.on_users = [security = security_](const security::UserTable& users) {
      security->TakeUsers(users);
    };
  }
  CAIRN_ASSIGN_OR_RETURN(node_, cluster::Node::Open(std::move(dependencies), std::move(node)));
  CAIRN_ASSIGN_OR_RETURN(env::HostPort own, env::ParseHostPort(Description().rpc_address));
  security_->CheckCertificateFor(std::move(own.host));
  return absl::OkStatus();
}

void Server::Impl::StartRestartCheck() {
  restart_check_ = std::make_unique<RestartCheck>(RestartCheck::Dependencies{
      .fs = fs_.get(),
      .clock = &env::SystemClock(),
      .executor = &files_,
      .logger = &logger_,
      .running = &config_,
      .security = security_.get(),
      .reread = reread_,
      .bound_address = address_,
      .add_finding = std::bind_front(&cluster::Tenants::AddFinding, &node_->tenants()),
      .cluster_settings = [this] { return node_->metadata()->metadata.settings; }});
  restart_check_here_ = restart_check_.get();
  restart_check_->Start();
}

nlohmann::ordered_json Server::Impl::DescribeFiles() const {
  RestartCheck* const check = restart_check_here_;
  if (check == nullptr) return nullptr;
  return check->Describe();
}

cluster::NodeDescription Server::Impl::Description() const {
  return {.name = node_name_,
          .rpc_address = AdvertisedAddress(config_, address_),
          .rack = config_.rack,
          .version = CAIRN_VERSION};
}

absl::StatusOr<std::shared_ptr<cluster::GossipMembership>> Server::Impl::StartMembership() {
  CAIRN_ASSIGN_OR_RETURN(auto options, MembershipOptionsFor(config_, Description(), *fs_, logger_));
  cluster::GossipMembership::Dependencies dependencies;
  dependencies.fs = fs_.get();
  dependencies.clock = &env::SystemClock();
  dependencies.random = &env::SystemRandom();
  dependencies.network = &network_;
  dependencies.executor = &network_;
  dependencies.files = &files_;
  dependencies.duties = duties_;
  dependencies.resolve = std::bind_front(&env::Resolver::Resolve, &resolver_);
  dependencies.events = [this](cluster::EventLevel level, const std::string& event,
                               const cluster::EventFields& fields) {
    monitoring::LogEvent(logger_, monitoring::LogModule::kGossip, level, event, fields);
  };
  auto membership = cluster::GossipMembership::Start(std::move(dependencies), std::move(options));
  if (absl::IsAlreadyExists(membership.status())) {
    return absl::Status(membership.status().code(),
                        base::StrCat(base::StdView(membership.status().message()),
                                     "; gossip needs its own address: choose another --bind-addr "
                                     "(port 0 selects a free port)"));
  }
  return membership;
}

}  // namespace cairn::server
