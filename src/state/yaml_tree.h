// A YAML document as a tree of texts with line numbers. yaml-cpp and its exceptions stop here.
//
// Unlike yaml-cpp's own nodes, the tree rejects duplicate keys, resolves merge keys, and bounds the
// expansion of aliases. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace cairn::state {

struct YamlNode {
  enum class Kind : uint8_t { kNull, kText, kList, kMap };
  Kind kind = Kind::kNull;
  int line = 1;          // in a map, that of the key
  std::string key = {};  // in a map
  std::string text = {};
  std::vector<YamlNode> items = {};
};

// INVALID_ARGUMENT: "line 3: `why`".
absl::Status ErrorAtLine(int line, std::string_view why);

// `text` is UTF-8. Errors: as ErrorAtLine.
absl::StatusOr<YamlNode> ParseYaml(std::string_view text);

}  // namespace cairn::state
