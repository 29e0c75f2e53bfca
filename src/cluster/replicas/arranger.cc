#include "cluster/replicas/arranger.h"

#include <algorithm>
#include <utility>

#include "base/debug_check.h"
#include "base/error_info.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/group_id.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/recovery/voter_notes.h"
#include "consensus/raft/raft_replica.h"
#include "env/ownership.h"

namespace cairn::cluster {
namespace {

// A new group's preferred leader stands for election after the other nodes have had time to open
// their replicas. It tries again for slow nodes.
constexpr int64_t kCampaignAfterMs[] = {30, 100, 300};
// About seconds.
constexpr int kPatientTidys = 3;
// Limit of the replicas that are removed at the same time. Removing a large topic at once would
// block the openers of new replicas for many seconds. This many keep nearly all openers busy.
constexpr size_t kRemovalsAtOnce = 32;

absl::Status TopicIsGone(std::string_view name) {
  return base::MakeError(absl::StatusCode::kNotFound,
                         base::StrCat("the topic \"", name, "\" was deleted"),
                         base::reason::kUnknownTopic, {{"topic", std::string(name)}});
}

absl::Status Moved() { return absl::UnavailableError("the replica was moved to another node"); }

// A replica is opened again after a full or failed disk. Damage and unknown formats are permanent.
bool IsWorthAnotherTry(const broker::HostedReplica& hosted) {
  return hosted.replica == nullptr && !absl::IsDataLoss(hosted.status) &&
         !absl::IsFailedPrecondition(hosted.status) && !absl::IsUnimplemented(hosted.status);
}

// Topic numbers are given in order, so a missing topic with a used number was deleted.
bool WasDeleted(const Metadata& metadata, GroupId group) {
  return TopicOf(group) < metadata.next_topic && metadata.FindTopic(TopicOf(group)) == nullptr;
}

consensus::ForcedConfiguration ForcedFor(const Metadata& metadata, GroupId group, NodeId self) {
  const PartitionInfo& partition = *metadata.FindPartition(group);
  if (!IsRecoveryPending(metadata, partition)) return {};
  const PartitionRecovery& recovery = partition.recovery;
  if (recovery.source == self) return {.self = self, .term = Term(recovery.term)};
  if (!Contains(recovery.voters, self) || recovery.dropped == self) return {};
  return {.self = self, .voters = recovery.voters, .dropped = recovery.dropped};
}

}  // namespace

Arranger::Arranger(Dependencies dependencies, const std::vector<GroupId>& held, Offset floor)
    : dependencies_(std::move(dependencies)), floor_(floor), scope_(*dependencies_.loop) {
  for (const GroupId group : held) lives_[group] = Life{};
  for (const GroupId group : dependencies_.host->unremoved()) lives_[group].state = State::kRefused;
}

void Arranger::Follow(std::shared_ptr<const MetadataView> own,
                      std::shared_ptr<const MetadataView> newest) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  FollowReplicas(std::move(own));
  FollowSettings(std::move(newest));
}

void Arranger::FollowReplicas(std::shared_ptr<const MetadataView> own) {
  const auto before = std::exchange(view_, std::move(own));
  if (dependencies_.gate->caught_up()) {
    for (const GroupId group : std::exchange(outdated_, {})) Arrange(group);
  }

  const auto look_at = [this](const Topic& topic) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) Arrange(topic.group(i));
  };

  const bool reaches_floor =
      before != nullptr && before->applied < floor_ && view_->applied >= floor_;
  if (before == nullptr || reaches_floor) {
    std::vector<GroupId> known;
    known.reserve(lives_.size());
    for (const auto& [group, life] : lives_) known.push_back(group);
    for (const GroupId group : known) Arrange(group);
    for (const auto& [number, topic] : view_->metadata.topics) look_at(topic);
    return;
  }

  decltype(Metadata::topics)::ForEachDifference(
      before->metadata.topics, view_->metadata.topics,
      [&](TopicNumber, const Topic* old, const Topic* now) {
        look_at(now != nullptr ? *now : *old);
      });
}

void Arranger::FollowSettings(std::shared_ptr<const MetadataView> newest) {
  const auto before = std::exchange(newest_, std::move(newest));
  if (before == nullptr) return;  // no replica is open yet

  decltype(Metadata::topics)::ForEachDifference(
      before->metadata.topics, newest_->metadata.topics,
      [this](TopicNumber, const Topic* /*old*/, const Topic* now) {
        if (now == nullptr) return;
        for (size_t i = 0; i < now->partitions.size(); ++i) ApplySettings(*now, i);
      });
}

void Arranger::ApplySettings(const Topic& topic, size_t partition) const {
  const GroupId group = topic.group(partition);
  const auto hosted = dependencies_.host->Find(group);
  // Metadata that was given up may have given the number to another topic.
  if (hosted == nullptr || hosted->spec.topic.id != topic.id) return;
  dependencies_.host->ChangeSettings(group, topic.settings,
                                     topic.partitions[partition].deleted_before);
}

