// What consumers send, and what they get. As messages_produce.h.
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

struct FetchRequest {
  static constexpr ApiKey kApi = ApiKey::kFetch;

  struct Partition {
    int32_t partition = 0;
    int32_t current_epoch = kNoEpoch;
    int64_t offset = 0;
    int32_t last_fetched_epoch = kNoEpoch;
    int64_t log_start = kNoOffset;
    int32_t max_bytes = 0;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("current_epoch", self.current_epoch, Since(9));
      v("offset", self.offset);
      v("last_fetched_epoch", self.last_fetched_epoch, Since(12));
      v("log_start", self.log_start, Since(5));
      v("max_bytes", self.max_bytes);
    }
  };
  struct Topic {
    std::string_view name;
    base::Uuid topic_id;
    FewOf<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Until(12));
      v("topic_id", self.topic_id, Since(13));
      v("partitions", self.partitions);
    }
  };
  struct Forgotten {
    std::string_view name;
    base::Uuid topic_id;
    std::vector<int32_t> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Until(12));
      v("topic_id", self.topic_id, Since(13));
      v("partitions", self.partitions);
    }
  };

  int32_t replica_id = -1;
  int32_t max_wait_ms = 0;
  int32_t min_bytes = 0;
  int32_t max_bytes = 0x7fffffff;
  int8_t isolation = 0;
  int32_t session_id = 0;
  int32_t session_epoch = -1;
  FewOf<Topic> topics;
  std::vector<Forgotten> forgotten;
  std::string_view rack_id;

  static void Fields(auto& self, auto& v) {
    v("replica_id", self.replica_id, Until(14));
    v("max_wait_ms", self.max_wait_ms);
    v("min_bytes", self.min_bytes);
    v("max_bytes", self.max_bytes);
    v("isolation", self.isolation);
    v("session_id", self.session_id, Since(7));
    v("session_epoch", self.session_epoch, Since(7));
    v("topics", self.topics);
    v("forgotten", self.forgotten, Since(7));
    v("rack_id", self.rack_id, Since(11));
  }
};

// Where the log of a reader and the leader's part.
struct DivergingEpoch {
  int32_t epoch = kNoEpoch;
  int64_t end_offset = kNoOffset;

  static void Fields(auto& self, auto& v) {
    v("epoch", self.epoch);
    v("end_offset", self.end_offset);
  }
};

struct FetchResponse {
  static constexpr ApiKey kApi = ApiKey::kFetch;

  struct Aborted {
    int64_t producer_id = -1;
    int64_t first_offset = kNoOffset;

    static void Fields(auto& self, auto& v) {
      v("producer_id", self.producer_id);
      v("first_offset", self.first_offset);
    }
  };
  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;
    int64_t high_watermark = kNoOffset;
    int64_t stable_offset = kNoOffset;
    int64_t log_start = kNoOffset;
    Tagged<DivergingEpoch> diverging_epoch;
    Tagged<CurrentLeader> current_leader;
    std::optional<std::vector<Aborted>> aborted;
    int32_t read_replica = -1;
    std::optional<Batches> records;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("error", self.error);
      v("high_watermark", self.high_watermark);
      v("stable_offset", self.stable_offset);
      v("log_start", self.log_start, Since(5));
      v("diverging_epoch", self.diverging_epoch, Since(12).Tag(0));
      v("current_leader", self.current_leader, Since(12).Tag(1));
      v("aborted", self.aborted);
      v("read_replica", self.read_replica, Since(11));
      v("records", self.records);
    }
  };
  struct Topic {
    std::string_view name;
    base::Uuid topic_id;
    FewOf<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Until(12));
      v("topic_id", self.topic_id, Since(13));
      v("partitions", self.partitions);
    }
  };

  int32_t throttle_ms = 0;
  int16_t error = 0;
  int32_t session_id = 0;
  FewOf<Topic> topics;
  Tagged<std::vector<NodeEndpoint>> node_endpoints;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error, Since(7));
    v("session_id", self.session_id, Since(7));
    v("topics", self.topics);
    v("node_endpoints", self.node_endpoints, Since(16).Tag(0));
  }
};

struct ListOffsetsRequest {
  static constexpr ApiKey kApi = ApiKey::kListOffsets;

  struct Partition {
    int32_t partition = 0;
    int32_t current_epoch = kNoEpoch;
    int64_t timestamp = 0;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("current_epoch", self.current_epoch, Since(4));
      v("timestamp", self.timestamp);
    }
  };
  struct Topic {
    std::string_view name;
    FewOf<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };

  int32_t replica_id = -1;
  int8_t isolation = 0;
  FewOf<Topic> topics;
  int32_t timeout_ms = 0;  // for reads by time; 0: none

  static void Fields(auto& self, auto& v) {
    v("replica_id", self.replica_id);
    v("isolation", self.isolation, Since(2));
    v("topics", self.topics);
    v("timeout_ms", self.timeout_ms, Since(10));
  }
};

struct ListOffsetsResponse {
  static constexpr ApiKey kApi = ApiKey::kListOffsets;

  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;
    int64_t timestamp = kNoTimestamp;
    int64_t offset = kNoOffset;
    int32_t leader_epoch = kNoEpoch;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("error", self.error);
      v("timestamp", self.timestamp);
      v("offset", self.offset);
      v("leader_epoch", self.leader_epoch, Since(4));
    }
  };
  struct Topic {
    std::string_view name;
    FewOf<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };

  int32_t throttle_ms = 0;
  FewOf<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms, Since(2));
    v("topics", self.topics);
  }
};

struct OffsetForLeaderEpochRequest {
  static constexpr ApiKey kApi = ApiKey::kOffsetForLeaderEpoch;

  struct Partition {
    int32_t partition = 0;
    int32_t current_epoch = kNoEpoch;
    int32_t leader_epoch = kNoEpoch;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("current_epoch", self.current_epoch);
      v("leader_epoch", self.leader_epoch);
    }
  };
  struct Topic {
    std::string_view name;
    FewOf<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };

  int32_t replica_id = -2;
  FewOf<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("replica_id", self.replica_id, Since(3));
    v("topics", self.topics);
  }
};

struct OffsetForLeaderEpochResponse {
  static constexpr ApiKey kApi = ApiKey::kOffsetForLeaderEpoch;

  struct Partition {
    int16_t error = 0;
    int32_t partition = 0;
    int32_t leader_epoch = kNoEpoch;
    int64_t end_offset = kNoOffset;

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("partition", self.partition);
      v("leader_epoch", self.leader_epoch);
      v("end_offset", self.end_offset);
    }
  };
  struct Topic {
    std::string_view name;
    FewOf<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };

  int32_t throttle_ms = 0;
  FewOf<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("topics", self.topics);
  }
};

}  // namespace cairn::kafka
