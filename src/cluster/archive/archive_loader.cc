#include "cluster/archive/archive_loader.h"

#include <iterator>
#include <memory>
#include <string>
#include <utility>

namespace cairn::cluster {
namespace {

// Each group holds an object of up to 64 MiB.
constexpr size_t kMaxLoadingGroups = 4;
// No leader refers to more at once: a full reference, and one entry of the largest size.
constexpr size_t kMaxLoadedBytes = size_t{2} * log::kMaxBodyBytes;
// An object is kept this long for the group's next reference.
constexpr int64_t kKeepObjectNs = 30'000'000'000;
// A node that has just started is still checking its store.
constexpr int64_t kRetryLoadForMs = 10'000;
constexpr int64_t kRetryLoadAfterNs = 250'000'000;
constexpr int64_t kLoadDeadlineNs = 20'000'000'000;
// Otherwise each group would wait for a failing store in turn.
constexpr int64_t kAvoidFailedStoreMs = 60'000;

// The log's tail cache keeps entries, and must not keep whole objects with them.
log::Entry DetachedFromObject(const log::Entry& entry) {
  log::Entry copy{.header = entry.header,
                  .buffer = std::make_shared<const std::string>(entry.body())};
  copy.header.durable_bytes = 0;
  copy.header.attributes &= static_cast<uint16_t>(~log::kHiddenAttribute);
  return copy;
}

}  // namespace

ArchiveLoader::ArchiveLoader(const env::Clock& clock, env::Executor& loop, Read read)
    : clock_(clock), read_(std::move(read)), scope_(loop) {}

void ArchiveLoader::Load(GroupId group, const archive::EntryRange& range, Done done) {
  if (!store_failure_.ok() && NowMs() - store_failed_ms_ < kAvoidFailedStoreMs) {
    return done(store_failure_);
  }
  const auto known = slots_.find(group);
  if (known == slots_.end() ? slots_.size() >= kMaxLoadingGroups : known->second.done != nullptr) {
    return done(absl::AbortedError("this node is loading other entries from the archive"));
  }
  Slot& slot = slots_[group];
  slot.serial = next_serial_++;
  slot.done = std::move(done);
  slot.missing = range;
  slot.loaded_bytes = 0;
  slot.began_ms = NowMs();
  scope_.After(kLoadDeadlineNs, [this, group, serial = slot.serial] {
    if (FindLoading(group, serial) == nullptr) return;
    Fail(group, absl::DeadlineExceededError("the archive is too slow"));
  });
  Continue(group, slot);
}

void ArchiveLoader::Stop() {
  scope_.Stop();
  slots_.clear();
}

ArchiveLoader::Slot* ArchiveLoader::FindLoading(GroupId group, uint64_t serial) {
  const auto slot = slots_.find(group);
  const bool loading =
      slot != slots_.end() && slot->second.serial == serial && slot->second.done != nullptr;
  return loading ? &slot->second : nullptr;
}

void ArchiveLoader::Continue(GroupId group, Slot& slot) {
  archive::EntryRange& missing = slot.missing;
  for (; !slot.kept.empty() && missing.from < missing.limit; slot.kept.pop_front()) {
    const log::Entry& entry = slot.kept.front();
    if (entry.header.index != missing.from) continue;
    slot.loaded_bytes += entry.size_bytes();
    if (slot.loaded_bytes > kMaxLoadedBytes) {
      return Fail(group, absl::DataLossError("the archived entries are larger than the leader's"));
    }

    slot.loaded.push_back(DetachedFromObject(entry));
    missing.from = missing.from + 1;
    missing.offset = entry.header.end_offset();
  }

  if (missing.from == missing.limit) return Finish(group, slot);
  read_(group,
        {.offset = missing.offset,
         .from = missing.from,
         .limit = Index(UINT64_MAX),
         .reads_ahead = true},
        scope_.Bind(
            [this, group, serial = slot.serial](absl::StatusOr<archive::ArchivedEntries> read) {
              OnRead(group, serial, std::move(read));
            }));
}

void ArchiveLoader::OnRead(GroupId group, uint64_t serial,
                           absl::StatusOr<archive::ArchivedEntries> read) {
  Slot* const slot = FindLoading(group, serial);
  if (slot == nullptr) return;
  if (read.ok()) {
    slot->kept.assign(std::make_move_iterator(read->entries.begin()),
                      std::make_move_iterator(read->entries.end()));
    return Continue(group, *slot);
  }

  const bool may_retry =
      absl::IsUnavailable(read.status()) && NowMs() - slot->began_ms < kRetryLoadForMs;
  if (!may_retry) {
    return Fail(group, read.status());
  }
  scope_.After(kRetryLoadAfterNs, [this, group, serial] {
    if (Slot* const waiting = FindLoading(group, serial)) Continue(group, *waiting);
  });
}

void ArchiveLoader::Finish(GroupId group, Slot& slot) {
  Done done = std::exchange(slot.done, nullptr);
  std::vector<log::Entry> entries = std::exchange(slot.loaded, {});
  if (slot.kept.empty()) {
    slots_.erase(group);
  } else {
    scope_.After(kKeepObjectNs, [this, group, serial = slot.serial] {
      const auto idle = slots_.find(group);
      if (idle != slots_.end() && idle->second.serial == serial) slots_.erase(idle);
    });
  }
  done(std::move(entries));
}

void ArchiveLoader::Fail(GroupId group, const absl::Status& why) {
  if (!absl::IsNotFound(why) && !absl::IsDataLoss(why)) {
    store_failure_ = why;
    store_failed_ms_ = NowMs();
  }
  slots_.extract(group).mapped().done(why);
}

}  // namespace cairn::cluster
