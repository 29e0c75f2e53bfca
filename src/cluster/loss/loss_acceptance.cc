#include "cluster/node/loss_acceptance.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/error_info.h"
#include "base/gather.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/features.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/voter_notes.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

// Keeps an answer within kafka::kMaxElements. The next run finds the rest.
constexpr size_t kMaxListedEnds = 10'000;

// On the replica's loop.
void AddEndOf(const consensus::RaftReplica& replica, Term announced, ReplicaEnds& ends) {
  const consensus::ReplicaStatus status = replica.Status();
  if (!status.open) return;
  ReplicaEnd end{.group = replica.group(),
                 .last = {status.last_term, status.last_index},
                 .end_offset = replica.next_offset(),
                 .awaits_lost_entries = replica.awaits_lost_entries(),
                 .voters = VotersOf(status.configuration),
                 .term = std::max(status.term, announced)};
  ends.replicas.push_back(std::move(end));
}

}  // namespace

LossAcceptance::LossAcceptance(NodeCore& core, Commands& commands)
    : core_(core), commands_(commands) {
  core.peers.Serve<calls::ListEnds>(
      core.scope, [this](NodeId, NoPayload, auto respond) { ListEnds(std::move(respond)); });
  core.peers.Listen<calls::AcceptEnds>(core.scope, [this](NodeId, const ReplicaEnds& accepted) {
    for (const ReplicaEnd& end : accepted.replicas) {
      const auto replica = ReplicaOf(end.group);
      if (replica == nullptr || !replica->awaits_lost_entries()) continue;
      core_.Event(EventLevel::kWarn, "possible loss accepted",
                  {{"group", core_.metadata()->metadata.GroupText(end.group)},
                   {"end_offset", base::StrCat(end.end_offset.value())}});
      core_.host->executors(end.group).loop->Post(
          [replica, last = end.last] { replica->AcceptLoss(last); });
    }
  });
}

std::shared_ptr<consensus::RaftReplica> LossAcceptance::ReplicaOf(GroupId group) const {
  if (group == kControllerGroup) return core_.controller->shared_replica();
  const auto hosted = core_.host->Find(group);
  return hosted == nullptr ? nullptr : hosted->replica;
}

void LossAcceptance::ListEnds(absl::AnyInvocable<void(absl::StatusOr<ReplicaEnds>)> done) const {
  std::vector replicas = {ReplicaOf(kControllerGroup)};
  for (const auto& hosted : core_.host->All()) replicas.push_back(hosted->replica);
  std::erase(replicas, nullptr);
  // Those without a leader come first.
  std::stable_partition(replicas.begin(), replicas.end(), [](const auto& replica) {
    return replica->awaits_lost_entries() || replica->leader() == NodeId();
  });
  replicas.resize(std::min(replicas.size(), kMaxListedEnds));
  const base::Gather<ReplicaEnds> ends(std::move(done));
  for (const auto& replica : replicas) {
    const Term announced = core_.leaders.Find(replica->group()).term;
    core_.host->executors(replica->group())
        .loop->Post(ends.Part(
            [replica, announced](ReplicaEnds& all) { AddEndOf(*replica, announced, all); }));
  }
}

void LossAcceptance::Accept(Request request, Done done) {
  const auto view = core_.metadata();
  absl::Status status = request.topic.empty() ? core_.CheckJoined() : core_.CheckMember();
  // Only the nodes that answer take part. A change of the metadata has its own check.
  std::vector<NodeId> absent(request.without.begin(), request.without.end());
  for (const auto& [id, node] : view->metadata.nodes) {
    if (node.state == NodeState::kDead) absent.push_back(id);
  }
  status.Update(Require(view->metadata, feature::kAcceptLoss, absent));
  if (!status.ok()) return done(std::move(status));
  std::optional<TopicNumber> only;
  if (!request.topic.empty()) {
    const Topic* const topic = view->metadata.FindTopic(request.topic);
    if (topic == nullptr) {
      return done(base::MakeError(absl::StatusCode::kNotFound,
                                  base::StrCat("there is no topic \"", request.topic, "\""),
                                  base::reason::kUnknownTopic, {{"topic", request.topic}}));
    }
    only = topic->number;
  }
  using Ends = std::map<NodeId, ReplicaEnds>;
  const base::Gather<Ends> round([this, view, only, asked = std::move(request),
                                  then = std::move(done)](const Ends& ends) mutable {
    std::vector<LossDecision> decisions = PlanLoss(view->metadata, ends, asked.without);
    std::erase_if(decisions,
                  [&](const LossDecision& one) { return only && TopicOf(one.end.group) != *only; });
    if (asked.dry_run) return then(std::move(decisions));
    Announce(ends, asked.without, std::move(decisions), std::move(then));
  });
  std::vector<NodeId> nodes = core_.KnownOthers();
  nodes.push_back(core_.id());
  for (const NodeId node : nodes) {
    // The plan names the voters that do not answer.
    core_.peers.Call<calls::ListEnds>(
        node, {}, round.Part([node](Ends& ends, absl::StatusOr<ReplicaEnds> answer) {
          if (answer.ok()) ends[node] = *std::move(answer);
        }));
  }
}

void LossAcceptance::Announce(const std::map<NodeId, ReplicaEnds>& ends,
                              const std::set<NodeId>& without, std::vector<LossDecision> decisions,
                              Done done) {
  std::map<NodeId, ReplicaEnds> accepted;
  for (const LossDecision& decision : decisions) {
    if (!decision.awaited.empty() || !decision.lost.empty()) continue;
    for (const NodeId voter : decision.end.voters) {
      if (ends.contains(voter)) accepted[voter].replicas.push_back(decision.end);
    }
  }
  using Decisions = absl::StatusOr<std::vector<LossDecision>>;
  std::optional<RecoverPartitions> recovery = RecoveryOf(decisions);
  const base::Gather<Decisions> round(std::move(done), std::move(decisions));
  if (recovery) {
    // A node that the operator has given up, and that could not apply the command, is fenced too.
    const auto view = core_.metadata();
    for (const NodeId node : without) {
      if (view->metadata.FindNode(node) != nullptr && !Contains(recovery->nodes, node) &&
          !Supports(view->metadata, node, recovery->Needs())) {
        recovery->nodes.push_back(node);
      }
    }
    commands_.Run(*std::move(recovery), CommitOptions(),
                  round.Part([](Decisions& result, const absl::StatusOr<CommandResult>& applied) {
                    if (!applied.ok()) result = applied.status();
                  }));
  }
  for (auto& [node, of_node] : accepted) {
    core_.CallNode<calls::AcceptEnds>(node, std::move(of_node),
                                      round.Part([](Decisions& result, const absl::Status& status) {
                                        if (!status.ok()) result = status;
                                      }));
  }
}

}  // namespace cairn::cluster
