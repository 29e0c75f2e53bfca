#include "archive/archiver.h"

#include <algorithm>
#include <utility>

#include "archive/chain_start.h"
#include "archive/end_note.h"
#include "archive/log_match.h"
#include "archive/object_names.h"
#include "archive/object_repair.h"
#include "base/debug_check.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/ownership.h"
#include "log/bulk_step.h"

namespace cairn::archive {
namespace {

// The producer state that one partition keeps between objects. Most partitions have few producers;
// 1,000 partitions take 64 MB at most.
constexpr size_t kKeptProducersBytes = 64 << 10;

// A chain is quiet after this time without an upload. Lifecycle rules count in days.
constexpr int64_t kQuietChainMs = 3'600'000;

std::optional<std::string> KeepIfSmall(std::string producers) {
  if (producers.size() > kKeptProducersBytes) return std::nullopt;
  return producers;
}

}  // namespace

// An object that is being built from the log. Handed between the loop and the reader.
struct Archiver::Building {
  CommittedLog committed;
  ChainEnd end;
  std::string producers;
  std::unique_ptr<ObjectBuilder> builder;  // null: not begun
  bool ready = false;
  Next next;
};

Archiver::Archiver(Dependencies dependencies, Options options)
    : dependencies_(std::move(dependencies)), options_(std::move(options)) {}

void Archiver::Note(CommittedLog committed) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  const uint64_t log_bytes = committed.log->size_bytes();
  if (!HasWaiting() && committed.end_offset > archived_) {
    waiting_since_ms_ = NowMs();
    waiting_from_bytes_ = began_ ? log_bytes_ : 0;
  }
  if (!std::exchange(began_, true)) found_end_ = committed.end_offset;
  committed_ = std::move(committed);
  log_bytes_ = log_bytes;
  if (std::exchange(flushes_next_, false)) flush_end_ = committed_.end_offset;
}

bool Archiver::IsDue() const {
  const int64_t now_ms = NowMs();
  if (stopped_ || done_ || now_ms < next_try_ms_) return false;
  if (NeedsEndNote()) return true;
  if (!HasWaiting()) return false;
  return !last_ || more_ || flush_end_ > archived_ ||
         now_ms - waiting_since_ms_ >= options_.delay_ms ||
         log_bytes_ >= waiting_from_bytes_ + kObjectBytes;
}

void Archiver::Write(Done done) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  CAIRN_DCHECK(done_ == nullptr, "an archiver holds one object at a time");
  done_ = std::move(done);
  if (!last_) return FindEnd();
  if (NeedsEndNote()) return WriteEndNote();
  if (!awaits_first_upload()) return WriteNext();
  dependencies_.list_topic([self = shared_from_this()](const absl::Status& listed) {
    listed.ok() ? self->WriteNext() : self->Fail(listed);
  });
}

bool Archiver::HasUnnotedTrim() const {
  // The note of a link would add nothing.
  return committed_.log != nullptr && committed_.log->first().offset > noted_end_ &&
         last_->unnoted->has_entries();
}

bool Archiver::NeedsEndNote() const {
  if (!last_ || !last_->unnoted) return false;
  const bool is_quiet =
      !HasWaiting() && dependencies_.clock->WallMs() - last_->unnoted->written_ms >= kQuietChainMs;
  return is_quiet || HasUnnotedTrim();
}

void Archiver::WriteEndNote() {
  // A note that fails must not hold up the uploads.
  noted_end_ = std::max(last_->end.offset, committed_.log->first().offset);
  PutEndNote(*dependencies_.store, options_.folder, *last_->unnoted,
             [self = shared_from_this()](const absl::Status& noted) {
               self->trouble_ = noted;
               if (noted.ok()) {
                 self->last_->unnoted.reset();
                 self->backoff_ms_.Reset();
               } else {
                 self->Pause();
               }
               self->Finish();
             });
}

void Archiver::WriteNext() {
  if (!last_->producers) return ReadProducers();
  Build(*last_->producers);
}

// The marker is read first, so that no other leader can move it past the end that is found.
void Archiver::FindEnd() {
  FindStart(*dependencies_.store, options_.folder,
            [self = shared_from_this()](const absl::StatusOr<std::optional<Offset>>& marked) {
              if (!marked.ok()) return self->Fail(marked.status());
              FindLastObject(
                  *self->dependencies_.store, self->options_.folder, self->committed_.end_offset,
                  [self, start = *marked](absl::StatusOr<std::optional<LastObject>> found) {
                    found.ok() ? self->TakeEnd(start, *found) : self->Fail(found.status());
                  });
            });
}

