// JsonText: writes the JSON form of a decoded record, value by value.
//
// Depth and size are limited, because a record may hold any bytes, whatever its schema says. One
// megabyte can encode lists a million levels deep, or an endless list of nulls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace cairn::decoding {

// Decoders recurse into nested values, with some kilobytes of stack for each level.
inline constexpr size_t kMaxDecodedDepth = 64;
// Limit of the JSON of a key or value: more than a page shows, and less than a search may hold.
inline constexpr size_t kMaxDecodedBytes = 4 << 20;

class JsonText {
 public:
  // `bracket` is '{' or '['. Every function returns OUT_OF_RANGE when a limit is reached.
  absl::Status Begin(char bracket);
  void End();

  // Writes {"NAME":VALUE}, where `value` writes the value.
  template <typename Write>
  absl::Status Wrap(std::string_view name, const Write& value) {
    absl::Status status = Begin('{');
    if (status.ok()) status = Key(name);
    if (status.ok()) status = value();
    if (status.ok()) End();
    return status;
  }

  // Call it before each value of an object.
  absl::Status Key(std::string_view name);
  // Like Key, for a text, number or other scalar that was written to `key`.
  absl::Status KeyOf(const JsonText& key);

  absl::Status Null() { return Literal("null"); }
  absl::Status Bool(bool value) { return Literal(value ? "true" : "false"); }
  absl::Status Integer(int64_t value);
  absl::Status Unsigned(uint64_t value);
  // Writes the shortest exact form. "NaN", "Infinity" and "-Infinity" become texts.
  absl::Status Real(float value);
  absl::Status Real(double value);
  // Errors: INVALID_ARGUMENT when `value` is not UTF-8.
  absl::Status Text(std::string_view value);
  // Writes base64 (RFC 4648, section 4), like Protobuf's JSON.
  absl::Status Bytes(std::string_view value);
  // A value that is JSON already.
  absl::Status Literal(std::string_view json);

  const std::string& text() const { return text_; }
  std::string Take() && { return std::move(text_); }

 private:
  // Writes the separator before the next value.
  void Separate();
  absl::Status CheckSize(size_t more) const;

  std::string text_;
  std::vector<char> ends_;  // the closing brackets of the open values
};

}  // namespace cairn::decoding
