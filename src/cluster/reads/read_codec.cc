#include "cluster/reads/read_codec.h"

#include <memory>
#include <utility>

#include "base/bytes.h"
#include "base/status_macros.h"
#include "cluster/replicas/entries_codec.h"

namespace cairn::cluster {
namespace {

constexpr size_t kOffsetsBytes = 3 * sizeof(uint64_t);

}  // namespace

std::string Encode(const ReadAnswer& answer) {
  std::string bytes;
  size_t size = kOffsetsBytes + sizeof(uint32_t);
  for (const log::Entry& entry : answer.entries) size += entry.size_bytes();
  bytes.reserve(size);
  base::AppendLittleEndian<uint64_t>(bytes, answer.log_start.value());
  base::AppendLittleEndian<uint64_t>(bytes, answer.high_watermark.value());
  base::AppendLittleEndian<uint64_t>(bytes, answer.found.value());
  AppendEntries(answer.entries, bytes);
  return bytes;
}

absl::StatusOr<ReadAnswer> DecodeReadAnswer(std::string bytes) {
  const auto buffer = std::make_shared<const std::string>(std::move(bytes));
  if (buffer->size() < kOffsetsBytes + sizeof(uint32_t)) {
    return absl::InvalidArgumentError("truncated read response");
  }
  ReadAnswer answer;
  answer.log_start = Offset(base::LoadLittleEndian<uint64_t>(buffer->data()));
  answer.high_watermark = Offset(base::LoadLittleEndian<uint64_t>(buffer->data() + 8));
  answer.found = Offset(base::LoadLittleEndian<uint64_t>(buffer->data() + 16));
  CAIRN_ASSIGN_OR_RETURN(answer.entries, TakeEntries(buffer, kOffsetsBytes));
  return answer;
}

std::string EncodeWithEnds(const ReadAnswer& answer) {
  const Offset end = answer.high_watermark;
  const broker::LogEnds ends = answer.ends.value_or(broker::LogEnds{end, end, end});
  std::string bytes = Encode(answer);
  for (const Offset offset : {ends.high_watermark, ends.last_stable, ends.readable}) {
    base::AppendLittleEndian<uint64_t>(bytes, offset.value());
  }
  return bytes;
}

absl::StatusOr<ReadAnswer> DecodeReadAnswerWithEnds(std::string bytes) {
  if (bytes.size() < kOffsetsBytes) return absl::InvalidArgumentError("truncated read response");
  const size_t at = bytes.size() - kOffsetsBytes;
  const auto load = [&](size_t i) {
    return Offset(base::LoadLittleEndian<uint64_t>(&bytes[at + 8 * i]));
  };
  const broker::LogEnds ends{load(0), load(1), load(2)};
  bytes.resize(at);
  CAIRN_ASSIGN_OR_RETURN(ReadAnswer answer, DecodeReadAnswer(std::move(bytes)));
  answer.ends = ends;
  return answer;
}

}  // namespace cairn::cluster
