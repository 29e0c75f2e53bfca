#include "backup/restore_plan.h"

#include <algorithm>
#include <span>
#include <utility>

#include "absl/time/time.h"
#include "archive/api_batch.h"
#include "archive/batch_tail.h"
#include "archive/chain_base.h"
#include "archive/chain_start.h"
#include "archive/chain_verifier.h"
#include "archive/listed_chain.h"
#include "archive/object_check.h"
#include "archive/object_names.h"
#include "backup/object_sequence.h"
#include "backup/store_verify.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/chain_cut.h"
#include "env/waiting.h"

namespace cairn::backup {

namespace {

uint32_t RestoredRecords(const log::EntryHeader& batch) {
  return batch.is_marker() || batch.hidden() ? 0 : batch.records_left();
}

absl::StatusOr<uint32_t> RestoredRecordsFrom(const log::EntryHeader& header, std::string_view body,
                                             uint64_t from) {
  if (from <= header.base_offset.value()) return RestoredRecords(header);
  CAIRN_ASSIGN_OR_RETURN(log::StoredBatch whole, archive::ToStored(header, body));
  CAIRN_ASSIGN_OR_RETURN(const log::StoredBatch tail, archive::BatchTail(std::move(whole), from));
  return tail.batch.record_count - tail.batch.removed;
}

// The part of an object before its first batch with a later record.
struct ObjectPart {
  uint64_t end_offset = 0;
  uint64_t records = 0;
  bool has_gaps = false;
  bool gap_follows = false;  // the times of its records are unknown
};
absl::StatusOr<ObjectPart> PartBefore(env::ObjectStore& store, const std::string& name,
                                      int64_t until_ms) {
  CAIRN_ASSIGN_OR_RETURN(const std::string content, env::GetObject(store, name));
  std::optional<uint64_t> end;
  ObjectPart part;
  const auto tail = archive::CheckObject(content, [&](const log::EntryHeader& header, auto) {
    if (end || header.kind != log::EntryKind::kBatch) return;
    // It has no record, and its time may come from the wrong clock of a node.
    if (header.is_transaction_gap()) return;
    if (header.max_timestamp_ms > until_ms) {
      end = header.base_offset.value();
      part.gap_follows = header.hollow();
    } else {
      part.records += RestoredRecords(header);
      part.has_gaps = part.has_gaps || (header.removed > 0 && !header.hidden());
    }
  });
  if (!tail.ok()) {
    return absl::Status(tail.status().code(),
                        base::StrCat(name, ": ", base::StdView(tail.status().message())));
  }
  part.end_offset = end.value_or(tail->summary.end.offset.value());
  return part;
}

// The records of an object from offset `from` on, without those that compaction has removed.
absl::StatusOr<uint64_t> CountRecords(const std::string& name, std::string_view content,
                                      uint64_t from, uint64_t to) {
  uint64_t records = 0;
  absl::Status status;
  const auto tail =
      archive::CheckObject(content, [&](const log::EntryHeader& header, std::string_view body) {
        const bool counts = header.end_offset().value() > from && header.base_offset.value() < to;
        if (!counts || header.kind != log::EntryKind::kBatch) return;
        const absl::StatusOr<uint32_t> count = RestoredRecordsFrom(header, body, from);
        status.Update(count.status());
        records += count.value_or(0);
      });
  status.Update(tail.status());
  if (status.ok()) return records;
  return absl::Status(status.code(), base::StrCat(name, ": ", base::StdView(status.message())));
}

// Sets the exact count and `may_lack_keys` of a plan whose objects may have gaps. Reads only the
// objects that do.
absl::Status CountPlan(env::ObjectStore& store, ChainPlan& plan) {
  struct Range {
    uint64_t from;
    uint64_t to;
    uint64_t complete_at;
  };
  plan.records = 0;
  const auto add = [&plan](const Range& range, uint64_t records) {
    plan.records += records;
    if (records < range.to - range.from && range.complete_at > plan.end_offset)
      plan.may_lack_keys = true;
  };
  std::vector<env::ObjectInfo> with_gaps;
  std::vector<Range> ranges;  // of those objects
  uint64_t from = plan.first_offset;
  ObjectSequence tails(store, plan.objects, ObjectSequence::Extent::kTail);
  for (size_t i = 0; i < plan.objects.size(); ++i) {
    const auto tail = tails.NextTail();
    const uint64_t to = plan.object_ends[i];
    if (to <= from) continue;
    CAIRN_RETURN_IF_ERROR(tail.status());
    const archive::ObjectSummary& summary = tail->summary;
    const Range range{from, to, summary.complete_at.value()};
    const bool is_whole = summary.first_offset.value() == from && summary.end.offset.value() == to;
    if (summary.end.lacks_before.value() > from || (!is_whole && summary.hidden_records > 0)) {
      with_gaps.push_back(plan.objects[i]);
      ranges.push_back(range);
    } else {
      add(range, to - from - summary.hidden_records);
    }
    from = to;
  }
  ObjectSequence contents(store, with_gaps, ObjectSequence::Extent::kWhole);
  for (size_t i = 0; i < ranges.size(); ++i) {
    CAIRN_ASSIGN_OR_RETURN(const std::string content, contents.NextBytes());
    CAIRN_ASSIGN_OR_RETURN(const uint64_t records,
                           CountRecords(with_gaps[i].name, content, ranges[i].from, ranges[i].to));
    add(ranges[i], records);
  }
  return absl::OkStatus();
}

absl::Status CompactedBeforeCopy(const std::string& folder, int64_t copied_ms) {
  return absl::FailedPreconditionError(
      base::StrCat(folder,
                   " cannot be restored as it was at that time: compaction had removed some of "
                   "those records before they were copied; choose ",
                   absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(copied_ms + 999),
                                    absl::UTCTimeZone()),
                   " or later"));
}

// The first objects may have records that a client has deleted.
void LeaveOutDeleted(uint64_t deleted_before, ChainPlan& plan) {
  if (plan.objects.empty() || deleted_before <= plan.first_offset) return;
  const uint64_t first = std::min(deleted_before, plan.end_offset);
  plan.records -= std::min(plan.records, first - plan.first_offset);
  plan.first_offset = first;
}

// A backup has a gap where one of the `later` bases replaced records. The plan ends there.
absl::StatusOr<ChainPlan> PlanObjects(env::ObjectStore& store, const archive::ListedChain& chain,
                                      std::optional<int64_t> until_ms,
                                      std::span<const archive::ChainBase> later, bool& has_gaps) {
  // When the last object with gaps so far was written. The records that superseded the missing ones
  // are older, so a plan that ends after this time has them.
  int64_t gaps_ms = INT64_MIN;
  int64_t covered_ms = INT64_MIN;  // the previous objects have all records from before this time
  const std::string& folder = chain.parts.front().folder;
  archive::ChainVerifier verifier;
  ChainPlan plan;
  if (!chain.objects.empty()) {
    plan.first_offset = plan.end_offset = chain.objects.front().first.value();
  }
  std::vector<env::ObjectInfo> objects;
  objects.reserve(chain.objects.size());
  for (const auto& listed : chain.objects) objects.push_back(chain.InfoOf(listed));
  ObjectSequence tails(store, objects, ObjectSequence::Extent::kTail);
  for (const archive::ListedChain::Object& listed : chain.objects) {
    const env::ObjectInfo object = chain.InfoOf(listed);
    auto tail = tails.NextTail();
    verifier.Take(object, tail);
    if (!verifier.findings().empty()) return absl::DataLossError(verifier.findings().front());
    CAIRN_RETURN_IF_ERROR(tail.status());
    if (listed.first.value() != plan.end_offset) {
      return absl::DataLossError(base::StrCat(object.name, ": records from offset ",
                                              plan.end_offset, " on are missing before it"));
    }
    archive::ObjectSummary& summary = tail->summary;
    chain.Cut(listed, summary.end);
    const bool lacks = summary.end.lacks_before > summary.first_offset;
    has_gaps = has_gaps || lacks || summary.hidden_records > 0;
    if (until_ms && summary.max_timestamp_ms > *until_ms) {
      CAIRN_ASSIGN_OR_RETURN(const ObjectPart part, PartBefore(store, object.name, *until_ms));
      // Otherwise the later record is at the earlier cut of the chain.
      if (part.end_offset < summary.end.offset.value()) {
        // A gap at the very start of an object is later than the previous object's copy.
        const bool is_later = part.end_offset == plan.end_offset && *until_ms <= covered_ms;
        if (part.has_gaps) gaps_ms = summary.written_ms;
        if (part.gap_follows && !is_later) {
          gaps_ms = std::max(summary.written_ms, *summary.max_timestamp_ms);
        }
        if (gaps_ms > *until_ms) return CompactedBeforeCopy(folder, gaps_ms);
        plan.end_offset = part.end_offset;
        if (part.end_offset == summary.first_offset.value()) return plan;
        plan.objects.push_back(object);
        plan.object_ends.push_back(part.end_offset);
        plan.newest_ms = until_ms;
        plan.records += part.records;
        plan.bytes += object.size_bytes;
        return plan;
      }
    }
    if (summary.is_skip() &&
        std::ranges::contains(later, summary.end.offset, &archive::ChainBase::end)) {
      // The records between the previous copy and that base were never copied.
      if (!until_ms || *until_ms <= covered_ms) return plan;
      return CompactedBeforeCopy(folder, later.front().as_of_ms);
    }
    // Releases before 0.4 do not say whether a run has reached the end of the partition.
    covered_ms = std::max(covered_ms, summary.covers_ms.value_or(summary.written_ms));
    if (lacks) gaps_ms = summary.written_ms;
    plan.end_offset = summary.end.offset.value();
    if (summary.is_skip()) {
      const uint64_t left_out = plan.left_out + plan.records;
      plan = {.first_offset = plan.end_offset, .end_offset = plan.end_offset, .left_out = left_out};
      continue;
    }
    plan.objects.push_back(object);
    plan.object_ends.push_back(plan.end_offset);
    plan.newest_ms = summary.end.max_timestamp_ms;
    plan.records += summary.end.offset - summary.first_offset;
    plan.bytes += object.size_bytes;
  }
  return plan;
}

// The parts of `base`, and behind them the objects of `rest` as far as they go on from its end.
ChainPlan JoinBase(const std::string& folder, const archive::ChainBase& base, ChainPlan rest) {
  const uint64_t end = base.end.value();
  if (rest.first_offset > end) {
    rest.left_out += base.records;
    return rest;
  }
  ChainPlan plan{.first_offset = base.first().value(),
                 .end_offset = std::max(end, rest.end_offset),
                 .records = base.records + std::max(end, rest.end_offset) - end,
                 .newest_ms = rest.newest_ms.value_or(base.as_of_ms)};
  for (size_t i = 0; i < base.parts.size(); ++i) {
    plan.objects.push_back(base.InfoOf(folder, base.parts[i]));
    plan.object_ends.push_back(i + 1 < base.parts.size() ? base.parts[i + 1].first.value() : end);
  }
  for (size_t i = 0; i < rest.objects.size(); ++i) {
    if (rest.object_ends[i] <= end) continue;
    plan.objects.push_back(std::move(rest.objects[i]));
    plan.object_ends.push_back(rest.object_ends[i]);
  }
  for (const env::ObjectInfo& object : plan.objects) plan.bytes += object.size_bytes;
  return plan;
}

absl::Status NoBase(const std::string& folder, Offset start,
                    std::span<const archive::ChainBase> later) {
  if (later.empty() || later.front().end != start) {
    return absl::DataLossError(
        base::StrCat(archive::BaseListName(folder, start),
                     " is missing: it held the only copy of the latest record for many keys"));
  }
  return absl::FailedPreconditionError(base::StrCat(
      folder, " is compacted, and can be restored only as it was at ",
      absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(later.front().as_of_ms + 999),
                       absl::UTCTimeZone()),
      " or later"));
}

