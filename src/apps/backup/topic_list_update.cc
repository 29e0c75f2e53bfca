#include "apps/backup/topic_list_update.h"

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "archive/topic_list.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/topic.h"
#include "cairn/admin.h"
#include "env/posix.h"
#include "env/waiting.h"
#include "restore/topic_settings.h"

namespace cairn::apps {
namespace {

// How often the list of topics is written again because another backup has written one.
constexpr int kMaxListTries = 5;

absl::StatusOr<archive::ArchivedTopic> ToArchived(const TopicInfo& topic) {
  if (topic.settings_hidden) {
    return absl::PermissionDeniedError(
        base::StrCat("a backup of topic ", topic.name,
                     " would lack its settings: an ACL rule denies describe-configs"));
  }
  CAIRN_ASSIGN_OR_RETURN(const base::Uuid id, base::Uuid::Parse(topic.id));
  // The replication factor is left out: the API does not say whether a user chose it.
  return archive::ArchivedTopic{.name = topic.name,
                                .id = id,
                                .partition_count = topic.partition_count,
                                .settings = restore::SettingsByName(topic.settings),
                                .created_ms = topic.created_ms,
                                .kafka_settings = topic.settings.kafka_configs,
                                .inherited = topic.inherited_settings};
}

// A listing omits the topics that the user may not describe. Adds those of `list` to `now`, because
// a restore leaves out a topic that is marked as deleted.
absl::Status KeepUnlisted(Admin& admin, const archive::TopicList& list,
                          std::vector<archive::ArchivedTopic>& now,
                          std::vector<std::string>& warnings) {
  warnings.clear();  // of an earlier attempt
  std::set<std::string> listed;
  for (const archive::ArchivedTopic& topic : now) listed.insert(topic.name);
  for (const archive::ArchivedTopic& topic : list.topics) {
    if (topic.deleted_ms || listed.contains(topic.name)) continue;
    const absl::Status described = admin.DescribeTopic(topic.name).status();
    if (absl::IsNotFound(described)) continue;
    if (!absl::IsPermissionDenied(described)) CAIRN_RETURN_IF_ERROR(described);
    warnings.push_back(base::StrCat("the topic ", topic.name,
                                    " is not listed for this user; its backup is not updated"));
    now.push_back(topic);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<archive::TopicList> UpdateTopicList(Admin& admin, env::ObjectStore& store,
                                                   const base::Uuid& cluster,
                                                   const std::vector<TopicInfo>& topics,
                                                   archive::TopicList::Given given,
                                                   std::vector<std::string>& warnings) {
  using Found = absl::StatusOr<archive::StoredTopicList>;
  for (int tries = 0;; ++tries) {
    CAIRN_ASSIGN_OR_RETURN(archive::StoredTopicList stored, env::Await<Found>([&](auto done) {
                             archive::FindTopicList(store, cluster, std::move(done));
                           }));
    archive::TopicList before = stored.list;
    const int64_t now_ms = env::SystemClock().WallMs();
    std::vector<archive::ArchivedTopic> now;
    for (const TopicInfo& topic : topics) {
      CAIRN_ASSIGN_OR_RETURN(archive::ArchivedTopic archived, ToArchived(topic));
      now.push_back(std::move(archived));
    }
    if (given == archive::TopicList::Given::kAll)
      CAIRN_RETURN_IF_ERROR(KeepUnlisted(admin, before, now, warnings));
    stored.list.Update(std::move(now), given, now_ms);
    if (stored.list == before) return before;
    ++stored.number;
    const auto put = env::Await<absl::StatusOr<env::PutResult>>(
        [&](auto done) { archive::PutTopicList(store, cluster, stored, now_ms, std::move(done)); });
    if (put.ok()) return std::move(stored.list);
    if (!absl::IsAlreadyExists(put.status()) || tries >= kMaxListTries) return put.status();
  }
}

}  // namespace cairn::apps
