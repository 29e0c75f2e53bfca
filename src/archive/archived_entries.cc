#include "archive/archived_entries.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "archive/listed_chain.h"
#include "archive/object_check.h"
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

// What is damaged is read twice: it may have been on the way.
void ReadObject(env::ObjectStore& store, const env::ObjectInfo& object, const EntryRange& range,
                bool again, EntriesDone done) {
  store.Get(object.name, {.first = 0, .size_bytes = object.size_bytes},
            [&store, object, range, again,
             done = std::move(done)](absl::StatusOr<std::string> bytes) mutable {
              if (!bytes.ok()) return done(bytes.status());
              auto found = Pick(*std::move(bytes), range);
              if (found.ok() || !absl::IsDataLoss(found.status())) return done(std::move(found));
              if (!again) return ReadObject(store, object, range, true, std::move(done));
              done(absl::DataLossError(
                  base::StrCat(object.name, ": ", base::StdView(found.status().message()))));
            });
}

}  // namespace

void ReadEntries(env::ObjectStore& store, std::string folder, const EntryRange& range,
                 EntriesDone done) {
  ListChain(store, std::move(folder),
            [&store, range, done = std::move(done)](absl::StatusOr<ListedChain> chain) mutable {
              if (!chain.ok()) return done(chain.status());
              const auto behind = std::ranges::upper_bound(chain->objects, range.offset, {},
                                                           &ListedChain::Object::first);
              if (behind == chain->objects.begin() || std::prev(behind)->part != 0) {
                return done(absl::NotFoundError(base::StrCat(
                    "the archive has no entry of this log at offset ", range.offset.value())));
              }
              ReadObject(store, chain->InfoOf(*std::prev(behind)), range, false, std::move(done));
            });
}

}  // namespace cairn::archive
