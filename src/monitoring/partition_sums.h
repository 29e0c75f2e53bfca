// Shortens a scrape for a reader that shows only some topics. Pure.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

namespace cairn::monitoring {

// The series with a partition label that stay as they are.
struct KeptSeries {
  std::set<std::string, std::less<>> topics;
  std::set<std::string, std::less<>> metrics;  // of all topics
};

// Replaces the other such series of `scrape` by sums, and drops its comments. Partitions give one
// sum for each metric, with an empty topic label. Consumer groups give one for each group and
// topic, and a lag is NaN if a committed partition has none. The label `partitions` counts the
// terms.
std::string SumPartitions(std::string_view scrape, const KeptSeries& kept);

}  // namespace cairn::monitoring
