#include "cluster/loss/loss_acceptance.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "archive/log_extension.h"
#include "base/error_info.h"
#include "base/gather.h"
#include "base/strings.h"
#include "cluster/loss/loss_mark.h"
#include "cluster/loss/sole_voters.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/recovery/log_histories.h"
#include "cluster/plan/recovery/voter_notes.h"
#include "cluster/replicas/arranger.h"
#include "cluster/rollback/history_check.h"
#include "cluster/rollback/readmission.h"
#include "cluster/rollback/rollback_watch.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

// Keeps an answer within kafka::kMaxElements. The next run finds the rest.
constexpr size_t kMaxListedEnds = 10'000;

constexpr size_t kMaxListedProducers = 100;  // of one replica, likewise
constexpr size_t kArchiveLookupsAtOnce = 64;
constexpr int64_t kGapWaitMs = 5'000;  // `cluster why` reports a longer recovery
// For nodes that went back in time, until they have the metadata and have opened their partitions.
constexpr int64_t kStartWaitMs = 15'000;
constexpr int64_t kStartPollNs = 250'000'000;
constexpr int64_t kGiveUpDelayNs = 500'000'000;
// For a replica that loads its records from the archive first.
constexpr env::Polling kReopenPolling{.interval_ns = 100'000'000, .timeout_ns = 3'600'000'000'000};

// On the replica's loop. `hosted` is null for the controller's.
void AddEndOf(const consensus::RaftReplica& replica, const broker::HostedReplica* hosted,
              Term announced, ReplicaEnds& ends) {
  const consensus::ReplicaStatus status = replica.Status();
  if (!status.open) return;

  ReplicaEnd end{
      .group = replica.group(),
      .last = {status.last_term, status.last_index},
      .end_offset = replica.next_offset(),
      .awaits_lost_entries = replica.awaits_lost_entries() || replica.awaits_forgotten_entries(),
      .voters = VotersOf(status.configuration),
      .term = std::max(status.term, announced)};

  const auto term_at = [&replica](Index index) { return replica.TermAt(index); };
  end.history = ReplicaHistory{
      .went_back = replica.went_back(),
      .has_conflict = replica.conflict().has_value(),
      .configuration_index = status.configuration_index,
      .committed = replica.went_back() ? Index() : replica.known_committed(),
      .terms = EncodeTerms(ListTerms(status.first_index, status.last_index, term_at))};

  if (hosted != nullptr && hosted->partition != nullptr && !replica.serves()) {
    end.committed_end.emplace(static_cast<int64_t>(hosted->partition->committed_end().value()));
    for (const auto& producer : hosted->partition->OpenAtEnd()) {
      if (!end.open_producers) end.open_producers.emplace();
      if (end.open_producers->size() < kMaxListedProducers)
        end.open_producers->push_back(producer.open->producer);
    }
  }
  ends.replicas.push_back(std::move(end));
}

NodeId FindStartingNode(const std::map<NodeId, ReplicaEnds>& ends) {
  const auto found = std::ranges::find_if(
      ends, [](const auto& of_node) { return of_node.second.is_starting.value_or(false); });
  return found == ends.end() ? NodeId() : found->first;
}

// Such a replica would elect itself. It stays as it is, and is rebuilt under the new controller.
bool IsFormerSoleController(NodeId node, const ReplicaEnd& end, const LossDecision& decision) {
  return end.went_back() && end.voters == std::vector{node} && end.last != decision.end.last;
}

bool IsGapUnrecorded(const Metadata& metadata, GroupId group, Offset gap_end) {
  const PartitionInfo* const partition = metadata.FindPartition(group);
  const auto end = static_cast<int64_t>(gap_end.value());
  return partition != nullptr && Has(metadata, feature::kRecordedGaps) &&
         !base::Covers(partition->gaps, base::OffsetSpan{end - 1, end});
}

}  // namespace

struct LossAcceptance::Round {
  Round(Request asked, Done then) : request(std::move(asked)), done(std::move(then)) {}
  Round(const Round&) = delete;
  Round& operator=(const Round&) = delete;
  // A node that stops drops its callbacks.
  ~Round() {
    if (done) Finish(ShuttingDown());
  }
  void Finish(absl::StatusOr<std::vector<LossDecision>> result) {
    Done respond = std::exchange(done, nullptr);
    respond(std::move(result));
  }

