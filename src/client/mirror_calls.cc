#include "client/mirror_calls.h"

#include <grpcpp/channel.h>

#include <chrono>
#include <utility>

#include "cairn/v1/admin.grpc.pb.h"
#include "cairn/v1/mirrors.grpc.pb.h"
#include "client/any_node_call.h"
#include "log/v1/log.grpc.pb.h"

namespace cairn::client {
namespace {

using MirrorCalls = v1::Mirrors::Stub;

// A node that hangs must not delay the reports to the others for long.
constexpr auto kLagReportTimeout = std::chrono::seconds(2);

absl::Status CallBriefly(const Client::Impl& client, const BrokerCall& call) {
  return CallBroker(client, client.brokers().Any(), call,
                    std::chrono::system_clock::now() + kLagReportTimeout);
}

absl::StatusOr<Mirrors> ListMirrorsOfOlderNode(const Client::Impl& client,
                                               const std::string& name) {
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client, &v1::Admin::Stub::ListTopics, v1::ListTopicsRequest()));
  Mirrors mirrors;
  for (const v1::Topic& topic : response.topics()) {
    if (!topic.settings().has_mirror() || (!name.empty() && topic.name() != name)) continue;
    const v1::TopicMirror& mirror = topic.settings().mirror();
    mirrors.topics[topic.name()] = {mirror.source_address(), mirror.source_cluster_id(),
                                    mirror.promoted_ends_size() > 0};
  }
  return mirrors;
}

}  // namespace

absl::StatusOr<Mirrors> ListMirrors(const Client::Impl& client, const std::string& topic) {
  v1::ListMirrorsRequest request;
  request.set_topic(topic);
  const auto response = AskAnyNode(client, &MirrorCalls::ListMirrors, request);
  if (absl::IsUnimplemented(response.status())) return ListMirrorsOfOlderNode(client, topic);
  CAIRN_RETURN_IF_ERROR(response.status());
  Mirrors mirrors{.cluster_id = response->cluster_id(), .topics = {}};
  for (const v1::Mirror& one : response->mirrors()) {
    MirrorState& state = mirrors.topics[one.topic()];
    state = {one.source_address(), one.source_cluster_id(), one.promoted()};
    if (one.has_scope())
      state.scope = MirrorScope{one.scope().access(), one.scope().password_verifiers(),
                                one.scope().delete_access()};
    if (one.has_lag())
      state.lag = broker::MirrorLag{one.lag().offsets(), one.lag().ms(), one.lag().stopped(),
                                    one.lag().age_ms()};
  }
  return mirrors;
}

absl::Status SetMirrorScope(const Client::Impl& client, const std::string& topic,
                            const MirrorScope& scope) {
  v1::SetMirrorScopeRequest request;
  request.set_topic(topic);
  request.mutable_scope()->set_access(scope.access);
  request.mutable_scope()->set_password_verifiers(scope.with_verifiers);
  request.mutable_scope()->set_delete_access(scope.deletes);
  return AskAnyNode(client, &MirrorCalls::SetMirrorScope, request).status();
}

void LagReporter::FindNodes() {
  const logapi::v1::GetServersRequest request;
  logapi::v1::GetServersResponse response;
  // After an error, the known nodes stay.
  if (!CallBriefly(client_, BindCall(&logapi::v1::Log::Stub::GetServers, request, response)).ok())
    return;
  auto known = std::exchange(nodes_, {});
  for (const auto& server : response.servers()) {
    if (nodes_.insert(known.extract(server.rpc_addr())).inserted) continue;
    ClientOptions options = client_.options();
    options.address = server.rpc_addr();
    if (auto node = Client::Create(options); node.ok()) nodes_[options.address] = *std::move(node);
  }
}

void LagReporter::Report(const std::map<std::string, broker::MirrorLag>& lags) {
  if (lags.empty()) return;
  v1::ReportMirrorLagRequest request;
  for (const auto& [topic, lag] : lags) {
    v1::MirrorLag& row = (*request.mutable_topics())[topic];
    row.set_offsets(lag.offsets);
    row.set_ms(lag.ms);
    row.set_stopped(lag.stopped);
  }
  v1::ReportMirrorLagResponse response;
  const BrokerCall call = BindCall(&MirrorCalls::ReportMirrorLag, request, response);
  FindNodes();
  // A single node may be reachable only under the address that the user gave.
  if (nodes_.size() <= 1) return CallBriefly(client_, call).IgnoreError();
  for (const auto& [address, node] : nodes_) CallBriefly(node->impl(), call).IgnoreError();
}

}  // namespace cairn::client
