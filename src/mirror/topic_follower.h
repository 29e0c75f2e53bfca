// TopicFollower: creates the mirror topics, and keeps their partition counts and configs
// like those of the source.
//
// Owned by one thread, which its calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "mirror/context.h"
#include "mirror/mirrored_configs.h"
#include "mirror/notes.h"
#include "mirror/topic_selection.h"

namespace cairn::mirror {

struct FollowedTopic {
  absl::Status status;                             // why the topic cannot be copied at present
  std::shared_ptr<const broker::TopicInfo> topic;  // null after an error, and in a dry run
  std::vector<Route> routes;                       // by partition
  bool has_mirror = false;                         // a mirror topic existed before this refresh
};
using FollowedTopics = std::map<std::string, FollowedTopic>;

struct FollowOptions {
  TopicSelection topics;
  std::optional<Retention> retention = std::nullopt;  // nullopt: each topic keeps its own
  // Makes writable topics mirror topics, if they are a prefix of their source topics.
  bool adopt = false;
  // Changes nothing, and logs what it would do.
  bool dry_run = false;
  // Sees the result of each refresh before a record of it is copied, and the topics that this
  // cluster had before it. It may hold a topic back with an error, or remove it. May be null.
  std::function<void(FollowedTopics&, const std::vector<broker::TopicInfo>&)> admit = nullptr;
  // Called between the fetch of records and their copy, unless an earlier call has already come
  // after their append at the source. It returns the topics that must wait for the next
  // refresh. Any thread; may be null.
  std::function<std::set<std::string>()> before_records = nullptr;
};

class TopicFollower {
 public:
  // The referents outlive it.
  TopicFollower(const Context& context, Notes& notes, FollowOptions options)
      : context_(context), notes_(notes), options_(std::move(options)), kafka_(context.source) {}

  // Compares the clusters' topics, and makes the changes that are due. Promoted topics are not in
  // the result. Errors: those of listing the topics of either cluster.
  absl::StatusOr<FollowedTopics> Refresh();

  // The selected topics that the last Refresh left out on purpose.
  const std::set<std::string>& ignored() const { return ignored_; }
  // Makes the next Refresh look for new topics.
  void ExpectNewTopics() { known_names_.clear(); }

 private:
  using LocalTopics = std::map<std::string, broker::TopicInfo>;

  std::vector<std::string> SelectNames(const SourceMetadata& metadata, const LocalTopics& local);
  // `configs` is null if the configs are not due.
  absl::StatusOr<broker::TopicInfo> Follow(const std::string& name, const SourceMetadata& metadata,
                                           const LocalTopics& local,
                                           const absl::StatusOr<Configs>* configs);
  absl::StatusOr<broker::TopicInfo> Create(const std::string& name, const SourceTopic& source,
                                           broker::TopicMirror mirror, const Configs& configs);
  void WarnOfTwoReplicas(const broker::TopicInfo& topic);
  absl::StatusOr<broker::TopicInfo> Adopt(const broker::TopicInfo& topic, const SourceTopic& source,
                                          broker::TopicMirror mirror);
  absl::StatusOr<broker::TopicInfo> Update(broker::TopicInfo topic, const SourceTopic& source,
                                           const absl::StatusOr<Configs>* configs);
  bool KeepsAll(const broker::SharedMirror& stored) const;
  Configs WantedConfigs(const std::string& name, const Configs& source, bool keeps_all);

  const Context& context_;
  Notes& notes_;
  const FollowOptions options_;
  KafkaClient kafka_;
  int64_t configs_due_ms_ = 0;
  std::set<std::string> ignored_;
  // The selected topics of a large source, which is listed whole only when the configs are due.
  std::vector<std::string> known_names_;
  size_t local_topics_ = 0;
};

}  // namespace cairn::mirror
