// Records as JSON, one object per line:
// {"offset":7,"timestamp_ms":…,"key":"k","value":"v","headers":[…]}.
//
// Bytes that are not UTF-8 appear as "key_base64" and "value_base64". What `cairn consume --format
// json` prints, `cairn produce --jsonl` takes, and what `kcat -J` prints, too.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "cairn/record.h"

namespace cairn::apps {

// Appends the object of `record` and a newline. `partition` is shown when it is not negative.
void AppendJson(const ConsumedRecord& record, int32_t partition, std::string& out);

// The parts that a schema will encode. For these, "key" and "value" may be any JSON, and the
// decoded fields are read.
struct EncodedParts {
  bool key = false;
  bool value = false;
};

// What a line says about a key or value besides its bytes: the fields "_json", "_message",
// "_branches" and "_incomplete", as in decoding::DecodedRecord.
struct DecodedFields {
  std::optional<std::string> json;
  std::string message;
  std::string branches;
  bool is_incomplete = false;
  // The JSON to encode came inside a string, so its spaces are not those of the line.
  bool is_quoted = false;
};
struct DecodedParts {
  DecodedFields key;
  DecodedFields value;
};

// A record parsed from JSON: its text, and a Record that borrows from it.
class JsonRecord {
 public:
  // "topic" and "offset" are ignored, what a schema made of key and value, and where
  // kcat read the record from. Errors:
  // INVALID_ARGUMENT saying which field is wrong or not known, or why it is unclear whether the key
  // or value is null.
  absl::Status Parse(std::string_view line, EncodedParts encoded = {});
  // Makes the line, which is any JSON, the value, and its field `key_field`, a console::FieldPath,
  // the key; no key when that is empty. `line` outlives the record. Errors: INVALID_ARGUMENT.
  absl::Status ParseAsValue(std::string_view line, const std::string& key_field,
                            EncodedParts encoded = {});
  const Record& record() const { return record_; }
  const DecodedParts& decoded() const { return decoded_; }
  // The line's "partition", if that is a partition number.
  std::optional<int32_t> partition() const { return partition_; }

 private:
  struct OwnedHeader {
    std::string name;
    std::optional<std::string> value;
  };

  absl::Status TakeHeaders(const nlohmann::json& headers);
  absl::Status TakeNamedHeaders(const nlohmann::json& headers);  // {"name":"value"}
  absl::Status TakeKcatHeaders(const nlohmann::json& headers);

  std::optional<std::string> key_;
  std::optional<std::string> value_;
  std::vector<OwnedHeader> owned_headers_;
  std::vector<Header> headers_;
  Record record_;
  DecodedParts decoded_;
  std::optional<int32_t> partition_;
};

}  // namespace cairn::apps
