#include "client/channel.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>
#include <grpcpp/support/client_interceptor.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/items.h"
#include "base/mutex.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "client/client_impl.h"
#include "env/host_port.h"

namespace cairn::client {
namespace {

constexpr int kMinReconnectMs = 50;  // a broker that restarts is away for about this long
// Of TCP, TLS and the first frames: a few round trips over a long way, or to a busy broker. A
// machine that is gone costs this long, too.
constexpr int kConnectTimeoutMs = 1'000;
constexpr int kPatientConnectTimeoutMs = 5'000;  // three round trips over a satellite link
constexpr int kMaxReconnectMs = 2'000;
// A broker whose machine is gone, or whose process is stopped, is left after this long: it closes
// no connection. Not more often than the broker's limit (rpc/limits.h).
constexpr int kKeepaliveTimeMs = 3'000;
constexpr int kKeepaliveTimeoutMs = 3'000;
// Ten partitions still get 50 MB/s over a round trip of 50 ms.
constexpr int kSmallWindowBytes = 256 << 10;

using Interceptors = grpc::experimental::ClientInterceptorFactoryInterface;
// Returns the header for the next call. Thread-safe.
using Authorization = std::function<std::string()>;

// Adds the header `authorization` to each call. gRPC's own credentials of calls need TLS.
class PasswordShower final : public grpc::experimental::Interceptor {
 public:
  explicit PasswordShower(std::string authorization) : authorization_(std::move(authorization)) {}

  void Intercept(grpc::experimental::InterceptorBatchMethods* methods) override {
    using grpc::experimental::InterceptionHookPoints;
    if (methods->QueryInterceptionHookPoint(InterceptionHookPoints::PRE_SEND_INITIAL_METADATA)) {
      methods->GetSendInitialMetadata()->emplace("authorization", authorization_);
    }
    methods->Proceed();
  }

 private:
  const std::string authorization_;
};

class PasswordShowers final : public Interceptors {
 public:
  explicit PasswordShowers(Authorization authorization)
      : authorization_(std::move(authorization)) {}

  grpc::experimental::Interceptor* CreateClientInterceptor(
      grpc::experimental::ClientRpcInfo* /*info*/) override {
    return new PasswordShower(authorization_());
  }

 private:
  const Authorization authorization_;
};

// The bearer header for the application's current token. Thread-safe.
class BearerHeader {
 public:
  explicit BearerHeader(std::function<absl::StatusOr<std::string>()> token)
      : token_(std::move(token)) {}

  absl::Status Update() {
    CAIRN_ASSIGN_OR_RETURN(const std::string text, token_());
    const std::string_view token = base::Trim(text);
    if (token.empty() ||
        std::ranges::any_of(token, [](char one) { return one <= ' ' || one > '~'; })) {
      return absl::InvalidArgumentError("the token must be one word of ASCII characters");
    }
    const base::MutexLock lock(mutex_);
    header_ = base::StrCat("Bearer ", token);
    return absl::OkStatus();
  }

  std::string Get() {
    Update().IgnoreError();  // the previous token may still be valid; otherwise the node says so
    const base::MutexLock lock(mutex_);
    return header_;
  }

