// The requests that describe and change share groups. As messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "kafka/messages_common.h"
#include "kafka/messages_consumer_group.h"

namespace cairn::kafka {

struct ShareGroupDescribeRequest {
  static constexpr ApiKey kApi = ApiKey::kShareGroupDescribe;

  std::vector<std::string_view> groups;
  bool with_operations = false;

  static void Fields(auto& self, auto& v) {
    v("groups", self.groups);
    v("with_operations", self.with_operations);
  }
};

struct ShareGroupDescribeResponse {
  static constexpr ApiKey kApi = ApiKey::kShareGroupDescribe;

  struct Member {
    std::string_view member;
    std::optional<std::string_view> rack_id;
    int32_t member_epoch = 0;
    std::string_view client_id;
    std::string_view host;
    std::vector<std::string_view> topic_names;
    ConsumerGroupDescribeResponse::Assignment assignment;

    static void Fields(auto& self, auto& v) {
      v("member", self.member);
      v("rack_id", self.rack_id);
      v("member_epoch", self.member_epoch);
      v("client_id", self.client_id);
      v("host", self.host);
      v("topic_names", self.topic_names);
      v("assignment", self.assignment);
    }
  };
  struct Group {
    int16_t error = 0;
    std::optional<std::string_view> error_text;
    std::string_view group;
    std::string_view state;
    int32_t group_epoch = 0;
    int32_t assignment_epoch = 0;
    std::string_view assignor;
    std::vector<Member> members;
    int32_t operations = INT32_MIN;

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("error_text", self.error_text);
      v("group", self.group);
      v("state", self.state);
      v("group_epoch", self.group_epoch);
      v("assignment_epoch", self.assignment_epoch);
      v("assignor", self.assignor);
      v("members", self.members);
      v("operations", self.operations);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Group> groups;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("groups", self.groups);
  }
};

// An extension of cairn for its mirror: the finished jobs above a start offset, as base::SpansText.
// Kafka ignores unknown tags, and numbers its own from 0.
inline constexpr FieldRule kFinishedJobsTag = FieldRule().Tag(11'000);

struct DescribeShareGroupOffsetsRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeShareGroupOffsets;

  struct Topic {
    std::string_view name;
    std::vector<int32_t> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };
  struct Group {
    std::string_view group;
    std::optional<std::vector<Topic>> topics;  // null: all

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("topics", self.topics);
    }
  };
  std::vector<Group> groups;
  Tagged<bool> with_finished = {};

  static void Fields(auto& self, auto& v) {
    v("groups", self.groups);
    v("with_finished", self.with_finished, kFinishedJobsTag);
  }
};

struct DescribeShareGroupOffsetsResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeShareGroupOffsets;

  struct Partition {
    int32_t partition = 0;
    int64_t start_offset = kNoOffset;
    int32_t leader_epoch = kNoEpoch;
    int64_t lag = -1;
    Tagged<std::string_view> finished = {};
    int16_t error = 0;
    std::optional<std::string_view> error_text;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("start_offset", self.start_offset);
      v("leader_epoch", self.leader_epoch);
      v("lag", self.lag, Since(1));
      v("error", self.error);
      v("error_text", self.error_text);
      v("finished", self.finished, kFinishedJobsTag);
    }
  };
  struct Topic {
    std::string_view name;
    base::Uuid topic_id;
    std::vector<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("topic_id", self.topic_id);
      v("partitions", self.partitions);
    }
  };
  struct Group {
    std::string_view group;
    std::vector<Topic> topics;
    int16_t error = 0;
    std::optional<std::string_view> error_text;

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("topics", self.topics);
      v("error", self.error);
      v("error_text", self.error_text);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Group> groups;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("groups", self.groups);
  }
};

struct AlterShareGroupOffsetsRequest {
  static constexpr ApiKey kApi = ApiKey::kAlterShareGroupOffsets;

  struct Partition {
    int32_t partition = 0;
    int64_t start_offset = 0;
    Tagged<std::string_view> finished = {};

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("start_offset", self.start_offset);
      v("finished", self.finished, kFinishedJobsTag);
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
  std::string_view group;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("topics", self.topics);
  }
};

struct AlterShareGroupOffsetsResponse {
  static constexpr ApiKey kApi = ApiKey::kAlterShareGroupOffsets;

  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;
    std::optional<std::string_view> error_text;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("error", self.error);
      v("error_text", self.error_text);
    }
  };
  struct Topic {
    std::string_view name;
    base::Uuid topic_id;
    std::vector<Partition> partitions;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("topic_id", self.topic_id);
      v("partitions", self.partitions);
    }
  };
  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("error_text", self.error_text);
    v("topics", self.topics);
  }
};

struct DeleteShareGroupOffsetsRequest {
  static constexpr ApiKey kApi = ApiKey::kDeleteShareGroupOffsets;

  struct Topic {
    std::string_view name;

    static void Fields(auto& self, auto& v) { v("name", self.name); }
  };
  std::string_view group;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("topics", self.topics);
  }
};

struct DeleteShareGroupOffsetsResponse {
  static constexpr ApiKey kApi = ApiKey::kDeleteShareGroupOffsets;

  struct Topic {
    std::string_view name;
    base::Uuid topic_id;
    int16_t error = 0;
    std::optional<std::string_view> error_text;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("topic_id", self.topic_id);
      v("error", self.error);
      v("error_text", self.error_text);
    }
  };
  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("error_text", self.error_text);
    v("topics", self.topics);
  }
};

}  // namespace cairn::kafka