  Request request;
  Done done;
  bool is_supported = false;  // the nodes know LossChoice
  std::optional<TopicNumber> only = {};
  std::map<NodeId, ReplicaEnds> ends = {};
  std::vector<LossDecision> decisions = {};
  std::string store_failure = {};  // applies to the remaining lookups, too
};

LossAcceptance::LossAcceptance(NodeCore& core, Commands& commands)
    : core_(core), commands_(commands) {
  recorder_.Start();
  core.peers.Serve<calls::ListEnds>(
      core.scope, [this](NodeId, NoPayload, auto respond) { ListEnds(std::move(respond)); });
  core.peers.Listen<calls::AcceptEnds>(core.scope, [this](NodeId, const ReplicaEnds& accepted) {
    for (const ReplicaEnd& end : accepted.replicas) AcceptEnd(end);
  });
  core.peers.Serve<calls::NoteLoss>(core.scope,
                                    [this](NodeId, const LossNotice& notice, auto respond) {
                                      NoteLoss(notice, std::move(respond));
                                    });
}

void LossAcceptance::SetTransactions(std::shared_ptr<LossTransactions> transactions) {
  const base::MutexLock lock(mutex_);
  transactions_ = std::move(transactions);
}

std::shared_ptr<LossTransactions> LossAcceptance::transactions() const {
  const base::MutexLock lock(mutex_);
  return transactions_;
}

std::vector<std::string> LossAcceptance::Troubles() const {
  return {loader_.Trouble(), gaps_.Trouble(),
          SoleVoterTrouble(core_.metadata()->metadata, *core_.host)};
}

void LossAcceptance::ListEnds(absl::AnyInvocable<void(absl::StatusOr<ReplicaEnds>)> done) const {
  std::vector replicas = {core_.ReplicaOf(kControllerGroup)};
  for (const auto& hosted : core_.host->All()) replicas.push_back(hosted->replica);
  std::erase(replicas, nullptr);
  // Those without a leader come first.
  std::stable_partition(replicas.begin(), replicas.end(), [](const auto& replica) {
    return replica->awaits_lost_entries() || replica->leader() == NodeId() || replica->conflict();
  });
  replicas.resize(std::min(replicas.size(), kMaxListedEnds));

  ReplicaEnds first{loader_.Waiting()};
  if (core_.readmission->is_starting()) first.is_starting.emplace(true);
  auto stamp = [this, then = std::move(done)](ReplicaEnds listed) mutable {
    if (core_.stopping) return then(ShuttingDown());
    StampTerms(core_, listed);
    then(std::move(listed));
  };
  const base::Gather<ReplicaEnds> ends(
      env::On(core_.host->opener(kControllerGroup), std::move(stamp)), std::move(first));

  for (const auto& replica : replicas) {
    const Term announced = core_.leaders.Find(replica->group()).term;
    core_.host->executors(replica->group())
        .loop->Post(
            ends.Part([replica, announced, hosted = core_.host->Find(replica->group())](
                          ReplicaEnds& all) { AddEndOf(*replica, hosted.get(), announced, all); }));
  }
}

void LossAcceptance::NoteLoss(const LossNotice& notice,
                              absl::AnyInvocable<void(absl::Status)> done) {
  for (const GroupId group : notice.groups) loader_.Choose(group, notice.choice);
  const base::Gather<absl::Status> marked(std::move(done));
  for (const ReplicaEnd& best : notice.elected) {
    MarkLoss(best, notice.choice,
             marked.Part([](absl::Status& all, const absl::Status& one) { all.Update(one); }));
  }
  for (const ReplicaEnd& best : notice.rebuilt.value_or(std::vector<ReplicaEnd>())) {
    if (best.group != kControllerGroup) {
      core_.arranger->Rebuild(best.group, {.term = best.term + 1, .index = best.last.index});
    } else if (!core_.controller->replica().went_back()) {
      // The node starts again, so the command must have its answer first.
      core_.rollback->GiveUpHistory(kGiveUpDelayNs);
    }
  }
}

