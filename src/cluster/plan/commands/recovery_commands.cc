#include "cluster/plan/commands/recovery_commands.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/strings.h"
#include "cluster/plan/placement.h"

namespace cairn::cluster {
namespace {

// Changes partitions, and copies each of their topics once.
class PartitionEditor {
 public:
  explicit PartitionEditor(Metadata& metadata) : metadata_(metadata) {}

  // Null if there is no such partition.
  PartitionInfo* Find(TopicNumber topic, PartitionId partition) {
    if (metadata_.FindPartition(GroupOf(topic, partition)) == nullptr) return nullptr;
    Topic& copy = copies_.try_emplace(topic, *metadata_.FindTopic(topic)).first->second;
    return &copy.partitions[static_cast<size_t>(partition.value())];
  }
  void Commit() {
    for (auto& [number, topic] : copies_) metadata_.topics.Set(number, std::move(topic));
  }

 private:
  Metadata& metadata_;
  std::map<TopicNumber, Topic> copies_;
};

bool NamesLostNode(const Metadata& metadata, const std::vector<NodeId>& nodes) {
  return std::ranges::any_of(nodes, [&](NodeId id) {
    const NodeInfo* const node = metadata.FindNode(id);
    return node != nullptr && node->fence == Fence::kLost;
  });
}

void TakeVoterNote(const Metadata& metadata, const RecordVoters::Note& note,
                   PartitionInfo& partition) {
  const bool changes = note.changing != NodeId();
  // Some replicas may have dropped a voter already, so no other change may start from here.
  const PartitionRecovery& recovery = partition.recovery;
  if (changes && note.voters == recovery.voters && note.changing != recovery.dropped) return;
  VoterRecord& record = partition.recorded;
  // After a loss of records, the log may be shorter than the record says.
  const bool outdated = note.index < record.index && !NamesLostNode(metadata, record.voters);
  // A newer configuration entry ends the changes that were recorded before it.
  if (note.voters != record.voters || note.since > record.index) {
    if (outdated) return;
    record = {.voters = note.voters};
  }
  record.index = std::max(record.index, note.index);
  if (changes && !Contains(record.changing, note.changing))
    record.changing.push_back(note.changing);
}

// Keeps the order of the replicas that stay.
void KeepOnly(PartitionInfo& partition, const std::vector<NodeId>& nodes) {
  std::vector<NodeId> replicas = partition.replicas;
  std::erase_if(replicas, [&](NodeId node) { return !Contains(nodes, node); });
  for (const NodeId node : nodes) {
    if (!Contains(replicas, node) && replicas.size() < size_t{kMaxReplicationFactor}) {
      replicas.push_back(node);
    }
  }
  partition.Retarget(std::move(replicas));
}

absl::Status CheckRecovery(const Metadata& metadata, const RecoverPartitions& command) {
  for (const NodeId node : command.nodes) {
    if (metadata.FindNode(node) != nullptr) continue;
    return absl::InvalidArgumentError(base::StrCat("there is no node ", node.value()));
  }
  for (const RecoverPartitions::Partition& one : command.partitions) {
    if (one.source == NodeId()) continue;
    const NodeInfo* const source = metadata.FindNode(one.source);
    const bool is_accepted_loss = command.fence == Fence::kLost && one.term > 0;
    const bool source_survives = source != nullptr && source->is_member() &&
                                 source->fence != Fence::kLost &&
                                 !Contains(command.nodes, one.source);
    if (!is_accepted_loss || !source_survives) {
      return absl::InvalidArgumentError(
          base::StrCat("a partition cannot continue from ", metadata.NodeText(one.source)));
    }
  }
  return absl::OkStatus();
}

}  // namespace

std::optional<PartitionRecovery> FindLosslessRecovery(const PartitionInfo& partition,
                                                      const std::vector<NodeId>& gone) {
  const VoterRecord& record = partition.recorded;
  if (record.voters.empty() || record.changing.size() > 1) return std::nullopt;
  PartitionRecovery recovery{.voters = record.voters};
  const NodeId changing = record.changing.empty() ? NodeId() : record.changing.front();
  if (record.voters.size() % 2 == 1) {
    // The promotion of a standby may have made the number even. It is undone.
    if (changing == NodeId() || Contains(record.voters, changing)) return std::nullopt;
    recovery.voters.insert(std::ranges::lower_bound(recovery.voters, changing), changing);
  }
  std::vector<NodeId> lost = recovery.voters;
  std::erase_if(lost, [&](NodeId node) { return !Contains(gone, node); });
  if (2 * lost.size() != recovery.voters.size()) return std::nullopt;
  // The quorums of two different changes of one configuration need not overlap.
  recovery.dropped = changing == NodeId() ? lost.front() : changing;
  if (!Contains(lost, recovery.dropped)) return std::nullopt;
  return recovery;
}

bool IsRecoveryPending(const Metadata& metadata, const PartitionInfo& partition) {
  const PartitionRecovery& recovery = partition.recovery;
  const VoterRecord& record = partition.recorded;
  // A late note of the lost leader proves nothing.
  if (recovery.source != NodeId())
    return record.voters.empty() || NamesLostNode(metadata, record.voters);
  std::set<NodeId> named(record.voters.begin(), record.voters.end());
  named.insert(record.changing.begin(), record.changing.end());
  return !recovery.voters.empty() && std::ranges::equal(named, recovery.voters);
}

bool IsRecoveryComplete(const Metadata& metadata, const PartitionInfo& partition) {
  const PartitionRecovery& recovery = partition.recovery;
  if (recovery == PartitionRecovery() || IsRecoveryPending(metadata, partition)) return false;
  if (recovery.source != NodeId()) return true;
  const VoterRecord& record = partition.recorded;
  if (record.voters.empty() || Contains(record.voters, recovery.dropped) ||
      Contains(record.changing, recovery.dropped))
    return false;
  // A recovery is no entry of the log. Other survivors may have missed it until the next change is
  // committed.
  std::vector<NodeId> forced = recovery.voters;
  std::erase(forced, recovery.dropped);
  return forced.size() == 1 || record.voters != forced;
}

void Change(Metadata& metadata, const RetireRecoveries& /*command*/) {
  PartitionEditor editor(metadata);
  for (const auto& [number, topic] : metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (!IsRecoveryComplete(metadata, topic.partitions[i])) continue;
      editor.Find(number, PartitionOf(topic.group(i)))->recovery = {};
    }
  }
  editor.Commit();
}

