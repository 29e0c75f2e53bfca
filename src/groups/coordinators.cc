#include "groups/coordinators.h"

#include <atomic>
#include <future>
#include <utility>

#include "broker/topic_setting_table.h"
#include "cluster/plan/known_by_all.h"
#include "groups/groups_topic.h"

namespace cairn::groups {
namespace {

// How often a coordinator checks that it still leads.
constexpr int64_t kLookNs = 1'000'000'000;
// How long an unusable partition is left alone. Clients retry many times a second.
constexpr int64_t kFailedNs = 30'000'000'000;

}  // namespace

// Every member except `dependencies` belongs to the executor.
struct Coordinators::Shared : std::enable_shared_from_this<Shared> {
  class NodeTopics final : public TopicCatalog {
   public:
    explicit NodeTopics(const cluster::Node& node) : node_(node) {}

    std::optional<KnownTopic> Find(std::string_view name) const override {
      const auto view = node_.metadata();
      const cluster::Topic* topic = view->metadata.FindTopic(name);
      if (topic == nullptr) return std::nullopt;
      return KnownTopic{topic->id, static_cast<int32_t>(topic->partitions.size())};
    }
    int64_t version() const override {
      return static_cast<int64_t>(node_.metadata()->applied.value());
    }

   private:
    const cluster::Node& node_;
  };

  Shared(const Dependencies& from, const CoordinatorOptions& chosen)
      : dependencies(from),
        options(chosen),
        topics(from.node),
        parts{
            .executor = from.executor,
            .reader = from.reader,
            .clock = from.clock,
            .random = from.random,
            .topics = topics,
            .may_mix_protocols =
                [&node = from.node] { return cluster::KnowMixedGroups(node.metadata()->metadata); },
            .on_failure = {}} {}

  // Returns the partition's leader, or an error when the topic does not exist.
  absl::StatusOr<cluster::GroupLeadership> LeadershipOf(int32_t partition) const {
    const auto view = dependencies.node.metadata();
    const cluster::Topic* topic = view->metadata.FindTopic(broker::kGroupsTopic);
    if (topic == nullptr || static_cast<size_t>(partition) >= topic->partitions.size()) {
      return absl::NotFoundError("the consumer group topic does not exist");
    }
    return dependencies.node.LeadershipOf(topic->group(static_cast<size_t>(partition)));
  }

  // Earlier releases let clients alter the topic: compaction stops all groups, and a shorter
  // retention erases their offsets. A command that fails is repeated by a later request.
  void RestoreSettings() {
    const int64_t now_ns = dependencies.clock.MonotonicNs();
    if (stopped || now_ns < next_settings_check_ns) return;
    next_settings_check_ns = now_ns + kLookNs;
    const auto topic = dependencies.node.DescribeTopic(broker::kGroupsTopic);
    if (!topic.ok() || !HoldsGroups(*topic)) return;
    cluster::AlterTopic command;
    command.name = topic->name;
    command.settings = GroupsTopicSettings();
    if (broker::Apply(topic->settings, command.settings) == topic->settings) return;
    command.settings.own = broker::SetBy(command.settings);
    dependencies.node.commands().Run(
        std::move(command), [](const absl::StatusOr<cluster::CommandResult>& /*result*/) {});
  }

  // Returns null and an error when this node does not lead the partition.
  std::shared_ptr<Coordinator> Find(int32_t partition, ErrorCode& error) {
    error = ErrorCode::kNotCoordinator;
    RestoreSettings();
    const auto leads = LeadershipOf(partition);
    std::shared_ptr<Coordinator>& known = coordinators[partition];
    const bool is_ours = !stopped && leads.ok() && leads->leads_here && leads->serves_here;
    if (known != nullptr && (!is_ours || known->term() != leads->term)) known->End();
    if (known != nullptr && known->ended()) known = nullptr;
    if (!is_ours || known != nullptr) return known;
    if (const auto failed = failed_ns.find(partition);
        failed != failed_ns.end() &&
        dependencies.clock.MonotonicNs() < failed->second + kFailedNs) {
      error = ErrorCode::kCoordinatorNotAvailable;
      return nullptr;
    }
    // Never go through another node: a node that leads has its own coordinator.
    auto log = dependencies.node.FindPartition(broker::kGroupsTopic, PartitionId(partition),
                                               cluster::ReadsFrom::kHere);
    if (!log.ok()) return nullptr;
    Coordinator::Dependencies its = parts;
    its.on_failure = [this, partition](const absl::Status& why) {
      failed_ns[partition] = dependencies.clock.MonotonicNs();
      dependencies.on_failure(partition, why);
    };
    known = std::make_shared<Coordinator>(
        its, options, *std::move(log),
        LeadsRecord{.node = dependencies.node.id().value(),
                    .term = static_cast<int32_t>(leads->term.value())});
    known->Start();
    LookLater();
    return known;
  }

