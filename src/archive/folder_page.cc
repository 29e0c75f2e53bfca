#include "archive/folder_page.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "archive/object_names.h"

namespace cairn::archive {
namespace {

// If objects are of similar size, the first step back that finds one finds less than a page.
constexpr uint64_t kBackwardGrowth = kPageObjects / 2;
constexpr uint64_t kForwardGrowth = 16;

uint64_t SaturatingProduct(uint64_t value, uint64_t factor) {
  return std::min(value, UINT64_MAX / factor) * factor;
}

Offset StepBack(Offset from, uint64_t distance) { return from - std::min(from.value(), distance); }

void FillPage(env::ObjectStore& store, const std::string& folder, std::string after, size_t limit,
              FolderPage page, PageDone done) {
  const size_t count = std::min(limit, env::kMaxListedObjects);
  store.List(
      folder, std::move(after), count,
      [&store, folder, limit, count, filled = std::move(page),
       then = std::move(done)](const absl::StatusOr<std::vector<env::ObjectInfo>>& listed) mutable {
        if (!listed.ok()) return then(listed.status());
        for (const env::ObjectInfo& object : *listed) {
          const auto first = ParseObjectName(folder, object.name);
          if (first && filled.objects.size() < limit)
            filled.objects.push_back({*first, object.size_bytes});
        }
        filled.is_full = filled.objects.size() == limit;
        if (filled.is_full || listed->size() < count) return then(std::move(filled));
        FillPage(store, folder, listed->back().name, limit, std::move(filled), std::move(then));
      });
}

// A store lists only forward. The search takes growing steps from the guess until the target lies
// between two listings, and then bisects. A single listing proves the result, so concurrent uploads
// and deletions cannot mislead it.
class PageSearch : public std::enable_shared_from_this<PageSearch> {
 public:
  PageSearch(env::ObjectStore& store, std::string folder, Offset target, PageDone done)
      : store_(store), folder_(std::move(folder)), target_(target), done_(std::move(done)) {}

  void Probe(Offset from) {
    ListPage(store_, folder_, from, kPageObjects,
             [self = shared_from_this(), from](absl::StatusOr<FolderPage> page) {
               if (!page.ok() || self->IsResult(from, *page)) return self->done_(std::move(page));
               self->Narrow(from, *page);
               self->Probe(self->NextProbe());
             });
  }

 private:
  bool IsTooLate(const FolderPage& page) const {
    return page.objects.empty() || page.objects.front().first > target_;
  }

  bool IsResult(Offset from, const FolderPage& page) const {
    if (IsTooLate(page)) return from == Offset();
    return !page.is_full || page.objects.back().first > target_;
  }

  void Narrow(Offset from, const FolderPage& page) {
    if (IsTooLate(page)) {
      high_ = from;
      if (low_ && *low_ >= from) low_.reset();  // retention has deleted that object
    } else {
      low_ = page.objects.back().first;
      page_span_ = *low_ - page.objects.front().first;
      if (high_ && *high_ <= *low_) high_.reset();  // the chain has grown
    }
  }

  Offset NextProbe() {
    if (!low_) {
      backward_step_ = SaturatingProduct(backward_step_, kBackwardGrowth);
      return StepBack(*high_, backward_step_);
    }
    const uint64_t width = high_.value_or(target_) - *low_;
    if (width <= page_span_) return *low_;
    if (high_) return *low_ + width / 2;
    // The first step only continues the listing, because most folders end there.
    const uint64_t step = std::min(forward_step_, width / 2);
    forward_step_ = SaturatingProduct(std::max(step, page_span_), kForwardGrowth);
    return *low_ + step;
  }

  env::ObjectStore& store_;
  const std::string folder_;
  const Offset target_;
  PageDone done_;
  // The wanted object begins in [low_, high_).
  std::optional<Offset> low_;
  std::optional<Offset> high_;
  uint64_t page_span_ = 0;  // the offsets of the last full page
  uint64_t backward_step_ = kBackwardGrowth;
  uint64_t forward_step_ = 0;
};

}  // namespace

PageTarget PageTarget::At(Offset offset, uint64_t object_records) {
  return {offset, StepBack(offset, SaturatingProduct(object_records, kPageObjects / 4))};
}

void ListPage(env::ObjectStore& store, const std::string& folder, Offset from, size_t limit,
              PageDone done) {
  FillPage(store, folder, from == Offset() ? "" : ObjectName(folder, from - 1), limit, {},
           std::move(done));
}

void FindPage(env::ObjectStore& store, std::string folder, PageTarget target, PageDone done) {
  std::make_shared<PageSearch>(store, std::move(folder), target.offset, std::move(done))
      ->Probe(target.guess);
}

}  // namespace cairn::archive
