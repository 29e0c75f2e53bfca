// Messages about the partitions of topics that exist, and where they are stored. As
// messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "kafka/api_table.h"
#include "kafka/fields.h"

namespace cairn::kafka {

struct CreatePartitionsRequest {
  static constexpr ApiKey kApi = ApiKey::kCreatePartitions;

  struct Assignment {
    std::vector<int32_t> nodes;

    static void Fields(auto& self, auto& v) { v("nodes", self.nodes); }
  };
  struct Topic {
    std::string_view name;
    int32_t count = 0;  // of all partitions then
    std::optional<std::vector<Assignment>>
        assignments;  // of the new ones; null: the server chooses

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("count", self.count);
      v("assignments", self.assignments);
    }
  };

  std::vector<Topic> topics;
  int32_t timeout_ms = 0;
  bool validate_only = false;

  static void Fields(auto& self, auto& v) {
    v("topics", self.topics);
    v("timeout_ms", self.timeout_ms);
    v("validate_only", self.validate_only);
  }
};

struct CreatePartitionsResponse {
  static constexpr ApiKey kApi = ApiKey::kCreatePartitions;

  struct Result {
    std::string_view name;
    int16_t error = 0;
    std::optional<std::string_view> error_text;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("error", self.error);
      v("error_text", self.error_text);
    }
  };

  int32_t throttle_ms = 0;
  std::vector<Result> results;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("results", self.results);
  }
};

struct DeleteRecordsRequest {
  static constexpr ApiKey kApi = ApiKey::kDeleteRecords;

  struct Partition {
    int32_t partition = 0;
    int64_t offset = 0;  // the records before it; -1: all that are committed

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("offset", self.offset);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };

  std::vector<Topic> topics;
  int32_t timeout_ms = 0;

  static void Fields(auto& self, auto& v) {
    v("topics", self.topics);
    v("timeout_ms", self.timeout_ms);
  }
};

struct DeleteRecordsResponse {
  static constexpr ApiKey kApi = ApiKey::kDeleteRecords;

  struct Partition {
    int32_t partition = 0;
    int64_t log_start = kNoOffset;  // where the log begins now; -1 with an error
    int16_t error = 0;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("log_start", self.log_start);
      v("error", self.error);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };

  int32_t throttle_ms = 0;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("topics", self.topics);
  }
};

struct DescribeLogDirsRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeLogDirs;

  struct Topic {
    std::string_view name;
    std::vector<int32_t> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };

  std::optional<std::vector<Topic>> topics;  // null: all

  static void Fields(auto& self, auto& v) { v("topics", self.topics); }
};

struct DescribeLogDirsResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeLogDirs;
  static constexpr int64_t kUnknownBytes = -1;

  struct Partition {
    int32_t partition = 0;
    int64_t size_bytes = 0;
    int64_t lag = 0;         // records that are committed and not here yet
    bool is_future = false;  // being moved to another directory

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("size_bytes", self.size_bytes);
      v("lag", self.lag);
      v("is_future", self.is_future);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };
  struct Result {
    int16_t error = 0;
    std::string_view directory;
    std::vector<Topic> topics;
    int64_t total_bytes = kUnknownBytes;
    int64_t usable_bytes = kUnknownBytes;
    bool is_cordoned = false;  // it gets no new replicas

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("directory", self.directory);
      v("topics", self.topics);
      v("total_bytes", self.total_bytes, Since(4));
      v("usable_bytes", self.usable_bytes, Since(4));
      v("is_cordoned", self.is_cordoned, Since(5));
    }
  };

  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::vector<Result> results;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error, Since(3));
    v("results", self.results);
  }
};

}  // namespace cairn::kafka
