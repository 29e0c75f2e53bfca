// CoordinatedTopic: an internal topic that stores keyed state. A key belongs to one partition, and
// the leader of that partition runs the coordinator for it.
//
// A Coordinator provides Start(), End(), ended(), term() and WhenReady(Task), and belongs to the
// executor.
#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/internal_topic.h"
#include "broker/topic_setting_table.h"
#include "cluster/node/node.h"
#include "env/scope.h"
#include "kafka/error_code.h"

namespace cairn::groups {

struct CoordinatorAddress {
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  NodeId node;
  std::string address;  // "host:port"
};

// Thread-safe.
template <typename Coordinator>
class CoordinatedTopic {
 public:
  using Task = absl::AnyInvocable<void(Coordinator* coordinator, kafka::ErrorCode error)>;
  using OnFailure = std::function<void(const absl::Status& why)>;

  // The referents outlive this object.
  struct Definition {
    broker::InternalTopic topic;
    broker::TopicSettingsChange settings;
    cluster::Node& node;
    env::Executor& executor;
    env::Clock& clock;
    // The coordinator calls `on_failure` when its log cannot be used.
    std::function<std::shared_ptr<Coordinator>(std::shared_ptr<broker::Partition> log, Term term,
                                               OnFailure on_failure)>
        create;
    std::function<void(int32_t partition, const absl::Status& why)> on_failure;
  };
  explicit CoordinatedTopic(Definition definition)
      : definition_(std::move(definition)), scope_(definition_.executor) {}

  // Finds the key's coordinator, and creates the topic if necessary. `done` runs on any thread.
  void Locate(std::string_view key, absl::AnyInvocable<void(CoordinatorAddress)> done) {
    auto answer = [&node = definition_.node, topic = definition_.topic,
                   partition = definition_.topic.PartitionOf(key),
                   then = std::move(done)]() mutable {
      const NodeId leader = LeadershipOf(node, topic, partition).leader;
      std::string address = node.AddressOf(leader);
      if (address.empty()) return then({.error = kafka::ErrorCode::kCoordinatorNotAvailable});
      then({.node = leader, .address = std::move(address)});
    };
    if (exists()) return answer();
    // If another caller creates the topic at the same time, that counts as success.
    definition_.node.CreateTopic(
        std::string(definition_.topic.name), definition_.topic.partitions, 0, definition_.settings,
        [then = std::move(answer)](const absl::StatusOr<broker::TopicInfo>& /*topic*/) mutable {
          then();
        });
  }

  bool exists() const {
    const auto view = definition_.node.metadata();
    return view->metadata.FindTopic(definition_.topic.name) != nullptr;
  }
  // 0 stands for a partition without a known leader, also while the topic does not exist.
  NodeId LeaderOf(std::string_view key) const {
    return LeadershipOf(definition_.topic.PartitionOf(key)).leader;
  }
  std::set<NodeId> Leaders() const {
    std::set<NodeId> leaders;
    for (int32_t partition = 0; partition < definition_.topic.partitions; ++partition) {
      leaders.insert(LeadershipOf(partition).leader);
    }
    return leaders;
  }
  std::vector<int32_t> LedPartitions() const {
    std::vector<int32_t> led;
    for (int32_t partition = 0; partition < definition_.topic.partitions; ++partition) {
      const cluster::GroupLeadership leads = LeadershipOf(partition);
      if (leads.leads_here || leads.serves_here) led.push_back(partition);
    }
    return led;
  }

  // Runs `task` on the executor, with the loaded coordinator, or with null and an error.
  void With(std::string_view key, Task task) {
    WithPartition(definition_.topic.PartitionOf(key), std::move(task));
  }
  void WithPartition(int32_t partition, Task task) {
    definition_.executor.Post(
        [this, stopped = scope_.stop_flag(), partition, run = std::move(task)]() mutable {
          kafka::ErrorCode error = kafka::ErrorCode::kNotCoordinator;
          const auto coordinator = *stopped ? nullptr : Find(partition, error);
          if (coordinator == nullptr) return run(nullptr, error);
          coordinator->WhenReady(std::move(run));
        });
  }