using Bases = std::vector<archive::ChainBase>;

absl::StatusOr<Bases> FindKeptBases(env::ObjectStore& store, const std::string& folder,
                                    Offset start) {
  CAIRN_ASSIGN_OR_RETURN(archive::FoundBases found,
                         env::Await<absl::StatusOr<archive::FoundBases>>([&](auto done) {
                           archive::FindBases(store, folder, std::move(done));
                         }));
  std::erase_if(found.bases, [&](const auto& base) { return base.end < start; });
  return std::move(found.bases);
}

// The plan begins with the base before `too_late`, if there is one.
absl::StatusOr<ChainPlan> PlanKeptChain(env::ObjectStore& store, const std::string& folder,
                                        broker::KeptChain kept, const Bases& bases,
                                        Bases::const_iterator too_late,
                                        std::optional<int64_t> until_ms) {
  const Offset start = kept.start.offset;
  const bool behind_base = kept.start.follows_base;
  const std::span<const archive::ChainBase> later(too_late, bases.end());
  const archive::ChainBase* const base = too_late == bases.begin() ? nullptr : &too_late[-1];
  if (base == nullptr && behind_base) return NoBase(folder, start, later);
  if (base != nullptr) {
    CAIRN_RETURN_IF_ERROR(CheckBase(store, folder, *base, /*deep=*/false));
    kept.chain.DropBefore(base->end);
  }
  bool has_gaps = base != nullptr;
  CAIRN_ASSIGN_OR_RETURN(ChainPlan plan, PlanObjects(store, kept.chain, until_ms, later, has_gaps));
  if (base != nullptr) plan = JoinBase(folder, *base, std::move(plan));
  if (!behind_base) LeaveOutDeleted(start.value(), plan);
  if (has_gaps) CAIRN_RETURN_IF_ERROR(CountPlan(store, plan));

  const auto lost = kept.lost();
  if (lost && lost->first.value() < plan.first_offset) plan.lost = lost;
  if (lost && plan.objects.empty() && lost->end == archive::ListedChain::kNoEnd) plan.lost = lost;
  plan.parts = std::move(kept.chain.parts);
  return plan;
}

}  // namespace