void Arranger::Tidy() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  for (auto& [group, looks] : asking_) ++looks;
  for (const GroupId group : std::exchange(restless_, {})) Arrange(group);
}

std::optional<GroupId> Arranger::WaitsForArchive() const {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  const auto late =
      std::ranges::find_if(asking_, [](const auto& one) { return one.second > kPatientTidys; });
  return late == asking_.end() ? std::nullopt : std::optional(late->first);
}

void Arranger::Reopen(GroupId group) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  const auto found = lives_.find(group);
  if (found == lives_.end() || found->second.state != State::kOpen) return;
  Close(group, absl::UnavailableError("the replica is being reopened"), 0);
}

void Arranger::BeginAnew(GroupId group) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  const auto found = lives_.find(group);
  if (found == lives_.end() || found->second.state != State::kOpen) return;
  found->second.begins_anew = true;
  if (const PartitionInfo* const partition = view_->metadata.FindPartition(group)) {
    AskGroup(group, found->second, *partition);
  }
}

void Arranger::Rebuild(GroupId group, consensus::StableStore::Departure departure) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  const auto found = lives_.find(group);
  if (found == lives_.end() || found->second.state != State::kOpen) return;
  found->second.departure = departure;
  Remove(group, absl::UnavailableError("the replica is being rebuilt"));
}

bool Arranger::IsRemoving(GroupId group) const {
  const auto found = lives_.find(group);
  return found != lives_.end() && found->second.state == State::kRemoving;
}

bool Arranger::IsOpening() const {
  return std::ranges::any_of(lives_,
                             [](const auto& life) { return life.second.state == State::kOpening; });
}

// Takes the group's next step on this node, if there is one.
void Arranger::Arrange(GroupId group) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (scope_.stopped() || view_ == nullptr) return;
  const Metadata& metadata = view_->metadata;
  const Topic* const topic = metadata.FindTopic(TopicOf(group));
  const PartitionInfo* const partition = metadata.FindPartition(group);
  const bool wanted = partition != nullptr && Contains(partition->replicas, dependencies_.self);
  const auto found = lives_.find(group);
  if (found == lives_.end()) {
    if (wanted && view_->applied >= floor_) Open(group, *topic, *partition, /*held=*/false);
    return;
  }

  Life& life = found->second;
  const bool deleted = WasDeleted(metadata, group);
  switch (life.state) {
    case State::kHeld:
      if (deleted) return Remove(group, TopicIsGone(""));
      // Open it even if the metadata wants it elsewhere: the group may rely on its votes and
      // entries.
      if (partition != nullptr) Open(group, *topic, *partition, /*held=*/true);
      return;
    case State::kOpen:
      return LookAtOpen(group, partition);
    case State::kLeaving:
      if (deleted) return Remove(group, TopicIsGone(""));
      if (partition == nullptr) return;
      if (wanted && !life.begins_anew) return Open(group, *topic, *partition, /*held=*/true);
      return AskGroup(group, life, *partition);
    case State::kRefused:
      return Remove(group, absl::UnavailableError("the replica is being removed"));
    case State::kOpening:
    case State::kClosing:
    case State::kRemoving:
      return;  // checked again when the step ends
  }
}

void Arranger::LookAtOpen(GroupId group, const PartitionInfo* partition) {
  const auto hosted = dependencies_.host->Find(group);
  if (hosted == nullptr) return;  // the host is stopping
  if (WasDeleted(view_->metadata, group)) {
    dependencies_.leaders->Forget(group);
    return Remove(group, TopicIsGone(hosted->spec.topic.name));
  }
  if (IsWorthAnotherTry(*hosted)) return Close(group, hosted->status, 0);
  if (partition == nullptr) return;

  const consensus::ForcedConfiguration forced =
      ForcedFor(view_->metadata, group, dependencies_.self);
  if (forced.self != NodeId() && forced != hosted->spec.forced) {
    // A node from a volume snapshot replays recoveries that were completed long ago.
    return Confirm(group, [this, group, forced](Life& life, const Metadata& confirmed) {
      if (ForcedFor(confirmed, group, dependencies_.self) != forced) return;
      Close(group, absl::UnavailableError("the partition is being recovered"), 0);
      life.forced = forced;
    });
  }

  if (hosted->replica != nullptr && hosted->replica->went_back()) {
    return AskToRebuild(hosted->replica, *partition);
  }
  if (!Contains(partition->replicas, dependencies_.self))
    AskGroup(group, lives_[group], *partition);
}

