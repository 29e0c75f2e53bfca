#include "cluster/loss/loss_acceptance.h"

#include <algorithm>
#include <utility>

#include "base/gather.h"
#include "base/strings.h"
#include "cluster/loss/loss_mark.h"
#include "cluster/loss/sole_voters.h"
#include "cluster/peers/peer_calls.h"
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

}  // namespace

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

}  // namespace cairn::cluster
