#include "rpc/connect/connect_calls.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/stable_bytes.h"
#include "base/mutex.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "http2/grpc_wire.h"
#include "rpc/connect/connect_wire.h"
#include "rpc/connect/null_values.h"
#include "rpc/limits.h"
#include "rpc/produce_partition.h"

namespace cairn::rpc {
namespace {

using google::protobuf::MethodDescriptor;
using http2::kPrefixBytes;
using ProtoMessage = std::unique_ptr<google::protobuf::Message>;

// An HTTP request has a timeout, so a longer pause for a quota becomes an error.
constexpr int64_t kMaxConnectPauseNs = 5'000'000'000;

const MethodDescriptor* DescribeMethod(std::string_view path) {
  const size_t slash = path.rfind('/');
  const auto* service = google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(
      std::string(path.substr(1, slash - 1)));
  return service == nullptr ? nullptr
                            : service->FindMethodByName(std::string(path.substr(slash + 1)));
}

ProtoMessage NewMessage(const google::protobuf::Descriptor& type) {
  return ProtoMessage(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(&type)->New());
}

// The only answer to a request. The call or its deadline gives it, whichever is first.
class Reply {
 public:
  explicit Reply(std::function<void(http::Response)> respond) : respond_(std::move(respond)) {}

  void Give(http::Response response) {
    if (!given_.exchange(true)) respond_(std::move(response));
  }
  bool given() const { return given_; }

  void Cancel() {
    given_ = true;
    const base::MutexLock lock(mutex_);
    if (events_ != nullptr) std::exchange(events_, nullptr)->OnCancel();
  }
  void TellCancelTo(CallEvents* events) {
    const base::MutexLock lock(mutex_);
    events_ = events;
  }

 private:
  base::Mutex mutex_;
  CallEvents* events_ CAIRN_GUARDED_BY(mutex_) = nullptr;
  const std::function<void(http::Response)> respond_;
  std::atomic<bool> given_{false};
};

// A client whose certificate or token the HTTP server has checked.
class NamedCaller final : public Caller {
 public:
  NamedCaller(const http::Request& request, const ClientIdentities& identities)
      : subject_(request.subject), principals_(request.principals), identities_(identities) {}
  absl::StatusOr<std::string> Subject() const override {
    return subject_.empty() ? identities_.SubjectOf("") : subject_;
  }
  bool has_certificate() const override { return !subject_.empty(); }
  security::Principals principals() const override { return principals_; }

 private:
  const std::string subject_;
  const security::Principals principals_;
  const ClientIdentities& identities_;
};

// One call. Deletes itself when it is answered.
class ConnectCall final : public ServerCall {
 public:
  ConnectCall(const std::pair<const std::string_view, Method>& method,
              const ClientIdentities* identities, Readers& workers, env::Executor& timers,
              const http2::Throttle& throttle, http::Request request,
              std::function<void(http::Response)> respond)
      : method_(method),
        identities_(identities),
        workers_(workers),
        timers_(timers),
        throttle_(throttle),
        request_(std::move(request)),
        wire_(ConnectWireOf(request_.Header("content-type"))),
        reply_(std::make_shared<Reply>(std::move(respond))) {}

  void Begin() {
    if (wire_) {
      const auto allowed_ns = ConnectTimeoutNs(*wire_, request_);
      if (!allowed_ns.ok()) return Refuse(ConnectFailure(*wire_, allowed_ns.status()));
      if (allowed_ns->has_value()) SetDeadline(**allowed_ns);
    }
    const int64_t pause_ns = Charge({});
    request_.activity.NotePause(pause_ns);
    if (pause_ns > kMaxConnectPauseNs) {
      return Finish(absl::ResourceExhaustedError(base::StrCat(
          "the client has exceeded a rate quota; try again in ", pause_ns / 1'000'000, " ms")));
    }
    Charge({.requests = 1, .received_bytes = request_.body.size()});
    if (pause_ns == 0) return Submit();
    // The call is discarded if the timer is.
    timers_.PostAfter(pause_ns, [call = std::unique_ptr<ConnectCall>(this)]() mutable {
      call.release()->Submit();
    });
  }

  void Submit() {
    if (workers_.For(*this).Submit([this] { Start(); })) return;
    Finish(absl::ResourceExhaustedError("too many pending calls"));
  }

