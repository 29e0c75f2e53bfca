// ArchiveService: sums up its partitions for metrics, operators and the table of duties.
#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/strings.h"
#include "cluster/archive/archive_service.h"
#include "cluster/node/node.h"
#include "env/ownership.h"

namespace cairn::cluster {
namespace {

// "t/0: from offset 0 to 3000".
std::string InWords(const archive::ChainRetention::Missing& missing, const std::string& partition) {
  return base::StrCat(partition, ": from offset ", missing.from.value(),
                      missing.to ? base::StrCat(" to ", missing.to->value()) : " on");
}

}  // namespace

ArchiveStatus ArchiveService::status() const {
  const base::MutexLock lock(mutex_);
  return published_;
}

std::shared_ptr<const ArchiveService::Archived> ArchiveService::archived() const {
  const base::MutexLock lock(mutex_);
  return archived_;
}

ArchivedRange ArchiveService::Work::Range() const {
  const archive::ChainRetention::LogExtent extent = Extent();
  ArchivedRange range{.end = extent.chain_end};
  if (const auto kept = retention->kept(extent)) {
    range.start = kept->start;
    range.bytes = kept->bytes;
  }
  return range;
}

ArchiveReport ArchiveService::Report() const {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  ArchiveReport report;
  if (!IsReady()) {
    report.unusable =
        checked_ ? std::string(totals_.usable.message()) : "the store is being checked";
  }

  for (const auto& [group, work] : work_) {
    const auto hosted = work.hosted.lock();
    if (hosted == nullptr) continue;
    const archive::ArchiverStatus status = work.archiver->status();
    std::string trouble(status.trouble.message());
    if (const auto& missing = work.retention->missing(); missing && trouble.empty()) {
      trouble = base::StrCat(
          "the archive has lost the oldest records of ",
          InWords(*missing, dependencies_.node->metadata()->metadata.GroupText(group)));
    }

    report.partitions.push_back(
        {.group = group,
         .log_start = hosted->partition->log_start(),
         .archived = work.Range(),
         .end = hosted->partition->ends().last_stable,  // the archiver may not know it yet
         .waiting_ms = status.waiting_ms,
         .waiting_bytes = status.waiting_bytes,
         .trouble = std::move(trouble)});
  }
  return report;
}

void ArchiveService::Count(const archive::ArchiverStatus& before,
                           const archive::ArchiverStatus& after, GroupId group) {
  totals_.objects += after.objects - before.objects;
  totals_.bytes += after.bytes - before.bytes;
  if (scope_.stopped()) return;
  if (!after.trouble.ok() && !after.conflict && !after.is_short) CheckSoon();
  if (after.objects > before.objects) check_backoff_ms_.Reset();
  const std::string words(after.trouble.message());
  if (after.conflict && !before.conflict) {
    Event(EventLevel::kError, "archive conflict",
          {{"partition", dependencies_.node->metadata()->metadata.GroupText(group)},
           {"error", words}});
  } else if (!after.trouble.ok() && totals_.trouble.ok()) {
    Event(EventLevel::kWarn, "archive not written",
          {{"partition", dependencies_.node->metadata()->metadata.GroupText(group)},
           {"error", words}});
  }
  if (!after.trouble.ok() || after.objects > before.objects) totals_.trouble = after.trouble;
}

void ArchiveService::Publish() {
  totals_.lag_ms = 0;
  totals_.failing_ms = 0;
  totals_.waiting_bytes = 0;
  totals_.missing = 0;
  totals_.short_chain = absl::OkStatus();
  totals_.removal = topics_->removal();

  auto archived = std::make_shared<Archived>();
  std::map<GroupId, Offset> ends;
  std::set<GroupId> conflicts;
  for (const auto& [group, work] : work_) {
    const archive::ArchiverStatus status = work.archiver->status();
    ends.emplace_hint(ends.end(), group, status.archived_end.value_or(Offset()));
    totals_.lag_ms = std::max(totals_.lag_ms, status.waiting_ms);
    if (!status.trouble.ok()) totals_.failing_ms = std::max(totals_.failing_ms, status.waiting_ms);
    totals_.waiting_bytes += status.waiting_bytes;
    if (status.conflict) conflicts.insert(group);

    if (status.is_short) {
      totals_.short_chain.Update(status.trouble);
      ++totals_.missing;
    } else if (const auto& missing = work.retention->missing()) {
      if (totals_.missing == 0) {
        totals_.lost = InWords(*missing, dependencies_.node->metadata()->metadata.GroupText(group));
      }
      ++totals_.missing;
    }
    if (totals_.removal.ok()) totals_.removal = work.retention->removal();
    archived->emplace_hint(archived->end(), group, work.Range());
  }

  totals_.read_bytes = reads_->read_bytes();
  totals_.read_blocks = reads_->read_blocks();
  totals_.cache_hits = reads_->cache_hits();
  totals_.cache_bytes = reads_->cache().bytes();
  totals_.waiting_downloads = reads_->cache().waiting();
  totals_.conflicts = conflicts.size();
  reads_->SetArchivedEnds(std::move(ends));
  reads_->SetConflicts(std::move(conflicts));
  ReportUploads();

  const base::MutexLock lock(mutex_);
  published_ = totals_;
  archived_ = std::move(archived);
}

// The status has its own tolerances, because they depend on the delay that the operator chose.
void ArchiveService::ReportUploads() {
  const absl::Status verdict = totals_.CheckUploads(dependencies_.delay_ms);
  upload_duty_.SetFault(verdict);
  // Records wait for the delay, and a busy node may need as long again for its other partitions.
  const int64_t overdue_ms = totals_.lag_ms - 2 * dependencies_.delay_ms;
  if (overdue_ms > 0) upload_duty_.SetDueFor(overdue_ms);
}

}  // namespace cairn::cluster
