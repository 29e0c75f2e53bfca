#include "groups/withheld_topics.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "kafka/subscription.h"

namespace cairn::groups {
namespace {

// The assignors that come with the clients. Their members accept any assignment.
constexpr std::string_view kStockAssignors[] = {
    "range",
    "roundrobin",
    "sticky",
    "cooperative-sticky",
    "RoundRobinAssigner",  // KafkaJS
    "rack-affinity",       // kafka-go
};

}  // namespace

std::optional<SyncRequest> WithoutHeldTopics(const SyncRequest& request,
                                             std::string_view protocol_type,
                                             std::string_view assignor,
                                             const TopicCatalog& catalog) {
  if (protocol_type != kafka::kConsumerProtocol ||
      !std::ranges::contains(kStockAssignors, assignor)) {
    return std::nullopt;
  }

  SyncRequest changed = request;
  std::set<std::string> withheld;
  bool has_others = false;
  for (auto& entry : changed.assignments) {
    auto topics = kafka::DecodeAssignment(entry.second);
    if (!topics.ok()) return std::nullopt;
    const auto removed = std::erase_if(*topics, [&](const kafka::TopicPartitions& one) {
      if (!catalog.IsWithheld(one.topic)) return false;
      withheld.insert(one.topic);
      return true;
    });
    has_others = has_others || !topics->empty();
    if (removed > 0) entry.second = kafka::ReplacePartitions(entry.second, *std::move(topics));
  }

  if (withheld.empty() || !has_others) return std::nullopt;
  changed.withheld.assign(withheld.begin(), withheld.end());
  return changed;
}

}  // namespace cairn::groups
