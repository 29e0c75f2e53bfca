// The topics of the source cluster: their identities, leaders and configs.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/uuid.h"
#include "mirror/source/kafka_client.h"

namespace cairn::mirror {

// A source partition and its leader.
struct Route {
  std::string topic;
  base::Uuid topic_id;  // nil: the source has no topic ids
  int32_t partition = 0;
  std::string address;  // "": the partition has no leader
  int32_t leader_epoch = kafka::kNoEpoch;

  // "orders/2".
  std::string name() const;

  friend bool operator==(const Route&, const Route&) = default;
};

struct SourceTopic {
  absl::Status status;
  std::string id;                 // "": the source has no topic ids
  std::vector<Route> partitions;  // by number
};

struct SourceMetadata {
  std::string cluster_id;
  std::vector<std::string> brokers;
  std::map<std::string, SourceTopic> topics;
};

// The topics in `names` that exist, or all topics if `names` is empty.
absl::StatusOr<SourceMetadata> ReadMetadata(KafkaClient& kafka,
                                            const std::vector<std::string>& names);

using Configs = std::map<std::string, std::string>;

// The effective configs of each topic in `names`; from cairn, also those of broker/record_limit.h.
std::map<std::string, absl::StatusOr<Configs>> ReadConfigs(KafkaClient& kafka,
                                                           const std::vector<std::string>& names);

}  // namespace cairn::mirror
