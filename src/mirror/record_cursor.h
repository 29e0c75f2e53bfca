// RecordCursor: reads the committed records of a partition in either cluster, one at a time.
//
// Owned by one thread, which Next blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "log/records.h"
#include "mirror/context.h"
#include "mirror/source/committed_batches.h"
#include "mirror/source/kafka_client.h"
#include "mirror/source/source_topics.h"

namespace cairn::mirror {

class RecordCursor {
 public:
  // Returns the chunk that begins at an offset. A chunk that does not advance ends the cursor.
  using ChunkReader = std::function<absl::StatusOr<Chunk>(uint64_t from)>;

  static constexpr int32_t kReadBytes = 1 << 20;

  RecordCursor(ChunkReader reader, Range range)
      : reader_(std::move(reader)), range_(std::move(range)), chunk_{.next = range_.start} {}
  RecordCursor(const RecordCursor&) = delete;
  RecordCursor& operator=(const RecordCursor&) = delete;

  // Moves to the next record in the range. Returns false if there is none.
  absl::StatusOr<bool> Next();

  // These describe the current record, and are valid until the next call of Next.
  uint64_t offset() const { return offset_; }
  const log::RecordView& record() const { return record_; }
  // Whether the broker has set the timestamp of the record.
  bool has_append_time() const { return has_append_time_; }

 private:
  absl::StatusOr<bool> NextBatch();

  const ChunkReader reader_;
  const Range range_;
  Chunk chunk_;
  size_t batches_read_ = 0;
  std::string plain_;
  std::optional<log::RecordsReader> records_;  // of plain_
  uint64_t offset_ = 0;
  log::RecordView record_;
  bool has_append_time_ = false;
};

// The arguments outlive the readers. The source reader must be used only below the source's last
// stable offset: it reports a log that does not advance as UNAVAILABLE.
RecordCursor::ChunkReader SourceReader(KafkaClient& kafka, const Route& route,
                                       int32_t read_bytes = RecordCursor::kReadBytes);
RecordCursor::ChunkReader TargetReader(const client::MirrorTarget& target,
                                       const broker::TopicInfo& topic, int32_t partition);

}  // namespace cairn::mirror
