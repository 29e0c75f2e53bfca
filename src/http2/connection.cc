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

Stream::Stream(Connection& connection, int32_t id)
    : connection_(&connection),
      id_(id),
      opened_ns_(connection.now_ns()),
      input_(*this, connection.memory().initial_window_bytes()) {}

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
  user_agent.clear();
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
    } else if (name == "user-agent") {
      head.user_agent = value;
    } else if (name != ":scheme" && name != "te") {
      head.others.emplace_back(name, value);
    }
    return 0;
  }

  static int OnFrame(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    Connection& self = Self(user);
    self.greeted_ = true;
    const bool is_ack = (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0;
    const bool ends = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    Stream* const stream = Find(session, frame->hd.stream_id);

    switch (frame->hd.type) {
      case NGHTTP2_PING:
        if (!is_ack) self.CountPing();
        break;
      case NGHTTP2_SETTINGS:
        if (!is_ack) {
          self.CountPing();
          break;
        }
        // Our initial window now applies to the streams that are open, too.
        for (Stream* open : self.streams_) open->input_.Refill();
        break;
      case NGHTTP2_RST_STREAM:
        if (stream != nullptr) self.CountReset(*stream);
        break;
      case NGHTTP2_HEADERS:
        if (frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
          self.Begin(frame->hd.stream_id, ends);
        } else if (stream != nullptr && ends) {
          EndInput(*stream);
        }
        break;
      case NGHTTP2_DATA:
        if (stream != nullptr && ends) EndInput(*stream);
        if (stream != nullptr && frame->data.padlen > 0) stream->input_.Refill();
        break;
      default:
        break;
    }
    return self.is_cut_off_ ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
  }

  static void EndInput(Stream& stream) {
    stream.input_ended_ = true;
    stream.OnDataEnd();
  }

  static int OnData(nghttp2_session* session, uint8_t /*flags*/, int32_t id, const uint8_t* data,
                    size_t size, void* /*user*/) {
    nghttp2_session_consume_connection(session, size);
    if (Stream* stream = Find(session, id)) stream->OnData(View(data, size));
    return 0;
  }

  static int OnStreamClosed(nghttp2_session* session, int32_t id, uint32_t /*error*/, void* user) {
    if (Stream* stream = Find(session, id)) Self(user).ForgetStream(*stream);
    return 0;
  }

  static int OnFrameSent(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    // The session ends itself when the client violates the protocol.
    if (frame->hd.type == NGHTTP2_GOAWAY && frame->goaway.error_code != NGHTTP2_NO_ERROR) {
      Self(user).Report(
          CloseReason::kProtocolError,
          base::StrCat(nghttp2_http2_strerror(frame->goaway.error_code), " ",
                       View(frame->goaway.opaque_data, frame->goaway.opaque_data_len)));
    }
    if (frame->hd.type != NGHTTP2_DATA && frame->hd.type != NGHTTP2_HEADERS) return 0;
    Self(user).client_->floods.NoteResponseFrame();

    // A client that is still sending when it has its answer may stop.
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return 0;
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
    // The library allows 33 cancellations a second. FloodGuard and kMaxAbandonedCalls replace that.
    constexpr uint64_t kUnlimited = std::numeric_limits<uint32_t>::max();
    nghttp2_option_set_stream_reset_rate_limit(options, kUnlimited, kUnlimited);
    return options;
  }
};

Connection::Connection(const Context& context, std::unique_ptr<env::Connection> socket,
                       std::shared_ptr<Client> client, std::shared_ptr<void> place)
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
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
       static_cast<uint32_t>(context_.memory.initial_window_bytes())},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kMaxHeaderBytes}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings, std::size(settings));
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes);
  started_ns_ = read_ns_ = busy_ns_ = now_ns();
  buffer_.resize(kFirstReadBytes);
  TakeFrames();  // the settings come first, even before a GOAWAY
  if (!received.empty()) Take(received);
  context_.mailbox.Touch(shared_from_this());
  Read();
}

// ---- requests ----

void Connection::Take(std::string_view bytes) {
  if (is_cut_off_) return;
  const ssize_t taken = nghttp2_session_mem_recv(session_, Bytes(bytes), bytes.size());
  if (taken >= 0) return;
  CutOff(taken == NGHTTP2_ERR_FLOODED ? CloseReason::kTooManyPings : CloseReason::kProtocolError,
         nghttp2_strerror(static_cast<int>(taken)));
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
  NoteSignOfLife(now_ns());
  client_->activity.CountReceived(*read);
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
  client_->floods.NoteRequest();
  Stream* const stream = context_.begin(*this, id, head_);
  stream->place_ = streams_.size();
  streams_.push_back(stream);
  nghttp2_session_set_stream_user_data(session_, id, stream);
  if (ends) Callbacks::EndInput(*stream);
}

