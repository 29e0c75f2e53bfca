// How `cairn consume` prints a record: --format and --key-separator.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cairn/record.h"
#include "decoding/record_decoder.h"

namespace cairn::apps {

class RecordPrinter {
 public:
  // `format` is "value", "json" or "raw".
  // With `annotates`, decoded keys and values are printed as AnnotatedJson.
  RecordPrinter(std::string_view format, std::string key_separator, bool annotates = false);

  // JSON names the record's origin: `partition` unless it is negative, `topic` unless it is empty.
  // Data that `decoder` can read is printed as JSON, except with "raw"; "json" prints it beside the
  // bytes. If a key or value is printed as bytes instead of its JSON, `failure` gets the reason.
  void Append(const ConsumedRecord& record, std::string_view topic, int32_t partition,
              const decoding::RecordDecoder& decoder, std::string& out,
              std::string* failure = nullptr) const;

 private:
  enum class Format { kValue, kJson, kRaw };
  const Format format_;
  const std::string key_separator_;
  const bool annotates_;
};

}  // namespace cairn::apps
