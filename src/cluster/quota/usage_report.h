// The payload of calls::QuotaUsage: what a node holds under the prefixes that have quotas.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace cairn::cluster {

struct UsageReport {
  struct Usage {
    std::string prefix;
    uint64_t bytes = 0;

    template <typename Self, typename Visitor>
    static void Fields(Self& self, Visitor& v) {
      v("prefix", self.prefix);
      v("bytes", self.bytes);
    }
  };
  std::vector<Usage> topics = {};  // in the partitions that the node leads
  std::vector<Usage> groups = {};  // in the fullest of its coordinators

  template <typename Self, typename Visitor>
  static void Fields(Self& self, Visitor& v) {
    v("topics", self.topics);
    v("groups", self.groups);
  }
};

}  // namespace cairn::cluster
