#include "cluster/node/commands.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/data_directory.h"
#include "cluster/node/received_commits.h"
#include "cluster/peers/commit_call.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/command_gate.h"
#include "cluster/plan/commands/command_steps.h"
#include "cluster/plan/identity/producer_ids.h"
#include "cluster/upkeep/supervisor.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

constexpr env::Polling kSpreadPolling{.interval_ns = 2'000'000, .timeout_ns = 2'000'000'000};
constexpr env::Polling kFoundingPolling{.interval_ns = 2'000'000, .timeout_ns = 2'000'000'000};
// Keeps the sum of a timeout and a clock reading in range.
constexpr int64_t kMaxCommitTimeoutNs = 3'600'000'000'000;

absl::Status AfterEarlierSteps(const absl::Status& error, size_t committed, size_t steps) {
  if (committed == 0) return error;
  // Without a reason, so that clients do not take the request for one that had no effect.
  return absl::AbortedError(base::StrCat(
      "the change was applied in part (", committed, " of ", steps,
      " steps), because older nodes cannot apply it at once: ", base::StdView(error.message())));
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
  core.peers.Serve<calls::RunCommand>(
      core.scope, [this](NodeId, Command command, PeerDone<calls::RunCommand> respond) {
        Receive(std::move(command), {}, std::move(respond));
      });
  const auto received = std::make_shared<ReceivedCommits>();  // also held by calls under way
  core.peers.Serve<calls::Commit>(
      core.scope, [this, received](NodeId, CommitRequest request, auto respond) {
        auto command = DecodeCommand(request.command);
        if (!command.ok()) return respond(ImpossibleCommand(command.status()));
        ReceivedCommits::Id id(request.term, request.request_id);
        if (auto answer = received->Begin(id)) return respond(*std::move(answer));
        Receive(*std::move(command), {std::move(request.request_id), request.term},
                [received, call = std::move(id),
                 then = std::move(respond)](ReceivedCommits::Answer answer) mutable {
                  received->End(call, answer);
                  then(std::move(answer));
                });
      });
}

// ---- the sending side ----

void Commands::Run(Command command, Done done) {
  if (absl::Status status = core_.CheckJoined(); !status.ok()) return done(std::move(status));
  if (absl::Status status = FitToAllNodes(core_.metadata()->metadata, command); !status.ok()) {
    return done(std::move(status));
  }
  core_.peers.CallLeader<calls::RunCommand>(
      kControllerGroup, std::move(command),
      [this, then = std::move(done)](const absl::StatusOr<CommandResponse>& response) mutable {
        CountRejection(response.status());
        if (!response.ok()) return then(response.status());
        // The next request to this node has to see the change.
        core_.controller->WhenApplied(
            response->applied,
            [applied = std::move(then), result = response->result]() mutable { applied(result); });
      });
}

void Commands::Run(Command command, const CommitOptions& options, Done done) {
  RunAndView(std::move(command), options,
             [then = std::move(done)](const absl::StatusOr<Outcome>& outcome) mutable {
               if (!outcome.ok()) return then(outcome.status());
               then(outcome->result);
             });
}

void Commands::RunAndView(Command command, const CommitOptions& options, OutcomeDone done) {
  if (absl::Status status = core_.CheckRunning(); !status.ok()) return done(std::move(status));
  core_.loop().Post([this, stopped = core_.scope.stop_flag(), posted = std::move(command), options,
                     then = std::move(done)]() mutable {
    if (*stopped) return then(ShuttingDown());
    Begin(std::move(posted), options, std::move(then));
  });
}

void Commands::Begin(Command command, CommitOptions options, OutcomeDone done) {
  auto place = pending_shares_->Take(options.user);
  if (!place.ok()) return done(place.status());
  done = [lease = *std::move(place),
          then = std::move(done)](absl::StatusOr<Outcome> outcome) mutable {
    lease.reset();
    then(std::move(outcome));
  };
  if (MayWithdrawAccess(command) && !options.dry_run) done = AfterConfirmation(std::move(done));

  options.timeout_ns = std::clamp<int64_t>(options.timeout_ns, 0, kMaxCommitTimeoutNs);
  const int64_t deadline_ns = core_.dependencies.clock->MonotonicNs() + options.timeout_ns;
  std::vector<Command> steps = StepsOf(core_.metadata()->metadata, std::move(command));
  if (steps.size() == 1 && !options.dry_run) {
    return CommitSteps(std::move(steps), 0, deadline_ns, std::move(done));
  }

  // A starting node knows only its last snapshot, by which no command can be judged.
  pending_.WhenInformed(deadline_ns, [this, all = std::move(steps), options, deadline_ns,
                                      then = std::move(done)](absl::Status informed) mutable {
    if (!informed.ok()) return then(std::move(informed));
    absl::StatusOr<Outcome> outcome = Rehearse(all);
    CountRejection(outcome.status());
    if (options.dry_run || !outcome.ok()) return then(std::move(outcome));
    CommitSteps(std::move(all), 0, deadline_ns, std::move(then));
  });
}

Commands::OutcomeDone Commands::AfterConfirmation(OutcomeDone done) {
  return [this, then = std::move(done)](absl::StatusOr<Outcome> outcome) mutable {
    if (!outcome.ok()) return then(std::move(outcome));
    withdrawals_.Confirm([committed = *std::move(outcome),
                          answer = std::move(then)](const absl::Status& confirmed) mutable {
      if (!confirmed.ok()) return answer(confirmed);
      answer(std::move(committed));
    });
  };
}

void Commands::CommitSteps(std::vector<Command> steps, size_t next, int64_t deadline_ns,
                           OutcomeDone done) {
  Command step = std::move(steps[next]);
  pending_.Add(std::move(step), deadline_ns,
               [this, all = std::move(steps), next, deadline_ns,
                then = std::move(done)](const absl::StatusOr<CommandResult>& result) mutable {
                 CountRejection(result.status());
                 if (!result.ok())
                   return then(AfterEarlierSteps(result.status(), next, all.size()));
                 if (next + 1 == all.size()) return then(Outcome{*result, core_.metadata()});
                 CommitSteps(std::move(all), next + 1, deadline_ns, std::move(then));
               });
}

absl::StatusOr<Commands::Outcome> Commands::Rehearse(std::vector<Command> steps) const {
  auto copy = std::make_shared<MetadataView>(*core_.metadata());
  CommandResult result;
  for (Command& step : steps) {
    CAIRN_RETURN_IF_ERROR(FitToAllNodes(copy->metadata, step));
    CAIRN_RETURN_IF_ERROR(Complete(copy->metadata, step));
    CAIRN_RETURN_IF_ERROR(EncodeForLog(step).status());
    CAIRN_ASSIGN_OR_RETURN(result, Apply(copy->metadata, step));
  }
  return Outcome{result, std::move(copy)};
}

void Commands::CountRejection(const absl::Status& status) const {
  if (base::HasReason(status, base::reason::kQuotaExceeded)) {
    core_.quota_counters.AddRejection(QuotaKey::kPartitions);
  }
}

void Commands::StopWaiting() {
  core_.scope.Post([this] { pending_.StopWaiting(); });
}

void Commands::Stop() {
  pending_.Stop();
  withdrawals_.Stop();
}

// ---- the controller's side ----

void Commands::Receive(Command command, Origin origin,
                       absl::AnyInvocable<void(absl::StatusOr<CommandResponse>)> respond) {
  Controller::Done done = [then = std::move(respond)](const absl::StatusOr<CommandResult>& result,
                                                      Offset applied) mutable {
    if (!result.ok()) return then(result.status());
    then(CommandResponse{*result, applied});
  };
  // A client that starts together with the first node must not overtake InitCluster.
  core_.scope.WaitUntil(
      kFoundingPolling,
      [this] { return core_.stopping || !core_.metadata()->metadata.cluster_id.is_nil(); },
      [this, received = std::move(command), from = std::move(origin),
       then = std::move(done)](bool /*founded*/) mutable {
        RunHere(std::move(received), std::move(from), std::move(then));
      });
}

void Commands::RunHere(Command command, Controller::Done done) {
  RunHere(std::move(command), {}, std::move(done));
}

void Commands::RunHere(Command command, Origin origin, Controller::Done done) {
  if (!AddsPartitions(command)) return Propose(std::move(command), origin, std::move(done));
  // Partitions are placed on nodes that answer. Without the wait, a topic that is created right
  // after nodes have joined would acknowledge records with a single replica.
  core_.supervisor->WhenNodesAreHeard(
      [this, waiting = std::move(command), from = std::move(origin),
       then = std::move(done)]() mutable { Propose(std::move(waiting), from, std::move(then)); });
}

void Commands::Propose(Command command, const Origin& origin, Controller::Done done) {
  // The sender of a request from an earlier term may have repeated it since.
  const consensus::RaftReplica& replica = core_.controller->replica();
  const bool leads_same_term = replica.is_leader() && replica.published_term() == origin.term;
  if (!origin.request_id.empty() && !leads_same_term) {
    return done(core_.NoLeader(kControllerGroup), Offset());
  }

  if (const std::optional<Command> jump = ChooseProducerIdJump(command)) {
    return ProposeAfterJump(*jump, std::move(command), origin, std::move(done));
  }
  if (absl::Status status = Complete(core_.metadata()->metadata, command); !status.ok()) {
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

  core_.controller->Propose(command, origin.request_id, std::move(done));
}

std::optional<Command> Commands::ChooseProducerIdJump(const Command& command) const {
  const auto view = core_.metadata();
  env::Random& random = *core_.dependencies.random;
  if (NeedsProducerBase(view->metadata, command)) {
    return ChooseProducerBase(view->metadata, random.Next());
  }

  // No node can tell whether all of them were restored from snapshots before this start.
  const bool is_first_block = std::holds_alternative<AllocateProducerIds>(command) && !has_jumped_;
  if (!is_first_block || !HasProducerBase(view->metadata)) return std::nullopt;
  return ChooseProducerIdSkip(random.Next());
}

void Commands::ProposeAfterJump(const Command& jump, Command command, Origin origin,
                                Controller::Done done) {
  core_.controller->Propose(
      jump, "",
      [this, waiting = std::move(command), from = std::move(origin), then = std::move(done)](
          const absl::StatusOr<CommandResult>& result, Offset applied) mutable {
        if (!result.ok()) return then(result.status(), applied);
        has_jumped_ = true;
        // Posted, so that it does not run inside the controller's call.
        core_.loop().Post([this, next = std::move(waiting), sender = std::move(from),
                           respond = std::move(then)]() mutable {
          if (core_.stopping) return respond(core_.NoLeader(kControllerGroup), Offset());
          Propose(std::move(next), sender, std::move(respond));
        });
      });
}

void Commands::OnControllerLeader(NodeId leader) {
  core_.Event(EventLevel::kInfo, "controller",
              {{"leader", base::StrCat(leader.value())}, {"leader_name", core_.NameOf(leader)}});
  if (leader != core_.id()) return;
  // Posted, so that it does not run inside the replica's call.
  core_.loop().Post([this] {
    if (!core_.controller->replica().is_leader()) return;
    const Offset end = core_.controller->replica().next_offset();
    constexpr int kSkippedBlocks = 16;
    for (int i = 0; skips_producer_ids_ && i < kSkippedBlocks; ++i) {
      RunHere(AllocateProducerIds{.count = kMaxProducerIdBlock},
              [this](const absl::StatusOr<CommandResult>& result, Offset) {
                skips_producer_ids_ = !result.ok();
              });
    }
    // A node that has just started has not applied the commands that formed the cluster.
    core_.controller->WhenApplied(end, core_.scope.Guard([this] { FormCluster(); }));
  });
}

void Commands::FormCluster() {
  if (!core_.controller->replica().is_leader()) return;
  const auto view = core_.metadata();
  // The next leader proposes whatever this one could not commit.
  const auto ignore = [](const absl::StatusOr<CommandResult>&, Offset) {};
  if (view->metadata.cluster_id.is_nil()) {
    InitCluster init;
    init.cluster_id = core_.directory->identity().cluster_id;
    init.node_uuid = core_.directory->identity().node_uuid;
    init.node = core_.options.description;
    init.settings.security = core_.options.security;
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
