// How a Connection ends: the periodic checks of its client, and each way of closing.
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/strings.h"
#include "http2/connection.h"
#include "http2/limits.h"

namespace cairn::http2 {
namespace {

constexpr int kStalledChecks = base::TransferProgress::kStalledChecks;

void AppendBigEndian(std::string& to, uint32_t value, int size_bytes) {
  for (int shift = 8 * (size_bytes - 1); shift >= 0; shift -= 8) {
    to.push_back(static_cast<char>(value >> shift));
  }
}

// RFC 9113 section 6.8. It is written here, because a session that has failed sends nothing, and
// the library's notice of a shutdown has no reason.
std::string GoawayFrame(int32_t last_stream, uint32_t error, std::string_view debug_data) {
  constexpr uint32_t kFixedPayloadBytes = 8;
  std::string frame;
  AppendBigEndian(frame, kFixedPayloadBytes + static_cast<uint32_t>(debug_data.size()), 3);
  AppendBigEndian(frame, NGHTTP2_GOAWAY, 1);
  AppendBigEndian(frame, 0, 1);  // flags
  AppendBigEndian(frame, 0, 4);  // stream
  AppendBigEndian(frame, static_cast<uint32_t>(last_stream), 4);
  AppendBigEndian(frame, error, 4);
  return frame.append(debug_data);
}

uint32_t ErrorCodeOf(CloseReason reason) {
  switch (reason) {
    case CloseReason::kProtocolError:
      return NGHTTP2_PROTOCOL_ERROR;
    case CloseReason::kSettingsTimeout:
      return NGHTTP2_SETTINGS_TIMEOUT;
    case CloseReason::kTooManyPings:
    case CloseReason::kTooManyResets:
      return NGHTTP2_ENHANCE_YOUR_CALM;
    default:
      return NGHTTP2_NO_ERROR;
  }
}

}  // namespace

void Connection::Poll(int64_t now) {
  if (socket_ == nullptr || is_cut_off_) return;
  client_->floods.Poll();
  upload_idle_checks_ = upload_.Check(uploaded_bytes_);

  const int idle_checks = writing_ ? download_.Check(socket_->DeliveredBytes()) : 0;
  if (idle_checks * kLookNs > context_.keepalive.timeout_ns) {
    return CutOff(CloseReason::kNotReading,
                  "the client has not read from its connection within grpc_keepalive_timeout_ms");
  }
  if (idle_checks > kStalledChecks && HoldsUpOthers()) {
    return CutOff(CloseReason::kHoldingMemory,
                  "the client is not reading while others wait for memory");
  }
  if (!greeted_ && now - started_ns_ > kGreetingNs) {
    return CutOff(CloseReason::kSettingsTimeout, "timed out waiting for settings");
  }

  // A ping would wait behind the bytes that the client is still receiving.
  if (writing_ && idle_checks == 0) NoteSignOfLife(now);
  CheckKeepalive(now);
  if (is_cut_off_) return;

  ResetStalledReaders();
  for (Stream* stream : std::vector<Stream*>(streams_)) stream->Poll(unanswered_ns_.value_or(0));

  awaits_late_calls_ = false;
  if (streams_.empty() && now - busy_ns_ > kMaxIdleNs && !drain_reason_) {
    awaits_late_calls_ = true;
    Retire(CloseReason::kIdle, "the connection has had no call for 15 minutes");
  }
  // A load balancer keeps open connections.
  isolated_checks_ = context_.is_isolated() ? isolated_checks_ + 1 : 0;
  if (isolated_checks_ * kLookNs >= kIsolatedNs && !drain_reason_) {
    awaits_late_calls_ = true;
    Retire(CloseReason::kIsolated, "this node is cut off from the cluster");
  }
  Flush();
}

void Connection::NoteSignOfLife(int64_t now) {
  const bool has_returned = !is_responsive();
  read_ns_ = now;
  unanswered_ns_.reset();
  if (!has_returned) return;

  // Its messages may have lost their turns.
  for (Stream* stream : streams_) stream->input_.Refill();
}

bool Connection::is_responsive() const { return unanswered_ns_.value_or(0) < kUnresponsiveNs; }

// The wait is counted in checks, so that a stall of this process is not taken for the client's.
void Connection::CheckKeepalive(int64_t now) {
  if (unanswered_ns_) {
    *unanswered_ns_ += kLookNs;
    if (*unanswered_ns_ < context_.keepalive.timeout_ns) return;
    return CutOff(CloseReason::kKeepaliveTimeout,
                  "the client has not answered a ping within grpc_keepalive_timeout_ms");
  }

  const int64_t silent_ns = now - read_ns_;
  const auto needs_ping = [silent_ns](const Stream* stream) {
    return (silent_ns >= kLiveClientPingNs && stream->needs_live_client()) ||
           (silent_ns >= kLookNs && stream->input_.awaits_upload_memory());
  };
  if (silent_ns < context_.keepalive.time_ns && std::ranges::none_of(streams_, needs_ping)) return;
  unanswered_ns_ = 0;
  nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
}

bool Connection::HoldsUpOthers(const Stream& stream) const {
  if (context_.responses == nullptr || !stream.holds_response_memory()) return false;
  const auto opener = stream.opener();
  return context_.responses->short_of_bytes(
      opener == nullptr ? base::PoolUser() : context_.pool_user(opener.get(), client()->address));
}

bool Connection::HoldsUpOthers() const {
  // The write may hold the memory of streams that have ended.
  if (streams_.empty())
    return context_.responses != nullptr && context_.responses->short_of_bytes();
  return std::ranges::any_of(streams_, [this](const Stream* one) { return HoldsUpOthers(*one); });
}

// A response that is partly sent cannot be taken back, so its memory returns only with its stream.
void Connection::ResetStalledReaders() {
  std::vector<Stream*> paused;   // by their own windows
  std::vector<Stream*> blocked;  // by the connection's window, which the paused ones may fill
  for (Stream* stream : streams_) {
    const bool has_window =
        nghttp2_session_get_stream_remote_window_size(session_, stream->id_) > 0;
    // A stream that waits only for the socket is judged by the socket's progress.
    const bool awaits_socket = writing_ && (stream->last_write_ == writes_ || has_window);
    if (stream->output_.size_bytes() > 0 && !awaits_socket) ++stream->stalled_looks_;
    if (stream->stalled_looks_ < kStalledChecks || !HoldsUpOthers(*stream)) continue;
    (has_window ? blocked : paused).push_back(stream);
  }

  std::vector<Stream*>& chosen = paused.empty() ? blocked : paused;
  if (chosen.empty()) return;
  chosen.resize(std::min(chosen.size(), context_.responses->waiting()));
  for (Stream* stream : chosen) {
    stream->stalled_looks_ = 0;
    TellRefused("a call was reset, because its client is not reading while others wait for memory");
    // gRPC clients report this code as RESOURCE_EXHAUSTED.
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream->id_, NGHTTP2_ENHANCE_YOUR_CALM);
  }
}

