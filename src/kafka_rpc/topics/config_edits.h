// What AlterConfigs and IncrementalAlterConfigs ask of one resource. It borrows from the request.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/strings.h"
#include "kafka/messages_configs.h"

namespace cairn::kafka_rpc {

struct ConfigEdit {
  std::string_view name;
  kafka::ConfigOperation operation = kafka::ConfigOperation::kSet;
  std::optional<std::string_view> value;
};

// All of it is applied, or nothing.
struct ConfigEdits {
  int8_t kind = 0;
  std::string_view name;
  std::vector<ConfigEdit> edits;
  bool resets_others = false;  // settings that are not named get their defaults
};

// Errors: INVALID_ARGUMENT.
inline absl::Status CheckNamedOnce(const ConfigEdits& resource) {
  std::set<std::string_view> names;
  for (const ConfigEdit& edit : resource.edits) {
    if (!names.insert(edit.name).second) {
      return absl::InvalidArgumentError(base::StrCat(edit.name, " is named twice"));
    }
  }
  return absl::OkStatus();
}

}  // namespace cairn::kafka_rpc
