#include "monitoring/partition_sums.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <map>

#include "base/strings.h"

namespace cairn::monitoring {
namespace {

constexpr std::string_view kTopicLabel = "topic=\"";
constexpr std::string_view kPartitionLabel = "\",partition=\"";
constexpr std::string_view kCommittedMetric = "cairn_group_committed_offset";
constexpr std::string_view kGroupLagMetric = "cairn_group_lag_records";
constexpr double kUnknownValue = std::numeric_limits<double>::quiet_NaN();

class SeriesSums {
 public:
  // False for a line that stays. Labels are found from the end, because a group name is any text.
  bool Add(std::string_view line, const KeptSeries& kept) {
    const size_t topic_end = line.rfind(kPartitionLabel);
    if (topic_end == std::string_view::npos) return false;
    const size_t label = line.rfind(kTopicLabel, topic_end);
    if (label == std::string_view::npos) return false;
    const size_t topic_at = label + kTopicLabel.size();
    const std::string_view metric = line.substr(0, line.find('{'));
    if (kept.metrics.contains(metric)) return false;
    const bool of_group = label > metric.size() + 1;
    if (!of_group && kept.topics.contains(line.substr(topic_at, topic_end - topic_at)))
      return false;
    const size_t space = line.rfind(' ');
    double value = 0;
    if (std::from_chars(line.data() + space + 1, line.data() + line.size(), value).ec !=
        std::errc()) {
      value = kUnknownValue;
    }
    AddTerm(std::string(line.substr(0, of_group ? topic_end : topic_at)), value);
    const std::string_view labels = line.substr(metric.size(), space - metric.size());
    if (metric == kCommittedMetric) committed_.insert(labels);
    if (metric == kGroupLagMetric) with_lag_.insert(labels);
    return true;
  }

  void AppendTo(std::string& text) {
    for (const std::string_view labels : committed_) {
      if (with_lag_.contains(labels)) continue;
      AddTerm(base::StrCat(kGroupLagMetric, labels.substr(0, labels.rfind(kPartitionLabel))),
              kUnknownValue);
    }
    for (const auto& [series, sum] : sums_) {
      char digits[32];  // the shortest exact form of a double has up to 24
      char* const end = std::to_chars(digits, digits + sizeof digits, sum.value).ptr;
      text += base::StrCat(series, "\",partitions=\"", sum.terms, "\"} ",
                           std::isnan(sum.value) ? "NaN" : std::string(digits, end), "\n");
    }
  }

 private:
  struct Sum {
    double value = 0;
    size_t terms = 0;
  };

  void AddTerm(const std::string& series, double value) {
    Sum& sum = sums_[series];
    sum.value += value;
    ++sum.terms;
  }

  std::map<std::string, Sum> sums_;  // by the start of their lines
  std::set<std::string_view> committed_;
  std::set<std::string_view> with_lag_;
};

}  // namespace

std::string SumPartitions(std::string_view scrape, const KeptSeries& kept) {
  std::string text;
  SeriesSums sums;
  while (!scrape.empty()) {
    const std::string_view line = scrape.substr(0, scrape.find('\n'));
    scrape.remove_prefix(std::min(scrape.size(), line.size() + 1));
    if (!line.starts_with('#') && !sums.Add(line, kept)) text.append(line).push_back('\n');
  }
  sums.AppendTo(text);
  return text;
}

}  // namespace cairn::monitoring
