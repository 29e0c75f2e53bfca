// UnaryCall: a call with one request and one response, whose work needs no state of its own.
#pragma once

#include <string_view>
#include <utility>

#include "rpc/message_codec.h"
#include "rpc/server_call.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// Whoever does the work calls End once, on any thread; the call then deletes itself.
class UnaryCall : public CallEvents {
 public:
  CallReport& report() { return report_; }

  // Whether the caller may; ends the call when not.
  bool MayUse(security::Action action, std::string_view topic, security::AclOperation acl = {}) {
    return Passes(report_.Check(action, topic, acl));
  }
  bool May(security::Action action, std::string_view user = {}) {
    return Passes(report_.CheckNoTopic(action, user));
  }
  bool IsKnown() { return Passes(report_.guard().CheckIdentity()); }

  void End(absl::Status status) {
    status_ = std::move(status);
    if (status_.ok()) return call_.Answer(ToMessage(response()));
    call_.Finish(status_);
  }

  void OnMessage(std::string_view /*message*/) final {}
  void OnNoMessage() final {}
  void OnWritten(bool /*ok*/) final {}
  void OnCancel() final {}  // what was begun is carried out
  void OnDone() final {
    report_.Done(status_, 1, status_.ok() ? 1 : 0);
    delete this;
  }

 protected:
  UnaryCall(const ServiceContext& context, ServerCall& call) : call_(call), report_(context, call) {
    call.TellTo(*this);
  }
  virtual ~UnaryCall() = default;

  virtual const google::protobuf::MessageLite& response() const = 0;

 private:
  bool Passes(absl::Status checked) {
    const bool passes = checked.ok();
    if (!passes) End(std::move(checked));
    return passes;
  }

  ServerCall& call_;
  CallReport report_;
  absl::Status status_;
};

// With the messages, which live as long.
template <typename Request, typename Response>
class UnaryCallOf final : public UnaryCall {
 public:
  UnaryCallOf(const ServiceContext& context, ServerCall& call) : UnaryCall(context, call) {}

  Request request;
  Response answer;

 private:
  const google::protobuf::MessageLite& response() const override { return answer; }
};

// Adds a method that `run` of `service`, which outlives the table, carries out.
template <typename Service, typename Request, typename Response>
void AddUnary(MethodTable& methods, const ServiceContext& context, std::string_view path,
              Service* service, void (Service::*run)(UnaryCall*, const Request*, Response*)) {
  methods.Add(path, {.start = [&context, service, run](ServerCall& call, std::string_view bytes) {
                auto* unary = new UnaryCallOf<Request, Response>(context, call);
                absl::Status parsed = ParseMessage(bytes, unary->request);
                if (parsed.ok()) {
                  (service->*run)(unary, &unary->request, &unary->answer);
                } else {
                  unary->End(std::move(parsed));
                }
              }});
}

}  // namespace cairn::rpc
