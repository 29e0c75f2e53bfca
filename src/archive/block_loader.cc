#include "archive/block_loader.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "archive/chain_end.h"
#include "archive/chain_start.h"
#include "archive/concurrent_requests.h"
#include "archive/object_names.h"
#include "base/strings.h"

namespace cairn::archive {
namespace {

// An opened object and a page each take up to about 10 KB.
constexpr size_t kMaxOpened = 64;
constexpr size_t kMaxPages = 16;
constexpr int64_t kExpirePinsNs = 1'000'000'000;

}  // namespace

void ChainReader::BlockLoader::Load(Offset from, Need need) {
  if (awaits_room_ || IsLoading(from)) return;
  if (const auto next = opened_.upper_bound(from);
      next != opened_.begin() && from < std::prev(next)->second->limit) {
    const auto opened = std::prev(next)->second;
    if (opened->summary.has_entries()) return ReadBlock(opened, from, need);
    Invalidate();
    return reader_.Fail(
        from, from + 1,
        absl::DataLossError(base::StrCat(
            opened->name, ": retention removed the records before they were archived")));
  }
  const Page* const page = CachedPage(from);
  if (page == nullptr) return List(from);
  const ListedChain::Object* const object = page->chain.Find(from);
  if (object == nullptr) {
    return ReportAbsent(
        page->chain, from,
        base::StrCat("the oldest records of ", reader_.folder_,
                     " are missing from the archive, and retention did not delete them; restore "
                     "their objects, or run `cairn archive accept`"));
  }
  if (opened_.contains(object->first)) {
    // An older page may lack an object that was uploaded or repaired since.
    return page->listed_for == from ? ReportGap(page->chain, *object, from) : List(from);
  }
  if (IsLoading(object->first)) return;
  const Run run = PlanRun(page->chain, *object);
  // If a small object is cached and `from` is not, its tail shows where the gap begins.
  if (object->size_bytes > kSmallObjectBytes || IsCached(object->first)) return Open(run, from);
  ReadRun(run, from, need);
}

bool ChainReader::BlockLoader::IsLoading(Offset offset) const {
  const auto next = loading_.upper_bound(offset);
  return next != loading_.begin() && offset < std::prev(next)->second;
}

// ---- listings ----

const ChainReader::BlockLoader::Page* ChainReader::BlockLoader::CachedPage(Offset offset) const {
  auto found = std::ranges::find(pages_, offset, &Page::listed_for);
  if (found == pages_.end()) {
    found = std::ranges::find_if(pages_,
                                 [offset](const Page& page) { return page.chain.Covers(offset); });
  }
  return found == pages_.end() ? nullptr : &*found;
}

void ChainReader::BlockLoader::List(Offset from) {
  if (std::exchange(is_listing_, true)) return;
  ListChainPage(store(), reader_.folder_, PageTarget::At(from),
                [self = Self(), from](absl::StatusOr<ListedChain> chain) {
                  self->is_listing_ = false;
                  if (absl::IsDataLoss(chain.status()))
                    return self->reader_.Fail(from, from + 1, chain.status());
                  if (!chain.ok())
                    return self->reader_.Fail(Offset(), ListedChain::kNoEnd, chain.status());
                  if (self->pages_.size() >= kMaxPages) self->pages_.pop_back();
                  self->pages_.push_front({from, *std::move(chain)});
                  self->reader_.Work();
                });
}

bool ChainReader::BlockLoader::WasArchived(Offset offset) const {
  const auto trimmed = reader_.dependencies_.trimmed();
  return trimmed.ok() && offset < trimmed->archived_end;
}

void ChainReader::BlockLoader::ReportGap(const ListedChain& chain,
                                         const ListedChain::Object& object, Offset from) {
  const Offset end = opened_.at(object.first)->limit;
  if (chain.NextAfter(object) != ListedChain::kNoEnd) {
    return ReportAbsent(
        chain, from,
        base::StrCat(ObjectName(chain.PartOf(object).folder, end), " is missing from the archive"));
  }
  // The next attempt lists again. This destroys `chain` and `object`.
  std::erase_if(pages_, [from](const Page& page) { return page.listed_for == from; });
  reader_.Fail(from, from + 1,
               WasArchived(from)
                   ? absl::DataLossError(base::StrCat(ObjectName(reader_.folder_, end),
                                                      " is missing from the archive"))
                   : absl::UnavailableError(
                         base::StrCat("the archive currently ends at offset ", end.value())));
}

void ChainReader::BlockLoader::ReportAbsent(const ListedChain& chain, Offset from,
                                            std::string missing) {
  loading_[from] = from + 1;
  auto on_start = [self = Self(), from, is_empty = chain.objects.empty(),
                   loss = std::move(missing)](const absl::StatusOr<ChainStart>& start) {
    self->loading_.erase(from);
    self->pages_.clear();
    if (!start.ok()) return self->reader_.Fail(from, from + 1, start.status());
    const bool has_expired = from < start->offset;
    const bool has_no_chain = is_empty && !start->is_marked;
    if (has_expired || has_no_chain || start->lost_until) self->Invalidate();
    if (has_no_chain && self->WasArchived(from)) {
      return self->reader_.Fail(
          from, from + 1,
          absl::DataLossError(base::StrCat("the objects of ", self->reader_.folder_,
                                           " are missing from the archive")));
    }
    if (!has_expired && !has_no_chain)
      return self->reader_.Fail(from, from + 1, absl::DataLossError(loss));

    // The client's retry learns the new start of the log.
    if (start->is_marked) self->reader_.AdvanceStart(start->offset);
    self->reader_.Fail(from, from + 1,
                       absl::UnavailableError("the start of the archive has advanced"));
  };
  FindChainStart(store(), chain, std::move(on_start));
}

// ---- small objects ----

ChainReader::BlockLoader::Run ChainReader::BlockLoader::PlanRun(
    const ListedChain& chain, const ListedChain::Object& object) const {
  const bool is_sequential = object.first > Offset() && IsCached(object.first - 1);
  const size_t max_objects = is_sequential ? cache().block_objects() : 1;
  const size_t max_bytes = cache().block_bytes();
  const auto is_eligible = [&](const ListedChain::Object& one) {
    return one.size_bytes <= kSmallObjectBytes && one.part == object.part && !IsCached(one.first) &&
           !IsLoading(one.first);
  };
  Run run{.first = object.first, .end = object.first, .chain_end = chain.PartOf(object).end};
  for (const ListedChain::Object* last = &object;; ++last) {
    run.objects.push_back(chain.InfoOf(*last));
    run.bytes += last->size_bytes;
    run.end = chain.NextAfter(*last);
    if (run.end == ListedChain::kNoEnd || run.objects.size() >= max_objects ||
        !is_eligible(object) || !is_eligible(last[1]) ||
        run.bytes + last[1].size_bytes > max_bytes) {
      return run;
    }
  }
}

void ChainReader::BlockLoader::ReadRun(const Run& run, Offset from, Need need) {
  // A truncated object may be empty, and an empty room means a refusal.
  BlockCache::Room reserved = TakeRoom(from, std::max(run.bytes, size_t{1}), need);
  if (reserved.empty()) return;
  loading_[run.first] = run.end;
  GetObjects(store(), run.objects,
             [self = Self(), run, from, room = std::move(reserved)](
                 absl::StatusOr<std::vector<std::string>> contents) mutable {
               self->loading_.erase(run.first);
               if (!contents.ok()) return self->OnError(run.first, from + 1, contents.status());
               self->AddRun(run, *std::move(contents), std::move(room));
               // The path for large objects retries a corrupt download, and names the exact fault.
               if (!self->IsCached(from)) self->Open(run, from);
               self->reader_.Work();
             });
}

// Adds the objects up to the first one that is corrupt or does not continue its predecessor.
void ChainReader::BlockLoader::AddRun(const Run& run, std::vector<std::string> contents,
                                      BlockCache::Room room) {
  std::vector<std::shared_ptr<const Block>> blocks;
  for (std::string& content : contents) {
    auto block = ParseWholeObject(std::exchange(content, {}), run.chain_end);
    if (block == nullptr || block->first != (blocks.empty() ? run.first : blocks.back()->end))
      break;
    blocks.push_back(std::move(block));
  }
  if (!blocks.empty())
    cache().Add(reader_.id_, JoinBlocks(blocks), std::move(room), reader_.NowMs());
}

// ---- large objects ----

void ChainReader::BlockLoader::Open(const Run& run, Offset from) {
  loading_[run.first] = from + 1;
  ReadTail(
      store(), run.objects.front(),
      [self = Self(), run, from](const absl::StatusOr<ObjectTail>& tail) {
        self->loading_.erase(run.first);
        if (!tail.ok()) return self->OnError(run.first, from + 1, tail.status());
        const std::string& name = run.objects.front().name;
        if (tail->summary.first_offset != run.first) {
          return self->OnError(run.first, from + 1,
                               absl::DataLossError(base::StrCat(name, " holds another object")));
        }
        if (self->opened_.size() >= kMaxOpened) self->opened_.erase(self->opened_.begin());
        self->opened_[run.first] = std::make_shared<const OpenedObject>(name, *tail, run.chain_end);
        self->reader_.Work();
      });
}

void ChainReader::BlockLoader::ReadBlock(const std::shared_ptr<const OpenedObject>& object,
                                         Offset from, Need need) {
  const OpenedObject::Span span = object->SpanOf(from, cache().block_bytes());
  BlockCache::Room reserved = TakeRoom(from, span.range.size_bytes, need);
  if (reserved.empty()) return;
  loading_[span.first] = span.end;
  store().Get(
      object->name, span.range,
      [self = Self(), object, span,
       room = std::move(reserved)](absl::StatusOr<std::string> bytes) mutable {
        self->loading_.erase(span.first);
        auto parsed = bytes.ok() ? object->Parse(span, *std::move(bytes)) : bytes.status();
        // A corrupt block is read twice, because it may have been corrupted in transit.
        if (absl::IsDataLoss(parsed.status()) && self->read_again_.insert(span.first).second)
          return self->reader_.Work();
        self->read_again_.erase(span.first);
        if (!parsed.ok()) return self->OnError(span.first, span.end, parsed.status());
        self->cache().Add(self->reader_.id_, *std::move(parsed), std::move(room),
                          self->reader_.NowMs());
        self->reader_.Work();
      });
}

void ChainReader::BlockLoader::OnError(Offset first, Offset end, const absl::Status& error) {
  if (absl::IsNotFound(error)) {
    Invalidate();
    return reader_.Work();
  }
  if (absl::IsDataLoss(error)) pages_.clear();  // a repair may change the object's size
  reader_.Fail(first, end, error);
}

// ---- memory ----

BlockCache::Room ChainReader::BlockLoader::TakeRoom(Offset from, size_t bytes, Need need) {
  if (need == Need::kWanted) {
    BlockCache::Room spare = cache().ReserveSpare(bytes, reader_.NowMs());
    if (spare.empty()) reader_.CancelPrefetch(from);
    return spare;
  }
  if (!granted_.empty()) return std::exchange(granted_, BlockCache::Room());
  BlockCache::Room room = cache().Reserve(
      bytes, reader_.NowMs(), [weak = std::weak_ptr(Self())](BlockCache::Room later) {
        const auto self = weak.lock();
        if (self == nullptr || self->reader_.is_stopped()) return;
        self->reader_.dependencies_.loop->Post([self, granted = std::move(later)]() mutable {
          self->awaits_room_ = false;
          self->granted_ = std::move(granted);
          self->cache().Expire(self->reader_.NowMs());
          self->reader_.Work();
          self->granted_.Release();  // if its readers have left
        });
      });
  awaits_room_ = room.empty();
  ExpirePinsWhileWaiting();
  return room;
}

void ChainReader::BlockLoader::ExpirePinsWhileWaiting() {
  if (!awaits_room_ || reader_.is_stopped() || std::exchange(expires_pins_, true)) return;
  reader_.dependencies_.loop->PostAfter(kExpirePinsNs, [weak = std::weak_ptr(Self())] {
    const auto self = weak.lock();
    if (self == nullptr || self->reader_.is_stopped()) return;
    self->expires_pins_ = false;
    self->cache().Expire(self->reader_.NowMs());
    self->ExpirePinsWhileWaiting();
  });
}

void ChainReader::BlockLoader::Invalidate() {
  pages_.clear();
  opened_.clear();
  reader_.ForgetRange();
}

}  // namespace cairn::archive
