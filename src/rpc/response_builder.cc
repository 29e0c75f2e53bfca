#include "rpc/response_builder.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/stable_bytes.h"
#include "base/crc32c.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "rpc/groups/group_codec.h"
#include "rpc/message_codec.h"

namespace cairn::rpc {
namespace {

using google::protobuf::internal::WireFormatLite;
using google::protobuf::io::CodedOutputStream;
using logapi::v1::ConsumeResponse;
using logapi::v1::RecordBatch;

constexpr size_t kKeptBufferBytes = 64 << 10;

// The tag and length of a field of wire type "length-delimited" (protobuf encoding, "Message
// Structure").
void AppendLengthDelimitedTag(int field, size_t length, std::string& to) {
  uint8_t bytes[2 * 5];
  uint8_t* end = CodedOutputStream::WriteVarint32ToArray(
      WireFormatLite::MakeTag(field, WireFormatLite::WIRETYPE_LENGTH_DELIMITED), bytes);
  end = CodedOutputStream::WriteVarint32ToArray(static_cast<uint32_t>(length), end);
  to.append(reinterpret_cast<const char*>(bytes), static_cast<size_t>(end - bytes));
}

// Fills every field of the batch except `records`.
void FillBatch(const log::EntryHeader& header, RecordBatch& batch) {
  batch.set_record_count(header.record_count);
  batch.set_removed_records(header.removed);
  batch.set_codec(static_cast<logapi::v1::Codec>(header.codec()));
  batch.set_base_timestamp_ms(header.base_timestamp_ms);
  batch.set_max_timestamp_ms(header.max_timestamp_ms);
  batch.set_append_time(header.append_time());
  batch.set_base_offset(header.base_offset.value());
  batch.set_records_crc(header.body_crc);
}

// Clients from before cairn served Kafka's protocol know neither gzip nor snappy.
absl::Status MakeReadable(log::Entry& entry) {
  const log::Codec codec = entry.header.codec();
  if (codec != log::Codec::kGzip && codec != log::Codec::kSnappy) return absl::OkStatus();
  auto plain = std::make_shared<std::string>();
  CAIRN_RETURN_IF_ERROR(log::UncompressedRecords(entry, *plain).status());
  entry.header.attributes &= log::kAppendTimeAttribute;  // no codec
  entry.header.body_bytes = static_cast<uint32_t>(plain->size());
  entry.header.body_crc = base::Crc32c(*plain);
  entry.buffer = std::move(plain);
  entry.body_position = 0;
  return absl::OkStatus();
}

}  // namespace

ResponseBuilder::ResponseBuilder(const ConsumeInput& input, Offset position,
                                 std::optional<Offset> end)
    : mode_(input.mode),
      max_records_(input.max_records),
      max_bytes_(input.max_bytes),
      sparse_(input.sparse),
      position_(position),
      end_(end) {}

void ResponseBuilder::Add(broker::FetchResult fetched) {
  added_bytes_ = log::MemoryOf(fetched.entries);
  log_start_ = fetched.log_start;
  high_watermark_ = fetched.high_watermark;
  deletions_before_ = std::max(deletions_before_, fetched.deletions_before);
  for (log::Entry& entry : fetched.entries) {
    if (entry.header.end_offset() <= position_) continue;
    if (end_.has_value() && entry.header.base_offset >= *end_) break;
    entries_.push_back(std::move(entry));
  }
}

absl::Status ResponseBuilder::Build(std::deque<Message>& out, size_t max_responses) {
  if (mode_ == ConsumeMode::kBatches) {
    return entries_.empty() ? absl::OkStatus() : BuildBatches(out);
  }
  const size_t stop_at = out.size() + std::min(max_responses, out.max_size() - out.size());
  size_t built_bytes = 0;
  while (!entries_.empty() && built_bytes < max_bytes_ && out.size() < stop_at) {
    const log::Entry entry = std::move(entries_.front());
    entries_.pop_front();
    if (absl::Status status = BuildRecords(entry, out, stop_at, built_bytes); !status.ok())
      return status;
    position_ = entry.header.end_offset();
  }
  if (response_bytes_ > 0 && out.size() < stop_at) Flush(out);
  // A stream that has caught up may be idle for long.
  if (entries_.empty() && position_ >= high_watermark_ &&
      std::max(largest_bytes_, scratch_.size()) > kKeptBufferBytes) {
    ConsumeResponse().Swap(&response_);
    std::string().swap(scratch_);
    largest_bytes_ = 0;
  }
  return absl::OkStatus();
}

size_t ResponseBuilder::TakeMemoryBytes(size_t built_bytes) {
  const size_t added_bytes = empty() ? std::exchange(added_bytes_, 0) : added_bytes_;
  if (mode_ == ConsumeMode::kBatches) return std::max(added_bytes, built_bytes);
  return (empty() ? 0 : added_bytes) + built_bytes + largest_bytes_ + scratch_.size();
}

size_t SizeOf(const Message& message) {
  size_t bytes = 0;
  for (const env::Slice& slice : message) bytes += slice.size();
  return bytes;
}

uint64_t ResponseBuilder::CountConsumed(broker::Partition& partition) {
  const uint64_t records = std::exchange(counted_records_, 0);
  partition.CountConsumed(records, std::exchange(counted_bytes_, 0));
  return records;
}

Message ResponseBuilder::EmptyResponse() {
  response_.Clear();
  SetPositions();
  return ToMessage(response_);
}

// Clients that were released before compaction take a gap for lost records.
absl::Status ResponseBuilder::CheckSparse(const log::EntryHeader& header) const {
  if (sparse_ || (header.removed == 0 && header.base_offset <= position_)) return absl::OkStatus();
  const Offset missing = header.base_offset > position_ ? position_ : header.base_offset;
  return base::MakeError(
      absl::StatusCode::kFailedPrecondition,
      base::StrCat("compaction, a transaction or a recovery has left a gap at offset ",
                   missing.value(),
                   ", and this client reads only complete batches; use version 0.3 or later of the "
                   "client library, or read records instead of batches",
                   header.removed > 0
                       ? ""
                       : base::StrCat("; the next record has offset ", header.base_offset.value())),
      base::reason::kSparseLog, {{"offset", base::StrCat(missing.value())}});
}

absl::Status ResponseBuilder::BuildBatches(std::deque<Message>& out) {
  env::SliceBuffer message;
  RecordBatch meta;
  size_t bytes = 0;
  while (!entries_.empty() && bytes < max_bytes_) {
    if (absl::Status fits = CheckSparse(entries_.front().header); !fits.ok()) {
      if (bytes == 0) return fits;
      break;  // the earlier batches are sent first
    }
    CAIRN_RETURN_IF_ERROR(MakeReadable(entries_.front()));
    const log::Entry& entry = entries_.front();
    const size_t body_bytes = entry.body().size();
    if (bytes > 0 && bytes + body_bytes > max_bytes_) break;
    FillBatch(entry.header, meta);
    meta.set_removed_before(
        entry.header.base_offset > position_ ? entry.header.base_offset - position_ : 0);
    std::string batch = meta.SerializeAsString();
    AppendLengthDelimitedTag(RecordBatch::kRecordsFieldNumber, body_bytes, batch);
    std::string prefix;
    AppendLengthDelimitedTag(ConsumeResponse::kBatchesFieldNumber, batch.size() + body_bytes,
                             prefix);
    message.Append(prefix);
    message.Append(batch);
    message.Append(entry.buffer, entry.body_position, body_bytes);
    bytes += body_bytes + log::kEntryHeaderBytes;
    counted_records_ += entry.header.records_left();
    counted_bytes_ += body_bytes;
    position_ = entry.header.end_offset();
    entries_.pop_front();
  }
  response_.Clear();
  SetPositions();
  message.Append(api::StableBytes(response_));
  out.push_back(message.Take());
  return absl::OkStatus();
}

absl::Status ResponseBuilder::BuildRecords(const log::Entry& entry, std::deque<Message>& out,
                                           size_t stop_at, size_t& built_bytes) {
  auto records = log::UncompressedRecords(entry, scratch_);
  if (!records.ok()) return records.status();
  log::RecordsReader reader(*records, entry.header.base_timestamp_ms);
  while (true) {
    auto more = reader.Next(record_);
    if (!more.ok()) return more.status();
    const Offset offset = entry.header.base_offset + reader.offset_delta();
    if (!*more || out.size() >= stop_at || (end_.has_value() && offset >= *end_)) break;
    if (offset < position_) continue;
    logapi::v1::Record* to =
        mode_ == ConsumeMode::kRecords ? response_.add_records() : response_.mutable_record();
    size_t bytes = 0;
    if (record_.value.has_value()) {
      to->set_value(record_.value->data(), record_.value->size());
    } else {
      to->set_tombstone(true);
    }
    bytes += to->value().size();
    if (record_.key.has_value()) to->set_key(record_.key->data(), record_.key->size());
    bytes += to->key().size();
    for (const log::HeaderView& header : record_.headers) {
      logapi::v1::Header* copy = to->add_headers();
      copy->set_name(AsText(header.name));  // other bytes would make the response unreadable
      if (header.value.has_value()) copy->set_value(header.value->data(), header.value->size());
      bytes += header.name.size() + copy->value().size();
    }
    ++counted_records_;
    counted_bytes_ += bytes;
    to->set_offset(offset.value());
    to->set_timestamp_ms(record_.timestamp_ms);
    constexpr size_t kRecordOverheadBytes = 24;  // tags, lengths, offset and timestamp, about
    bytes += kRecordOverheadBytes;
    response_bytes_ += bytes;
    built_bytes += bytes;
    if (mode_ == ConsumeMode::kSingleRecord ||
        static_cast<size_t>(response_.records_size()) >= max_records_ ||
        response_bytes_ >= max_bytes_) {
      Flush(out);
    }
  }
  return absl::OkStatus();
}

void ResponseBuilder::Flush(std::deque<Message>& out) {
  SetPositions();
  out.push_back(ToMessage(response_));
  response_.Clear();
  largest_bytes_ = std::max(largest_bytes_, std::exchange(response_bytes_, 0));
}

void ResponseBuilder::SetPositions() {
  response_.set_high_watermark(high_watermark_.value());
  response_.set_log_start(log_start_.value());
  if (sparse_) response_.set_deletions_before(deletions_before_.value());
}

}  // namespace cairn::rpc
