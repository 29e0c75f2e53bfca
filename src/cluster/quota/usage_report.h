// The payload of calls::QuotaUsage: what a node holds under the prefixes that have quotas.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "kafka/fields.h"

namespace cairn::cluster {

struct UsageReport {
  struct Usage {
    std::string prefix;
    uint64_t bytes = 0;

    static void Fields(auto& self, auto& v) {
      v("prefix", self.prefix);
      v("bytes", self.bytes);
    }
  };
  struct Partition {
    GroupId group;
    Term term;
    uint64_t bytes = 0;

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("term", self.term);
      v("bytes", self.bytes);
    }
  };
  std::vector<Usage> topics = {};  // in the partitions that the node leads
  std::vector<Usage> groups = {};  // in the fullest of its coordinators
  // The partitions that `topics` sums up. Release 0.4 sends and reads only the sums.
  kafka::Tagged<std::vector<Partition>> partitions = {};

  static void Fields(auto& self, auto& v) {
    v("topics", self.topics);
    v("groups", self.groups);
    v("partitions", self.partitions, kafka::FieldRule().Tag(0));
  }
};

}  // namespace cairn::cluster
