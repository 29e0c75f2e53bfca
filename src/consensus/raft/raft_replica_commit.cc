// RaftReplica: publishes what is committed, and answers linearizable reads.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "consensus/raft/raft_replica.h"

namespace cairn::consensus {
namespace {

// The pause before the end of the last committed entry is read again.
constexpr int64_t kPublishPauseNs = 500'000'000;

}  // namespace

std::optional<Offset> RaftReplica::KnownEndOf(Index index) const {
  if (!ends_.empty() && index >= ends_.front().index) {
    return ends_[index - ends_.front().index].end;
  }
  if (read_end_ && read_end_->index == index) return read_end_->end;
  const log::LogStart first = log_->first();
  return index < first.index ? std::optional(first.offset) : std::nullopt;
}

// Reads on the reader's executor. The loop may be running on a thread of a client or of the
// network, and a hung disk must not stop those threads.
void RaftReplica::ReadEndOf(Index index) {
  if (std::exchange(reads_end_, true)) return;
  ReadEntries(index, index + 1, 1,
              [self = shared_from_this(), epoch = epoch_, index](
                  const absl::StatusOr<std::vector<log::Entry>>& entries, uint64_t /*cold_bytes*/) {
                if (epoch != self->epoch_) return;
                self->reads_end_ = false;
                if (entries.ok() && !entries->empty()) {
                  self->read_end_ = {index, entries->front().header.end_offset()};
                } else if (index == self->committed_here()) {
                  // Damage is reported by the reads that meet it. Other faults may pass, so try
                  // again.
                  if (!absl::IsDataLoss(entries.status())) self->PublishLater();
                  return;
                }
                self->PublishCommitted();
              });
}

void RaftReplica::AdvanceCommit(Index index) {
  commit_index_ = std::max(commit_index_, index);
  traces_.OnCommitted(index);
  PublishCommitted();
  if (is_leader()) TellFollowersOfCommit();
}

// Readers read the local log, so committed entries are published only when this disk has them.
void RaftReplica::PublishCommitted() {
  const Index readable = std::min(commit_index_, persisted_);
  if (readable.value() == 0 || resetting_) return;
  if (readable > noted_ && !went_back()) {
    noted_ = readable;
    dependencies_.stable->NoteCommitted(options_.group, readable);
  }
  const std::optional<Offset> end = KnownEndOf(readable);
  if (!end) return ReadEndOf(readable);
  while (!ends_.empty() && ends_.front().index < readable) ends_.pop_front();
  if (*end > high_watermark_ || !has_published_) {
    has_published_ = true;
    high_watermark_ = std::max(high_watermark_, *end);
    owner_.OnCommitted(high_watermark_);
  }
  if (!caught_up_ && HasCaughtUp(readable)) {
    caught_up_ = true;
    owner_.OnCaughtUp();
  }
  // Each leader begins with an entry of its own term, which follows all committed entries.
  if (core_ != nullptr && readable == commit_index_ && core_->leader().value() != 0 &&
      core_->TermAt(readable) == core_->term()) {
    end_heard_.store(true, std::memory_order_release);
  }
  if (core_ != nullptr && core_->may_read() && readable == commit_index_) {
    may_read_.store(true, std::memory_order_release);
  }
  if (core_ != nullptr && core_->own_term_committed() && readable == commit_index_ && !serves()) {
    serves_.store(true, std::memory_order_release);
    dependencies_.counters->changed_groups.Note(group());
  }
  for (auto it = reads_.begin(); it != reads_.end();) {
    if (it->second.index && *it->second.index <= readable) {
      auto done = std::move(it->second.done);
      it = reads_.erase(it);
      done(absl::OkStatus());
    } else {
      ++it;
    }
  }
}

bool RaftReplica::HasCaughtUp(Index published) const {
  if (core_ == nullptr) return false;
  if (VotesAlone(core_->configuration()) || core_->may_read()) return published == commit_index_;
  // A new leader knows the commit index only when an entry of its own term is committed.
  return catch_up_term_ == core_->term() && published >= catch_up_to_ &&
         core_->TermAt(published) == catch_up_term_;
}

void RaftReplica::PublishLater() {
  if (std::exchange(publishes_later_, true)) return;
  dependencies_.loop->PostAfter(kPublishPauseNs, [self = shared_from_this()] {
    self->publishes_later_ = false;
    if (self->Runs()) self->PublishCommitted();
  });
}

void RaftReplica::FinishRead(const ReadReady& ready) {
  const auto it = reads_.find(ready.token);
  if (it == reads_.end()) return;
  if (ready.index) {
    it->second.index = ready.index;
    return PublishCommitted();
  }
  auto done = std::move(it->second.done);
  reads_.erase(it);
  done(NotLeader());
}

}  // namespace cairn::consensus
