// Making topics as they were.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "archive/topic_list.h"
#include "cairn/admin.h"

namespace cairn::apps {

// All but where its partitions begin. With `keep_all` retention is switched off.
NewTopic NewTopicOf(const archive::ArchivedTopic& archived, const std::string& name, bool keep_all);

// Creates it, with the cluster's default number of replicas when there are fewer nodes than there
// were. Errors: as Admin::CreateTopic.
absl::Status MakeTopic(Admin& admin, NewTopic wanted);

// The settings of a topic while its records are copied: it accepts every batch that a cluster may
// once have accepted, and compacts nothing. Retention stays as in `settings`.
TopicSettings SettingsWhileRestoring(TopicSettings settings);
// Whether a topic has such settings, as after an interrupted restore.
bool IsBeingRestored(const TopicSettings& settings);

}  // namespace cairn::apps
