#include "log/records.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/bytes.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "log/compression.h"
#include "log/portable_frames.h"

namespace cairn::log {
namespace {

using base::DecodeVarint;
using base::EncodeVarint;
using base::VarintSize;

// Attributes, timestamp delta, offset delta, key length, value length, header count, and the
// record's length.
constexpr size_t kMaxRecordOverhead = 1 + 6 * base::kMaxVarintBytes;

size_t NullableSize(const std::optional<std::string_view>& bytes) {
  return bytes
             ? static_cast<size_t>(VarintSize(static_cast<int64_t>(bytes->size()))) + bytes->size()
             : static_cast<size_t>(VarintSize(-1));
}

void AppendVarint(std::string& out, int64_t value) {
  char buffer[base::kMaxVarintBytes];
  out.append(buffer, static_cast<size_t>(EncodeVarint(buffer, value) - buffer));
}

void AppendNullable(std::string& out, const std::optional<std::string_view>& bytes) {
  AppendVarint(out, bytes ? static_cast<int64_t>(bytes->size()) : -1);
  if (bytes) out.append(*bytes);
}

// Appends key, value and headers.
void AppendContent(std::string& body, const RecordView& record) {
  AppendNullable(body, record.key);
  AppendNullable(body, record.value);
  AppendVarint(body, static_cast<int64_t>(record.headers.size()));
  for (const HeaderView& header : record.headers) {
    AppendNullable(body, header.name);
    AppendNullable(body, header.value);
  }
}

// Grows by doubling, so that a caller who did not Reserve pays amortised constant time.
void EnsureRoom(std::string& out, size_t more) {
  const size_t needed = out.size() + more;
  if (needed > out.capacity()) out.reserve(std::max(needed, out.capacity() * 2));
}

// The fields of one record as they stand in the section. `headers` are the undecoded bytes of the
// headers.
struct RawRecord {
  int64_t timestamp_delta = 0;
  int64_t offset_delta = 0;
  std::optional<std::string_view> key;
  std::optional<std::string_view> value;
  int64_t header_count = 0;
  std::string_view headers;
  size_t size_bytes = 0;  // of the whole record
};

// Reads a nullable byte string from [from, end). Returns the first byte behind it, or nullptr.
const char* TakeNullable(const char* from, const char* end,
                         std::optional<std::string_view>& bytes) {
  int64_t length = 0;
  from = DecodeVarint(from, end, length);
  if (from == nullptr || length < -1 || length > end - from) return nullptr;
  if (length < 0) {
    bytes.reset();
    return from;
  }
  bytes.emplace(from, static_cast<size_t>(length));
  return from + length;
}

// Reads one record from `rest` and removes it. False when the bytes are not a record.
inline bool TakeRecord(std::string_view& rest, RawRecord& record) {
  const char* at = rest.data();
  const char* end = at + rest.size();
  int64_t length = 0;
  at = DecodeVarint(at, end, length);
  if (at == nullptr || length < 1 || length > end - at) return false;
  end = at + length;
  if (*at++ != 0) return false;  // attributes: no bit has a meaning
  if ((at = DecodeVarint(at, end, record.timestamp_delta)) == nullptr) return false;
  if ((at = DecodeVarint(at, end, record.offset_delta)) == nullptr) return false;
  if ((at = TakeNullable(at, end, record.key)) == nullptr) return false;
  if ((at = TakeNullable(at, end, record.value)) == nullptr) return false;
  if ((at = DecodeVarint(at, end, record.header_count)) == nullptr) return false;
  if (record.header_count < 0) return false;
  record.headers = std::string_view(at, static_cast<size_t>(end - at));
  record.size_bytes = static_cast<size_t>(end - rest.data());
  rest.remove_prefix(record.size_bytes);
  return true;
}

// Reads one header from `rest` and removes it.
bool TakeHeader(std::string_view& rest, HeaderView& header) {
  const char* end = rest.data() + rest.size();
  std::optional<std::string_view> name;
  const char* at = TakeNullable(rest.data(), end, name);
  if (at == nullptr || !name) return false;
  if ((at = TakeNullable(at, end, header.value)) == nullptr) return false;
  header.name = *name;
  rest.remove_prefix(static_cast<size_t>(at - rest.data()));
  return true;
}

absl::Status Refuse(std::string_view why, std::string_view reason) {
  return base::MakeError(absl::StatusCode::kInvalidArgument, why, reason);
}

absl::Status RefuseSize(std::string_view what, uint64_t size, uint64_t limit,
                        std::string_view reason) {
  return base::MakeError(
      absl::StatusCode::kInvalidArgument,
      base::StrCat(what, " of ", size, " bytes is over the limit of ", limit, " bytes"), reason,
      {{"size_bytes", base::StrCat(size)}, {"limit_bytes", base::StrCat(limit)}});
}

absl::Status ValidateProducer(const Batch& batch) {
  const bool none = batch.producer_id == kNoProducerId &&
                    batch.producer_epoch == kNoProducerEpoch && batch.base_sequence == kNoSequence;
  const bool all = batch.producer_id >= 0 && batch.producer_epoch >= 0 && batch.base_sequence >= 0;
  if (none || all) return absl::OkStatus();
  return Refuse(
      base::StrCat("producer id ", batch.producer_id, ", epoch ", batch.producer_epoch,
                   " and sequence ", batch.base_sequence, " must all be >= 0, or all be absent"),
      base::reason::kMalformedBatch);
}

// Whether the record may come behind those with offset deltas below `next`, of a batch that has
// lost some.
bool FollowsWithGap(const RawRecord& record, int64_t next, const Batch& batch) {
  return batch.removed > 0 && record.offset_delta >= next &&
         record.offset_delta < int64_t{batch.record_count};
}

// Whether a varint before the headers may be longer than five bytes although it has 32 bits.
// `payload` is the size of key, value and headers.
bool HasPaddedVarints(const RawRecord& record, uint64_t payload) {
  constexpr size_t kLeastOverheadWithPadding = 12;  // six fields of one byte, and one of six
  if (record.size_bytes - payload < kLeastOverheadWithPadding) [[likely]]
    return false;
  const size_t length =
      1 + NullableSize(record.key) + NullableSize(record.value) + record.headers.size() +
      static_cast<size_t>(VarintSize(record.timestamp_delta) + VarintSize(record.offset_delta) +
                          VarintSize(record.header_count));
  return record.size_bytes > length + static_cast<size_t>(VarintSize(static_cast<int64_t>(length)));
}

// One record against the limits; `index` is its place in the batch.
absl::Status ValidateRecord(const RawRecord& record, uint32_t index, const Batch& batch,
                            const BatchLimits& limits, BatchFacts& facts,
                            RecordObserver* observer) {
  const auto malformed = [&](std::string_view why) {
    return Refuse(base::StrCat("record ", index, " of the batch: ", why),
                  base::reason::kMalformedBatch);
  };
  if (record.offset_delta != index && !FollowsWithGap(record, index, batch)) {
    return malformed(base::StrCat("offset delta is ", record.offset_delta, ", expected ", index));
  }
  if (limits.needs_keys && !record.key) {
    return Refuse(base::StrCat("record ", index,
                               " of the batch has no key, which a compacted topic requires"),
                  base::reason::kRecordWithoutKey);
  }
  int64_t timestamp = 0;
  if (__builtin_add_overflow(batch.base_timestamp_ms, record.timestamp_delta, &timestamp)) {
    return malformed("the timestamp overflows");
  }
  facts.max_timestamp_ms = std::max(facts.max_timestamp_ms, timestamp);
  if (timestamp != kNoRecordTimestampMs) {
    facts.min_timestamp_ms = std::min(facts.min_timestamp_ms, timestamp);
  }
  facts.has_timestamp_deltas |= record.timestamp_delta != 0;
  facts.has_values |= record.value.has_value();
  const uint64_t size = (record.key ? record.key->size() : 0) +
                        (record.value ? record.value->size() : 0) + record.headers.size();
  if (size > limits.max_record_bytes) {
    return RefuseSize("a record", size, limits.max_record_bytes, base::reason::kRecordTooLarge);
  }
  if (record.size_bytes > limits.max_decompressed_record_bytes && batch.codec != Codec::kNone) {
    return RefuseSize("a decompressed record", record.size_bytes,
                      limits.max_decompressed_record_bytes, base::reason::kMalformedBatch);
  }
  facts.has_padded_varints |= HasPaddedVarints(record, size);
  if (record.header_count > limits.max_headers_per_record) {
    return malformed(base::StrCat(record.header_count, " headers are over the limit of ",
                                  limits.max_headers_per_record));
  }
  std::string_view headers = record.headers;
  HeaderView header;
  for (int64_t i = 0; i < record.header_count; ++i) {
    const size_t before = headers.size();
    if (!TakeHeader(headers, header)) return malformed("a header is truncated");
    facts.has_padded_varints |= before - headers.size() > EncodedHeaderSize(header);
    if (observer != nullptr) observer->OnHeader(header);
  }
  if (!headers.empty()) return malformed("trailing bytes after the headers");
  if (observer != nullptr) {
    observer->OnRecord(record.key.value_or(std::string_view()),
                       record.value.value_or(std::string_view()));
  }
  return absl::OkStatus();
}

absl::Status ValidateRemoved(const Batch& batch, const BatchLimits& limits) {
  if (batch.removed == 0) return absl::OkStatus();
  if (!limits.may_lack_records) {
    return Refuse("the batch has offset gaps, which only compacted topics accept",
                  base::reason::kMalformedBatch);
  }
  if (batch.removed > batch.record_count) {
    return Refuse(base::StrCat("the batch says that ", batch.removed, " of ", batch.record_count,
                               " records are removed"),
                  base::reason::kMalformedBatch);
  }
  if (batch.removed == batch.record_count &&
      (!batch.records.empty() || batch.codec != Codec::kNone)) {
    return Refuse("a batch without records has a body", base::reason::kMalformedBatch);
  }
  return absl::OkStatus();
}

}  // namespace

size_t MaxEncodedRecordSize(size_t key_bytes, size_t value_bytes) {
  return kMaxRecordOverhead + key_bytes + value_bytes;
}

size_t EncodedHeaderSize(const HeaderView& header) {
  return NullableSize(header.name) + NullableSize(header.value);
}

void BatchBuilder::Add(std::optional<std::string_view> key, std::optional<std::string_view> value,
                       int64_t timestamp_ms) {
  if (batch_.record_count == 0) {
    batch_.base_timestamp_ms = timestamp_ms;
    batch_.max_timestamp_ms = timestamp_ms;
  }
  batch_.max_timestamp_ms = std::max(batch_.max_timestamp_ms, timestamp_ms);
  const int64_t timestamp_delta = timestamp_ms - batch_.base_timestamp_ms;
  const int64_t offset_delta = batch_.record_count;
  const size_t length = 1 + static_cast<size_t>(VarintSize(timestamp_delta)) +
                        static_cast<size_t>(VarintSize(offset_delta)) + NullableSize(key) +
                        NullableSize(value) + 1;
  std::string& out = batch_.records;
  EnsureRoom(out, length + base::kMaxVarintBytes);
  char head[kMaxRecordOverhead];
  char* at = EncodeVarint(head, static_cast<int64_t>(length));
  *at++ = 0;  // attributes
  at = EncodeVarint(at, timestamp_delta);
  at = EncodeVarint(at, offset_delta);
  at = EncodeVarint(at, key ? static_cast<int64_t>(key->size()) : -1);
  if (key) {
    out.append(head, static_cast<size_t>(at - head));
    out.append(*key);
    at = head;
  }
  at = EncodeVarint(at, value ? static_cast<int64_t>(value->size()) : -1);
  out.append(head, static_cast<size_t>(at - head));
  if (value) out.append(*value);
  out.push_back('\0');  // no headers
  ++batch_.record_count;
}

void BatchBuilder::Add(const RecordView& record) {
  if (record.headers.empty()) return Add(record.key, record.value, record.timestamp_ms);
  std::string body;
  body.push_back('\0');  // attributes
  if (batch_.record_count == 0) {
    batch_.base_timestamp_ms = record.timestamp_ms;
    batch_.max_timestamp_ms = record.timestamp_ms;
  }
  batch_.max_timestamp_ms = std::max(batch_.max_timestamp_ms, record.timestamp_ms);
  AppendVarint(body, record.timestamp_ms - batch_.base_timestamp_ms);
  AppendVarint(body, batch_.record_count);
  AppendContent(body, record);
  EnsureRoom(batch_.records, body.size() + base::kMaxVarintBytes);
  AppendVarint(batch_.records, static_cast<int64_t>(body.size()));
  batch_.records.append(body);
  ++batch_.record_count;
}

Batch BatchBuilder::Take() { return std::exchange(batch_, Batch{}); }

absl::Status RecordsReader::Malformed(std::string_view what) const {
  return absl::DataLossError(base::StrCat(what, " at byte ", consumed_, " of the records section"));
}

void RecordsReader::NoteRead(std::string_view before, int64_t offset_delta) {
  bytes_ = before.substr(0, before.size() - rest_.size());
  consumed_ += bytes_.size();
  offset_delta_ = static_cast<uint64_t>(offset_delta);
}

absl::StatusOr<bool> RecordsReader::NextValue(std::optional<std::string_view>& key,
                                              std::optional<std::string_view>& value,
                                              int64_t& timestamp_ms) {
  if (rest_.empty()) return false;
  RawRecord raw;
  const std::string_view before = rest_;
  if (!TakeRecord(rest_, raw)) return Malformed("not a record");
  NoteRead(before, raw.offset_delta);
  key = raw.key;
  value = raw.value;
  timestamp_ms = base_timestamp_ms_ + raw.timestamp_delta;
  return true;
}

absl::StatusOr<bool> RecordsReader::Next(RecordView& record) {
  if (rest_.empty()) return false;
  RawRecord raw;
  const std::string_view before = rest_;
  if (!TakeRecord(rest_, raw)) return Malformed("not a record");
  record.key = raw.key;
  record.value = raw.value;
  record.timestamp_ms = base_timestamp_ms_ + raw.timestamp_delta;
  record.headers.clear();
  for (int64_t i = 0; i < raw.header_count; ++i) {
    HeaderView header;
    if (!TakeHeader(raw.headers, header)) return Malformed("a truncated header");
    record.headers.push_back(header);
  }
  NoteRead(before, raw.offset_delta);
  return true;
}

absl::Status ValidateBatch(const Batch& batch, const BatchLimits& limits, BatchFacts* facts,
                           RecordObserver* observer) {
  if (batch.record_count == 0) {
    return Refuse("the batch has no records; send at least one", base::reason::kEmptyBatch);
  }
  if (batch.record_count > limits.max_records) {
    return base::MakeError(absl::StatusCode::kInvalidArgument,
                           base::StrCat("a batch of ", batch.record_count,
                                        " records is over the limit of ", limits.max_records),
                           base::reason::kBatchTooLarge,
                           {{"record_count", base::StrCat(batch.record_count)},
                            {"limit_records", base::StrCat(limits.max_records)}});
  }
  if (batch.records.size() > limits.max_batch_bytes) {
    return RefuseSize("a batch", batch.records.size(), limits.max_batch_bytes,
                      base::reason::kBatchTooLarge);
  }
  CAIRN_RETURN_IF_ERROR(ValidateProducer(batch));
  CAIRN_RETURN_IF_ERROR(ValidateRemoved(batch, limits));
  BatchFacts found;
  std::string_view records = batch.records;
  if (batch.codec != Codec::kNone) {
    auto plain = Decompress(batch.codec, batch.records,
                            limits.max_decompressed_bytes.value_or(limits.max_batch_bytes));
    if (!plain.ok()) {
      const bool bomb = absl::IsResourceExhausted(plain.status());
      return Refuse(base::StdView(plain.status().message()),
                    bomb ? base::reason::kBatchTooLarge : base::reason::kMalformedBatch);
    }
    found.plain = *std::move(plain);
    records = found.plain;
    found.has_portable_frames = batch.codec == Codec::kGzip
                                    ? IsOneGzipMember(batch.records, records)
                                    : HasPortableFrames(batch.codec, batch.records);
  }
  const size_t total = records.size();
  RawRecord record;
  const uint32_t count = batch.record_count - batch.removed;
  uint32_t next = 0;  // the least offset delta that may follow
  for (uint32_t i = 0; i < count; ++i) {
    const size_t position = total - records.size();
    if (!TakeRecord(records, record)) {
      return Refuse(base::StrCat("no record ", i, " of ", count, " at byte ", position,
                                 " of the records section"),
                    base::reason::kMalformedBatch);
    }
    CAIRN_RETURN_IF_ERROR(ValidateRecord(record, next, batch, limits, found, observer));
    next = static_cast<uint32_t>(record.offset_delta) + 1;
  }
  if (!records.empty()) {
    return Refuse(base::StrCat(records.size(), " trailing bytes after the last record"),
                  base::reason::kMalformedBatch);
  }
  // The record with the largest timestamp may be among the removed ones.
  if (batch.removed > 0) {
    found.max_timestamp_ms = std::max(found.max_timestamp_ms, batch.max_timestamp_ms);
  }
  const bool is_unknown = facts != nullptr && batch.max_timestamp_ms == kUnknownTimestampMs;
  if (found.max_timestamp_ms != batch.max_timestamp_ms && !is_unknown) {
    return Refuse(base::StrCat("the largest timestamp is ", found.max_timestamp_ms,
                               ", but the batch says ", batch.max_timestamp_ms),
                  base::reason::kMalformedBatch);
  }
  if (batch.append_time &&
      (found.has_timestamp_deltas || batch.base_timestamp_ms != found.max_timestamp_ms)) {
    return Refuse("all records of a batch with append_time must have the same timestamp",
                  base::reason::kMalformedBatch);
  }
  if (facts != nullptr) *facts = std::move(found);
  return absl::OkStatus();
}

absl::StatusOr<std::string> RewriteRecords(std::string_view records, TimestampDeltas deltas) {
  std::string out;
  out.reserve(records.size());
  std::string body;
  RecordsReader reader(records, 0);
  RecordView record;
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const bool more, reader.Next(record));
    if (!more) return out;
    body.assign(1, '\0');  // attributes
    AppendVarint(body, deltas == TimestampDeltas::kZero ? 0 : record.timestamp_ms);
    AppendVarint(body, static_cast<int64_t>(reader.offset_delta()));
    AppendContent(body, record);
    AppendVarint(out, static_cast<int64_t>(body.size()));
    out.append(body);
  }
}

}  // namespace cairn::log
