#include "monitoring/metrics_history.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/strings.h"

namespace cairn::monitoring {
namespace {

using telemetry::HistogramValue;
using telemetry::Metric;
using telemetry::MetricSpec;

constexpr Metric kKept[] = {
    Metric::kProducedRecords, Metric::kProducedBytes,   Metric::kConsumedRecords,
    Metric::kConsumedBytes,   Metric::kRaftFollowerLag, Metric::kProduceDuration,
    Metric::kFsyncDuration,   Metric::kRpcRequests,     Metric::kDiskFree,
};
constexpr std::string_view kKeptLabel = "code";

std::string KeptLabelOf(const MetricSpec& spec, const telemetry::Sample& sample) {
  for (size_t i = 0; i < sample.labels.size(); ++i) {
    if (spec.labels[i] == kKeptLabel) {
      return base::StrCat("{", kKeptLabel, "=\"", sample.labels[i], "\"}");
    }
  }
  return "";
}

void AppendHistogram(const MetricSpec& spec, const std::vector<uint64_t>& counts,
                     std::string& text) {
  uint64_t up_to = 0;
  for (size_t i = 0; i < counts.size(); ++i) {
    up_to += counts[i];
    const std::string bound = i < spec.buckets.size()
                                  ? base::StrCat(static_cast<double>(spec.buckets[i]) * spec.scale)
                                  : "+Inf";
    text += base::StrCat(spec.name, "_bucket{le=\"", bound, "\"} ", up_to, "\n");
  }
}

}  // namespace

std::string Summed(const telemetry::Samples& samples) {
  std::string text;
  for (const Metric metric : kKept) {
    const MetricSpec& spec = telemetry::SpecOf(metric);
    std::map<std::string, double> sums;  // by the label that is kept
    std::vector<uint64_t> counts;
    for (const telemetry::Sample& sample : samples.of(metric)) {
      if (const auto* histogram = std::get_if<HistogramValue>(&sample.value)) {
        counts.resize(std::max(counts.size(), histogram->counts.size()));
        for (size_t i = 0; i < histogram->counts.size(); ++i) counts[i] += histogram->counts[i];
      } else {
        sums[KeptLabelOf(spec, sample)] += std::get<double>(sample.value);
      }
    }
    for (const auto& [label, sum] : sums) {
      text += base::StrCat(spec.name, label, " ", static_cast<int64_t>(sum), "\n");
    }
    AppendHistogram(spec, counts, text);
  }
  return text;
}

void MetricsHistory::Start() {
  scope_.Post([this] { Plan(); });
}

void MetricsHistory::Plan() {
  const int64_t rest_ms = kEveryMs - clock_.WallMs() % kEveryMs;
  scope_.After(rest_ms * 1'000'000, [this] { Read(); });
}

void MetricsHistory::Read() {
  std::string reading = base::StrCat("# AT ", clock_.WallMs(), "\n", Summed(registry_.Collect()));
  {
    const base::MutexLock lock(mutex_);
    readings_.push_back(std::move(reading));
    if (readings_.size() > kReadings) readings_.pop_front();
  }
  Plan();
}

void MetricsHistory::Stop(absl::AnyInvocable<void()> done) {
  scope_.Stop();
  scope_.executor().Post(std::move(done));
}

std::string MetricsHistory::Text() const {
  const base::MutexLock lock(mutex_);
  std::string text;
  for (const std::string& reading : readings_) text += reading;
  return text;
}

}  // namespace cairn::monitoring
