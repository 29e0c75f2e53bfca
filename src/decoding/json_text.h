// JsonText: the JSON that a record of another format becomes, written value by value.
//
// Records may be anything, whatever their schema says, so depth and size have limits: a megabyte
// can be lists a million levels deep, or stand for an endless list of nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace cairn::decoding {

// Decoders call themselves for what is within: some kilobytes of stack for each level.
inline constexpr size_t kMaxDecodedDepth = 64;
// Of the JSON of a key or value: more than a page shows and less than a search may hold.
inline constexpr size_t kMaxDecodedBytes = 4 << 20;

class JsonText {
 public:
  // '{' or '['. Errors of all: OUT_OF_RANGE when a limit is reached.
  absl::Status Begin(char bracket);
  void End();

  // Before each value of an object.
  absl::Status Key(std::string_view name);
  // The same for a text, number or other value without parts, as `key` has it.
  absl::Status KeyOf(const JsonText& key);

  absl::Status Null() { return Literal("null"); }
  absl::Status Bool(bool value) { return Literal(value ? "true" : "false"); }
  absl::Status Integer(int64_t value);
  absl::Status Unsigned(uint64_t value);
  // The fewest digits that are this number; "NaN", "Infinity" and "-Infinity" as texts.
  absl::Status Real(float value);
  absl::Status Real(double value);
  // INVALID_ARGUMENT when it is no UTF-8.
  absl::Status Text(std::string_view value);
  // In base64 (RFC 4648, section 4), as Protobuf's JSON has them.
  absl::Status Bytes(std::string_view value);
  // A value that is JSON already.
  absl::Status Literal(std::string_view json);

  const std::string& text() const { return text_; }
  std::string Take() && { return std::move(text_); }

 private:
  // What separates the next value from the one before.
  void Separate();
  absl::Status CheckSize(size_t more) const;

  std::string text_;
  std::vector<char> ends_;  // of what is open
};

}  // namespace cairn::decoding
