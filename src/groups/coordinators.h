// Coordinators: the coordinators of consumer groups, in the topic `__groups`. The keys are the
// groups' names.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "cluster/coordination/coordinated_topic.h"
#include "groups/coordinator.h"

namespace cairn::groups {

using cluster::CoordinatorAddress;

class ShareAgents;

// Thread-safe.
class Coordinators : public cluster::CoordinatedTopic<Coordinator> {
 public:
  // All of it outlives the coordinators.
  struct Dependencies {
    cluster::Node& node;
    env::Executor& executor;  // where groups live
    env::Executor& reader;    // for what blocks on the disk
    env::Clock& clock;
    env::Random& random;
    // A partition of the topic of groups that cannot be used.
    std::function<void(int32_t partition, const absl::Status& why)> on_failure;
    // The coordinators are spread over these. Empty: all use `executor` and `reader`.
    std::vector<cluster::CoordinatorExecutors> shards = {};
  };

  Coordinators(const Dependencies& dependencies, const CoordinatorOptions& options);
  ~Coordinators();

  // Also stops the agents.
  void Stop();  // NOLINT(bugprone-derived-method-shadowing-base-method)
  // Commits the feature level of share groups. After OK, this node has applied all earlier changes
  // of the metadata. Errors: those of cluster::Require and Commands::Run.
  void EnableShareGroups(absl::AnyInvocable<void(absl::Status)> done);
  // Coordinators start with their first request. After this call, they also start for groups that
  // are declared, or may have dead letters to write.
  void WatchDeadLetters();
  ShareAgents& share_agents() const { return *share_agents_; }

  const CoordinatorOptions& options() const { return options_; }
  cluster::Node& node() const { return routing_.node; }
  env::Executor& reader() const { return reader_; }

 private:
  const CoordinatorOptions options_;
  env::Executor& reader_;
  std::unique_ptr<ShareAgents> share_agents_;
  std::shared_ptr<const std::function<void()>> measure_groups_;  // the node holds it weakly
};

}  // namespace cairn::groups
