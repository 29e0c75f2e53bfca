#include "mirror/back/new_topics.h"

#include <vector>

#include "base/items.h"
#include "base/status_macros.h"
#include "mirror/source/source_logs.h"

namespace cairn::mirror {

absl::Status LinkNewTopics(const Context& context, const TopicSelection& selection) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<broker::TopicInfo> topics, context.target.ListTopics());
  std::erase_if(topics, [&selection](const broker::TopicInfo& topic) {
    return topic.settings.mirror || topic.name == broker::kDefaultTopic ||
           !selection.Matches(topic.name);
  });
  if (topics.empty()) return absl::OkStatus();
  KafkaClient kafka(context.source);
  CAIRN_ASSIGN_OR_RETURN(const SourceMetadata metadata, ReadMetadata(kafka, NamesOf(topics)));
  for (const broker::TopicInfo& topic : topics) {
    // The completeness check names the topics that are left out here.
    const auto source = metadata.topics.find(topic.name);
    if (source == metadata.topics.end() || absl::IsPermissionDenied(source->second.status) ||
        source->second.id == topic.id.ToString()) {
      continue;
    }
    CAIRN_RETURN_IF_ERROR(About(topic.name, source->second.status));
    bool is_unused = true;
    for (const auto& range : ReadSourceRanges(kafka, source->second)) {
      CAIRN_RETURN_IF_ERROR(About(topic.name, range.status()));
      is_unused = is_unused && range->end == 0;
    }
    if (!is_unused) continue;
    const broker::TopicMirror mirror{
        .source_address = base::JoinItems(context.source.bootstrap, ","),
        .source_cluster_id = metadata.cluster_id,
        .source_topic_id = source->second.id,
        .promoted_ends = std::vector<uint64_t>(static_cast<size_t>(topic.partition_count)),
        .epoch = broker::TopicMirror::kFirstEpoch};
    CAIRN_RETURN_IF_ERROR(
        About(topic.name, context.target.AlterTopic(topic.name, {.mirror = mirror}).status()));
    context.note(topic.name + ": is new, and is copied to the source's empty topic of that name");
  }
  return absl::OkStatus();
}

}  // namespace cairn::mirror
