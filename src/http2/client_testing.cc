#include "http2/client_testing.h"

#include <nghttp2/nghttp2.h>

#include <array>
#include <deque>
#include <sstream>

#include "base/check.h"
#include "http2/grpc_wire.h"
#include "http2/server_call.h"

namespace cairn::http2 {

struct TestClient::State : std::enable_shared_from_this<State> {
  struct Body {
    std::string bytes;
    bool ends = false;
    bool deferred = false;
  };

  static State& Self(void* user) { return *static_cast<State*>(user); }
  static std::string_view View(const uint8_t* bytes, size_t size) {
    return {reinterpret_cast<const char*>(bytes), size};
  }

  static ssize_t Pull(nghttp2_session* /*session*/, int32_t id, uint8_t* into, size_t size,
                      uint32_t* flags, nghttp2_data_source* /*source*/, void* user) {
    Body& body = Self(user).bodies[id];
    const size_t part = std::min(size, body.bytes.size());
    body.bytes.copy(reinterpret_cast<char*>(into), part);
    body.bytes.erase(0, part);
    if (body.bytes.empty() && body.ends) *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (part > 0 || body.ends) return static_cast<ssize_t>(part);
    body.deferred = true;
    return NGHTTP2_ERR_DEFERRED;
  }

  void Flush() {
    if (connection == nullptr || writing) return;
    std::string out = std::exchange(raw, {});
    const uint8_t* bytes = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(session, &bytes)) > 0;) {
      out.append(View(bytes, static_cast<size_t>(size)));
    }
    if (out.empty()) return;
    writing = true;
    connection->Write(std::move(out), [self = shared_from_this()](const absl::Status& status) {
      self->writing = false;
      if (status.ok()) self->Flush();
    });
  }

  void Read() {
    connection->Read(buffer, [self = shared_from_this()](const absl::StatusOr<size_t>& size) {
      if (self->frozen) {
        self->unread = size;
      } else {
        self->OnRead(size);
      }
    });
  }

  void OnRead(const absl::StatusOr<size_t>& size) {
    if (connection == nullptr) return;
    if (!size.ok() || *size == 0) {
      connection.reset();
      return on_change();
    }
    nghttp2_session_mem_recv(session, reinterpret_cast<uint8_t*>(buffer.data()), *size);
    Flush();
    on_change();
    if (connection != nullptr) Read();
  }

  void Consume(int32_t id, size_t size) {
    if (lazy) return;
    nghttp2_session_consume_connection(session, size);
    if (const auto held = paused.find(id); held != paused.end()) {
      held->second += size;
    } else {
      nghttp2_session_consume_stream(session, id, size);
    }
  }

  std::function<void()> on_change;
  std::unique_ptr<env::Connection> connection;
  nghttp2_session* session = nullptr;
  std::array<char, 16384> buffer;
  std::string raw;
  bool writing = false;
  bool lazy = false;
  bool frozen = false;
  std::optional<absl::StatusOr<size_t>> unread;  // while it is frozen
  std::map<int32_t, size_t> paused;              // with the bytes that were not taken
  bool goaway = false;
  std::string goaway_reason;
  std::map<int32_t, Body> bodies;
  std::map<int32_t, Answer> answers;
};

std::vector<std::string> TestClient::Answer::messages() const {
  std::vector<std::string> found;
  for (size_t at = 0; at + kPrefixBytes <= body.size();) {
    size_t size = 0;
    for (size_t i = 1; i < kPrefixBytes; ++i) size = size << 8 | static_cast<uint8_t>(body[at + i]);
    found.push_back(body.substr(at + kPrefixBytes, size));
    at += kPrefixBytes + size;
  }
  return found;
}

