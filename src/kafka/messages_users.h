// Messages of logins (SASL), of users and of their quotas. As
// messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "kafka/api_table.h"
#include "kafka/fields.h"

namespace cairn::kafka {

struct SaslHandshakeRequest {
  static constexpr ApiKey kApi = ApiKey::kSaslHandshake;

  std::string_view mechanism;

  static void Fields(auto& self, auto& v) { v("mechanism", self.mechanism); }
};

struct SaslHandshakeResponse {
  static constexpr ApiKey kApi = ApiKey::kSaslHandshake;

  int16_t error = 0;
  std::vector<std::string_view> mechanisms;

  static void Fields(auto& self, auto& v) {
    v("error", self.error);
    v("mechanisms", self.mechanisms);
  }
};

struct SaslAuthenticateRequest {
  static constexpr ApiKey kApi = ApiKey::kSaslAuthenticate;

  Bytes token;

  static void Fields(auto& self, auto& v) { v("token", self.token); }
};

struct SaslAuthenticateResponse {
  static constexpr ApiKey kApi = ApiKey::kSaslAuthenticate;

  int16_t error = 0;
  std::optional<std::string_view> error_text;
  Bytes token;
  int64_t lifetime_ms = 0;  // 0: the client need not log in again

  static void Fields(auto& self, auto& v) {
    v("error", self.error);
    v("error_text", self.error_text);
    v("token", self.token);
    v("lifetime_ms", self.lifetime_ms, Since(1));
  }
};

struct DescribeClientQuotasRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeClientQuotas;

  struct Component {
    std::string_view type;
    int8_t match_type = 0;
    std::optional<std::string_view> match;

    static void Fields(auto& self, auto& v) {
      v("type", self.type);
      v("match_type", self.match_type);
      v("match", self.match);
    }
  };

  std::vector<Component> components;
  bool strict = false;

  static void Fields(auto& self, auto& v) {
    v("components", self.components);
    v("strict", self.strict);
  }
};

struct DescribeClientQuotasResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeClientQuotas;

  struct Entity {
    std::string_view type;
    std::optional<std::string_view> name;

    static void Fields(auto& self, auto& v) {
      v("type", self.type);
      v("name", self.name);
    }
  };
  struct Value {
    std::string_view key;
    int64_t value = 0;  // the bits of a double

    static void Fields(auto& self, auto& v) {
      v("key", self.key);
      v("value", self.value);
    }
  };
  struct Entry {
    std::vector<Entity> entity;
    std::vector<Value> values;

    static void Fields(auto& self, auto& v) {
      v("entity", self.entity);
      v("values", self.values);
    }
  };

  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  std::optional<std::vector<Entry>> entries;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("error_text", self.error_text);
    v("entries", self.entries);
  }
};

struct AlterClientQuotasRequest {
  static constexpr ApiKey kApi = ApiKey::kAlterClientQuotas;

  struct Operation {
    std::string_view key;
    int64_t value = 0;  // the bits of a double
    bool remove = false;

    static void Fields(auto& self, auto& v) {
      v("key", self.key);
      v("value", self.value);
      v("remove", self.remove);
    }
  };
  struct Entry {
    std::vector<DescribeClientQuotasResponse::Entity> entity;
    std::vector<Operation> ops;

    static void Fields(auto& self, auto& v) {
      v("entity", self.entity);
      v("ops", self.ops);
    }
  };

  std::vector<Entry> entries;
  bool validate_only = false;

  static void Fields(auto& self, auto& v) {
    v("entries", self.entries);
    v("validate_only", self.validate_only);
  }
};

struct AlterClientQuotasResponse {
  static constexpr ApiKey kApi = ApiKey::kAlterClientQuotas;

  struct Entry {
    int16_t error = 0;
    std::optional<std::string_view> error_text;
    std::vector<DescribeClientQuotasResponse::Entity> entity;

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("error_text", self.error_text);
      v("entity", self.entity);
    }
  };

  int32_t throttle_ms = 0;
  std::vector<Entry> entries;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("entries", self.entries);
  }
};

struct DescribeUserScramCredentialsRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeUserScramCredentials;

  struct User {
    std::string_view name;

    static void Fields(auto& self, auto& v) { v("name", self.name); }
  };

  std::optional<std::vector<User>> users;  // null, or none: all

  static void Fields(auto& self, auto& v) { v("users", self.users); }
};

struct DescribeUserScramCredentialsResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeUserScramCredentials;

  struct Credential {
    int8_t mechanism = 0;
    int32_t iterations = 0;

    static void Fields(auto& self, auto& v) {
      v("mechanism", self.mechanism);
      v("iterations", self.iterations);
    }
  };
  struct Result {
    std::string_view user;
    int16_t error = 0;
    std::optional<std::string_view> error_text;
    std::vector<Credential> credentials;

    static void Fields(auto& self, auto& v) {
      v("user", self.user);
      v("error", self.error);
      v("error_text", self.error_text);
      v("credentials", self.credentials);
    }
  };

  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  std::vector<Result> results;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("error_text", self.error_text);
    v("results", self.results);
  }
};

struct AlterUserScramCredentialsRequest {
  static constexpr ApiKey kApi = ApiKey::kAlterUserScramCredentials;

  struct Deletion {
    std::string_view name;
    int8_t mechanism = 0;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("mechanism", self.mechanism);
    }
  };
  struct Upsertion {
    std::string_view name;
    int8_t mechanism = 0;
    int32_t iterations = 0;
    Bytes salt;
    Bytes salted_password;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("mechanism", self.mechanism);
      v("iterations", self.iterations);
      v("salt", self.salt);
      v("salted_password", self.salted_password);
    }
  };

  std::vector<Deletion> deletions;
  std::vector<Upsertion> upsertions;

  static void Fields(auto& self, auto& v) {
    v("deletions", self.deletions);
    v("upsertions", self.upsertions);
  }
};

struct AlterUserScramCredentialsResponse {
  static constexpr ApiKey kApi = ApiKey::kAlterUserScramCredentials;

  struct Result {
    std::string_view user;
    int16_t error = 0;
    std::optional<std::string_view> error_text;

    static void Fields(auto& self, auto& v) {
      v("user", self.user);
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

}  // namespace cairn::kafka
