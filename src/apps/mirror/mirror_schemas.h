// MirrorSchemas: copies and compares the schemas of mirror topics, unless _schemas itself is
// mirrored.
//
// Thread-safe. Its calls block.
#pragma once

#include <atomic>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "apps/mirror/source_schemas.h"
#include "apps/output/command_result.h"
#include "apps/schema/registry_client.h"
#include "env/task_thread.h"
#include "mirror/omissions.h"
#include "mirror/topic_follower.h"

namespace cairn::apps {

class MirrorSchemas {
 public:
  struct Options {
    mirror::TopicSelection selection;
    bool imports = false;  // otherwise it only compares
    bool adopts = false;
  };
  // `context` and `flags` outlive this object.
  MirrorSchemas(const mirror::Context& context, const SourceFlags& flags, Options options);

  // An earlier mirror of other topics may have created _schemas by importing their schemas. If the
  // selection names that topic, and the source has all that it holds, this deletes it so that it
  // can be mirrored. `client` is that of the context's target. Errors: those of the clusters.
  absl::Status RemoveImportedTopic(const std::shared_ptr<Client>& client);

  // For mirror::FollowOptions. It stops a topic with a conflicting ID, and holds a new topic back
  // while a registry is unavailable. Schemas that cannot be copied are a warning.
  void Admit(mirror::FollowedTopics& followed, const std::vector<broker::TopicInfo>& local);
  // Also for FollowOptions. It copies new schemas ahead of the records that use them. After a
  // failure or two seconds, the records no longer wait, until Admit has succeeded again. Returns
  // the topics with a conflicting ID.
  std::set<std::string> CatchUp();
  // One more round for the admitted topics, whose records may be newer than the last one. Adds the
  // schemas that are missing although this user may import them. Errors: MIRROR_STOPPED for a
  // conflict; those of the clusters.
  absl::Status Finish(CommandResult& result);

  struct Findings {
    std::vector<std::string> conflicts;  // records would be misread, or registrations blocked
    std::vector<std::string> missing;
    std::vector<std::string> warnings;
    std::vector<std::string> unchecked;
    bool is_permitted = true;  // to read the source's schemas, and to import them
  };
  // One round for those of `topics` that are read-only, and what cairn does not support in a
  // selected _schemas. Errors: a cluster is unavailable.
  absl::StatusOr<Findings> Check(const std::vector<broker::TopicInfo>& topics);

 private:
  using Topics = std::vector<schemas::TopicToCopy>;

  absl::StatusOr<schemas::TopicVerdicts> Round(const Topics& topics,
                                               const std::vector<broker::TopicInfo>& local)
      CAIRN_REQUIRES(mutex_);
  absl::StatusOr<Findings> CheckTopics(const Topics& topics) CAIRN_REQUIRES(mutex_);
  void ServeCatchUps();
  bool Merges(const std::vector<broker::TopicInfo>& local) const {
    return !options_.adopts && MergesSchemas(options_.selection, local);
  }

  const mirror::Context& context_;
  const Options options_;
  mirror::Notes notes_{context_};
  std::atomic<bool> catches_up_ = false;
  base::Mutex waiting_mutex_;  // never held during a request
  base::CondVar caught_up_;
  uint64_t requested_ CAIRN_GUARDED_BY(waiting_mutex_) = 0;  // the calls of CatchUp
  uint64_t served_ CAIRN_GUARDED_BY(waiting_mutex_) = 0;
  std::set<std::string> conflicting_ CAIRN_GUARDED_BY(waiting_mutex_);
  base::Mutex mutex_;
  RegistryClient registry_;  // used only by the transfers
  SourceSchemas source_ CAIRN_GUARDED_BY(mutex_);
  schemas::Transfer importer_ CAIRN_GUARDED_BY(mutex_);
  schemas::Transfer comparer_ CAIRN_GUARDED_BY(mutex_);
  // The last round that reached the destination.
  struct Settled {
    std::vector<std::string> topics;
    uint64_t generation = 0;
    int64_t at_ms = 0;
    schemas::TopicVerdicts verdicts;
  };
  std::optional<Settled> settled_ CAIRN_GUARDED_BY(mutex_);
  Topics admitted_ CAIRN_GUARDED_BY(mutex_);
  env::TaskThread catch_up_thread_{"mirror-schemas"};  // last, because it uses the above
};

}  // namespace cairn::apps
