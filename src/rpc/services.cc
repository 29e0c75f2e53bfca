#include "rpc/services.h"

#include <utility>

#include "rpc/admin_service.h"
#include "rpc/call_throttle.h"
#include "rpc/groups/groups_service.h"
#include "rpc/limits.h"
#include "rpc/log_service.h"
#include "rpc/mirror_rules.h"
#include "rpc/queues/queues_service.h"
#include "rpc/service_context.h"
#include "rpc/standard/health_service.h"
#include "rpc/standard/reflection_service.h"
#include "rpc/transactions/transactions_service.h"

namespace cairn::rpc {

class Services::Impl {
 public:
  Impl(cluster::Node& node, groups::GroupClient& groups,
       transactions::TransactionService& transactions, env::Clock& clock, env::Executor& timers,
       RpcObserver& observer, const ServicesOptions& options)
      : identities(options.tls == nullptr && options.logins == nullptr
                       ? nullptr
                       : std::make_unique<ClientIdentities>(options.tls, clock, options.logins)),
        security_{.access = options.access,
                  .tls = options.tls,
                  .from_cluster = options.access_from_cluster,
                  .users = options.logins == nullptr ? nullptr : &options.logins->users()},
        context_{.broker = node,
                 .node = node,
                 .groups = groups,
                 .clock = clock,
                 .observer = observer,
                 .readers = readers_,
                 .timers = timers,
                 .streams = streams,
                 .positions = positions,
                 .security = security_,
                 .tracer = options.tracer,
                 .crowded_bytes = options.crowded_bytes,
                 .clients = options.clients},
        readers_(node.tenants().pools(), threads_),
        threads_("cairn-reader", options.reader_threads, kMaxQueuedReads),
        log_(context_),
        admin_(context_),
        groups_(context_),
        transactions_(context_, transactions),
        throttle(ThrottleBy(node.tenants().client_quotas(), methods)),
        connect(methods.table(), identities.get(), readers_, timers, throttle) {
    log_.AddTo(methods);
    admin_.AddTo(methods);
    groups_.AddTo(methods);
    AddQueueMethods(methods, context_);
    mirrors_.AddTo(methods);
    transactions_.AddTo(methods);
    health.AddTo(methods);
    if (options.reflection) AddReflection(methods, security_, readers_);
    for (const std::string_view service : kHealthServices) health.SetServing(service, false);
  }

  const Readers& readers() const { return readers_; }
  const cluster::Node& node() const { return context_.node; }

  const std::unique_ptr<ClientIdentities> identities;  // null without TLS and passwords
  StreamRegistry streams;
  ConsumerPositions positions;
  HealthService health;
  Methods methods;

 private:
  const Security security_;
  const ServiceContext context_;
  Readers readers_;
  env::WorkerPool threads_;  // behind what its last jobs look at
  LogService log_;
  AdminService admin_;
  GroupsService groups_;
  TransactionsService transactions_;
  MirrorsService mirrors_{context_};

 public:
  const http2::Throttle throttle;
  ConnectCalls connect;
};

Services::Services(cluster::Node& node, groups::GroupClient& groups,
                   transactions::TransactionService& transactions, env::Clock& clock,
                   env::Executor& timers, RpcObserver& observer, const ServicesOptions& options)
    : impl_(std::make_unique<Impl>(node, groups, transactions, clock, timers, observer, options)) {}
Services::~Services() = default;

const MethodTable& Services::methods() const { return impl_->methods.table(); }
const http2::Throttle& Services::throttle() const { return impl_->throttle; }
const ClientIdentities* Services::identities() const { return impl_->identities.get(); }
ConnectCalls& Services::connect_calls() { return impl_->connect; }
void Services::Recheck() { impl_->streams.RecheckAll(); }
void Services::SetServing(std::string_view service, bool serving) {
  impl_->health.SetServing(service, serving);
}
void Services::Drain() {
  impl_->streams.DrainAll();
  impl_->health.EndWatches();
}
std::shared_ptr<const base::Pool> Services::queued_calls() const {
  return impl_->readers().queue();
}
size_t Services::open_streams() const { return impl_->streams.size(); }
ConsumerLags Services::consumer_lags() const {
  return impl_->positions.Lags(impl_->node().metadata()->metadata);
}

}  // namespace cairn::rpc
