#include "cluster/node/commands.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/features.h"
#include "cluster/plan/placement.h"
#include "cluster/upkeep/supervisor.h"
#include "env/random_uuid.h"

namespace cairn::cluster {
namespace {

constexpr env::Polling kSpreadPolling{.interval_ns = 2'000'000, .timeout_ns = 2'000'000'000};
constexpr env::Polling kFoundingPolling{.interval_ns = 2'000'000, .timeout_ns = 2'000'000'000};

bool AddsPartitions(const Command& command) {
  return std::holds_alternative<CreateTopic>(command) ||
         std::holds_alternative<AddPartitions>(command);
}

// The changes of the command that do more than reorder replicas.
std::vector<ReplicaMove> MovesOf(const Metadata& metadata, const Reassign& command) {
  std::vector<ReplicaMove> moves;
  for (const Reassign::Target& target : command.targets) {
    const GroupId group = GroupOf(command.topic, target.partition);
    const PartitionInfo* const partition = metadata.FindPartition(group);
    if (partition == nullptr) continue;
    const ReplicaMove move =
        MoveBetween(group, partition->replicas, target.replicas, MoveReason::kOperator);
    if (move.from != move.to) moves.push_back(move);
  }
  return moves;
}

}  // namespace

Commands::Commands(NodeCore& core) : core_(core) {
  core.peers.Serve<calls::RunCommand>(core.scope, [this](NodeId, Command command, auto respond) {
    Controller::Done done = [then = std::move(respond)](const absl::StatusOr<CommandResult>& result,
                                                        Offset applied) mutable {
      if (!result.ok()) return then(result.status());
      then(CommandResponse{*result, applied});
    };
    // A client that starts together with the first node must not overtake InitCluster.
    core_.scope.WaitUntil(
        kFoundingPolling,
        [this] { return core_.stopping || !core_.metadata()->metadata.cluster_id.is_nil(); },
        [this, command = std::move(command), done = std::move(done)](bool /*founded*/) mutable {
          RunHere(std::move(command), std::move(done));
        });
  });
}

void Commands::Run(Command command, Done done) {
  if (absl::Status status = core_.CheckRunning(); !status.ok()) return done(std::move(status));
  if (!core_.member) return done(core_.CheckMember());
  if (absl::Status status = FitToAllNodes(core_.metadata()->metadata, command); !status.ok()) {
    return done(std::move(status));
  }
  core_.peers.CallLeader<calls::RunCommand>(
      kControllerGroup, std::move(command),
      [this, then = std::move(done)](const absl::StatusOr<CommandResponse>& response) mutable {
        if (base::HasReason(response.status(), base::reason::kQuotaExceeded)) {
          core_.quota_counters.AddRejection(QuotaKey::kPartitions);
        }
        if (!response.ok()) return then(response.status());
        // The next request to this node has to see the change.
        core_.controller->WhenApplied(
            response->applied,
            [applied = std::move(then), result = response->result]() mutable { applied(result); });
      });
}

void Commands::RunHere(Command command, Controller::Done done) {
  if (!AddsPartitions(command)) return Propose(std::move(command), std::move(done));
  // Partitions are placed on nodes that answer. Without the wait, a topic that is created right
  // after nodes have joined would acknowledge records with a single replica.
  core_.supervisor->WhenNodesAreHeard(
      [this, command = std::move(command), done = std::move(done)]() mutable {
        Propose(std::move(command), std::move(done));
      });
}

void Commands::Propose(Command command, Controller::Done done) {
  if (absl::Status status = Complete(command); !status.ok()) {
    return done(std::move(status), Offset());
  }
  if (AddsPartitions(command) || std::holds_alternative<cluster::DeleteRecords>(command)) {
    done = [this, done = std::move(done)](absl::StatusOr<CommandResult> result,
                                          Offset applied) mutable {
      if (!result.ok()) return done(std::move(result), applied);
      const Index index = core_.controller->replica().Status().commit_index;
      core_.scope.WaitUntil(
          kSpreadPolling, [this, index] { return core_.stopping || IsSpread(index); },
          [result = std::move(result), applied, done = std::move(done)](bool /*spread*/) mutable {
            done(std::move(result), applied);
          });
    };
  }
  if (const auto* reassign = std::get_if<Reassign>(&command)) {
    done = [this, moves = MovesOf(core_.metadata()->metadata, *reassign), then = std::move(done)](
               absl::StatusOr<CommandResult> result, Offset applied) mutable {
      if (result.ok()) {
        for (const ReplicaMove& move : moves) core_.supervisor->OnMove(move);
      }
      then(std::move(result), applied);
    };
  }
  core_.controller->Propose(command, std::move(done));
}

void Commands::OnControllerLeader(NodeId leader) {
  core_.Event(EventLevel::kInfo, "controller", {{"leader", base::StrCat(leader.value())}});
  if (leader != core_.id()) return;
  // Posted, so that it does not run inside the replica's call.
  core_.loop().Post([this] {
    const auto view = core_.metadata();
    if (!core_.controller->replica().is_leader()) return;
    const auto ignore = [](const absl::StatusOr<CommandResult>&, Offset) {};
    if (view->metadata.cluster_id.is_nil()) {
      InitCluster init;
      init.cluster_id = core_.directory->identity().cluster_id;
      init.node_uuid = core_.directory->identity().node_uuid;
      init.node = core_.options.description;
      init.time_ms = core_.dependencies.clock->WallMs();
      RunHere(std::move(init), ignore);
    }
    if (view->metadata.next_topic == TopicNumber(1)) {
      cluster::CreateTopic topic;
      topic.name = std::string(broker::kDefaultTopic);
      topic.settings = core_.options.broker.default_settings;
      topic.partitions.resize(static_cast<size_t>(core_.options.broker.default_partitions));
      RunHere(std::move(topic), ignore);
    }
  });
}

absl::Status Commands::Complete(Command& command) const {
  const auto view = core_.metadata();
  const Metadata& metadata = view->metadata;
  const int64_t now = core_.dependencies.clock->WallMs();
  const auto answers = [this](NodeId node) {
    const auto& seen = core_.supervisor->observed().nodes;
    const auto found = seen.find(node);
    return node == core_.id() || (found != seen.end() && found->second.reachable);
  };
  const auto ready_nodes = [&] {
    std::set<NodeId> candidates;
    for (const auto& [node, info] : metadata.nodes) {
      if (info.state == NodeState::kActive && answers(node)) candidates.insert(node);
    }
    return candidates;
  };
  if (auto* topic = std::get_if<cluster::CreateTopic>(&command)) {
    topic->time_ms = now;
    if (topic->restored_from.empty()) {
      topic->id = env::RandomUuid(*core_.dependencies.random);
    }
    // The first topic is proposed right after the command that registers the first node.
    if (metadata.cluster_id.is_nil()) {
      for (auto& replicas : topic->partitions) replicas = {core_.id()};
      return absl::OkStatus();
    }
    if (!topic->partitions.empty() && !topic->partitions[0].empty()) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(
        topic->partitions,
        PlaceTopic(metadata, ready_nodes(), static_cast<int32_t>(topic->partitions.size()),
                   topic->replication_factor, core_.supervisor->observed()));
  } else if (auto* more = std::get_if<cluster::AddPartitions>(&command)) {
    const Topic* const old = metadata.FindTopic(more->name);
    const bool placed = !more->partitions.empty() && !more->partitions[0].empty();
    if (old == nullptr || placed) return absl::OkStatus();  // Apply names the fault
    CAIRN_ASSIGN_OR_RETURN(
        more->partitions,
        PlaceMore(metadata, ready_nodes(), *old, static_cast<int32_t>(more->partitions.size()),
                  core_.supervisor->observed()));
  } else if (auto* node = std::get_if<RegisterNode>(&command)) {
    node->time_ms = now;
    const NodeInfo* holder = metadata.FindNodeByName(node->node.name);
    if (holder != nullptr && holder->uuid != node->uuid && !answers(holder->id)) {
      node->replaces = holder->id;
    }
  } else if (auto* state = std::get_if<SetNodeState>(&command)) {
    if (state->time_ms == 0) state->time_ms = now;
  } else if (auto* removal = std::get_if<RemoveNode>(&command)) {
    CAIRN_RETURN_IF_ERROR(core_.supervisor->CheckLetGo(removal->node));
    if (removal->time_ms == 0) removal->time_ms = now;
  } else if (auto* reassign = std::get_if<Reassign>(&command)) {
    reassign->time_ms = now;
  } else if (auto* policy = std::get_if<SetAccessPolicy>(&command)) {
    policy->time_ms = now;
  } else if (auto* user = std::get_if<SetUser>(&command)) {
    user->time_ms = now;
    user->decoy_key = security::RandomBytes(*core_.dependencies.random, security::kDecoyKeyBytes);
  }
  return absl::OkStatus();
}

// The creator of a topic may ask any node next. A node with a slow disk would deny that the topic
// exists, or show deleted records.
bool Commands::IsSpread(Index index) const {
  const auto status = core_.controller->replica().Status();
  return std::all_of(status.match.begin(), status.match.end(), [&](const auto& member) {
    const auto seen = core_.supervisor->observed().nodes.find(member.first);
    const bool answers = seen != core_.supervisor->observed().nodes.end() && seen->second.reachable;
    return member.first == core_.id() || !answers || member.second >= index;
  });
}

}  // namespace cairn::cluster
