#include "mirror/batches.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "broker/batch_rules.h"
#include "log/compression.h"
#include "mirror/errors.h"
#include "mirror/record_cursor.h"

namespace cairn::mirror {
namespace {

using ::testing::ElementsAre;

// Takes the offsets [base, end). Each record has its offset as value, and 100 more as timestamp.
log::StoredBatch SparseBatch(uint64_t base, uint64_t end, const std::vector<uint64_t>& offsets,
                             log::Codec codec = log::Codec::kNone) {
  std::string section;
  for (const uint64_t offset : offsets) {
    const std::string value = base::StrCat(offset);
    EncodeRecord({.key = std::nullopt, .value = value, .headers = {{"name", std::nullopt}}},
                 static_cast<int64_t>(offset), offset - base, section);
  }
  return {.batch = {.records = log::Compress(codec, section).value(),
                    .record_count = static_cast<uint32_t>(end - base),
                    .removed = static_cast<uint32_t>(end - base - offsets.size()),
                    .codec = codec,
                    .base_timestamp_ms = 100,
                    .max_timestamp_ms = 999},
          .base_offset = base};
}

// Expects that a mirror topic accepts the batches, and that they take exactly the chunk's offsets.
// Returns their records as "OFFSET=VALUE@TIMESTAMP".
std::vector<std::string> Mirrored(const Chunk& chunk, uint64_t from) {
  const broker::BatchRules rules =
      broker::BatchRulesOf({.mirror = broker::SharedMirror(broker::TopicMirror())});
  Chunk copy{.next = from};
  const absl::Status covered =
      CoverChunk(chunk, from, Codecs::kLz4AndZstd, [&](log::StoredBatch stored) {
        EXPECT_EQ(stored.base_offset, std::exchange(copy.next, stored.end_offset()));
        EXPECT_THAT(stored.batch.codec,
                    testing::AnyOf(log::Codec::kNone, log::Codec::kLz4, log::Codec::kZstd));
        EXPECT_EQ(broker::AdmitBatch(rules, true, 0, stored.batch), absl::OkStatus());
        copy.batches.push_back(std::move(stored));
      });
  EXPECT_EQ(covered, absl::OkStatus());
  EXPECT_EQ(copy.next, chunk.next);
  std::vector<std::string> records;
  for (RecordCursor cursor([&copy](uint64_t) { return copy; }, {from, chunk.next});
       cursor.Next().value();) {
    const log::RecordView& record = cursor.record();
    EXPECT_THAT(record.headers, ElementsAre(log::HeaderView{"name", std::nullopt}));
    records.push_back(base::StrCat(cursor.offset(), "=", *record.value, "@", record.timestamp_ms));
  }
  return records;
}

TEST(MirrorBatchesTest, ResumesInsideABatchOfEveryCodec) {
  for (const log::Codec codec : {log::Codec::kNone, log::Codec::kGzip, log::Codec::kSnappy,
                                 log::Codec::kLz4, log::Codec::kZstd}) {
    const Chunk chunk{.batches = {SparseBatch(10, 20, {11, 13, 16}, codec)}, .next = 21};
    EXPECT_THAT(Mirrored(chunk, 10), ElementsAre("11=11@111", "13=13@113", "16=16@116"));
    EXPECT_THAT(Mirrored(chunk, 12), ElementsAre("13=13@113", "16=16@116"));
    EXPECT_THAT(Mirrored(chunk, 17), ElementsAre());
  }
}

TEST(MirrorBatchesTest, FillsGapsThatAreLongerThanOneBatch) {
  constexpr uint64_t kFar = uint64_t{3} * kMaxGapOffsets + 5;
  const Chunk chunk{.batches = {SparseBatch(kFar, kFar + 1, {kFar})}, .next = 2 * kFar};
  EXPECT_THAT(Mirrored(chunk, 0), ElementsAre(base::StrCat(kFar, "=", kFar, "@", kFar + 100)));
}

TEST(MirrorBatchesTest, GivesEveryRecordTheAppendTime) {
  Chunk chunk{.batches = {SparseBatch(0, 2, {0, 1})}, .next = 2};
  chunk.batches[0].batch.append_time = true;
  EXPECT_THAT(Mirrored(chunk, 0), ElementsAre("0=0@999", "1=1@999"));
}

TEST(MirrorBatchesTest, StopsBeforeABatchThatCannotBeDecoded) {
  Chunk chunk{.batches = {SparseBatch(0, 1, {0}), SparseBatch(1, 2, {1})}, .next = 2};
  chunk.batches[1].batch.codec = log::Codec::kGzip;
  uint64_t end = 0;
  const absl::Status status =
      CoverChunk(chunk, 0, Codecs::kLz4AndZstd,
                 [&end](const log::StoredBatch& stored) { end = stored.end_offset(); });
  EXPECT_TRUE(IsStopped(status));
  EXPECT_THAT(std::string(status.message()), testing::HasSubstr("offset 1"));
  EXPECT_EQ(end, 1U);
}

}  // namespace
}  // namespace cairn::mirror
