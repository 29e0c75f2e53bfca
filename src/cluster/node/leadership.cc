#include "cluster/node/leadership.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/strings.h"
#include "cluster/upkeep/supervisor.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kTransferTimeoutNs = 10'000'000'000;
// A handover is polled this often, for about three seconds.
constexpr int64_t kTransferPollNs = 5'000'000;
constexpr int kTransferPolls = 600;

absl::Status NotAReplica(NodeId node, const std::string& partition,
                         const std::vector<NodeId>& replicas) {
  std::string names;
  for (const NodeId replica : replicas) {
    names += base::StrCat(names.empty() ? "" : ", ", replica.value());
  }
  return base::MakeError(absl::StatusCode::kFailedPrecondition,
                         base::StrCat("node ", node.value(), " holds no replica of ", partition,
                                      "; the replicas are on: ", names),
                         base::reason::kNotAReplica, {{"replicas", names}});
}

// Polls until the replica follows another node.
void AwaitHandOver(std::shared_ptr<const broker::HostedReplica> hosted, NodeId self, int polls,
                   Leadership::LeaderDone done) {
  const NodeId leader = hosted->replica->leader();
  if (leader.value() != 0 && leader != self) return done(leader);
  if (polls == 0) {
    return done(absl::AbortedError(
        "the other replica did not take over in time; this node remains the leader"));
  }
  env::Executor* loop = hosted->loop;
  loop->PostAfter(kTransferPollNs,
                  [hosted = std::move(hosted), self, polls, done = std::move(done)]() mutable {
                    AwaitHandOver(std::move(hosted), self, polls - 1, std::move(done));
                  });
}

}  // namespace

Leadership::Leadership(NodeCore& core, Commands& commands, const Topics& topics)
    : core_(core), commands_(commands), topics_(topics) {
  core.methods.Add(PeerMethod::kTransfer, PeerMethods::Callers::kMembers,
                   [this](PeerRequest request) { OnTransfer(std::move(request)); });
  core.methods.Add(PeerMethod::kLeads, PeerMethods::Callers::kMembers,
                   [this](PeerRequest request) { OnLeads(std::move(request)); });
  core.methods.Add(PeerMethod::kMembers, PeerMethods::Callers::kMembers,
                   [this](PeerRequest request) { OnMembers(std::move(request)); });
}

void Leadership::Transfer(std::string_view topic, PartitionId partition, NodeId to,
                          LeaderDone done) {
  if (auto found = topics_.FindGroup(topic, partition); !found.ok()) return done(found.status());
  const auto view = core_.metadata();
  const Topic* info = view->metadata.FindTopic(topic);
  if (info == nullptr) return done(commands_.NoController());  // the topic was deleted meanwhile
  const auto index = static_cast<size_t>(partition.value());
  const GroupId group = info->group(index);
  std::vector<NodeId> replicas = info->partitions[index].replicas;
  if (to.value() == 0) to = OtherReplica(group, replicas);
  if (to.value() == 0) {
    return done(absl::FailedPreconditionError(
        base::StrCat(view->metadata.GroupText(group), " has no other reachable replica")));
  }
  const auto at = std::find(replicas.begin(), replicas.end(), to);
  if (at == replicas.end()) return done(NotAReplica(to, view->metadata.GroupText(group), replicas));
  if (at == replicas.begin()) return TransferGroup(group, to, std::move(done));
  // The first replica is the preferred leader. Without the rotation, leadership would move back at
  // once.
  std::rotate(replicas.begin(), at, at + 1);
  SetReplicas command;
  command.topic = info->number;
  command.partition = partition;
  command.replicas = std::move(replicas);
  commands_.Run(std::move(command), [this, group, to, done = std::move(done)](
                                        const absl::StatusOr<CommandResult>& result) mutable {
    if (!result.ok()) return done(result.status());
    TransferGroup(group, to, std::move(done));
  });
}

// Returns the next replica that answers and does not lead, or 0.
NodeId Leadership::OtherReplica(GroupId group, const std::vector<NodeId>& replicas) const {
  const NodeId leader = core_.LeaderOf(group);
  const int64_t now_ms = core_.NowMs();
  for (const NodeId node : replicas) {
    if (node == leader) continue;
    if (node == core_.id()) return node;
    const auto heard = core_.transport->LastHeardMs(node);
    if (heard && now_ms - *heard <= kSilentMs) return node;
  }
  return {};
}

