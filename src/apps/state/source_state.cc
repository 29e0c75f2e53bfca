#include "apps/state/source_state.h"

#include <algorithm>

#include "apps/state/cairn_state.h"
#include "apps/state/kafka_state.h"
#include "base/items.h"
#include "base/status_macros.h"
#include "env/ca_bundle.h"
#include "env/host_port.h"
#include "mirror/context.h"

namespace cairn::apps {
namespace {

// The source has just answered a Kafka request, so it is not worth the whole timeout to find out
// that its port has no gRPC.
constexpr int64_t kSourceGrpcTimeoutMs = 5'000;

bool IsOnThisMachine(const mirror::SourceAccess& access) {
  return std::ranges::all_of(access.bootstrap, [](const std::string& address) {
    const auto parsed = env::ParseHostPort(address);
    return parsed.ok() && env::IsLoopback(parsed->host);
  });
}

}  // namespace

absl::StatusOr<StateReading> SourceState::Read(const StateRequest& request) {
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

absl::StatusOr<StateReading> SourceState::ReadOnce(const StateRequest& request) {
  const kafka::MetadataRequest no_topics{.topics = std::vector<kafka::MetadataRequest::Topic>(),
                                         .auto_create = false};
  CAIRN_ASSIGN_OR_RETURN(const auto reply, kafka_.CallAny<kafka::MetadataResponse>(no_topics));
  cluster_id_ = reply.body.cluster_id.value_or("");
  absl::Status grpc;
  // Apache Kafka's cluster ids are base64, so its brokers never get a gRPC request.
  if (base::Uuid::Parse(cluster_id_).ok()) {
    const auto client = ConnectByGrpc();
    if (client.ok()) return ReadCairnState(*client, request);
    grpc = client.status();
  }
  if (request.with_verifiers) {
    return absl::UnimplementedError(
        base::StrCat("cannot read password verifiers: ",
                     grpc.ok() ? "the Kafka protocol does not reveal them" : grpc.message()));
  }
  CAIRN_ASSIGN_OR_RETURN(StateReading read, ReadKafkaState(kafka_, request.sections));
  if (!grpc.ok()) {
    read.LeaveOut("the quotas and settings that only cairn has", base::StdView(grpc.message()));
  }
  return read;
}

absl::StatusOr<std::shared_ptr<Client>> SourceState::ConnectByGrpc() const {
  const mirror::SourceAccess& access = kafka_.access();
  const security::TlsFiles& files = flags_.tls_files;
  ClientOptions options{.address = base::JoinItems(access.bootstrap, ","),
                        .tls = {files.authorities, files.certificate, files.key},
                        .timeout_ms = std::min(access.timeout_ms, kSourceGrpcTimeoutMs),
                        .user = access.user};
  if (access.tls && options.tls.ca_file.empty()) {
    options.tls.ca_file = env::SystemCaBundle();
    if (options.tls.ca_file.empty()) return absl::NotFoundError("the system has no CA bundle");
  }
  if (access.secret) {
    CAIRN_ASSIGN_OR_RETURN(const std::string secret, access.secret());
    if (access.user.empty()) {
      options.token = [secret] { return absl::StatusOr<std::string>(secret); };
    } else if (access.tls || access.mechanism == mirror::kPlainMechanism ||
               IsOnThisMachine(access)) {
      options.password = secret;
    } else {
      // SCRAM does not reveal the password, but gRPC would.
      return absl::FailedPreconditionError("reading them requires TLS, or --from-mechanism PLAIN");
    }
  }
  CAIRN_ASSIGN_OR_RETURN(auto client, Client::Create(options));
  CAIRN_RETURN_IF_ERROR(Admin(client).ListTopics().status());
  return client;
}

}  // namespace cairn::apps
