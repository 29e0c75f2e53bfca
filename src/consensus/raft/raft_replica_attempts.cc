// RaftReplica: its elections and planned transfers take turns with those of the shard's other
// groups, so that a node begins no more of them than it can finish (docs/adr/0097).
#include <algorithm>
#include <limits>
#include <utility>

#include "consensus/raft/raft_replica.h"

namespace cairn::consensus {
namespace {

// A split vote or a rival with a longer log fails an attempt in a healthy group, too.
constexpr int kElectionsWithNormalPriority = 2;

}  // namespace

// ---- elections ----

bool RaftReplica::AdmitElection() {
  AttemptQueue* const queue = dependencies_.elections;
  const int64_t now_ms = NowMs();
  if (queue == nullptr || !Runs() || !core_->IsElectionDue(now_ms)) return true;

  if (election_.has_begun) EndElection();  // it has timed out
  if (election_.ticket == 0) {
    const auto priority = elections_in_a_row_ < kElectionsWithNormalPriority
                              ? AttemptQueue::Priority::kNormal
                              : AttemptQueue::Priority::kLow;
    election_.since_ms = now_ms;
    queue->SetLacksCpu(dependencies_.counters->cpu_delay.IsStarved(NowMs()));
    election_.ticket = queue->Enter(priority, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->OnElectionAdmitted();
    });
  }

  if (queue->IsAdmitted(election_.ticket)) {
    election_.has_begun = true;
    election_.since_ms = now_ms;
    ++elections_in_a_row_;
    return true;
  }
  // Until then, a leader that returns finds its follower unchanged, which costs no message.
  if (now_ms - election_.since_ms >= options_.timeouts.longest_ms()) core_->ForgetLeader();
  return false;
}

void RaftReplica::OnElectionAdmitted() {
  if (election_.has_begun || !dependencies_.elections->IsAdmitted(election_.ticket)) return;
  dependencies_.loop->Cancel(timer_);
  OnTimer();
}

// A place stands for work in the queues of CPUs and connections. Where those are short, a slow
// election waits for a disk or for a replica that does not answer, and must not hold up others.
bool RaftReplica::ElectionNeedsItsPlace() const {
  const int64_t now_ms = NowMs();
  if (!election_.has_begun) return core_->IsElectionDue(now_ms);

  const RaftState state = core_->state();
  if (state == RaftState::kFollower || core_->own_term_committed()) return false;
  const int64_t age_ms = now_ms - election_.since_ms;
  if (age_ms < options_.timeouts.heartbeat_ms) return true;
  return age_ms < options_.timeouts.longest_ms() && QuorumDelayMs() > TimerGridMs();
}

void RaftReplica::EndElection() {
  const AttemptQueue::Ticket ticket = std::exchange(election_, {}).ticket;
  if (ticket == 0) return;
  dependencies_.elections->SetLacksCpu(dependencies_.counters->cpu_delay.IsStarved(NowMs()));
  dependencies_.elections->Leave(ticket);
}

// ---- transfers ----

void RaftReplica::TransferInTurn(NodeId to, std::string_view reason) {
  AttemptQueue* const queue = dependencies_.transfers;
  if (queue == nullptr) return Transfer(to, reason).IgnoreError();
  if (transfer_.has_begun || !Runs()) return;

  planned_transfer_ = {.to = to, .term = core_->term(), .reason = reason};
  if (transfer_.ticket == 0) {
    queue->SetLacksCpu(dependencies_.counters->cpu_delay.IsStarved(NowMs()));
    transfer_.ticket = queue->Enter(AttemptQueue::Priority::kNormal, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->OnTransferAdmitted();
    });
  }
  if (queue->IsAdmitted(transfer_.ticket)) BeginPlannedTransfer();
}

void RaftReplica::CancelWaitingTransfer() {
  if (!transfer_.has_begun) EndTransfer();
}

void RaftReplica::OnTransferAdmitted() {
  if (transfer_.has_begun || !dependencies_.transfers->IsAdmitted(transfer_.ticket)) return;
  // The follower may have fallen behind since the caller chose it.
  if (SyncOf(planned_transfer_.to) != FollowerSync::kInSync) return EndTransfer();
  BeginPlannedTransfer();
}

void RaftReplica::BeginPlannedTransfer() {
  transfer_.has_begun = true;
  transfer_.since_ms = NowMs();
  if (!Transfer(planned_transfer_.to, planned_transfer_.reason).ok()) return EndTransfer();
  dependencies_.heartbeats->MeasureDelay(planned_transfer_.to, options_.group);
}

// A transfer is complete when the successor has committed an entry. One that has timed out here
// keeps its place while the successor may still find it in its queue.
bool RaftReplica::TransferNeedsItsPlace() const {
  const bool still_leads = LeadsIn(planned_transfer_.term);
  if (!transfer_.has_begun) return still_leads;

  const int64_t age_ms = NowMs() - transfer_.since_ms;
  if (age_ms >= options_.timeouts.longest_ms()) return false;
  if (!still_leads) return core_->TermAt(core_->commit_index()) <= planned_transfer_.term;
  return age_ms < options_.timeouts.election_ms ||
         DelayMs(planned_transfer_.to) > options_.timeouts.heartbeat_ms;
}

void RaftReplica::EndTransfer() {
  const AttemptQueue::Ticket ticket = std::exchange(transfer_, {}).ticket;
  if (ticket == 0) return;
  dependencies_.transfers->SetLacksCpu(dependencies_.counters->cpu_delay.IsStarved(NowMs()));
  dependencies_.transfers->Leave(ticket);
}

// ---- both ----

int64_t RaftReplica::ReviewAttempts(int64_t due_ms) {
  if (election_.ticket != 0 && !ElectionNeedsItsPlace()) EndElection();
  if (transfer_.ticket != 0 && !TransferNeedsItsPlace()) EndTransfer();

  if (election_.ticket != 0 && !election_.has_begun) {
    const bool knows_leader = core_->leader() != NodeId();
    return knows_leader ? election_.since_ms + options_.timeouts.longest_ms()
                        : std::numeric_limits<int64_t>::max();
  }
  const bool has_place = election_.has_begun || transfer_.has_begun;
  return has_place ? std::min(due_ms, NowMs() + options_.timeouts.heartbeat_ms) : due_ms;
}

}  // namespace cairn::consensus