void Change(Metadata& metadata, const RecordVoters& command) {
  PartitionEditor editor(metadata);
  for (const RecordVoters::Note& note : command.notes) {
    if (PartitionInfo* const partition = editor.Find(note.topic, note.partition)) {
      TakeVoterNote(metadata, note, *partition);
    }
  }
  editor.Commit();
}

absl::Status Change(Metadata& metadata, const RecoverPartitions& command) {
  if (absl::Status valid = CheckRecovery(metadata, command); !valid.ok()) return valid;
  const auto fence = [&](const std::vector<NodeId>& nodes) {
    for (const NodeId id : nodes) {
      if (!Contains(command.nodes, id)) continue;
      NodeInfo& node = metadata.nodes.at(id);
      node.fence = std::max(node.fence, command.fence);
    }
  };

  // A node may have been resumed since the command was planned.
  std::vector<NodeId> gone = command.nodes;
  std::erase_if(gone, [&](NodeId id) { return metadata.nodes.at(id).state == NodeState::kActive; });
  PartitionEditor editor(metadata);
  for (const RecoverPartitions::Partition& one : command.partitions) {
    PartitionInfo* const partition = editor.Find(one.topic, one.partition);
    if (partition == nullptr) continue;

    std::vector<NodeId> staying;
    if (one.source != NodeId()) {
      partition->recorded = {};
      partition->recovery = {.source = one.source, .term = one.term};
      staying = partition->replicas;
      std::erase_if(staying, [&](NodeId node) { return Contains(command.nodes, node); });
      if (!Contains(staying, one.source)) staying.push_back(one.source);
    } else if (const auto recovery = FindLosslessRecovery(*partition, gone)) {
      partition->recovery = *recovery;
      fence(recovery->voters);
      staying = recovery->voters;
      std::erase_if(staying, [&](NodeId node) {
        const NodeInfo* const info = metadata.FindNode(node);
        return node == recovery->dropped || info == nullptr || !info->is_member();
      });
    }
    if (!staying.empty()) KeepOnly(*partition, staying);
  }
  editor.Commit();
  if (command.fence == Fence::kLost) fence(command.nodes);
  return absl::OkStatus();
}

}  // namespace cairn::cluster
