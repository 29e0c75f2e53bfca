#include "sim/ports/http_port.h"

#include <array>
#include <utility>

#include "api/status_codec.h"
#include "base/check.h"
#include "rpc/queues/queues_service.h"

namespace cairn::sim {
namespace {

constexpr std::array<std::string_view, 10> kMethods = {
    "/log.v1.Log/Produce",       "/log.v1.Log/ProduceStream", "/log.v1.Log/Consume",
    "/log.v1.Log/ConsumeStream", "/log.v1.Log/GetServers",    "/cairn.v1.Queues/Receive",
    "/cairn.v1.Queues/Create",   "/cairn.v1.Queues/Pause",    "/cairn.v1.Queues/Purge",
    "/cairn.v1.Queues/Redrive"};
// The memory for incoming requests. It is so small that streams wait for windows.
constexpr size_t kMemoryBytes = 1 << 20;

}  // namespace

// Stands between a call and its service, and separates them when the power goes. The service then
// gets no events and its answers are lost, as in a dead process.
class HttpPort::Call final : public http2::ServerCall, public http2::CallEvents {
 public:
  Call(HttpPort& port, http2::ServerCall& call)
      : port_(port), call_(call), number_(port.next_call_++) {
    port.calls_.emplace(number_, this);
    call.TellTo(*this);
  }

  void PowerOff() {
    on_ = false;
    if (!std::exchange(ended_, true)) call_.Finish(absl::UnavailableError("the power is gone"));
  }

  // ---- ServerCall ----
  void TellTo(http2::CallEvents& events) override { events_ = &events; }
  void Read() override {
    if (on_) call_.Read();
  }
  void Write(http2::Message message) override {
    if (on_) call_.Write(std::move(message));
  }
  void SendHeaders() override {
    if (on_) call_.SendHeaders();
  }
  void Finish(const absl::Status& status) override {
    if (!std::exchange(ended_, true)) call_.Finish(status);
  }
  void Answer(http2::Message message) override {
    if (!std::exchange(ended_, true)) call_.Answer(std::move(message));
  }
  std::shared_ptr<void> TakeMessageMemory() override { return call_.TakeMessageMemory(); }
  std::string_view method() const override { return call_.method(); }
  size_t send_room_bytes() const override { return call_.send_room_bytes(); }
  std::string peer() const override { return call_.peer(); }
  std::shared_ptr<const http2::Caller> caller() const override { return call_.caller(); }
  std::optional<std::string_view> header(std::string_view name) const override {
    return call_.header(name);
  }

  // ---- CallEvents ----
  void OnMessage(std::string_view message) override {
    if (on_) events_->OnMessage(message);
  }
  void OnNoMessage(const absl::Status& why) override {
    if (on_) events_->OnNoMessage(why);
  }
  void OnWritten(bool ok) override {
    if (on_) events_->OnWritten(ok);
  }
  void OnCancel() override {
    if (on_) events_->OnCancel();
  }
  void OnDone() override {
    events_->OnDone();
    port_.calls_.erase(number_);
    delete this;
  }

 private:
  ~Call() = default;

  HttpPort& port_;
  http2::ServerCall& call_;
  const uint64_t number_;
  http2::CallEvents* events_ = nullptr;
  bool on_ = true;
  bool ended_ = false;  // by the service, or with the power
};

HttpPort::HttpPort(const Dependencies& dependencies)
    : loop_(dependencies.loop),
      groups_(dependencies.node, dependencies.groups, dependencies.loop),
      workers_(dependencies.reader),
      readers_(dependencies.node.tenants().pools(), workers_),
      context_{.broker = dependencies.node,
               .node = dependencies.node,
               .groups = groups_,
               .clock = dependencies.clock,
               .observer = observer_,
               .readers = readers_,
               .timers = loop_,
               .streams = streams_,
               .positions = positions_,
               .security = security_},
      log_(context_),
      application_{
          .methods = methods_,
          .encode_status =
              [](const absl::Status& status) {
                api::EncodedStatus encoded = api::EncodeStatus(status);
                return http2::WireStatus{encoded.code, std::move(encoded.message),
                                         std::move(encoded.details)};
              },
          .http =
              [](const http::Request&, const std::function<void(http::Response)>& respond) {
                respond({.status = 404});
                return [] {};
              },
          .responses = &dependencies.node.response_memory()},
      connections_(loop_, dependencies.clock, application_, http2::RequestMemory(kMemoryBytes)) {
  log_.AddTo(services_);
  rpc::AddQueueMethods(services_, context_);
  for (const std::string_view path : kMethods) {
    const http2::Method& method = services_.table().Find(path)->second;
    methods_.Add(path,
                 {.many_requests = method.many_requests,
                  .keeps_requests = method.keeps_requests,
                  .start = [this, &method](http2::ServerCall& call, std::string_view request) {
                    method.start(*new Call(*this, call), request);
                  }});
  }
}

void HttpPort::Serve(std::unique_ptr<env::Connection> socket, const std::string& received) {
  connections_.Serve(std::move(socket), nullptr, received, nullptr);
}

// Calls and streams delete themselves on their loop, so the loop runs to its end, without effects
// outside.
void HttpPort::Bury() {
  streams_.DrainAll();  // so that no deferred append resumes after its call has ended
  const std::map<uint64_t, Call*> calls = calls_;
  for (const auto& [number, call] : calls) call->PowerOff();
  bool stopped = false;
  connections_.Stop(0, [&stopped] { stopped = true; });
  loop_.RunOut();
  CAIRN_CHECK(stopped && calls_.empty(), "nothing is left of a process that is gone");
}

}  // namespace cairn::sim
