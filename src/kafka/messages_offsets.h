// What consumer groups have read, and who looks at groups. As messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/uuid.h"
#include "kafka/api_table.h"
#include "kafka/fields.h"
#include "kafka/messages_admin.h"
#include "kafka/messages_common.h"

namespace cairn::kafka {

struct OffsetCommitRequest {
  static constexpr ApiKey kApi = ApiKey::kOffsetCommit;

  struct Partition {
    int32_t partition = 0;
    int64_t offset = 0;
    int32_t leader_epoch = kNoEpoch;
    std::optional<std::string_view> metadata;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("offset", self.offset);
      v("leader_epoch", self.leader_epoch, Since(6));
      v("metadata", self.metadata);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions;
    base::Uuid topic_id = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Until(9));
      v("topic_id", self.topic_id, Since(10));
      v("partitions", self.partitions);
    }
  };
  std::string_view group;
  int32_t generation = -1;
  std::string_view member;
  std::optional<std::string_view> instance;
  int64_t retention_ms = -1;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("generation", self.generation);
    v("member", self.member);
    v("instance", self.instance, Since(7));
    v("retention_ms", self.retention_ms, Since(2).Until(4));
    v("topics", self.topics);
  }
};

struct OffsetCommitResponse {
  static constexpr ApiKey kApi = ApiKey::kOffsetCommit;

  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("error", self.error);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions;
    base::Uuid topic_id = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Until(9));
      v("topic_id", self.topic_id, Since(10));
      v("partitions", self.partitions);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms, Since(3));
    v("topics", self.topics);
  }
};

struct OffsetFetchRequest {
  static constexpr ApiKey kApi = ApiKey::kOffsetFetch;

  struct Topic {
    std::string_view name;
    std::vector<int32_t> partitions;
    base::Uuid topic_id = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Until(9));
      v("topic_id", self.topic_id, Since(10));
      v("partitions", self.partitions);
    }
  };
  struct Group {
    std::string_view group;
    std::optional<std::string_view> member;
    int32_t member_epoch = -1;
    std::optional<std::vector<Topic>> topics;

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("member", self.member, Since(9));
      v("member_epoch", self.member_epoch, Since(9));
      v("topics", self.topics);
    }
  };
  std::string_view group;
  std::optional<std::vector<Topic>> topics;
  std::vector<Group> groups;
  bool stable = false;

  static void Fields(auto& self, auto& v) {
    v("group", self.group, Until(7));
    v("topics", self.topics, Until(7).Nullable(2));
    v("groups", self.groups, Since(8));
    v("stable", self.stable, Since(7));
  }
};

struct OffsetFetchResponse {
  static constexpr ApiKey kApi = ApiKey::kOffsetFetch;

  struct Partition {
    int32_t partition = 0;
    int64_t offset = kNoOffset;
    int32_t leader_epoch = kNoEpoch;
    std::optional<std::string_view> metadata;
    int16_t error = 0;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("offset", self.offset);
      v("leader_epoch", self.leader_epoch, Since(5));
      v("metadata", self.metadata);
      v("error", self.error);
    }
  };
  struct Topic {
    std::string_view name;
    std::vector<Partition> partitions;
    base::Uuid topic_id = {};

    static void Fields(auto& self, auto& v) {
      v("name", self.name, Until(9));
      v("topic_id", self.topic_id, Since(10));
      v("partitions", self.partitions);
    }
  };
  struct Group {
    std::string_view group;
    std::vector<Topic> topics;
    int16_t error = 0;

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("topics", self.topics);
      v("error", self.error);
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Topic> topics;
  int16_t error = 0;
  std::vector<Group> groups;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms, Since(3));
    v("topics", self.topics, Until(7));
    v("error", self.error, Since(2).Until(7));
    v("groups", self.groups, Since(8));
  }
};

struct DescribeGroupsRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeGroups;

  std::vector<std::string_view> groups;
  bool with_operations = false;

  static void Fields(auto& self, auto& v) {
    v("groups", self.groups);
    v("with_operations", self.with_operations, Since(3));
  }
};

struct DescribeGroupsResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeGroups;

  struct Member {
    std::string_view member;
    std::optional<std::string_view> instance;
    std::string_view client_id;
    std::string_view host;
    Bytes metadata;
    Bytes assignment;

    static void Fields(auto& self, auto& v) {
      v("member", self.member);
      v("instance", self.instance, Since(4));
      v("client_id", self.client_id);
      v("host", self.host);
      v("metadata", self.metadata);
      v("assignment", self.assignment);
    }
  };
  struct Group {
    int16_t error = 0;
    std::string_view group;
    std::string_view state;
    std::string_view protocol_type;
    std::string_view protocol;
    std::vector<Member> members;
    int32_t operations = kNoOperations;
    std::optional<std::string_view> error_text = {};

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("error_text", self.error_text, Since(6));
      v("group", self.group);
      v("state", self.state);
      v("protocol_type", self.protocol_type);
      v("protocol", self.protocol);
      v("members", self.members);
      v("operations", self.operations, Since(3));
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Group> groups;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms, Since(1));
    v("groups", self.groups);
  }
};

struct ListGroupsRequest {
  static constexpr ApiKey kApi = ApiKey::kListGroups;

  // Empty: all.
  std::vector<std::string_view> states;
  std::vector<std::string_view> types;

  static void Fields(auto& self, auto& v) {
    v("states", self.states, Since(4));
    v("types", self.types, Since(5));
  }
};

struct ListGroupsResponse {
  static constexpr ApiKey kApi = ApiKey::kListGroups;

  struct Group {
    std::string_view group;
    std::string_view protocol_type;
    std::string_view state;
    std::string_view type;

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("protocol_type", self.protocol_type);
      v("state", self.state, Since(4));
      v("type", self.type, Since(5));
    }
  };
  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::vector<Group> groups;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms, Since(1));
    v("error", self.error);
    v("groups", self.groups);
  }
};

struct DeleteGroupsRequest {
  static constexpr ApiKey kApi = ApiKey::kDeleteGroups;

  std::vector<std::string_view> groups;

  static void Fields(auto& self, auto& v) { v("groups", self.groups); }
};

struct DeleteGroupsResponse {
  static constexpr ApiKey kApi = ApiKey::kDeleteGroups;

  struct Result {
    std::string_view group;
    int16_t error = 0;
    std::optional<std::string_view> error_text = {};

    static void Fields(auto& self, auto& v) {
      v("group", self.group);
      v("error", self.error);
      v("error_text", self.error_text, Since(3));
    }
  };
  int32_t throttle_ms = 0;
  std::vector<Result> results;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("results", self.results);
  }
};

struct OffsetDeleteRequest {
  static constexpr ApiKey kApi = ApiKey::kOffsetDelete;

  struct Partition {
    int32_t partition = 0;

    static void Fields(auto& self, auto& v) { v("partition", self.partition); }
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

struct OffsetDeleteResponse {
  static constexpr ApiKey kApi = ApiKey::kOffsetDelete;

  struct Partition {
    int32_t partition = 0;
    int16_t error = 0;

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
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
  int16_t error = 0;
  int32_t throttle_ms = 0;
  std::vector<Topic> topics;

  static void Fields(auto& self, auto& v) {
    v("error", self.error);
    v("throttle_ms", self.throttle_ms);
    v("topics", self.topics);
  }
};

}  // namespace cairn::kafka
