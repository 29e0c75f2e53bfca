#include "cluster/archive/archive_status.h"

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::cluster {
namespace {

// Records wait for delay_ms, and then for other partitions' writes. A longer wait than this is a
// fault.
constexpr int64_t kLateMs = 600'000;
// A partition that cannot be written is tried again within a minute.
constexpr int64_t kFailingMs = 120'000;

}  // namespace

absl::Status ArchiveStatus::CheckUploads(int64_t delay_ms) const {
  if (!usable.ok()) return usable;
  const auto why = base::StdView(trouble.message());
  if (conflicts > 0) {
    return absl::FailedPreconditionError(
        base::StrCat("the archive has conflicting records for ", conflicts, " partitions: ", why));
  }
  if (!short_chain.ok()) {
    return absl::DataLossError(base::StrCat(
        "the archive is incomplete for ", missing,
        missing == 1 ? " partition: " : " partitions: ", base::StdView(short_chain.message())));
  }
  if (missing > 0) {
    return absl::DataLossError(base::StrCat(
        "for ", missing, missing == 1 ? " partition" : " partitions",
        " the archive has lost the oldest records, which retention did not remove: ", lost));
  }
  if (lag_ms > 3 * delay_ms + kLateMs || failing_ms > delay_ms + kFailingMs) {
    return absl::UnavailableError(
        base::StrCat("records have been waiting ", lag_ms / 1000, " s to be archived: ", why));
  }
  return absl::OkStatus();
}

absl::Status ArchiveStatus::Check(int64_t delay_ms) const {
  CAIRN_RETURN_IF_ERROR(CheckUploads(delay_ms));
  if (removal.ok()) return absl::OkStatus();
  return {removal.code(), base::StrCat("expired objects cannot be deleted from the store: ",
                                       base::StdView(removal.message()))};
}

}  // namespace cairn::cluster