void Leadership::TransferGroup(GroupId group, NodeId to, LeaderDone done) {
  const NodeId leader = core_.LeaderOf(group);
  if (leader == to) return done(to);
  if (leader == core_.id()) return TransferGroupHere(group, to, std::move(done));
  if (leader.value() == 0) {
    return done(base::MakeError(absl::StatusCode::kUnavailable,
                                base::StrCat(core_.metadata()->metadata.GroupText(group),
                                             " currently has no leader; try again"),
                                base::reason::kNotLeader));
  }
  core_.transport->Call(
      leader, static_cast<uint16_t>(PeerMethod::kTransfer), Encode(TransferRequest{group, to}),
      kTransferTimeoutNs,
      [to, done = std::move(done)](const absl::StatusOr<std::string>& answer) mutable {
        if (!answer.ok()) return done(answer.status());
        done(to);
      });
}

void Leadership::TransferGroupHere(GroupId group, NodeId to, LeaderDone done) {
  auto hosted = core_.host->Find(group);
  if (hosted == nullptr || hosted->replica == nullptr) {
    return done(base::MakeError(absl::StatusCode::kUnavailable, "no replica of this group here",
                                base::reason::kNotLeader));
  }
  env::Executor* loop = hosted->loop;
  loop->Post([self = core_.id(), hosted = std::move(hosted), to, done = std::move(done)]() mutable {
    if (absl::Status begun = hosted->replica->Transfer(to); !begun.ok()) {
      return done(std::move(begun));
    }
    AwaitHandOver(std::move(hosted), self, kTransferPolls, std::move(done));
  });
}

void Leadership::OnTransfer(PeerRequest request) {
  const auto transfer = DecodeTransferRequest(request.payload);
  if (!transfer.ok()) return request.responder.Respond(transfer.status());
  TransferGroupHere(
      transfer->group, transfer->to,
      [responder = std::move(request.responder)](const absl::StatusOr<NodeId>& leader) mutable {
        if (!leader.ok()) return responder.Respond(leader.status());
        responder.Respond("");
      });
}

void Leadership::OnGroupLeader(GroupId group, NodeId leader) {
  if (leader != core_.id() || core_.stopping) return;
  const auto hosted = core_.host->Find(group);
  if (hosted == nullptr || hosted->replica == nullptr) return;
  core_.leaders.Note(group, leader, hosted->replica->published_term());
  core_.loop().Post(
      [supervisor = core_.supervisor, group, term = hosted->replica->published_term()] {
        supervisor->OnLeading(group, term);
      });
}

void Leadership::OnMembers(PeerRequest request) {
  const auto group = DecodeGroup(request.payload);
  if (!group.ok()) return request.responder.Respond(group.status());
  const auto hosted = core_.host->Find(*group);
  if (hosted == nullptr || hosted->replica == nullptr) {
    return request.responder.Respond(absl::NotFoundError("no replica of this group here"));
  }
  // A node that is told it is no member deletes its replica. So only a leader that a majority has
  // just confirmed may say so.
  hosted->loop->Post([hosted, responder = std::move(request.responder)]() mutable {
    hosted->replica->ReadBarrier(
        [hosted, responder = std::move(responder)](const absl::Status& leads) mutable {
          if (!leads.ok()) return responder.Respond(leads);
          const consensus::ReplicaStatus status = hosted->replica->Status();
          if (!status.configuration_committed) {
            return responder.Respond(
                absl::UnavailableError("a membership change is in progress for the group"));
          }
          responder.Respond(Encode(GroupMembers{.term = status.term,
                                                .committed = status.commit_index,
                                                .configuration = status.configuration}));
        });
  });
}

void Leadership::OnLeads(PeerRequest request) {
  const auto led = DecodeLedGroups(request.payload);
  if (!led.ok()) return request.responder.Respond(led.status());
  for (const LedGroup& one : *led) core_.leaders.Note(one.group, request.from, one.term);
  request.responder.Respond("");
}

}  // namespace cairn::cluster
