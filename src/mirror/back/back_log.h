// BackLog: what `cairn mirror back` has written to a source partition (docs/adr/0056).
//
// Records keep their offsets as long as the gaps between them can be written. After that the
// partition is *shifted*: each record has a last header with its offset in the promoted topic. So
// the source's log is the only checkpoint, and also the table that translates offsets.
//
// Owned by one thread, which its calls block.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "mirror/compare.h"
#include "mirror/record_cursor.h"
#include "mirror/source/source_logs.h"

namespace cairn::mirror {

inline constexpr std::string_view kOffsetHeader = "cairn.mirror.offset";
// The header's value. The producer id tells it from the headers of an earlier rollback.
std::string OffsetHeaderValue(int64_t producer_id, uint64_t offset);

uint64_t PromotedEnd(const broker::TopicInfo& topic, int32_t partition);
int32_t SequenceAfter(int32_t sequence, uint64_t records);
// MIRROR_STOPPED.
absl::Status SourceHasOtherRecords(uint64_t promoted_end, uint64_t source_end);

struct BackPosition {
  Range source;
  uint64_t next = 0;     // in the promoted topic: the offset after the last copied record
  int32_t sequence = 0;  // of the next batch
  bool is_shifted = false;
  // The source has deleted its records after the promotion, and does not remember who wrote them.
  bool is_unproven = false;
};

class BackLog {
 public:
  // `kafka` and `route` outlive it. The topic is promoted, and has a producer id.
  BackLog(KafkaClient& kafka, const Route& route, const broker::TopicInfo& topic)
      : kafka_(kafka),
        route_(route),
        producer_id_(topic.settings.mirror->back_producer_id),
        promoted_end_(PromotedEnd(topic, route.partition)) {}

  // Reads the end of the log. Errors: MIRROR_STOPPED if it ends before the promotion, or with a
  // record of another writer.
  absl::StatusOr<BackPosition> Locate(const SourceRange& range) const;
  // The source's offset at which a consumer reads the same records as at `offset` here. In a
  // shifted partition it is a binary search.
  absl::StatusOr<uint64_t> Translate(const BackPosition& position, uint64_t offset) const;
  // The log with the offsets of the promoted topic, and without the header. It borrows this object.
  absl::StatusOr<ComparedLog> Unshifted(const BackPosition& position) const;

 private:
  struct Found {
    uint64_t at = 0;                                  // at the source
    std::optional<uint64_t> original = std::nullopt;  // from the header
  };

  std::optional<uint64_t> OriginalOffset(const log::RecordView& record) const;
  absl::StatusOr<std::optional<Found>> FindFirst(Range range) const;
  // Reads from the source's offset `at` until it has a record, and advances `at`.
  absl::StatusOr<Chunk> ReadUnshifted(const BackPosition& position, uint64_t& at) const;

  KafkaClient& kafka_;
  const Route& route_;
  const int64_t producer_id_;
  const uint64_t promoted_end_;
};

}  // namespace cairn::mirror
