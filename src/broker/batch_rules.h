// BatchRules: what a topic's settings require of a produced batch, and how they change it before it
// is stored (docs/adr/0032). Values and pure functions; any thread.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "broker/schema_topic.h"
#include "broker/topic.h"
#include "log/batch.h"
#include "log/records.h"

namespace cairn::broker {

// This key is in TopicSettings::kept once a Kafka client has set the topic's size limit.
inline constexpr std::string_view kKafkaBatchLimit = "max.message.bytes";
// Whether the batch limit was set under that name.
bool HasKafkaLimit(const TopicSettings& settings);

struct BatchRules {
  log::BatchLimits grpc_limits;
  log::BatchLimits kafka_limits;
  // How far a record's timestamp may differ from the node's clock. Retention by age would keep a
  // record from the future for that much longer; correct clocks differ by less than the default.
  int64_t max_before_ms = std::numeric_limits<int64_t>::max();
  int64_t max_after_ms = 3'600'000;
  bool append_time = false;         // The leader's clock replaces the producer's timestamps.
  std::optional<log::Codec> codec;  // Without a value, the producer's codec stays.
  bool is_mirror = false;           // The topic is a read-only mirror.
  SchemaRules schemas = {};
};

// The error for a producer that writes to a read-only mirror topic.
absl::Status TopicIsMirror();

BatchRules BatchRulesOf(const TopicSettings& settings);

// Whether the topic has message.timestamp.type=LogAppendTime.
bool UsesAppendTime(const TopicSettings& settings);

// Whether max_record_bytes is only a copy of the limit that a Kafka client has set for batches.
bool RecordLimitFollowsKafkaLimit(const TopicSettings& settings);

// Whether the settings use something that releases before 0.4 would reject or ignore.
bool NeedsVersion4(const TopicSettings& settings);

// Validates `batch`, fills in its largest timestamp, and encodes it again if the rules or the
// strictest Kafka client require that. With append time, all records then have the batch's base
// timestamp, which the caller sets. `has_offset`: the producer expects a certain offset, as a
// restore does. `now_ms` is absent while the node's clock may be wrong. Errors: as
// log::ValidateBatch; MALFORMED_BATCH with timestamp_ms for a timestamp out of bounds;
// TOPIC_IS_MIRROR without `has_offset`.
absl::Status AdmitBatch(const BatchRules& rules, bool has_offset, std::optional<int64_t> now_ms,
                        log::Batch& batch, log::RecordObserver* observer = nullptr);

}  // namespace cairn::broker
