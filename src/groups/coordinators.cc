#include "groups/coordinators.h"

#include <memory>
#include <utility>

#include "base/escaped_name.h"
#include "broker/birth_term.h"
#include "broker/restore_hold.h"
#include "cluster/plan/commands/command_gate.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/group_errors.h"
#include "groups/groups_topic.h"
#include "groups/share/share_agents.h"

namespace cairn::groups {
namespace {

constexpr int64_t kDeadLetterCheckNs = 10'000'000'000;

class NodeTopics final : public TopicCatalog {
 public:
  explicit NodeTopics(const cluster::Node& node) : node_(node) {}

  std::optional<KnownTopic> Find(std::string_view name) const override {
    const auto view = node_.metadata();
    const cluster::Topic* topic = view->metadata.FindTopic(name);
    if (topic == nullptr) return std::nullopt;
    return KnownTopic{topic->id, static_cast<int32_t>(topic->partitions.size())};
  }
  int32_t MirrorEpochOf(std::string_view name) const override {
    const auto view = node_.metadata();
    const cluster::Topic* topic = view->metadata.FindTopic(name);
    return topic != nullptr && topic->settings.mirror ? topic->settings.mirror->epoch : 0;
  }
  bool IsHeld(std::string_view name) const override {
    const auto view = node_.metadata();
    const cluster::Topic* topic = view->metadata.FindTopic(name);
    return topic != nullptr && broker::IsHeldForRestore(topic->settings);
  }
  bool IsWithheld(std::string_view name) const override {
    return IsHeld(name) && Has(node_.metadata()->metadata, cluster::feature::kWithheldTopics);
  }
  bool IsEpochOfEarlierTopic(std::string_view name, int32_t partition,
                             int32_t epoch) const override {
    const auto view = node_.metadata();
    const cluster::Topic* topic = view->metadata.FindTopic(name);
    if (topic == nullptr || !broker::IsEpochOfOlderTopic(epoch, topic->created_ms)) return false;

    // Positions in the original stay valid in a mirror topic and in a restored one.
    const auto index = static_cast<size_t>(partition);
    const bool has_restored_records =
        index < topic->partitions.size() && topic->partitions[index].restored_end != Offset();
    const bool is_copy = topic->settings.mirror || !topic->restored_from.empty() ||
                         broker::IsHeldForRestore(topic->settings) || has_restored_records;
    return !is_copy;
  }
  // A later topic of this name has later terms than any that this node knows of the partition.
  bool IsEpochOfTopic(std::string_view name, const base::Uuid& id, int32_t partition,
                      int32_t epoch) const override {
    const auto view = node_.metadata();
    const cluster::Topic* topic = view->metadata.FindTopic(name);
    const auto index = static_cast<size_t>(partition);
    if (topic == nullptr || topic->id != id || index >= topic->partitions.size()) return false;
    return epoch > broker::BirthTerm(topic->created_ms).value() &&
           epoch <= node_.LeadershipOf(topic->group(index)).term.value();
  }
  int64_t version() const override {
    return static_cast<int64_t>(node_.metadata()->applied.value());
  }
  void Confirm(absl::AnyInvocable<void(int64_t)> done) const override {
    node_.gate().Confirm(
        [then = std::move(done)](const cluster::MetadataGate::View& confirmed) mutable {
          then(static_cast<int64_t>(confirmed->applied.value()));
        });
  }

