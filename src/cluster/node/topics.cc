#include "cluster/node/topics.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "broker/topic_setting_table.h"
#include "cluster/plan/placement.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kServedPollNs = 5'000'000;
constexpr int64_t kServedTimeoutNs = 10'000'000'000;  // for a busy disk
// How long a starting node may take to open its replicas and find their leaders.
constexpr int64_t kStartMs = 5'000;

absl::Status NoSuchTopic(std::string_view name) {
  return base::MakeError(
      absl::StatusCode::kNotFound,
      base::StrCat("there is no topic \"", name, "\"; create it with: cairn topic create NAME"),
      base::reason::kUnknownTopic, {{"topic", std::string(name)}});
}

// A starting node knows only the topics of its last snapshot. It must not report other topics as
// missing, because clients take that answer as final. The result points into `view`.
absl::StatusOr<const Topic*> FindServedTopic(const NodeCore& core, std::string_view name,
                                             MetadataGate::View& view) {
  absl::Status caught_up = core.gate->CheckCaughtUp();
  view = core.metadata();
  const Topic* const topic = view->metadata.FindTopic(name);
  const bool may_be_outdated =
      !caught_up.ok() && (topic == nullptr || core.gate->ChangedSinceSnapshot(topic->number));
  if (may_be_outdated) return caught_up;
  if (topic == nullptr) return NoSuchTopic(name);
  return topic;
}

}  // namespace

absl::StatusOr<broker::TopicInfo> Topics::DescribeTopic(std::string_view name) const {
  MetadataGate::View view;
  CAIRN_ASSIGN_OR_RETURN(const Topic* topic, FindServedTopic(core_, name, view));
  return ToTopicInfo(view->metadata, *topic);
}

std::vector<broker::TopicInfo> Topics::ListTopics() const {
  const auto view = core_.metadata();
  std::vector<broker::TopicInfo> topics;
  for (const auto& [name, number] : view->metadata.topic_names) {
    topics.push_back(ToTopicInfo(view->metadata, view->metadata.topics.at(number)));
  }
  return topics;
}

absl::StatusOr<GroupId> Topics::FindGroup(std::string_view name, PartitionId partition) const {
  CAIRN_RETURN_IF_ERROR(core_.CheckRunning());
  const absl::Status caught_up = core_.gate->CheckCaughtUp();
  MetadataGate::View view;
  CAIRN_ASSIGN_OR_RETURN(const Topic* topic, FindServedTopic(core_, name, view));
  const auto count = static_cast<int32_t>(topic->partitions.size());
  // The topic may have grown while the node was down.
  if (partition >= PartitionId(count)) CAIRN_RETURN_IF_ERROR(caught_up);
  if (partition < PartitionId(0) || partition >= PartitionId(count)) {
    return base::MakeError(absl::StatusCode::kNotFound,
                           base::StrCat("topic \"", name, "\" has partitions 0 to ", count - 1,
                                        ", not ", partition.value()),
                           base::reason::kUnknownPartition,
                           {{"partition_count", base::StrCat(count)}});
  }
  return topic->group(static_cast<size_t>(partition.value()));
}

void Topics::CreateTopic(std::string name, int32_t partition_count, int32_t replication_factor,
                         broker::TopicSettingsChange settings, const CommitOptions& options,
                         TopicCallback done) {
  const int32_t partitions =
      partition_count == 0 ? core_.options.broker.default_partitions : partition_count;
  if (partitions < 1 || partitions > broker::kMaxPartitionsPerTopic) {
    return done(absl::InvalidArgumentError(base::StrCat("a topic must have 1 to ",
                                                        broker::kMaxPartitionsPerTopic,
                                                        " partitions, not ", partition_count)));
  }
  RestoreTopic(std::move(name),
               {.first_offsets = std::vector<Offset>(static_cast<size_t>(partitions))},
               replication_factor, std::move(settings), options, std::move(done));
}

