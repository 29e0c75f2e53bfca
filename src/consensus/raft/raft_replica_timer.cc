// RaftReplica: its timer, and how long it waits for its peers. Overload must cause no elections,
// because they would add to it (docs/adr/0059).
#include <algorithm>
#include <functional>
#include <limits>
#include <utility>
#include <vector>

#include "consensus/peer/peer_outbox.h"
#include "consensus/raft/raft_replica.h"
#include "env/ownership.h"

namespace cairn::consensus {
namespace {

// A later timer fires after this long, checks the time, and is set again.
constexpr int64_t kLongestTimerMs = 60'000;
// How often a replica reads the clock within a heartbeat interval, at most.
constexpr int64_t kTimersPerHeartbeat = 4;
// Up to so many elections in a row have the usual timeout, because a split vote is no overload.
constexpr int kElectionsWithoutBackoff = 2;
constexpr int kMaxElectionDoublings = 3;
// An election takes two round trips, and should end before the next candidate's timeout.
constexpr int64_t kDelaysPerTimeout = 4;
// A voter first finishes the sync that is under way, and then that of its vote.
constexpr int64_t kSyncsPerVote = 2;
constexpr int64_t kMaxVoteWaitMs = 30'000;
// A follower that does not answer gets its next heartbeat after this part of its silence. So a
// node that opens thousands of replicas is not kept busy with heartbeats for the others.
constexpr int64_t kSilencePerPause = 4;

}  // namespace

int64_t RaftReplica::TimerGridMs() const {
  return std::max<int64_t>(options_.timeouts.heartbeat_ms / kTimersPerHeartbeat, 1);
}

// The timers of all groups of a node fire at the same few instants, and those of its leaders at one
// instant per heartbeat interval, so that they share wake-ups and writes. The instants differ from
// node to node, so that elections do not collide.
int64_t RaftReplica::RoundUpDeadline(int64_t due_ms) const {
  const bool leads = core_->state() == RaftState::kLeader;
  const int64_t grid = leads ? options_.timeouts.heartbeat_ms : TimerGridMs();
  if (due_ms > std::numeric_limits<int64_t>::max() - grid) return due_ms;
  const int64_t phase = int64_t{options_.self.value()} * 7 % grid;
  return (due_ms - phase + grid - 1) / grid * grid + phase;
}

int64_t RaftReplica::ElectionTimeoutMs() const {
  const RaftTimeouts& timeouts = options_.timeouts;
  const NodeId leader = core_->state() == RaftState::kFollower ? core_->leader() : NodeId();
  const int64_t usual_ms = dependencies_.heartbeats == nullptr
                               ? timeouts.election_ms
                               : dependencies_.heartbeats->ElectionTimeoutMs(leader);
  const int doublings =
      std::clamp(failed_elections_ - kElectionsWithoutBackoff, 0, kMaxElectionDoublings);
  const int64_t timeout_ms = std::min(usual_ms << doublings, timeouts.longest_ms());
  // A follower may find a faster leader, but no election is faster than a majority.
  if (leader.value() != 0) return timeout_ms;
  // A pre-vote needs no sync, and its next round finds out when a hung disk works again.
  const bool awaits_votes = core_->state() != RaftState::kLeader && core_->term() > decided_term_;
  const int64_t stall_ms =
      awaits_votes ? dependencies_.counters->disks.BestPeerStallMs(NowMs()) : 0;
  const int64_t vote_ms = std::min(kSyncsPerVote * stall_ms, kMaxVoteWaitMs);
  return std::max({timeout_ms, kDelaysPerTimeout * QuorumDelayMs(), vote_ms});
}

// The controller's group never quiesces, and does not use the shard's connections.
int64_t RaftReplica::DelayMs(NodeId peer) const {
  if (!options_.quiesces || dependencies_.heartbeats == nullptr) return 0;
  return dependencies_.heartbeats->DelayMs(peer);
}

int64_t RaftReplica::QuorumDelayMs() const {
  if (dependencies_.heartbeats == nullptr || !dependencies_.heartbeats->MeasuresDelays()) return 0;
  const Configuration configuration = core_->configuration();
  std::vector<int64_t> delays_ms;
  for (const Member& member : configuration.members()) {
    if (member.role == MemberRole::kVoter && HearsNodeOf(member.node))
      delays_ms.push_back(DelayMs(member.node));
  }
  const size_t needed = configuration.voter_count() / 2;
  if (needed == 0 || delays_ms.size() < needed) return 0;
  std::ranges::sort(delays_ms);
  return delays_ms[needed - 1];
}

int64_t RaftReplica::HeartbeatPauseMs(NodeId node, const PeerOutbox& outbox) const {
  if (!options_.quiesces || !HearsNodeOf(node)) return 0;
  if (outbox.SilentMs() == 0) return DelayMs(node);
  // The message is much more likely queued than dropped, and the node has no CPU for another one.
  if (core_->IsIdle() && dependencies_.counters->cpu_delay.IsStarved(NowMs())) {
    return std::max(DelayMs(node), options_.timeouts.longest_ms());
  }
  const int64_t backoff_ms =
      std::min(outbox.SilentSinceWakeMs() / kSilencePerPause, 2 * options_.timeouts.election_ms);
  return std::max(DelayMs(node), backoff_ms);
}

// Thousands of timers that only wait for a slow node would starve this one.
int64_t RaftReplica::NextHeartbeatMs() const {
  if (!Runs() || core_->state() != RaftState::kLeader || !core_->IsIdle()) return 0;
  std::optional<int64_t> next_ms;
  for (const auto& [node, outbox] : outboxes_) {
    if (IsAtRest(node, *outbox)) continue;
    const int64_t pause_ms = HeartbeatPauseMs(node, *outbox);
    if (outbox->SilentMs() == 0 || pause_ms <= options_.timeouts.heartbeat_ms) return 0;
    const int64_t due_ms = outbox->sent_ms() + std::min(pause_ms, options_.timeouts.longest_ms());
    next_ms = std::min(next_ms.value_or(due_ms), due_ms);
  }
  return next_ms.value_or(0);
}

void RaftReplica::MeasureDelays() {
  if (!options_.quiesces || dependencies_.heartbeats == nullptr) return;
  for (const auto& [node, outbox] : outboxes_) {
    if (outbox->SilentMs() > options_.timeouts.heartbeat_ms / 2)
      dependencies_.heartbeats->MeasureDelay(node, options_.group);
  }
  if (!Runs() || core_->state() != RaftState::kCandidate) return;
  const Configuration configuration = core_->configuration();
  for (const Member& member : configuration.members())
    dependencies_.heartbeats->MeasureDelay(member.node, options_.group);
}

// The group's own messages may wait behind data, but not forever.
void RaftReplica::CreditNodeHeartbeats() {
  const NodeId trusted = quiescence_.trusted_leader();
  if (trusted.value() == 0) return;
  core_->RestartElectionTimer(quiescence_.LeaderHeardMs(dependencies_.heartbeats->HeardMs(trusted),
                                                        options_.timeouts.longest_ms()));
}

void RaftReplica::CreditFollowers() {
  for (const auto& [node, outbox] : outboxes_) {
    if (outbox->quiesced() && HearsNodeOf(node)) core_->NoteContact(node, NowMs());
  }

  const auto is_late = [this](const auto& outbox) {
    return std::max(outbox.second->SilentMs(), DelayMs(outbox.first)) >
           options_.timeouts.heartbeat_ms;
  };
  if (!Runs() || core_->state() != RaftState::kLeader || std::ranges::none_of(outboxes_, is_late))
    return;
  const Configuration configuration = core_->configuration();
  const size_t needed = configuration.voter_count() / 2;
  // The engine stops pipelining to a follower that has not answered since the timer's start. So a
  // needless restart would make the next entries wait for a heartbeat.
  const auto prompt_voters = std::ranges::count_if(outboxes_, [&](const auto& outbox) {
    return configuration.IsVoter(outbox.first) && !is_late(outbox);
  });
  if (static_cast<size_t>(prompt_voters) >= needed) return;

  std::vector<int64_t> heard_ms;
  for (const auto& [node, outbox] : outboxes_) {
    const int64_t silent_ms = outbox->SilentMs();
    // The measurement of a delay begins up to two heartbeat intervals after the message.
    const bool is_queued = silent_ms <= DelayMs(node) + 2 * options_.timeouts.heartbeat_ms;
    const bool is_trusted =
        outbox->answered_since_wake() && silent_ms < options_.timeouts.longest_ms();
    if (configuration.IsVoter(node) && HearsNodeOf(node) && (is_queued || is_trusted)) {
      heard_ms.push_back(dependencies_.heartbeats->HeardMs(node));
    }
  }
  if (heard_ms.size() < needed) return;
  std::ranges::sort(heard_ms, std::greater());
  core_->RestartElectionTimer(heard_ms[needed - 1]);
}

void RaftReplica::ArmTimer() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  WakeAsLeader();
  const int64_t timeout_ms = ElectionTimeoutMs();
  core_->SetElectionTimeout(timeout_ms);
  // The core of a woken leader takes its heartbeats for overdue.
  const int64_t wanted_ms =
      std::max({core_->deadline_ms(), quiescence_.woken_ms() + 1, NextHeartbeatMs()});
  const int64_t due = RoundUpDeadline(ReviewAttempts(wanted_ms));
  if (timer_ != 0 && timer_ms_ <= due) return;  // it fires early and is set again
  dependencies_.loop->Cancel(timer_);
  timer_ms_ = due;
  // A replica that must not stand for election has an infinite deadline. A timeout beyond the usual
  // limit follows a delay, which may end sooner.
  const int64_t limit_ms = options_.timeouts.longest_ms();
  const int64_t delay_ms =
      std::clamp<int64_t>(due - NowMs(), 1, timeout_ms > limit_ms ? limit_ms : kLongestTimerMs);
  timer_ = dependencies_.loop->PostAfter(delay_ms * 1'000'000, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->OnTimer();
  });
}

