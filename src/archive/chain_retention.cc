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
#include "base/debug_check.h"
#include "base/strings.h"

namespace cairn::archive {
namespace {

// The delay after a failure, or after finding only one object.
constexpr int64_t kRecheckMs = 60'000;
// The delay after a rejected deletion, which `cluster why` reports until one succeeds.
constexpr int64_t kRemoveAgainMs = 10'000;
// The delay after finding an offline object that could not be deleted anyway.
constexpr int64_t kOfflineRecheckMs = 600'000;
// An object dated further in the future was written with a wrong clock, and must still expire.
constexpr int64_t kMaxFutureMs = 86'400'000;
// How often the chain is compared with its start marker: normally, and while records are missing,
// because an operator may restore them or accept the loss. The latter also applies after uploads.
constexpr int64_t kLossCheckMs = 86'400'000;
constexpr int64_t kLossRecheckMs = 600'000;
// The minimum interval between markers for deleted records. Some clients delete twice a minute.
constexpr int64_t kMarkerIntervalMs = 60'000;
// Usually one object expires at a time. While deletions follow each other within kBacklogMs, their
// batches grow.
constexpr int64_t kBacklogMs = 10'000;
constexpr size_t kBatchGrowth = 8;
constexpr size_t kMaxDeletionBatch = 20 * kConcurrentRequests;

std::string FolderOf(const std::string& object) { return object.substr(0, object.rfind('/') + 1); }

bool HasLimit(const log::RetentionPolicy& policy) {
  return policy.ms >= 0 || policy.bytes >= 0 || policy.deleted_before > Offset();
}

}  // namespace

bool ChainRetention::IsDue(const log::RetentionPolicy& policy, const LogExtent& extent) const {
  if (busy_ || !extent.chain_end || *extent.chain_end == Offset(0)) return false;
  // A restore would bring back deleted records that the marker does not cover.
  if (DeletionToMark(policy, extent)) return true;
  if (NowMs() < not_before_ms_) return false;
  // Only a retention limit needs an oldest object that is offline.
  if (is_oldest_offline_ && !HasLimit(policy)) return NowMs() >= next_check_ms_;
  if (!oldest_ || removed_oldest_ || !removal_.ok() || IsCheckDue(extent)) return true;
  const ObjectSummary& oldest = oldest_->summary;
  const bool is_deleted = oldest.end.offset <= policy.deleted_before;
  if (policy.ms < 0 && policy.bytes < 0 && !is_deleted) return false;
  if (NowMs() >= heir_ms_) return true;
  if (oldest_->is_last) return *extent.chain_end > oldest.end.offset;
  return IsExpired(oldest, policy, extent);
}

bool ChainRetention::IsCheckDue(const LogExtent& extent) const {
  const bool has_grown = extent.chain_end > checked_end_;
  return NowMs() >= next_check_ms_ || (has_grown && NowMs() >= checked_ms_ + kLossRecheckMs);
}

bool ChainRetention::IsExpired(const ObjectSummary& object, const log::RetentionPolicy& policy,
                               const LogExtent& extent) const {
  const std::optional<int64_t> now_ms = dependencies_.clock->ExpiryMs();
  if (!now_ms) return false;
  const int64_t age_ms = *now_ms - object.written_ms;
  if (age_ms < dependencies_.least_age_ms && age_ms > -kMaxFutureMs) return false;
  if (object.is_skip() || object.end.offset <= policy.deleted_before) return true;
  // Records without timestamps expire by the time at which they were archived.
  const bool lacks_timestamps = object.max_timestamp_ms.value_or(0) < 0;
  const auto newest_ms = lacks_timestamps ? object.written_ms : object.max_timestamp_ms;
  if (policy.ms >= 0 && newest_ms < *now_ms - policy.ms) return true;
  // These sizes are cumulative. Objects of early releases lack them.
  if (policy.bytes < 0 || object.end.bytes == 0) return false;
  const uint64_t rest = extent.chain_bytes - object.end.bytes + extent.waiting_bytes;
  return extent.chain_bytes >= object.end.bytes && rest >= static_cast<uint64_t>(policy.bytes);
}

std::optional<ChainRetention::Kept> ChainRetention::kept(const LogExtent& extent) const {
  if (!oldest_) return std::nullopt;
  const ObjectSummary& oldest = oldest_->summary;
  Kept kept{.start = oldest.is_skip() ? oldest.end.offset : oldest.first_offset};
  if (!oldest.has_entries() || oldest.end.bytes > 0) {
    kept.bytes = oldest_->object.size_bytes + extent.chain_bytes -
                 std::min(oldest.end.bytes, extent.chain_bytes);
  }
  return kept;
}

void ChainRetention::Work(const log::RetentionPolicy& policy, const LogExtent& extent,
                          absl::AnyInvocable<void(absl::Status)> done) {
  CAIRN_DCHECK(!busy_, "retention takes one step at a time");
  // A failed deletion is reported only while there is something to delete.
  absl::Status refusal = std::exchange(removal_, absl::OkStatus());
  if (!refusal.ok() && !IsDue(policy, extent)) return done(absl::OkStatus());
  removal_ = std::move(refusal);
  busy_ = true;
  done_ = std::move(done);
  has_limit_ = HasLimit(policy);
  if (const auto start = DeletionToMark(policy, extent)) return MarkDeletion(*start);
  if (!oldest_ || removed_oldest_ || oldest_->is_last || IsCheckDue(extent) ||
      NowMs() >= heir_ms_) {
    checked_ms_ = NowMs();
    checked_end_ = extent.chain_end.value_or(Offset());
    return FindOldest();
  }
  if (!oldest_->summary.is_link()) return ListCandidates(policy, extent);
  // Without the link, objects that were inherited since the last check would never be removed.
  CheckInheritance(*oldest_, [self = shared_from_this(), policy](bool inherits) {
    inherits ? self->FindOldest() : self->Remove(policy, self->OldestOnly());
  });
}

std::optional<Offset> ChainRetention::DeletionToMark(const log::RetentionPolicy& policy,
                                                     const LogExtent& extent) const {
  if (!marker_ || !extent.chain_end || NowMs() < next_marker_ms_) return std::nullopt;
  // Records that were never archived need no marker: the chain skips them.
  const Offset start = std::min(policy.deleted_before, *extent.chain_end);
  return start > *marker_ ? std::optional(start) : std::nullopt;
}

void ChainRetention::MarkDeletion(Offset start) {
  next_marker_ms_ = NowMs() + kMarkerIntervalMs;
  PutStartMarker(*dependencies_.store, folder_, start,
                 [self = shared_from_this(), start](const absl::Status& marked) {
                   if (marked.ok()) {
                     DeleteStartMarker(*self->dependencies_.store, self->folder_, *self->marker_);
                     self->marker_ = start;
                   }
                   self->Finish(marked);
                 });
}

void ChainRetention::FindOldest() {
  links_ = 0;
  link_end_ = ListedChain::kNoEnd;
  dependencies_.store->List(
      folder_, "", 2,
      [self = shared_from_this()](const absl::StatusOr<std::vector<env::ObjectInfo>>& listed) {
        if (!listed.ok()) return self->Finish(listed.status());
        if (listed->empty()) {
          // Retention runs only for a chain that has had objects.
          self->missing_ = Missing{.from = self->marker_.value_or(Offset()), .to = std::nullopt};
          return self->Finish(absl::NotFoundError("the chain has no objects"));
        }
        const env::ObjectInfo oldest = listed->front();
        const auto first = ParseObjectName(self->folder_, oldest.name);
        if (!first)
          return self->Finish(absl::DataLossError(oldest.name + " is not an archive object"));
        self->CheckStart(*first, [self, oldest, is_last = listed->size() < 2] {
          self->ReadOldest(oldest, is_last);
        });
      });
}

void ChainRetention::CheckStart(Offset first, absl::AnyInvocable<void()> next) {
  next_check_ms_ = NowMs() + kLossCheckMs;
  if (marker_ && first <= *marker_) {
    missing_.reset();
    return next();
  }
  FindStart(*dependencies_.store, folder_,
            [self = shared_from_this(), first,
             next = std::move(next)](const absl::StatusOr<std::optional<Offset>>& marked) mutable {
              if (!marked.ok()) return self->Finish(marked.status());
              if (*marked) {
                self->CompareStart(first, **marked);
                return next();
              }
              // A lifecycle rule may have deleted the known marker. Otherwise an early release
              // wrote this chain without markers, so its current start is accepted.
              const Offset start = self->marker_.value_or(first);
              PutStartMarker(
                  *self->dependencies_.store, self->folder_, start,
                  [self, first, start, next = std::move(next)](const absl::Status& done) mutable {
                    if (!done.ok()) return self->Finish(done);
                    self->CompareStart(first, start);
                    next();
                  });
            });
}

void ChainRetention::CompareStart(Offset first, Offset marked) {
  marker_ = marked;
  AnnounceStart(marked);
  missing_.reset();
  if (first <= marked) return;
  missing_ = Missing{.from = marked, .to = first};
  next_check_ms_ = NowMs() + kLossRecheckMs;
}

void ChainRetention::ReadOldest(const env::ObjectInfo& object, bool is_last) {
  ReadTail(*dependencies_.store, object,
           [self = shared_from_this(), object, is_last](const absl::StatusOr<ObjectTail>& tail) {
             self->is_oldest_offline_ = env::IsOfflineObject(tail.status());
             if (self->is_oldest_offline_) return self->OnOldestOffline(tail.status(), is_last);
             if (!tail.ok()) return self->Finish(tail.status());
             if (env::IsOfflineObject(self->removal_)) self->removal_ = absl::OkStatus();
             Oldest oldest{.object = object, .summary = tail->summary, .is_last = is_last};
             oldest.summary.is_link() ? self->Follow(oldest) : self->SetOldest(std::move(oldest));
           });
}

// Without its summary, nothing proves that the object has expired.
void ChainRetention::OnOldestOffline(const absl::Status& status, bool is_last) {
  if (has_limit_ && !is_last) return FailToRemove(status);
  oldest_.reset();
  removal_ = absl::OkStatus();
  not_before_ms_ = NowMs() + kOfflineRecheckMs;
  Finish(absl::OkStatus());
}

void ChainRetention::SetOldest(Oldest oldest) {
  // Another object may have been uploaded by then.
  if (oldest.is_last) not_before_ms_ = NowMs() + kRecheckMs;
  heir_ms_ = oldest.summary.is_link() ? NowMs() + kHeirCheckMs : INT64_MAX;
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
    inherits ? self->FindOldestInOrigin(link) : self->SetOldest(link);
  });
}

