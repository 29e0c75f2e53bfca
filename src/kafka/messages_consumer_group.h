// What members of groups send whose coordinator assigns the partitions (KIP-848), and who looks at
// such groups. As messages_produce.h.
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

struct AssignedTopic {
  base::Uuid topic_id;
  std::vector<int32_t> partitions;

  static void Fields(auto& self, auto& v) {
    v("topic_id", self.topic_id);
    v("partitions", self.partitions);
  }
};

struct ConsumerGroupHeartbeatRequest {
  static constexpr ApiKey kApi = ApiKey::kConsumerGroupHeartbeat;

  // Null, or -1: as in the heartbeat before.
  std::string_view group;
  std::string_view member;
  int32_t member_epoch = 0;
  std::optional<std::string_view> instance;
  std::optional<std::string_view> rack_id;
  int32_t rebalance_ms = -1;
  std::optional<std::vector<std::string_view>> topic_names;
  std::optional<std::string_view> topic_regex;
  std::optional<std::string_view> assignor;
  std::optional<std::vector<AssignedTopic>> owned;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("member", self.member);
    v("member_epoch", self.member_epoch);
    v("instance", self.instance);
    v("rack_id", self.rack_id);
    v("rebalance_ms", self.rebalance_ms);
    v("topic_names", self.topic_names);
    v("topic_regex", self.topic_regex, Since(1));
    v("assignor", self.assignor);
    v("owned", self.owned);
  }
};

struct ConsumerGroupHeartbeatResponse {
  static constexpr ApiKey kApi = ApiKey::kConsumerGroupHeartbeat;

  struct Assignment {
    std::vector<AssignedTopic> topics;

    static void Fields(auto& self, auto& v) { v("topics", self.topics); }
  };
  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  std::optional<std::string_view> member;
  int32_t member_epoch = 0;
  int32_t heartbeat_ms = 0;
  std::optional<Assignment> assignment;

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

struct ConsumerGroupDescribeRequest {
  static constexpr ApiKey kApi = ApiKey::kConsumerGroupDescribe;

  std::vector<std::string_view> groups;
  bool with_operations = false;

  static void Fields(auto& self, auto& v) {
    v("groups", self.groups);
    v("with_operations", self.with_operations);
  }
};

struct ConsumerGroupDescribeResponse {
  static constexpr ApiKey kApi = ApiKey::kConsumerGroupDescribe;

  struct Topic {
    base::Uuid topic_id;
    std::string_view name;
    std::vector<int32_t> partitions;

    static void Fields(auto& self, auto& v) {
      v("topic_id", self.topic_id);
      v("name", self.name);
      v("partitions", self.partitions);
    }
  };
  struct Assignment {
    std::vector<Topic> topics;

    static void Fields(auto& self, auto& v) { v("topics", self.topics); }
  };
  struct Member {
    std::string_view member;
    std::optional<std::string_view> instance;
    std::optional<std::string_view> rack_id;
    int32_t member_epoch = 0;
    std::string_view client_id;
    std::string_view host;
    std::vector<std::string_view> topic_names;
    std::optional<std::string_view> topic_regex;
    Assignment assignment;
    Assignment target;
    int8_t type = -1;  // 1: a member of this kind of groups

    static void Fields(auto& self, auto& v) {
      v("member", self.member);
      v("instance", self.instance);
      v("rack_id", self.rack_id);
      v("member_epoch", self.member_epoch);
      v("client_id", self.client_id);
      v("host", self.host);
      v("topic_names", self.topic_names);
      v("topic_regex", self.topic_regex);
      v("assignment", self.assignment);
      v("target", self.target);
      v("type", self.type, Since(1));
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
    int32_t operations = kNoOperations;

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

}  // namespace cairn::kafka
