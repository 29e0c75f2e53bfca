#include "archive/time_search.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "archive/chain_end.h"
#include "archive/listed_chain.h"
#include "log/record_time.h"

namespace cairn::archive {
namespace {

constexpr size_t kReadBytes = 1 << 20;

// Interpolation finds the object in a few probes if the write rate is steady. After this many, the
// search bisects, which works for any rate.
constexpr int kMaxInterpolations = 10;

// Each object stores the highest timestamp since the chain began, which never decreases. The record
// is therefore in the first object that has reached the wanted time.
class TimeSearch : public std::enable_shared_from_this<TimeSearch> {
 public:
  TimeSearch(env::ObjectStore& store, std::string folder, std::shared_ptr<ChainReader> reader,
             Offset start, int64_t timestamp_ms,
             absl::AnyInvocable<void(absl::StatusOr<Offset>)> done)
      : store_(store),
        folder_(std::move(folder)),
        reader_(std::move(reader)),
        timestamp_ms_(timestamp_ms),
        done_(std::move(done)),
        excluded_before_(start) {}

  void ListAndProbe(PageTarget target) {
    ListChainPage(store_, folder_, target,
                  [self = shared_from_this(), target](absl::StatusOr<ListedChain> page) {
                    if (!page.ok()) return self->done_(page.status());
                    self->page_ = *std::move(page);
                    self->Probe(target.offset);
                  });
  }

 private:
  struct Sample {
    double offset = 0;
    int64_t timestamp_ms = 0;
  };

  // The first probe reads the chain's last object.
  bool is_first_probe() const { return high_ == ListedChain::kNoEnd; }

  void Probe(Offset offset) {
    const ListedChain::Object* const object = page_.Find(offset);
    if (object == nullptr) {
      if (is_first_probe()) return done_(Offset());
      low_ = page_.objects.empty() ? high_ : page_.objects.front().first;
      return Continue();
    }
    ReadTail(store_, page_.InfoOf(*object),
             [self = shared_from_this(), object](absl::StatusOr<ObjectTail> tail) {
               if (tail.ok()) return self->Narrow(*object, *std::move(tail));
               if (!absl::IsNotFound(tail.status()) || self->is_first_probe())
                 return self->done_(tail.status());
               self->low_ =
                   std::max(self->low_, object->first) + 1;  // retention has just deleted it
               self->page_ = {};
               self->Continue();
             });
  }

  void Narrow(const ListedChain::Object& object, ObjectTail tail) {
    ChainEnd& end = tail.summary.end;
    page_.Cut(object, end);
    object_records_ = end.offset - tail.summary.first_offset;
    if (end.max_timestamp_ms) {
      previous_ = std::exchange(
          latest_, Sample{static_cast<double>(end.offset.value() - 1), *end.max_timestamp_ms});
    }
    if (end.max_timestamp_ms.value_or(INT64_MIN) >= timestamp_ms_) {
      high_ = object.first;
      found_ = std::move(tail);
    } else if (is_first_probe()) {
      return done_(end.offset);
    } else {
      excluded_before_ = std::max(excluded_before_, end.offset);
      const bool ends_page = page_.has_more && &object == &page_.objects.back();
      low_ = std::max(low_ + 1, ends_page ? end.offset : page_.NextAfter(object));
    }
    Continue();
  }

  // Returns an offset in [low_, high_).
  Offset NextProbe() {
    if (!previous_ || previous_->timestamp_ms == latest_->timestamp_ms ||
        ++interpolations_ > kMaxInterpolations) {
      return low_ + (high_ - low_) / 2;
    }
    const auto since_latest = [this](int64_t ms) {
      return static_cast<double>(ms) - static_cast<double>(latest_->timestamp_ms);
    };
    const double rate =
        (previous_->offset - latest_->offset) / since_latest(previous_->timestamp_ms);
    const double estimate = latest_->offset + rate * since_latest(timestamp_ms_);
    // An estimate outside the range shows a changing rate, so a probe at the edge would gain
    // little.
    const uint64_t margin = (high_ - low_) / 8;
    if (estimate < static_cast<double>(low_.value()) - 1) return low_ + margin;
    if (estimate > static_cast<double>(high_.value()) + 1) return high_ - 1 - margin;
    return estimate > 0 ? std::clamp(Offset(static_cast<uint64_t>(estimate)), low_, high_ - 1)
                        : low_;
  }

  void Continue() {
    if (low_ < high_) {
      const Offset next = NextProbe();
      return page_.Covers(next) ? Probe(next) : ListAndProbe(PageTarget::At(next, object_records_));
    }
    Offset from = found_.summary.first_offset;
    for (const log::IndexEntry& entry : found_.index) {
      if (entry.max_timestamp_ms < timestamp_ms_) from = entry.offset;
    }
    Read(from);
  }

  void Read(Offset from) {
    from = reader_->SkipEmptyBlocks(from);
    if (from >= found_.summary.end.offset) return done_(from);
    const auto read = reader_->Read(from, kReadBytes, ChainReader::Use::kOnce);
    if (!read.ok()) return done_(read.status());
    if (!*read) {
      reader_->AwaitRecords(from, [self = shared_from_this(), from](const absl::Status& status) {
        if (!status.ok()) return self->done_(status);
        self->Read(from);
      });
      return;
    }
    for (const log::Entry& entry : **read) {
      const auto found = log::FirstRecordAt(entry, timestamp_ms_, from);
      if (!found.ok()) return done_(found.status());
      // After a hole, a match in the first record may not be the first match.
      const bool may_be_in_hole = *found && **found == entry.header.base_offset &&
                                  excluded_before_ < found_.summary.first_offset;
      const Offset hole = std::exchange(excluded_before_, ListedChain::kNoEnd);
      if (may_be_in_hole) return Read(hole);
      if (*found) return done_(**found);
    }
    Read((*read)->empty() ? from : (*read)->back().header.end_offset());
  }

  env::ObjectStore& store_;
  const std::string folder_;
  const std::shared_ptr<ChainReader> reader_;  // shared with the partition's readers
  const int64_t timestamp_ms_;
  absl::AnyInvocable<void(absl::StatusOr<Offset>)> done_;
  Offset excluded_before_;  // the record is not before it
  ListedChain page_;
  // The wanted object begins in [low_, high_]. `found_` is the tail of the object at high_.
  Offset low_;
  Offset high_ = ListedChain::kNoEnd;
  ObjectTail found_;
  std::optional<Sample> latest_;
  std::optional<Sample> previous_;
  uint64_t object_records_ = 1;  // of the latest probe
  int interpolations_ = 0;
};

}  // namespace

void SearchTime(env::ObjectStore& store, std::string folder, std::shared_ptr<ChainReader> reader,
                Offset start, Offset end_hint, int64_t timestamp_ms,
                absl::AnyInvocable<void(absl::StatusOr<Offset>)> done) {
  std::make_shared<TimeSearch>(store, std::move(folder), std::move(reader), start, timestamp_ms,
                               std::move(done))
      ->ListAndProbe(PageTarget::Last(end_hint));
}

}  // namespace cairn::archive
