// The admin client's successors of Metadata: the brokers alone, and the partitions page by page. As
// messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/uuid.h"
#include "kafka/api_table.h"
#include "kafka/fields.h"
#include "kafka/messages_admin.h"

namespace cairn::kafka {

// The endpoint types of KIP-919.
inline constexpr int8_t kBrokerEndpoint = 1;
inline constexpr int8_t kControllerEndpoint = 2;

struct DescribeClusterRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeCluster;

  bool with_cluster_operations = false;
  int8_t endpoint_type = kBrokerEndpoint;
  bool with_fenced = false;

  static void Fields(auto& self, auto& v) {
    v("with_cluster_operations", self.with_cluster_operations);
    v("endpoint_type", self.endpoint_type, Since(1));
    v("with_fenced", self.with_fenced, Since(2));
  }
};

struct DescribeClusterResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeCluster;

  struct Node {
    int32_t id = -1;
    std::string_view host;
    int32_t port = 0;
    std::optional<std::string_view> rack;
    bool is_fenced = false;  // a member that clients cannot use now

    static void Fields(auto& self, auto& v) {
      v("id", self.id);
      v("host", self.host);
      v("port", self.port);
      v("rack", self.rack);
      v("is_fenced", self.is_fenced, Since(2));
    }
  };

  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  int8_t endpoint_type = kBrokerEndpoint;
  std::string_view cluster_id;
  int32_t controller_id = -1;
  std::vector<Node> nodes;
  int32_t operations = kNoOperations;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("error_text", self.error_text);
    v("endpoint_type", self.endpoint_type, Since(1));
    v("cluster_id", self.cluster_id);
    v("controller_id", self.controller_id);
    v("nodes", self.nodes);
    v("operations", self.operations);
  }
};

// The first partition of a page.
struct PartitionCursor {
  std::string_view topic;
  int32_t partition = 0;

  static void Fields(auto& self, auto& v) {
    v("name", self.topic);
    v("partition", self.partition);
  }
};

struct DescribeTopicPartitionsRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeTopicPartitions;

  struct Topic {
    std::string_view name;

    static void Fields(auto& self, auto& v) { v("name", self.name); }
  };

  std::vector<Topic> topics;  // empty: all
  int32_t max_partitions = 2000;
  std::optional<PartitionCursor> cursor;

  static void Fields(auto& self, auto& v) {
    v("topics", self.topics);
    v("max_partitions", self.max_partitions);
    v("cursor", self.cursor);
  }
};

struct DescribeTopicPartitionsResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeTopicPartitions;

  struct Partition : MetadataResponse::Partition {
    // Replicas that may lead although they are out of sync (KIP-966).
    std::optional<std::vector<int32_t>> eligible;
    std::optional<std::vector<int32_t>> last_eligible;

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("partition", self.partition);
      v("leader_id", self.leader_id);
      v("leader_epoch", self.leader_epoch);
      v("replicas", self.replicas);
      v("in_sync", self.in_sync);
      v("eligible", self.eligible);
      v("last_eligible", self.last_eligible);
      v("offline", self.offline);
    }
  };
  struct Topic {
    int16_t error = 0;
    std::optional<std::string_view> name;
    base::Uuid topic_id;
    bool internal = false;
    std::vector<Partition> partitions;
    int32_t operations = kNoOperations;

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("name", self.name);
      v("topic_id", self.topic_id);
      v("internal", self.internal);
      v("partitions", self.partitions);
      v("operations", self.operations);
    }
  };

  int32_t throttle_ms = 0;
  std::vector<Topic> topics;
  std::optional<PartitionCursor> next_cursor;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("topics", self.topics);
    v("next_cursor", self.next_cursor);
  }
};

}  // namespace cairn::kafka