void Topics::RestoreTopic(std::string name, broker::TopicPast past, int32_t replication_factor,
                          broker::TopicSettingsChange settings, const CommitOptions& options,
                          TopicCallback done) {
  cluster::CreateTopic command;
  command.name = std::move(name);
  command.replication_factor = replication_factor;
  command.partitions.resize(past.first_offsets.size());

  const bool all_at_0 =
      std::ranges::all_of(past.first_offsets, [](Offset o) { return o == Offset(); });
  if (!all_at_0) command.first_offsets = std::move(past.first_offsets);
  command.id = past.id;
  command.restored_from = std::move(past.restored_from);
  const bool none_deleted =
      std::ranges::all_of(past.deleted_before, [](Offset o) { return o == Offset(); });
  if (!none_deleted) command.deleted_before = std::move(past.deleted_before);
  command.foreign_producers_end = past.foreign_producers_end;

  // Older nodes would reject these two, and the topic works without them.
  if (Has(core_.metadata()->metadata, feature::kRestoredPositions)) {
    command.gaps = std::move(past.gaps);
    command.restored_ends = std::move(past.restored_ends);
  }
  MakeTopic(std::move(command), std::move(settings), options, std::move(done));
}

void Topics::CreateTopicOn(std::string name, NewReplicas replicas,
                           broker::TopicSettingsChange settings, const CommitOptions& options,
                           TopicCallback done) {
  cluster::CreateTopic command;
  command.name = std::move(name);
  command.replication_factor = replicas.empty() ? 0 : static_cast<int32_t>(replicas[0].size());
  command.partitions = std::move(replicas);
  MakeTopic(std::move(command), std::move(settings), options, std::move(done));
}

void Topics::MakeTopic(cluster::CreateTopic command, broker::TopicSettingsChange settings,
                       const CommitOptions& options, TopicCallback done) {
  settings.own = SetBy(settings);
  command.settings = broker::NewTopicSettings(core_.options.broker.default_settings, settings);
  std::string name = command.name;
  ChangeTopic(std::move(name), std::move(command), options, std::move(done));
}

void Topics::AlterTopic(std::string name, TopicChange change, const CommitOptions& options,
                        TopicCallback done) {
  const bool only_grows = change.partition_count && !change.replication_factor &&
                          change.settings == broker::TopicSettingsChange();
  if (only_grows) {
    return AddPartitions(std::move(name), *change.partition_count, {}, options, std::move(done));
  }

  cluster::AlterTopic command;
  command.name = name;
  change.settings.own = SetBy(change.settings);
  command.settings = FillResets(std::move(change.settings), core_.options.broker.default_settings);
  command.replication_factor = change.replication_factor;

  // A node whose metadata lacks the internal topic cannot check it, so it must not forward the
  // command.
  if (broker::IsInternalName(name)) {
    const auto topic = DescribeTopic(name);
    absl::Status may = topic.ok() ? CheckMayAlter(*topic, command.settings) : topic.status();
    if (!may.ok()) return done(std::move(may));
  }

  if (change.partition_count) {
    auto growth = PlanGrowth(name, *change.partition_count, {});
    if (!growth.ok()) return done(growth.status());
    command.first_new_partition = growth->first;
    command.new_partitions = std::move(growth->partitions);
  }
  ChangeTopic(std::move(name), std::move(command), options, std::move(done));
}

void Topics::AddPartitions(std::string name, int32_t count, NewReplicas replicas,
                           const CommitOptions& options, TopicCallback done) {
  auto growth = PlanGrowth(name, count, std::move(replicas));
  if (!growth.ok()) return done(growth.status());
  ChangeTopic(std::move(name), *std::move(growth), options, std::move(done));
}

absl::StatusOr<AddPartitions> Topics::PlanGrowth(const std::string& name, int32_t count,
                                                 NewReplicas replicas) const {
  CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo topic, DescribeTopic(name));
  if (count <= topic.partition_count || count > broker::kMaxPartitionsPerTopic) {
    return absl::InvalidArgumentError(
        base::StrCat("topic \"", name, "\" has ", topic.partition_count,
                     " partitions; the count can only be increased, up to ",
                     broker::kMaxPartitionsPerTopic, ", so ", count, " is not valid"));
  }
  replicas.resize(static_cast<size_t>(count - topic.partition_count));
  return cluster::AddPartitions{
      .name = name, .first = topic.partition_count, .partitions = std::move(replicas)};
}

