// SharedTopics: the topics that the members of a group have shared, as they were at that time.
//
// A topic that is deleted and created again has the same name and is another one. Clients of
// Kafka's protocol go on at their old offsets in it, and commit them: so the members have to share
// anew, and ask where the group stands there.
//
// Belongs to the coordinator's executor.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/uuid.h"
#include "groups/group_records.h"
#include "groups/topic_catalog.h"

namespace cairn::groups {

class SharedTopics {
 public:
  // Takes in what the members of `group` want, once in each generation.
  void Note(const GroupRecord& group, const TopicCatalog& catalog);
  int32_t generation() const { return generation_; }

  // Whether a topic was created again since.
  bool HaveChanged(const TopicCatalog& catalog);
  // Whether they have shared another topic with the name of the offset's topic.
  bool HasEarlierTopic(const CommittedOffset& offset) const;

 private:
  int32_t generation_ = -1;
  int64_t version_ = -1;  // of the catalog: up to there, nothing has changed
  std::map<std::string, base::Uuid> ids_;
};

}  // namespace cairn::groups
