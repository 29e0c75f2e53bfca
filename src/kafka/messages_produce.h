// What producers send, and what they get. See fields.h for how to read it; names are ours, the
// layouts those of Apache Kafka (clients/src/main/resources/common/message).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/uuid.h"
#include "kafka/api_table.h"
#include "kafka/fields.h"
#include "kafka/messages_common.h"

namespace cairn::kafka {

struct ProduceRequest {
  static constexpr ApiKey kApi = ApiKey::kProduce;

  struct Partition {
    int32_t partition = 0;
    std::optional<Bytes> records;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("records", self.records);
    }
  };
  struct Topic {
    std::string_view name;
    FewOf<Partition> partitions;
    base::Uuid topic_id = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Until(12));
      v("topic_id", self.topic_id, Since(13));
      v("partitions", self.partitions);
    }
  };

  std::optional<std::string_view> transaction;
  int16_t acks = 0;
  int32_t timeout_ms = 0;
  FewOf<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("transaction", self.transaction);
    v("acks", self.acks);
    v("timeout_ms", self.timeout_ms);
    v("topics", self.topics);
  }
};

struct ProduceResponse {
  static constexpr ApiKey kApi = ApiKey::kProduce;

  struct BadRecord {
    int32_t index = 0;
    std::optional<std::string_view> text;

    static void Fields(auto& self, auto& v) {
      v("index", self.index);
      v("text", self.text);
    }
  };
  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;
    int64_t base_offset = kNoOffset;
    int64_t append_time_ms = kNoTimestamp;
    int64_t log_start = kNoOffset;
    std::vector<BadRecord> bad_records;
    std::optional<std::string_view> error_text;
    Tagged<CurrentLeader> current_leader;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("error", self.error);
      v("base_offset", self.base_offset);
      v("append_time_ms", self.append_time_ms);
      v("log_start", self.log_start, Since(5));
      v("bad_records", self.bad_records, Since(8));
      v("error_text", self.error_text, Since(8));
      v("current_leader", self.current_leader, Since(10).Tag(0));
    }
  };
  struct Topic {
    std::string_view name;
    FewOf<Partition> partitions;
    base::Uuid topic_id = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Until(12));
      v("topic_id", self.topic_id, Since(13));
      v("partitions", self.partitions);
    }
  };

  FewOf<Topic> topics;
  int32_t throttle_ms = 0;
  Tagged<std::vector<NodeEndpoint>> node_endpoints;

  static void Fields(auto& self, auto& v) {
    v("topics", self.topics);
    v("throttle_ms", self.throttle_ms);
    v("node_endpoints", self.node_endpoints, Since(10).Tag(0));
  }
};

struct InitProducerIdRequest {
  static constexpr ApiKey kApi = ApiKey::kInitProducerId;

  std::optional<std::string_view> transaction;
  int32_t transaction_ms = 0;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;

  static void Fields(auto& self, auto& v) {
    v("transaction", self.transaction);
    v("transaction_ms", self.transaction_ms);
    v("producer_id", self.producer_id, Since(3));
    v("producer_epoch", self.producer_epoch, Since(3));
  }
};

struct InitProducerIdResponse {
  static constexpr ApiKey kApi = ApiKey::kInitProducerId;

  int32_t throttle_ms = 0;
  int16_t error = 0;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("producer_id", self.producer_id);
    v("producer_epoch", self.producer_epoch);
  }
};

}  // namespace cairn::kafka
