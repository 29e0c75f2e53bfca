// SchemaTable: the registry's state, which follows from the records of _schemas alone. It parses no
// schema, so it serves the schemas of other registries unchanged. Thread-compatible.
//
// Invariant: a compacted log gives the same table as the complete one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/schema_tag.h"
#include "schemas/records.h"

namespace cairn::schemas {

// Every node holds the whole table in memory. New registrations stop at these limits.
inline constexpr size_t kMaxVersions = 100'000;
inline constexpr size_t kMaxTableBytes = 64 << 20;
// For the quota, so that small schemas cannot take all versions.
inline constexpr size_t kLeastVersionBytes = 1024;

struct Version {
  int32_t number = 0;
  int32_t id = 0;
  bool deleted = false;  // softly
};
struct Subject {
  std::vector<Version> versions;  // ascending; never empty
  uint64_t quota_bytes = 0;

  const Version* Find(int32_t number) const;
};
using Subjects = std::map<std::string, Subject, std::less<>>;

struct StoredSchema : Schema {
  int32_t id = 0;
  // The subjects and versions that have this ID; never empty.
  std::vector<std::pair<const Subjects::value_type*, int32_t>> uses = {};
  // The hash of ParsedSchema::Identity, once a request has needed it. Only the thread that changes
  // the table uses it.
  mutable std::optional<size_t> identity = {};
};

size_t BytesOf(const Schema& schema);

// A record of another registry that the table leaves out, in whole or in part.
struct Unsupported {
  RecordKey key;
  std::string why;
};

// Pointers into the table are valid until the next Apply.
class SchemaTable {
 public:
  SchemaTable() = default;
  SchemaTable(const SchemaTable&) = delete;
  SchemaTable& operator=(const SchemaTable&) = delete;

  // An invalid record is a problem until another record has its key. So long, a record that cairn
  // does not support is listed in unsupported().
  void Apply(uint64_t offset, std::string_view key, std::optional<std::string_view> value);

  // These return null if there is none.
  const StoredSchema* Find(int32_t id) const;
  const StoredSchema* Find(const base::SchemaTag& tag) const;
  const Subject* FindSubject(std::string_view name) const;
  // The compatibility level or the mode of a subject, or of the registry for "".
  const std::string* FindSetting(KeyType type, const std::string& subject) const;

  // Whether the tag names a version of the subject that is not deleted.
  bool IsVersionOf(std::string_view subject, const base::SchemaTag& tag) const;
  // The IDs of the schemas that refer to a version.
  std::vector<int32_t> Referrers(const std::string& subject, int32_t version) const;
  uint64_t QuotaBytes(std::string_view prefix) const;
  // Other encodings of a key in the log. Compaction keeps them unless they get tombstones.
  std::vector<std::string> OtherSpellings(const std::string& key) const;

  const Subjects& subjects() const { return subjects_; }
  size_t versions() const { return versions_; }
  size_t settings() const { return settings_.size(); }
  size_t bytes() const { return bytes_; }
  // The highest ID that was ever used, and the labels of the gaps that it includes.
  int32_t last_id() const { return last_id_; }
  const std::string& applied_gaps() const { return applied_gaps_; }
  // By the keys of their records.
  const std::map<std::string, Unsupported>& unsupported() const { return unsupported_; }
  // The levels and modes, by subject.
  const std::map<std::pair<KeyType, std::string>, std::string>& all_settings() const {
    return settings_;
  }
  // Why the table may be wrong; "" if it is not.
  std::string Problem() const;
  // The topic has far more than the limits allow, and the table lacks some of it.
  bool overflowed() const { return overflowed_; }

 private:
  struct Unapplied {
    uint64_t offset = 0;
    std::string why;
    std::optional<std::string> value;  // of a schema that waits for its ID to become free
  };

  absl::Status ApplyValue(const RecordKey& key, std::string_view bytes);
  void ApplyTombstone(const RecordKey& key);
  absl::Status PutVersion(const RecordKey& key, const nlohmann::json& value);
  void EraseVersion(const std::string& name, int32_t number);

  Subjects subjects_;
  std::unordered_map<int32_t, StoredSchema> schemas_;
  // An import may give one schema several IDs. A schema is also listed under GuidOf, which release
  // 0.5 has handed out for schemas with extras.
  std::set<std::pair<base::Uuid, int32_t>> guids_;
  std::map<std::pair<std::string, int32_t>, std::set<int32_t>> referrers_;
  std::map<std::pair<KeyType, std::string>, std::string> settings_;
  std::map<std::string, std::set<std::string>> spellings_;
  std::map<std::string, Unapplied> unapplied_;  // by key
  std::map<std::string, Unsupported> unsupported_;
  size_t versions_ = 0;
  size_t bytes_ = 0;
  int32_t last_id_ = 0;
  std::string applied_gaps_;
  bool overflowed_ = false;
  bool forgot_problems_ = false;
};

}  // namespace cairn::schemas
