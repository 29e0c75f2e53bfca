// BatchObjects: packs batches into objects with synthetic indexes and terms, for backups and bases.
// One empty batch represents a range that compaction has removed.
//
// Thread-compatible.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "archive/log_object.h"
#include "archive/object_builder.h"
#include "log/entry.h"

namespace cairn::archive {

class BatchObjects {
 public:
  // The objects continue `chain` after `end`. They carry no producers; `producers` supplies the
  // empty list.
  BatchObjects(ChainIdentity chain, const ChainEnd& end, const ObjectBuilder::Writer& writer,
               ProducerSource producers);

  // The offset after the added batches.
  Offset next_offset() const { return next_offset_; }

  // The partition ended at `end` when the batches that are added next were read. Objects with gaps
  // carry this as ObjectSummary::complete_at.
  void NotePartitionEnd(Offset end) { partition_end_ = end; }

  // Sets ObjectSummary::covers_ms of the object that has the last batch.
  void NoteCovers(int64_t time_ms) {
    if (builder_ != nullptr) builder_->NoteCovers(time_ms);
  }

  // Adds a batch that begins at next_offset(), or later if compaction has left a gap. Errors: those
  // of `producers`.
  absl::Status Add(log::Entry batch);
  // The records from next_offset() to `end` are gone. Errors: as Add.
  absl::Status AddGap(Offset end, int64_t timestamp_ms);
  // Ends the object that is being filled, if there is one.
  void Finish();
  // The objects that were ended since the last call, in order.
  std::vector<BuiltObject> TakeEnded();

 private:
  absl::Status Append(log::Entry batch);

  const ChainIdentity chain_;
  const ObjectBuilder::Writer writer_;
  const ProducerSource producers_;
  ChainEnd end_;  // of the last object that was ended
  Offset next_offset_;
  Offset partition_end_;
  std::unique_ptr<ObjectBuilder> builder_;
  std::vector<BuiltObject> ended_;
};

}  // namespace cairn::archive