bool Connection::IsUploadOverdue(const Stream& stream, int idle_checks) const {
  if (idle_checks * kLookNs >= kMessageNs) return true;
  // Many uploads may share a slow link, and take turns on it.
  const bool has_stalled = std::min(idle_checks, upload_idle_checks_) > kStalledChecks;
  return has_stalled && context_.memory.messages->short_of_bytes(UserOf(stream));
}

void Connection::Drain() {
  awaits_late_calls_ = false;
  BeginDrain("shutting_down");
}

void Connection::Retire(CloseReason reason, std::string_view why) {
  if (socket_ == nullptr || drain_reason_) return;
  Report(reason, why);
  BeginDrain(NameOf(reason));
}

void Connection::BeginDrain(std::string_view reason) {
  if (socket_ == nullptr || is_cut_off_) return;
  if (!drain_reason_) {
    drain_reason_ = reason;
    // With the highest stream ID, it admits the calls that are on their way.
    output_.Append(GoawayFrame(INT32_MAX, NGHTTP2_NO_ERROR, reason));
  }
  Flush();
}

void Connection::CloseWhenDone() {
  const bool over =
      nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
  if (is_cut_off_ || over) return Close();
  if (drain_reason_ && streams_.empty() && !awaits_late_calls_) {
    SendGoaway(NGHTTP2_NO_ERROR, *drain_reason_);
    Flush();
  }
}

// The client is believed no more. It is told why wherever it waits for an answer.
void Connection::Dismiss(const absl::Status& why) {
  Report(CloseReason::kUntrusted, base::StdView(why.message()));
  for (Stream* stream : std::vector<Stream*>(streams_)) stream->OnDismissed(why);
  CloseSoon();
  TakeFrames();
  BeginDrain(NameOf(CloseReason::kUntrusted));
}

// The session may be in a callback, so the frame is written by the next flush.
void Connection::CutOff(CloseReason reason, std::string_view why) {
  if (socket_ == nullptr || is_cut_off_) return;
  Report(reason, why);
  SendGoaway(ErrorCodeOf(reason), NameOf(reason));
  CloseSoon();
  context_.mailbox.Touch(shared_from_this());
}

void Connection::SendGoaway(uint32_t error, std::string_view reason) {
  is_cut_off_ = true;
  output_.Append(GoawayFrame(nghttp2_session_get_last_proc_stream_id(session_), error, reason));
}

void Connection::Report(CloseReason reason, std::string_view why) {
  if (is_reported_) return;
  is_reported_ = true;
  context_.on_closing(client_->address, reason, why);
}

void Connection::CloseSoon() {
  context_.loop.PostAfter(kDismissalNs, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Close();
  });
}

void Connection::Close() {
  if (socket_ == nullptr) return;
  const auto self = shared_from_this();
  context_.loop.Cancel(deadline_timer_);
  socket_->Close();
  client_->activity.Close();
  // This may be a callback of the socket's, or of the session's.
  context_.loop.Post([socket = std::move(socket_), self] {
    while (!self->streams_.empty()) self->ForgetStream(*self->streams_.back());
    self->place_.reset();
    self->users_.Release();
    self->context_.on_closed(*self);
  });
}

}  // namespace cairn::http2
