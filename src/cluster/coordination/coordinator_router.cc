#include "cluster/coordination/coordinator_router.h"

#include "base/strings.h"

namespace cairn::cluster {
namespace {

GroupLeadership CoordinatorLeadership(const Node& node, const broker::InternalTopic& internal,
                                      int32_t partition) {
  const auto view = node.metadata();
  const Topic* const topic = view->metadata.FindTopic(internal.name);
  if (topic == nullptr || static_cast<size_t>(partition) >= topic->partitions.size()) return {};
  return node.LeadershipOf(topic->group(static_cast<size_t>(partition)));
}

CoordinatorAddress FindCoordinator(const Node& node, const broker::InternalTopic& internal,
                                   int32_t partition) {
  const NodeId leader = CoordinatorLeadership(node, internal, partition).leader;
  std::string address = node.AddressOf(leader);
  if (address.empty()) return {.error = kafka::ErrorCode::kCoordinatorNotAvailable};
  return {.node = leader, .address = std::move(address)};
}

}  // namespace

bool CoordinatorRouter::exists() const {
  const auto view = routing_.node.metadata();
  const Topic* const topic = view->metadata.FindTopic(routing_.topic.name);
  if (topic == nullptr || !routing_.feature) return topic != nullptr;
  // Before the feature, a user may have created a topic of this name.
  return view->metadata.feature_level >= routing_.feature->level &&
         std::cmp_equal(topic->partitions.size(), routing_.topic.partitions);
}

absl::Status CoordinatorRouter::CheckMayEnable() const {
  const auto view = routing_.node.metadata();
  const Topic* const topic = view->metadata.FindTopic(routing_.topic.name);
  if (topic != nullptr && !std::cmp_equal(topic->partitions.size(), routing_.topic.partitions)) {
    return absl::AlreadyExistsError(
        base::StrCat("a user's topic has the name ", routing_.topic.name, "; delete it"));
  }
  return Require(view->metadata, *routing_.feature);
}

void CoordinatorRouter::Locate(std::string_view key,
                               absl::AnyInvocable<void(CoordinatorAddress)> done) {
  const int32_t partition = routing_.topic.PartitionOf(key);
  if (exists()) return done(FindCoordinator(routing_.node, routing_.topic, partition));
  if (!routing_.feature) return CreateAndLocate(partition, std::move(done));
  auto resume = [this, stopped = scope_.stop_flag(), partition,
                 then = std::move(done)](const absl::Status& enabled) mutable {
    if (!*stopped && enabled.ok()) return CreateAndLocate(partition, std::move(then));
    if (!*stopped) routing_.on_disabled(enabled);
    then({.error = kafka::ErrorCode::kCoordinatorNotAvailable});
  };
  if (const absl::Status possible = CheckMayEnable(); !possible.ok()) return resume(possible);
  // From then on, no node of an earlier version can join or return.
  routing_.node.commands().Run(
      SetFeatureLevel{routing_.feature->level},
      [then = std::move(resume)](const absl::StatusOr<CommandResult>& result) mutable {
        then(result.status());
      });
}

void CoordinatorRouter::CreateAndLocate(int32_t partition,
                                        absl::AnyInvocable<void(CoordinatorAddress)> done) {
  if (exists()) return done(FindCoordinator(routing_.node, routing_.topic, partition));
  // The metadata shows the outcome, also if another caller creates the topic at the same time.
  routing_.node.CreateTopic(
      std::string(routing_.topic.name), routing_.topic.partitions, 0, routing_.settings,
      [&node = routing_.node, topic = routing_.topic, partition,
       then = std::move(done)](const absl::StatusOr<broker::TopicInfo>& /*created*/) mutable {
        then(FindCoordinator(node, topic, partition));
      });
}

GroupLeadership CoordinatorRouter::LeadershipOf(int32_t partition) const {
  return CoordinatorLeadership(routing_.node, routing_.topic, partition);
}

NodeId CoordinatorRouter::LeaderOf(std::string_view key) const {
  return LeadershipOf(routing_.topic.PartitionOf(key)).leader;
}

std::set<NodeId> CoordinatorRouter::Leaders(std::span<const std::string> keys) const {
  std::set<NodeId> leaders;
  for (const std::string& key : keys) leaders.insert(LeaderOf(key));
  for (int32_t partition = 0; keys.empty() && partition < routing_.topic.partitions; ++partition) {
    leaders.insert(LeadershipOf(partition).leader);
  }
  return leaders;
}

std::vector<int32_t> CoordinatorRouter::LedPartitions() const {
  std::vector<int32_t> led;
  if (!exists()) return led;
  for (int32_t partition = 0; partition < routing_.topic.partitions; ++partition) {
    const GroupLeadership leads = LeadershipOf(partition);
    if (leads.leads_here || leads.serves_here) led.push_back(partition);
  }
  return led;
}

// Earlier releases let clients alter the topic: compaction stops the coordinators, and a shorter
// retention erases their state.
void CoordinatorRouter::RestoreSettings() const {
  const auto topic = routing_.node.DescribeTopic(routing_.topic.name);
  if (!topic.ok() || !broker::IsInternal(*topic)) return;
  AlterTopic command;
  command.name = topic->name;
  command.settings = routing_.settings;
  if (broker::Apply(topic->settings, command.settings) == topic->settings) return;
  command.settings.own = broker::SetBy(command.settings);
  // A command that fails is repeated by a later request.
  routing_.node.commands().Run(std::move(command),
                               [](const absl::StatusOr<CommandResult>& /*result*/) {});
}

absl::AnyInvocable<absl::Status(const absl::Status&)> CoordinatorRouter::Explainer(
    NodeId to) const {
  if (!routing_.explain) return [](const absl::Status& why) { return why; };
  return [explain = routing_.explain, name = routing_.node.metadata()->metadata.NodeText(to)](
             const absl::Status& why) { return explain(name, why); };
}

}  // namespace cairn::cluster
