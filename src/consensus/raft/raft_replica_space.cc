// RaftReplica: keeps a Raft group readable while too many of its disks are full
// (docs/adr/0039-full-replicas-stay-in-their-group.md).
#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <utility>

#include "base/error_info.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::consensus {
namespace {

// Well below the time after which the core gives up on a disk that completes nothing.
constexpr int64_t kHeldWorkRetryNs = 200'000'000;

bool IsBatchOrRun(const log::Entry& entry) {
  return entry.header.kind == log::EntryKind::kBatch || entry.header.kind == log::EntryKind::kRun;
}

}  // namespace

// A new leader serves reads only once its first entry is committed. So control entries may use the
// reserve, and so may the uncommitted batches before them. So may held batches once the leader is
// silent, because a replica with unstored entries can neither stand nor vote for a shorter log.
uint64_t RaftReplica::FreeBytesNeededFor(const std::vector<log::Entry>& entries) const {
  const bool needs_election =
      !is_leader() && space_.HeldWithoutLeaderMs(NowMs()) >= options_.timeouts.election_ms;
  if (!needs_election && std::ranges::all_of(entries, IsBatchOrRun))
    return options_.keep_free_bytes;
  uint64_t batch_bytes = 0;
  for (const log::Entry& entry : entries)
    batch_bytes += IsBatchOrRun(entry) ? entry.size_bytes() : 0;
  return batch_bytes == 0 ? 0
                          : std::min(options_.keep_free_bytes, kLastReservedBytes + batch_bytes);
}

bool RaftReplica::CommitsWithoutThisDisk(Index leader_commit) const {
  if (std::max(commit_index_, leader_commit) > persisted_) return true;
  const Configuration configuration = core_->configuration();
  const auto ahead = std::ranges::count_if(configuration.members(), [this](const Member& member) {
    return member.role == MemberRole::kVoter && member.node != options_.self &&
           core_->MatchIndex(member.node).value_or(Index()) > persisted_;
  });
  return static_cast<size_t>(ahead) > configuration.voter_count() / 2;
}

// To the core this looks like a slow disk. Only uncommitted entries are held, so the leader's
// limits bound them.
bool RaftReplica::Hold(const LogWork& work, const absl::Status& status) {
  const auto info = base::GetErrorInfo(status);
  const bool full = absl::IsResourceExhausted(status) &&
                    !(info && info->reason == base::reason::kOutOfDescriptors);
  if (!full || !Runs() || log_->failed() || resetting_ || work.entries.empty() ||
      core_->configuration().IsSoleVoter(options_.self) || CommitsWithoutThisDisk(Index())) {
    return false;
  }
  const LogWork later = std::exchange(pending_, work);
  if (const auto cut = later.truncate_from) {
    std::erase_if(pending_.entries,
                  [cut](const log::Entry& entry) { return entry.header.index >= *cut; });
    if (pending_.entries.empty()) {
      pending_.truncate_from = std::min(work.truncate_from.value_or(*cut), *cut);
    }
  }
  std::ranges::copy(later.entries, std::back_inserter(pending_.entries));
  dependencies_.counters->no_space = true;
  if (space_.Hold(status, NowMs())) AbandonProposals();
  if (space_.StartRetryTimer()) {
    dependencies_.loop->PostAfter(kHeldWorkRetryNs, [self = shared_from_this()] {
      self->space_.OnRetryTimer();
      if (self->Runs() && !self->pending_.empty()) self->ScheduleDisk();
    });
  }
  AllowEarlyReads();
  return true;
}

void RaftReplica::OnMessageWhileHeld(std::optional<Index> leader_commit) {
  if (leader_commit) space_.NoteLeaderHeard(NowMs());
  if (!Runs() || !CommitsWithoutThisDisk(leader_commit.value_or(Index()))) return;
  OnDiskError(space_.Release());
}

void RaftReplica::AbandonProposals() {
  if (!is_leader()) return;
  const absl::Status why = space_.Check();
  owner_.OnAbandoned(why);
  traces_.Abandon(why);
}

// Without this, a new leader whose first entry finds no space would serve no reads.
void RaftReplica::AllowEarlyReads() {
  if (!is_leader() || serves_reads()) return;
  core_->AllowEarlyReads(NowMs());
  PublishCommitted();
  Drain();
}

void RaftReplica::NoteFullDisks(const std::set<NodeId>& full) {
  if (!Runs() || !is_leader() || (full.empty() && !space_.quorum_lacks_space())) return;
  const Configuration configuration = core_->configuration();
  const auto full_voters = static_cast<size_t>(std::ranges::count_if(
      full, [&configuration](NodeId node) { return configuration.IsVoter(node); }));
  const SpaceShortage::Quorum quorum{
      .voters = configuration.voter_count(),
      .full_voters = full_voters,
      .commit = commit_index_,
      .last = core_->last_index(),
      .uses_reserve = options_.keep_free_bytes != kReservedFreeBytes};
  if (space_.JudgeQuorum(quorum, NowMs())) AbandonProposals();
  if (space_.quorum_lacks_space()) AllowEarlyReads();
}

}  // namespace cairn::consensus