void Arranger::Open(GroupId group, const Topic& topic, const PartitionInfo& partition, bool held) {
  if (!dependencies_.gate->caught_up() && dependencies_.gate->ChangedSinceSnapshot(topic.number)) {
    outdated_.insert(group);
    return;
  }

  broker::ReplicaSpec spec;
  spec.topic = ToTopicInfo(view_->metadata, topic);
  spec.partition = PartitionOf(group);
  spec.group = group;
  spec.first_offset = partition.first_offset;
  spec.deleted_before = partition.deleted_before;
  spec.forced = lives_[group].forced;
  if (Contains(partition.founders, dependencies_.self)) {
    spec.founders = consensus::Configuration::OfVoters(partition.initial);
  }

  const bool founds =
      !held && !spec.founders.empty() && partition.replicas.front() == dependencies_.self;
  CAIRN_DCHECK(lives_.at(group).state == State::kHeld || lives_.at(group).state == State::kLeaving,
               "a replica is opened only after its closing or removal has ended");
  lives_[group] = {.state = State::kOpening};
  if (spec.topic.restored_from.empty()) return OpenHere(std::move(spec), founds);

  asking_[group] = 0;
  dependencies_.host->opener(group).Post(
      [self = shared_from_this(), spec = std::move(spec), founds] {
        if (self->scope_.stopped()) return;
        if (self->dependencies_.host->Holds(spec.group)) return self->OpenHere(spec, founds);
        self->dependencies_.producers_before(
            spec, [self, spec, founds](absl::StatusOr<std::string> producers) mutable {
              spec.producers = std::move(producers);
              self->OpenHere(std::move(spec), founds);
            });
      });
}

// Any thread.
void Arranger::OpenHere(broker::ReplicaSpec spec, bool founds) {
  if (scope_.stopped()) return;
  env::Executor& opener = dependencies_.host->opener(spec.group);
  opener.Post([self = shared_from_this(), spec = std::move(spec), founds] {
    if (self->scope_.stopped()) return;
    self->dependencies_.prepare(spec, [self, founds](const broker::ReplicaSpec& prepared) {
      const Dependencies& d = self->dependencies_;
      if (!self->scope_.stopped()) d.host->Open(prepared, d.self);
      self->scope_.Post([self, group = prepared.group, founds] { self->OnOpened(group, founds); });
    });
  });
}

void Arranger::OnOpened(GroupId group, bool founds) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  CAIRN_DCHECK(lives_.at(group).state == State::kOpening, "a replica takes one step at a time");
  asking_.erase(group);
  lives_[group].state = State::kOpen;
  const auto hosted = dependencies_.host->Find(group);
  if (hosted == nullptr) return;  // the host is stopping

  // Apply the changes that came while the replica was being opened.
  if (newest_->metadata.FindPartition(group) != nullptr) {
    ApplySettings(*newest_->metadata.FindTopic(TopicOf(group)),
                  static_cast<size_t>(PartitionOf(group).value()));
  }
  if (IsWorthAnotherTry(*hosted)) {
    restless_.insert(group);
  } else {
    Arrange(group);
  }

  if (!founds || hosted->replica == nullptr) return;
  for (const int64_t after_ms : kCampaignAfterMs) {
    hosted->loop->PostAfter(after_ms * 1'000'000,
                            [replica = hosted->replica] { replica->Campaign(); });
  }
}

void Arranger::Close(GroupId group, const absl::Status& why, uint64_t parting) {
  CAIRN_DCHECK(lives_.at(group).state == State::kOpen, "only an open replica is closed");
  lives_[group] = {.state = State::kClosing,
                   .parting = parting,
                   .begins_anew = parting != 0 && lives_[group].begins_anew};
  dependencies_.host->Close(group, why, scope_.Bind([this, group] {
    Life& life = lives_[group];
    CAIRN_DCHECK(life.state == State::kClosing, "a replica takes one step at a time");
    life.state = life.parting == 0 ? State::kHeld : State::kLeaving;
    Arrange(group);
  }));
}

void Arranger::Remove(GroupId group, const absl::Status& why) {
  CAIRN_DCHECK(WasDeleted(view_->metadata, group) || lives_.at(group).departure.has_value() ||
                   lives_.at(group).state == State::kRefused,
               "a replica is deleted only with its topic, or once its group works without it");
  lives_[group].state = State::kRemoving;
  const auto duty =
      removal_duties_.try_emplace(group, dependencies_.duties, telemetry::Duty::kReplicaRemoval,
                                  view_->metadata.GroupText(group));
  duty.first->second.MarkDue();
  to_remove_.emplace_back(group, why);
  RemoveNext();
}

void Arranger::RemoveNext() {
  while (!to_remove_.empty() && removing_ < kRemovalsAtOnce) {
    const auto [group, why] = std::move(to_remove_.front());
    to_remove_.pop_front();
    ++removing_;
    RemoveHere(group, why);
  }
}

