// Strict reading of JSON: every member must be known, present, of the right type and in range. Most
// layers include this header, so it only declares the JSON types. A .cc file that uses them
// includes nlohmann/json.hpp.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "base/uuid.h"

namespace cairn::cluster {

// Members keep the order of the code, so that equal values give equal bytes.
using Json = nlohmann::ordered_json;

// Parses `text`, which must be an object. `what` names it in errors. Errors: INVALID_ARGUMENT.
absl::StatusOr<Json> ParseObject(std::string_view text, std::string_view what);

// Reads the members of one object. The first error is kept in the status that all readers of a
// document share. After it, every member reads as zero or empty, so a caller checks once, at the
// end. Errors: INVALID_ARGUMENT with the path of the member ("nodes[2].rack"); UNIMPLEMENTED for a
// member that was not read: a newer program wrote it, and ignoring it would make the replicas
// diverge.
class FieldReader {
 public:
  FieldReader(const Json& json, std::string path, absl::Status& status);

  bool Has(const char* key);
  int64_t Integer(const char* key, int64_t low, int64_t high);
  std::string Text(const char* key);
  base::Uuid Id(const char* key);
  NodeId Node(const char* key);  // from 1
  std::vector<NodeId> Nodes(const char* key);
  // An array of texts, and an object whose members are texts or null; at most `limit` of them.
  std::vector<std::string> Texts(const char* key, size_t limit);
  std::map<std::string, std::optional<std::string>> NullableTexts(const char* key, size_t limit);
  // The elements of an array, each with the path for its own reader; at most `limit`.
  std::vector<std::pair<const Json*, std::string>> Array(const char* key, size_t limit);
  // For an element of Array.
  FieldReader Element(const Json& element, std::string path) {
    return FieldReader(element, std::move(path), status_);
  }
  FieldReader Object(const char* key);

  // Call it last. Fails if a member was not read.
  void Finish();
  // Reports a fault that the caller has found in a value.
  void Fail(const char* key, std::string_view why);
  // UNIMPLEMENTED: the member has a value that only a newer program knows.
  void FailUnknown(const char* key, std::string_view value);
  bool ok() const { return status_.ok(); }

 private:
  std::string PathOf(std::string_view key) const;
  const Json* Find(const char* key, std::string_view kind);

  const Json& json_;
  const std::string path_;
  absl::Status& status_;
  std::set<std::string, std::less<>> asked_;
};

}  // namespace cairn::cluster
