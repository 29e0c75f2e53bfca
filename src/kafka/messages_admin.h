// What clients ask of the cluster itself: versions, nodes, topics. As messages_produce.h.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <vector>

#include "base/uuid.h"
#include "kafka/api_table.h"
#include "kafka/fields.h"

namespace cairn::kafka {

// A set of allowed operations that was not asked for.
inline constexpr int32_t kNoOperations = std::numeric_limits<int32_t>::min();

struct ApiVersionsRequest {
  static constexpr ApiKey kApi = ApiKey::kApiVersions;

  std::string_view software;
  std::string_view software_version;
  // The node that the client expects at this address (KIP-1242): both or none.
  std::optional<std::string_view> cluster_id = {};
  int32_t node_id = -1;

  static void Fields(auto& self, auto& v) {
    v("software", self.software, Since(3));
    v("software_version", self.software_version, Since(3));
    v("cluster_id", self.cluster_id, Since(5));
    v("id", self.node_id, Since(5));
  }
};

struct ApiVersionsResponse {
  static constexpr ApiKey kApi = ApiKey::kApiVersions;

  struct Api {
    int16_t key = 0;
    int16_t min = 0;
    int16_t max = 0;

    static void Fields(auto& self, auto& v) {
      v("key", self.key);
      v("min", self.min);
      v("max", self.max);
    }
  };
  struct SupportedFeature {
    std::string_view name;
    int16_t min = 0;
    int16_t max = 0;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("min", self.min);
      v("max", self.max);
    }
  };
  struct FinalizedFeature {
    std::string_view name;
    int16_t max = 0;
    int16_t min = 0;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("max", self.max);
      v("min", self.min);
    }
  };

  int16_t error = 0;
  std::vector<Api> apis;
  int32_t throttle_ms = 0;
  Tagged<std::vector<SupportedFeature>> supported_features;
  Tagged<int64_t> features_epoch;
  Tagged<std::vector<FinalizedFeature>> finalized_features;

  static void Fields(auto& self, auto& v) {
    v("error", self.error);
    v("apis", self.apis);
    v("throttle_ms", self.throttle_ms, Since(1));
    v("supported_features", self.supported_features, Since(3).Tag(0));
    v("features_epoch", self.features_epoch, Since(3).Tag(1));
    v("finalized_features", self.finalized_features, Since(3).Tag(2));
  }
};

struct MetadataRequest {
  static constexpr ApiKey kApi = ApiKey::kMetadata;

  struct Topic {
    base::Uuid topic_id;
    std::optional<std::string_view> name;

    static void Fields(auto& self, auto& v) {
      v("topic_id", self.topic_id, Since(10));
      v("name", self.name, Nullable(10));
    }
  };

  std::optional<std::vector<Topic>> topics;
  bool auto_create = true;
  bool with_cluster_operations = false;
  bool with_topic_operations = false;

  static void Fields(auto& self, auto& v) {
    v("topics", self.topics, Nullable(1));
    v("auto_create", self.auto_create, Since(4));
    v("with_cluster_operations", self.with_cluster_operations, Since(8).Until(10));
    v("with_topic_operations", self.with_topic_operations, Since(8));
  }
};

struct MetadataResponse {
  static constexpr ApiKey kApi = ApiKey::kMetadata;

  struct Node {
    int32_t id = -1;
    std::string_view host;
    int32_t port = 0;
    std::optional<std::string_view> rack;

