#include "cluster/node/health_check.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/node/first_copies.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

// How long a new replica may take to open and find its leader. The node stays ready meanwhile.
constexpr int64_t kNewReplicaMs = 10'000;

}  // namespace

NodeHealth HealthCheck::Health() const {
  NodeHealth health{.member = core_.CheckMember(), .logs = CheckLogs()};
  health.disk = core_.host->disk_full() ? absl::ResourceExhaustedError("the disk is full")
                                        : core_.disk_watch->state().status;
  if (!health.member.ok()) {
    health.replicas = health.leaders = health.active =
        absl::UnavailableError("unknown until the node has joined the cluster");
    return health;
  }
  // Such a node serves no Kafka client.
  health.replicas = core_.gate->CheckCaughtUp();
  const auto view = core_.controller->own_view();  // the node opens no other replicas
  if (view->metadata.next_topic == TopicNumber(1)) {
    health.replicas = absl::UnavailableError("the topic \"default\" is being created");
  }
  CheckReplicas(*view, health);
  // A lone node is its own controller. It takes commands once its term has begun.
  const auto& nodes = view->metadata.nodes;
  const auto members = std::count_if(nodes.begin(), nodes.end(),
                                     [](const auto& node) { return node.second.is_member(); });
  if (members == 1 && health.replicas.ok() && !core_.controller->replica().serves()) {
    health.replicas = absl::UnavailableError("the cluster's controller is being started");
  }
  if (health.replicas.ok() && health.leaders.ok()) started_well_ = true;
  health.reaches_leaders = started_well_ && ReachesLeaders(view->metadata);
  const auto self = view->metadata.nodes.find(core_.id());
  if (self != view->metadata.nodes.end() && self->second.state == NodeState::kDraining) {
    health.active = absl::UnavailableError("the node is being drained");
  }
  return health;
}

absl::Status HealthCheck::Readiness() const {
  const NodeHealth health = Health();
  CAIRN_RETURN_IF_ERROR(health.member);
  CAIRN_RETURN_IF_ERROR(health.replicas);
  return health.leaders;
}

bool HealthCheck::IsCutOff() const {
  const auto view = core_.metadata();
  size_t members = 0;
  size_t heard = 0;
  for (const auto& [id, node] : view->metadata.nodes) {
    if (!node.is_member()) continue;
    ++members;
    if (id == core_.id() || core_.answering.Hears(id)) ++heard;
  }
  return 2 * heard <= members && !ReachesLeaders(view->metadata);
}

absl::Status HealthCheck::CheckFirstCopies() const {
  if (has_first_copies_) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(core_.CheckMember());
  // Older metadata may lack the topics.
  CAIRN_RETURN_IF_ERROR(core_.gate->CheckCaughtUp());
  CAIRN_RETURN_IF_ERROR(FindMissingCopies(core_));
  has_first_copies_ = true;
  return absl::OkStatus();
}

// True if some partition's leader answers, and so does a majority of its replicas. The majority
// matters because a leader that is cut off does not know that it was replaced. Partitions with one
// replica do not count: clients of an isolated node do better elsewhere.
bool HealthCheck::ReachesLeaders(const Metadata& metadata) const {
  const auto answers = [this](NodeId node) {
    return node == core_.id() || core_.answering.Hears(node);
  };
  bool replicated = false;
  for (const auto& [number, topic] : metadata.topics) {
    if (metadata.nodes.size() == 1) break;
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto& replicas = topic.partitions[i].replicas;
      if (replicas.size() < 2) continue;
      replicated = true;
      const auto answering = static_cast<size_t>(std::ranges::count_if(replicas, answers));
      const NodeId leader = core_.LeaderOf(topic.group(i));
      if (leader.value() != 0 && answers(leader) && 2 * answering > replicas.size()) return true;
    }
  }
  if (replicated) return false;
  const NodeId controller = core_.LeaderOf(kControllerGroup);
  return controller.value() != 0 && answers(controller);
}

bool HealthCheck::IsNew(int64_t since_ms) const {
  // Before that, the whole node is still starting.
  return started_well_ && core_.NowMs() - since_ms < kNewReplicaMs;
}

// Only a change of the metadata or a closed replica adds to the list. The others leave it here.
std::optional<GroupId> HealthCheck::FindUnopened(const MetadataView& view) const {
  const base::MutexLock lock(opening_mutex_);
  if (const std::pair now(view.applied, core_.host->table_removals());
      std::exchange(opening_at_, now) != now) {
    const auto before = std::exchange(opening_since_ms_, {});
    for (const auto& [number, topic] : view.metadata.topics) {
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        const GroupId group = topic.group(i);
        if (!std::ranges::contains(topic.partitions[i].replicas, core_.id()) ||
            core_.host->Find(group) != nullptr)
          continue;
        opening_since_ms_[group] = before.contains(group) ? before.at(group) : core_.NowMs();
      }
    }
  }

  for (auto opening = opening_since_ms_.begin(); opening != opening_since_ms_.end();) {
    if (core_.host->Find(opening->first) != nullptr) {
      opening = opening_since_ms_.erase(opening);
    } else if (IsNew(opening->second)) {
      ++opening;
    } else {
      return opening->first;
    }
  }
  return std::nullopt;
}

// Each status names the first partition at fault.
void HealthCheck::CheckReplicas(const MetadataView& view, NodeHealth& health) const {
  const Metadata& metadata = view.metadata;
  const auto fail = [&metadata](absl::Status& status, GroupId group, std::string_view why) {
    if (status.ok()) status = absl::UnavailableError(base::StrCat(metadata.GroupText(group), why));
  };
  // 0 for a replica that is new, or that the metadata does not want here.
  const auto replicas_of = [&](const broker::HostedReplica& hosted) -> size_t {
    if (IsNew(hosted.opened_ms)) return 0;
    const PartitionInfo* const partition = metadata.FindPartition(hosted.spec.group);
    if (partition == nullptr || !std::ranges::contains(partition->replicas, core_.id())) return 0;
    return partition->replicas.size();
  };

  if (const auto group = FindUnopened(view)) fail(health.replicas, *group, " is being opened");

  using Unserved = broker::ReplicaTable::Unserved;
  core_.host->VisitUnserved(Unserved::kLeaderless, [&](const broker::HostedReplica& hosted) {
    if (replicas_of(hosted) > 0) fail(health.leaders, hosted.spec.group, " has no leader");
    return health.leaders.ok();
  });
  // A sole voter serves its records as soon as its term has begun.
  core_.host->VisitUnserved(Unserved::kStarting, [&](const broker::HostedReplica& hosted) {
    if (replicas_of(hosted) == 1) fail(health.replicas, hosted.spec.group, " is being started");
    return health.replicas.ok();
  });
}

absl::Status HealthCheck::CheckLogs() const {
  size_t damaged = 0;
  std::string first;
  for (const auto& hosted : core_.host->Troubled()) {
    const bool is_unusable =
        hosted->replica != nullptr && (hosted->replica->went_back() || hosted->replica->conflict());
    if (hosted->status.ok() && !hosted->damaged() && !is_unusable) continue;
    if (damaged++ == 0) {
      first = base::StrCat(hosted->spec.topic.name, "/", hosted->spec.partition.value());
    }
  }
  if (damaged == 0) return absl::OkStatus();
  return absl::DataLossError(base::StrCat(damaged, " of ", core_.host->All().size(),
                                          " partitions here are damaged or closed: ", first,
                                          damaged > 1 ? " and others" : ""));
}

}  // namespace cairn::cluster