void ChainRetention::CheckInheritance(const Oldest& link, absl::AnyInvocable<void(bool)> next) {
  if (dependencies_.shares_origin && dependencies_.shares_origin()) return next(false);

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

void ChainRetention::FindOldestInOrigin(const Oldest& link) {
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
          return self->ReadOldest(listed->front(), false);
        }
        // The link is a gap only if retention has removed its objects. Missing ones may come back.
        FindStart(*self->dependencies_.store, link.summary.origin,
                  [self, link](const absl::StatusOr<std::optional<Offset>>& start) mutable {
                    if (!start.ok()) return self->Finish(start.status());
                    if (*start >= link.summary.end.offset) link.summary.origin.clear();
                    self->SetOldest(std::move(link));
                  });
      });
}

void ChainRetention::ListCandidates(const log::RetentionPolicy& policy, const LogExtent& extent) {
  const bool has_backlog = last_batch_ > 0 && NowMs() - last_batch_ms_ < kBacklogMs;
  if (!has_backlog || !extent.tolerates_gaps) return Remove(policy, OldestOnly());
  const std::string folder = FolderOf(oldest_->object.name);
  ListPage(
      *dependencies_.store, folder, oldest_->summary.end.offset,
      std::min(last_batch_ * kBatchGrowth, kMaxDeletionBatch),
      [self = shared_from_this(), folder, policy, extent](const absl::StatusOr<FolderPage>& page) {
        if (!page.ok()) return self->Finish(page.status());
        std::vector<env::ObjectInfo> candidates;
        // The last listed object may be the chain's last, which must stay.
        for (size_t i = 0; i + 1 < page->objects.size(); ++i) {
          const NumberedObject& object = page->objects[i];
          if (object.first >= self->link_end_) break;
          candidates.push_back({ObjectName(folder, object.first), object.size_bytes});
        }
        self->SelectExpired(candidates, policy, extent);
      });
}

