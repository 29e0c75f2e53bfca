// The YAML form of a cluster's state: docs/ops/state.md. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "state/cluster_state.h"

namespace cairn::state {

// Snapshots keep this format, which earlier releases read. These also wrote it in their exports.
inline constexpr int kSnapshotFormat = 1;
// Adds `partial`, and never has a small retention without its unit.
inline constexpr int kExportFormat = 2;
// Room for more than a million offsets. Reading a million takes 300 MB.
inline constexpr size_t kMaxDocumentBytes = 32 << 20;

// A topic config that base::CheckUnitIsGiven rejects.
struct BareNumber {
  std::string topic;
  std::string config;
  absl::Status error;  // begins with the line number
};

struct Document {
  int format = kSnapshotFormat;
  ClusterState state;
  Sections partial = {};  // these sections may lack entries that the exported cluster has
  std::map<std::string, std::string> topic_ids = {};  // of the topics whose offsets were read
  LogEnds log_ends = {};  // of a snapshot: by topic id; read after the offsets
  // Only a document that declares kSnapshotFormat can have these.
  std::vector<BareNumber> bare_numbers = {};
  // The line of each entry that was read, by its subject.
  std::map<std::string, int> lines = {};
};

// "topics, acls".
std::string NamesOf(const Sections& sections);

// Entries are sorted, so equal states have equal texts. The text has no control characters.
std::string WriteDocument(const Document& document);

// A snapshot may hold topic configs and group settings that only another release accepts.
enum class ConfigCheck : uint8_t { kValidate, kSkip };

// `text` is UTF-8. Errors: INVALID_ARGUMENT, beginning with the line number.
absl::StatusOr<Document> ReadDocument(std::string_view text, ConfigCheck check);

}  // namespace cairn::state