void LossAcceptance::MarkLoss(const ReplicaEnd& best, LossChoice choice,
                              absl::AnyInvocable<void(absl::Status)> done) {
  const GroupId group = best.group;
  const auto replica = core_.ReplicaOf(group);
  if (replica == nullptr) return done(absl::OkStatus());
  const bool takes_over = group == kControllerGroup && best.voters == std::vector{core_.id()} &&
                          !replica->Status().configuration.IsSoleVoter(core_.id());
  if (takes_over) return BecomeSoleController(best.term + kUnseenTerms, std::move(done));

  const Term term = std::max(best.term, replica->published_term());
  const bool leaves_gap = choice.leaves_gap && TakesLossGap(core_.metadata()->metadata, group);
  consensus::StableStore::Changes changes(group);
  changes.SetAcceptedLoss(LossMark(term + 1, best.end_offset, leaves_gap));
  // From here on, it is a replica that may have lost entries, in a term that it cannot have used.
  if (replica->went_back() && best.voters == std::vector{core_.id()}) {
    changes.SetVote(term + 1, NodeId());
  } else if (replica->went_back()) {
    changes.SetLostTerm(term);
  }

  auto reopen = [this, group, replica,
                 then = std::move(done)](const absl::Status& written) mutable {
    if (!written.ok()) return then(written);
    if (group == kControllerGroup) {
      commands_.SkipLostProducerIds();
      if (replica->went_back()) return replica->Reload(std::move(then));
      return then(absl::OkStatus());
    }
    core_.arranger->Reopen(group);
    then(absl::OkStatus());
  };
  core_.stable->Write(std::move(changes), core_.loop(), core_.scope.Guard(std::move(reopen)));
}

// No controller can order this, as it does for a partition.
void LossAcceptance::BecomeSoleController(Term term, absl::AnyInvocable<void(absl::Status)> done) {
  const auto replica = core_.controller->shared_replica();
  const consensus::ReplicaStatus status = replica->Status();
  const consensus::CoreState state{
      .term = status.term,
      .last_index = status.last_index,
      .configurations = {{status.configuration_index, status.configuration}}};
  auto reload = core_.scope.Bind(
      [this, replica, then = std::move(done)](const absl::Status& written) mutable {
        if (!written.ok()) return then(written);
        commands_.SkipLostProducerIds();
        replica->Reload(std::move(then));
      });

  core_.stable->executor().Post(
      core_.scope.Guard([this, term, state, then = std::move(reload)]() mutable {
        consensus::StableStore::Changes changes(kControllerGroup);
        changes.SetAcceptedLoss(LossMark(term, Offset(), /*leaves_gap=*/false));
        absl::Status written = consensus::Force({.self = core_.id(), .term = term}, state,
                                                /*damaged=*/false, *core_.stable, kControllerGroup)
                                   .status();
        if (written.ok()) written = core_.stable->WriteNow(std::move(changes));
        then(std::move(written));
      }));
}

void LossAcceptance::AcceptEnd(const ReplicaEnd& best) {
  const auto is_running = [this, group = best.group] {
    return core_.ReplicaOf(group) != nullptr && !core_.arranger->IsRemoving(group);
  };
  core_.scope.WaitUntil(kReopenPolling, is_running, [this, best](bool /*runs*/) {
    const auto replica = core_.ReplicaOf(best.group);
    if (replica == nullptr || replica->went_back()) return;
    if (replica->awaits_lost_entries()) {
      core_.Event(EventLevel::kWarn, "possible loss accepted",
                  {{"group", core_.metadata()->metadata.GroupText(best.group)},
                   {"end_offset", base::StrCat(best.end_offset.value())}});
    }
    // By way of the opener, which may be about to start the replica.
    core_.host->opener(best.group)
        .Post(env::On(*core_.host->executors(best.group).loop,
                      [replica, last = best.last] { replica->AcceptLoss(last); }));
  });
}

void LossAcceptance::Accept(Request request, Done done) {
  const auto view = core_.metadata();
  absl::Status status = request.topic.empty() ? core_.CheckJoined() : core_.CheckMember();
  // Only the nodes that answer take part. A change of the metadata has its own check.
  std::vector<NodeId> absent(request.without.begin(), request.without.end());
  for (const auto& [id, node] : view->metadata.nodes) {
    if (node.state == NodeState::kDead) absent.push_back(id);
  }
  const bool chooses = request.keep != NodeId();
  status.Update(
      Require(view->metadata, chooses ? feature::kRollbacks : feature::kAcceptLoss, absent));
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

  const auto round = std::make_shared<Round>(std::move(request), std::move(done));
  round->is_supported = Require(view->metadata, feature::kLossGaps, absent).ok();
  round->only = only;
  core_.scope.Post([this, round] { Plan(round, core_.NowMs() + kStartWaitMs); });
}