// The batch ends before the first object that is unreadable, has not expired, or follows a gap.
void ChainRetention::SelectExpired(const std::vector<env::ObjectInfo>& candidates,
                                   const log::RetentionPolicy& policy, const LogExtent& extent) {
  const auto self = shared_from_this();
  const auto summaries =
      std::make_shared<std::vector<std::optional<ObjectSummary>>>(candidates.size());
  const auto examine = [self, summaries, candidates, policy, extent](size_t i, RequestDone done) {
    ReadTail(*self->dependencies_.store, candidates[i],
             [self, summaries, policy, extent, i,
              then = std::move(done)](const absl::StatusOr<ObjectTail>& tail) mutable {
               if (!tail.ok()) return then(tail.status());
               if (!self->IsExpired(tail->summary, policy, extent))
                 return then(absl::CancelledError());
               (*summaries)[i] = tail->summary;
               then(absl::OkStatus());
             });
  };
  // An unreadable object ends the batch. It is reported when it has become the oldest.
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
  CAIRN_DCHECK(!oldest_->is_last, "a chain's last object stays");
  dependencies_.confirm(policy, [self = shared_from_this(),
                                 expired](const absl::Status& confirmed) {
    if (!confirmed.ok()) return self->Finish(confirmed);
    // This may be a folder of an inherited archive.
    const std::string folder = FolderOf(self->oldest_->object.name);
    const Offset end = expired.end;
    if (folder == self->folder_ && self->marker_ && end <= *self->marker_) {
      return self->RemoveNow(folder, expired);
    }
    PutStartMarker(*self->dependencies_.store, folder, end,
                   [self, folder, expired](const absl::Status& marked) {
                     marked.ok() ? self->RemoveNow(folder, expired) : self->FailToRemove(marked);
                   });
  });
}

