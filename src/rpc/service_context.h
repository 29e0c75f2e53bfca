// What every RPC needs: the node and the helpers around it. And the timing and reporting of one
// call.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "broker/broker.h"
#include "cluster/node/node.h"
#include "env/clock.h"
#include "groups/group_client.h"
#include "operations/catalog.h"
#include "operations/context.h"
#include "port/client_table.h"
#include "rpc/call_guard.h"
#include "rpc/client_read_gate.h"
#include "rpc/consumer_positions.h"
#include "rpc/readers.h"
#include "rpc/rpc_observer.h"
#include "rpc/rpc_span.h"
#include "rpc/server_call.h"
#include "rpc/stream_registry.h"
#include "telemetry/head_tracer.h"

namespace cairn::rpc {

// All referents outlive the services. Thread-safe.
struct ServiceContext {
  broker::Broker& broker;  // the node, as what serves topics
  cluster::Node& node;
  groups::GroupClient& groups;
  env::Clock& clock;
  RpcObserver& observer;
  Readers& readers;
  env::Executor& timers;
  StreamRegistry& streams;
  ConsumerPositions& positions;
  const Security& security;
  telemetry::HeadTracer* tracer = nullptr;  // null: nothing is traced
  uint64_t crowded_bytes = 0;               // see ServicesOptions
  const port::ClientTable* clients = nullptr;

  ClientReadGate GateFor(const ServerCall& call) const {
    return ClientReadGate({.quotas = node.tenants().client_quotas(),
                           .pools = node.tenants().pools(),
                           .memory = node.response_memory(),
                           .clock = clock,
                           .timers = timers},
                          call);
  }

  // Whether the node has so much unanswered that clients should be read more slowly.
  bool IsCrowded() const {
    return crowded_bytes != 0 &&
           node.host().counters().inflight_bytes.load(std::memory_order_relaxed) > crowded_bytes;
  }
};

// Guards, times, traces and reports one RPC. Thread-compatible.
class CallReport final : public operations::Guard {
 public:
  CallReport(const ServiceContext& context, const ServerCall& call)
      : context_(context),
        call_(call),
        guard_(context.security, call),
        start_ns_(context.clock.MonotonicNs()) {
    if (context.tracer != nullptr) span_ = BeginRpcSpan(*context.tracer, call, start_ns_);
  }

  const CallGuard& guard() const { return guard_; }
  // Of the RPC; what is not traced has none.
  const RpcSpan& span() const { return span_; }

  // Whether the caller may, as CallGuard says, asked as a part of the work of `span`.
  absl::Status Check(const RpcSpan& span, const operations::Operation& operation,
                     const operations::Target& target) const {
    return Authorise(span, operation.permission.action,
                     [&] { return guard_.Check(operation, target); });
  }
  absl::Status Check(const operations::Operation& operation,
                     const operations::Target& target) const override {
    return Check(span_, operation, target);
  }
  bool May(const operations::Operation& operation, std::string_view name) const override {
    return guard_.May(operation, name);
  }
  std::optional<security::Caller> Identity() const override { return guard_.Identity(); }
  bool uses_acls() const override { return context_.security.uses_acls(); }

  base::PoolUser pool_user() const { return PoolUserOf(context_.node.tenants().pools(), call_); }
  env::UserWorkers readers() const { return context_.readers.For(call_); }

  // For the changes that the caller asks for.
  operations::Context ForChange() const {
    return {.node = context_.node,
            .guard = *this,
            .user = guard_.Subject(),
            .principals = guard_.principals(),
            .commit = commit_options()};
  }
  cluster::CommitOptions commit_options() const {
    // The client must still be there for the error that names the cause.
    constexpr int64_t kAnswerShare = 10;
    return operations::CommitWithin(call_.timeout_ns() - call_.timeout_ns() / kAnswerShare,
                                    pool_user());
  }

  // When the caller stops waiting, on the monotonic clock; at most `limit_ns` after the start.
  int64_t DeadlineNs(int64_t limit_ns) const {
    const int64_t timeout_ns = call_.timeout_ns();
    return start_ns_ + (timeout_ns > 0 && timeout_ns < limit_ns ? timeout_ns : limit_ns);
  }

  // How many records were appended or read, when that is known.
  void SetRecords(uint64_t records) { records_ = records; }

  void SetPartition(std::string_view topic, int32_t partition) {
    topic_ = topic;
    partition_ = partition;
  }

  // Of a stream, once its beginning is known.
  void Opened() {
    streamed_ = true;
    if (!context_.observer.WantsRpc(absl::StatusCode::kOk)) return;
    context_.observer.OnStreamOpen({.method = call_.method(),
                                    .peer = call_.peer(),
                                    .subject = guard_.Subject(),
                                    .topic = topic_,
                                    .partition = partition_,
                                    .trace = ShownTrace()});
  }

  // Once, from OnDone, while the call is still there.
  void Done(const absl::Status& status, uint64_t requests, uint64_t responses) const {
    const int64_t duration_ns = context_.clock.MonotonicNs() - start_ns_;
    context_.observer.OnRpcEnd(call_.method(), status.code(), duration_ns);
    if (span_.sampled()) {
      EndRpcSpan(*context_.tracer, span_,
                 {.method = call_.method(),
                  .peer = call_.peer(),
                  .topic = topic_,
                  .partition = partition_,
                  .status = status,
                  .streamed = streamed_,
                  .requests = requests,
                  .responses = responses,
                  .records = records_},
                 start_ns_ + duration_ns);
    }
    if (!context_.observer.WantsRpc(status.code())) return;
    context_.observer.OnRpc({.method = call_.method(),
                             .peer = call_.peer(),
                             .subject = guard_.Subject(),
                             .topic = topic_,
                             .partition = partition_,
                             .status = status,
                             .duration_ns = duration_ns,
                             .streamed = streamed_,
                             .requests = requests,
                             .responses = responses,
                             .trace = ShownTrace()});
  }

 private:
  template <typename Ask>
  absl::Status Authorise(const RpcSpan& span, security::Action action, Ask ask) const {
    if (!span.sampled()) return ask();
    const RpcSpan part = BeginPart(*context_.tracer, span.context, context_.clock.MonotonicNs());
    absl::Status may = ask();
    EndSpan(*context_.tracer, part, "authorise", telemetry::SpanKind::kInternal, may,
            {{"cairn.action", std::string(security::ToString(action))},
             {"cairn.allowed", std::string(may.ok() ? "true" : "false")}},
            context_.clock.MonotonicNs());
    return may;
  }

  // For a line of the log. Without a tracer nobody has asked what the client said.
  base::TraceContext ShownTrace() const {
    return context_.tracer != nullptr ? span_.shown() : CallerOf(call_);
  }

  const ServiceContext& context_;
  const ServerCall& call_;
  const CallGuard guard_;
  int64_t start_ns_;
  RpcSpan span_;
  std::string topic_;
  int32_t partition_ = 0;
  uint64_t records_ = 0;
  bool streamed_ = false;
};

}  // namespace cairn::rpc
