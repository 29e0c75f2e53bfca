#include "cluster/node/node_core.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/data_directory.h"
#include "cluster/membership/gossip_membership.h"
#include "cluster/plan/health/lost_majority.h"
#include "cluster/replicas/replication_steps.h"
#include "cluster/rollback/readmission.h"
#include "cluster/rollback/rollback_watch.h"
#include "cluster/upkeep/supervisor.h"
#include "consensus/raft/raft_replica.h"
#include "consensus/raft/stable_store.h"
#include "env/random_uuid.h"

namespace cairn::cluster {
namespace {

env::Executor& FirstLoop(const NodeDependencies& dependencies) {
  CAIRN_CHECK(!dependencies.shards.empty(), "a node needs a shard");
  return *dependencies.shards.front().loop;
}

NodeDependencies WithClock(NodeDependencies dependencies, env::Clock& clock) {
  dependencies.clock = &clock;
  return dependencies;
}

// Clients retry only errors that carry a reason.
absl::Status NotYet(std::string_view why) {
  return base::MakeError(absl::StatusCode::kUnavailable, why, base::reason::kNotLeader);
}

}  // namespace

// Tells the client that the other node is silent, not the node that the client called.
absl::Status NodeCore::AsUnreachable(NodeId node, const absl::Status& unanswered) const {
  const bool silent = absl::IsUnavailable(unanswered) || absl::IsDeadlineExceeded(unanswered);
  const auto info = base::GetErrorInfo(unanswered);
  // Pass on real answers, including "the archive is unreachable".
  const bool is_about_archive = info && info->reason == base::reason::kArchiveUnreachable;
  if (!silent || is_about_archive) return unanswered;
  return base::MakeError(
      absl::StatusCode::kUnavailable,
      base::StrCat(NodeText(node), " does not answer: ", base::StdView(unanswered.message())),
      base::reason::kNodeUnreachable, {{"node_id", base::StrCat(node.value())}});
}

NodeCore::NodeCore(NodeDependencies given, NodeOptions node_options)
    : clock(*given.clock),
      dependencies(WithClock(std::move(given), clock)),
      options(std::move(node_options)),
      duties(dependencies.duties != nullptr
                 ? dependencies.duties
                 : std::make_shared<telemetry::DutyTable>(clock.machine())),
      run(env::RandomUuid(*dependencies.random)),
      scope(FirstLoop(dependencies)),
      peers({.self = [this] { return id(); },
             .find_leader = [this](GroupId group) -> absl::StatusOr<NodeId> {
               const NodeId leader = LeaderOf(group);
               if (leader.value() == 0) return NoLeader(group);
               return leader;
             },
             .find_relay = [this](NodeId node) { return answering.RelayFor(node); },
             .admits =
                 [this](NodeId node) {
                   const auto view = metadata();
                   const NodeInfo* const known = view->metadata.FindNode(node);
                   return !lost.contains(node) && (known == nullptr || known->may_connect());
                 }}) {}

NodeCore::~NodeCore() = default;

base::Uuid NodeCore::cluster_id() const {
  return member ? directory->identity().cluster_id : base::Uuid();
}

std::string NodeCore::cluster_identity() const {
  const auto view = metadata();
  return view->metadata.identity.empty() ? options.cluster_identity : view->metadata.identity;
}

NodeId NodeCore::LeaderOf(GroupId group) const {
  if (group == kControllerGroup) {
    return member ? controller->replica().leader() : NodeId();
  }
  return LeadershipOf(group).leader;
}

std::shared_ptr<consensus::RaftReplica> NodeCore::ReplicaOf(GroupId group) const {
  if (group == kControllerGroup) return controller->shared_replica();
  const auto hosted = host->Find(group);
  return hosted == nullptr ? nullptr : hosted->replica;
}

NodeId NodeCore::ControllerToCall() const {
  if (!member) return {};
  // A standby keeps its leader until it hears another one.
  const consensus::RaftReplica& replica = controller->replica();
  const NodeId reported = answering.contacts()->ReportedController(replica.published_term());
  return reported != NodeId() && reported != id() ? reported : replica.leader();
}

bool NodeCore::IsLowOnSpace() const {
  constexpr uint64_t kLowPartOfDisk = 20;
  if (host->disk_full()) return true;
  const DiskState disk = disk_watch->state();
  if (!disk.free_bytes || !disk.use) return false;
  return *disk.free_bytes < (*disk.free_bytes + disk.use->used_bytes) / kLowPartOfDisk;
}

void NodeCore::Wake() {
  if (!member || stopping) return;
  scope.Post([this] { supervisor->Wake(); });
}

// A replica hears of no later leader once it is removed, or while its shard is stuck. So the
// leaders' announcements count, too.
GroupLeadership NodeCore::LeadershipOf(GroupId group) const {
  const LeaderTable::Entry announced = leaders.Find(group);
  const auto hosted = host->Find(group);
  if (hosted != nullptr && hosted->replica != nullptr) {
    const consensus::RaftReplica& replica = *hosted->replica;
    // Read the term first, so that a leader is never paired with an earlier term.
    const Term term = replica.published_term();
    const NodeId leader = replica.leader();
    const bool is_current = leader.value() != 0 && term >= announced.term;
    if (is_current) return {leader, term, replica.is_leader(), replica.serves_reads()};
  }
  return {.leader = announced.leader, .term = announced.term};
}

const ReplicationSteps& NodeCore::replication_steps() const {
  static const ReplicationSteps kStandard;
  return options.replication_steps != nullptr ? *options.replication_steps : kStandard;
}

std::string NodeCore::AddressOf(NodeId node) const {
  const auto view = metadata();
  const NodeInfo* info = view->metadata.FindNode(node);
  if (info == nullptr) return "";
  // After a restart, the metadata has this node's previous address until the change is committed.
  return node == id() ? options.description.rpc_address : info->description.rpc_address;
}

std::vector<NodeId> NodeCore::OtherMembers() const {
  std::vector<NodeId> others;
  const auto view = metadata();
  for (const auto& [node, info] : view->metadata.nodes) {
    if (node != id() && info.is_member()) others.push_back(node);
  }
  return others;
}

std::vector<NodeId> NodeCore::KnownOthers() const {
  const auto view = metadata();
  std::vector<NodeId> others = OtherMembers();
  for (const NodeId node : others_at_start) {
    if (view->metadata.FindNode(node) == nullptr) others.push_back(node);
  }
  return others;
}

std::vector<std::string> NodeCore::JoinCandidates() const {
  return dependencies.membership == nullptr ? options.join_addresses
                                            : dependencies.membership->JoinCandidates();
}

absl::Status ShuttingDown() {
  return base::MakeError(absl::StatusCode::kUnavailable, "the broker is shutting down",
                         base::reason::kShuttingDown);
}

absl::Status NodeCore::CheckRunning() const {
  return stopping || ended ? ShuttingDown() : absl::OkStatus();
}

absl::Status NodeCore::CheckJoined() const {
  CAIRN_RETURN_IF_ERROR(CheckRunning());
  if (member) return absl::OkStatus();
  if (controller != nullptr && controller->damaged_log() != nullptr) {
    return absl::UnavailableError(
        "the controller log on this node is damaged and is being repaired from other nodes");
  }
  return NotYet("the node has not joined its cluster yet");
}

absl::Status NodeCore::CheckMember() const {
  CAIRN_RETURN_IF_ERROR(CheckJoined());
  if (metadata()->metadata.cluster_id.is_nil()) {
    return NotYet("the node is waiting for cluster metadata");
  }
  return absl::OkStatus();
}

absl::Status NodeCore::CheckMemberNode(NodeId node) const {
  const auto view = metadata();
  const NodeInfo* found = view->metadata.FindNode(node);
  if (found != nullptr && found->is_member()) return absl::OkStatus();
  std::string known;
  for (const auto& [number, info] : view->metadata.nodes) {
    if (info.is_member())
      known +=
          base::StrCat(known.empty() ? "" : ", ", number.value(), " (", info.description.name, ")");
  }
  return base::MakeError(
      absl::StatusCode::kNotFound,
      base::StrCat("the cluster has no node ", node.value(), "; known nodes: ", known),
      base::reason::kUnknownNode, {{"node_id", base::StrCat(node.value())}});
}

absl::Status NodeCore::NoLeader(GroupId group) const {
  const auto view = metadata();
  std::string why =
      base::StrCat(view->metadata.GroupText(group), " currently has no leader; try again");

  if (group == kControllerGroup) {
    if (member) {
      const auto damages = controller->replica().log()->damages();
      if (!damages.empty()) return log::DamagedWithoutLeader(damages.front());
    }
    if (member && controller->replica().went_back()) {
      return base::MakeError(
          absl::StatusCode::kUnavailable,
          base::StrCat("the cluster has no controller, and ",
                       cluster::NodeText(id(), options.description.name),
                       " cannot vote because its data directory went back in time: start all "
                       "nodes; if that does not help, run `cairn cluster accept-loss`"),
          base::reason::kNotLeader);
    }
    if (member && controller->replica().awaits_lost_entries()) {
      return base::MakeError(
          absl::StatusCode::kUnavailable,
          "the cluster has no controller, and this node cannot vote because its controller log may "
          "have lost entries: "
          "start all nodes; if that does not help, see `cairn cluster accept-loss`",
          base::reason::kNotLeader);
    }

    if (const std::vector<NodeId> missing = answering.missing_voters(); !missing.empty()) {
      return LostMajorityError(view->metadata, missing, answering.heard());
    }

    why = "the cluster currently has no controller; try again";
    for (const auto& [node, what] : shortages.Now(NowMs())) {
      for (const absl::string_view cause : absl::StrSplit(what, '\n')) {
        why += base::StrCat("; ", view->metadata.NodeText(node), ": ", base::StdView(cause));
      }
    }
  }
  return base::MakeError(absl::StatusCode::kUnavailable, why, base::reason::kNotLeader);
}

void NodeCore::End(NodeEnd end, const std::string& why) {
  const bool had_ended = ended.exchange(true);
  if (had_ended || stopping) return;

  restarts = end == NodeEnd::kWentBack;
  Event(end == NodeEnd::kRemoved ? EventLevel::kInfo : EventLevel::kError, "this node ends",
        {{"error", why}});
  if (dependencies.on_end) dependencies.on_end(end);
}

}  // namespace cairn::cluster
