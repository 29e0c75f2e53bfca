#include "apps/backup/restore_target.h"

#include <atomic>
#include <iostream>
#include <utility>

#include "absl/time/clock.h"
#include "apps/admin/while_unavailable.h"
#include "apps/backup/copy_partitions.h"
#include "apps/backup/remote_partition.h"
#include "apps/report.h"
#include "apps/schema/registry_client.h"
#include "apps/state/apply_plan.h"
#include "apps/state/cairn_state.h"
#include "apps/workers.h"
#include "base/status_macros.h"
#include "env/posix.h"
#include "env/random_uuid.h"

namespace cairn::apps {
namespace {

constexpr size_t kStoreRequestsAtATime = 16;

class RestoreProcess final : public restore::Host {
 public:
  explicit RestoreProcess(env::ObjectStore& store) : store_(store) {}

  env::ObjectStore& store() override { return store_; }
  int64_t WallMs() override { return env::SystemClock().WallMs(); }
  void Pause(int64_t duration_ms) override { absl::SleepFor(absl::Milliseconds(duration_ms)); }
  base::Uuid NewTopicId() override { return env::RandomUuid(env::SystemRandom()); }

  void ForEach(size_t count, const std::string& activity,
               const std::function<bool(size_t)>& work) override {
    Progress progress;
    std::atomic<size_t> done = 0;
    const auto counted = [&](size_t i) {
      const bool continues = work(i);
      ++done;
      return continues;
    };
    WorkOn(count, kStoreRequestsAtATime, counted, [&] {
      if (!progress.due()) return;
      progress.Show(ProgressBar(static_cast<double>(done) / static_cast<double>(count), activity));
    });
  }

  absl::Status Copy(const backup::PartitionCopies& copies,
                    std::vector<std::string>& findings) override {
    return CopyPartitions(copies, findings);
  }

  void Announce(const std::string& line) override { std::cerr << line << '\n'; }

 private:
  env::ObjectStore& store_;
};

class RemoteRestoreTarget final : public restore::Target {
 public:
  explicit RemoteRestoreTarget(std::shared_ptr<Client> client) : client_(std::move(client)) {}

  absl::StatusOr<base::Uuid> FindClusterId() override {
    auto cluster = admin_.DescribeCluster();
    // Asking about one topic needs no permission on the cluster.
    if (absl::IsPermissionDenied(cluster.status())) {
      CAIRN_ASSIGN_OR_RETURN(const auto topics, admin_.ListTopics());
      if (!topics.empty()) cluster = admin_.DescribeCluster(topics.front().name);
    }
    CAIRN_RETURN_IF_ERROR(cluster.status());
    return base::Uuid::Parse(cluster->id);
  }
  std::string user() const override { return client_->impl().options().user; }

  absl::StatusOr<std::vector<TopicInfo>> ListTopics() override { return admin_.ListTopics(); }
  absl::StatusOr<TopicInfo> DescribeTopic(const std::string& name) override {
    return admin_.DescribeTopic(name);
  }
  absl::Status CreateTopic(const NewTopic& topic) override {
    return admin_.CreateTopic(topic).status();
  }
  absl::Status AlterTopic(const std::string& name, const TopicSettings& change) override {
    return admin_.AlterTopic(name, change).status();
  }
  std::shared_ptr<backup::PartitionClient> OpenPartition(const std::string& topic,
                                                         int32_t partition) override {
    return std::make_shared<RemotePartition>(client_, topic, partition);
  }

  absl::StatusOr<GroupInfo> DescribeGroup(const std::string& group) override {
    // The coordinator or a leader of a new topic may still be starting.
    return WhileUnavailable(*client_, [&] { return GroupAdmin(client_).DescribeGroup(group); });
  }
  absl::StatusOr<state::StateReading> ReadState(const state::Sections& sections) override {
    return ReadCairnState(client_, {.sections = sections});
  }
  std::vector<absl::Status> Apply(const state::Plan& plan) override {
    return ApplyPlan(client_, plan);
  }
  schemas::RegistryPost Registry() override { return registry_.Poster(); }

 private:
  const std::shared_ptr<Client> client_;  // shared with the partitions
  Admin admin_{client_};
  RegistryClient registry_{client_->impl().options()};
};

}  // namespace

std::unique_ptr<restore::Host> NewRestoreHost(env::ObjectStore& store) {
  return std::make_unique<RestoreProcess>(store);
}

std::unique_ptr<restore::Target> NewRestoreTarget(std::shared_ptr<Client> client) {
  return std::make_unique<RemoteRestoreTarget>(std::move(client));
}

}  // namespace cairn::apps
