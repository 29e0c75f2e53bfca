#include "kafka/record_batch.h"

#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "absl/strings/escaping.h"
#include "base/crc32c.h"
#include "base/hex.h"
#include "env/sim/sim_random.h"
#include "kafka/big_endian.h"
#include "log/compression.h"
#include "log/records.h"

namespace cairn::kafka {
namespace {

// The batch as Kafka's clients get it.
std::string Encode(const log::Entry& entry) {
  std::string bytes(kBatchHeaderBytes, '\0');
  EncodeBatchHeader(entry.header, bytes.data());
  return bytes + std::string(entry.body());
}

// With the checksum of what `bytes` are now.
std::string Summed(std::string bytes) {
  StoreBigEndian(bytes.data() + 17, base::Crc32c(std::string_view(bytes).substr(21)));
  return bytes;
}

std::string OneBatch() {
  log::BatchBuilder builder;
  builder.Add("key", "value", 1000);
  builder.Add("key", "value", 900);
  return Encode(log::MakeBatchEntry(builder.Take(), Index(1), Term(1), Offset(0)));
}

ErrorCode CodeFor(std::string_view bytes) {
  log::Batch batch;
  const auto refusal = DecodeBatch(bytes, batch);
  return refusal ? refusal->code : ErrorCode::kNone;
}

TEST(RecordBatchTest, ReadsWhatAnotherImplementationWrites) {
  std::ifstream file(KAFKA_SOURCE_DIRECTORY "/golden_batches.txt");
  std::string codec;
  std::string hex;
  int batches = 0;
  while (file >> codec >> hex) {
    SCOPED_TRACE(codec);
    const std::string bytes = base::BytesOfHex(hex).value();
    log::Batch batch;
    const auto refusal = DecodeBatch(bytes, batch);
    ASSERT_FALSE(refusal.has_value()) << refusal->why;
    EXPECT_EQ(log::CodecName(batch.codec), codec);
    EXPECT_EQ(batch.record_count, 3u);
    EXPECT_EQ(batch.producer_id, 1234567890123);
    EXPECT_EQ(batch.producer_epoch, 7);
    EXPECT_EQ(batch.base_sequence, 42);
    const auto plain = log::Decompress(batch.codec, batch.records, 1 << 20);
    ASSERT_TRUE(plain.ok()) << plain.status();
    log::RecordsReader reader(*plain, batch.base_timestamp_ms);
    log::RecordView record;
    for (int i = 0; i < 3; ++i) {
      ASSERT_TRUE(reader.Next(record).value());
      EXPECT_EQ(record.timestamp_ms, 1'700'000'000'000 - i);
      EXPECT_EQ(record.key.has_value(), i != 0);
      EXPECT_EQ(record.value->size(), 300u * (i + 1));
      EXPECT_EQ(record.headers.size(), i == 2 ? 1u : 0u);
    }
    // What is stored of it gives the same bytes again, but for the log's own fields.
    log::BatchFacts facts;
    ASSERT_TRUE(log::ValidateBatch(batch, {}, &facts).ok());
    batch.max_timestamp_ms = facts.max_timestamp_ms;
    std::string again = Encode(log::MakeBatchEntry(batch, Index(1), Term(-1), Offset(0)));
    EXPECT_EQ(absl::BytesToHexString(again.substr(17)), absl::BytesToHexString(bytes.substr(17)));
    ++batches;
  }
  EXPECT_EQ(batches, 5);
}

TEST(RecordBatchTest, GivesBackWhatWasStored) {
  env::SimRandom random(1);
  for (int round = 0; round < 1000; ++round) {
    log::BatchBuilder builder;
    for (uint64_t i = random.Below(20) + 1; i > 0; --i) {
      builder.Add(std::nullopt, std::string(random.Below(300), 'x'),
                  static_cast<int64_t>(random.Below(1'000'000)));
    }
    log::Batch batch = builder.Take();
    if (random.Below(2) == 0) {
      batch.producer_id = static_cast<int64_t>(random.Next() >> 1);
      batch.producer_epoch = static_cast<int16_t>(random.Below(1000));
      batch.base_sequence = static_cast<int32_t>(random.Below(1u << 31));
    }
    const log::Entry entry =
        log::MakeBatchEntry(batch, Index(5), Term(3), Offset(random.Next() >> 1));
    const std::string bytes = Encode(entry);
    EXPECT_EQ(LoadBigEndian<uint64_t>(bytes.data()), entry.header.base_offset.value());
    EXPECT_EQ(LoadBigEndian<int32_t>(bytes.data() + 12), 3);
    EXPECT_EQ(LoadBigEndian<int64_t>(bytes.data() + 35), batch.max_timestamp_ms);

    log::Batch read;
    const auto refusal = DecodeBatch(bytes, read);
    ASSERT_FALSE(refusal.has_value()) << refusal->why;
    log::BatchFacts facts;
    ASSERT_TRUE(log::ValidateBatch(read, {}, &facts).ok());
    read.max_timestamp_ms = facts.max_timestamp_ms;
    log::EntryHeader stored =
        log::MakeBatchEntry(read, Index(5), Term(3), entry.header.base_offset).header;
    EXPECT_EQ(stored, entry.header);
  }
}

TEST(RecordBatchTest, EveryChangedBitIsNoticed) {
  const std::string good = OneBatch();
  ASSERT_EQ(CodeFor(good), ErrorCode::kNone);
  // What comes before is not covered by the checksum: the offset and the epoch are not looked at.
  for (size_t at = 16; at < good.size(); ++at) {
    for (int bit = 0; bit < 8; ++bit) {
      std::string bad = good;
      bad[at] = static_cast<char>(bad[at] ^ (1 << bit));
      EXPECT_EQ(CodeFor(bad), at == 16 ? ErrorCode::kInvalidRecord : ErrorCode::kCorruptMessage)
          << at << " " << bit;
    }
  }
}

TEST(RecordBatchTest, EveryCutIsRefused) {
  const std::string good = OneBatch();
  for (size_t size = 0; size < good.size(); ++size) {
    EXPECT_EQ(CodeFor(std::string_view(good).substr(0, size)), ErrorCode::kInvalidRecord) << size;
  }
  EXPECT_EQ(CodeFor(good + good), ErrorCode::kInvalidRecord) << "two batches for a partition";
}

TEST(RecordBatchTest, RefusesWhatItCannotKeep) {
  const auto with_attributes = [](int16_t attributes) {
    std::string bytes = OneBatch();
    StoreBigEndian(bytes.data() + 21, attributes);
    return CodeFor(Summed(bytes));
  };
  EXPECT_EQ(with_attributes(4), ErrorCode::kNone) << "the records are looked at later";
  EXPECT_EQ(with_attributes(5), ErrorCode::kUnsupportedCompression);
  EXPECT_EQ(with_attributes(1 << 3), ErrorCode::kInvalidTimestamp);
  EXPECT_EQ(with_attributes(1 << 5), ErrorCode::kInvalidRecord);

  for (const int32_t count : {-1, 0, 1, 3, (1 << 20) + 1}) {
    std::string bytes = OneBatch();
    StoreBigEndian(bytes.data() + 57, count);
    EXPECT_EQ(CodeFor(Summed(bytes)), ErrorCode::kInvalidRecord) << count;
  }
}

}  // namespace
}  // namespace cairn::kafka