 private:
  const std::function<absl::StatusOr<std::string>()> token_;
  base::Mutex mutex_;
  std::string header_ CAIRN_GUARDED_BY(mutex_);
};

// Empty without a user and a token. Errors: INVALID_ARGUMENT; those of ClientOptions::token.
absl::StatusOr<Authorization> AuthorizationOf(const ClientOptions& options) {
  if (options.token) {
    if (!options.user.empty())
      return absl::InvalidArgumentError("specify either a user or a token");
    const auto bearer = std::make_shared<BearerHeader>(options.token);
    CAIRN_RETURN_IF_ERROR(bearer->Update());
    return Authorization([bearer] { return bearer->Get(); });
  }
  if (options.user.empty() != options.password.empty()) {
    return absl::InvalidArgumentError("a user and a password must be specified together");
  }
  if (options.user.empty()) return Authorization();
  if (options.user.find(':') != std::string::npos) {
    return absl::InvalidArgumentError("a user name must not contain a colon");
  }
  const std::string encoded = absl::Base64Escape(base::StrCat(options.user, ":", options.password));
  return Authorization([encoded] { return "Basic " + encoded; });
}

// Proxies for the web (http_proxy, https_proxy) know no broker, and none knows the way to this
// machine. One that is meant for gRPC is used.
bool UsesProxy(const std::string& address) {
  const std::string host = HostOf(address);
  return std::getenv("grpc_proxy") != nullptr && !host.empty() && !env::IsLoopback(host);
}

}  // namespace

std::string_view WithoutScheme(std::string_view address) {
  for (const std::string_view scheme : {"dns:///", "ipv4:", "ipv6:"}) {
    if (address.starts_with(scheme)) return address.substr(scheme.size());
  }
  return address;
}

std::string HostOf(std::string_view address) {
  const auto parsed = env::ParseHostPort(WithoutScheme(address));
  return parsed.ok() ? parsed->host : "";
}

bool MayCall(const ClientOptions& options, std::string_view address) {
  const bool has_login = !options.user.empty() || options.token;
  const bool has_tls = !options.tls.ca_file.empty() || !options.tls.cert_file.empty();
  return !has_login || has_tls || options.allow_plaintext_credentials ||
         env::IsLoopback(HostOf(address));
}

absl::Status CheckLoginIsProtected(const ClientOptions& options, std::string_view remedy) {
  for (const std::string_view address : base::ItemsOf(options.address, ",")) {
    if (MayCall(options, address)) continue;
    CAIRN_RETURN_IF_ERROR(SplitAddresses(address).status());
    return absl::InvalidArgumentError(base::StrCat("refusing to send a ",
                                                   options.token ? "token" : "password", " to ",
                                                   address, " without TLS; ", remedy));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> SplitAddresses(std::string_view list) {
  std::vector<std::string> addresses;
  while (true) {
    const size_t comma = list.find(',');
    const std::string_view part = list.substr(0, comma);
    const auto address = env::ParseHostPort(WithoutScheme(part));
    if (!address.ok() || address->port == 0) {
      return absl::InvalidArgumentError(base::StrCat(
          address.ok() ? base::StrCat("\"", part, "\" is not an address: port 0 is not valid")
                       : base::StdView(address.status().message()),
          "; specify a broker as HOST:PORT, such as 127.0.0.1:8400 or [::1]:8400"));
    }
    addresses.emplace_back(part);
    if (comma == std::string_view::npos) return addresses;
    list.remove_prefix(comma + 1);
  }
}

absl::StatusOr<ChannelFactory> MakeChannelFactory(
    const ClientOptions& options, const std::shared_ptr<const Credentials>& credentials) {
  CAIRN_ASSIGN_OR_RETURN(const Authorization authorization, AuthorizationOf(options));
  grpc::ChannelArguments arguments;
  arguments.SetUserAgentPrefix("cairn/" CAIRN_VERSION);
  arguments.SetMaxReceiveMessageSize(kMaxMessageBytes);
  arguments.SetMaxSendMessageSize(kMaxMessageBytes);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kMinReconnectMs);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kMaxReconnectMs);
  // A container that is created again has another address. gRPC would keep the old one for 30 s.
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kMaxReconnectMs);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveTimeMs);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kKeepaliveTimeoutMs);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);  // as many as it takes
  // Two clients of one program do not share a connection: closing one leaves the other alone.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  return [credentials, arguments, authorization](const std::string& address, ChannelKind kind) {
    grpc::ChannelArguments own = arguments;
    // In spite of its name: how long an attempt may take, at least. After one that was refused it
    // is the initial back-off that counts.
    own.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
               kind.is_patient ? kPatientConnectTimeoutMs : kConnectTimeoutMs);
    if (kind.window == StreamWindow::kSmall) {
      own.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
      own.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kSmallWindowBytes);
    }
    if (!UsesProxy(address)) own.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    if (!authorization) return grpc::CreateCustomChannel(address, credentials->Get(), own);
    std::vector<std::unique_ptr<Interceptors>> interceptors;
    interceptors.push_back(std::make_unique<PasswordShowers>(authorization));
    return grpc::experimental::CreateCustomChannelWithInterceptors(address, credentials->Get(), own,
                                                                   std::move(interceptors));
  };
}

}  // namespace cairn::client
