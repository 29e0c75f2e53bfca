// The input of `cairn produce` as records: lines, lines of JSON, or blocks of bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "apps/records/record_json.h"
#include "apps/records/record_reader.h"
#include "cairn/record.h"

namespace cairn::apps {

// Whether a carriage return at the end of a line belongs to the line ending, or to the record.
enum class LineEndings : uint8_t {
  kAuto,  // to the line ending if the first line has one; otherwise it is an error
  kLf,    // to the record
  kCrLf,  // to the line ending
};

struct SourceOptions {
  size_t raw_bytes = 0;     // blocks of this size instead of lines; 0: lines
  bool jsonl = false;       // lines are records as JSON
  bool json_value = false;  // lines are values, which are JSON
  std::string key_field;    // with json_value
  std::string key_separator;
  EncodedParts encoded = {};
  LineEndings line_endings = LineEndings::kAuto;  // unless the lines are JSON

  bool is_json() const { return jsonl || json_value; }
};

// Thread-compatible; does not own the descriptor.
class ProduceSource {
 public:
  // `options` outlives the source.
  ProduceSource(const SourceOptions& options, int fd)
      : options_(options),
        reader_(fd, options.is_json() ? LineContent::kText : LineContent::kAnything) {}

  // Passes over the first `count` parts of the input: lines, blank ones too, or blocks. Errors:
  // those of reading; OUT_OF_RANGE when there are fewer.
  absl::Status Skip(uint64_t count);

  // The next record, which lives until the next call. False at the end, or after an interrupt.
  // Errors: those of reading; DATA_LOSS naming the line that is no record.
  absl::StatusOr<bool> Next(Record& record);

  // Of the last record. Empty without `jsonl`.
  const DecodedParts& decoded() const { return json_.decoded(); }
  std::optional<int32_t> partition() const { return json_.partition(); }
  // The line or block of the last record, without its line end. It lives as long as the record.
  std::string_view text() const { return text_; }

  // Parts of the input up to and including the last record, or what was no record.
  uint64_t position() const { return position_; }
  // "line" or "block".
  const char* part() const { return options_.raw_bytes > 0 ? "block" : "line"; }
  // Of the input that was looked at.
  uint64_t bytes() const { return bytes_; }
  // How the text differs from what is stored, for people who wonder: "UTF-16, with lines as Windows
  // ends them". "" when it does not, or only in white space around JSON.
  std::string Conversion() const;

 private:
  absl::StatusOr<bool> NextPart(std::string_view& text);
  // Errors: DATA_LOSS for text that is not in lines as it is read.
  absl::Status LookAtFirstLine(std::string_view text);
  bool StripsReturn() const;
  bool IsBlank(std::string_view text) const;
  absl::Status ReadLine(std::string_view text, Record& record);

  const SourceOptions& options_;
  RecordReader reader_;
  JsonRecord json_;
  std::string_view text_;
  uint64_t position_ = 0;
  uint64_t bytes_ = 0;
  // The first line ended so: the carriage return before a newline is no part of any record.
  bool ends_lines_as_windows_ = false;
};

}  // namespace cairn::apps
