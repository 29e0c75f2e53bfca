#include "archive/chain_reader.h"

#include <algorithm>
#include <limits>

#include "archive/block_loader.h"
#include "archive/end_note.h"
#include "archive/object_names.h"
#include "archive/time_search.h"
#include "base/error_info.h"
#include "base/strings.h"
#include "log/record_time.h"

namespace cairn::archive {
namespace {

constexpr int kBlocksAhead = 2;
// How long errors, and results of a search by time, are cached.
constexpr int64_t kFailureMs = 1'000;
constexpr int64_t kTimeMs = 10'000;
constexpr int64_t kCheckAgainNs = 100'000'000;

// Offsets are below 2^63, so they fit.
int64_t ArgumentOf(Offset offset) { return static_cast<int64_t>(offset.value()); }
Offset OffsetOf(int64_t argument) { return Offset(static_cast<uint64_t>(argument)); }

absl::Status Stopped() {
  return base::MakeError(absl::StatusCode::kUnavailable, "the broker is shutting down",
                         base::reason::kShuttingDown);
}

// The reason tells clients that local records are still readable.
absl::Status Unreachable(const absl::Status& why) {
  if (!absl::IsUnavailable(why) && !absl::IsPermissionDenied(why)) return why;
  return base::MakeError(absl::StatusCode::kUnavailable,
                         base::StrCat("the archive cannot be read: ", base::StdView(why.message())),
                         base::reason::kArchiveUnreachable);
}

// Gives the batches a buffer of their own, so that a slow client does not keep their block alive.
void CopyOutOfBlock(ChainReader::Batches& batches) {
  const size_t begin = batches.front().body_position;
  const size_t end = batches.back().body_position + batches.back().header.body_bytes;
  const std::string& block = *batches.front().buffer;
  if (2 * (end - begin) >= block.size()) return;
  const auto copy = std::make_shared<const std::string>(block, begin, end - begin);
  for (log::Entry& batch : batches) {
    batch.buffer = copy;
    batch.body_position -= begin;
  }
}

// Compaction, transactions and accepted losses leave batches without records.
bool HasRecordFrom(const Block& block, Offset from) {
  return std::ranges::any_of(
      block.batches, [from](const log::Entry& batch) { return log::HoldsRecordFrom(batch, from); });
}

}  // namespace

ChainReader::ChainReader(Dependencies dependencies, std::string folder)
    : dependencies_(std::move(dependencies)),
      folder_(std::move(folder)),
      id_(dependencies_.cache->NewChain()),
      loader_(std::make_unique<BlockLoader>(*this)) {}

ChainReader::~ChainReader() { dependencies_.cache->Drop(id_); }

// ---- any thread ----

const ChainReader::Answer* ChainReader::FindAnswer(const Query& query) const {
  const auto found = answers_.find(query);
  return found == answers_.end() || found->second.until_ms < NowMs() ? nullptr : &found->second;
}

std::optional<Offset> ChainReader::KnownStart(Offset disk_start) const {
  if (!range_) return std::nullopt;
  if (range_->end >= disk_start)
    return std::min(std::max(range_->start, marked_start_), disk_start);
  // There is a gap between the archive and the local log.
  if (range_->asked_for >= disk_start) return disk_start;
  return std::nullopt;
}

absl::StatusOr<std::optional<Offset>> ChainReader::Start(Offset disk_start) {
  {
    const base::MutexLock lock(mutex_);
    if (stopped_) return Stopped();
    if (const auto known = KnownStart(disk_start)) {
      reported_start_ = *known;
      return known;
    }
    if (const Answer* const failed = FindAnswer({Kind::kStart, 0})) return failed->answer.status();
  }
  Prefetch({Kind::kStart, ArgumentOf(disk_start)});
  return std::nullopt;
}

void ChainReader::NoteLeadership(Term term) {
  const base::MutexLock lock(mutex_);
  if (term <= led_term_) return;
  led_term_ = term;
  range_.reset();  // an earlier leader may have moved the start
}

void ChainReader::AdvanceStart(Offset start) {
  const base::MutexLock lock(mutex_);
  marked_start_ = std::max(marked_start_, start);
}

bool ChainReader::StartMovesElsewhere() const {
  const base::MutexLock lock(mutex_);
  if (!range_) return false;
  if (range_->begins_with_loss && marked_start_ <= range_->start) return true;
  return range_->parts.size() > 1 && std::max(range_->start, marked_start_) < range_->parts[1].end;
}

Offset ChainReader::SkipEmptyBlocks(Offset from) {
  while (true) {
    const auto block = dependencies_.cache->Find(id_, from);
    if (block == nullptr || HasRecordFrom(*block, from)) return from;
    dependencies_.cache->NoteRead(id_, *block, /*is_finished=*/true, NowMs());
    from = block->end;
  }
}

void ChainReader::Prefetch(const Query& query) {
  {
    const base::MutexLock lock(mutex_);
    if (stopped_ || !wanted_.insert(query).second) return;
  }
  dependencies_.loop->Post([self = shared_from_this()] { self->Work(); });
}

absl::StatusOr<std::optional<ChainReader::Batches>> ChainReader::Read(Offset from, size_t max_bytes,
                                                                      Use use) {
  const int64_t now_ms = NowMs();
  dependencies_.cache->NoteReader(id_, now_ms);
  const auto block = dependencies_.cache->Find(id_, from);
  if (block == nullptr) {
    const Query query(Kind::kRecords, ArgumentOf(from));
    {
      const base::MutexLock lock(mutex_);
      if (stopped_) return Stopped();
      if (const Answer* const failed = FindAnswer(query)) return failed->answer.status();
    }
    Prefetch(query);
    return std::nullopt;
  }
  auto next = std::ranges::upper_bound(
      block->batches, from, {}, [](const log::Entry& one) { return one.header.base_offset; });
  if (next != block->batches.begin()) --next;
  Batches batches;
  size_t bytes = 0;
  for (; next != block->batches.end(); ++next) {
    if (!log::HoldsRecordFrom(*next, from)) continue;
    bytes += next->size_bytes();
    if (!batches.empty() && bytes > max_bytes) break;
    batches.push_back(*next);
  }
  const bool is_finished = use == Use::kOnce || next == block->batches.end();
  dependencies_.cache->NoteRead(id_, *block, is_finished, now_ms);
  if (use == Use::kOnce || batches.empty()) return batches;
  ReadAhead(block->end);
  CopyOutOfBlock(batches);
  return batches;
}

void ChainReader::ReadAhead(Offset from) {
  for (int i = 0; i < kBlocksAhead; ++i) {
    const auto block = dependencies_.cache->Find(id_, from);
    if (block == nullptr) {
      {
        const base::MutexLock lock(mutex_);
        if (!range_ || from >= range_->end) return;
      }
      return Prefetch({Kind::kRecords, ArgumentOf(from)});
    }
    from = block->end;
  }
}

absl::StatusOr<std::optional<Offset>> ChainReader::FindTime(int64_t timestamp_ms) {
  const Query query(Kind::kTime, timestamp_ms);
  {
    const base::MutexLock lock(mutex_);
    if (stopped_) return Stopped();
    if (const Answer* const found = FindAnswer(query)) {
      if (!found->answer.ok()) return found->answer.status();
      return *found->answer;
    }
  }
  Prefetch(query);
  return std::nullopt;
}

ChainReader::WaitId ChainReader::AwaitStart(Offset disk_start, Ready ready) {
  return Await({Kind::kStart, ArgumentOf(disk_start)}, std::move(ready));
}

ChainReader::WaitId ChainReader::AwaitRecords(Offset from, Ready ready) {
  return Await({Kind::kRecords, ArgumentOf(from)}, std::move(ready));
}

ChainReader::WaitId ChainReader::AwaitTime(int64_t timestamp_ms, Ready ready) {
  return Await({Kind::kTime, timestamp_ms}, std::move(ready));
}

ChainReader::WaitId ChainReader::AwaitMarkers(Ready ready) {
  return Await({Kind::kMarkers, 0}, std::move(ready));
}

ChainReader::WaitId ChainReader::Await(Query query, Ready ready) {
  WaitId id = 0;
  Ready refused;
  {
    const base::MutexLock lock(mutex_);
    id = ++last_wait_;
    if (stopped_) {
      refused = std::move(ready);
    } else {
      waits_.emplace(id, Wait{query, std::move(ready)});
    }
  }
  if (refused) {
    refused(Stopped());
  } else {
    dependencies_.loop->Post([self = shared_from_this()] { self->Work(); });
  }
  return id;
}

void ChainReader::Cancel(WaitId wait) {
  Ready ready;
  {
    const base::MutexLock lock(mutex_);
    auto found = waits_.extract(wait);
    if (found.empty()) return;
    ready = std::move(found.mapped().ready);
  }
  ready(absl::CancelledError("the wait was cancelled"));
}

void ChainReader::Stop() {
  for (auto& [id, wait] : TakeWaits()) wait.ready(Stopped());
}

void ChainReader::Abandon() { TakeWaits(); }

bool ChainReader::is_stopped() const {
  const base::MutexLock lock(mutex_);
  return stopped_;
}

std::map<ChainReader::WaitId, ChainReader::Wait> ChainReader::TakeWaits() {
  const base::MutexLock lock(mutex_);
  stopped_ = true;
  return std::exchange(waits_, {});
}

// ---- on the loop ----

bool ChainReader::IsAnswered(const Query& query) const {
  const auto& [kind, argument] = query;
  switch (kind) {
    case Kind::kStart:
      return KnownStart(OffsetOf(argument)).has_value() || FindAnswer({kind, 0}) != nullptr;
    case Kind::kMarkers:
      return false;  // EndMarkerWaits completes these
    case Kind::kRecords:
      return dependencies_.cache->Find(id_, OffsetOf(argument)) != nullptr ||
             FindAnswer(query) != nullptr;
    case Kind::kTime:
      return FindAnswer(query) != nullptr;
  }
  return true;
}

// Completes the waits that have a result, and makes the next request for the other queries.
void ChainReader::Work() {
  std::vector<Ready> answered;
  std::map<Query, Need> open;
  {
    const base::MutexLock lock(mutex_);
    if (stopped_) return;
    std::erase_if(answers_, [now = NowMs()](const auto& one) { return one.second.until_ms < now; });
    for (auto wait = waits_.begin(); wait != waits_.end();) {
      if (IsAnswered(wait->second.query)) {
        answered.push_back(std::move(wait->second.ready));
        wait = waits_.erase(wait);
      } else {
        open.emplace((wait++)->second.query, Need::kAwaited);
      }
    }
    for (auto query = wanted_.begin(); query != wanted_.end();) {
      if (IsAnswered(*query)) {
        query = wanted_.erase(query);
      } else {
        open.emplace(*query++, Need::kWanted);
      }
    }
  }
  for (Ready& one : answered) one(absl::OkStatus());
  for (const auto& [query, need] : open) {
    const auto& [kind, argument] = query;
    if (kind == Kind::kStart) RequestRange(OffsetOf(argument));
    if (kind == Kind::kMarkers) RequestMarkers();
    if (kind == Kind::kRecords) loader_->Load(OffsetOf(argument), need);
    if (kind == Kind::kTime) RequestTime(argument);
  }
}

void ChainReader::CacheAnswer(const Query& query, absl::StatusOr<Offset> answer, int64_t for_ms) {
  const base::MutexLock lock(mutex_);
  answers_.insert_or_assign(query, Answer{std::move(answer), NowMs() + for_ms});
}

void ChainReader::RequestRange(Offset disk_start) {
  if (std::exchange(is_finding_range_, true)) return;
  const auto may = dependencies_.check_store();
  if (!may) {
    dependencies_.loop->PostAfter(kCheckAgainNs, [self = shared_from_this()] {
      self->is_finding_range_ = false;
      self->Work();
    });
    return;
  }
  if (!may->ok()) return FailRange(*may);

  Term term;
  {
    const base::MutexLock lock(mutex_);
    term = led_term_;
  }
  ListChainHead(
      *dependencies_.store, folder_,
      [self = shared_from_this(), disk_start, term](const absl::StatusOr<ListedChain>& head) {
        head.ok() ? self->FindRangeStart(*head, disk_start, term) : self->FailRange(head.status());
      });
}

void ChainReader::FindRangeStart(const ListedChain& first_page, Offset disk_start, Term term) {
  FindChainStart(*dependencies_.store, first_page,
                 [self = shared_from_this(), parts = first_page.parts, disk_start,
                  term](const absl::StatusOr<ChainStart>& start) {
                   if (!start.ok()) return self->FailRange(start.status());
                   // If all objects are lost, reads up to the disk's start must report that.
                   const bool is_all_lost = start->lost_until == ListedChain::kNoEnd;
                   self->FindRangeEnd({.start = start->offset,
                                       .end = is_all_lost ? disk_start : Offset(),
                                       .asked_for = disk_start,
                                       .parts = parts,
                                       .begins_with_loss = start->lost_until.has_value()},
                                      term);
                 });
}

void ChainReader::FindRangeEnd(Range range, Term term) {
  const Offset hint = range.asked_for;
  FindLastObject(*dependencies_.store, folder_, hint,
                 [self = shared_from_this(), found = std::move(range),
                  term](const absl::StatusOr<std::optional<LastObject>>& last) mutable {
                   if (!last.ok()) return self->FailRange(last.status());
                   if (*last) {
                     const ChainEnd& end = (*last)->tail.summary.end;
                     found.begins_with_loss =
                         found.begins_with_loss && end.log_start <= found.start;
                     found.start = std::max(found.start, end.log_start);
                     found.end = end.offset;
                   }

                   if (found.end < found.asked_for)
                     return self->CheckShortRange(std::move(found), last->has_value(), term);
                   self->SetRange(std::move(found), term);
                 });
}

void ChainReader::CheckShortRange(Range range, bool has_objects, Term term) {
  const auto trimmed = dependencies_.trimmed();
  if (!trimmed.ok()) return FailRange(trimmed.status());
  if (range.end < trimmed->NeededEnd(range.asked_for)) {
    // Reads of the missing records fail, but older ones remain readable, and all can be deleted.
    range.end = range.asked_for;
    return SetRange(std::move(range), term);
  }
  if (!has_objects) return SetRange(std::move(range), term);

  const Offset end = range.end;
  FindLostEnd(*dependencies_.store, folder_, end,
              [self = shared_from_this(), found = std::move(range),
               term](const absl::StatusOr<std::optional<Offset>>& lost) mutable {
                if (!lost.ok()) return self->FailRange(lost.status());
                if (*lost) found.end = found.asked_for;
                self->SetRange(std::move(found), term);
              });
}

void ChainReader::SetRange(Range range, Term term) {
  is_finding_range_ = false;
  if (range.begins_with_loss && dependencies_.on_loss) dependencies_.on_loss();
  {
    const base::MutexLock lock(mutex_);
    if (term == led_term_) range_ = std::move(range);
  }
  Work();
}

void ChainReader::FailRange(const absl::Status& why) {
  is_finding_range_ = false;
  CacheAnswer({Kind::kStart, 0}, Unreachable(why), kFailureMs);
  Work();
}

void ChainReader::ForgetRange() {
  const base::MutexLock lock(mutex_);
  range_.reset();
}

// Only a request that begins after a wait can complete it.
void ChainReader::RequestMarkers() {
  if (is_reading_markers_) return;
  ListedChain chain;
  WaitId last = 0;
  {
    const base::MutexLock lock(mutex_);
    last = last_wait_;
    // After an accepted loss, the range may have no marker left.
    if (range_ && range_->begins_with_loss) range_.reset();
    if (range_) chain.parts = range_->parts;
  }
  // The next range includes the markers.
  if (chain.parts.empty()) return EndMarkerWaits(last, absl::OkStatus());

  is_reading_markers_ = true;
  FindChainStart(*dependencies_.store, chain,
                 [self = shared_from_this(), last](const absl::StatusOr<ChainStart>& start) {
                   self->is_reading_markers_ = false;
                   if (start.ok() && start->is_marked) self->AdvanceStart(start->offset);
                   self->EndMarkerWaits(last, Unreachable(start.status()));
                   self->Work();
                 });
}

void ChainReader::EndMarkerWaits(WaitId last, const absl::Status& status) {
  std::vector<Ready> ended;
  {
    const base::MutexLock lock(mutex_);
    for (auto wait = waits_.begin(); wait != waits_.end() && wait->first <= last;) {
      if (wait->second.query.first == Kind::kMarkers) {
        ended.push_back(std::move(wait->second.ready));
        wait = waits_.erase(wait);
      } else {
        ++wait;
      }
    }
  }
  for (Ready& ready : ended) ready(status);
}

void ChainReader::CancelPrefetch(Offset from) {
  const base::MutexLock lock(mutex_);
  wanted_.erase({Kind::kRecords, ArgumentOf(from)});
}

void ChainReader::RequestTime(int64_t timestamp_ms) {
  // One search at a time, because clients choose the times, and each search takes several requests.
  if (std::exchange(is_searching_time_, true)) return;
  Offset start;
  Offset end_hint;
  const Offset deleted_before = dependencies_.trimmed().value_or(TrimmedRange()).deleted_before;
  {
    const base::MutexLock lock(mutex_);
    start = std::max({reported_start_, marked_start_, deleted_before});
    if (range_) end_hint = range_->end;
  }
  SearchTime(*dependencies_.store, folder_, shared_from_this(), start, end_hint, timestamp_ms,
             [self = shared_from_this(), timestamp_ms](const absl::StatusOr<Offset>& found) {
               self->is_searching_time_ = false;
               // A caller that polls must also get to see a loss.
               const bool is_final = found.ok() || absl::IsDataLoss(found.status());
               self->CacheAnswer({Kind::kTime, timestamp_ms},
                                 found.ok() ? found : Unreachable(found.status()),
                                 is_final ? kTimeMs : kFailureMs);
               self->Work();
             });
}

void ChainReader::Fail(Offset first, Offset end, const absl::Status& status) {
  dependencies_.loop->Post([self = shared_from_this()] { self->Work(); });
  const base::MutexLock lock(mutex_);
  const Answer answer{Unreachable(status), NowMs() + kFailureMs};
  const auto fail = [&](const Query& query) CAIRN_REQUIRES(mutex_) {
    const auto& [kind, argument] = query;
    if (kind != Kind::kRecords || OffsetOf(argument) < first || OffsetOf(argument) >= end) return;
    answers_.insert_or_assign(query, answer);
  };
  for (const auto& [id, wait] : waits_) fail(wait.query);
  for (const Query& query : wanted_) fail(query);
}

}  // namespace cairn::archive
