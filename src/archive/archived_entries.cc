#include "archive/archived_entries.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <span>
#include <utility>

#include "archive/concurrent_requests.h"
#include "archive/folder_page.h"
#include "archive/object_check.h"
#include "archive/object_names.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "log/store_header.h"

namespace cairn::archive {
namespace {

absl::StatusOr<ArchivedEntries> Pick(std::string object, const EntryRange& range) {
  const auto bytes = std::make_shared<const std::string>(std::move(object));
  ArchivedEntries found;
  const auto header = log::DecodeStoreHeader(*bytes);
  if (header.ok()) found.term_before = header->base_term;
  CAIRN_ASSIGN_OR_RETURN(
      const ObjectTail tail,
      CheckObject(*bytes, [&](const log::EntryHeader& entry, std::string_view body) {
        if (entry.index < range.from) {
          found.term_before = entry.term;
        } else if (entry.index < range.limit) {
          const auto position = static_cast<size_t>(body.data() - bytes->data());
          found.entries.push_back({.header = entry, .buffer = bytes, .body_position = position});
        }
      }));
  if (found.entries.empty() ||
      (range.from != Index() && found.entries.front().header.index != range.from)) {
    return absl::NotFoundError(
        base::StrCat("the archive does not have index ", range.from.value()));
  }
  found.end = tail.summary.end;
  return found;
}

// Stops at an object that is corrupt or does not continue the entries. The next read reports it.
void AppendFollowing(std::span<std::string> contents, Index limit, ArchivedEntries& found) {
  for (std::string& content : contents) {
    auto next = Pick(std::move(content), {found.end.offset, found.end.index, limit});
    if (!next.ok() || next->term_before != found.end.term ||
        next->entries.front().header.base_offset != found.end.offset)
      return;
    std::ranges::move(next->entries, std::back_inserter(found.entries));
    found.end = next->end;
  }
}

// A corrupt object is read twice, because it may have been corrupted in transit.
void ReadEntryObjects(env::ObjectStore& store, const std::vector<env::ObjectInfo>& objects,
                      const EntryRange& range, bool is_retry, EntriesDone done) {
  GetObjects(store, objects,
             [&store, first = objects.front(), range, is_retry,
              then = std::move(done)](absl::StatusOr<std::vector<std::string>> contents) mutable {
               if (!contents.ok()) return then(contents.status());
               auto found = Pick(std::move(contents->front()), range);
               if (found.ok())
                 AppendFollowing(std::span(*contents).subspan(1), range.limit, *found);
               if (!absl::IsDataLoss(found.status())) return then(std::move(found));
               if (!is_retry) return ReadEntryObjects(store, {first}, range, true, std::move(then));
               then(absl::DataLossError(
                   base::StrCat(first.name, ": ", base::StdView(found.status().message()))));
             });
}

std::vector<env::ObjectInfo> SelectEntryObjects(const std::string& folder, const FolderPage& page,
                                                const EntryRange& range) {
  auto next = std::ranges::upper_bound(page.objects, range.offset, {}, &NumberedObject::first);
  if (next == page.objects.begin()) return {};
  const NumberedObject& first = *std::prev(next);
  std::vector<env::ObjectInfo> objects = {{ObjectName(folder, first.first), first.size_bytes}};
  for (uint64_t bytes = first.size_bytes; range.reads_ahead && next != page.objects.end(); ++next) {
    bytes += next->size_bytes;
    if (next->size_bytes > kSmallObjectBytes || bytes > kReadAheadBytes) break;
    objects.push_back({ObjectName(folder, next->first), next->size_bytes});
  }
  return objects;
}

}  // namespace

// Links are not followed, because the linked objects have the indexes of another log.
void ReadEntries(env::ObjectStore& store, std::string folder, const EntryRange& range,
                 EntriesDone done) {
  auto on_page = [&store, folder, range,
                  then = std::move(done)](const absl::StatusOr<FolderPage>& page) mutable {
    if (!page.ok()) return then(page.status());
    const auto objects = SelectEntryObjects(folder, *page, range);
    if (objects.empty()) {
      return then(absl::NotFoundError(
          base::StrCat("the archive has no entry of this log at offset ", range.offset.value())));
    }
    ReadEntryObjects(store, objects, range, false, std::move(then));
  };
  FindPage(store, std::move(folder), PageTarget::At(range.offset), std::move(on_page));
}

}  // namespace cairn::archive