absl::Status Archiver::CheckReaches(Offset end) const {
  if (committed_.log == nullptr || committed_.log->start_offset() <= end) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const TrimmedRange trimmed, dependencies_.trimmed());
  const Offset needed = trimmed.NeededEnd(committed_.log->start_offset());
  if (needed <= end) return absl::OkStatus();
  return absl::DataLossError(base::StrCat(
      "the store lacks the archived records of ", options_.chain.topic, "/",
      options_.chain.partition.value(), " from offset ", end.value(), " to ", needed.value() - 1,
      ", so uploads wait; copy the missing objects, or give up those and all older records with "
      "`cairn topic delete-records ",
      options_.chain.topic, " --partition ", options_.chain.partition.value(), " --before ",
      needed.value(), "`"));
}

void Archiver::TakeEnd(std::optional<Offset> marked, const std::optional<LastObject>& found) {
  const Offset end = found ? found->tail.summary.end.offset : Offset();
  // A new object would take the name of a missing one, or overlap it.
  const absl::Status reaches = CheckReaches(end);
  is_short_ = absl::IsDataLoss(reaches);
  if (!reaches.ok()) return Fail(reaches);
  // Once the log begins after the chain, they cannot be compared. A skip would expire the chain.
  if (conflict_ && foreign_end_ && end >= foreign_end_->first && committed_.log != nullptr &&
      committed_.log->first().offset >= end) {
    return Fail(foreign_end_->second);
  }
  // The next records would count as deleted.
  if (committed_.log != nullptr && marked > std::max(end, committed_.log->start_offset())) {
    return Fail(base::MakeError(
        absl::StatusCode::kFailedPrecondition,
        base::StrCat("the archive ends at offset ", end.value(), ", before its start marker ",
                     ObjectName(StartFolder(options_.folder), *marked),
                     "; restore the missing objects, or delete that marker"),
        kConflictReason));
  }

  if (!found) {
    Last last{.producers = ""};
    // There was a chain, and it was removed from outside. A skip would hide that.
    if (marked && committed_.log != nullptr && committed_.log->first().offset > Offset()) {
      const log::LogStart first = committed_.log->first();
      last.end = {.offset = first.offset, .index = first.index, .term = first.term};
    }
    return ContinueAfter(std::move(last), std::nullopt);
  }
  const ObjectSummary& summary = found->tail.summary;
  if (summary.chain != options_.chain) {
    return Fail(base::MakeError(
        absl::StatusCode::kFailedPrecondition,
        base::StrCat(options_.folder, " holds the archive of another topic or cluster: ",
                     summary.chain.topic, " ", summary.chain.topic_id.ToString()),
        kConflictReason));
  }
  Last last{.end = summary.end,
            .object = found->info,
            .producers = KeepIfSmall(found->tail.producers),
            .unnoted = summary};
  if (committed_.log != nullptr && committed_.log->first().offset > summary.end.offset)
    return CheckShortChain(std::move(last), summary.written_ms);
  if (committed_.log != nullptr && committed_.log->next().offset < summary.end.offset)
    return CheckLongChain(std::move(last), summary.written_ms);
  ContinueAfter(std::move(last), summary.written_ms);
}

// A leader has every committed record, so only a deposed one may be behind its archive.
void Archiver::CheckLongChain(Last last, int64_t written_ms) {
  dependencies_.prove_lead([self = shared_from_this(), last = std::move(last),
                            written_ms](const absl::Status& leads) mutable {
    if (!leads.ok()) return self->Fail(leads);
    if (self->stopped_) return self->Finish();

    const Offset log_end = self->committed_.log->next().offset;
    if (log_end >= last.end.offset) return self->ContinueAfter(std::move(last), written_ms);
    self->last_ = last;
    self->Fail(base::MakeError(
        absl::StatusCode::kFailedPrecondition,
        base::StrCat("the archive ends at offset ", last.end.offset.value(), ", but the log at ",
                     log_end.value(), ". Was this cluster started from a snapshot?"),
        kConflictReason));
  });
}

void Archiver::CheckShortChain(Last last, int64_t written_ms) {
  const Offset end = last.end.offset;
  FindLostEnd(*dependencies_.store, options_.folder, end,
              [self = shared_from_this(), last = std::move(last),
               written_ms](const absl::StatusOr<std::optional<Offset>>& lost) mutable {
                if (!lost.ok()) return self->Fail(lost.status());
                // A skip would make the lost records, and all before them, look expired.
                if (*lost && self->committed_.log != nullptr) {
                  const log::LogStart first = self->committed_.log->first();
                  last.end.offset = first.offset;
                  last.end.index = first.index;
                  last.end.term = first.term;
                  last.end.body_crc.reset();
                  last = {.end = last.end, .producers = ""};
                }
                self->ContinueAfter(std::move(last), written_ms);
              });
}