    static void Fields(auto& self, auto& v) {
      v("id", self.id);
      v("host", self.host);
      v("port", self.port);
      v("rack", self.rack, Since(1));
    }
  };
  struct Partition {
    int16_t error = 0;
    int32_t partition = 0;
    int32_t leader_id = -1;
    int32_t leader_epoch = -1;
    std::vector<int32_t> replicas;
    std::vector<int32_t> in_sync;
    std::vector<int32_t> offline;

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("partition", self.partition);
      v("leader_id", self.leader_id);
      v("leader_epoch", self.leader_epoch, Since(7));
      v("replicas", self.replicas);
      v("in_sync", self.in_sync);
      v("offline", self.offline, Since(5));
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
      v("name", self.name, Nullable(12));
      v("topic_id", self.topic_id, Since(10));
      v("internal", self.internal, Since(1));
      v("partitions", self.partitions);
      v("operations", self.operations, Since(8));
    }
  };

  int32_t throttle_ms = 0;
  std::vector<Node> nodes;
  std::optional<std::string_view> cluster_id;
  int32_t controller_id = -1;
  std::vector<Topic> topics;
  int32_t cluster_operations = kNoOperations;
  int16_t error = 0;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms, Since(3));
    v("nodes", self.nodes);
    v("cluster_id", self.cluster_id, Since(2));
    v("controller_id", self.controller_id, Since(1));
    v("topics", self.topics);
    v("operations", self.cluster_operations, Since(8).Until(10));
    v("error", self.error, Since(13));
  }
};

struct CreateTopicsRequest {
  static constexpr ApiKey kApi = ApiKey::kCreateTopics;

  struct Assignment {
    int32_t partition = 0;
    std::vector<int32_t> nodes;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("nodes", self.nodes);
    }
  };
  struct Config {
    std::string_view name;
    std::optional<std::string_view> value;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("value", self.value);
    }
  };
  struct Topic {
    std::string_view name;
    int32_t partition_count = -1;
    int16_t replication_factor = -1;
    std::vector<Assignment> assignments;
    std::vector<Config> configs;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partition_count", self.partition_count);
      v("replication_factor", self.replication_factor);
      v("assignments", self.assignments);
      v("configs", self.configs);
    }
  };

  std::vector<Topic> topics;
  int32_t timeout_ms = 60'000;
  bool validate_only = false;

  static void Fields(auto& self, auto& v) {
    v("topics", self.topics);
    v("timeout_ms", self.timeout_ms);
    v("validate_only", self.validate_only);
  }
};

struct CreateTopicsResponse {
  static constexpr ApiKey kApi = ApiKey::kCreateTopics;

  struct Config {
    std::string_view name;
    std::optional<std::string_view> value;
    bool read_only = false;
    int8_t source = -1;
    bool secret = false;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("value", self.value);
      v("read_only", self.read_only);
      v("source", self.source);
      v("secret", self.secret);
    }
  };
  struct Topic {
    std::string_view name;
    base::Uuid topic_id;
    int16_t error = 0;
    std::optional<std::string_view> error_text;
    Tagged<int16_t> config_error;
    int32_t partition_count = -1;
    int16_t replication_factor = -1;
    std::optional<std::vector<Config>> configs;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("topic_id", self.topic_id, Since(7));
      v("error", self.error);
      v("error_text", self.error_text);
      v("config_error", self.config_error, Since(5).Tag(0));
      v("partition_count", self.partition_count, Since(5));
      v("replication_factor", self.replication_factor, Since(5));
      v("configs", self.configs, Since(5));
    }
  };

  int32_t throttle_ms = 0;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("topics", self.topics);
  }
};

struct DeleteTopicsRequest {
  static constexpr ApiKey kApi = ApiKey::kDeleteTopics;

  struct Topic {
    std::optional<std::string_view> name;  // or its id
    base::Uuid topic_id;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("topic_id", self.topic_id);
    }
  };

  std::vector<Topic> topics;
  std::vector<std::string_view> topic_names;
  int32_t timeout_ms = 60'000;

  static void Fields(auto& self, auto& v) {
    v("topics", self.topics, Since(6));
    v("topic_names", self.topic_names, Until(5));
    v("timeout_ms", self.timeout_ms);
  }
};

struct DeleteTopicsResponse {
  static constexpr ApiKey kApi = ApiKey::kDeleteTopics;

  struct Topic {
    std::optional<std::string_view> name;
    base::Uuid topic_id;
    int16_t error = 0;
    std::optional<std::string_view> error_text;

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Nullable(6));
      v("topic_id", self.topic_id, Since(6));
      v("error", self.error);
      v("error_text", self.error_text, Since(5));
    }
  };

  int32_t throttle_ms = 0;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("topics", self.topics);
  }
};

}  // namespace cairn::kafka