void LossAcceptance::Plan(const SharedRound& round, int64_t deadline_ms) {
  // The plan names the voters that do not answer.
  CollectEnds(core_, [this, round, deadline_ms](EndsOfNodes ends) {
    round->ends = std::move(ends);
    const auto view = core_.metadata();
    const Request& request = round->request;
    if (request.keep != NodeId() && !round->ends.contains(request.keep)) {
      return round->Finish(absl::FailedPreconditionError(
          base::StrCat("nothing was changed, because ", core_.NodeText(request.keep),
                       " does not answer, or is no member")));
    }
    std::vector<LossDecision>& decisions = round->decisions;
    decisions = PlanLoss(view->metadata, round->ends, request.without, request.keep);
    if (round->only) KeepTopic(view->metadata, *round->only, decisions);
    const NodeId starting = FindStartingNode(round->ends);

    // A starting node lists no partition, and other metadata may have other partitions.
    const bool has_controller = !decisions.empty() && decisions[0].end.group == kControllerGroup;
    if (has_controller && (starting != NodeId() || !decisions[0].rebuilt.empty())) {
      decisions.resize(1);
      decisions.front().precedes_partitions = true;
      return CompareArchive(round, 0);
    }
    if (starting == NodeId()) return CompareArchive(round, 0);
    if (core_.NowMs() < deadline_ms) {
      core_.scope.After(kStartPollNs, [this, round, deadline_ms] { Plan(round, deadline_ms); });
      return;
    }
    round->Finish(absl::FailedPreconditionError(base::StrCat(
        "nothing was changed, because ", core_.NodeText(starting),
        " went back in time and has not opened its partitions yet; try again, and give no topic "
        "if the cluster has no controller")));
  });
}

void LossAcceptance::CompareArchive(const SharedRound& round, size_t first) {
  std::vector<LossDecision>& decisions = round->decisions;
  const bool uses_archive = round->is_supported && round->request.choice.loads_archive;
  if (first == decisions.size() || !uses_archive) return NameTransactions(round);

  const size_t end = std::min(first + kArchiveLookupsAtOnce, decisions.size());
  const base::Gather<bool> compared(
      [this, round, end](bool /*unused*/) { CompareArchive(round, end); });
  for (size_t i = first; i < end; ++i) {
    LossDecision& decision = decisions[i];
    if (!decision.continues()) continue;
    decision.archive_error = round->store_failure;
    if (!decision.continues()) continue;
    archive_.FindRange(
        decision.end.group, decision.end.end_offset,
        compared.Part(
            [round, &decision](bool /*unused*/, const absl::StatusOr<LossArchive::Range>& chain) {
              if (!chain.ok()) {
                decision.archive_error = std::string(chain.status().message());
                const bool affects_all_groups =
                    !absl::IsDataLoss(chain.status()) && !absl::IsOutOfRange(chain.status());
                if (affects_all_groups) round->store_failure = decision.archive_error;
              } else if (archive::IsAhead(chain->end, decision.end.last.term,
                                          decision.end.last.index)) {
                decision.archived_end = chain->end.offset;
              }
            }));
  }
}

void LossAcceptance::NameTransactions(const SharedRound& round) {
  const auto view = core_.metadata();
  for (LossDecision& one : round->decisions) {
    const bool has_gap = round->is_supported && round->request.choice.leaves_gap &&
                         TakesLossGap(view->metadata, one.end.group);
    one.next_offset = has_gap ? log::OffsetAfterLossGap(one.kept_end()) : one.kept_end();
  }
  auto then = [this, round](std::vector<LossDecision> named) {
    if (round->request.dry_run) return round->Finish(std::move(named));
    round->decisions = std::move(named);
    SendNotices(round);
  };
  const auto coordinators = transactions();
  if (coordinators == nullptr || round->decisions.empty()) return then(std::move(round->decisions));
  coordinators->Name(std::move(round->decisions), core_.scope.Bind(std::move(then)));
}

