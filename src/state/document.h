// The YAML form of a cluster's state: docs/ops/state.md. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "state/cluster_state.h"

namespace cairn::state {

inline constexpr int kDocumentFormat = 1;
// Room for more than a million offsets. Reading a million takes 300 MB.
inline constexpr size_t kMaxDocumentBytes = 32 << 20;

struct Document {
  ClusterState state;
  // Only snapshots have the next two members.
  std::map<std::string, std::string> topic_ids = {};  // of the topics whose offsets were read
  LogEnds log_ends = {};                              // by topic id; read after the offsets
  // The line of each entry that was read, by its subject.
  std::map<std::string, int> lines = {};
};

// Entries are sorted, so equal states have equal texts. The text has no control characters.
std::string WriteDocument(const Document& document);

// A snapshot may hold topic configs and group settings that only another release accepts.
enum class ConfigCheck : uint8_t { kValidate, kSkip };

// `text` is UTF-8. Errors: INVALID_ARGUMENT, beginning with the line number.
absl::StatusOr<Document> ReadDocument(std::string_view text, ConfigCheck check);

}  // namespace cairn::state
