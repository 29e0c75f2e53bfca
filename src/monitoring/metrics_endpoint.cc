#include "monitoring/metrics_endpoint.h"

#include <array>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_split.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "http/query.h"
#include "monitoring/metrics_history.h"
#include "monitoring/partition_sums.h"
#include "telemetry/prometheus_text.h"

namespace cairn::monitoring {

namespace {

int StatusOf(const absl::Status& error) {
  switch (error.code()) {
    case absl::StatusCode::kInvalidArgument:
      return 400;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
      return 503;
    default:
      return 500;
  }
}

http::Response ToResponse(absl::StatusOr<std::string> text) {
  if (!text.ok()) {
    return {.status = StatusOf(text.status()),
            .body = base::StrCat(base::StdView(text.status().message()), "\n")};
  }
  return {.content_type = std::string(telemetry::kPrometheusTextType), .body = *std::move(text)};
}

constexpr std::array<std::string_view, 4> kMetricsParameters = {"node", "names", "topics", "whole"};

std::optional<KeptSeries> KeptSeriesOf(const http::Query& query) {
  const std::string* const topics = query.Find("topics");
  if (topics == nullptr) return std::nullopt;
  KeptSeries kept;
  kept.topics = absl::StrSplit(*topics, ',');
  if (const std::string* whole = query.Find("whole")) kept.metrics = absl::StrSplit(*whole, ',');
  return kept;
}

}  // namespace

void MetricsEndpoint::AddTo(const GuardedRoutes& routes) {
  using What = cluster::Inquiry::What;
  routes.AddSlow("/metrics", operations::kDescribeCluster, Answer({.what = What::kMetrics}));
  routes.AddSlow("/history.txt", operations::kDescribeCluster,
                 Answer({.what = What::kDiagnostics, .names = {std::string(kHistoryQuestion)}}));
}

http::RouteTable::SlowHandler MetricsEndpoint::Answer(cluster::Inquiry inquiry) const {
  return [this, inquiry = std::move(inquiry)](const http::Request& request,
                                              http::RouteTable::Respond respond) {
    const absl::Status meant = own_hosts_ ? own_hosts_->CheckBrowser(request) : absl::OkStatus();
    if (!meant.ok()) return respond(RefuseAsText(meant));
    Ask(request.query, inquiry, std::move(respond));
  };
}

void MetricsEndpoint::Ask(const std::string& query, cluster::Inquiry inquiry,
                          http::RouteTable::Respond respond) const {
  const auto parsed = http::Query::Parse(query, kMetricsParameters);
  if (!parsed.ok()) return respond(ToResponse(parsed.status()));
  const auto node = parsed->Number("node", 0, 1, std::numeric_limits<int32_t>::max());
  if (!node.ok()) return respond(ToResponse(node.status()));
  const std::string* const names = parsed->Find("names");
  if (names != nullptr && inquiry.names.empty()) {
    inquiry.names = absl::StrSplit(*names, ',');
  }
  ask_node_(NodeId(static_cast<int32_t>(*node)), std::move(inquiry),
            [kept = KeptSeriesOf(*parsed),
             respond = std::move(respond)](absl::StatusOr<std::string> text) mutable {
              if (text.ok() && kept) text = SumPartitions(*text, *kept);
              respond(ToResponse(std::move(text)));
            });
}

}  // namespace cairn::monitoring
