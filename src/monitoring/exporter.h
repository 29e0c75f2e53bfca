// Exporter: sends this node's traces and metrics to a collector by OTLP, if one is configured.
#pragma once

#include <memory>
#include <string>

#include "monitoring/logger.h"
#include "otel/export_counters.h"
#include "otel/metric_pusher.h"
#include "otel/options.h"
#include "otel/otlp_tracer.h"
#include "telemetry/samples.h"

namespace cairn::monitoring {

class Exporter {
 public:
  // `logger` outlives it.
  explicit Exporter(Logger& logger) : logger_(logger) {}

  // Resolves and logs the destinations, and starts the export of traces.
  void Start(const otel::Settings& settings, const otel::Variables& variables,
             const otel::Identity& identity);
  // Starts the export of metrics.
  void Push(otel::MetricPusher::Collect collect);

  // Null when traces are not exported.
  otel::OtlpTracer* tracer() const { return tracer_.get(); }
  // Thread-safe.
  void AddTo(telemetry::Samples& samples) const { counters_->AddTo(samples); }

  // Each sends its remaining data, for otel::kStopMs at most. Idempotent.
  void StopPushing();
  void StopTracing();

 private:
  Logger& logger_;
  otel::Options options_;
  // Shared with exports that outlive their stop.
  const std::shared_ptr<otel::ExportCounters> counters_ = std::make_shared<otel::ExportCounters>();
  std::unique_ptr<otel::OtlpTracer> tracer_;
  std::unique_ptr<otel::MetricPusher> pusher_;
};

}  // namespace cairn::monitoring