void Archiver::ContinueAfter(Last last, std::optional<int64_t> written_ms) {
  archived_ = last.end.offset;
  chain_bytes_ = last.end.bytes;
  lacks_before_ = last.end.lacks_before;
  knows_end_ = true;
  last_ = std::move(last);
  if (!HasWaiting()) {  // the failed write has arrived, or another node wrote the object
    conflict_ = false;
    trouble_ = absl::OkStatus();
  }
  if (std::exchange(found_end_, Offset(0)) > archived_) {
    // The records may have waited since the last object was written, also on another node.
    const int64_t waited_ms =
        written_ms
            ? std::clamp<int64_t>(dependencies_.clock->WallMs() - *written_ms, 0, options_.delay_ms)
            : options_.delay_ms;
    waiting_since_ms_ = std::min(waiting_since_ms_, NowMs() - waited_ms);
  }
  Finish();
}

void Archiver::ReadProducers() {
  ReadTail(*dependencies_.store, last_->object,
           [self = shared_from_this()](absl::StatusOr<ObjectTail> tail) {
             if (!tail.ok()) return self->Fail(tail.status());
             self->Build(std::move(tail->producers));
           });
}

void Archiver::Build(std::string producers) {
  if (stopped_) return Finish();
  built_ms_ = NowMs();
  built_bytes_ = log_bytes_;
  auto building = std::make_shared<Building>();
  building->committed = committed_;
  building->end = last_->end;
  building->producers = std::move(producers);
  dependencies_.reader->Post(
      [self = shared_from_this(), building = std::move(building)] { self->ReadNext(building); });
}

void Archiver::ReadNext(const std::shared_ptr<Building>& building) {
  CAIRN_DCHECK_ON(*dependencies_.reader);
  const log::BulkStep step(*building->committed.log);
  const Index from = building->builder == nullptr ? Index() : building->builder->next();
  absl::Status status = building->builder == nullptr ? Begin(*building) : ReadEntries(*building);

  const uint64_t count = from == Index() ? 0 : building->builder->next() - from;
  const int64_t pause_ns = step.Charge(
      read_credit_.UncoveredBytes({.log_end = building->committed.log->end_index().value(),
                                   .count = count,
                                   .bytes = step.cold_bytes()},
                                  step.now_ns()));

  if (status.ok() && !building->ready && !stopped_) {
    return env::PostAfterPause(*dependencies_.reader, pause_ns,
                               [self = shared_from_this(), building] { self->ReadNext(building); });
  }
  env::PostAfterPause(*dependencies_.loop, pause_ns,
                      [self = shared_from_this(), building, status = std::move(status)] {
                        if (self->stopped_) return self->Finish();
                        if (!status.ok()) return self->Fail(status);
                        self->Put(std::move(building->next));
                      });
}

absl::Status Archiver::Begin(Building& building) const {
  const log::Log& log = *building.committed.log;
  ChainEnd& end = building.end;
  std::optional<log::Entry> gap;
  if (absl::Status continues = CheckContinues(log, end); !continues.ok()) {
    // After a loss that was accepted without the archive, the chain is ahead of the surviving log.
    CAIRN_ASSIGN_OR_RETURN(gap, FindGapAtEnd(log, end));
    if (!gap && !BeginsAfterGap(log, end)) return continues;
    end.index = gap ? gap->header.index : log.first().index;
  }
  CAIRN_ASSIGN_OR_RETURN(auto trail, dependencies_.producers(building.producers));
  const ObjectBuilder::Writer writer{.node = options_.node,
                                     .now_ms = dependencies_.clock->WallMs()};
  const log::LogStart first = log.first();
  if (first.offset > end.offset) {
    const ChainEnd start{.offset = first.offset, .index = first.index, .term = first.term};
    building.next = {
        .object = BuildSkip(options_.chain, end, start, writer, trail->Encode(first.offset)),
        .more = true};
    building.ready = true;
    return absl::OkStatus();
  }
  building.builder = BeginObject(options_.chain, end, log, writer, std::move(trail));
  if (gap) building.builder->Add(*gap);  // an empty object accepts any batch
  return absl::OkStatus();
}

