#include "http2/grpc_stream.h"

#include <algorithm>
#include <thread>

#include "absl/strings/escaping.h"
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
      opened_ns_(connection.now_ns()) {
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
  if (!starting_) return;
  Deliver();
  if (starting_ && data_ended_) return OnDataEnd();
  ConsumeAll();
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
  context_.loop.Post([weak = own.weak_from_this()] {
    if (const auto open = weak.lock()) open->Drain();
  });
  return false;
}

void GrpcStream::Charge(const Traffic& traffic) const {
  if (context_.throttle) context_.throttle(*this, traffic);
}

bool GrpcStream::Pause(const Traffic& traffic, void (GrpcStream::*resume)()) {
  if (!context_.throttle || connection() == nullptr || answered_) return false;
  const int64_t pause_ns = context_.throttle(*this, traffic);
  if (pause_ns == 0) return false;
  context_.loop.PostAfter(pause_ns, [link = link(), resume] {
    GrpcStream* const stream = link->stream;
    if (stream != nullptr && stream->connection() != nullptr && !stream->answered_) {
      (stream->*resume)();
    }
  });
  return true;
}

void GrpcStream::ResumeReading() {
  read_paused_ = false;
  reading_ = true;
  Deliver();
  if (reading_) ConsumeAll();
}

