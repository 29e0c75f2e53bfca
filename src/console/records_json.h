// RecordsWriter: writes records in the format of GET /records.json.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "base/types.h"
#include "broker/partition.h"
#include "console/records_query.h"
#include "decoding/record_decoder.h"
#include "log/records.h"

namespace cairn::console {

inline constexpr size_t kMaxHeadersShown = 64;

// Appends {"offset":7,"timestamp_ms":…,"key":"k","value":"v","headers":[{"name":"n","value":"v"}]}.
//
// Bytes that are not UTF-8 go into "key_base64" and so on, as in `cairn consume --format json`. A
// part longer than `limit` is cut, and its full size is added: "value_bytes":100000. With more than
// kMaxHeadersShown headers, "headers_count" gives their number. A decoded key or value follows as
// text in "value_json", with any remark in "value_note".
void AppendRecord(const log::RecordView& record, Offset offset, size_t limit,
                  const decoding::RecordDecoder& decoder, std::string& out);

// Created for one answer. Thread-compatible.
class RecordsWriter {
 public:
  // Records before `from` are left out. `query` and `decoder` outlive the writer.
  RecordsWriter(const RecordsQuery& query, const decoding::RecordDecoder& decoder, Offset from)
      : query_(query), decoder_(decoder), next_(from) {}

  // Takes the records of `fetched` until the answer is full. `fetched` begins at or before next().
  // Errors: DATA_LOSS when a body is not a records section.
  absl::Status Add(const broker::FetchResult& fetched);

  // True if a limit of the query is reached. Never true before the first record.
  bool full() const { return records_ >= query_.limit || rows_.size() >= query_.max_bytes; }
  Offset next() const { return next_; }  // after the last record
  uint64_t records() const { return records_; }
  uint64_t bytes() const { return bytes_; }  // of keys, values and headers, uncut

  // The answer, after an Add:
  //
  //   {"topic":"orders","partition":0,"log_start":0,"high_watermark":9,"next_offset":8,"records":[
  //   …]}
  std::string Json() const;

 private:
  const RecordsQuery& query_;
  const decoding::RecordDecoder& decoder_;
  Offset next_;
  Offset log_start_;
  Offset high_watermark_;
  std::string rows_;
  uint64_t records_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace cairn::console
