#include "monitoring/kafka_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/strings.h"
#include "env/posix.h"

namespace cairn::monitoring {

using telemetry::Metric;

namespace {

constexpr int kRefusedLinesPerMinute = 10;  // for an API and an error

std::string NameOf(int16_t api) {
  const kafka::Api* known = kafka::FindApi(api);
  return known == nullptr ? base::StrCat(api) : std::string(known->name);
}

}  // namespace

void KafkaLog::OnRequest(const kafka_rpc::RequestOutcome& outcome) {
  for (size_t i = 0; i < apis_.size(); ++i) {
    if (static_cast<int16_t>(kafka::kApis[i].key) != outcome.api) continue;
    apis_[i].requests.Add();
    apis_[i].duration_ns.Observe(std::max<int64_t>(outcome.duration_ns, 0));
    if (tracer_ != nullptr) Trace(kafka::kApis[i].name, outcome);
  }
  if (!logger_.Enabled(LogModule::kRpc, LogLevel::kDebug)) return;
  logger_.Log(LogModule::kRpc, LogLevel::kDebug, "kafka request",
              {{"api", NameOf(outcome.api)},
               {"version", int64_t{outcome.version}},
               {"client_id", std::string(outcome.client_id)},
               {"peer", std::string(outcome.peer)},
               {"subject", std::string(outcome.subject)},
               {"duration_ns", outcome.duration_ns}});
}

// Kafka's protocol has no field for a client's trace context.
void KafkaLog::Trace(std::string_view api, const kafka_rpc::RequestOutcome& outcome) {
  const base::TraceContext context = tracer_->Begin({});
  if (!context.sampled) return;
  const int64_t now_ns = env::SystemClock().MonotonicNs();
  tracer_->End({.name = api,
                .kind = telemetry::SpanKind::kServer,
                .context = context,
                .start_ns = now_ns - outcome.duration_ns,
                .end_ns = now_ns,
                .attributes = {{"messaging.system", std::string("kafka")},
                               {"messaging.client.id", std::string(outcome.client_id)},
                               {"network.protocol.name", std::string("kafka")},
                               {"network.protocol.version", base::StrCat(outcome.version)},
                               {"network.peer.address", std::string(outcome.peer)}}});
}

void KafkaLog::OnUnsupported(const kafka_rpc::RequestOutcome& outcome) {
  const auto key = static_cast<size_t>(static_cast<uint16_t>(outcome.api));
  unsupported_[std::min(key, kUnsupportedKeys)].Add();
  if (!logger_.Enabled(LogModule::kRpc, LogLevel::kInfo)) return;
  const int64_t held_back = unsupported_gate_.Pass();
  if (held_back < 0) return;
  logger_.Log(LogModule::kRpc, LogLevel::kInfo, "kafka request not supported",
              {{"api", NameOf(outcome.api)},
               {"version", int64_t{outcome.version}},
               {"client_id", std::string(outcome.client_id)},
               {"peer", std::string(outcome.peer)},
               {"not_logged", held_back}});
}

void KafkaLog::OnRefused(const kafka_rpc::RefusedPart& refused) {
  {
    const int64_t minute = env::SystemClock().MonotonicNs() / 60'000'000'000;
    const base::MutexLock lock(refused_mutex_);
    Refusals& same = refused_[{refused.api, refused.code}];
    ++same.count;
    if (minute != std::exchange(same.minute, minute)) same.lines = 0;
    if (++same.lines > kRefusedLinesPerMinute) return;
  }
  logger_.Log(LogModule::kRpc, LogLevel::kInfo, "kafka request refused",
              {{"api", NameOf(refused.api)},
               {"code", int64_t{refused.code}},
               {"about", std::string(refused.about)},
               {"why", std::string(refused.why)},
               {"client_id", std::string(refused.client_id)},
               {"peer", std::string(refused.peer)},
               {"subject", std::string(refused.subject)}});
}

void KafkaLog::OnClosed(std::string_view peer, std::string_view why) {
  if (!logger_.Enabled(LogModule::kRpc, LogLevel::kWarn)) return;
  const int64_t held_back = closed_gate_.Pass();
  if (held_back < 0) return;
  logger_.Log(LogModule::kRpc, LogLevel::kWarn, "kafka connection closed",
              {{"peer", std::string(peer)}, {"why", std::string(why)}, {"not_logged", held_back}});
}

void KafkaLog::AddTo(telemetry::Samples& samples) const {
  for (size_t i = 0; i < apis_.size(); ++i) {
    const std::string_view name = kafka::kApis[i].name;
    samples.Add(Metric::kKafkaRequests, apis_[i].requests.value(), {name});
    samples.Add(Metric::kKafkaDuration, apis_[i].duration_ns, {name});
  }
  {
    const base::MutexLock lock(refused_mutex_);
    for (const auto& [what, same] : refused_) {
      samples.Add(Metric::kKafkaRefused, same.count,
                  {NameOf(what.first), base::StrCat(what.second)});
    }
  }
  for (size_t key = 0; key < unsupported_.size(); ++key) {
    const uint64_t count = unsupported_[key].value();
    if (count == 0 && key != kUnsupportedKeys) continue;
    samples.Add(Metric::kKafkaUnsupported, count,
                {key == kUnsupportedKeys ? "other" : NameOf(static_cast<int16_t>(key))});
  }
}

}  // namespace cairn::monitoring
