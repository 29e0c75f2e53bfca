// PeerSpan: the span of one produce request that a node sends to another, or answers.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "base/trace_context.h"
#include "base/types.h"
#include "env/clock.h"
#include "telemetry/tracer.h"

namespace cairn::cluster {

// The span begins with the constructor. For untraced work it costs one comparison.
// Thread-compatible.
class PeerSpan {
 public:
  // `parent` is the context that the request came with. `tracer` may be null; it and `clock`
  // outlive the span.
  PeerSpan(telemetry::Tracer* tracer, const env::Clock& clock, telemetry::SpanKind kind,
           const base::TraceContext& parent)
      : tracer_(parent.sampled ? tracer : nullptr), clock_(&clock), kind_(kind) {
    if (tracer_ != nullptr) Begin(parent);
  }

  // The context for the request's further work: sampled, or empty.
  const base::TraceContext& context() const { return context_; }

  // Call it once, when the request is answered. `other` is the called node, or 0 if unknown.
  void End(const absl::Status& status, NodeId other = NodeId()) {
    if (tracer_ != nullptr) Tell(status, other);
  }

 private:
  void Begin(const base::TraceContext& parent);
  void Tell(const absl::Status& status, NodeId other);

  telemetry::Tracer* tracer_;
  const env::Clock* clock_;
  telemetry::SpanKind kind_;
  base::TraceContext context_;
  base::SpanId parent_{};
  int64_t start_ns_ = 0;
};

}  // namespace cairn::cluster
