#include "groups/shared_topics.h"

#include <algorithm>

#include "kafka/subscription.h"

namespace cairn::groups {

void SharedTopics::Note(const GroupRecord& group, const TopicCatalog& catalog) {
  if (group.generation == generation_) return;
  generation_ = group.generation;
  version_ = catalog.version();
  ids_.clear();
  if (group.protocol_type != kafka::kConsumerProtocol) return;
  for (const GroupMember& member : group.members) {
    for (const GroupProtocol& protocol : member.protocols) {
      for (const std::string& name : kafka::SubscribedTopics(protocol.metadata)) {
        if (const auto topic = catalog.Find(name)) ids_[name] = topic->id;
      }
    }
  }
}

bool SharedTopics::HaveChanged(const TopicCatalog& catalog) {
  const int64_t version = catalog.version();
  if (version == version_) return false;
  const bool changed = std::any_of(ids_.begin(), ids_.end(), [&](const auto& known) {
    const auto topic = catalog.Find(known.first);
    return topic && topic->id != known.second;
  });
  if (!changed) version_ = version;
  return changed;
}

bool SharedTopics::HasEarlierTopic(const CommittedOffset& offset) const {
  const auto known = ids_.find(offset.topic);
  return known != ids_.end() && known->second != offset.topic_id;
}

}  // namespace cairn::groups