void RaftReplica::OnTimer() {
  timer_ = 0;
  // After a stall of this node, messages may wait to be read. That excuses one timeout.
  const int64_t late_ms = NowMs() - std::exchange(timer_ms_, INT64_MAX);
  timer_was_late_ = !timer_was_late_ && late_ms > options_.timeouts.heartbeat_ms;
  if (!Runs() && phase_ != ReplicaPhase::kStepsAside) return;
  if (HearsNodeOf(quiescence_.quiesced_by()) || QuiesceAsLeader()) {
    EndElection();
    if (transfer_.has_begun) EndTransfer();
    return;
  }
  CreditNodeHeartbeats();
  CreditFollowers();
  const int64_t timeout_ms = ElectionTimeoutMs();
  core_->SetElectionTimeout(timeout_ms);
  if (core_->leader().value() != 0 && timer_was_late_) {
    core_->RestartElectionTimer(NowMs() - timeout_ms + options_.timeouts.heartbeat_ms);
  }
  // No peer can answer a vote that is not stored yet.
  if (stable_write_ && core_->state() == RaftState::kCandidate)
    core_->RestartElectionTimer(NowMs());
  CreditDisk();
  const auto reasons = ReasonsFor(ElectionReasons::Event::kTimer);
  if (AdmitElection()) {
    if (core_->IsElectionDue(NowMs())) decided_term_ = core_->term();
    core_->Tick(NowMs());
  }
  Drain(reasons);
  MeasureDelays();
}

}  // namespace cairn::consensus