// No replica may be elected before all of them know of the loss.
void LossAcceptance::SendNotices(const SharedRound& round) {
  if (!round->is_supported) return Announce(round);
  std::map<GroupId, const LossDecision*> continuing;
  for (const LossDecision& one : round->decisions) {
    if (!one.archive_error.empty()) {
      return round->Finish(base::MakeError(
          absl::StatusCode::kFailedPrecondition,
          base::StrCat("nothing was changed, because the archive may have more records, and cannot "
                       "be read: ",
                       one.archive_error, "; restore access to it, or use --without-archive"),
          base::reason::kArchiveUnreachable));
    }
    if (one.continues()) continuing[one.end.group] = &one;
  }

  const base::Gather<absl::Status> noted(
      core_.scope.Bind([this, round](const absl::Status& status) {
        if (!status.ok()) return round->Finish(status);
        Announce(round);
      }));

  for (const auto& [node, ends] : round->ends) {
    LossNotice notice{.choice = round->request.choice};
    for (const ReplicaEnd& end : ends.replicas) {
      const auto found = continuing.find(end.group);
      if (found == continuing.end()) continue;
      const LossDecision& decision = *found->second;
      notice.groups.push_back(end.group);

      if (Contains(decision.rebuilt, node)) {
        if (!notice.rebuilt) notice.rebuilt.emplace();
        notice.rebuilt->push_back(decision.end);
      } else if (decision.continues_alone && end.group == kControllerGroup) {
        if (node != decision.source) continue;
        notice.elected.push_back(decision.end);
        notice.elected.back().voters = {node};
      } else if (!decision.continues_alone && !decision.end.awaits_archive &&
                 !IsFormerSoleController(node, end, decision)) {
        notice.elected.push_back(decision.end);
      }
    }

    if (notice.groups.empty()) continue;
    core_.CallNode<calls::NoteLoss>(
        node, std::move(notice),
        noted.Part([](absl::Status& all, const absl::Status& one) { all.Update(one); }));
  }
}

void LossAcceptance::Announce(const SharedRound& round) {
  std::map<NodeId, ReplicaEnds> accepted;
  for (const LossDecision& decision : round->decisions) {
    if (!decision.continues() || decision.continues_alone) continue;
    for (const NodeId voter : decision.end.voters) {
      if (round->ends.contains(voter)) accepted[voter].replicas.push_back(decision.end);
    }
  }

  std::optional<RecoverPartitions> recovery = RecoveryOf(round->decisions);
  const base::Gather<absl::Status> announced(
      core_.scope.Bind([this, round](const absl::Status& status) {
        if (!status.ok()) return round->Finish(status);
        AwaitGaps(round, core_.NowMs() + kGapWaitMs);
      }));
  if (recovery) {
    // A node that the operator has given up, and that could not apply the command, is fenced too.
    const auto view = core_.metadata();
    for (const NodeId node : round->request.without) {
      const bool is_unlisted =
          view->metadata.FindNode(node) != nullptr && !Contains(recovery->nodes, node);
      if (is_unlisted && !Supports(view->metadata, node, recovery->Needs())) {
        recovery->nodes.push_back(node);
      }
    }
    commands_.Run(
        *std::move(recovery), CommitOptions(),
        announced.Part([](absl::Status& all, const absl::StatusOr<CommandResult>& applied) {
          all.Update(applied.status());
        }));
  }

  for (auto& [node, of_node] : accepted) {
    core_.CallNode<calls::AcceptEnds>(
        node, std::move(of_node),
        announced.Part([](absl::Status& all, const absl::Status& one) { all.Update(one); }));
  }
}

// A transaction that begins before the gap is fenced, so the operator's next step should come
// later.
void LossAcceptance::AwaitGaps(const SharedRound& round, int64_t deadline_ms) {
  std::map<NodeId, std::map<GroupId, Offset>> gaps;
  for (const LossDecision& one : round->decisions) {
    if (one.continues() && one.next_offset > one.kept_end())
      gaps[one.source][one.end.group] = one.next_offset;
  }

  const base::Gather<size_t> missing(core_.scope.Bind([this, round, deadline_ms](size_t count) {
    if (count == 0 || core_.NowMs() >= deadline_ms)
      return round->Finish(std::move(round->decisions));
    core_.scope.After(kReopenPolling.interval_ns,
                      [this, round, deadline_ms] { AwaitGaps(round, deadline_ms); });
  }));

  // The operator's next look at a lag must not count the gap.
  const auto view = core_.metadata();
  for (const auto& [node, of_node] : gaps) {
    for (const auto& [group, end] : of_node) {
      if (IsGapUnrecorded(view->metadata, group, end)) ++*missing;
    }
  }

  for (auto& [node, of_node] : gaps) {
    auto count_missing = [due = std::move(of_node)](size_t& count,
                                                    const absl::StatusOr<ReplicaEnds>& ends) {
      count += due.size();
      // The gaps of a node that does not answer count as missing.
      if (!ends.ok()) return;
      for (const ReplicaEnd& end : ends->replicas) {
        const auto gap = due.find(end.group);
        if (gap != due.end() && end.end_offset >= gap->second) --count;
      }
    };
    core_.peers.Call<calls::ListEnds>(node, {}, missing.Part(std::move(count_missing)));
  }
}

}  // namespace cairn::cluster