  void With(int32_t partition, Coordinator::Task task) {
    ErrorCode error = ErrorCode::kNone;
    const std::shared_ptr<Coordinator> coordinator = Find(partition, error);
    if (coordinator == nullptr) return task(nullptr, error);
    coordinator->WhenReady(std::move(task));
  }

  // Checks periodically, so that waiting members learn of a new leader.
  void LookLater() {
    if (std::exchange(looks, true)) return;
    dependencies.executor.PostAfter(kLookNs, [self = shared_from_this()] {
      self->looks = false;
      bool any = false;
      for (auto& [partition, coordinator] : self->coordinators) {
        if (coordinator == nullptr) continue;
        const auto leads = self->LeadershipOf(partition);
        if (!leads.ok() || !leads->serves_here || leads->term != coordinator->term())
          coordinator->End();
        any = any || !coordinator->ended();
      }
      if (any && !self->stopped) self->LookLater();
    });
  }

  const Dependencies dependencies;
  const CoordinatorOptions options;
  const NodeTopics topics;
  const Coordinator::Dependencies parts;
  std::map<int32_t, std::shared_ptr<Coordinator>>
      coordinators;                      // by partition; shared with posted tasks
  std::map<int32_t, int64_t> failed_ns;  // by partition: when its log could not be used
  int64_t next_settings_check_ns = 0;
  bool looks = false;
  bool stopped = false;
};

const CoordinatorOptions& Coordinators::options() const { return shared_->options; }

Coordinators::Coordinators(const Dependencies& dependencies, const CoordinatorOptions& options)
    : shared_(std::make_shared<Shared>(dependencies, options)) {}

void Coordinators::Locate(const std::string& group,
                          absl::AnyInvocable<void(CoordinatorAddress)> done) {
  const int32_t partition = PartitionOfGroup(group);
  const auto answer = [shared = shared_,
                       partition](absl::AnyInvocable<void(CoordinatorAddress)>& to) {
    CoordinatorAddress found{.error = ErrorCode::kCoordinatorNotAvailable};
    const auto leads = shared->LeadershipOf(partition);
    if (leads.ok() && leads->leader.value() != 0) {
      found = {.node = leads->leader,
               .address = shared->dependencies.node.AddressOf(leads->leader)};
      if (found.address.empty()) found.error = ErrorCode::kCoordinatorNotAvailable;
    }
    to(std::move(found));
  };
  if (shared_->LeadershipOf(partition).ok()) return answer(done);
  // If another caller creates the topic at the same time, that counts as success.
  shared_->dependencies.node.CreateTopic(
      std::string(broker::kGroupsTopic), kGroupsPartitions, 0, GroupsTopicSettings(),
      [answer, done = std::move(done)](const absl::StatusOr<broker::TopicInfo>& /*made*/) mutable {
        answer(done);
      });
}

void Coordinators::With(const std::string& group, Coordinator::Task task) {
  shared_->dependencies.executor.Post(
      [shared = shared_, partition = PartitionOfGroup(group), task = std::move(task)]() mutable {
        shared->With(partition, std::move(task));
      });
}

void Coordinators::WithEach(std::function<void(Coordinator* coordinator, ErrorCode error)> task) {
  shared_->dependencies.executor.Post([shared = shared_, task = std::move(task)] {
    for (int32_t partition = 0; partition < kGroupsPartitions; ++partition) {
      const auto leads = shared->LeadershipOf(partition);
      if (leads.ok() && leads->leads_here) shared->With(partition, task);
    }
  });
}

void Coordinators::Stop() {
  std::promise<void> stopped;
  shared_->dependencies.executor.Post([&] {
    shared_->stopped = true;
    for (auto& [partition, coordinator] : shared_->coordinators) {
      if (coordinator != nullptr) coordinator->End();
    }
    shared_->coordinators.clear();
    stopped.set_value();
  });
  stopped.get_future().wait();
}

}  // namespace cairn::groups
