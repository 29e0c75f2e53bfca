// KafkaLog: counts, times, traces and logs the requests of Kafka's clients.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include "base/mutex.h"
#include "kafka/api_table.h"
#include "kafka/error_code.h"
#include "kafka_rpc/kafka_observer.h"
#include "monitoring/log_gate.h"
#include "monitoring/logger.h"
#include "telemetry/head_tracer.h"
#include "telemetry/instruments.h"
#include "telemetry/samples.h"

namespace cairn::monitoring {

// Thread-safe. Each request gets a line at level debug. Connections that end by the client's fault
// get at most one line a second, with the number of skipped lines.
class KafkaLog final : public kafka_rpc::KafkaObserver {
 public:
  // `logger` outlives it.
  explicit KafkaLog(Logger& logger) : logger_(logger) {}

  // Starts tracing. Call it before the first request; `tracer` outlives the last.
  void TraceTo(telemetry::HeadTracer* tracer) { tracer_ = tracer; }

  void AddTo(telemetry::Samples& samples) const;

  void OnRequest(const kafka_rpc::RequestOutcome& outcome) override;
  void OnUnsupported(const kafka_rpc::RequestOutcome& outcome) override;
  void OnRefused(const kafka_rpc::RefusedPart& refused) override;
  void OnClosed(std::string_view peer, std::string_view why) override;

 private:
  void Trace(std::string_view api, const kafka_rpc::RequestOutcome& outcome);

  struct Api {
    telemetry::Counter requests;
    telemetry::Histogram duration_ns{telemetry::Metric::kKafkaDuration};
  };

  // The protocol's API keys are small. All larger keys are counted together.
  static constexpr size_t kUnsupportedKeys = 128;

  Logger& logger_;
  telemetry::HeadTracer* tracer_ = nullptr;
  std::array<Api, kafka::kApis.size()> apis_;
  std::array<telemetry::Counter, kUnsupportedKeys + 1> unsupported_;
  // Refusals by API and error. Users see only the error code, so the log gives the cause, for the
  // first few refusals of each minute.
  struct Refusals {
    uint64_t count = 0;
    int64_t minute = -1;
    int lines = 0;  // in that minute
  };
  mutable base::Mutex refused_mutex_;
  // The entry for oversized records exists from the start, so that its metric does, too.
  std::map<std::pair<int16_t, int16_t>, Refusals> refused_ CAIRN_GUARDED_BY(refused_mutex_) = {
      {{static_cast<int16_t>(kafka::ApiKey::kProduce),
        static_cast<int16_t>(kafka::ErrorCode::kMessageTooLarge)},
       {}}};
  LogGate unsupported_gate_;
  LogGate closed_gate_;
};

}  // namespace cairn::monitoring
