#include "broker/batch_rules.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/bad_records.h"
#include "broker/topic_setting_table.h"
#include "log/compression.h"

namespace cairn::broker {
namespace {

constexpr std::string_view kDecompressedLimit = "max.decompressed.message.bytes";

// Returns "" if the topic does not have the setting.
std::string_view KeptText(const TopicSettings& settings, std::string_view name) {
  return ConfigText(settings.kept, name);
}

// The Kafka protocol has validated these texts.
int64_t KeptNumber(const TopicSettings& settings, std::string_view name, int64_t fallback) {
  int64_t number = 0;
  return absl::SimpleAtoi(base::AbslView(KeptText(settings, name)), &number) ? number : fallback;
}

// Kafka 3 has one setting for both directions. It applies where the newer one has its default.
int64_t TimestampBound(const TopicSettings& settings, std::string_view name, int64_t default_ms) {
  const int64_t bound = KeptNumber(settings, name, default_ms);
  return bound != default_ms
             ? bound
             : KeptNumber(settings, "message.timestamp.difference.max.ms", default_ms);
}

std::optional<log::Codec> TopicCodec(const TopicSettings& settings) {
  const std::string_view name = KeptText(settings, "compression.type");
  if (name == "uncompressed") return log::Codec::kNone;
  for (const log::Codec codec :
       {log::Codec::kGzip, log::Codec::kSnappy, log::Codec::kLz4, log::Codec::kZstd}) {
    if (name == log::CodecName(codec)) return codec;
  }
  return std::nullopt;
}

// A record of the largest size always fits into a batch of its own.
uint64_t RoomForRecord(int64_t bytes) {
  return log::MaxEncodedRecordSize(static_cast<size_t>(bytes), 0);
}

// A Kafka client is told one limit, that of the batch as it is sent.
log::BatchLimits KafkaLimits(const TopicSettings& settings, log::BatchLimits limits) {
  const bool set_by_user = (settings.own & BitOf(*FindTopicSetting("max_record_bytes"))) != 0 ||
                           settings.max_record_bytes != TopicSettings().max_record_bytes;
  if (!set_by_user || RecordLimitFollowsKafkaLimit(settings)) {
    limits.max_record_bytes = kMaxTopicBatchBytes;
  }
  if (HasKafkaLimit(settings)) limits.max_batch_bytes = RoomForRecord(settings.max_batch_bytes);
  limits.max_decompressed_bytes = RoomForRecord(kMaxTopicBatchBytes);
  return limits;
}

absl::Status TimestampOutOfBounds(int64_t timestamp_ms, int64_t bound_ms, std::string_view side,
                                  std::string_view setting, int64_t now_ms) {
  return base::MakeError(absl::StatusCode::kInvalidArgument,
                         base::StrCat("timestamp ", timestamp_ms, " ms is more than ", bound_ms,
                                      " ms ", side, " the broker's clock, ", now_ms,
                                      " ms; check the producer's clock, or raise ", setting),
                         base::reason::kMalformedBatch,
                         {{"timestamp_ms", base::StrCat(timestamp_ms)}});
}

// Whether `later` - `earlier` > `bound`, without overflow.
bool FurtherApart(int64_t earlier, int64_t later, int64_t bound) {
  if (bound == kNoLimit || later <= earlier) return false;
  const uint64_t distance = static_cast<uint64_t>(later) - static_cast<uint64_t>(earlier);
  return distance > static_cast<uint64_t>(bound);
}

absl::Status CheckTimestamps(const BatchRules& rules, const log::BatchFacts& facts,
                             int64_t now_ms) {
  if (FurtherApart(now_ms, facts.max_timestamp_ms, rules.max_after_ms)) {
    return TimestampOutOfBounds(facts.max_timestamp_ms, rules.max_after_ms, "ahead of",
                                "message.timestamp.after.max.ms", now_ms);
  }
  if (FurtherApart(facts.min_timestamp_ms, now_ms, rules.max_before_ms)) {
    return TimestampOutOfBounds(facts.min_timestamp_ms, rules.max_before_ms, "behind",
                                "message.timestamp.before.max.ms", now_ms);
  }
  return absl::OkStatus();
}

absl::Status NameRecordsWithoutKey(absl::Status error, const log::Batch& batch,
                                   const log::BatchLimits& limits) {
  if (!base::HasReason(error, base::reason::kRecordWithoutKey)) return error;

  const auto lacks_key = [](const log::RecordView& record) { return !record.key; };
  if (batch.codec == log::Codec::kNone) {
    return WithBadRecords(std::move(error), batch.records, 0, lacks_key);
  }
  CAIRN_ASSIGN_OR_RETURN(
      const std::string plain,
      log::Decompress(batch.codec, batch.records,
                      limits.max_decompressed_bytes.value_or(limits.max_batch_bytes)));
  return WithBadRecords(std::move(error), plain, 0, lacks_key);
}

absl::Status CheckRecordTimes(const BatchRules& rules, const log::Batch& batch,
                              const log::BatchFacts& facts, int64_t now_ms) {
  absl::Status error = CheckTimestamps(rules, facts, now_ms);
  if (error.ok()) return error;

  const auto is_out_of_bounds = [&](const log::RecordView& record) {
    if (FurtherApart(now_ms, record.timestamp_ms, rules.max_after_ms)) return true;
    const bool has_timestamp = record.timestamp_ms != log::kNoRecordTimestampMs;
    return has_timestamp && FurtherApart(record.timestamp_ms, now_ms, rules.max_before_ms);
  };
  return WithBadRecords(std::move(error),
                        batch.codec == log::Codec::kNone ? batch.records : facts.plain,
                        batch.base_timestamp_ms, is_out_of_bounds);
}

absl::Status Recode(log::Codec codec, log::BatchFacts& facts, log::TimestampDeltas deltas,
                    log::Batch& batch) {
  std::string plain = std::move(batch.codec == log::Codec::kNone ? batch.records : facts.plain);
  if (facts.has_padded_varints || deltas == log::TimestampDeltas::kZero) {
    CAIRN_ASSIGN_OR_RETURN(plain, log::RewriteRecords(plain, deltas));
  }

  batch.records_crc.reset();
  if (codec != log::Codec::kNone) {
    CAIRN_ASSIGN_OR_RETURN(batch.records, log::Compress(codec, plain));
    // The tail cache would keep the spare room. shrink_to_fit needs exceptions.
    batch.records = std::string(batch.records);
    batch.codec = codec;
    // Incompressible data grows, and a restore must be able to send the batch again.
    if (batch.records.size() <= RoomForRecord(kMaxTopicBatchBytes)) return absl::OkStatus();
  }

  batch.records = std::move(plain);
  batch.codec = log::Codec::kNone;
  return absl::OkStatus();
}

// The source has accepted these records, so only the limits of the log apply.
BatchRules MirrorRules(const TopicSettings& settings) {
  BatchRules rules{.max_after_ms = kNoLimit, .codec = TopicCodec(settings), .is_mirror = true};
  rules.grpc_limits.max_record_bytes = kMaxTopicBatchBytes;
  rules.grpc_limits.max_batch_bytes = RoomForRecord(kMaxTopicBatchBytes);
  return rules;
}

}  // namespace

absl::Status TopicIsMirror() {
  return base::MakeError(absl::StatusCode::kFailedPrecondition,
                         "the topic is a read-only mirror of a topic in another cluster; write to "
                         "the source, or run `cairn mirror promote`",
                         base::reason::kTopicIsMirror);
}

bool UsesAppendTime(const TopicSettings& settings) {
  return KeptText(settings, "message.timestamp.type") == "LogAppendTime";
}

bool HasKafkaLimit(const TopicSettings& settings) {
  return !KeptText(settings, kKafkaBatchLimit).empty();
}

bool RecordLimitFollowsKafkaLimit(const TopicSettings& settings) {
  return HasKafkaLimit(settings) && settings.max_record_bytes == settings.max_batch_bytes;
}

bool NeedsVersion4(const TopicSettings& settings) {
  constexpr int64_t kKafkaDefault = 2'147'483'639;
  return settings.cleanup_policy == kCleanupNone || UsesAppendTime(settings) ||
         KeptNumber(settings, kDecompressedLimit, kKafkaDefault) < kKafkaDefault;
}

BatchRules BatchRulesOf(const TopicSettings& settings) {
  if (settings.mirror.is_read_only()) return MirrorRules(settings);

  BatchRules rules;
  log::BatchLimits& limits = rules.grpc_limits;
  limits.max_record_bytes = static_cast<uint64_t>(settings.max_record_bytes);
  limits.max_batch_bytes = std::max(static_cast<uint64_t>(settings.max_batch_bytes),
                                    RoomForRecord(settings.max_record_bytes));
  limits.max_decompressed_record_bytes =
      static_cast<uint64_t>(KeptNumber(settings, kDecompressedLimit, kNoLimit));
  limits.needs_keys = IsCompacted(settings);
  limits.may_lack_records = IsCompacted(settings);

  rules.kafka_limits = KafkaLimits(settings, limits);
  rules.max_before_ms =
      TimestampBound(settings, "message.timestamp.before.max.ms", rules.max_before_ms);
  rules.max_after_ms =
      TimestampBound(settings, "message.timestamp.after.max.ms", rules.max_after_ms);
  rules.append_time = UsesAppendTime(settings);
  rules.codec = TopicCodec(settings);
  rules.schemas = SchemaRulesOf(settings);
  return rules;
}

absl::Status AdmitBatch(const BatchRules& rules, bool has_offset, std::optional<int64_t> now_ms,
                        log::Batch& batch, log::RecordObserver* observer) {
  if (rules.is_mirror && !has_offset) return TopicIsMirror();

  log::BatchLimits limits = batch.from_kafka ? rules.kafka_limits : rules.grpc_limits;
  // A restore keeps the offsets of a topic that is or was compacted.
  if (has_offset) limits.may_lack_records = true;

  log::BatchFacts facts;
  if (absl::Status valid = log::ValidateBatch(batch, limits, &facts, observer); !valid.ok()) {
    return NameRecordsWithoutKey(std::move(valid), batch, limits);
  }

  batch.max_timestamp_ms = facts.max_timestamp_ms;
  batch.deletes_keys = limits.needs_keys && !facts.has_values;
  if (!rules.append_time && now_ms) {
    CAIRN_RETURN_IF_ERROR(CheckRecordTimes(rules, batch, facts, *now_ms));
  }
  if (rules.append_time) batch.append_time = true;

  if (batch.removed == batch.record_count) return absl::OkStatus();  // It has no body.
  const log::Codec codec = rules.codec.value_or(batch.codec);
  const bool zero_deltas = rules.append_time && facts.has_timestamp_deltas;
  const bool is_canonical = facts.has_portable_frames && !facts.has_padded_varints;
  if (codec == batch.codec && is_canonical && !zero_deltas) return absl::OkStatus();
  return Recode(codec, facts,
                zero_deltas ? log::TimestampDeltas::kZero : log::TimestampDeltas::kKeep, batch);
}

}  // namespace cairn::broker