void Topics::ChangeTopic(std::string name, Command command, const CommitOptions& options,
                         TopicCallback done) {
  const bool adds_partitions = AddsPartitions(command);
  commands_.RunAndView(
      std::move(command), options,
      [this, changed = std::move(name), options, adds_partitions,
       then = std::move(done)](const absl::StatusOr<Commands::Outcome>& outcome) mutable {
        if (!outcome.ok()) return then(outcome.status());
        const Metadata& metadata = outcome->view->metadata;
        const Topic* const topic = metadata.FindTopic(changed);
        // Another client may have deleted the topic since.
        if (topic == nullptr) return then(NoSuchTopic(changed));
        auto answer = [info = ToTopicInfo(metadata, *topic), respond = std::move(then)]() mutable {
          respond(std::move(info));
        };
        if (options.dry_run || core_.stopping) return answer();
        if (adds_partitions) return WhenServed(changed, kServedTimeoutNs, std::move(answer));
        AfterArranging(std::move(answer));
      });
}

void Topics::RunAndArrange(Command command, const CommitOptions& options, DoneCallback done) {
  commands_.Run(
      std::move(command), options,
      [this, then = std::move(done)](const absl::StatusOr<CommandResult>& result) mutable {
        if (!result.ok()) return then(result.status());
        AfterArranging([respond = std::move(then)]() mutable { respond(absl::OkStatus()); });
      });
}

void Topics::DeleteRecords(std::vector<cluster::DeleteRecords::Place> places,
                           const CommitOptions& options, DoneCallback done) {
  if (places.size() > kMaxDeletionsAtOnce) {
    return done(absl::InvalidArgumentError(
        base::StrCat("cannot delete records from ", places.size(),
                     " partitions at once; the limit is ", kMaxDeletionsAtOnce)));
  }
  const auto view = core_.metadata();
  std::erase_if(places, [&](const cluster::DeleteRecords::Place& place) {
    const PartitionInfo* const partition =
        view->metadata.FindPartition(GroupOf(place.topic, place.partition));
    return partition != nullptr && place.before <= partition->deleted_before;
  });
  if (places.empty()) return done(absl::OkStatus());
  RunAndArrange(cluster::DeleteRecords{std::move(places)}, options, std::move(done));
}

void Topics::DeleteTopic(std::string name, const CommitOptions& options, DoneCallback done) {
  if (broker::IsInternalName(name)) {
    const auto topic = DescribeTopic(name);
    absl::Status may = topic.ok() ? CheckMayDelete(*topic) : topic.status();
    if (!may.ok()) return done(std::move(may));
  }
  RunAndArrange(cluster::DeleteTopic{std::move(name)}, options, std::move(done));
}

void Topics::WhenServed(std::string topic, int64_t timeout_ns, absl::AnyInvocable<void()> done) {
  // The partitions before `served` have had a leader.
  auto all_served = [this, name = std::move(topic), served = size_t{0}]() mutable {
    const auto view = core_.metadata();
    const Topic* found = view->metadata.FindTopic(name);
    const size_t partitions = found == nullptr ? 0 : found->partitions.size();
    while (served < partitions &&
           IsServed(found->group(served), found->partitions[served].replicas)) {
      ++served;
    }
    return served >= partitions || core_.stopping;
  };
  core_.scope.Post(
      [this, timeout_ns, check = std::move(all_served), then = std::move(done)]() mutable {
        core_.scope.WaitUntil({kServedPollNs, timeout_ns}, std::move(check),
                              [ready = std::move(then)](bool /*served*/) mutable { ready(); });
      });
}

void Topics::AfterStart(std::string topic, absl::AnyInvocable<void()> done) {
  if (!core_.member) return done();
  const int64_t age_ms = core_.NowMs() - core_.member_since_ms;
  if (age_ms >= kStartMs) return done();
  WhenServed(std::move(topic), (kStartMs - age_ms) * 1'000'000, std::move(done));
}

bool Topics::IsServed(GroupId group, const std::vector<NodeId>& replicas) const {
  const auto hosted = core_.host->Find(group);
  const bool is_here = std::find(replicas.begin(), replicas.end(), core_.id()) != replicas.end();
  const bool awaits_replica = hosted == nullptr && is_here;
  if (core_.LeaderOf(group).value() == 0 || awaits_replica) return false;
  const bool leads =
      hosted != nullptr && hosted->replica != nullptr && hosted->replica->is_leader();
  return !leads || hosted->replica->serves();
}

}  // namespace cairn::cluster
