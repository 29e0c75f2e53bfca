// Messages that read and change settings. As messages_produce.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "kafka/api_table.h"
#include "kafka/fields.h"

namespace cairn::kafka {

// Whose settings they are.
enum class ResourceKind : int8_t {
  kTopic = 2,
  kNode = 4,
  kNodeLogger = 8,
  kClientMetrics = 16,
  kGroup = 32
};

// Where the value of a setting comes from.
enum class ConfigSource : int8_t {
  kTopic = 1,
  kDynamicNode = 2,
  kNode = 4,
  kDefault = 5,
  kGroup = 8
};

enum class ConfigType : int8_t {
  kBool = 1,
  kText = 2,
  kInt32 = 3,
  kInt64 = 5,
  kDouble = 6,
  kList = 7
};

struct DescribeConfigsRequest {
  static constexpr ApiKey kApi = ApiKey::kDescribeConfigs;

  struct Resource {
    int8_t kind = 0;
    std::string_view name;
    std::optional<std::vector<std::string_view>> names;  // of settings; null: all

    static void Fields(auto& self, auto& v) {
      v("kind", self.kind);
      v("resource", self.name);
      v("names", self.names);
    }
  };

  std::vector<Resource> resources;
  bool with_synonyms = false;
  bool with_documentation = false;

  static void Fields(auto& self, auto& v) {
    v("resources", self.resources);
    v("with_synonyms", self.with_synonyms);
    v("with_documentation", self.with_documentation, Since(3));
  }
};

struct DescribeConfigsResponse {
  static constexpr ApiKey kApi = ApiKey::kDescribeConfigs;

  struct Synonym {
    std::string_view name;
    std::optional<std::string_view> value;
    int8_t source = 0;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("value", self.value);
      v("source", self.source);
    }
  };
  struct Config {
    std::string_view name;
    std::optional<std::string_view> value;
    bool read_only = false;
    int8_t source = -1;
    bool secret = false;
    std::vector<Synonym> synonyms;
    int8_t type = 0;
    std::optional<std::string_view> documentation;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("value", self.value);
      v("read_only", self.read_only);
      v("source", self.source);
      v("secret", self.secret);
      v("synonyms", self.synonyms);
      v("type", self.type, Since(3));
      v("documentation", self.documentation, Since(3));
    }
  };
  struct Result {
    int16_t error = 0;
    std::optional<std::string_view> error_text;
    int8_t kind = 0;
    std::string_view name;
    std::vector<Config> configs;

    static void Fields(auto& self, auto& v) {
      v("error", self.error);
      v("error_text", self.error_text);
      v("kind", self.kind);
      v("resource", self.name);
      v("configs", self.configs);
    }
  };

  int32_t throttle_ms = 0;
  std::vector<Result> results;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("results", self.results);
  }
};

// The settings of a resource are those of the request; all others get their defaults.
struct AlterConfigsRequest {
  static constexpr ApiKey kApi = ApiKey::kAlterConfigs;

  struct Config {
    std::string_view name;
    std::optional<std::string_view> value;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("value", self.value);
    }
  };
  struct Resource {
    int8_t kind = 0;
    std::string_view name;
    std::vector<Config> configs;

    static void Fields(auto& self, auto& v) {
      v("kind", self.kind);
      v("resource", self.name);
      v("configs", self.configs);
    }
  };

  std::vector<Resource> resources;
  bool validate_only = false;

  static void Fields(auto& self, auto& v) {
    v("resources", self.resources);
    v("validate_only", self.validate_only);
  }
};

// Of AlterConfigs and IncrementalAlterConfigs.
struct AlteredResource {
  int16_t error = 0;
  std::optional<std::string_view> error_text;
  int8_t kind = 0;
  std::string_view name;

  static void Fields(auto& self, auto& v) {
    v("error", self.error);
    v("error_text", self.error_text);
    v("kind", self.kind);
    v("resource", self.name);
  }
};

struct AlterConfigsResponse {
  static constexpr ApiKey kApi = ApiKey::kAlterConfigs;

  int32_t throttle_ms = 0;
  std::vector<AlteredResource> results;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("results", self.results);
  }
};

enum class ConfigOperation : int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };

struct IncrementalAlterConfigsRequest {
  static constexpr ApiKey kApi = ApiKey::kIncrementalAlterConfigs;

  struct Config {
    std::string_view name;
    int8_t operation = 0;
    std::optional<std::string_view> value;

    static void Fields(auto& self, auto& v) {
      v("name", self.name);
      v("operation", self.operation);
      v("value", self.value);
    }
  };
  struct Resource {
    int8_t kind = 0;
    std::string_view name;
    std::vector<Config> configs;

    static void Fields(auto& self, auto& v) {
      v("kind", self.kind);
      v("resource", self.name);
      v("configs", self.configs);
    }
  };

  std::vector<Resource> resources;
  bool validate_only = false;

  static void Fields(auto& self, auto& v) {
    v("resources", self.resources);
    v("validate_only", self.validate_only);
  }
};

struct IncrementalAlterConfigsResponse {
  static constexpr ApiKey kApi = ApiKey::kIncrementalAlterConfigs;

  int32_t throttle_ms = 0;
  std::vector<AlteredResource> results;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("results", self.results);
  }
};

struct ListConfigResourcesRequest {
  static constexpr ApiKey kApi = ApiKey::kListConfigResources;

  std::vector<int8_t> kinds;  // empty: all; version 0 asks for client metrics

  static void Fields(auto& self, auto& v) { v("kinds", self.kinds, Since(1)); }
};

struct ListConfigResourcesResponse {
  static constexpr ApiKey kApi = ApiKey::kListConfigResources;

  struct Resource {
    std::string_view name;
    int8_t kind = static_cast<int8_t>(ResourceKind::kClientMetrics);

    static void Fields(auto& self, auto& v) {
      v("resource", self.name);
      v("kind", self.kind, Since(1));
    }
  };

  int32_t throttle_ms = 0;
  int16_t error = 0;
  std::vector<Resource> resources;

  static void Fields(auto& self, auto& v) {
    v("throttle_ms", self.throttle_ms);
    v("error", self.error);
    v("resources", self.resources);
  }
};

}  // namespace cairn::kafka
