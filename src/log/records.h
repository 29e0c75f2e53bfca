// The records section of a batch: records one behind the other in the layout of Kafka's record
// batch v2 (https://kafka.apache.org/documentation/#record), docs/formats/store.md section
// "Records":
//
//   record = length:varint attributes:int8(0) timestamp_delta:varint offset_delta:varint
//            key:bytes value:bytes header_count:varint { name:bytes value:bytes }
//   bytes  = length:varint(-1 = null) octets
//
// `length` counts the bytes behind itself; offset_delta counts 0, 1, 2, … within the batch.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "log/batch.h"

namespace cairn::log {

struct HeaderView {
  std::string_view name;
  std::optional<std::string_view> value;

  friend bool operator==(const HeaderView&, const HeaderView&) = default;
};

// One record. The views borrow from the caller's bytes or the section it was read from.
struct RecordView {
  std::optional<std::string_view> key;
  std::optional<std::string_view> value;
  std::vector<HeaderView> headers;
  int64_t timestamp_ms = 0;
};

// Builds the records of one batch, uncompressed. Thread-compatible.
class BatchBuilder {
 public:
  // Appends a record; the first one fixes the base timestamp.
  void Add(const RecordView& record);
  // The same for a record without headers, without building a RecordView.
  void Add(std::optional<std::string_view> key, std::optional<std::string_view> value,
           int64_t timestamp_ms);

  uint32_t record_count() const { return batch_.record_count; }
  size_t size_bytes() const { return batch_.records.size(); }
  bool empty() const { return batch_.record_count == 0; }
  void Reserve(size_t bytes) { batch_.records.reserve(bytes); }

  // The batch (without producer fields), leaving the builder empty.
  Batch Take();

 private:
  Batch batch_;
};

// Upper bound of the bytes that Add writes for a record with these sizes and no headers.
size_t MaxEncodedRecordSize(size_t key_bytes, size_t value_bytes);
// The bytes of a header in a record, which count towards the limit of records.
size_t EncodedHeaderSize(const HeaderView& header);

// Walks an uncompressed records section. Thread-compatible; `records` outlives the reader and its
// views.
class RecordsReader {
 public:
  RecordsReader(std::string_view records, int64_t base_timestamp_ms)
      : rest_(records), base_timestamp_ms_(base_timestamp_ms) {}

  // Reads the next record into `record` (reusing its vector). False at the end of the section.
  // Errors: DATA_LOSS naming the byte position when the bytes are not a record.
  absl::StatusOr<bool> Next(RecordView& record);

  // As Next, without headers and without building anything: key and value only. The fast path of
  // replay.
  absl::StatusOr<bool> NextValue(std::optional<std::string_view>& key,
                                 std::optional<std::string_view>& value, int64_t& timestamp_ms);

  // Of the record that was read last: its offset, from the batch's base offset on, and all its
  // bytes. Of a batch that compaction has thinned, records keep their offsets.
  uint64_t offset_delta() const { return offset_delta_; }
  std::string_view bytes() const { return bytes_; }

 private:
  absl::Status Malformed(std::string_view what) const;
  // The record at the beginning of `before` was read.
  void NoteRead(std::string_view before, int64_t offset_delta);

  std::string_view rest_;
  int64_t base_timestamp_ms_;
  size_t consumed_ = 0;
  uint64_t offset_delta_ = 0;
  std::string_view bytes_;
};

struct BatchLimits {
  uint64_t max_record_bytes = 1 << 20;  // key + value + headers of one record
  uint64_t max_batch_bytes = 8 << 20;   // the records section as sent
  // The records section after decompression; nullopt: max_batch_bytes.
  std::optional<uint64_t> max_decompressed_bytes = std::nullopt;
  // One whole record of a compressed batch.
  uint64_t max_decompressed_record_bytes = std::numeric_limits<uint64_t>::max();
  uint32_t max_records = 1 << 20;
  uint32_t max_headers_per_record = 1 << 10;
  bool needs_keys = false;  // as a topic does that keeps the last record of each key
  // A batch may lack records that compaction had removed where it was stored before.
  bool may_lack_records = false;
};

// What ValidateBatch has learnt from the records.
struct BatchFacts {
  // Records without a timestamp do not count for the minimum.
  int64_t min_timestamp_ms = std::numeric_limits<int64_t>::max();
  int64_t max_timestamp_ms = std::numeric_limits<int64_t>::min();
  bool has_timestamp_deltas = false;
  bool has_values = false;          // a record is not a tombstone
  bool has_padded_varints = false;  // longer than five bytes, which the Java client rejects
  bool has_portable_frames = true;  // see portable_frames.h
  std::string plain;                // the records section, if the batch is compressed
};

// Sees the records that ValidateBatch has found well-formed, so that a further check needs no
// second decompression or pass. The views live until ValidateBatch returns.
class RecordObserver {
 public:
  virtual ~RecordObserver() = default;
  // The headers of a record come before the record.
  virtual void OnHeader(const HeaderView& header) = 0;
  // A null key or value has no data().
  virtual void OnRecord(std::string_view key, std::string_view value) = 0;
};

// Whether `batch` may be stored: every byte of the (decompressed) section belongs to one of
// record_count well-formed records with offset deltas 0, 1, 2, …, of which the removed ones are
// left out; the timestamps agree with base and max; limits hold; producer fields are all set or
// none. Errors: INVALID_ARGUMENT with reason EMPTY_BATCH, RECORD_WITHOUT_KEY, RECORD_TOO_LARGE,
// BATCH_TOO_LARGE or MALFORMED_BATCH, naming limit and size or the position of the first bad byte.
// With `facts`, the batch's own largest timestamp may be unknown.
absl::Status ValidateBatch(const Batch& batch, const BatchLimits& limits,
                           BatchFacts* facts = nullptr, RecordObserver* observer = nullptr);

enum class TimestampDeltas : uint8_t { kKeep, kZero };

// Encodes an uncompressed records section again, with the shortest varints. Errors: DATA_LOSS when
// the bytes are not records.
absl::StatusOr<std::string> RewriteRecords(std::string_view records, TimestampDeltas deltas);

}  // namespace cairn::log
