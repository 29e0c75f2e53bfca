#include "broker/batch_rules.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/error_info.h"
#include "broker/bad_records.h"
#include "broker/topic_setting_table.h"
#include "log/compression.h"
#include "log/portable_frames.h"

namespace cairn::broker {
namespace {

using log::Codec;

constexpr int64_t kAdmittedAtMs = 1'700'000'000'000;

log::Batch KafkaBatch(size_t value_bytes, Codec codec = Codec::kNone,
                      const std::vector<int64_t>& times = {kAdmittedAtMs}) {
  log::BatchBuilder builder;
  for (const int64_t time : times) builder.Add("key", std::string(value_bytes, 'v'), time);
  log::Batch batch = builder.Take();
  batch.records = log::Compress(codec, batch.records).value();
  batch.codec = codec;
  batch.from_kafka = true;
  return batch;
}

// The reason of the error; "" if the batch is admitted.
std::string Rejection(const TopicSettings& settings, log::Batch batch) {
  const absl::Status status = AdmitBatch(BatchRulesOf(settings), false, kAdmittedAtMs, batch);
  return status.ok() ? "" : base::GetErrorInfo(status).value_or(base::ErrorInfo{"none"}).reason;
}

log::Batch Admitted(const TopicSettings& settings, log::Batch batch) {
  const absl::Status status = AdmitBatch(BatchRulesOf(settings), false, kAdmittedAtMs, batch);
  EXPECT_TRUE(status.ok()) << status;
  return batch;
}

std::string PlainRecords(const log::Batch& batch) {
  return log::Decompress(batch.codec, batch.records, 1 << 26).value();
}

TEST(BatchRulesTest, TheKafkaLimitCountsTheBatchAsItIsSent) {
  const TopicSettings settings{.max_record_bytes = 100'000,
                               .max_batch_bytes = 100'000,
                               .kept = {{"max.message.bytes", "100000"}}};
  EXPECT_EQ(Rejection(settings, KafkaBatch(200'000, Codec::kGzip)), "");
  EXPECT_EQ(Rejection(settings, KafkaBatch(200'000)), "BATCH_TOO_LARGE");
  EXPECT_EQ(Rejection(settings, KafkaBatch(33 << 20, Codec::kZstd)), "BATCH_TOO_LARGE");
}

TEST(BatchRulesTest, AMirrorTopicAcceptsWhateverItsSourceHasAccepted) {
  const TopicSettings settings{.max_record_bytes = 100,
                               .max_batch_bytes = 100,
                               .kept = {{"message.timestamp.type", "LogAppendTime"}},
                               .mirror = SharedMirror(TopicMirror())};
  EXPECT_EQ(Rejection(settings, KafkaBatch(10)), "TOPIC_IS_MIRROR");
  log::Batch batch = KafkaBatch(2 << 20, Codec::kNone, {kAdmittedAtMs, 2 * kAdmittedAtMs});
  batch.from_kafka = false;
  EXPECT_TRUE(AdmitBatch(BatchRulesOf(settings), true, kAdmittedAtMs, batch).ok());
  EXPECT_FALSE(batch.append_time);
  EXPECT_EQ(batch.max_timestamp_ms, 2 * kAdmittedAtMs);
}

TEST(BatchRulesTest, TheFirstPromotionAndTheFirstProducerIdOfAMirrorTopicStay) {
  TopicSettings settings{.mirror = SharedMirror(TopicMirror())};
  for (const TopicMirror& mirror :
       {TopicMirror{.promoted_ends = {5}}, TopicMirror{.promoted_ends = {6}, .back_producer_id = 1},
        TopicMirror{.promoted_ends = {7}, .back_producer_id = 2}}) {
    settings = Apply(settings, {.mirror = SharedMirror(mirror)});
  }
  EXPECT_EQ(*settings.mirror, (TopicMirror{.promoted_ends = {5}, .back_producer_id = 1}));
  EXPECT_EQ(Rejection(settings, KafkaBatch(10)), "");
}

TEST(BatchRulesTest, TheRecordLimitAppliesToKafkaClientsOnlyIfAUserHasSetIt) {
  log::Batch large = KafkaBatch(2 << 20);
  EXPECT_EQ(Rejection({}, large), "");
  EXPECT_EQ(Rejection({.own = BitOf(*FindTopicSetting("max_record_bytes"))}, large),
            "RECORD_TOO_LARGE");
  EXPECT_EQ(Rejection({.max_record_bytes = 1000}, large), "RECORD_TOO_LARGE") << "a node's default";
  large.from_kafka = false;
  EXPECT_EQ(Rejection({}, large), "RECORD_TOO_LARGE");
}

TEST(BatchRulesTest, TheDecompressedLimitAppliesToRecordsOfCompressedBatches) {
  const TopicSettings settings{.kept = {{"max.decompressed.message.bytes", "1000"}}};
  EXPECT_EQ(Rejection(settings, KafkaBatch(900, Codec::kLz4)), "");
  EXPECT_EQ(Rejection(settings, KafkaBatch(2000, Codec::kLz4)), "MALFORMED_BATCH");
  EXPECT_EQ(Rejection(settings, KafkaBatch(2000)), "");
}

TEST(BatchRulesTest, TimestampsMustBeWithinTheBoundsOrAbsent) {
  const TopicSettings narrow{.kept = {{"message.timestamp.after.max.ms", "60000"},
                                      {"message.timestamp.before.max.ms", "60000"}}};
  const auto at = [](int64_t ms) { return KafkaBatch(1, Codec::kNone, {kAdmittedAtMs, ms}); };
  EXPECT_EQ(Rejection(narrow, at(kAdmittedAtMs + 60'000)), "");
  EXPECT_EQ(Rejection(narrow, at(kAdmittedAtMs + 60'001)), "MALFORMED_BATCH");
  EXPECT_EQ(Rejection(narrow, at(kAdmittedAtMs - 60'001)), "MALFORMED_BATCH");
  EXPECT_EQ(Rejection(narrow, at(-1)), "");
  EXPECT_EQ(Rejection({}, at(-5000)), "");
  EXPECT_EQ(Rejection({}, at(kAdmittedAtMs + 86'400'000)), "MALFORMED_BATCH");
  EXPECT_EQ(Rejection({.kept = {{"message.timestamp.difference.max.ms", "86400000"}}},
                      at(kAdmittedAtMs + 86'400'000)),
            "");
}

TEST(BatchRulesTest, AppendTimeRemovesTheProducersTimestampsAndIgnoresTheBounds) {
  const log::Batch batch = Admitted({.kept = {{"message.timestamp.type", "LogAppendTime"}}},
                                    KafkaBatch(9, Codec::kZstd, {5, kAdmittedAtMs * 2}));
  EXPECT_TRUE(batch.append_time);
  EXPECT_EQ(batch.codec, Codec::kZstd);
  EXPECT_EQ(PlainRecords(batch), KafkaBatch(9, Codec::kNone, {7, 7}).records);
}

TEST(BatchRulesTest, TheTopicsCodecReplacesTheProducers) {
  for (const auto& [name, codec] : {std::pair("uncompressed", Codec::kNone),
                                    {"gzip", Codec::kGzip},
                                    {"snappy", Codec::kSnappy},
                                    {"zstd", Codec::kZstd},
                                    {"producer", Codec::kLz4}}) {
    const log::Batch batch =
        Admitted({.kept = {{"compression.type", name}}}, KafkaBatch(500, Codec::kLz4));
    EXPECT_EQ(batch.codec, codec) << name;
    EXPECT_EQ(PlainRecords(batch), KafkaBatch(500).records) << name;
  }
}

TEST(BatchRulesTest, ARecompressedBatchKeepsNoSpareMemory) {
  const log::Batch batch =
      Admitted({.kept = {{"compression.type", "zstd"}}}, KafkaBatch(200'000, Codec::kLz4));
  EXPECT_LT(batch.records.capacity(), batch.records.size() + 64);
}

TEST(BatchRulesTest, SeveralFramesAreStoredAsOne) {
  const std::string plain = KafkaBatch(200'000).records;
  for (const Codec codec : {Codec::kGzip, Codec::kLz4, Codec::kZstd}) {
    log::Batch batch = KafkaBatch(200'000, codec);
    const std::string whole = batch.records;
    EXPECT_TRUE(log::HasPortableFrames(codec, whole));
    batch.records = log::Compress(codec, plain.substr(0, 9)).value() +
                    log::Compress(codec, plain.substr(9)).value();
    EXPECT_EQ(Admitted({}, batch).records, whole) << log::CodecName(codec);
  }
}

TEST(BatchRulesTest, LinkedLz4BlocksAreStoredAsIndependentOnes) {
  log::Batch batch = KafkaBatch(1);
  const std::string plain = batch.records;
  batch.codec = Codec::kLz4;
  batch.records = std::string("\x04\x22\x4d\x18\x40\x40\xc0") + static_cast<char>(plain.size()) +
                  std::string("\0\0\x80", 3) + plain + std::string(4, '\0');
  EXPECT_FALSE(log::HasPortableFrames(Codec::kLz4, batch.records));
  EXPECT_EQ(Admitted({}, batch).records, KafkaBatch(1, Codec::kLz4).records);
}

TEST(BatchRulesTest, PaddedVarintsAreStoredInTheirShortestForm) {
  log::Batch batch = KafkaBatch(1);
  const std::string shortest = batch.records;
  // The offset delta, in six bytes.
  batch.records.insert(3, "\x80\x80\x80\x80\x80");
  batch.records[0] = static_cast<char>(batch.records[0] + 2 * 5);
  EXPECT_EQ(Admitted({}, batch).records, shortest);
}

TEST(BatchRulesTest, TheErrorNamesEachRecordWithoutAKeyOrWithABadTimestamp) {
  const std::vector<int32_t> second_and_fourth = {1, 3};
  for (const Codec codec : {Codec::kNone, Codec::kLz4}) {
    constexpr int64_t kLateMs = kAdmittedAtMs + 7'200'000;
    log::Batch late = KafkaBatch(1, codec, {kAdmittedAtMs, kLateMs, kAdmittedAtMs, kLateMs});
    EXPECT_EQ(BadRecordsOf(AdmitBatch(BatchRulesOf({}), false, kAdmittedAtMs, late)),
              second_and_fourth);

    log::BatchBuilder builder;
    for (int i = 0; i < 4; ++i) {
      builder.Add(i % 2 == 0 ? std::optional("key") : std::nullopt, "value", kAdmittedAtMs);
    }
    log::Batch keyless = builder.Take();
    keyless.records = log::Compress(codec, keyless.records).value();
    keyless.codec = codec;
    keyless.from_kafka = true;
    const BatchRules compacted = BatchRulesOf({.cleanup_policy = kCleanupCompact});
    EXPECT_EQ(BadRecordsOf(AdmitBatch(compacted, false, kAdmittedAtMs, keyless)),
              second_and_fourth);
  }
}

}  // namespace
}  // namespace cairn::broker
