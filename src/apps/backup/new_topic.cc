#include "apps/backup/new_topic.h"

#include <algorithm>

#include "apps/backup/topic_settings.h"

namespace cairn::apps {

NewTopic NewTopicOf(const archive::ArchivedTopic& archived, const std::string& name,
                    bool keep_all) {
  NewTopic wanted{.name = name,
                  .partition_count = archived.partition_count,
                  .replication_factor = archived.replication_factor,
                  .settings = SettingsOf(archived.settings)};
  if (keep_all) wanted.settings.retention_ms = wanted.settings.retention_bytes = -1;
  return wanted;
}

absl::Status MakeTopic(Admin& admin, NewTopic wanted) {
  absl::Status made = admin.CreateTopic(wanted).status();
  if (!absl::IsInvalidArgument(made) || wanted.replication_factor == 0) return made;
  wanted.replication_factor = 0;
  return admin.CreateTopic(wanted).status();
}

bool IsEmpty(const TopicInfo& topic) {
  return std::ranges::all_of(topic.partitions, [](const PartitionInfo& partition) {
    return partition.log_start == partition.high_watermark;
  });
}

}  // namespace cairn::apps
