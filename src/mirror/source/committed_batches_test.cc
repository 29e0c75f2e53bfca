#include "mirror/source/committed_batches.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "kafka/record_batch.h"
#include "log/records.h"
#include "mirror/errors.h"

namespace cairn::mirror {
namespace {

using ::testing::ElementsAre;

constexpr uint16_t kInTransaction = 1 << 4;
constexpr uint16_t kMarker = kInTransaction | (1 << 5);

// A batch of one record, as a fetch response has it.
std::string WireBatch(uint64_t offset, int64_t producer = -1, uint16_t attributes = 0,
                      std::string_view key = "key") {
  log::BatchBuilder builder;
  builder.Add(key, "value", 1000);
  log::Entry entry = log::MakeBatchEntry(builder.Take(), Index(), Term(7), Offset(offset));
  entry.header.attributes = attributes;
  entry.header.producer_id = producer;
  std::string bytes(kafka::kBatchHeaderBytes, '\0');
  kafka::EncodeBatchHeader(entry.header, bytes.data());
  return bytes.append(entry.body());
}

std::string WireMarker(uint64_t offset, int64_t producer, char type) {
  return WireBatch(offset, producer, kMarker, std::string(3, '\0') + type);
}

std::vector<uint64_t> BaseOffsets(const Chunk& chunk) {
  std::vector<uint64_t> offsets;
  offsets.reserve(chunk.batches.size());
  for (const log::StoredBatch& stored : chunk.batches) offsets.push_back(stored.base_offset);
  return offsets;
}

// Producer 1 aborts and then commits; producer 2 commits meanwhile.
std::string InterleavedTransactions() {
  return WireBatch(0, 1, kInTransaction) + WireBatch(1, 2, kInTransaction) + WireBatch(2) +
         WireBatch(3, 1, kInTransaction) + WireMarker(4, 1, 0) + WireBatch(5, 1, kInTransaction) +
         WireMarker(6, 2, 1) + WireMarker(7, 1, 1);
}

TEST(CommittedBatchesTest, DropsMarkersAbortedBatchesAndProducerIds) {
  const Chunk chunk = DecodeCommitted(InterleavedTransactions(), {{1, 0}}, 0).value();
  EXPECT_THAT(BaseOffsets(chunk), ElementsAre(1, 2, 5));
  EXPECT_EQ(chunk.next, 8U);
  EXPECT_FALSE(chunk.is_compacted);
  EXPECT_EQ(chunk.batches[0].batch.producer_id, log::kNoProducerId);
}

TEST(CommittedBatchesTest, KeepsACommitBeforeTheSameProducersAbort) {
  const std::string records = WireBatch(0, 1, kInTransaction) + WireMarker(1, 1, 1) +
                              WireBatch(2, 1, kInTransaction) + WireMarker(3, 1, 0);
  EXPECT_THAT(BaseOffsets(DecodeCommitted(records, {{1, 2}}, 0).value()), ElementsAre(0));
}

TEST(CommittedBatchesTest, SkipsEarlierBatchesAndAPartialLastOne) {
  const std::string records = WireBatch(3) + WireBatch(9) + WireBatch(10).substr(0, 30);
  const Chunk chunk = DecodeCommitted(records, {}, 4).value();
  EXPECT_THAT(BaseOffsets(chunk), ElementsAre(9));
  EXPECT_EQ(chunk.next, 10U);
  EXPECT_TRUE(chunk.is_compacted);
}

TEST(CommittedBatchesTest, NeverPassesACorruptBatchOrAnOldFormat) {
  std::string corrupt = WireBatch(1);
  corrupt.back() = 'x';
  EXPECT_EQ(DecodeCommitted(WireBatch(0) + corrupt + WireBatch(2), {}, 0).value().next, 1U);
  EXPECT_TRUE(IsRetriable(DecodeCommitted(corrupt, {}, 1).status()));

  std::string old = WireBatch(5);
  old[16] = 1;
  const absl::Status status = DecodeCommitted(old, {}, 5).status();
  EXPECT_TRUE(IsStopped(status));
  EXPECT_THAT(std::string(status.message()), testing::HasSubstr("offset 5 has message format 1"));
}

TEST(CommittedBatchesTest, ADamagedResponseNeverYieldsOtherRecords) {
  const std::string intact = InterleavedTransactions();
  const std::string body = WireBatch(0).substr(kafka::kBatchHeaderBytes);
  std::mt19937 random(1);
  for (int round = 0; round < 5000; ++round) {
    std::string damaged = intact.substr(0, 1 + random() % intact.size());
    const size_t position = random() % damaged.size();
    damaged[position] = static_cast<char>(random());
    const auto chunk = DecodeCommitted(damaged, {{1, 0}}, 0);
    if (!chunk.ok()) continue;
    for (const log::StoredBatch& stored : chunk->batches) ASSERT_EQ(stored.batch.records, body);
  }
}

}  // namespace
}  // namespace cairn::mirror