  void Start() {
    if (reply_->given()) return Refuse({});  // the deadline passed while the call was queued
    descriptor_ = DescribeMethod(method_.first);
    if (request_.method != "POST") {
      // Names the allowed methods. There are no CORS headers, so pages of other origins are not let
      // in.
      const bool asks = request_.method == "OPTIONS";
      return Refuse({.status = asks ? 200 : 405,
                     .body = asks ? "" : "Calls must use POST.\n",
                     .headers = {{"Allow", "POST, OPTIONS"}}});
    }
    if (!wire_) {
      return Refuse({.status = 415,
                     .body = "The content-type must be application/json, application/proto or a "
                             "gRPC content type.\n"});
    }
    if (descriptor_ == nullptr || descriptor_->client_streaming() ||
        descriptor_->server_streaming()) {
      return Refuse({.status = 501, .body = "This is a streaming call: use gRPC over HTTP/2.\n"});
    }
    const absl::StatusOr<std::string> message = ReadMessage();
    if (!message.ok()) return Finish(message.status());
    method_.second.start(*this, *message);
  }

  // ---- ServerCall ----
  void TellTo(CallEvents& events) override {
    events_ = &events;
    reply_->TellCancelTo(events_);
  }
  // These are for streams, which this protocol does not serve.
  void Read() override {}
  void Write(Message /*message*/) override {}
  void SendHeaders() override {}

  void Finish(const absl::Status& status) override {
    End(ConnectFailure(wire_.value_or(ConnectWire::kJson), status));
  }
  void Answer(Message message) override {
    std::string bytes;
    for (const env::Slice& slice : message) {
      bytes.append(slice.view());
      if (slice.held() != nullptr) held_ = slice.held();
    }
    if (IsWeb(*wire_)) return End(WebAnswer(*wire_, bytes));
    if (*wire_ == ConnectWire::kProto) {
      return End({.content_type = "application/proto", .body = std::move(bytes)});
    }
    const ProtoMessage parsed = NewMessage(*descriptor_->output_type());
    google::protobuf::util::JsonPrintOptions options;
    options.always_print_primitive_fields = true;  // the first offset is 0
    std::string json;
    if (!parsed->ParseFromString(bytes) ||
        !google::protobuf::util::MessageToJsonString(*parsed, &json, options).ok()) {
      return Finish(absl::InternalError("the response cannot be written as JSON"));
    }
    End({.content_type = "application/json", .body = std::move(json)});
  }
  std::string_view method() const override { return method_.first; }
  port::ClientActivity activity() const override { return request_.activity; }
  std::string peer() const override { return http2::PeerName(request_.address); }
  std::shared_ptr<const Caller> caller() const override {
    if (identities_ == nullptr) return nullptr;
    if (request_.password_changed != 0) {
      return identities_->CallerOf(
          security::Login{.user = request_.subject, .changed = request_.password_changed});
    }
    if (request_.token_expires_ms != 0) {
      return identities_->CallerOf(security::Login{.user = request_.subject,
                                                   .expires_ms = request_.token_expires_ms,
                                                   .principals = request_.principals,
                                                   .withdrawn = request_.token_withdrawn});
    }
    return std::make_shared<NamedCaller>(request_, *identities_);
  }
  std::optional<std::string_view> header(std::string_view name) const override {
    const std::string_view value = request_.Header(name);
    if (value.empty()) return std::nullopt;
    return value;
  }

  int64_t timeout_ns() const override { return timeout_ns_; }
  int64_t admission_wait_ns() const override { return kMaxConnectPauseNs; }

  const std::shared_ptr<Reply>& reply() const { return reply_; }

  ~ConnectCall() = default;

 private:
  int64_t Charge(const http2::Traffic& traffic) const {
    return throttle_ ? throttle_(*this, traffic) : 0;
  }

  // Work that has begun is still completed after the deadline.
  void SetDeadline(int64_t allowed_ns) {
    timeout_ns_ = allowed_ns;
    const auto tell = [reply = reply_, wire = *wire_] {
      reply->Give(
          ConnectFailure(wire, absl::DeadlineExceededError("the call's deadline was exceeded")));
    };
    if (allowed_ns <= 0) return tell();
    timer_ = timers_.PostAfter(allowed_ns, tell);
  }

