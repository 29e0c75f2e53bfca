#include "cluster/loss/gap_writer.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "broker/internal_topic.h"
#include "cluster/plan/commands/features.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kGapPollNs = 100'000'000;
constexpr int64_t kGapRetryNs = 1'000'000'000;
constexpr int64_t kArchivePatienceMs = 30'000;
constexpr size_t kMaxOutcomeReads = 4;  // each holds an object in memory

// The archive holds only decided transactions, and flags the aborted ones.
void TakeArchivedOutcomes(const archive::ArchivedEntries& object,
                          std::vector<InDoubtTransaction>& in_doubt) {
  for (InDoubtTransaction& one : in_doubt) {
    const auto batch =
        std::ranges::upper_bound(object.entries, one.open.first, {},
                                 [](const log::Entry& entry) { return entry.header.end_offset(); });
    if (batch == object.entries.end()) continue;

    const log::EntryHeader& header = batch->header;
    const bool is_of_producer =
        header.producer_id == one.open.producer && header.producer_epoch == one.open.epoch;
    const bool has_records = !header.hollow() && !header.is_marker();
    if (header.base_offset == one.open.first && is_of_producer && has_records) {
      one.archived_as_committed = !header.hidden();
    }
  }
}

}  // namespace

void GapWriter::Watch(GroupId group) {
  if (watched_.empty()) core_.scope.Every(kGapPollNs, [this] { return Poll(); });
  watched_.try_emplace(group);
}

bool GapWriter::Poll() {
  const bool needs_coordinators = UsesTransactions(core_.metadata()->metadata);
  const bool is_ready =
      core_.gate->caught_up() && (!needs_coordinators || transactions_() != nullptr);
  for (auto at = watched_.begin(); at != watched_.end();) {
    const Hosted hosted = core_.host->Find(at->first);
    if (hosted == nullptr || hosted->replica == nullptr || !hosted->partition->awaits_gap()) {
      on_committed_(at->first);
      at = watched_.erase(at);
      continue;
    }
    Attempt& attempt = at->second;
    ++at;
    const Term term = hosted->replica->published_term();
    const bool was_attempted = attempt.hosted.lock() == hosted && attempt.term == term;
    if (!is_ready || !hosted->serves() || was_attempted) continue;
    attempt = {hosted, term};
    Begin(hosted);
  }
  return !watched_.empty();
}

void GapWriter::Begin(const Hosted& hosted) {
  // The coordinators wait for the internal topics, which have no markers.
  if (broker::IsInternal(hosted->spec.topic)) return Append(hosted, {});
  auto then = core_.scope.Bind([this, hosted](std::vector<InDoubtTransaction> in_doubt) {
    ReadArchivedOutcomes(hosted, std::move(in_doubt), 0);
  });
  hosted->loop->Post([hosted, found = std::move(then)]() mutable {
    if (!hosted->partition->awaits_gap()) return;
    std::vector<InDoubtTransaction> in_doubt;
    for (const auto& [open, last] : hosted->partition->OpenAtEnd())
      in_doubt.push_back({.open = *open, .last_number = last ? last->number : 0});
    std::ranges::sort(in_doubt, {}, [](const InDoubtTransaction& one) { return one.open.first; });
    found(std::move(in_doubt));
  });
}

void GapWriter::ReadArchivedOutcomes(const Hosted& hosted, std::vector<InDoubtTransaction> in_doubt,
                                     size_t next) {
  const GroupId group = hosted->spec.group;
  if (next == in_doubt.size()) {
    const auto transactions = transactions_();
    if (transactions == nullptr && in_doubt.empty()) return Append(hosted, {});
    if (transactions == nullptr) return Retry(group);
    return transactions->DecideMarkers(
        group, std::move(in_doubt),
        core_.scope.Bind([this, hosted](std::vector<log::Batch> markers) {
          Append(hosted, std::move(markers));
        }));
  }

  if (archive_reads_ == kMaxOutcomeReads) return Retry(group);
  ++archive_reads_;
  const Offset offset = in_doubt[next].open.first;
  archive_.ReadObject(
      group, offset,
      [this, hosted, offset, next,
       all = std::move(in_doubt)](const absl::StatusOr<archive::ArchivedEntries>& object) mutable {
        --archive_reads_;
        const GroupId id = hosted->spec.group;
        const bool is_unreadable = !object.ok() && !absl::IsNotFound(object.status());
        if (is_unreadable && core_.NowMs() - hosted->opened_ms < kArchivePatienceMs) {
          core_.scope.After(kGapRetryNs, [this, id] { Retry(id); });
          return;
        }

        // The coordinators decide the rest. Without proof of a commit, a
        // transaction is aborted.
        if (!object.ok() || object->end.offset <= offset) next = all.size();
        if (object.ok()) TakeArchivedOutcomes(*object, all);
        while (next < all.size() && all[next].open.first < object->end.offset) ++next;
        ReadArchivedOutcomes(hosted, std::move(all), next);
      });
}

void GapWriter::Append(const Hosted& hosted, std::vector<log::Batch> markers) {
  auto done = [this, group = hosted->spec.group,
               count = markers.size()](const absl::StatusOr<Offset>& next) {
    // An append can also fail later, on a full disk.
    core_.scope.After((next.ok() ? 10 : 1) * kGapRetryNs, [this, group] { Retry(group); });
    // The attempt is repeated, and `cluster why` names the partition until its gap is committed.
    if (!next.ok()) return;

    core_.Event(EventLevel::kWarn, "offsets skipped after an accepted loss",
                {{"group", core_.metadata()->metadata.GroupText(group)},
                 {"next_offset", base::StrCat(next->value())},
                 {"settled_transactions", base::StrCat(count)}});
  };
  hosted->partition->AppendGap(std::move(markers), core_.scope.Bind(done));
}

void GapWriter::Retry(GroupId group) {
  if (const auto found = watched_.find(group); found != watched_.end()) found->second = {};
}

std::string GapWriter::Trouble() const {
  for (const auto& [group, attempt] : watched_) {
    if (attempt.hosted.expired()) continue;
    return base::StrCat(
        core_.metadata()->metadata.GroupText(group),
        " accepts no writes until it has settled its transactions after an accepted loss");
  }
  return "";
}

}  // namespace cairn::cluster