TestClient::TestClient(std::unique_ptr<env::Connection> connection, Options options)
    : state_(std::make_shared<State>()) {
  state_->on_change = std::move(options.on_change);
  state_->connection = std::move(connection);
  state_->lazy = options.lazy;
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks,
      [](nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name, size_t name_size,
         const uint8_t* value, size_t value_size, uint8_t, void* user) -> int {
        State::Self(user).answers[frame->hd.stream_id].headers.emplace(
            State::View(name, name_size), State::View(value, value_size));
        return 0;
      });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks,
      [](nghttp2_session*, uint8_t, int32_t id, const uint8_t* data, size_t size,
         void* user) -> int {
        State::Self(user).answers[id].body.append(State::View(data, size));
        State::Self(user).Consume(id, size);
        return 0;
      });
  nghttp2_session_callbacks_set_on_frame_recv_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* user) -> int {
        if (frame->hd.type != NGHTTP2_GOAWAY) return 0;
        State::Self(user).goaway = true;
        State::Self(user).goaway_reason =
            State::View(frame->goaway.opaque_data, frame->goaway.opaque_data_len);
        return 0;
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, int32_t id, uint32_t error, void* user) -> int {
        State::Self(user).answers[id].closed = error;
        return 0;
      });
  nghttp2_option* option = nullptr;
  nghttp2_option_new(&option);
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_session_client_new2(&state_->session, callbacks, state_.get(), option);
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);
  const nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                                         static_cast<uint32_t>(options.window_bytes)};
  nghttp2_submit_settings(state_->session, NGHTTP2_FLAG_NONE, &window, 1);
  state_->Flush();
  state_->Read();
}

TestClient::~TestClient() {
  state_->connection.reset();
  nghttp2_session_del(state_->session);
  state_->session = nullptr;
}

int32_t TestClient::Request(const Headers& headers, std::string_view body, bool ends) {
  std::vector<nghttp2_nv> wire;
  for (const auto& [name, value] : headers) {
    wire.push_back({reinterpret_cast<uint8_t*>(const_cast<char*>(name.data())),
                    reinterpret_cast<uint8_t*>(const_cast<char*>(value.data())), name.size(),
                    value.size(), NGHTTP2_NV_FLAG_NONE});
  }
  const nghttp2_data_provider provider = {.source = {.ptr = nullptr}, .read_callback = State::Pull};
  const bool empty = body.empty() && ends;
  const int32_t id = nghttp2_submit_request(state_->session, nullptr, wire.data(), wire.size(),
                                            empty ? nullptr : &provider, nullptr);
  if (!empty) state_->bodies[id] = {.bytes = std::string(body), .ends = ends};
  state_->Flush();
  return id;
}

int32_t TestClient::Call(std::string_view path, std::string_view message, bool ends,
                         const Headers& more) {
  Headers headers = {{":method", "POST"},          {":scheme", "http"},
                     {":path", std::string(path)}, {":authority", "server"},
                     {"te", "trailers"},           {"content-type", "application/grpc"}};
  headers.insert(headers.end(), more.begin(), more.end());
  return Request(headers, MessagePrefix(message.size()).append(message), ends);
}

void TestClient::SendMore(int32_t stream, std::string_view body, bool ends) {
  State::Body& to = state_->bodies[stream];
  to.bytes.append(body);
  to.ends = ends;
  if (std::exchange(to.deferred, false)) nghttp2_session_resume_data(state_->session, stream);
  state_->Flush();
}

void TestClient::Reset(int32_t stream) {
  nghttp2_submit_rst_stream(state_->session, NGHTTP2_FLAG_NONE, stream, NGHTTP2_CANCEL);
  state_->Flush();
}
void TestClient::Ping() {
  nghttp2_submit_ping(state_->session, NGHTTP2_FLAG_NONE, nullptr);
  state_->Flush();
}
void TestClient::Pause(int32_t stream) { state_->paused.emplace(stream, 0); }
void TestClient::Resume(int32_t stream) {
  const auto held = state_->paused.extract(stream);
  if (held.empty()) return;
  nghttp2_session_consume_stream(state_->session, stream, held.mapped());
  state_->Flush();
}
void TestClient::Freeze() { state_->frozen = true; }
void TestClient::Thaw() {
  state_->frozen = false;
  if (const auto unread = std::exchange(state_->unread, std::nullopt)) state_->OnRead(*unread);
}
void TestClient::SendRaw(std::string_view bytes) {
  state_->Flush();
  state_->raw += bytes;
  state_->Flush();
}
TestClient::Answer& TestClient::answer(int32_t stream) { return state_->answers[stream]; }
void TestClient::Forget(int32_t stream) {
  state_->answers.erase(stream);
  state_->bodies.erase(stream);
  state_->paused.erase(stream);
}
bool TestClient::is_open() const { return state_->connection != nullptr; }
bool TestClient::received_goaway() const { return state_->goaway; }
const std::string& TestClient::goaway_reason() const { return state_->goaway_reason; }
size_t TestClient::unsent_bytes(int32_t stream) const {
  return state_->bodies[stream].bytes.size();
}

