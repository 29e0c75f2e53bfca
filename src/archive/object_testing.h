// Entries and objects for tests.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "archive/object_builder.h"
#include "base/strings.h"
#include "log/records.h"

namespace cairn::archive {

inline constexpr int64_t kSecondNs = 1'000'000'000;

inline ChainIdentity TestChain() {
  return {.cluster = base::Uuid::FromRandom(1, 2),
          .topic = "orders",
          .topic_id = base::Uuid::FromRandom(3, 4),
          .partition = PartitionId(0)};
}

// Remembers how many batches there were.
class CountingTrail final : public ProducerTrail {
 public:
  explicit CountingTrail(std::string_view before) : batches_(before.size()) {}
  void Note(const log::EntryHeader&) override { ++batches_; }
  std::string Encode(Offset) const override {
    std::string encoded(batches_, 'p');
    return encoded;
  }

 private:
  size_t batches_;
};

inline log::Entry TestBatch(Offset offset, Index index, Term term, int records,
                            std::string_view value) {
  log::BatchBuilder builder;
  for (int i = 0; i < records; ++i) {
    builder.Add("k", base::StrCat(value, offset.value() + static_cast<uint64_t>(i)),
                1'000 + static_cast<int64_t>(offset.value()) + i);
  }
  return log::MakeBatchEntry(builder.Take(), index, term, offset);
}

inline std::string Content(const BuiltObject& object) {
  std::string content;
  for (const env::Slice& slice : object.content) content += slice.view();
  return content;
}

}  // namespace cairn::archive