absl::Status Archiver::ReadEntries(Building& building) {
  ObjectBuilder& builder = *building.builder;
  CAIRN_ASSIGN_OR_RETURN(const Filling filling, FillObject(builder, building.committed));
  if (filling == Filling::kIncomplete) return absl::OkStatus();
  building.next.more = filling == Filling::kFull;
  if (builder.empty()) {
    return absl::InternalError(base::StrCat("expected records after offset ",
                                            building.end.offset.value(),
                                            " in the log, but found none"));
  }
  building.next.object = builder.Finish();
  CAIRN_DCHECK(building.next.object.summary.end.offset <= building.committed.end_offset,
               "only committed entries are archived");
  building.ready = true;
  return absl::OkStatus();
}

void Archiver::Put(Next next) {
  if (stopped_) return Finish();
  CAIRN_DCHECK(last_ && next.object.summary.first_offset == last_->end.offset,
               "an object begins at the end of its predecessor");
  dependencies_.prove_lead(
      [self = shared_from_this(), next = std::move(next)](const absl::Status& leads) mutable {
        // Another node leads and continues the chain. The owner will stop this archiver.
        if (!leads.ok()) return self->Fail(leads);
        std::string name = ObjectName(self->options_.folder, next.object.summary.first_offset);
        std::vector<env::Slice> content = std::exchange(next.object.content, {});
        self->dependencies_.store->Put(
            std::move(name), std::move(content), env::PutMode::kCreate,
            [self, next = std::move(next)](const absl::StatusOr<env::PutResult>& put) {
              self->OnPut(next, put.status());
            });
      });
}

void Archiver::OnPut(const Next& next, const absl::Status& status) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (!status.ok()) {
    // After any error the object may exist: from this attempt, an earlier attempt or another node.
    last_.reset();
    if (!absl::IsAlreadyExists(status)) return Fail(status);
    Pause();
    return Finish();
  }
  const ObjectSummary& summary = next.object.summary;
  ++objects_;
  bytes_ += next.object.size_bytes;
  archived_ = summary.end.offset;
  chain_bytes_ = summary.end.bytes;
  lacks_before_ = summary.end.lacks_before;
  last_ = Last{.end = summary.end,
               .object = {.name = ObjectName(options_.folder, summary.first_offset),
                          .size_bytes = next.object.size_bytes},
               .producers = KeepIfSmall(next.object.producers),
               .unnoted = summary};
  more_ = next.more;
  waiting_since_ms_ = built_ms_;
  waiting_from_bytes_ = built_bytes_;
  backoff_ms_.Reset();
  conflict_ = false;
  trouble_ = absl::OkStatus();
  Finish();
}

void Archiver::Repair(Offset first, absl::AnyInvocable<void(absl::Status)> done) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (stopped_) return done(absl::UnavailableError("another node leads the partition"));
  RepairObject({.dependencies = dependencies_,
                .options = options_,
                .committed = committed_,
                .chain_end = last_ ? std::optional(last_->end.offset) : std::nullopt,
                .first = first},
               [self = shared_from_this(), done = std::move(done)](absl::Status status) mutable {
                 // The repaired object may have been the last object. A running write notices that
                 // itself.
                 if (!self->done_) self->last_.reset();
                 self->next_try_ms_ = 0;
                 done(std::move(status));
               });
}

void Archiver::Pause() { next_try_ms_ = NowMs() + backoff_ms_.Next(); }

void Archiver::Fail(const absl::Status& why) {
  const auto info = base::GetErrorInfo(why);
  // Another error does not end a conflict.
  if (info && info->reason == kConflictReason) {
    conflict_ = true;
    if (last_) foreign_end_.emplace(last_->end.offset, why);
    backoff_ms_.Saturate();
  }
  trouble_ = why;
  last_.reset();
  Pause();
  Finish();
}

void Archiver::Finish() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  CAIRN_DCHECK(done_ != nullptr, "a write ends once");
  std::exchange(done_, nullptr)();
}

ArchiverStatus Archiver::status() const {
  ArchiverStatus status{.archived_end = knows_end_ ? std::optional(archived_) : std::nullopt,
                        .chain_bytes = chain_bytes_,
                        .lacks_before = lacks_before_,
                        .objects = objects_,
                        .bytes = bytes_,
                        .conflict = conflict_,
                        .is_short = is_short_,
                        .trouble = trouble_};
  if (HasWaiting()) {
    status.waiting_ms = NowMs() - waiting_since_ms_;
    status.waiting_bytes = log_bytes_ - std::min(waiting_from_bytes_, log_bytes_);
  }
  return status;
}

}  // namespace cairn::archive
