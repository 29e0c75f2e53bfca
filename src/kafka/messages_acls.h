// Messages about ACL rules. As messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "kafka/api_table.h"
#include "kafka/fields.h"

namespace cairn::kafka {

// Which rules a request is about; what is null fits all.
struct AclFilter {
  int8_t kind = 0;
  std::optional<std::string_view> resource;
  int8_t pattern = 3;
  std::optional<std::string_view> principal;
  std::optional<std::string_view> host;
  int8_t operation = 0;
  int8_t permission = 0;

  static void Fields(auto& self, auto& v) {
    v("kind", self.kind);
    v("resource", self.resource);
    v("pattern", self.pattern);
    v("principal", self.principal);
    v("host", self.host);
    v("operation", self.operation);
    v("permission", self.permission);
  }
};

struct AclRule {
  int8_t kind = 0;
  std::string_view resource;
  int8_t pattern = 3;
  std::string_view principal;
  std::string_view host;
  int8_t operation = 0;
  int8_t permission = 0;

  static void Fields(auto& self, auto& v) {
    v("kind", self.kind);
    v("resource", self.resource);
    v("pattern", self.pattern);
    v("principal", self.principal);
    v("host", self.host);
    v("operation", self.operation);
    v("permission", self.permission);
  }
};

struct DescribeAclsRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeAcls;

  AclFilter filter;

  static void Fields(auto& self, auto& v) { AclFilter::Fields(self.filter, v); }
};

struct DescribeAclsResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeAcls;

  struct Acl {
    std::string_view principal;
    std::string_view host;
    int8_t operation = 0;
    int8_t permission = 0;

    static void Fields(auto& self, auto& v) {
      v("principal", self.principal);
      v("host", self.host);
      v("operation", self.operation);
      v("permission", self.permission);
    }
  };
  struct Resource {
    int8_t kind = 0;
    std::string_view resource;
    int8_t pattern = 3;
    std::vector<Acl> acls;

    static void Fields(auto& self, auto& v) {
      v("kind", self.kind);
      v("resource", self.resource);
      v("pattern", self.pattern);
      v("acls", self.acls);
    }
  };

  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  std::vector<Resource> resources;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("error_text", self.error_text);
    v("resources", self.resources);
  }
};

struct CreateAclsRequest {
  static constexpr ApiKey kApi = ApiKey::kCreateAcls;

  std::vector<AclRule> creations;

  static void Fields(auto& self, auto& v) { v("creations", self.creations); }
};

struct CreateAclsResponse {
  static constexpr ApiKey kApi = ApiKey::kCreateAcls;

  struct Result {
    int16_t error = 0;
    std::optional<std::string_view> error_text;

    static void Fields(auto& self, auto& v) {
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

struct DeleteAclsRequest {
  static constexpr ApiKey kApi = ApiKey::kDeleteAcls;

  std::vector<AclFilter> filters;

  static void Fields(auto& self, auto& v) { v("filters", self.filters); }
};

struct DeleteAclsResponse {
  static constexpr ApiKey kApi = ApiKey::kDeleteAcls;

  struct Match {
    int16_t error = 0;
    std::optional<std::string_view> error_text;
    AclRule rule;

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("error_text", self.error_text);
      AclRule::Fields(self.rule, v);
    }
  };
  struct Result {
    int16_t error = 0;
    std::optional<std::string_view> error_text;
    std::vector<Match> matches;

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("error_text", self.error_text);
      v("matches", self.matches);
    }
  };

  int32_t throttle_ms = 0;
  std::vector<Result> results;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("results", self.results);
  }
};

}  // namespace cairn::kafka
