// The rows of group_settings.h that apply to share groups. docs/queues.md explains them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/plan/settings/group_settings.h"

namespace cairn::cluster {

// The longest lock and the longest delay of a retry.
inline constexpr int32_t kMaxShareDelayMs = 12 * 3600 * 1000;

constexpr GroupSetting ShareNumber(std::string_view name, int32_t usual, int32_t low, int32_t high,
                                   std::string_view documentation) {
  return {name, usual, low, high, feature::kShareGroups, documentation};
}
constexpr GroupSetting ShareText(std::string_view name, GroupSetting::Type type,
                                 std::string_view usual, std::string_view documentation) {
  return {name, 0, 0, 0, feature::kShareGroups, documentation, type, usual};
}

inline constexpr GroupSetting kShareOffsetReset =
    ShareText("share.auto.offset.reset", GroupSetting::Type::kOffsetReset, "latest",
              "Where a share group starts in a topic: latest, earliest or by_duration:PT1H.");
inline constexpr GroupSetting kShareIsolation =
    ShareText("share.isolation.level", GroupSetting::Type::kIsolation, "read_uncommitted",
              "With read_committed, records of open and aborted transactions are not delivered.");
inline constexpr GroupSetting kShareLockDuration =
    ShareNumber("share.record.lock.duration.ms", 30'000, 1'000, kMaxShareDelayMs,
                "How long a worker may hold a record without renewing its lock.");
inline constexpr GroupSetting kShareDeliveryLimit = ShareNumber(
    "share.delivery.count.limit", 5, 2, 1'000, "A record fails after this many deliveries.");
inline constexpr GroupSetting kShareMaxUnfinished =
    ShareNumber("share.partition.max.record.locks", 10'000, 1, 100'000,
                "The limit of a partition's records that were delivered and are not finished.");
inline constexpr GroupSetting kShareRenewals =
    ShareText("share.renew.acknowledge.enable", GroupSetting::Type::kBool, "true",
              "Workers may renew locks.");
inline constexpr GroupSetting kShareHeartbeatInterval =
    ShareNumber("share.heartbeat.interval.ms", 3'000, 100, 600'000,
                "How often the members of a share group send a heartbeat.");
inline constexpr GroupSetting kShareSessionTimeout =
    ShareNumber("share.session.timeout.ms", 45'000, 6'000, 1'800'000,
                "A member of a share group is removed after this much silence.");
inline constexpr GroupSetting kRetryDelay =
    ShareNumber("cairn.retry.delay.ms", 0, 0, kMaxShareDelayMs,
                "The delay before a record's second delivery. It doubles with each further one.");
inline constexpr GroupSetting kMaxRetryDelay =
    ShareNumber("cairn.retry.delay.max.ms", 900'000, 0, kMaxShareDelayMs,
                "The delay between deliveries stops doubling at this value.");
inline constexpr GroupSetting kDeadLetterTopic =
    ShareText("errors.deadletterqueue.topic.name", GroupSetting::Type::kTopic, "",
              "The topic that gets a dead letter for each failed record.");
inline constexpr GroupSetting kDeadLetterCopies =
    ShareText("errors.deadletterqueue.copy.record.enable", GroupSetting::Type::kBool, "false",
              "Dead letters include the key, the value and the headers of the failed record.");

constexpr GroupSetting QueueText(std::string_view name, GroupSetting::Type type,
                                 std::string_view usual, std::string_view documentation) {
  return {name, 0, 0, 0, feature::kManagedQueues, documentation, type, usual};
}
inline constexpr GroupSetting kQueueTopics =
    QueueText("cairn.queue.topics", GroupSetting::Type::kTopics, "",
              "Declares a queue on these topics, separated by commas.");
inline constexpr GroupSetting kQueuePaused =
    QueueText("cairn.queue.paused", GroupSetting::Type::kBool, "false",
              "A paused queue delivers nothing, but takes acknowledgements.");
inline constexpr GroupSetting kQueueDiscards =
    QueueText("cairn.queue.discard.failed", GroupSetting::Type::kBool, "false",
              "A queue without a dead-letter topic discards its failed jobs.");
// Nodes write it, and copies of the queue carry it (groups/share/letter_author.h). It is not in
// kGroupSettings, so descriptions leave it out.
inline constexpr GroupSetting kDeadLetterAuthor =
    QueueText("cairn.dead.letter.author", GroupSetting::Type::kOpaque, "", "");

// For declared queues, and for the workers of cairn's own API. Kafka clients expect no delay.
inline constexpr int32_t kNativeRetryDelayMs = 1'000;

// Sorted. Empty unless the queue is declared.
std::vector<std::string> DeclaredTopics(const GroupSettings& settings);
// Adds the defaults of a declared queue, which are the same in all protocols.
GroupSettings WithQueueDefaults(GroupSettings settings);
// Without kDeadLetterAuthor.
GroupSettings VisibleSettings(GroupSettings settings);
// Whether the value `stored` of kDeadLetterAuthor is a copy of `original`. A copy may add a user.
bool IsCopyOfAuthors(std::string_view stored, std::string_view original);
// The failed jobs that a queue drops instead of keeping them.
enum class Discards : uint8_t { kNone, kOfKafkaWorkers, kAll };
Discards DiscardsOf(const GroupSettings& settings);
// False for a share group that has only Kafka's settings for failed jobs, and so Kafka's defaults.
inline bool KeepsJobsByDefault(const GroupSettings& settings) {
  return !TextOf(settings, kQueueTopics).empty() || IsSet(settings, kQueueDiscards);
}
// True for such a queue with a dead-letter topic that does not say whether it copies jobs.
inline bool LacksCopySetting(const GroupSettings& settings) {
  return KeepsJobsByDefault(settings) && !TextOf(settings, kDeadLetterTopic).empty() &&
         !IsSet(settings, kDeadLetterCopies);
}
// Whether workers may take jobs from the topic. Errors: FAILED_PRECONDITION with the reason.
absl::Status CheckQueueReads(const GroupSettings& settings, std::string_view topic);

// The topic config that allows dead letters.
inline constexpr std::string_view kAcceptsDeadLetters = "errors.deadletterqueue.group.enable";

// The duration of "by_duration:PnDTnHnMn.nS" (ISO 8601), in any letter case. Nullopt for other
// texts.
std::optional<int64_t> ResetDurationMs(std::string_view text);

}  // namespace cairn::cluster
