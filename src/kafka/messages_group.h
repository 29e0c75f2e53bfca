// What members of consumer groups send to be members. As messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "kafka/api_table.h"
#include "kafka/fields.h"

namespace cairn::kafka {

struct FindCoordinatorRequest {
  static constexpr ApiKey kApi = ApiKey::kFindCoordinator;

  std::string_view key;
  int8_t type = 0;
  std::vector<std::string_view> keys;

  static void Fields(auto& self, auto& v) {
    v("key", self.key, Until(3));
    v("type", self.type, Since(1));
    v("keys", self.keys, Since(4));
  }
};

struct FindCoordinatorResponse {
  static constexpr ApiKey kApi = ApiKey::kFindCoordinator;

  struct Coordinator {
    std::string_view key;
    int32_t id = -1;
    std::string_view host;
    int32_t port = -1;
    int16_t error = 0;
    std::optional<std::string_view> error_text;

    static void Fields(auto& self, auto& v) {
      v("key", self.key);
      v("id", self.id);
      v("host", self.host);
      v("port", self.port);
      v("error", self.error);
      v("error_text", self.error_text);
    }
  };
  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  int32_t id = -1;
  std::string_view host;
  int32_t port = -1;
  std::vector<Coordinator> coordinators;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms, Since(1));
    v("error", self.error, Until(3));
    v("error_text", self.error_text, Since(1).Until(3));
    v("id", self.id, Until(3));
    v("host", self.host, Until(3));
    v("port", self.port, Until(3));
    v("coordinators", self.coordinators, Since(4));
  }
};

struct JoinGroupRequest {
  static constexpr ApiKey kApi = ApiKey::kJoinGroup;

  struct Protocol {
    std::string_view name;
    Bytes metadata;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("metadata", self.metadata);
    }
  };
  std::string_view group;
  int32_t session_ms = 0;
  int32_t rebalance_ms = -1;
  std::string_view member;
  std::optional<std::string_view> instance;
  std::string_view protocol_type;
  std::vector<Protocol> protocols;
  std::optional<std::string_view> reason;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("session_ms", self.session_ms);
    v("rebalance_ms", self.rebalance_ms, Since(1));
    v("member", self.member);
    v("instance", self.instance, Since(5));
    v("protocol_type", self.protocol_type);
    v("protocols", self.protocols);
    v("reason", self.reason, Since(8));
  }
};

struct JoinGroupResponse {
  static constexpr ApiKey kApi = ApiKey::kJoinGroup;

  struct Member {
    std::string_view member;
    std::optional<std::string_view> instance;
    Bytes metadata;

    static void Fields(auto& self, auto& v) {
      v("member", self.member);
      v("instance", self.instance, Since(5));
      v("metadata", self.metadata);
    }
  };
  int32_t throttle_ms = 0;
  int16_t error = 0;
  int32_t generation = -1;
  std::optional<std::string_view> protocol_type;
  std::optional<std::string_view> protocol;
  std::string_view leader;
  bool skip_assignment = false;
  std::string_view member;
  std::vector<Member> members;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms, Since(2));
    v("error", self.error);
    v("generation", self.generation);
    v("protocol_type", self.protocol_type, Since(7));
    v("protocol", self.protocol, Nullable(7));
    v("leader", self.leader);
    v("skip_assignment", self.skip_assignment, Since(9));
    v("member", self.member);
    v("members", self.members);
  }
};

struct SyncGroupRequest {
  static constexpr ApiKey kApi = ApiKey::kSyncGroup;

  struct Assignment {
    std::string_view member;
    Bytes assignment;

    static void Fields(auto& self, auto& v) {
      v("member", self.member);
      v("assignment", self.assignment);
    }
  };
  std::string_view group;
  int32_t generation = -1;
  std::string_view member;
  std::optional<std::string_view> instance;
  std::optional<std::string_view> protocol_type;
  std::optional<std::string_view> protocol;
  std::vector<Assignment> assignments;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("generation", self.generation);
    v("member", self.member);
    v("instance", self.instance, Since(3));
    v("protocol_type", self.protocol_type, Since(5));
    v("protocol", self.protocol, Since(5));
    v("assignments", self.assignments);
  }
};

struct SyncGroupResponse {
  static constexpr ApiKey kApi = ApiKey::kSyncGroup;

  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> protocol_type;
  std::optional<std::string_view> protocol;
  Bytes assignment;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms, Since(1));
    v("error", self.error);
    v("protocol_type", self.protocol_type, Since(5));
    v("protocol", self.protocol, Since(5));
    v("assignment", self.assignment);
  }
};

struct HeartbeatRequest {
  static constexpr ApiKey kApi = ApiKey::kHeartbeat;

  std::string_view group;
  int32_t generation = -1;
  std::string_view member;
  std::optional<std::string_view> instance;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("generation", self.generation);
    v("member", self.member);
    v("instance", self.instance, Since(3));
  }
};

struct HeartbeatResponse {
  static constexpr ApiKey kApi = ApiKey::kHeartbeat;

  int32_t throttle_ms = 0;
  int16_t error = 0;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms, Since(1));
    v("error", self.error);
  }
};

struct LeaveGroupRequest {
  static constexpr ApiKey kApi = ApiKey::kLeaveGroup;

  struct Member {
    std::string_view member;
    std::optional<std::string_view> instance;
    std::optional<std::string_view> reason;

    static void Fields(auto& self, auto& v) {
      v("member", self.member);
      v("instance", self.instance);
      v("reason", self.reason, Since(5));
    }
  };
  std::string_view group;
  std::string_view member;
  std::vector<Member> members;

  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("member", self.member, Until(2));
    v("members", self.members, Since(3));
  }
};

struct LeaveGroupResponse {
  static constexpr ApiKey kApi = ApiKey::kLeaveGroup;

  struct Member {
    std::string_view member;
    std::optional<std::string_view> instance;
    int16_t error = 0;

    static void Fields(auto& self, auto& v) {
      v("member", self.member);
      v("instance", self.instance);
      v("error", self.error);
    }
  };
  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::vector<Member> members;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms, Since(1));
    v("error", self.error);
    v("members", self.members, Since(3));
  }
};

}  // namespace cairn::kafka