 private:
  const cluster::Node& node_;
};

cluster::StorageQuotas::GroupMeter MeterOf(const GroupTable& table) {
  return [&table](std::string_view prefix) { return table.BytesWithPrefix(prefix); };
}

Coordinators::Definition DefineGroupsTopic(const Coordinators::Dependencies& from,
                                           CoordinatorOptions options, Coordinators* all) {
  options.group.settings_of = [&node = from.node](const std::string& group) {
    return cluster::SettingsOfGroup(node.metadata()->metadata.group_settings, group);
  };
  options.group.may_share_topic_lists = [&node = from.node] {
    return Has(node.metadata()->metadata, cluster::feature::kSharedTopicLists);
  };
  options.group.may_store_rebalances = [&node = from.node] {
    return MayUseUnasked(node.metadata()->metadata, cluster::feature::kStoredRebalances);
  };
  auto create = [from, options, all, topics = NodeTopics(from.node)](
                    std::shared_ptr<broker::Partition> log, Term term,
                    cluster::CoordinatorExecutors on, auto on_failure) {
    const auto may_mix = [&node = from.node] {
      const auto view = node.metadata();
      return Has(view->metadata, cluster::feature::kMixedGroups);
    };
    const auto may_write_tags = [&node = from.node] {
      return Has(node.metadata()->metadata, cluster::feature::kGroupRecordTags);
    };
    const auto may_expire_topics = [&node = from.node] {
      return Has(node.metadata()->metadata, cluster::feature::kTopicExpiry);
    };
    cluster::Tenants& tenants = from.node.tenants();
    const auto admit_group = [&tenants](const std::string& group, const GroupTable& table) {
      const base::Claim claim =
          table.Find(group) == nullptr ? base::Claim::kNew : base::Claim::kRunning;
      return tenants.storage_quotas().AdmitGroup(group, MeterOf(table), claim).ok();
    };
    return std::make_shared<Coordinator>(
        Coordinator::Dependencies{.executor = *on.loop,
                                  .reader = *on.reader,
                                  .clock = from.clock,
                                  .random = from.random,
                                  .topics = topics,
                                  .may_mix_protocols = may_mix,
                                  .on_failure = std::move(on_failure),
                                  .admit_group = admit_group,
                                  .pools = &tenants.pools(),
                                  .may_write_tags = may_write_tags,
                                  .may_expire_topics = may_expire_topics,
                                  .coordinators = all,
                                  .duties = from.node.duties()},
        options, std::move(log), LeadsRecord{.node = from.node.id().value(), .term = term.value()});
  };
  return {.routing = {.topic = kGroupsTopic,
                      .settings = GroupsTopicSettings(),
                      .node = from.node,
                      .executor = from.executor,
                      .explain = Unanswered},
          .create = std::move(create),
          .on_failure = from.on_failure,
          .shards = cluster::ShardsOr(from.shards, {&from.executor, &from.reader})};
}

}  // namespace

Coordinators::Coordinators(const Dependencies& dependencies, const CoordinatorOptions& options)
    : CoordinatedTopic(DefineGroupsTopic(dependencies, options, this)),
      options_(options),
      reader_(dependencies.reader) {
  cluster::StorageQuotas& quotas = dependencies.node.tenants().storage_quotas();
  measure_groups_ = std::make_shared<const std::function<void()>>([this, &quotas] {
    for (const int32_t partition : LedPartitions()) {
      WithPartition(partition, [&quotas](const Coordinator* coordinator, ErrorCode /*error*/) {
        if (coordinator != nullptr) quotas.MeasureGroups(MeterOf(coordinator->table()));
      });
    }
  });
  dependencies.node.tenants().SetGroupMeasurer(measure_groups_);
  std::vector<env::Executor*> readers;
  for (const auto& shard : cluster::ShardsOr(dependencies.shards, {nullptr, &reader_})) {
    readers.push_back(shard.reader);
  }
  share_agents_ = std::make_unique<ShareAgents>(*this, dependencies.executor, readers);
}

Coordinators::~Coordinators() = default;

void Coordinators::Stop() {
  share_agents_->Stop();
  CoordinatedTopic::Stop();
}

void Coordinators::EnableShareGroups(absl::AnyInvocable<void(absl::Status)> done) {
  absl::Status possible = Require(node().metadata()->metadata, cluster::feature::kShareGroups);
  if (!possible.ok()) return done(std::move(possible));
  node().commands().Run(
      cluster::SetFeatureLevel{cluster::feature::kShareGroups.level},
      [then = std::move(done)](const absl::StatusOr<cluster::CommandResult>& result) mutable {
        then(result.status());
      });
}

void Coordinators::WatchDeadLetters() {
  scope_.Every(kDeadLetterCheckNs, [this] {
    const auto view = node().metadata();
    std::set<int32_t> partitions;
    for (const auto& [group, settings] : view->metadata.group_settings) {
      if (IsSet(settings, cluster::kDeadLetterTopic) || IsSet(settings, cluster::kQueueTopics)) {
        partitions.insert(kGroupsTopic.PartitionOf(base::UnescapeName(group)));
      }
    }
    for (const int32_t partition : partitions) {
      WithPartition(partition, [](Coordinator* /*started*/, ErrorCode /*error*/) {});
    }
    return true;
  });
}

}  // namespace cairn::groups
