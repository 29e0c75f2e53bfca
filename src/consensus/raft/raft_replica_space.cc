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
// While a voter's disk is full, a leader that commits nothing for this long rejects writes.
constexpr int64_t kStalledCommitMs = 1'000;

bool IsBatchOrRun(const log::Entry& entry) {
  return entry.header.kind == log::EntryKind::kBatch || entry.header.kind == log::EntryKind::kRun;
}

}  // namespace

absl::Status RaftReplica::CheckSpace() const {
  if (held_.ok() && !lacks_quorum_space_) return absl::OkStatus();
  return base::MakeError(
      absl::StatusCode::kUnavailable,
      held_.ok()
          ? "the disks of too many replicas are full or failing; reads continue, and writes resume "
            "when "
            "space is available"
          : "the disk of the leader is full; reads continue, and writes resume when space is "
            "available or another replica leads",
      base::reason::kDiskFull);
}

// A new leader serves reads only once its first entry is committed. So control entries may use the
// reserve, and so may the uncommitted batches before them. So may held batches once the leader is
// silent, because a replica with unstored entries can neither stand nor vote for a shorter log.
uint64_t RaftReplica::FreeBytesNeededFor(const std::vector<log::Entry>& entries) const {
  const bool needs_election =
      !held_.ok() && !is_leader() && NowMs() - held_heard_ms_ >= options_.timeouts.election_ms;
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
  if (std::exchange(held_, status).ok()) {
    held_heard_ms_ = NowMs();
    AbandonProposals();
  }
  if (!std::exchange(retries_held_, true)) {
    dependencies_.loop->PostAfter(kHeldWorkRetryNs, [self = shared_from_this()] {
      self->retries_held_ = false;
      if (self->Runs() && !self->pending_.empty()) self->ScheduleDisk();
    });
  }
  AllowEarlyReads();
  return true;
}

void RaftReplica::OnMessageWhileHeld(std::optional<Index> leader_commit) {
  if (leader_commit) held_heard_ms_ = NowMs();
  if (!Runs() || !CommitsWithoutThisDisk(leader_commit.value_or(Index()))) return;
  OnDiskError(std::exchange(held_, absl::OkStatus()));
}

void RaftReplica::AbandonProposals() {
  if (!is_leader()) return;
  const absl::Status why = CheckSpace();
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
  if (!Runs() || !is_leader() || (full.empty() && !lacks_quorum_space_)) return;
  const Configuration configuration = core_->configuration();
  const size_t voters = configuration.voter_count();
  const auto full_voters = static_cast<size_t>(std::ranges::count_if(
      full, [&configuration](NodeId node) { return configuration.IsVoter(node); }));
  // A sole voter notices its own disk.
  const bool affected = voters > 1 && full_voters > 0;
  if (!affected || commit_index_ != stall_.commit || commit_index_ >= core_->last_index()) {
    stall_ = {};
  }
  if (affected && commit_index_ < core_->last_index() && !stall_.since_ms) {
    stall_ = {.commit = commit_index_, .since_ms = NowMs()};
  }
  // The other voters may be down, or a log that uses the reserve has used it up.
  const bool stalled = stall_.since_ms && NowMs() - *stall_.since_ms >= kStalledCommitMs;
  const bool majority_full = affected && voters - full_voters <= voters / 2;
  const bool lacks = stalled || (majority_full && options_.keep_free_bytes == kReservedFreeBytes);
  if (!std::exchange(lacks_quorum_space_, lacks) && lacks) AbandonProposals();
  if (lacks) AllowEarlyReads();
}

}  // namespace cairn::consensus
