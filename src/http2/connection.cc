#include "http2/connection.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <limits>

#include "base/check.h"
#include "base/strings.h"
#include "http2/limits.h"

namespace cairn::http2 {
namespace {

constexpr int64_t kNever = std::numeric_limits<int64_t>::max();
constexpr size_t kHeaderOverheadBytes = 32;  // RFC 9113 section 6.5.2

std::string_view View(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}
uint8_t* Bytes(std::string_view text) {
  return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
}

std::vector<nghttp2_nv> ToWire(const Headers& headers) {
  std::vector<nghttp2_nv> wire;
  wire.reserve(headers.size());
  for (const auto& [name, value] : headers) {
    // Texts that differ each time would push out of the client's table what comes again.
    const bool is_text = name == "grpc-message" || name == "grpc-status-details-bin";
    wire.push_back(
        {Bytes(name), Bytes(value), name.size(), value.size(),
         static_cast<uint8_t>(is_text ? NGHTTP2_NV_FLAG_NO_INDEX : NGHTTP2_NV_FLAG_NONE)});
  }
  return wire;
}

}  // namespace

void Stream::Send() {
  if (connection_ != nullptr) connection_->Send(*this);
}

void Stream::EndOutput(Headers trailers) {
  trailers_ = std::move(trailers);
  Send();
}

void RequestHead::Clear() {
  for (std::string* text : {&method, &path, &authority, &content_type, &timeout, &encoding}) {
    text->clear();
  }
  others.clear();
  size_bytes = 0;
}

// What nghttp2 calls. None of them calls back into the session, but for what it allows.
struct Connection::Callbacks {
  static Connection& Self(void* user) { return *static_cast<Connection*>(user); }
  static Stream* Find(nghttp2_session* session, int32_t id) {
    return static_cast<Stream*>(nghttp2_session_get_stream_user_data(session, id));
  }

  static int OnBeginHeaders(nghttp2_session* /*session*/, const nghttp2_frame* frame, void* user) {
    if (frame->headers.cat == NGHTTP2_HCAT_REQUEST) Self(user).head_.Clear();
    return 0;
  }

  static int OnHeader(nghttp2_session* /*session*/, const nghttp2_frame* frame,
                      const uint8_t* name_bytes, size_t name_size, const uint8_t* value_bytes,
                      size_t value_size, uint8_t /*flags*/, void* user) {
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;  // trailers, which say nothing to us
    RequestHead& head = Self(user).head_;
    head.size_bytes += name_size + value_size + kHeaderOverheadBytes;
    if (head.size_bytes > kMaxHeaderBytes) return 0;  // refused when it is complete
    const std::string_view name = View(name_bytes, name_size);
    const std::string_view value = View(value_bytes, value_size);
    if (name == ":method") {
      head.method = value;
    } else if (name == ":path") {
      head.path = value;
    } else if (name == ":authority") {
      head.authority = value;
    } else if (name == "content-type") {
      head.content_type = value;
    } else if (name == "grpc-timeout") {
      head.timeout = value;
    } else if (name == "grpc-encoding") {
      head.encoding = value;
    } else if (name != ":scheme" && name != "te" && name != "user-agent") {
      head.others.emplace_back(name, value);
    }
    return 0;
  }

  static int OnFrame(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    Self(user).greeted_ = true;
    const bool ends = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (frame->hd.type == NGHTTP2_PING) {
      if ((frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) ++Self(user).pings_;
    } else if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
      Self(user).Begin(frame->hd.stream_id, ends);
    } else if ((frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS) && ends) {
      if (Stream* stream = Find(session, frame->hd.stream_id)) {
        stream->input_ended_ = true;
        stream->OnDataEnd();
      }
    }
    return 0;
  }

  static int OnData(nghttp2_session* session, uint8_t /*flags*/, int32_t id, const uint8_t* data,
                    size_t size, void* /*user*/) {
    nghttp2_session_consume_connection(session, size);
    if (Stream* stream = Find(session, id)) {
      stream->received_bytes_ += size;
      stream->OnData(View(data, size));
    }
    return 0;
  }

  static int OnStreamClosed(nghttp2_session* session, int32_t id, uint32_t /*error*/, void* user) {
    if (Stream* stream = Find(session, id)) Self(user).ForgetStream(*stream);
    return 0;
  }

  // A client that is still sending when it has its answer may stop.
  static int OnFrameSent(nghttp2_session* session, const nghttp2_frame* frame, void* /*user*/) {
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return 0;
    if (frame->hd.type != NGHTTP2_DATA && frame->hd.type != NGHTTP2_HEADERS) return 0;
    const Stream* stream = Find(session, frame->hd.stream_id);
    if (stream != nullptr && !stream->input_ended_) {
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_NO_ERROR);
    }
    return 0;
  }

