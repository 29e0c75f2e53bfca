// UnaryCall: a call with one request and one response, whose work needs no state of its own.
#pragma once

#include <functional>
#include <string_view>
#include <utility>

#include "rpc/message_codec.h"
#include "rpc/methods.h"
#include "rpc/server_call.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// Whoever does the work calls End once, on any thread; the call then deletes itself.
class UnaryCall : public CallEvents {
 public:
  CallReport& report() { return report_; }

  // Whether the caller may do the method's operation to this resource; ends the call when not.
  bool MayUse(std::string_view name) { return May(operation_, {.name = name}); }
  // The same for a further operation.
  bool May(const operations::Operation& operation, const operations::Target& target) {
    return Passes(report_.Check(operation, target));
  }
  // Checks what the method's operation requires of the whole request; ends the call if it fails.
  bool IsAdmitted() {
    switch (operation_.admission) {
      case operations::Admission::kAuthenticated:
        return Passes(report_.guard().CheckIdentity());
      case operations::Admission::kAnyPermission:
        return Passes(report_.guard().CheckAnyRight());
      case operations::Admission::kOnce:
        return May(operation_, {});
      case operations::Admission::kAnyone:
      case operations::Admission::kEachItem:
        break;
    }
    return true;
  }

  // Ends the call if the node would answer from its last snapshot of the metadata.
  bool HasCaughtUp(const cluster::Node& node) { return Passes(node.gate().CheckCaughtUp()); }

  void End(absl::Status status) {
    status_ = std::move(status);
    if (status_.ok()) return call_.Answer(ToMessage(response()));
    call_.Finish(status_);
  }

  void OnMessage(std::string_view /*message*/) final {}
  void OnNoMessage(const absl::Status& /*why*/) final {}
  void OnWritten(bool /*ok*/) final {}
  void OnCancel() final {}  // what was begun is carried out
  void OnDone() final {
    report_.Done(status_, 1, status_.ok() ? 1 : 0);
    delete this;
  }

 protected:
  UnaryCall(const ServiceContext& context, const operations::Operation& operation, ServerCall& call)
      : operation_(operation), call_(call), report_(context, call) {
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

  const operations::Operation& operation_;
  ServerCall& call_;
  CallReport report_;
  absl::Status status_;
};

// With the messages, which live as long.
template <typename Request, typename Response>
class UnaryCallOf final : public UnaryCall {
 public:
  UnaryCallOf(const ServiceContext& context, const operations::Operation& operation,
              ServerCall& call)
      : UnaryCall(context, operation, call) {}

  Request request;
  Response answer;

 private:
  const google::protobuf::MessageLite& response() const override { return answer; }
};

// Adds a method that `run(call, request, response)` carries out for admitted callers.
template <typename Request, typename Response, typename Run>
void AddUnaryFunction(Methods& methods, const ServiceContext& context, std::string_view path,
                      const operations::Operation& operation, Run run) {
  methods.Add(path, operation,
              {.start = [&context, &operation, run](ServerCall& call, std::string_view bytes) {
                auto* unary = new UnaryCallOf<Request, Response>(context, operation, call);
                absl::Status parsed = ParseMessage(bytes, unary->request);
                if (!parsed.ok()) {
                  unary->End(std::move(parsed));
                } else if (unary->IsAdmitted()) {
                  run(unary, &unary->request, &unary->answer);
                }
              }});
}

// The same for a member of `service`, which outlives the table.
template <typename Service, typename Request, typename Response>
void AddUnary(Methods& methods, const ServiceContext& context, std::string_view path,
              const operations::Operation& operation, Service* service,
              void (Service::*run)(UnaryCall*, const Request*, Response*)) {
  AddUnaryFunction<Request, Response>(methods, context, path, operation,
                                      std::bind_front(run, service));
}

// A callback that ends the call.
inline auto EndWithStatus(UnaryCall* call) {
  return [call](absl::Status status) { call->End(std::move(status)); };
}

}  // namespace cairn::rpc
