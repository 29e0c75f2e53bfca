#include "archive/batch_objects.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "log/batch.h"
#include "log/records.h"

namespace cairn::archive {
namespace {

constexpr Term kOwnTerm{1};
// The most removed records that one batch stands for: a node accepts this many in a restore.
constexpr uint32_t kMaxGapRecords = 1 << 20;

}  // namespace

BatchObjects::BatchObjects(ChainIdentity chain, const ChainEnd& end,
                           const ObjectBuilder::Writer& writer, ProducerSource producers)
    : chain_(std::move(chain)),
      writer_(writer),
      producers_(std::move(producers)),
      end_(end),
      next_offset_(end.offset) {}

absl::Status BatchObjects::Add(log::Entry batch) {
  CAIRN_RETURN_IF_ERROR(AddGap(batch.header.base_offset, batch.header.base_timestamp_ms));
  return Append(std::move(batch));
}

absl::Status BatchObjects::AddGap(Offset end, int64_t timestamp_ms) {
  while (next_offset_ < end) {
    const auto count =
        static_cast<uint32_t>(std::min<uint64_t>(end - next_offset_, kMaxGapRecords));
    CAIRN_RETURN_IF_ERROR(Append(log::MakeBatchEntry({.record_count = count,
                                                      .removed = count,
                                                      .base_timestamp_ms = timestamp_ms,
                                                      .max_timestamp_ms = timestamp_ms},
                                                     Index(), kOwnTerm, next_offset_)));
  }
  return absl::OkStatus();
}

absl::Status BatchObjects::Append(log::Entry batch) {
  const log::EntryHeader nobody;
  batch.header.term = kOwnTerm;
  batch.header.producer_id = nobody.producer_id;
  batch.header.producer_epoch = nobody.producer_epoch;
  batch.header.base_sequence = nobody.base_sequence;
  next_offset_ = batch.header.end_offset();
  if (builder_ != nullptr) {
    batch.header.index = builder_->next();
    if (!builder_->Add(batch)) Finish();
  }
  if (builder_ == nullptr) {
    CAIRN_ASSIGN_OR_RETURN(auto producers, producers_(""));
    builder_ = std::make_unique<ObjectBuilder>(chain_, end_, end_.index, end_.term, writer_,
                                               std::move(producers));
    batch.header.index = builder_->next();
    builder_->Add(batch);  // an empty object accepts any batch
  }
  if (batch.header.removed > 0 && !batch.header.is_transaction_gap()) {
    builder_->NoteCompleteAt(partition_end_);
  }
  return absl::OkStatus();
}

void BatchObjects::Finish() {
  if (builder_ == nullptr) return;
  ended_.push_back(std::exchange(builder_, nullptr)->Finish());
  end_ = ended_.back().summary.end;
}

std::vector<BuiltObject> BatchObjects::TakeEnded() { return std::exchange(ended_, {}); }

}  // namespace cairn::archive