void GrpcStream::Start() {
  if (!AdmitUser()) return;
  if (connection()->now_ns() - opened_ns_ < kMaxStartPauseNs && Pause({}, &GrpcStream::StartLate)) {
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
  unconsumed_ += bytes.size();
  if (answered_) return ConsumeAll();  // nobody wants it any more
  // What is whole and wanted is not copied.
  while (untaken().empty() && (starting_ || reading_)) {
    const size_t size = MessageIn(bytes);
    if (size == 0) break;
    Take(bytes.substr(0, size));
    bytes.remove_prefix(size);
  }
  input_.append(bytes);
  Deliver();
  if (starting_ || reading_) return ConsumeAll();
  // Nobody has asked for it yet.
  if (answered_ || untaken().size() <= kFreeMessageBytes || backlog_.size_bytes() > 0) return;
  backlog_ = connection()->TakeMemory(*this, kStreamWindowBytes);
  if (backlog_.size_bytes() == 0) {
    Abort(absl::ResourceExhaustedError("the server has no memory left for more requests"));
  }
}

void GrpcStream::OnDataEnd() {
  data_ended_ = true;
  if (starting_) {
    starting_ = false;
    return Abort(absl::InternalError("the call ended without a complete request"));
  }
  Deliver();
}

size_t GrpcStream::MessageIn(std::string_view bytes) {
  if (bytes.size() < kPrefixBytes || answered_) return 0;
  size_t size = 0;
  for (size_t i = 1; i < kPrefixBytes; ++i) size = size << 8 | static_cast<uint8_t>(bytes[i]);
  const auto flags = static_cast<uint8_t>(bytes[0]);
  if (flags > kCompressed) {
    Abort(absl::InternalError("a message has an invalid gRPC compression flag"));
    return 0;
  }
  if (size > context_.max_message_bytes) {
    Abort(absl::ResourceExhaustedError(
        base::StrCat("a request of ", size, " bytes; the limit is ", context_.max_message_bytes)));
    return 0;
  }
  if (bytes.size() >= kPrefixBytes + size) return kPrefixBytes + size;
  if (size <= kFreeMessageBytes || connection() == nullptr) return 0;
  if (!message_began_ns_) message_began_ns_ = connection()->now_ns();
  if (bytes.size() > kFreeMessageBytes && memory_.empty() && !awaits_memory_) {
    memory_ = connection()->TakeMemory(
        *this, size, base::SpeedOf(bytes.size(), connection()->now_ns() - *message_began_ns_));
    awaits_memory_ = memory_.size_bytes() == 0;
    wants_memory_ = true;
  }
  return 0;
}

void GrpcStream::OnMemory(base::MemoryPool::Share share) {
  awaits_memory_ = false;
  if (!wants_memory_) return;  // the message has come whole meanwhile
  memory_ = std::move(share);
  ConsumeAll();
}

// Whoever waits for the memory of a message that does not come would wait for ever.
void GrpcStream::Poll(int64_t /*now_ns*/) {
  if (caller_ != nullptr && !answered_) {
    const absl::Status valid = caller_->CheckExpiry();
    if (!valid.ok()) return Abort(base::WithUnknownOutcome(valid));
  }
  if (memory_.empty() || !connection()->HasStalledUpload(*this)) return;
  memory_.Release();
  Abort(absl::DeadlineExceededError("timed out waiting for the rest of a request"));
}

void GrpcStream::DropInput(size_t size_bytes) {
  input_taken_ += size_bytes;
  if (input_taken_ < input_.size()) return;
  input_taken_ = 0;
  backlog_.Release();
  if (input_.capacity() > kFreeMessageBytes) {
    input_ = {};
  } else {
    input_.clear();
  }
}

void GrpcStream::Take(std::string_view message) {
  const size_t consumed = std::min(unconsumed_, message.size());
  unconsumed_ -= consumed;
  if (connection() != nullptr) connection()->Consume(*this, consumed);
  wants_memory_ = false;
  message_began_ns_.reset();
  const bool compressed = static_cast<uint8_t>(message[0]) == kCompressed;
  message.remove_prefix(kPrefixBytes);
  std::string plain;
  if (compressed) {
    auto decompressed = *encoding_ == Encoding::kIdentity
                            ? absl::InternalError("a compressed message without grpc-encoding")
                            : Decompress(message, *encoding_, context_.max_message_bytes);
    if (!decompressed.ok()) return Abort(decompressed.status());
    plain = *std::move(decompressed);
    message = plain;
  }
  Charge({.requests = 1, .received_bytes = message.size()});
  if (std::exchange(starting_, false)) {
    ++context_.calls;
    return method_->second.start(*this, message);
  }
  reading_ = false;
  events_->OnMessage(message);
}

void GrpcStream::Deliver() {
  if (!reading_ && !starting_) return;
  const size_t size = MessageIn(untaken());
  if (!reading_ && !starting_) return;  // it is no message, which ended the call
  if (size > 0) {
    Take(untaken().substr(0, size));
    DropInput(size);
    memory_.Release();
  } else if (starting_) {
    return;
  } else if (data_ended_ || connection() == nullptr || answered_) {
    reading_ = false;
    events_->OnNoMessage();
  }
}

void GrpcStream::ConsumeAll() {
  if (connection() != nullptr && !awaits_memory_)
    connection()->Consume(*this, std::exchange(unconsumed_, 0));
}

// ---- answers ----

void GrpcStream::Apply(Operation operation) {
  switch (operation.kind) {
    case Kind::kRead:
      read_paused_ = Pause({}, &GrpcStream::ResumeReading);
      if (!read_paused_) ResumeReading();
      return;
    case Kind::kSendHeaders:
      if (connection() != nullptr && !answered_) Respond(true);
      return events_->OnWritten(connection() != nullptr);
    case Kind::kWrite:
      if (connection() == nullptr || answered_) return events_->OnWritten(false);
      Append(std::move(operation.message));
      Respond(true);
      Send();
      write_owed_ = true;
      if (output().size_bytes() < kStreamOutputBytes) OnRoom();
      return;
    case Kind::kAnswer:
      if (connection() != nullptr && !answered_) Append(std::move(operation.message));
      [[fallthrough]];
    case Kind::kFinish:
      if (connection() != nullptr && !answered_) EndWith(operation.status);
      finished_ = true;
      --context_.calls;
      events_->OnDone();
      return DeleteWhenOver();
  }
}

void GrpcStream::OnRoom() {
  if (std::exchange(write_owed_, false)) events_->OnWritten(true);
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
  ConsumeAll();
  if (events_ != nullptr) TellCancelled();
}

void GrpcStream::OnDeadline() {
  Abort(absl::DeadlineExceededError("the call's deadline was exceeded"));
}

void GrpcStream::OnClosed() {
  if (events_ != nullptr && !finished_) TellCancelled();
  DeleteWhenOver();
}

void GrpcStream::TellCancelled() {
  if (finished_ || std::exchange(cancelled_, true)) return;
  events_->OnCancel();
  reading_ |= std::exchange(read_paused_, false);
  if (std::exchange(reading_, false)) events_->OnNoMessage();
  if (std::exchange(write_owed_, false)) events_->OnWritten(false);
}

void GrpcStream::DeleteWhenOver() {
  if (connection() == nullptr && (events_ == nullptr || finished_)) delete this;
}

}  // namespace cairn::http2
