#include "monitoring/exporter.h"

#include <utility>
#include <vector>

#include "base/shown_url.h"
#include "env/posix.h"

namespace cairn::monitoring {

void Exporter::Start(const otel::Settings& settings, const otel::Variables& variables,
                     const otel::Identity& identity) {
  std::vector<std::string> warnings;
  options_ = otel::Resolve(settings, variables, identity, warnings);
  for (const std::string& warning : warnings) {
    logger_.Log(LogModule::kServer, LogLevel::kWarn, "telemetry settings", {{"error", warning}});
  }
  if (options_.traces.url.empty() && options_.metrics.url.empty()) return;
  logger_.Log(LogModule::kServer, LogLevel::kInfo, "exporting",
              {{"traces", base::ShownUrl(options_.traces.url)},
               {"metrics", base::ShownUrl(options_.metrics.url)},
               {"trace_sampler", ToString(options_.sampling)}});
  if (!options_.traces.url.empty()) {
    tracer_ = std::make_unique<otel::OtlpTracer>(options_, env::SystemClock(), counters_);
  }
}

void Exporter::Push(otel::MetricPusher::Collect collect) {
  if (options_.metrics.url.empty()) return;
  pusher_ = std::make_unique<otel::MetricPusher>(options_, std::move(collect), counters_);
}

void Exporter::StopPushing() {
  if (pusher_ != nullptr) pusher_->Stop();
}

void Exporter::StopTracing() {
  if (tracer_ != nullptr) tracer_->Stop();
}

}  // namespace cairn::monitoring
