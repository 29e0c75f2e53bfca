#include "monitoring/kafka_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <vector>

namespace cairn::monitoring {
namespace {

class CollectingTracer final : public telemetry::HeadTracer {
 public:
  base::TraceContext Begin(const base::TraceContext& /*caller*/) override {
    base::TraceContext context;
    context.trace_id[0] = context.span_id[0] = 1;
    context.sampled = ++begun_ % 2 == 1;
    return context;
  }
  base::TraceContext ChildOf(const base::TraceContext& parent) override { return parent; }
  void End(telemetry::Span span) override { spans.push_back(std::move(span)); }

  std::vector<telemetry::Span> spans;

 private:
  int begun_ = 0;
};

TEST(KafkaLogTest, TracesTheRequestsThatAreChosen) {
  std::ostringstream lines;
  const auto logger = Logger::ToStream(lines, LogLevel::kInfo, LogFormat::kJson);
  CollectingTracer tracer;
  KafkaLog log(*logger);
  const kafka_rpc::RequestOutcome fetch{.api = static_cast<int16_t>(kafka::ApiKey::kFetch),
                                        .version = 11,
                                        .client_id = "billing",
                                        .duration_ns = 5'000};
  log.OnRequest(fetch);  // tracing is still off
  log.TraceTo(&tracer);
  log.OnRequest(fetch);
  log.OnRequest(fetch);
  ASSERT_EQ(tracer.spans.size(), 1u);
  EXPECT_EQ(tracer.spans[0].name, "Fetch");
  EXPECT_EQ(tracer.spans[0].end_ns - tracer.spans[0].start_ns, 5'000);
  EXPECT_EQ(std::get<std::string>(tracer.spans[0].attributes[1].value), "billing");
}

}  // namespace
}  // namespace cairn::monitoring