  static ssize_t Pull(nghttp2_session* session, int32_t id, uint8_t* /*into*/, size_t max_bytes,
                      uint32_t* flags, nghttp2_data_source* source, void* /*user*/) {
    Stream& stream = *static_cast<Stream*>(source->ptr);
    const size_t size = std::min(max_bytes, stream.output_.size_bytes());
    const bool last = size == stream.output_.size_bytes() && stream.trailers_.has_value();
    if (size == 0 && !last) {
      stream.deferred_ = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (last) {
      stream.output_ended_ = true;
      *flags |= NGHTTP2_DATA_FLAG_EOF;
      if (!stream.trailers_->empty()) {
        *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
        const std::vector<nghttp2_nv> wire = ToWire(*stream.trailers_);
        nghttp2_submit_trailer(session, id, wire.data(), wire.size());
      }
    }
    return static_cast<ssize_t>(size);
  }

  static int SendData(nghttp2_session* /*session*/, nghttp2_frame* /*frame*/, const uint8_t* head,
                      size_t size, nghttp2_data_source* source, void* user) {
    constexpr size_t kFrameHeadBytes = 9;  // RFC 9113 section 4.1
    Stream& stream = *static_cast<Stream*>(source->ptr);
    Self(user).output_.Append(View(head, kFrameHeadBytes));
    stream.output_.Take(size, Self(user).output_);
    stream.stalled_looks_ = 0;
    stream.last_write_ = Self(user).writes_ + 1;
    if (stream.full_ && stream.output_.size_bytes() < kStreamOutputBytes) {
      stream.full_ = false;
      stream.OnRoom();
    }
    return 0;
  }

  static nghttp2_session_callbacks* Make() {
    nghttp2_session_callbacks* callbacks = nullptr;
    CAIRN_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0, "there is memory");
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, OnBeginHeaders);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, OnHeader);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, OnFrame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, OnData);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, OnStreamClosed);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, OnFrameSent);
    nghttp2_session_callbacks_set_send_data_callback(callbacks, SendData);
    return callbacks;
  }

  static nghttp2_option* MakeOptions() {
    nghttp2_option* options = nullptr;
    CAIRN_CHECK(nghttp2_option_new(&options) == 0, "there is memory");
    nghttp2_option_set_no_auto_window_update(options, 1);
    nghttp2_option_set_no_closed_streams(options, 1);
    return options;
  }
};

Connection::Connection(const Context& context, std::unique_ptr<env::Connection> socket,
                       std::shared_ptr<const Client> client, std::shared_ptr<void> place)
    : context_(context),
      socket_(std::move(socket)),
      client_(std::move(client)),
      place_(std::move(place)) {
  static const nghttp2_session_callbacks* const callbacks = Callbacks::Make();
  static const nghttp2_option* const options = Callbacks::MakeOptions();
  CAIRN_CHECK(nghttp2_session_server_new2(&session_, callbacks, this, options) == 0,
              "there is memory for a session");
}

Connection::~Connection() { nghttp2_session_del(session_); }

void Connection::Start(std::string_view received) {
  const nghttp2_settings_entry settings[] = {
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kMaxStreams},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindowBytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kMaxHeaderBytes}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings, std::size(settings));
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes);
  started_ns_ = read_ns_ = busy_ns_ = now_ns();
  buffer_.resize(kFirstReadBytes);
  if (!received.empty()) Take(received);
  if (socket_ == nullptr) return;
  context_.mailbox.Touch(shared_from_this());
  Read();
}

// ---- requests ----

void Connection::Take(std::string_view bytes) {
  const ssize_t taken = nghttp2_session_mem_recv(session_, Bytes(bytes), bytes.size());
  if (taken < 0) Refuse(nghttp2_strerror(static_cast<int>(taken)));
}

void Connection::Read() {
  socket_->Read(buffer_, [self = shared_from_this()](const absl::StatusOr<size_t>& read) {
    self->OnRead(read);
  });
}

void Connection::OnRead(const absl::StatusOr<size_t>& read) {
  if (socket_ == nullptr) return;
  if (absl::IsUnauthenticated(read.status())) return Dismiss(read.status());
  if (!read.ok() || *read == 0) return Close();
  read_ns_ = now_ns();
  pinged_ = false;
  Take({buffer_.data(), *read});
  if (socket_ == nullptr) return;
  context_.mailbox.Touch(shared_from_this());
  FitBuffer(*read);
  Read();
}

