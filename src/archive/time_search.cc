#include "archive/time_search.h"

#include <utility>
#include <vector>

#include "archive/chain_end.h"
#include "archive/listed_chain.h"
#include "log/record_time.h"

namespace cairn::archive {
namespace {

constexpr size_t kReadBytes = 1 << 20;

// The latest timestamp since the chain began never falls from object to object. So the record is in
// the first one that has reached the time.
class TimeSearch : public std::enable_shared_from_this<TimeSearch> {
 public:
  TimeSearch(env::ObjectStore& store, std::shared_ptr<ChainReader> reader, int64_t timestamp_ms,
             absl::AnyInvocable<void(absl::StatusOr<Offset>)> done)
      : store_(store),
        reader_(std::move(reader)),
        timestamp_ms_(timestamp_ms),
        done_(std::move(done)) {}

  void Start(std::string folder) {
    ListChain(store_, std::move(folder),
              [self = shared_from_this()](absl::StatusOr<ListedChain> chain) {
                if (!chain.ok()) return self->done_(chain.status());
                self->chain_ = *std::move(chain);
                self->high_ = self->chain_.objects.size();
                if (self->high_ == 0) return self->done_(Offset());
                self->Look(self->high_ - 1);
              });
  }

 private:
  // Whether the object has reached the time: then what is behind it does not matter any more.
  void Look(size_t number) {
    ReadTail(store_, chain_.InfoOf(chain_.objects[number]),
             [self = shared_from_this(), number](absl::StatusOr<ObjectTail> tail) {
               if (!tail.ok()) return self->done_(tail.status());
               self->chain_.Cut(self->chain_.objects[number], tail->summary.end);
               self->Take(number, *std::move(tail));
             });
  }

  void Take(size_t number, ObjectTail tail) {
    const ChainEnd& end = tail.summary.end;
    if (end.max_timestamp_ms.value_or(INT64_MIN) < timestamp_ms_) {
      if (number + 1 == chain_.objects.size()) return done_(end.offset);
      low_ = number + 1;
    } else {
      high_ = number;
      found_ = std::move(tail);
    }
    if (low_ < high_) return Look(low_ + (high_ - low_) / 2);
    Offset from = found_.summary.first_offset;
    for (const log::IndexEntry& entry : found_.index) {
      if (entry.max_timestamp_ms < timestamp_ms_) from = entry.offset;
    }
    Read(from);
  }

  void Read(Offset from) {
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
      if (*found) return done_(**found);
    }
    const Offset next = (*read)->back().header.end_offset();
    if (next >= found_.summary.end.offset) return done_(next);
    Read(next);
  }

  env::ObjectStore& store_;
  const std::shared_ptr<ChainReader> reader_;  // shared with the partition's readers
  const int64_t timestamp_ms_;
  absl::AnyInvocable<void(absl::StatusOr<Offset>)> done_;
  ListedChain chain_;
  // The first object that has reached the time is in [low_, high_]; `found_` is the end of high_.
  size_t low_ = 0;
  size_t high_ = 0;
  ObjectTail found_;
};

}  // namespace

void SearchTime(env::ObjectStore& store, std::string folder, std::shared_ptr<ChainReader> reader,
                int64_t timestamp_ms, absl::AnyInvocable<void(absl::StatusOr<Offset>)> done) {
  std::make_shared<TimeSearch>(store, std::move(reader), timestamp_ms, std::move(done))
      ->Start(std::move(folder));
}

}  // namespace cairn::archive
