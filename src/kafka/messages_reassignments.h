// Messages that move replicas and leaders, and describe the controller's quorum. As
// messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/uuid.h"
#include "kafka/api_table.h"
#include "kafka/fields.h"

namespace cairn::kafka {

struct NamedPartitions {
  std::string_view name;
  std::vector<int32_t> partitions = {};

  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("partitions", self.partitions);
  }
};

struct PartitionOutcomes {
  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;
    std::optional<std::string_view> error_text = {};

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("error", self.error);
      v("error_text", self.error_text);
    }
  };

  std::string_view name;
  std::vector<Partition> partitions = {};

  static void Fields(auto& self, auto& v) {
    v("name", self.name);
    v("partitions", self.partitions);
  }
};

struct ElectLeadersRequest {
  static constexpr ApiKey kApi = ApiKey::kElectLeaders;

  static constexpr int8_t kPreferred = 0;
  static constexpr int8_t kUnclean = 1;

  int8_t type = kPreferred;
  std::optional<std::vector<NamedPartitions>> topics;  // null: all
  int32_t timeout_ms = 0;

  static void Fields(auto& self, auto& v) {
    v("type", self.type, Since(1));
    v("topics", self.topics);
    v("timeout_ms", self.timeout_ms);
  }
};

struct ElectLeadersResponse {
  static constexpr ApiKey kApi = ApiKey::kElectLeaders;

  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::vector<PartitionOutcomes> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error, Since(1));
    v("topics", self.topics);
  }
};

struct AlterPartitionReassignmentsRequest {
  static constexpr ApiKey kApi = ApiKey::kAlterPartitionReassignments;

  struct Partition {
    int32_t partition = 0;
    std::optional<std::vector<int32_t>> replicas = {};  // null: cancel its move

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("replicas", self.replicas);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };

  int32_t timeout_ms = 0;
  bool may_change_factor = true;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("timeout_ms", self.timeout_ms);
    v("may_change_factor", self.may_change_factor, Since(1));
    v("topics", self.topics);
  }
};

struct AlterPartitionReassignmentsResponse {
  static constexpr ApiKey kApi = ApiKey::kAlterPartitionReassignments;

  int32_t throttle_ms = 0;
  bool may_change_factor = true;
  int16_t error = 0;
  std::optional<std::string_view> error_text = {};
  std::vector<PartitionOutcomes> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("may_change_factor", self.may_change_factor, Since(1));
    v("error", self.error);
    v("error_text", self.error_text);
    v("topics", self.topics);
  }
};

struct ListPartitionReassignmentsRequest {
  static constexpr ApiKey kApi = ApiKey::kListPartitionReassignments;

  int32_t timeout_ms = 0;
  std::optional<std::vector<NamedPartitions>> topics;  // null: all

  static void Fields(auto& self, auto& v) {
    v("timeout_ms", self.timeout_ms);
    v("topics", self.topics);
  }
};

struct ListPartitionReassignmentsResponse {
  static constexpr ApiKey kApi = ApiKey::kListPartitionReassignments;

  struct Partition {
    int32_t partition = 0;
    std::vector<int32_t> replicas = {};  // including those that are added and removed
    std::vector<int32_t> adding = {};
    std::vector<int32_t> removing = {};

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("replicas", self.replicas);
      v("adding", self.adding);
      v("removing", self.removing);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };

  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text = {};
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("error_text", self.error_text);
    v("topics", self.topics);
  }
};

// The name by which tools ask for the controller's log.
inline constexpr std::string_view kMetadataTopic = "__cluster_metadata";

struct DescribeQuorumRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeQuorum;

  struct Partition {
    int32_t partition = 0;

    static void Fields(auto& self, auto& v) { v("partition", self.partition); }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };

  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) { v("topics", self.topics); }
};

struct DescribeQuorumResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeQuorum;

  struct Replica {
    int32_t id = 0;
    int64_t log_end = -1;
    int64_t fetched_ms = -1;
    int64_t caught_up_ms = -1;
    base::Uuid directory_id = {};

    static void Fields(auto& self, auto& v) {
      v("id", self.id);
      v("directory_id", self.directory_id, Since(2));
      v("log_end", self.log_end);
      v("fetched_ms", self.fetched_ms, Since(1));
      v("caught_up_ms", self.caught_up_ms, Since(1));
    }
  };
  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;
    int32_t leader_id = -1;
    int32_t leader_epoch = -1;
    int64_t high_watermark = -1;
    std::vector<Replica> voters = {};
    std::vector<Replica> observers = {};
    std::optional<std::string_view> error_text = {};

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("error", self.error);
      v("error_text", self.error_text, Since(2));
      v("leader_id", self.leader_id);
      v("leader_epoch", self.leader_epoch);
      v("high_watermark", self.high_watermark);
      v("voters", self.voters);
      v("observers", self.observers);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };
  struct Listener {
    std::string_view name;
    std::string_view host;
    uint16_t port = 0;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("host", self.host);
      v("port", self.port);
    }
  };
  struct Node {
    int32_t id = 0;
    std::vector<Listener> listeners = {};

    static void Fields(auto& self, auto& v) {
      v("id", self.id);
      v("listeners", self.listeners);
    }
  };

  int16_t error = 0;
  std::optional<std::string_view> error_text = {};
  std::vector<Topic> topics = {};
  std::vector<Node> nodes = {};

  static void Fields(auto& self, auto& v) {
    v("error", self.error);
    v("error_text", self.error_text, Since(2));
    v("topics", self.topics);
    v("nodes", self.nodes, Since(2));
  }
};

}  // namespace cairn::kafka