// A client that sends much is read in larger pieces; one that is silent costs little.
void Connection::FitBuffer(size_t read_bytes) {
  if (read_bytes == buffer_.size() && read_bytes < kReadBytes) {
    buffer_.resize(read_bytes * 4);
  } else if (streams_.empty() && buffer_.size() > kFirstReadBytes) {
    buffer_ = std::string(kFirstReadBytes, '\0');
  }
}

void Connection::Begin(int32_t id, bool ends) {
  Stream* const stream = context_.begin(*this, id, head_);
  stream->place_ = streams_.size();
  streams_.push_back(stream);
  nghttp2_session_set_stream_user_data(session_, id, stream);
  if (!ends) return;
  stream->input_ended_ = true;
  stream->OnDataEnd();
}

void Connection::ForgetStream(Stream& stream) {
  nghttp2_session_set_stream_user_data(session_, stream.id_, nullptr);
  streams_[stream.place_] = streams_.back();
  streams_[stream.place_]->place_ = stream.place_;
  streams_.pop_back();
  if (streams_.empty()) busy_ns_ = now_ns();
  stream.connection_ = nullptr;
  stream.OnClosed();
}

void Connection::Consume(const Stream& stream, size_t size_bytes) {
  if (size_bytes == 0) return;
  nghttp2_session_consume_stream(session_, stream.id_, size_bytes);
  // When it was much, the client is to hear of it.
  if (nghttp2_session_want_write(session_) != 0) context_.mailbox.Touch(shared_from_this());
}

void Connection::Reset(const Stream& stream) {
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream.id_, NGHTTP2_INTERNAL_ERROR);
}

base::PoolUser Connection::UserOf(const Stream& stream) const {
  const auto opener = stream.opener();
  return context_.pool_user((opener != nullptr ? opener : client()->caller).get(),
                            client()->address);
}

bool Connection::HasStalledUpload(Stream& stream) {
  const int idle_checks = stream.upload_.Check(stream.received_bytes_);
  return idle_checks * kLookNs >= kMessageNs ||
         (idle_checks > base::TransferProgress::kStalledChecks &&
          context_.budget->short_of_bytes(UserOf(stream)));
}

base::MemoryPool::Share Connection::TakeMemory(Stream& stream, size_t size_bytes,
                                               base::ClientSpeed speed) {
  stream.upload_.Restart();
  auto granted = [weak = weak_from_this(), id = stream.id_,
                  &loop = context_.loop](base::MemoryPool::Share share) mutable {
    loop.Post([weak = std::move(weak), id, share = std::move(share)]() mutable {
      const auto self = weak.lock();
      if (self == nullptr || self->socket_ == nullptr) return;
      if (Stream* waiting = Callbacks::Find(self->session_, id)) {
        waiting->OnMemory(std::move(share));
        self->context_.mailbox.Touch(self);
      }
    });
  };
  return speed == base::ClientSpeed::kSlow
             ? context_.budget->TakeForSlow(size_bytes, std::move(granted), UserOf(stream))
             : context_.budget->Take(size_bytes, std::move(granted), UserOf(stream));
}

void Connection::SetDeadline(Stream& stream, int64_t at_ns) {
  stream.deadline_ns_ = at_ns;
  if (at_ns >= next_deadline_ns_) return;
  context_.loop.Cancel(deadline_timer_);
  next_deadline_ns_ = at_ns;
  deadline_timer_ = context_.loop.PostAfter(at_ns - now_ns(), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->LookAtDeadlines();
  });
}

void Connection::LookAtDeadlines() {
  next_deadline_ns_ = kNever;
  if (socket_ == nullptr) return;
  const int64_t now = now_ns();
  int64_t next = kNever;
  Stream* first = nullptr;
  // A stream that is over takes itself out later, when its last frame was sent.
  for (Stream* stream : std::vector<Stream*>(streams_)) {
    if (stream->deadline_ns_ <= now) {
      stream->deadline_ns_ = kNever;
      stream->OnDeadline();
    } else if (stream->deadline_ns_ < next) {
      next = stream->deadline_ns_;
      first = stream;
    }
  }
  if (first != nullptr) SetDeadline(*first, next);
  context_.mailbox.Touch(shared_from_this());
}

// ---- answers ----

void Connection::Respond(Stream& stream, const Headers& headers, bool body) {
  const std::vector<nghttp2_nv> wire = ToWire(headers);
  const nghttp2_data_provider provider = {.source = {.ptr = &stream},
                                          .read_callback = Callbacks::Pull};
  if (!body) stream.output_ended_ = true;
  nghttp2_submit_response(session_, stream.id_, wire.data(), wire.size(),
                          body ? &provider : nullptr);
  context_.mailbox.Touch(shared_from_this());
}

