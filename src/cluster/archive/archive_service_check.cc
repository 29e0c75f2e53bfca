// ArchiveService: checks that the object store works, and that it holds this cluster's archive.
#include <algorithm>
#include <utility>

#include "archive/tree_owner.h"
#include "base/strings.h"
#include "cluster/archive/archive_service.h"
#include "cluster/node/node.h"
#include "env/ownership.h"
#include "env/random_uuid.h"

namespace cairn::cluster {

void ArchiveService::CheckSoon() {
  next_check_ms_ = std::min(next_check_ms_, checked_ms_ + check_backoff_ms_.Next());
}

void ArchiveService::Check() {
  checking_ = true;
  check_duty_.MarkDue();
  checked_ms_ = NowMs();
  const std::string id = env::RandomUuid(*dependencies_.random).ToString();
  archive::CheckStore(
      *dependencies_.store, id,
      [self = shared_from_this()](const std::vector<archive::CheckedRequest>& requests) {
        self->OnChecked(requests);
      });
}

void ArchiveService::OnChecked(const std::vector<archive::CheckedRequest>& requests) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  for (const archive::CheckedRequest& request : requests) {
    if (request.status.ok() || !request.needed) continue;
    return ReadName(
        absl::Status(request.status.code(), base::StrCat("the store does not ", request.what, ": ",
                                                         base::StdView(request.status.message()))));
  }
  // Retention would find this out only when the first object expires.
  if (const absl::Status deletion = archive::DeletionOf(requests);
      absl::IsPermissionDenied(deletion) && !scope_.stopped()) {
    Event(EventLevel::kWarn, "cannot delete expired objects from the archive",
          {{"error", std::string(deletion.message())}});
  }
  Claim();
}

// Reads the archive's name from a store that takes no writes: it may still serve reads.
void ArchiveService::ReadName(const absl::Status& failure) {
  archive::ReadTree(*dependencies_.store, dependencies_.node->cluster_id(),
                    archive::TreeOwner::kArchive,
                    [self = shared_from_this(), failure](const absl::StatusOr<base::Uuid>& store) {
                      if (store.ok()) self->store_id_ = *store;
                      self->SetUsable(failure);
                    });
}

// Notes in the bucket which cluster's archive this is.
void ArchiveService::Claim() {
  const base::Uuid fresh = env::RandomUuid(*dependencies_.random);
  archive::ClaimTree(*dependencies_.store, dependencies_.node->cluster_id(),
                     archive::TreeOwner::kArchive, fresh,
                     [self = shared_from_this()](const absl::StatusOr<base::Uuid>& store) {
                       if (!store.ok()) return self->SetUsable(store.status());
                       self->store_id_ = *store;
                       self->LookForHeir();
                     });
}

void ArchiveService::LookForHeir() {
  archive::ReadHeir(*dependencies_.store, dependencies_.node->cluster_id(),
                    [self = shared_from_this()](const absl::StatusOr<base::Uuid>& heir) {
                      if (!heir.ok()) return self->SetUsable(heir.status());
                      if (heir->is_nil())
                        return self->SetUsable(self->CheckStore().value_or(absl::OkStatus()));
                      self->SetUsable(absl::FailedPreconditionError(base::StrCat(
                          "cluster ", heir->ToString(), " has inherited this cluster's archive")));
                    });
}

std::optional<absl::Status> ArchiveService::CheckStore() const {
  const base::Uuid known = dependencies_.node->metadata()->metadata.archive_store;
  if (known.is_nil() || store_id_ == known) return absl::OkStatus();
  if (store_id_) {
    return absl::UnavailableError(base::StrCat(
        "old records are in store ", known.ToString(), ", but this is store ",
        store_id_->ToString(), "; check --archive-url, and whether the bucket was emptied"));
  }
  if (!checked_) return std::nullopt;
  return totals_.usable.ok() ? absl::UnavailableError("the store has no identifier")
                             : totals_.usable;
}

bool ArchiveService::IsNamed() {
  const base::Uuid known = dependencies_.node->metadata()->metadata.archive_store;
  if (!store_id_ || !known.is_nil()) return store_id_ == known;

  if (naming_) return false;
  naming_ = true;
  dependencies_.node->commands().Run(
      NameArchive{*store_id_}, scope_.Bind([this](const absl::StatusOr<CommandResult>& /*result*/) {
        naming_ = false;  // after a failure, the next round tries again
      }));
  return false;
}

void ArchiveService::SetUsable(absl::Status usable) {
  checking_ = false;
  check_duty_.Cancel();  // ReportUploads reports the result
  next_check_ms_ = NowMs() + (usable.ok() ? kCheckEveryMs : kCheckAgainMs);
  if (scope_.stopped()) return;
  if (usable.ok() && !IsReady()) Event(EventLevel::kInfo, "archive ready", {});
  // Log only when the code changes, because each check's message names another object.
  if (!usable.ok() && usable.code() != totals_.usable.code()) {
    Event(EventLevel::kError, "archive unusable", {{"error", std::string(usable.message())}});
  }
  totals_.usable = std::move(usable);
  checked_ = true;
  Publish();
  for (auto& go_on : std::exchange(after_check_, {})) go_on();
}

}  // namespace cairn::cluster