// ---- services ----

namespace {

Message ToMessage(std::string bytes) {
  Message message;
  message.emplace_back(std::move(bytes));
  return message;
}

class TestCall : public CallEvents {
 public:
  TestCall(TestServices& services, ServerCall& call) : services_(services), call_(call) {
    call.TellTo(*this);
  }
  virtual ~TestCall() = default;
  void OnMessage(std::string_view /*message*/) override {}
  void OnNoMessage(const absl::Status& /*why*/) override {}
  void OnWritten(bool /*ok*/) override {}
  void OnCancel() override { ++services_.cancelled; }
  void OnDone() override {
    ++services_.done;
    delete this;
  }

 protected:
  TestServices& services_;
  ServerCall& call_;
};

class ChatCall final : public TestCall {
 public:
  using TestCall::TestCall;
  void OnMessage(std::string_view message) override {
    call_.Write(ToMessage(std::string(message)));
  }
  void OnNoMessage(const absl::Status& why) override { call_.Finish(why); }
  void OnWritten(bool ok) override {
    if (ok) return call_.Read();
    call_.Finish(absl::CancelledError("gone"));
  }
};

class SilentCall final : public TestCall {
 public:
  using TestCall::TestCall;
  void OnCancel() override {
    TestCall::OnCancel();
    call_.Finish(absl::CancelledError("gone"));
  }
};

class SourceCall final : public TestCall {
 public:
  SourceCall(TestServices& services, ServerCall& call, std::string_view request)
      : TestCall(services, call) {
    std::istringstream(std::string(request)) >> left_ >> bytes_;
    Next();
  }
  void OnWritten(bool ok) override {
    if (!ok) return call_.Finish(absl::CancelledError("gone"));
    ++services_.written;
    Next();
  }

 private:
  void Next() {
    if (left_-- == 0) return call_.Finish(absl::OkStatus());
    Message message = ToMessage(std::string(bytes_, 'x'));
    env::HoldUntilSent(
        message, std::make_shared<base::MemoryPool::Share>(services_.responses->Overdraw(bytes_)));
    call_.Write(std::move(message));
  }

  size_t left_ = 0;
  size_t bytes_ = 0;
};

class KeepCall final : public TestCall {
 public:
  using TestCall::TestCall;
  void OnMessage(std::string_view message) override {
    services_.kept_bytes += message.size();
    services_.kept.push_back(call_.TakeMessageMemory());
    call_.Read();
  }
  void OnNoMessage(const absl::Status& why) override { call_.Finish(why); }
};

}  // namespace

void TestServices::FinishBusy() {
  for (ServerCall* call : std::exchange(busy, {})) call->Finish(absl::OkStatus());
}

TestServices::TestServices() {
  methods.Add("/test/Keep", {.many_requests = true,
                             .keeps_requests = true,
                             .start = [this](ServerCall& call, std::string_view) {
                               new KeepCall(*this, call);
                               call.Read();
                             }});
  methods.Add("/test/Quit",
              {.many_requests = true, .start = [this](ServerCall& call, std::string_view) {
                 new TestCall(*this, call);
                 call.Read();
                 call.Write(ToMessage(std::string(200'000, 'q')));
                 call.Finish(absl::FailedPreconditionError("no"));
               }});
  methods.Add("/test/Busy", {.start = [this](ServerCall& call, std::string_view) {
                new TestCall(*this, call);
                busy.push_back(&call);
              }});
  methods.Add("/test/Member",
              {.needs_live_client = true, .start = [this](ServerCall& call, std::string_view) {
                 new SilentCall(*this, call);
               }});
  methods.Add("/test/Echo", {.start = [this](ServerCall& call, std::string_view request) {
                new TestCall(*this, call);
                call.Answer(ToMessage(std::string(request)));
              }});
  methods.Add("/test/Chat",
              {.many_requests = true, .start = [this](ServerCall& call, std::string_view) {
                 new ChatCall(*this, call);
                 call.Read();
               }});
  methods.Add("/test/Silence", {.start = [this](ServerCall& call, std::string_view) {
                new SilentCall(*this, call);
              }});
  methods.Add("/test/Source", {.start = [this](ServerCall& call, std::string_view request) {
                new SourceCall(*this, call, request);
              }});
}

}  // namespace cairn::http2
