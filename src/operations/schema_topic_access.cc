#include "operations/schema_topic_access.h"

#include "base/status_macros.h"
#include "broker/schema_topic.h"
#include "operations/catalog.h"

namespace cairn::operations {

absl::Status AuthorizeSchemaTopicChange(const Context& context, std::string_view topic,
                                        const broker::TopicSettingsChange& change) {
  if (topic != broker::kSchemasTopic) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo info, context.node.DescribeTopic(topic));
  const bool before = broker::HasRegistryConfig(info.settings);
  const bool after = broker::HasRegistryConfig(broker::Apply(info.settings, change));
  // The mirror follows the configs of its source with its usual permissions.
  if (info.settings.mirror.is_read_only() || (!before && !after)) return absl::OkStatus();
  return context.guard.Check(after ? kAdministerSchemas : kReplaceSchemas,
                             {.dry_run = context.commit.dry_run});
}

absl::Status AuthorizeSchemaTopicDeletion(const Context& context, std::string_view topic) {
  if (topic != broker::kSchemasTopic) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo info, context.node.DescribeTopic(topic));
  if (broker::ConfigText(info.settings.kept, broker::kSchemaRegistryConfig).empty()) {
    return absl::OkStatus();
  }
  return context.guard.Check(kReplaceSchemas, {.dry_run = context.commit.dry_run});
}

}  // namespace cairn::operations
