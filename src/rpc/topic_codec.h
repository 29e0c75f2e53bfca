// Between cairn.v1's topic messages and the broker's types.
#pragma once

#include "absl/status/statusor.h"
#include "broker/topic.h"
#include "cairn/v1/admin.pb.h"
#include "cluster/node/node.h"

namespace cairn::rpc {

// The settings that a request asks `node` for. Errors: INVALID_ARGUMENT naming the Kafka config
// that is unknown or invalid; as cluster::Node::DescribeTopic for a topic that is altered.
absl::StatusOr<broker::TopicSettingsChange> ReadTopicSettings(
    cluster::Node& node, const v1::CreateTopicRequest& request);
absl::StatusOr<broker::TopicSettingsChange> ReadTopicSettings(cluster::Node& node,
                                                              const v1::AlterTopicRequest& request);

// Everything but the partitions.
void WriteTopic(const broker::TopicInfo& topic, v1::Topic& to);

}  // namespace cairn::rpc