void Connection::ForgetStream(Stream& stream) {
  nghttp2_session_set_stream_user_data(session_, stream.id_, nullptr);
  streams_[stream.place_] = streams_.back();
  streams_[stream.place_]->place_ = stream.place_;
  streams_.pop_back();
  if (streams_.empty()) busy_ns_ = now_ns();
  stream.connection_ = nullptr;
  stream.input_.Discard();
  stream.OnClosed();
}

void Connection::CountPing() {
  if (client_->floods.AllowPing()) return;
  CutOff(CloseReason::kTooManyPings, "too many pings");
}

void Connection::CountReset(const Stream& stream) {
  const bool is_rapid = !stream.has_response_ && now_ns() - stream.opened_ns_ < kRapidResetNs;
  if (!is_rapid || client_->floods.AllowRapidReset()) return;
  CutOff(CloseReason::kTooManyResets, "the client cancels all its calls at once");
}

int64_t Connection::WindowOf(const Stream& stream) const {
  return int64_t{nghttp2_session_get_stream_effective_local_window_size(session_, stream.id_)} -
         nghttp2_session_get_stream_effective_recv_data_length(session_, stream.id_);
}

size_t Connection::SendRoomOf(const Stream& stream) const {
  const int32_t window = nghttp2_session_get_stream_remote_window_size(session_, stream.id_);
  const auto window_bytes = static_cast<size_t>(std::max(window, 0));
  return window_bytes - std::min(window_bytes, stream.output_.size_bytes());
}

void Connection::OpenWindow(const Stream& stream, int64_t size_bytes) {
  if (size_bytes <= 0) return;
  const int error = nghttp2_submit_window_update(session_, NGHTTP2_FLAG_NONE, stream.id_,
                                                 static_cast<int32_t>(size_bytes));
  if (error != 0) return CutOff(CloseReason::kProtocolError, nghttp2_strerror(error));
  context_.mailbox.Touch(shared_from_this());
}

base::PoolUser Connection::UserOf(const Stream& stream) const {
  const auto opener = stream.opener();
  return context_.pool_user((opener != nullptr ? opener : client()->caller).get(),
                            client()->address);
}

base::MemoryPool::Granted Connection::GrantTo(const Stream& stream) {
  return [weak = weak_from_this(), id = stream.id_,
          &loop = context_.loop](base::MemoryPool::Share share) mutable {
    loop.Post([weak = std::move(weak), id, share = std::move(share)]() mutable {
      const auto self = weak.lock();
      if (self == nullptr || self->socket_ == nullptr) return;
      if (Stream* waiting = Callbacks::Find(self->session_, id)) {
        waiting->input_.Grant(std::move(share));
        waiting->OnMemory();
        self->context_.mailbox.Touch(self);
      }
    });
  };
}

base::MemoryPool::Share Connection::TakeUploadMemory(const Stream& stream, size_t size_bytes,
                                                     base::ClientSpeed speed) {
  base::MemoryPool& pool = *context_.memory.messages;
  return speed == base::ClientSpeed::kSlow
             ? pool.TakeForSlow(size_bytes, GrantTo(stream), UserOf(stream))
             : pool.Take(size_bytes, GrantTo(stream), UserOf(stream));
}

base::MemoryPool::Share Connection::TakeKeptMemory(const Stream& stream, size_t size_bytes) {
  base::MemoryPool& pool = *context_.memory.messages;
  const base::PoolUser user = UserOf(stream);
  base::MemoryPool::Share share = pool.TryTake(size_bytes, user);
  if (!share.empty()) return share;
  return pool.reserve().Take(size_bytes, GrantTo(stream), user);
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
  stream.has_response_ = true;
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

void Connection::TakeFrames() {
  while (!is_cut_off_ && output_.size_bytes() < kWriteBytes) {
    const uint8_t* bytes = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
    if (size < 0) {
      return CutOff(CloseReason::kProtocolError, nghttp2_strerror(static_cast<int>(size)));
    }
    // Data goes to output_ by itself, and may be all that there was.
    if (size == 0) break;
    output_.Append(View(bytes, static_cast<size_t>(size)));
  }
}

void Connection::Flush() {
  if (socket_ == nullptr || writing_) return;
  TakeFrames();
  if (output_.empty()) return CloseWhenDone();
  writing_ = true;
  ++writes_;
  download_.Restart();
  client_->activity.CountSent(output_.size_bytes());
  socket_->Write(output_.Take(), [self = shared_from_this()](const absl::Status& written) {
    self->writing_ = false;
    if (self->socket_ == nullptr) return;
    if (!written.ok()) return self->Close();
    self->Flush();
  });
}

}  // namespace cairn::http2
