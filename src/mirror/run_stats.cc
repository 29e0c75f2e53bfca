#include "mirror/run_stats.h"

#include <string_view>

#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "base/strings.h"

namespace cairn::mirror {
namespace {

std::string SecondsText(int64_t ms) {
  return absl::StrFormat("%.3f", static_cast<double>(ms) / 1000);
}

struct TopicMetric {
  std::string_view name;
  std::string_view help;
  std::string (*value)(const TopicStats&);
};

constexpr TopicMetric kTopicMetrics[] = {
    {"cairn_mirror_lag_offsets", "Source offsets that are not copied yet",
     [](const TopicStats& topic) { return base::StrCat(topic.lag_offsets); }},
    {"cairn_mirror_lag_seconds", "Time since the mirror last had everything that the source had",
     [](const TopicStats& topic) { return SecondsText(topic.lag_ms); }},
    {"cairn_mirror_stopped", "1 if the topic or one of its partitions needs an operator",
     [](const TopicStats& topic) { return std::string(topic.stopped_partitions > 0 ? "1" : "0"); }},
    {"cairn_mirror_records_total", "Records that this process has copied",
     [](const TopicStats& topic) { return base::StrCat(topic.records); }},
    {"cairn_mirror_bytes_total", "Bytes of the batches that this process has copied",
     [](const TopicStats& topic) { return base::StrCat(topic.bytes); }},
    {"cairn_mirror_lost_offsets_total", "Offsets that the source deleted before they were copied",
     [](const TopicStats& topic) { return base::StrCat(topic.lost_offsets); }},
};

std::string MetricHeader(std::string_view name, std::string_view help) {
  return base::StrCat("# HELP ", name, " ", help, "\n# TYPE ", name,
                      name.ends_with("_total") ? " counter\n" : " gauge\n");
}

}  // namespace

std::string MetricsText(const RunStats& stats) {
  std::string text = base::StrCat(
      MetricHeader("cairn_mirror_connected", "1 if both clusters answered the last topic refresh"),
      "cairn_mirror_connected ", stats.clusters_reachable ? 1 : 0, "\n",
      MetricHeader("cairn_mirror_groups_lag_seconds",
                   "Time since the offsets of all consumer groups were last copied"),
      "cairn_mirror_groups_lag_seconds ", SecondsText(stats.groups_lag_ms), "\n",
      MetricHeader("cairn_mirror_access_lag_seconds",
                   "Time for which users, ACLs and quotas could not be copied"),
      "cairn_mirror_access_lag_seconds ", SecondsText(stats.access_lag_ms), "\n");
  for (const TopicMetric& metric : kTopicMetrics) {
    text += MetricHeader(metric.name, metric.help);
    for (const TopicStats& topic : stats.topics) {
      const std::string label =
          absl::StrReplaceAll(topic.topic, {{"\\", "\\\\"}, {"\"", "\\\""}, {"\n", "\\n"}});
      text += base::StrCat(metric.name, "{topic=\"", label, "\"} ", metric.value(topic), "\n");
    }
  }
  return text;
}

}  // namespace cairn::mirror