void ChainRetention::RemoveNow(const std::string& folder, const Expired& expired) {
  AnnounceStart(folder == folder_ ? expired.end : std::min(expired.end, link_end_));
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
        const auto before = own     ? self->marker_
                            : again ? std::optional(self->wrote_->start)
                                    : std::nullopt;
        if (before && *before < end) DeleteStartMarker(*self->dependencies_.store, folder, *before);
        if (own) self->marker_ = std::max(self->marker_.value_or(end), end);
        self->wrote_ = StartMarker{.chain_folder = folder, .start = end};
        self->Finish(status);
      });
}

void ChainRetention::AnnounceStart(Offset start) const {
  if (dependencies_.on_start) dependencies_.on_start(start);
}

void ChainRetention::FailToRemove(const absl::Status& status) {
  // An outage is reported separately, and the deletion may have succeeded.
  removal_ = absl::IsUnavailable(status) ? absl::OkStatus() : status;
  removed_oldest_ = true;
  Finish(status);
}

void ChainRetention::Finish(const absl::Status& status) {
  CAIRN_DCHECK(busy_, "a step ends once");
  busy_ = false;
  if (!status.ok()) not_before_ms_ = NowMs() + (removal_.ok() ? kRecheckMs : kRemoveAgainMs);
  std::exchange(done_, nullptr)(status);
}

}  // namespace cairn::archive