  // The request's message, as protobuf writes it. Errors: INVALID_ARGUMENT; UNIMPLEMENTED for a
  // compression that is not known.
  absl::StatusOr<std::string> ReadMessage() {
    std::string body = std::move(request_.body);
    if (IsWeb(*wire_)) return ReadWebMessage(std::move(body));
    CAIRN_ASSIGN_OR_RETURN(body, Plain(std::move(body), request_.Header("content-encoding")));
    if (*wire_ == ConnectWire::kProto) return body;
    const ProtoMessage message = NewMessage(*descriptor_->input_type());
    const auto parsed = google::protobuf::util::JsonStringToMessage(body, message.get());
    if (!parsed.ok()) {
      return absl::InvalidArgumentError(
          base::StrCat("the request is not a valid ", descriptor_->input_type()->name(), ": ",
                       std::string_view(parsed.message().data(), parsed.message().size())));
    }
    CAIRN_RETURN_IF_ERROR(CheckNoNullItems(body));
    using logapi::v1::ProduceRequest;
    if (auto* produce = google::protobuf::DynamicCastToGenerated<ProduceRequest>(message.get())) {
      CAIRN_RETURN_IF_ERROR(MarkNullValues(body, *produce));
      FollowKeysIfOmitted(*produce);
    }
    using logapi::v1::ConsumeRequest;
    if (auto* consume = google::protobuf::DynamicCastToGenerated<ConsumeRequest>(message.get())) {
      // The conversion to JSON takes over 2 kB for each record, which no pool accounts for.
      constexpr uint32_t kMaxJsonRecords = 10'000;
      consume->set_max_records(std::min(consume->max_records(), kMaxJsonRecords));
    }
    return api::StableBytes(*message);
  }

  absl::StatusOr<std::string> ReadWebMessage(std::string body) const {
    if (std::string plain; *wire_ == ConnectWire::kWebText) {
      if (!absl::Base64Unescape(body, &plain)) {
        return absl::InvalidArgumentError("the request is not valid base64");
      }
      body = std::move(plain);
    }
    constexpr uint8_t kCompressed = 1;
    const bool compressed = !body.empty() && body[0] == kCompressed;
    if (body.size() < kPrefixBytes ||
        body.substr(0, kPrefixBytes) !=
            http2::MessagePrefix(body.size() - kPrefixBytes, compressed ? kCompressed : 0)) {
      return absl::InvalidArgumentError("the request is not a single gRPC-Web message");
    }
    body.erase(0, kPrefixBytes);
    return compressed ? Plain(std::move(body), request_.Header("grpc-encoding")) : std::move(body);
  }

  static absl::StatusOr<std::string> Plain(std::string bytes, std::string_view encoding) {
    const auto known = http2::ParseEncoding(encoding);
    if (!known) {
      return absl::UnimplementedError(
          base::StrCat("message encoding ", encoding,
                       " is not supported; supported encodings: ", http2::kAcceptedEncodings));
    }
    if (*known == http2::Encoding::kIdentity) return bytes;
    return http2::Decompress(bytes, *known, kMaxRequestBytes);
  }

  // Answers a request that the service has not seen.
  void Refuse(http::Response response) {
    Respond(std::move(response));
    delete this;
  }

  void Respond(http::Response response) {
    timers_.Cancel(timer_);
    response.held = std::move(held_);
    reply_->Give(std::move(response));
  }

  void End(http::Response response) {
    Respond(std::move(response));
    const auto end = [this] {
      reply_->TellCancelTo(nullptr);
      if (events_ != nullptr) events_->OnDone();
      delete this;
    };
    // Runs inline only when the server stops or is overloaded.
    if (!workers_.For(*this).Submit(end)) end();
  }

  const std::pair<const std::string_view, Method>& method_;
  const ClientIdentities* const identities_;
  Readers& workers_;
  env::Executor& timers_;
  const http2::Throttle& throttle_;
  http::Request request_;
  const std::optional<ConnectWire> wire_;
  const std::shared_ptr<Reply> reply_;  // shared with the timer
  env::Executor::TimerId timer_ = 0;    // 0: the client has no deadline
  int64_t timeout_ns_ = 0;
  std::shared_ptr<void> held_;  // the memory of the answer
  const MethodDescriptor* descriptor_ = nullptr;
  CallEvents* events_ = nullptr;
};

}  // namespace

std::function<void()> ConnectCalls::Carry(http::Request request,
                                          std::function<void(http::Response)> respond) {
  const auto* method = methods_.Find(request.path);
  auto* call = new ConnectCall(*method, identities_, workers_, timers_, throttle_,
                               std::move(request), std::move(respond));
  auto cancel = [weak = std::weak_ptr(call->reply())] {
    if (const auto reply = weak.lock()) reply->Cancel();
  };
  call->Begin();
  return cancel;
}

}  // namespace cairn::rpc