  // Ends all coordinators, which answer their waiting requests. Blocks; not on the executor.
  void Stop() {
    std::promise<void> stopped;
    definition_.executor.Post([&] {
      scope_.Stop();
      for (const auto& [partition, coordinator] : std::exchange(coordinators_, {})) {
        coordinator->End();
      }
      stopped.set_value();
    });
    stopped.get_future().wait();
  }

 private:
  // How often the coordinators' leadership and the topic's settings are checked.
  static constexpr int64_t kCheckNs = 1'000'000'000;
  // How long an unusable partition is left alone. Clients retry many times a second.
  static constexpr int64_t kFailedNs = 30'000'000'000;

  static cluster::GroupLeadership LeadershipOf(const cluster::Node& node,
                                               const broker::InternalTopic& internal,
                                               int32_t partition) {
    const auto view = node.metadata();
    const cluster::Topic* const topic = view->metadata.FindTopic(internal.name);
    if (topic == nullptr || static_cast<size_t>(partition) >= topic->partitions.size()) return {};
    return node.LeadershipOf(topic->group(static_cast<size_t>(partition)));
  }
  cluster::GroupLeadership LeadershipOf(int32_t partition) const {
    return LeadershipOf(definition_.node, definition_.topic, partition);
  }

  // ---- on the executor ----

  // Earlier releases let clients alter the topic: compaction stops the coordinators, and a shorter
  // retention erases their state. A command that fails is repeated by a later request.
  void RestoreSettings(int64_t now_ns) {
    if (now_ns < next_settings_check_ns_) return;
    next_settings_check_ns_ = now_ns + kCheckNs;
    const auto topic = definition_.node.DescribeTopic(definition_.topic.name);
    if (!topic.ok() || !broker::IsInternal(*topic)) return;
    cluster::AlterTopic command;
    command.name = topic->name;
    command.settings = definition_.settings;
    if (broker::Apply(topic->settings, command.settings) == topic->settings) return;
    command.settings.own = broker::SetBy(command.settings);
    definition_.node.commands().Run(
        std::move(command), [](const absl::StatusOr<cluster::CommandResult>& /*result*/) {});
  }

  // Ends and forgets the partition's coordinator if its term of leadership is over.
  void EndIfDeposed(int32_t partition, const cluster::GroupLeadership& leads) {
    const auto found = coordinators_.find(partition);
    if (found == coordinators_.end()) return;
    const std::shared_ptr<Coordinator> coordinator = found->second;
    if (!leads.serves_here || leads.term != coordinator->term()) coordinator->End();
    if (coordinator->ended()) coordinators_.erase(partition);
  }

  std::shared_ptr<Coordinator> Find(int32_t partition, kafka::ErrorCode& error) {
    const int64_t now_ns = definition_.clock.MonotonicNs();
    RestoreSettings(now_ns);
    const cluster::GroupLeadership leads = LeadershipOf(partition);
    EndIfDeposed(partition, leads);
    if (!leads.serves_here) return nullptr;
    if (coordinators_.contains(partition)) return coordinators_[partition];
    if (now_ns < unusable_until_ns_[partition]) {
      error = kafka::ErrorCode::kCoordinatorNotAvailable;
      return nullptr;
    }
    auto log = definition_.node.FindPartition(definition_.topic.name, PartitionId(partition),
                                              cluster::ReadsFrom::kHere);
    if (!log.ok()) return nullptr;
    const std::shared_ptr<Coordinator> coordinator = definition_.create(
        *std::move(log), leads.term, scope_.Guard([this, partition](const absl::Status& why) {
          unusable_until_ns_[partition] = definition_.clock.MonotonicNs() + kFailedNs;
          definition_.on_failure(partition, why);
        }));
    coordinators_[partition] = coordinator;
    coordinator->Start();
    // Waiting clients must learn of a new leader even if no further request arrives.
    scope_.Every(kCheckNs, [this, partition, weak = std::weak_ptr(coordinator)] {
      EndIfDeposed(partition, LeadershipOf(partition));
      const auto running = weak.lock();
      return running != nullptr && !running->ended();
    });
    return coordinator;
  }

  const Definition definition_;
  std::map<int32_t, std::shared_ptr<Coordinator>> coordinators_;  // shared with their own tasks
  std::map<int32_t, int64_t> unusable_until_ns_;
  int64_t next_settings_check_ns_ = 0;
  env::Scope scope_;
};

}  // namespace cairn::groups
