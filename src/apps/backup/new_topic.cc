#include "apps/backup/new_topic.h"

#include "apps/backup/topic_settings.h"
#include "broker/topic.h"

namespace cairn::apps {

NewTopic NewTopicOf(const archive::ArchivedTopic& archived, const std::string& name,
                    bool keep_all) {
  NewTopic wanted{.name = name,
                  .partition_count = archived.partition_count,
                  .replication_factor = archived.replication_factor,
                  .settings = SettingsOf(archived.settings)};
  // The topic list of an archive leaves out these settings when they have their built-in defaults.
  TopicSettings& settings = wanted.settings;
  settings.cleanup_policy = settings.cleanup_policy.value_or(CleanupPolicy::kDelete);
  if (archived.MayLackRecords()) {
    settings.local_retention_bytes = settings.local_retention_bytes.value_or(-1);
    settings.local_retention_ms = settings.local_retention_ms.value_or(-1);
  }
  if (keep_all) wanted.settings.retention_ms = wanted.settings.retention_bytes = -1;
  return wanted;
}

absl::Status MakeTopic(Admin& admin, NewTopic wanted) {
  absl::Status made = admin.CreateTopic(wanted).status();
  if (!absl::IsInvalidArgument(made) || wanted.replication_factor == 0) return made;
  wanted.replication_factor = 0;
  return admin.CreateTopic(wanted).status();
}

TopicSettings SettingsWhileRestoring(TopicSettings settings) {
  const auto policy =
      static_cast<int64_t>(settings.cleanup_policy.value_or(CleanupPolicy::kDelete));
  if ((policy & broker::kCleanupDelete) == 0) settings.retention_ms = settings.retention_bytes = -1;
  settings.cleanup_policy = CleanupPolicy::kDelete;
  settings.max_record_bytes = settings.max_batch_bytes = broker::kMaxTopicBatchBytes;
  return settings;
}

bool IsBeingRestored(const TopicSettings& settings) {
  return settings.max_record_bytes == broker::kMaxTopicBatchBytes &&
         settings.max_batch_bytes == broker::kMaxTopicBatchBytes &&
         settings.cleanup_policy.value_or(CleanupPolicy::kDelete) == CleanupPolicy::kDelete;
}

}  // namespace cairn::apps
