// The requests of share consumers (KIP-932). As messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "kafka/messages_common.h"
#include "kafka/messages_consumer_group.h"

namespace cairn::kafka {

struct ShareGroupHeartbeatRequest {
  static constexpr ApiKey kApi = ApiKey::kShareGroupHeartbeat;

  std::string_view group;
  std::string_view member;
  int32_t member_epoch = 0;
  std::optional<std::string_view> rack_id;
  std::optional<std::vector<std::string_view>> topic_names;  // null: unchanged

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("member", self.member);
    v("member_epoch", self.member_epoch);
    v("rack_id", self.rack_id);
    v("topic_names", self.topic_names);
  }
};

struct ShareGroupHeartbeatResponse {
  static constexpr ApiKey kApi = ApiKey::kShareGroupHeartbeat;

  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  std::optional<std::string_view> member;
  int32_t member_epoch = 0;
  int32_t heartbeat_ms = 0;
  std::optional<ConsumerGroupHeartbeatResponse::Assignment> assignment;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("error_text", self.error_text);
    v("member", self.member);
    v("member_epoch", self.member_epoch);
    v("heartbeat_ms", self.heartbeat_ms);
    v("assignment", self.assignment);
  }
};

struct AcknowledgedTopic {
  struct Batch {
    int64_t first_offset = 0;
    int64_t last_offset = 0;
    FewOf<int8_t> types;  // one for all offsets, or one for each

    static void Fields(auto& self, auto& v) {
      v("first_offset", self.first_offset);
      v("last_offset", self.last_offset);
      v("types", self.types);
    }
  };
  struct Partition {
    int32_t partition = 0;
    std::vector<Batch> batches;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("batches", self.batches);
    }
  };
  base::Uuid topic_id;
  std::vector<Partition> partitions;

  static void Fields(auto& self, auto& v) {
    v("topic_id", self.topic_id);
    v("partitions", self.partitions);
  }
};

struct ShareFetchRequest {
  static constexpr ApiKey kApi = ApiKey::kShareFetch;

  std::optional<std::string_view> group;
  std::optional<std::string_view> member;
  int32_t session_epoch = 0;  // 0 opens the session, and -1 closes it
  int32_t max_wait_ms = 0;
  int32_t min_bytes = 0;
  int32_t max_bytes = INT32_MAX;
  int32_t max_records = 0;
  int32_t batch_size = 0;
  int8_t mode = 0;
  bool renews = false;
  std::vector<AcknowledgedTopic> topics;
  std::vector<AssignedTopic> forgotten;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("member", self.member);
    v("session_epoch", self.session_epoch);
    v("max_wait_ms", self.max_wait_ms);
    v("min_bytes", self.min_bytes);
    v("max_bytes", self.max_bytes);
    v("max_records", self.max_records);
    v("batch_size", self.batch_size);
    v("mode", self.mode, Since(2));
    v("renews", self.renews, Since(2));
    v("topics", self.topics);
    v("forgotten", self.forgotten);
  }
};

struct ShareFetchResponse {
  static constexpr ApiKey kApi = ApiKey::kShareFetch;

  struct Acquired {
    int64_t first_offset = 0;
    int64_t last_offset = 0;
    int16_t delivery_count = 0;

    static void Fields(auto& self, auto& v) {
      v("first_offset", self.first_offset);
      v("last_offset", self.last_offset);
      v("delivery_count", self.delivery_count);
    }
  };
  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;
    std::optional<std::string_view> error_text;
    int16_t ack_error = 0;
    std::optional<std::string_view> ack_error_text;
    CurrentLeader current_leader;
    Batches records;
    std::vector<Acquired> acquired;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("error", self.error);
      v("error_text", self.error_text);
      v("ack_error", self.ack_error);
      v("ack_error_text", self.ack_error_text);
      v("current_leader", self.current_leader);
      v("records", self.records);
      v("acquired", self.acquired);
    }
  };
  struct Topic {
    base::Uuid topic_id;
    std::vector<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("topic_id", self.topic_id);
      v("partitions", self.partitions);
    }
  };
  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  int32_t lock_ms = 0;
  std::vector<Topic> topics;
  std::vector<NodeEndpoint> node_endpoints;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("error_text", self.error_text);
    v("lock_ms", self.lock_ms);
    v("topics", self.topics);
    v("node_endpoints", self.node_endpoints);
  }
};

struct ShareAcknowledgeRequest {
  static constexpr ApiKey kApi = ApiKey::kShareAcknowledge;

  std::optional<std::string_view> group;
  std::optional<std::string_view> member;
  int32_t session_epoch = 0;
  bool renews = false;
  std::vector<AcknowledgedTopic> topics;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("member", self.member);
    v("session_epoch", self.session_epoch);
    v("renews", self.renews, Since(2));
    v("topics", self.topics);
  }
};

struct ShareAcknowledgeResponse {
  static constexpr ApiKey kApi = ApiKey::kShareAcknowledge;

  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;
    std::optional<std::string_view> error_text;
    CurrentLeader current_leader;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("error", self.error);
      v("error_text", self.error_text);
      v("current_leader", self.current_leader);
    }
  };
  struct Topic {
    base::Uuid topic_id;
    std::vector<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("topic_id", self.topic_id);
      v("partitions", self.partitions);
    }
  };
  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  int32_t lock_ms = 0;
  std::vector<Topic> topics;
  std::vector<NodeEndpoint> node_endpoints;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("error_text", self.error_text);
    v("lock_ms", self.lock_ms, Since(2));
    v("topics", self.topics);
    v("node_endpoints", self.node_endpoints);
  }
};

}  // namespace cairn::kafka
