// CoordinatedTopic: an internal topic that stores keyed state. Runs a coordinator for each
// partition that this node leads, and serves the calls that CoordinatorRouter sends.
//
// A Coordinator provides Start(), End(), ended(), term() and WhenReady(Task), and belongs to the
// executor of its partition.
#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/gather.h"
#include "base/strings.h"
#include "cluster/coordination/coordinator_router.h"
#include "telemetry/duties.h"

namespace cairn::cluster {

struct CoordinatorExecutors {
  env::Executor* loop;
  env::Executor* reader;  // for blocking reads
};
inline std::vector<CoordinatorExecutors> ShardsOr(std::vector<CoordinatorExecutors> shards,
                                                  CoordinatorExecutors only) {
  if (shards.empty()) shards.push_back(only);
  return shards;
}

// Thread-safe.
template <typename Coordinator>
class CoordinatedTopic : public CoordinatorRouter {
 public:
  using Task = absl::AnyInvocable<void(Coordinator* coordinator, kafka::ErrorCode error)>;
  using OnFailure = std::function<void(const absl::Status& why)>;
  // The coordinator calls `on_failure` when its log cannot be used.
  using Create =
      std::function<std::shared_ptr<Coordinator>(std::shared_ptr<broker::Partition> log, Term term,
                                                 CoordinatorExecutors on, OnFailure on_failure)>;

  struct Definition {
    Options routing;
    Create create;
    std::function<void(int32_t partition, const absl::Status& why)> on_failure;
    std::vector<CoordinatorExecutors> shards;  // at least one; they outlive the topic
  };
  explicit CoordinatedTopic(Definition definition)
      : CoordinatorRouter(std::move(definition.routing)),
        create_(std::move(definition.create)),
        on_failure_(std::move(definition.on_failure)) {
    for (const CoordinatorExecutors& on : definition.shards)
      shards_.push_back(std::make_unique<Shard>(on));
  }

  // Answers a Call: `work(coordinator, request, respond)` runs on the executor. Without the key's
  // coordinator on this node, the answer has an error code.
  template <typename Method, typename Work>
  void Serve(typename Method::Request request, PeerDone<Method> respond, const Work& work) {
    if (!exists()) return respond(Refusal<Method>(kafka::ErrorCode::kNotCoordinator));
    const int32_t partition = routing_.topic.PartitionOf(Method::KeyOf(request));
    WithPartition(partition, [work, asked = std::move(request), then = std::move(respond)](
                                 Coordinator* coordinator, kafka::ErrorCode error) mutable {
      if (coordinator == nullptr) return then(Refusal<Method>(error));
      work(*coordinator, std::move(asked), std::move(then));
    });
  }

  // Answers a CallAll: `work(coordinator, partition, respond)` runs on the executor for each of
  // this node's coordinators that has one of `keys`; for none, for all.
  template <typename Method, typename Work>
  void ServeAll(std::span<const std::string> keys,
                absl::AnyInvocable<void(typename Method::Answer&&)> done, const Work& work) {
    const base::Gather<typename Method::Answer> all(std::move(done));
    std::set<int32_t> wanted;
    for (const std::string& key : keys) wanted.insert(routing_.topic.PartitionOf(key));
    for (const int32_t partition : LedPartitions()) {
      if (!keys.empty() && !wanted.contains(partition)) continue;
      WithPartition(partition, [work, partition, respond = all.Part(&Add<Method>)](
                                   Coordinator* coordinator, kafka::ErrorCode error) {
        if (coordinator == nullptr) return respond(Refusal<Method>(error));
        work(*coordinator, partition, respond);
      });
    }
  }

  // Runs `task` on the executor, with the loaded coordinator, or with null and an error.
  void With(std::string_view key, Task task) {
    WithPartition(routing_.topic.PartitionOf(key), std::move(task));
  }
  void WithPartition(int32_t partition, Task task) {
    const Shard& shard = ShardOf(partition);
    shard.on.loop->Post(
        [this, stopped = shard.scope.stop_flag(), partition, run = std::move(task)]() mutable {
          kafka::ErrorCode error = kafka::ErrorCode::kNotCoordinator;
          const auto coordinator = *stopped ? nullptr : Find(partition, error);
          if (coordinator == nullptr) return run(nullptr, error);
          coordinator->WhenReady(std::move(run));
        });
  }

