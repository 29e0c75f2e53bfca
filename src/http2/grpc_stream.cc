#include "http2/grpc_stream.h"

#include <algorithm>
#include <thread>

#include "absl/strings/escaping.h"
#include "base/check.h"
#include "base/error_info.h"
#include "base/outcome.h"
#include "base/strings.h"
#include "http2/limits.h"

namespace cairn::http2 {
namespace {

constexpr uint8_t kCompressed = 1;  // the first byte of a message's prefix

}  // namespace

GrpcStream::GrpcStream(const GrpcContext& context, Connection& connection, int32_t id,
                       const RequestHead& head)
    : Stream(connection, id),
      context_(context),
      client_(connection.client()),
      method_(context.methods.Find(head.path)),
      encoding_(ParseEncoding(head.encoding)),
      headers_(head.others),
      send_room_bytes_(connection.SendRoomOf(*this)) {
  Open(head);
}

void GrpcStream::Open(const RequestHead& head) {
  if (const auto allowed_ns = ParseTimeoutNs(head.timeout)) {
    timeout_ns_ = *allowed_ns;
    connection()->SetDeadline(*this, connection()->now_ns() + *allowed_ns);
  }
  if (method_ == nullptr) {
    return Abort(absl::UnimplementedError(base::StrCat("there is no method ", head.path)));
  }
  if (!encoding_) {
    return Abort(absl::UnimplementedError(
        base::StrCat("message encoding ", head.encoding,
                     " is not supported; supported encodings: ", kAcceptedEncodings)));
  }
  if (head.size_bytes > kMaxHeaderBytes) {
    return Abort(absl::ResourceExhaustedError(
        base::StrCat("the call's metadata exceeds ", kMaxHeaderBytes, " bytes")));
  }
  if (client_->abandoned_calls >= kMaxAbandonedCalls) {
    constexpr std::string_view kWhy =
        "too many cancelled or expired calls of this connection are still running; try again later";
    connection()->TellRefused(kWhy);
    return Abort(
        base::MakeError(absl::StatusCode::kResourceExhausted, kWhy, base::reason::kOverloaded));
  }
  if (method_->second.keeps_requests) input().AllowReadAhead();

  const auto shown = header("authorization");
  if (!context_.log_in || !shown) return Start();
  CheckPassword(*shown);
}

struct GrpcStream::Link {
  GrpcStream* stream;  // null when it is gone
  const std::thread::id loop = std::this_thread::get_id();
  bool asking = true;  // the loop's
};

const std::shared_ptr<GrpcStream::Link>& GrpcStream::link() {
  if (link_ == nullptr) link_ = std::make_shared<Link>(Link{.stream = this});
  return link_;
}

void GrpcStream::CheckPassword(std::string_view authorization) {
  // The stream may be gone when the answer has come.
  const std::shared_ptr<Link> login = link();
  context_.log_in(authorization, client_->address,
                  [login, &loop = context_.loop](std::shared_ptr<const Caller> caller) {
                    // Most passwords are known: then the answer comes at once.
                    if (std::this_thread::get_id() == login->loop && login->asking) {
                      return login->stream->OnLoggedIn(std::move(caller));
                    }
                    loop.Post([login, caller = std::move(caller)] {
                      if (login->stream != nullptr) login->stream->OnLoggedIn(caller);
                    });
                  });
  login->asking = false;
}

void GrpcStream::OnLoggedIn(std::shared_ptr<const Caller> caller) {
  if (answered_) return;  // its time is over
  caller_ = std::move(caller);
  StartLate();
}

void GrpcStream::StartLate() {
  Start();
  Deliver();
}

bool GrpcStream::AdmitUser() {
  if (!context_.admit_user) return true;
  const std::shared_ptr<const Caller> who = caller();
  const absl::StatusOr<std::string> user = who == nullptr ? std::string() : who->Subject();
  if (!user.ok()) return true;  // the service rejects it, and audits that
  Connection& own = *connection();
  const absl::Status admitted =
      own.users().Admit(context_.admit_user, *user, who == nullptr ? nullptr : who->principals());
  if (admitted.ok()) return true;
  own.TellRefused(base::StdView(admitted.message()));
  Abort(admitted);
  context_.loop.Post([weak = own.weak_from_this(), admitted] {
    if (const auto open = weak.lock()) {
      open->Retire(CloseReason::kConnectionLimit, base::StdView(admitted.message()));
    }
  });
  return false;
}

void GrpcStream::Charge(const Traffic& traffic) const {
  client_->activity.CountRequest();
  if (context_.throttle) context_.throttle(*this, traffic);
}

bool GrpcStream::Pause(const Traffic& traffic, void (GrpcStream::*resume)()) {
  if (!context_.throttle || connection() == nullptr || answered_) return false;
  const int64_t pause_ns = context_.throttle(*this, traffic);
  if (pause_ns == 0) return false;
  client_->activity.NotePause(pause_ns);
  context_.loop.PostAfter(pause_ns, [link = link(), resume] {
    GrpcStream* const stream = link->stream;
    if (stream != nullptr && stream->connection() != nullptr && !stream->answered_) {
      (stream->*resume)();
    }
  });
  return true;
}

void GrpcStream::ResumeReading() {
  if (!service_ || service_->read() != RunningService::Read::kPaused) return;
  service_->set_read(RunningService::Read::kWanted);
  Deliver();
}

void GrpcStream::Start() {
  if (!AdmitUser()) return;
  if (connection()->now_ns() - opened_ns() < kMaxStartPauseNs &&
      Pause({}, &GrpcStream::StartLate)) {
    return;
  }
  starting_ = !method_->second.many_requests;
  if (starting_) return;
  ++context_.calls;
  method_->second.start(*this, "");
}

GrpcStream::~GrpcStream() {
  if (link_ != nullptr) link_->stream = nullptr;
}

std::optional<std::string_view> GrpcStream::header(std::string_view name) const {
  std::optional<std::string_view> found;
  for (const auto& [key, value] : headers_) {
    if (key != name) continue;
    if (found) return std::nullopt;
    found = value;
  }
  return found;
}

// ---- requests ----

void GrpcStream::OnData(std::string_view bytes) {
  // Most requests arrive in one piece, and are not copied.
  if (starting_ && input().bytes().empty()) {
    const absl::StatusOr<size_t> size = MessageSize(bytes);
    if (size.ok() && *size <= bytes.size()) return Take(bytes.substr(0, *size));
  }
  input().Append(bytes);
  Deliver();
}

void GrpcStream::OnDataEnd() { Deliver(); }

absl::StatusOr<size_t> GrpcStream::MessageSize(std::string_view bytes) const {
  if (bytes.size() < kPrefixBytes) return kPrefixBytes;
  size_t size = 0;
  for (size_t i = 1; i < kPrefixBytes; ++i) size = size << 8 | static_cast<uint8_t>(bytes[i]);

  if (static_cast<uint8_t>(bytes[0]) > kCompressed) {
    return absl::InternalError("a message has an invalid gRPC compression flag");
  }
  if (size > context_.max_message_bytes) {
    return absl::ResourceExhaustedError(
        base::StrCat("a request of ", size, " bytes; the limit is ", context_.max_message_bytes));
  }
  return kPrefixBytes + size;
}

bool GrpcStream::wants_message() const {
  return starting_ || (service_ && service_->read() == RunningService::Read::kWanted);
}

void GrpcStream::Deliver() {
  if (!wants_message()) return;
  if (!starting_ && (answered_ || connection() == nullptr || !input_error_.ok())) {
    return service_->EndMessages(input_error_);
  }

  const std::string_view bytes = input().bytes();
  const absl::StatusOr<size_t> size = MessageSize(bytes);
  if (!size.ok()) return FailInput(size.status());
  if (bytes.size() < *size) {
    if (!input_ended()) {
      if (bytes.size() >= kPrefixBytes) input().Await(*size);
      return;
    }
    if (!starting_ && bytes.empty()) return service_->EndMessages(absl::OkStatus());
    return FailInput(absl::InternalError("the call ended without a complete request"));
  }

  if (method_->second.keeps_requests) {
    message_memory_ = input().Keep(*size + kKeptMessageOverheadBytes);
    if (message_memory_ == nullptr) return;
  }
  Take(bytes.substr(0, *size));
  message_memory_.reset();
  input().Drop(*size);
}

void GrpcStream::Take(std::string_view message) {
  const bool compressed = static_cast<uint8_t>(message[0]) == kCompressed;
  message.remove_prefix(kPrefixBytes);
  std::string plain;
  if (compressed) {
    auto decompressed = *encoding_ == Encoding::kIdentity
                            ? absl::InternalError("a compressed message without grpc-encoding")
                            : Decompress(message, *encoding_, context_.max_message_bytes);
    if (!decompressed.ok()) return FailInput(decompressed.status());
    plain = *std::move(decompressed);
    message = plain;
    if (message_memory_ != nullptr) {
      message_memory_->Resize(message_memory_->size_bytes() + plain.size());
    }
  }

  Charge({.requests = 1, .received_bytes = message.size()});
  if (!starting_) return service_->GiveMessage(message);
  starting_ = false;
  ++context_.calls;
  method_->second.start(*this, message);
  input().Discard();
}

void GrpcStream::FailInput(const absl::Status& why) {
  if (!service_) return Abort(why);
  input_error_ = why;
  input().Discard();
  Deliver();
}

void GrpcStream::Poll(int64_t unanswered_ns) {
  if (answered_) return;
  if (caller_ != nullptr) {
    const absl::Status valid = caller_->CheckExpiry();
    if (!valid.ok()) return Abort(base::WithUnknownOutcome(valid));
  }
  if (needs_live_client() && unanswered_ns >= kLiveClientTimeoutNs) {
    constexpr std::string_view kWhy = "a group member has not answered a ping for 30 s";
    connection()->TellRefused(kWhy);
    return Abort(absl::UnavailableError(base::AbslView(kWhy)));
  }
  // Other streams would wait forever for the memory of a message that never arrives.
  if (input().HasStalled()) {
    FailInput(absl::DeadlineExceededError("timed out waiting for the rest of a request"));
  }
}

// ---- answers ----

void GrpcStream::Apply(Operation operation) {
  CAIRN_CHECK(service_.has_value(), "Finish or Answer is a service's last operation");
  const bool is_open = connection() != nullptr && !answered_;
  switch (operation.kind) {
    case Kind::kRead:
      service_->set_read(RunningService::Read::kPaused);
      if (!Pause({}, &GrpcStream::ResumeReading)) ResumeReading();
      return;
    case Kind::kSendHeaders:
      if (is_open) Respond(true);
      service_->BeginWrite();
      return service_->CompleteWrite(connection() != nullptr);
    case Kind::kWrite:
      service_->BeginWrite();
      if (!is_open) return service_->CompleteWrite(false);
      Append(std::move(operation.message));
      Respond(true);
      Send();
      if (output().size_bytes() < kStreamOutputBytes) OnRoom();
      return;
    case Kind::kAnswer:
      if (is_open) Append(std::move(operation.message));
      [[fallthrough]];
    case Kind::kFinish:
      if (is_open) EndWith(operation.status);
      return EndService(operation.status);
  }
}

void GrpcStream::OnRoom() {
  send_room_bytes_.store(connection()->SendRoomOf(*this), std::memory_order_relaxed);
  if (service_) service_->CompleteWrite(true);
}

void GrpcStream::Append(Message message) {
  size_t size = 0;
  for (const env::Slice& slice : message) size += slice.size();
  output().Append(MessagePrefix(size));
  for (env::Slice& slice : message) output().Append(std::move(slice));
}

void GrpcStream::Respond(bool body) {
  if (std::exchange(responded_, true)) return;
  connection()->Respond(*this, {{":status", "200"}, {"content-type", "application/grpc"}}, body);
}

void GrpcStream::EndWith(const absl::Status& status) {
  answered_ = true;
  input().Discard();
  const WireStatus wire = status.ok() ? WireStatus() : context_.encode_status(status);
  Headers trailers = {{"grpc-status", base::StrCat(wire.code)}};
  if (!wire.message.empty()) trailers.emplace_back("grpc-message", PercentEncoded(wire.message));
  if (!wire.details.empty()) {
    trailers.emplace_back("grpc-status-details-bin", absl::Base64Escape(wire.details));
  }
  if (responded_ || output().size_bytes() > 0) {
    Respond(true);
    return EndOutput(std::move(trailers));
  }
  responded_ = true;
  // A client whose compression is not known chooses another one.
  if (!encoding_) trailers.emplace_back("grpc-accept-encoding", kAcceptedEncodings);
  trailers.insert(trailers.begin(), {{":status", "200"}, {"content-type", "application/grpc"}});
  connection()->Respond(*this, trailers, false);
}

// ---- the end ----

void GrpcStream::Abort(const absl::Status& status) {
  if (connection() != nullptr && !answered_) EndWith(status);
  starting_ = false;
  if (service_) service_->Cancel();
}

void GrpcStream::OnDismissed(const absl::Status& why) {
  Abort(service_ ? base::WithUnknownOutcome(why) : why);
}

void GrpcStream::OnDeadline() {
  Abort(absl::DeadlineExceededError("the call's deadline was exceeded"));
}

void GrpcStream::OnClosed() {
  if (service_) {
    ++client_->abandoned_calls;
    service_->Cancel();
  }
  DeleteWhenOver();
}

void GrpcStream::EndService(const absl::Status& status) {
  if (!absl::IsCancelled(status)) client_->floods.NoteWork();
  if (connection() == nullptr) --client_->abandoned_calls;
  --context_.calls;
  service_.reset();
  DeleteWhenOver();
}

void GrpcStream::DeleteWhenOver() {
  if (connection() == nullptr && !service_) delete this;
}

}  // namespace cairn::http2
