// Mirror topics in the gRPC API: their description and state, and who may append to them
// (docs/adr/0043).
#pragma once

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/topic_mirror.h"
#include "cairn/v1/admin.pb.h"
#include "cairn/v1/mirrors.pb.h"
#include "log/v1/log.pb.h"
#include "rpc/service_context.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {

// Errors: INVALID_ARGUMENT for a text that is too long, or an offset or producer id out of range.
absl::StatusOr<broker::SharedMirror> ReadMirror(const v1::TopicMirror& mirror);
void WriteMirror(const broker::TopicMirror& mirror, v1::TopicMirror& to);

// The leader of a read-only mirror topic rejects every batch without an expected offset. This check
// covers the other batches. Errors: FAILED_PRECONDITION with TOPIC_IS_MIRROR or NOT_A_MIRROR;
// PERMISSION_DENIED if the caller sets `mirror` and may not alter the topic; those of
// operations::AuthorizeSchemaTopicAppend.
absl::Status CheckMirrorAppend(const ServiceContext& context, const CallReport& report,
                               const logapi::v1::ProduceRequest& request);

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