absl::StatusOr<ChainPlan> PlanChain(env::ObjectStore& store, const std::string& folder,
                                    std::optional<int64_t> until_ms) {
  ChainPlan plan;
  CAIRN_RETURN_IF_ERROR(
      broker::UseKeptChain(store, folder, [&](broker::KeptChain kept) -> absl::Status {
        CAIRN_ASSIGN_OR_RETURN(const Bases bases, FindKeptBases(store, folder, kept.start.offset));
        const auto too_late = std::ranges::find_if(
            bases, [&](const auto& base) { return until_ms && base.as_of_ms > *until_ms; });
        CAIRN_ASSIGN_OR_RETURN(
            plan, PlanKeptChain(store, folder, std::move(kept), bases, too_late, until_ms));
        return absl::OkStatus();
      }));
  return plan;
}

absl::StatusOr<std::vector<ChainPlan>> PlanReplacedCopies(env::ObjectStore& store,
                                                          const std::string& folder,
                                                          int64_t since_ms) {
  std::vector<ChainPlan> plans;
  CAIRN_RETURN_IF_ERROR(
      broker::UseKeptChain(store, folder, [&](const broker::KeptChain& kept) -> absl::Status {
        CAIRN_ASSIGN_OR_RETURN(const Bases bases, FindKeptBases(store, folder, kept.start.offset));
        plans.clear();
        for (auto base = bases.begin(); base != bases.end(); ++base) {
          const bool replaced_nothing = base == bases.begin() && kept.start.follows_base;
          if (replaced_nothing || base->as_of_ms < since_ms) continue;
          CAIRN_ASSIGN_OR_RETURN(ChainPlan plan,
                                 PlanKeptChain(store, folder, kept, bases, base, std::nullopt));
          plans.push_back(std::move(plan));
        }
        return absl::OkStatus();
      }));
  std::ranges::reverse(plans);
  return plans;
}

}  // namespace cairn::backup