  // Ends all coordinators, which answer their waiting requests. Blocks; not on the executor.
  void Stop() {
    RunAndWait(routing_.executor, [this] { scope_.Stop(); });
    for (const auto& shard : shards_) {
      RunAndWait(*shard->on.loop, [&shard] {
        shard->scope.Stop();
        for (const auto& [partition, coordinator] : std::exchange(shard->coordinators, {})) {
          coordinator->End();
        }
      });
    }
  }

 private:
  // How often the coordinators' leadership and the topic's settings are checked.
  static constexpr int64_t kCheckNs = 1'000'000'000;
  // How long an unusable partition is left alone. Clients retry many times a second.
  static constexpr int64_t kFailedNs = 30'000'000'000;

  // Belongs to its loop.
  struct Shard {
    explicit Shard(CoordinatorExecutors executors) : on(executors), scope(*on.loop) {}
    const CoordinatorExecutors on;
    env::Scope scope;
    std::map<int32_t, std::shared_ptr<Coordinator>> coordinators;  // shared with their own tasks
    std::map<int32_t, int64_t> unusable_until_ns;
    int64_t next_settings_check_ns = 0;
  };

  Shard& ShardOf(int32_t partition) {
    return *shards_[static_cast<size_t>(partition) % shards_.size()];
  }
  static void RunAndWait(env::Executor& executor, const std::function<void()>& task) {
    std::promise<void> done;
    executor.Post([&] {
      task();
      done.set_value();
    });
    done.get_future().wait();
  }

  // ---- on the partition's executor ----

  // Ends and forgets the partition's coordinator if its term of leadership is over.
  void EndIfDeposed(int32_t partition, const GroupLeadership& leads) {
    Shard& shard = ShardOf(partition);
    const auto found = shard.coordinators.find(partition);
    if (found == shard.coordinators.end()) return;
    const std::shared_ptr<Coordinator> coordinator = found->second;
    if (!leads.serves_here || leads.term != coordinator->term()) coordinator->End();
    if (coordinator->ended()) shard.coordinators.erase(partition);
  }

  // The report lasts until the next attempt has had time to fail.
  void ReportUnusable(Shard& shard, int32_t partition, const absl::Status& why) {
    auto duty = std::make_unique<telemetry::DutyItem>(
        routing_.node.duties(), telemetry::Duty::kCoordination,
        base::StrCat("partition ", routing_.topic.name, "/", partition));
    duty->SetFault(why);
    shard.scope.After(kFailedNs + 5 * kCheckNs, [item = std::move(duty)] { item->Cancel(); });
  }

  std::shared_ptr<Coordinator> Find(int32_t partition, kafka::ErrorCode& error) {
    Shard& shard = ShardOf(partition);
    const int64_t now_ns = routing_.node.clock().MonotonicNs();
    if (now_ns >= shard.next_settings_check_ns) {
      shard.next_settings_check_ns = now_ns + kCheckNs;
      RestoreSettings();
    }

    const GroupLeadership leads = LeadershipOf(partition);
    EndIfDeposed(partition, leads);
    if (!leads.serves_here) return nullptr;
    if (shard.coordinators.contains(partition)) return shard.coordinators[partition];
    if (now_ns < shard.unusable_until_ns[partition]) {
      error = kafka::ErrorCode::kCoordinatorNotAvailable;
      return nullptr;
    }

    auto log =
        routing_.node.FindPartition(routing_.topic.name, PartitionId(partition), ReadsFrom::kHere);
    if (!log.ok()) return nullptr;
    const std::shared_ptr<Coordinator> coordinator = create_(
        *std::move(log), leads.term, shard.on,
        shard.scope.Guard([this, &shard, partition](const absl::Status& why) {
          shard.unusable_until_ns[partition] = routing_.node.clock().MonotonicNs() + kFailedNs;
          on_failure_(partition, why);
          ReportUnusable(shard, partition, why);
        }));
    shard.coordinators[partition] = coordinator;
    coordinator->Start();

    // Waiting clients must learn of a new leader even if no further request arrives.
    shard.scope.Every(kCheckNs, [this, partition, weak = std::weak_ptr(coordinator)] {
      EndIfDeposed(partition, LeadershipOf(partition));
      const auto running = weak.lock();
      return running != nullptr && !running->ended();
    });
    return coordinator;
  }

  const Create create_;
  const std::function<void(int32_t partition, const absl::Status& why)> on_failure_;
  std::vector<std::unique_ptr<Shard>> shards_;
};

}  // namespace cairn::cluster