void Connection::Send(Stream& stream) {
  stream.full_ = stream.full_ || stream.output_.size_bytes() >= kStreamOutputBytes;
  if (!std::exchange(stream.deferred_, false)) return;
  nghttp2_session_resume_data(session_, stream.id_);
  context_.mailbox.Touch(shared_from_this());
}

void Connection::Flush() {
  if (socket_ == nullptr || writing_) return;
  while (output_.size_bytes() < kWriteBytes) {
    const uint8_t* bytes = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
    if (size < 0) return Refuse(nghttp2_strerror(static_cast<int>(size)));
    // Data goes to output_ by itself, and may be all that there was.
    if (size == 0) break;
    output_.Append(View(bytes, static_cast<size_t>(size)));
  }
  if (output_.empty()) return CloseWhenDone();
  writing_ = true;
  ++writes_;
  download_.Restart();
  socket_->Write(output_.Take(), [self = shared_from_this()](const absl::Status& written) {
    self->writing_ = false;
    if (self->socket_ == nullptr) return;
    if (!written.ok()) return self->Close();
    self->Flush();
  });
}

// ---- the end ----

void Connection::CloseWhenDone() {
  const bool over =
      nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
  if (ending_ || over) return Close();
  if (!draining_ || !streams_.empty()) return;
  ending_ = true;
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(session_), NGHTTP2_NO_ERROR,
                        nullptr, 0);
  Flush();
}

bool Connection::HoldsUpOthers(int idle_checks) {
  constexpr int kStalled = base::TransferProgress::kStalledChecks;
  if (context_.responses == nullptr) return false;
  // The write may hold the memory of streams that have ended.
  if (idle_checks > kStalled && streams_.empty()) return context_.responses->short_of_bytes();
  for (Stream* stream : streams_) {
    // A stream that waits only for the socket is judged by the socket's progress.
    const bool awaits_socket =
        writing_ && (stream->last_write_ == writes_ ||
                     nghttp2_session_get_stream_remote_window_size(session_, stream->id_) > 0);
    if (stream->output_.size_bytes() > 0 && !awaits_socket) ++stream->stalled_looks_;
    if (stream->stalled_looks_ < kStalled && idle_checks <= kStalled) continue;
    const auto opener = stream->opener();
    const base::PoolUser user =
        opener == nullptr ? base::PoolUser() : context_.pool_user(opener.get(), client()->address);
    if (context_.responses->short_of_bytes(user)) return true;
  }
  return false;
}

void Connection::Poll(int64_t now) {
  if (socket_ == nullptr) return;
  const int idle_checks = writing_ ? download_.Check(socket_->DeliveredBytes()) : 0;
  if (idle_checks * kLookNs > kWriteTimeoutNs) return Refuse("the client is not reading");
  // A ping would wait behind the bytes that the client is still receiving.
  if (writing_ && idle_checks == 0) read_ns_ = now;
  if (HoldsUpOthers(idle_checks))
    return Refuse("the client is not reading while others wait for memory");
  for (Stream* stream : std::vector<Stream*>(streams_)) stream->Poll(now);
  if (!greeted_ && now - started_ns_ > kGreetingNs) return Refuse("timed out waiting for settings");
  if (std::exchange(pings_, 0) > kMaxPings) return Refuse("too many pings");
  if (streams_.empty() && now - busy_ns_ > kMaxIdleNs) return Drain();
  if (now - read_ns_ < kKeepaliveNs) return;
  if (pinged_ && now - read_ns_ > kKeepaliveNs + kKeepaliveTimeoutNs) {
    return Refuse("the client is unresponsive");
  }
  if (std::exchange(pinged_, true)) return;
  nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
  Flush();
}

void Connection::Drain() {
  if (socket_ == nullptr || std::exchange(draining_, true)) return;
  nghttp2_submit_shutdown_notice(session_);
  Flush();
}

// The client is believed no more. It is told why wherever it waits for an answer.
void Connection::Dismiss(const absl::Status& why) {
  for (Stream* stream : std::vector<Stream*>(streams_)) stream->OnDismissed(why);
  draining_ = true;
  Flush();
  context_.loop.PostAfter(kDismissalNs, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Close();
  });
}

void Connection::Refuse(std::string_view why) {
  if (socket_ == nullptr) return;
  context_.on_refused(client_->address, why);
  Close();
}

void Connection::Close() {
  if (socket_ == nullptr) return;
  const auto self = shared_from_this();
  context_.loop.Cancel(deadline_timer_);
  socket_->Close();
  // This may be a callback of the socket's, or of the session's.
  context_.loop.Post([socket = std::move(socket_), self] {
    while (!self->streams_.empty()) self->ForgetStream(*self->streams_.back());
    self->place_.reset();
    self->users_.Release();
    self->context_.on_closed(*self);
  });
}

}  // namespace cairn::http2
