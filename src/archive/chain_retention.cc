#include "archive/chain_retention.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "archive/chain_end.h"
#include "archive/concurrent_requests.h"
#include "archive/folder_page.h"
#include "archive/listed_chain.h"
#include "archive/object_names.h"
#include "archive/tree_owner.h"
#include "base/strings.h"

namespace cairn::archive {
namespace {

// After a failure, and for a chain that had one object.
constexpr int64_t kLookAgainMs = 60'000;
// After a removal that the store refused: `cluster why` says so until one succeeds.
constexpr int64_t kRemoveAgainMs = 10'000;
// An object that seems to be of a later time than this was written by a wrong clock, and must not
// stay for ever.
constexpr int64_t kMostAheadMs = 86'400'000;
// How often the beginning of the chain is compared with what was noted, also while nothing is to be
// removed; and while it is missing: somebody may have put it back, or accepted the loss.
constexpr int64_t kLookForLossMs = 86'400'000;
constexpr int64_t kLookForLostMs = 600'000;
// How often it is noted at most what was deleted. Some programs delete twice a minute.
constexpr int64_t kNoteEveryMs = 60'000;
// Usually one object expires at a time. While deletions follow each other within kBacklogMs, their
// batches grow.
constexpr int64_t kBacklogMs = 10'000;
constexpr size_t kBatchGrowth = 8;
constexpr size_t kMaxDeletionBatch = 20 * kConcurrentRequests;

std::string FolderOf(const std::string& object) { return object.substr(0, object.rfind('/') + 1); }

}  // namespace

bool ChainRetention::IsDue(const log::RetentionPolicy& policy, const Behind& behind) const {
  if (busy_ || !behind.chain_end || *behind.chain_end == Offset(0)) return false;
  // A restore brings back what is not noted yet.
  if (DeletionToNote(policy, behind)) return true;
  if (NowMs() < not_before_ms_) return false;
  if (!oldest_ || removed_oldest_ || !removal_.ok() || NowMs() >= next_look_ms_) return true;
  const ObjectSummary& oldest = oldest_->summary;
  const bool is_deleted = oldest.end.offset <= policy.deleted_before;
  if (policy.ms < 0 && policy.bytes < 0 && !is_deleted) return false;
  if (NowMs() >= heir_ms_) return true;
  if (oldest_->is_last) return *behind.chain_end > oldest.end.offset;
  return IsExpired(oldest, policy, behind);
}

bool ChainRetention::IsExpired(const ObjectSummary& object, const log::RetentionPolicy& policy,
                               const Behind& behind) const {
  const std::optional<int64_t> now_ms = dependencies_.clock->ExpiryMs();
  if (!now_ms) return false;
  const int64_t age_ms = *now_ms - object.written_ms;
  if (age_ms < dependencies_.least_age_ms && age_ms > -kMostAheadMs) return false;
  if (object.is_skip() || object.end.offset <= policy.deleted_before) return true;
  // Records without timestamps expire by the time at which they were archived.
  const bool lacks_timestamps = object.max_timestamp_ms.value_or(0) < 0;
  const auto newest_ms = lacks_timestamps ? object.written_ms : object.max_timestamp_ms;
  if (policy.ms >= 0 && newest_ms < *now_ms - policy.ms) return true;
  // The sizes are those since the chain began. Objects of an older program do not have them.
  if (policy.bytes < 0 || object.end.bytes == 0) return false;
  const uint64_t rest = behind.chain_bytes - object.end.bytes + behind.waiting_bytes;
  return behind.chain_bytes >= object.end.bytes && rest >= static_cast<uint64_t>(policy.bytes);
}

std::optional<ChainRetention::Kept> ChainRetention::kept(const Behind& behind) const {
  if (!oldest_) return std::nullopt;
  const ObjectSummary& oldest = oldest_->summary;
  Kept kept{.start = oldest.is_skip() ? oldest.end.offset : oldest.first_offset};
  if (!oldest.has_entries() || oldest.end.bytes > 0) {
    kept.bytes = oldest_->object.size_bytes + behind.chain_bytes -
                 std::min(oldest.end.bytes, behind.chain_bytes);
  }
  return kept;
}

void ChainRetention::Work(const log::RetentionPolicy& policy, const Behind& behind,
                          absl::AnyInvocable<void(absl::Status)> done) {
  // A refusal counts only while there is something to remove.
  absl::Status refusal = std::exchange(removal_, absl::OkStatus());
  if (!refusal.ok() && !IsDue(policy, behind)) return done(absl::OkStatus());
  removal_ = std::move(refusal);
  busy_ = true;
  done_ = std::move(done);
  if (const auto start = DeletionToNote(policy, behind)) return NoteDeletion(*start);
  const bool looks = !oldest_ || removed_oldest_ || oldest_->is_last ||
                     NowMs() >= std::min(next_look_ms_, heir_ms_);
  if (looks) return Look();
  if (!oldest_->summary.is_link()) return ListCandidates(policy, behind);
  // Without the link, objects that were inherited since the last check would never be removed.
  CheckInheritance(*oldest_, [self = shared_from_this(), policy](bool inherits) {
    inherits ? self->Look() : self->Remove(policy, self->OldestOnly());
  });
}

std::optional<Offset> ChainRetention::DeletionToNote(const log::RetentionPolicy& policy,
                                                     const Behind& behind) const {
  if (!noted_ || !behind.chain_end || NowMs() < next_note_ms_) return std::nullopt;
  // What is not archived yet needs no note: the chain has a gap there.
  const Offset start = std::min(policy.deleted_before, *behind.chain_end);
  return start > *noted_ ? std::optional(start) : std::nullopt;
}

void ChainRetention::NoteDeletion(Offset start) {
  next_note_ms_ = NowMs() + kNoteEveryMs;
  NoteStart(*dependencies_.store, folder_, start,
            [self = shared_from_this(), start](const absl::Status& noted) {
              if (noted.ok()) {
                DropStartNote(*self->dependencies_.store, self->folder_, *self->noted_);
                self->noted_ = start;
              }
              self->Finish(noted);
            });
}

void ChainRetention::Look() {
  links_ = 0;
  link_end_ = ListedChain::kNoEnd;
  dependencies_.store->List(
      folder_, "", 2,
      [self = shared_from_this()](const absl::StatusOr<std::vector<env::ObjectInfo>>& listed) {
        if (!listed.ok()) return self->Finish(listed.status());
        if (listed->empty()) {
          // It had some: nobody works on a chain without them.
          self->missing_ = Missing{.from = self->noted_.value_or(Offset()), .to = std::nullopt};
          return self->Finish(absl::NotFoundError("the chain has no objects"));
        }
        const env::ObjectInfo oldest = listed->front();
        const auto first = ParseObjectName(self->folder_, oldest.name);
        if (!first)
          return self->Finish(absl::DataLossError(oldest.name + " is not an archive object"));
        self->CheckStart(*first, [self, oldest, is_last = listed->size() < 2] {
          self->TakeOldest(oldest, is_last);
        });
      });
}

void ChainRetention::CheckStart(Offset first, absl::AnyInvocable<void()> next) {
  next_look_ms_ = NowMs() + kLookForLossMs;
  if (noted_ && first <= *noted_) {
    missing_.reset();
    return next();
  }
  FindStart(*dependencies_.store, folder_,
            [self = shared_from_this(), first,
             next = std::move(next)](const absl::StatusOr<std::optional<Offset>>& noted) mutable {
              if (!noted.ok()) return self->Finish(noted.status());
              if (*noted) {
                self->JudgeStart(first, **noted);
                return next();
              }
              // Written by a program without notes: what it removed is not known any more.
              NoteStart(*self->dependencies_.store, self->folder_, first,
                        [self, first, next = std::move(next)](const absl::Status& done) mutable {
                          if (!done.ok()) return self->Finish(done);
                          self->JudgeStart(first, first);
                          next();
                        });
            });
}

void ChainRetention::JudgeStart(Offset first, Offset noted) {
  noted_ = noted;
  missing_.reset();
  if (first <= noted) return;
  missing_ = Missing{.from = noted, .to = first};
  next_look_ms_ = NowMs() + kLookForLostMs;
}

void ChainRetention::TakeOldest(const env::ObjectInfo& object, bool is_last) {
  ReadTail(*dependencies_.store, object,
           [self = shared_from_this(), object, is_last](const absl::StatusOr<ObjectTail>& tail) {
             if (!tail.ok()) return self->Finish(tail.status());
             Oldest oldest{.object = object, .summary = tail->summary, .is_last = is_last};
             oldest.summary.is_link() ? self->Follow(oldest) : self->Take(std::move(oldest));
           });
}

void ChainRetention::Take(Oldest oldest) {
  // By then it may not be the last one any more.
  if (oldest.is_last) not_before_ms_ = NowMs() + kLookAgainMs;
  heir_ms_ = oldest.summary.is_link() ? NowMs() + kLookForHeirMs : INT64_MAX;
  oldest_ = std::move(oldest);
  removed_oldest_ = false;
  Finish(absl::OkStatus());
}

void ChainRetention::Follow(const Oldest& link) {
  if (++links_ > kMaxLinks) {
    return Finish(
        absl::DataLossError(base::StrCat(link.object.name, ": too many links to follow")));
  }
  link_end_ = std::min(link_end_, link.summary.end.offset);
  CheckInheritance(link, [self = shared_from_this(), link](bool inherits) {
    inherits ? self->LookAtOrigin(link) : self->Take(link);
  });
}

void ChainRetention::CheckInheritance(const Oldest& link, absl::AnyInvocable<void(bool)> next) {
  const std::string& origin = link.summary.origin;
  const auto owner = base::Uuid::Parse(origin.substr(0, origin.find('/')));
  if (!owner.ok()) return Finish(owner.status());
  ReadHeir(*dependencies_.store, *owner,
           [self = shared_from_this(),
            next = std::move(next)](const absl::StatusOr<base::Uuid>& heir) mutable {
             if (!heir.ok()) return self->Finish(heir.status());
             next(!heir->is_nil() && self->folder_.starts_with(heir->ToString()));
           });
}

void ChainRetention::LookAtOrigin(const Oldest& link) {
  const std::string& origin = link.summary.origin;
  dependencies_.store->List(
      origin, "", 1,
      [self = shared_from_this(),
       link = link](const absl::StatusOr<std::vector<env::ObjectInfo>>& listed) mutable {
        if (!listed.ok()) return self->Finish(listed.status());
        const auto first = listed->empty()
                               ? std::nullopt
                               : ParseObjectName(link.summary.origin, listed->front().name);
        if (first && *first < link.summary.end.offset) {
          return self->TakeOldest(listed->front(), false);
        }
        // The link is a gap only if retention has removed its objects. Missing ones may come back.
        FindStart(*self->dependencies_.store, link.summary.origin,
                  [self, link](const absl::StatusOr<std::optional<Offset>>& start) mutable {
                    if (!start.ok()) return self->Finish(start.status());
                    if (*start >= link.summary.end.offset) link.summary.origin.clear();
                    self->Take(std::move(link));
                  });
      });
}

void ChainRetention::ListCandidates(const log::RetentionPolicy& policy, const Behind& behind) {
  const bool has_backlog = last_batch_ > 0 && NowMs() - last_batch_ms_ < kBacklogMs;
  if (!has_backlog || !behind.tolerates_gaps) return Remove(policy, OldestOnly());
  const std::string folder = FolderOf(oldest_->object.name);
  ListPage(
      *dependencies_.store, folder, oldest_->summary.end.offset,
      std::min(last_batch_ * kBatchGrowth, kMaxDeletionBatch),
      [self = shared_from_this(), folder, policy, behind](const absl::StatusOr<FolderPage>& page) {
        if (!page.ok()) return self->Finish(page.status());
        std::vector<env::ObjectInfo> candidates;
        // The last listed object may be the chain's last, which must stay.
        for (size_t i = 0; i + 1 < page->objects.size(); ++i) {
          const NumberedObject& object = page->objects[i];
          if (object.first >= self->link_end_) break;
          candidates.push_back({ObjectName(folder, object.first), object.size_bytes});
        }
        self->SelectExpired(candidates, policy, behind);
      });
}

// The batch ends before the first object that is unreadable, has not expired, or follows a gap.
void ChainRetention::SelectExpired(const std::vector<env::ObjectInfo>& candidates,
                                   const log::RetentionPolicy& policy, const Behind& behind) {
  const auto self = shared_from_this();
  const auto summaries =
      std::make_shared<std::vector<std::optional<ObjectSummary>>>(candidates.size());
  const auto examine = [self, summaries, candidates, policy, behind](size_t i, RequestDone done) {
    ReadTail(*self->dependencies_.store, candidates[i],
             [self, summaries, policy, behind, i,
              then = std::move(done)](const absl::StatusOr<ObjectTail>& tail) mutable {
               if (!tail.ok()) return then(tail.status());
               if (!self->IsExpired(tail->summary, policy, behind))
                 return then(absl::CancelledError());
               (*summaries)[i] = tail->summary;
               then(absl::OkStatus());
             });
  };
  RequestEach(candidates.size(), examine,
              [self, summaries, candidates, policy](const absl::Status& /*reason*/) {
                Expired expired = self->OldestOnly();
                for (size_t i = 0; i < candidates.size(); ++i) {
                  const std::optional<ObjectSummary>& summary = (*summaries)[i];
                  if (!summary || summary->first_offset != expired.end) break;
                  expired.names.push_back(candidates[i].name);
                  expired.end = summary->end.offset;
                }
                self->Remove(policy, expired);
              });
}

void ChainRetention::Remove(const log::RetentionPolicy& policy, const Expired& expired) {
  dependencies_.confirm(
      policy, [self = shared_from_this(), expired](const absl::Status& confirmed) {
        if (!confirmed.ok()) return self->Finish(confirmed);
        // That of another cluster's chain, when this one has inherited it.
        const std::string folder = FolderOf(self->oldest_->object.name);
        const Offset end = expired.end;
        if (folder == self->folder_ && self->noted_ && end <= *self->noted_) {
          return self->RemoveNow(folder, expired);
        }
        NoteStart(*self->dependencies_.store, folder, end,
                  [self, folder, expired](const absl::Status& noted) {
                    noted.ok() ? self->RemoveNow(folder, expired) : self->FailToRemove(noted);
                  });
      });
}

void ChainRetention::RemoveNow(const std::string& folder, const Expired& expired) {
  const size_t count = expired.names.size();
  RequestEach(
      count,
      [store = dependencies_.store, names = expired.names](size_t i, RequestDone done) {
        store->Delete(names[i], std::move(done));
      },
      [self = shared_from_this(), folder, count, end = expired.end](const absl::Status& status) {
        if (!status.ok()) return self->FailToRemove(status);
        self->removed_ += count;
        self->last_batch_ = count;
        self->last_batch_ms_ = self->NowMs();
        self->removal_ = absl::OkStatus();
        self->removed_oldest_ = true;
        const bool own = folder == self->folder_;
        const bool again = self->wrote_ && self->wrote_->chain_folder == folder;
        const auto before = own     ? self->noted_
                            : again ? std::optional(self->wrote_->start)
                                    : std::nullopt;
        if (before && *before < end) DropStartNote(*self->dependencies_.store, folder, *before);
        if (own) self->noted_ = std::max(self->noted_.value_or(end), end);
        self->wrote_ = StartNote{.chain_folder = folder, .start = end};
        self->Finish(status);
      });
}

void ChainRetention::FailToRemove(const absl::Status& status) {
  // A store that does not answer is reported as that, and may have removed it.
  removal_ = absl::IsUnavailable(status) ? absl::OkStatus() : status;
  removed_oldest_ = true;
  Finish(status);
}

void ChainRetention::Finish(const absl::Status& status) {
  busy_ = false;
  if (!status.ok()) not_before_ms_ = NowMs() + (removal_.ok() ? kLookAgainMs : kRemoveAgainMs);
  std::exchange(done_, nullptr)(status);
}

}  // namespace cairn::archive
