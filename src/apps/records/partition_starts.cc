#include "apps/records/partition_starts.h"

#include <string>
#include <utility>

#include "apps/interrupt.h"
#include "base/error_info.h"
#include "base/last_records.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "client/partition_reader.h"

namespace cairn::apps {
namespace {

// How long counting may sleep before it looks for interrupts again.
constexpr int64_t kCountingLookMs = 200;
// The stream runs beyond the window, so what it reads ahead is wasted.
constexpr uint32_t kCountingResponseBytes = 256 << 10;

absl::Status ReadWindow(const std::shared_ptr<Client>& client, ConsumerOptions options,
                        const client::LogRange& range, base::LastRecordsSearch& search) {
  options.start = StartAt::Offset(search.window_first());
  options.stop_at_end = true;
  options.prefetch_bytes = options.response_bytes = kCountingResponseBytes;
  client::PartitionReader reader(client, std::move(options), range);
  ConsumedRecord record;
  while (!search.result() && reader.position() < search.window_end()) {
    if (Interrupted()) return absl::CancelledError("interrupted");
    const Consumer::Result result = reader.Next(record, kCountingLookMs);
    if (result == Consumer::Result::kRecord) search.Add(record.offset, record.offset + 1);
    if (result == Consumer::Result::kEnd || result == Consumer::Result::kError) break;
  }
  return reader.status();
}

// A partition without a valid range fails later, with its precise error.
absl::Status CheckHasOffset(int32_t partition, const client::LogRange& range, uint64_t offset) {
  if (!range.is_valid || (offset >= range.log_start && offset <= range.end))
    return absl::OkStatus();
  const std::string advice = offset > range.end ? UnixTimeAdvice(offset) : "";
  return base::MakeError(
      absl::StatusCode::kOutOfRange,
      base::StrCat("offset ", offset, " is outside of the log of partition ", partition,
                   ", which holds [", range.log_start, ", ", range.end, ")",
                   advice.empty() ? "; offsets differ between partitions, so select one with "
                                    "--partition, or start at a time or at -N"
                                  : advice),
      base::reason::kOffsetOutOfRange,
      {{"partition", base::StrCat(partition)},
       {"offset", base::StrCat(offset)},
       {"log_start", base::StrCat(range.log_start)},
       {"high_watermark", base::StrCat(range.end)}});
}

}  // namespace

absl::StatusOr<StartAt> StartOfLast(const std::shared_ptr<Client>& client,
                                    const ConsumerOptions& options, const client::LogRange& range,
                                    uint64_t count) {
  base::LastRecordsSearch search(count, range.log_start, range.high_watermark);
  while (!search.result()) {
    CAIRN_RETURN_IF_ERROR(ReadWindow(client, options, range, search));
    search.EndWindow();
  }
  return StartAt::Offset(*search.result());
}

absl::StatusOr<std::vector<client::PartitionStart>> FindPartitionStarts(
    const std::shared_ptr<Client>& client, const ConsumerOptions& options,
    const StartPosition& position, const std::vector<PartitionInfo>& partitions,
    client::TopicRanges& ranges) {
  std::vector<client::PartitionStart> starts;
  for (const PartitionInfo& info : partitions) {
    const int32_t partition = info.partition;
    client::PartitionStart start{.at = position.at};
    if (position.last > 0) {
      CAIRN_ASSIGN_OR_RETURN(start.range, ranges.Of(partition, client::RangeUse::kOffsets));
      ConsumerOptions of_partition = options;
      of_partition.partition = partition;
      CAIRN_ASSIGN_OR_RETURN(start.at,
                             StartOfLast(client, of_partition, start.range, position.last));
    } else if (position.at.kind == StartAt::Kind::kLatest) {
      CAIRN_ASSIGN_OR_RETURN(start.range, ranges.Of(partition, client::RangeUse::kOffsets));
      start.at = StartAt::Offset(start.range.high_watermark);
    } else if (position.at.kind == StartAt::Kind::kOffset && partitions.size() > 1) {
      CAIRN_ASSIGN_OR_RETURN(start.range, ranges.Of(partition, client::RangeUse::kReadLimit));
      CAIRN_RETURN_IF_ERROR(
          CheckHasOffset(partition, start.range, static_cast<uint64_t>(position.at.value)));
    }
    starts.push_back(std::move(start));
  }
  return starts;
}

}  // namespace cairn::apps
