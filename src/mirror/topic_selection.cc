#include "mirror/topic_selection.h"

#include <algorithm>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "mirror/errors.h"

namespace cairn::mirror {

bool TopicSelection::Matches(std::string_view topic) const {
  if (topic.starts_with("__")) return false;
  return patterns_.empty() || std::ranges::any_of(patterns_, [topic](std::string_view pattern) {
           return pattern.ends_with('*') ? topic.starts_with(pattern.substr(0, pattern.size() - 1))
                                         : topic == pattern;
         });
}

std::vector<std::string> TopicSelection::names() const {
  std::vector<std::string> names = patterns_;
  std::erase_if(names, [](const std::string& pattern) { return pattern.ends_with('*'); });
  return names;
}

std::vector<std::string> TopicSelection::FindUnusedPrefixes(
    const std::set<std::string>& topics) const {
  std::vector<std::string> lines;
  for (const std::string& pattern : patterns_) {
    if (pattern.size() < 2 || !pattern.ends_with('*')) continue;
    const std::string prefix = pattern.substr(0, pattern.size() - 1);
    const auto first = topics.lower_bound(prefix);
    if (first != topics.end() && first->starts_with(prefix)) continue;
    lines.push_back(pattern + ": matches no topic that this user may describe at the source");
  }
  return lines;
}

std::vector<std::string> TopicSelection::metadata_request() const {
  return names().size() == patterns_.size() ? patterns_ : std::vector<std::string>();
}

absl::StatusOr<std::vector<broker::TopicInfo>> FindMirrorTopics(const client::MirrorTarget& target,
                                                                const TopicSelection& selection) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<broker::TopicInfo> topics, target.ListTopics());
  std::erase_if(topics, [&selection](const broker::TopicInfo& topic) {
    return !topic.settings.mirror || !selection.Matches(topic.name);
  });
  const auto not_found = [](std::string_view which) {
    return base::MakeError(absl::StatusCode::kNotFound,
                           base::StrCat("this cluster has no mirror topic ", which,
                                        "; `cairn mirror run` creates mirror topics"),
                           base::reason::kUnknownTopic);
  };
  for (const std::string& name : selection.names()) {
    if (!std::ranges::contains(topics, name, &broker::TopicInfo::name)) return not_found(name);
  }
  if (topics.empty()) return not_found("that matches");
  std::ranges::sort(topics, {}, &broker::TopicInfo::name);
  return topics;
}

bool MergesSchemas(const TopicSelection& selection, const std::vector<broker::TopicInfo>& local) {
  const auto is_registry = [](const broker::TopicInfo& topic) {
    return !topic.settings.mirror && broker::IsWrittenByRegistry(topic.name, topic.settings);
  };
  const auto is_adopted = [](const broker::TopicInfo& topic) {
    return topic.settings.mirror && topic.settings.mirror->epoch > broker::TopicMirror::kFirstEpoch;
  };
  return selection.Matches(broker::kSchemasTopic) &&
         !std::ranges::contains(selection.names(), broker::kSchemasTopic) &&
         std::ranges::any_of(local, is_registry) && std::ranges::none_of(local, is_adopted);
}

bool IsAdopted(const broker::TopicInfo& topic) {
  return topic.settings.mirror.is_read_only() &&
         topic.settings.mirror->epoch > broker::TopicMirror::kFirstEpoch;
}

std::vector<std::string> NamesOf(const std::vector<broker::TopicInfo>& topics) {
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const broker::TopicInfo& topic : topics) names.push_back(topic.name);
  return names;
}

absl::StatusOr<const SourceTopic*> FindSourceTopic(const SourceMetadata& metadata,
                                                   const broker::TopicInfo& topic) {
  const broker::TopicMirror& mirror = *topic.settings.mirror;
  if (mirror.source_cluster_id != metadata.cluster_id) {
    return Stopped(base::StrCat("the topic mirrors cluster ", mirror.source_cluster_id, " at ",
                                mirror.source_address, ", but the source is cluster ",
                                metadata.cluster_id));
  }
  const auto found = metadata.topics.find(topic.name);
  if (found == metadata.topics.end()) {
    return Stopped(
        "the source topic was deleted, or the source user may not describe it; the mirror topic is "
        "kept");
  }
  const SourceTopic& source = found->second;
  CAIRN_RETURN_IF_ERROR(source.status);
  // A source that is upgraded to Kafka 2.8 gives ids to its existing topics.
  if (!mirror.source_topic_id.empty() && source.id != mirror.source_topic_id) {
    return Diverged("the source topic was deleted and created again");
  }
  return &source;
}

absl::StatusOr<SourceTopic> ReadSourceTopic(KafkaClient& kafka, const broker::TopicInfo& topic) {
  CAIRN_ASSIGN_OR_RETURN(const SourceMetadata metadata, ReadMetadata(kafka, {topic.name}));
  CAIRN_ASSIGN_OR_RETURN(const SourceTopic* const source, FindSourceTopic(metadata, topic));
  return *source;
}

}  // namespace cairn::mirror
