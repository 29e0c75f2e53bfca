// Mirror topics in the gRPC API: their description and state (docs/adr/0043).
#pragma once

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/topic_mirror.h"
#include "cairn/v1/admin.pb.h"
#include "cairn/v1/mirrors.pb.h"
#include "rpc/service_context.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {

// Errors: INVALID_ARGUMENT for a text that is too long, or an offset or producer id out of range.
absl::StatusOr<broker::SharedMirror> ReadMirror(const v1::TopicMirror& mirror);
void WriteMirror(const broker::TopicMirror& mirror, v1::TopicMirror& to);

// cairn.v1.Mirrors.
class MirrorsService final {
 public:
  // `context` outlives the service.
  explicit MirrorsService(const ServiceContext& context) : context_(context) {}

  void AddTo(Methods& methods);

 private:
  void List(UnaryCall* call, const v1::ListMirrorsRequest* request,
            v1::ListMirrorsResponse* response);
  void SetScope(UnaryCall* call, const v1::SetMirrorScopeRequest* request,
                v1::SetMirrorScopeResponse* response);
  void ReportLag(UnaryCall* call, const v1::ReportMirrorLagRequest* request,
                 v1::ReportMirrorLagResponse* response);

  const ServiceContext& context_;
};

}  // namespace cairn::rpc
