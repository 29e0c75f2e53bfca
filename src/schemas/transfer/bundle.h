// Bundle: schemas on their way from one registry to another. Values and pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "schemas/schema_table.h"

namespace cairn::schemas {

using VersionKey = std::pair<std::string, int32_t>;  // a subject, and a version's number
using VersionKeys = std::set<VersionKey>;

struct Bundle {
  struct Entry {
    Schema schema;
    int32_t id = 0;
    bool deleted = false;
  };
  std::map<VersionKey, Entry> versions;
  std::map<std::string, std::string> levels;            // by subject; "": the default
  int32_t last_id = 0;                                  // records may carry any ID up to it
  std::map<std::string, std::string> left_out;          // why versions are missing, by subject
  std::map<std::string, std::string> ignored_settings;  // UnsupportedSettings, by subject

  // Adds a version as the REST API returns it, or the reason to `left_out`.
  void Add(const nlohmann::json& version);

  VersionKeys All() const;
  // The selections below include the versions that theirs refer to.
  // The subjects TOPIC-key, TOPIC-value and TOPIC-RECORD.
  VersionKeys OfTopic(const std::string& topic) const;
  // The subjects that may be record names, which any topic can use.
  VersionKeys OfRecordNames() const;

  bool HasSubject(const std::string& subject) const;
  std::vector<Version> VersionsOf(const std::string& subject) const;  // ascending
};

bool IsSubjectOfTopic(std::string_view subject, std::string_view topic);

Bundle BundleOf(const SchemaTable& table);

// Whether `whole` has each version of `part` with the same ID and schema, and each of its levels.
bool Includes(const Bundle& whole, const Bundle& part);

// The form in a backup (docs/formats/schemas.md). Errors: DATA_LOSS.
nlohmann::json WriteBundle(const Bundle& bundle);
absl::StatusOr<Bundle> ReadBundle(const nlohmann::json& json);

}  // namespace cairn::schemas
