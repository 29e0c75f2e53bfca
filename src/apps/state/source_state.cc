#include "apps/state/source_state.h"

#include <algorithm>

#include "apps/state/cairn_state.h"
#include "apps/state/kafka_state.h"
#include "base/status_macros.h"
#include "client/state_calls.h"
#include "mirror/context.h"

namespace cairn::apps {
namespace {

// The source has just answered a Kafka request, so it is not worth the whole timeout to find out
// that its port has no gRPC.
constexpr int64_t kSourceGrpcTimeoutMs = 5'000;

}  // namespace

absl::StatusOr<state::StateReading> SourceState::Read(const state::StateRequest& request) {
  const mirror::SourceAccess& access = kafka_.access();
  const int64_t deadline_ms = access.NowMs() + access.timeout_ms;
  while (true) {
    auto read = ReadOnce(request);
    if (!mirror::IsRetriable(read.status()) || access.NowMs() >= deadline_ms ||
        !access.stop.Pause(mirror::Context::kRetryPauseMs)) {
      return read;
    }
  }
}

absl::StatusOr<bool> SourceState::IsCairn() {
  const kafka::MetadataRequest no_topics{.topics = std::vector<kafka::MetadataRequest::Topic>(),
                                         .auto_create = false};
  CAIRN_ASSIGN_OR_RETURN(const auto reply, kafka_.CallAny<kafka::MetadataResponse>(no_topics));
  cluster_id_ = reply.body.cluster_id.value_or("");
  // Apache Kafka's cluster ids are base64, so its brokers never get a gRPC request.
  return base::Uuid::Parse(cluster_id_).ok();
}

absl::StatusOr<client::Mirrors> SourceState::ReadMirrors() {
  CAIRN_ASSIGN_OR_RETURN(const bool is_cairn, IsCairn());
  if (!is_cairn) return client::Mirrors();
  CAIRN_ASSIGN_OR_RETURN(const auto connection, ConnectByGrpc());
  return client::ListMirrors(connection->impl());
}

absl::StatusOr<bool> SourceState::HidesGroups() {
  CAIRN_ASSIGN_OR_RETURN(const bool is_cairn, IsCairn());
  if (!is_cairn) return false;
  CAIRN_ASSIGN_OR_RETURN(const auto connection, ConnectByGrpc());
  CAIRN_ASSIGN_OR_RETURN(const auto groups, client::ListGroupIds(connection->impl()));
  return groups.incomplete;
}

absl::StatusOr<state::StateReading> SourceState::ReadOnce(const state::StateRequest& request) {
  CAIRN_ASSIGN_OR_RETURN(const bool is_cairn, IsCairn());
  absl::Status grpc;
  if (is_cairn) {
    const auto client = ConnectByGrpc();
    if (client.ok()) return ReadCairnState(*client, request);
    grpc = client.status();
  }
  if (request.with_verifiers) {
    return absl::UnimplementedError(
        base::StrCat("cannot read password verifiers: ",
                     grpc.ok() ? "the Kafka protocol does not reveal them" : grpc.message()));
  }
  CAIRN_ASSIGN_OR_RETURN(state::StateReading read, ReadKafkaState(kafka_, request));
  if (!grpc.ok()) {
    read.LeaveOut("the quotas and settings that only cairn has", base::StdView(grpc.message()));
    read.MarkPartial({state::Section::kTopics, state::Section::kQuotas, state::Section::kGroups});
  }
  return read;
}

absl::StatusOr<std::shared_ptr<Client>> SourceState::ConnectByGrpc() const {
  CAIRN_ASSIGN_OR_RETURN(ClientOptions options, ClientOptionsOf(flags_, kafka_.access()));
  options.timeout_ms = std::min(options.timeout_ms, kSourceGrpcTimeoutMs);
  CAIRN_ASSIGN_OR_RETURN(auto client, Client::Create(options));
  CAIRN_RETURN_IF_ERROR(Admin(client).ListTopics().status());
  return client;
}

}  // namespace cairn::apps