void Arranger::RemoveHere(GroupId group, const absl::Status& why) {
  const Life& life = lives_[group];
  dependencies_.host->Close(
      group, why,
      [self = shared_from_this(), group, departure = life.departure, applied = view_->applied] {
        const Dependencies& d = self->dependencies_;
        // After a crash, older metadata may be replayed that still lists this replica.
        absl::Status status = d.stable->RaiseMetadataFloor(applied);
        if (status.ok() && departure) status = d.stable->Depart(group, *departure);
        if (status.ok()) status = d.host->Remove(group);
        d.loop->Post([self, group, status = std::move(status)] { self->OnRemoved(group, status); });
      });
}

void Arranger::OnRemoved(GroupId group, const absl::Status& removed) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  CAIRN_DCHECK(lives_.at(group).state == State::kRemoving, "a replica takes one step at a time");
  --removing_;
  if (!scope_.stopped()) RemoveNext();
  removal_duties_.at(group).Report(removed);
  if (removed.ok()) {
    removal_duties_.erase(group);
    lives_.erase(group);
    return Arrange(group);  // it may be wanted again
  }
  lives_[group].state = State::kRefused;
  restless_.insert(group);
}

void Arranger::AskGroup(GroupId group, const Life& life, const PartitionInfo& partition) {
  restless_.insert(group);  // asked again until a leader answers
  std::vector<NodeId> asked = partition.replicas;
  // The leader may be the replica that this one replaces, which stays until this one has joined.
  const NodeId leader = dependencies_.leaders->Find(group).leader;
  if (life.begins_anew && leader.value() != 0 && !Contains(asked, leader)) asked.push_back(leader);
  for (const NodeId node : asked) {
    if (node == dependencies_.self) continue;
    dependencies_.peers->Call<calls::Members>(
        node, group, scope_.Bind([this, group, parting = life.parting](const auto& members) {
          if (members.ok()) OnMembers(group, parting, *members);
        }));
  }
}

void Arranger::AskToRebuild(const std::shared_ptr<consensus::RaftReplica>& replica,
                            const PartitionInfo& partition) {
  const GroupId group = replica->group();
  restless_.insert(group);  // asked again until a leader answers
  const std::vector<NodeId> voters = PossibleVotersOf(view_->metadata, partition);
  std::set<NodeId> asked(voters.begin(), voters.end());
  asked.insert(partition.replicas.begin(), partition.replicas.end());
  asked.erase(dependencies_.self);

  const auto on_answer =
      [this, group, weak = std::weak_ptr(replica)](const absl::StatusOr<GroupMembers>& members) {
        const auto hosted = dependencies_.host->Find(group);
        const auto waiting = weak.lock();
        if (!members.ok() || hosted == nullptr || waiting == nullptr) return;
        if (hosted->replica == waiting) Rebuild(group, {members->term, members->committed});
      };
  for (const NodeId node : asked) {
    dependencies_.peers->Call<calls::Members>(node, group, scope_.Bind(on_answer));
  }
}

void Arranger::Confirm(GroupId group, std::function<void(Life&, const Metadata&)> act) {
  restless_.insert(group);
  const bool is_new = confirming_.insert(group).second;
  if (!is_new) return;

  dependencies_.gate->Confirm(
      scope_.Guard([this, group, before = lives_.at(group),
                    then = std::move(act)](const MetadataGate::View& confirmed) {
        confirming_.erase(group);
        const auto found = lives_.find(group);
        const PartitionInfo* const partition = confirmed->metadata.FindPartition(group);
        if (found == lives_.end() || partition == nullptr) return;
        Life& life = found->second;
        if (life.state == before.state && life.parting == before.parting)
          then(life, confirmed->metadata);
      }));
}

void Arranger::OnMembers(GroupId group, uint64_t parting, const GroupMembers& members) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  const auto found = lives_.find(group);
  if (found == lives_.end() || found->second.parting != parting) return;
  const PartitionInfo* const partition = view_->metadata.FindPartition(group);
  Life& life = found->second;
  if (partition == nullptr) return;
  if (Contains(partition->replicas, dependencies_.self) && !life.begins_anew) return;

  const bool let_go = !members.configuration.Contains(dependencies_.self);
  if (life.state == State::kOpen && let_go) {
    Close(group, Moved(), next_parting_++);
  } else if (life.state == State::kLeaving && let_go) {
    Confirm(group, [this, group, members](Life& leaving, const Metadata& confirmed) {
      const bool is_wanted = Contains(confirmed.FindPartition(group)->replicas, dependencies_.self);
      if (is_wanted && !leaving.begins_anew) return;
      leaving.departure = {members.term, members.committed};
      Remove(group, Moved());
    });
  } else if (life.state == State::kLeaving) {
    life = Life{};  // it was let in again
    Arrange(group);
  }
}

}  // namespace cairn::cluster
