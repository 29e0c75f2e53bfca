// Mirror: `cairn mirror run`. It follows the source's topics on one thread, copies group offsets on
// another, and has a BrokerCopier for each source broker.
//
// Stats is thread-safe; the other methods belong to the owner's thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/mutex.h"
#include "env/task_thread.h"
#include "mirror/broker_copier.h"
#include "mirror/group_follower.h"
#include "mirror/log_starts.h"
#include "mirror/run_stats.h"
#include "mirror/topic_follower.h"

namespace cairn::mirror {

class Mirror {
 public:
  // `context` outlives it. A rate of 0 is unlimited.
  Mirror(const Context& context, FollowOptions options, uint64_t bytes_per_second);
  // The context's stop signal must be set, unless Follow was never called.
  ~Mirror() = default;

  // Compares the topics once, and begins to copy. Errors: either cluster cannot be used.
  absl::Status Start();
  // Follows changes of the topics until the stop signal is set. After Start.
  void Follow();
  // Copies the group offsets and follows the log starts periodically. After Start.
  void FollowGroups();
  // Does both once, on the caller's thread.
  absl::Status SyncOnce();

  RunStats Stats() const;
  // The last error that was retried; OK if there was none.
  absl::Status last_failure() const { return notes_.last_failure(); }

 private:
  struct TopicState {
    FollowedTopic followed;
    base::Uuid id = {};  // of the mirror topic that `partitions` describe
    int64_t first_seen_ms = 0;
    std::vector<std::shared_ptr<PartitionProgress>> partitions = {};
  };
  using Trims = std::vector<std::pair<std::shared_ptr<const broker::TopicInfo>, LogStarts>>;

  absl::Status Refresh();
  // Returns the partitions to copy, by the address of their leader.
  std::map<std::string, std::vector<Assignment>> Assign(FollowedTopics topics);
  Trims ReadLogStarts();
  void Trim(const Trims& trims);
  GroupFollower NewGroupFollower(PendingCommits pending);
  absl::StatusOr<std::optional<uint64_t>> CopiedEnd(const Place& place);
  absl::Status SyncGroups(GroupFollower& groups);

  const Context& context_;
  const FollowOptions options_;
  Notes notes_;
  RateLimit rate_;
  TopicFollower follower_;

  mutable base::Mutex mutex_;
  std::map<std::string, TopicState> topics_ CAIRN_GUARDED_BY(mutex_);
  std::set<std::string> ignored_ CAIRN_GUARDED_BY(mutex_);
  std::atomic<bool> has_new_topic_ = false;
  std::atomic<bool> is_stale_ = false;
  std::atomic<bool> reachable_ = false;
  std::atomic<int64_t> groups_synced_ms_;

  // These come last, because their threads use the other members.
  std::map<std::string, std::unique_ptr<BrokerCopier>> copiers_;  // by the broker's address
  env::TaskThread topics_thread_{"mirror-topics"};
  env::TaskThread groups_thread_{"mirror-groups"};
};

}  // namespace cairn::mirror
