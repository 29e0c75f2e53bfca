#include "archive/name_note.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace cairn::archive {

void PutNameNote(env::ObjectStore& store, const std::string& folder, const std::string& text,
                 absl::AnyInvocable<void(absl::Status)> done) {
  auto on_listed = [&store, name = folder + text, then = std::move(done)](
                       const absl::StatusOr<std::vector<env::ObjectInfo>>& notes) mutable {
    if (!notes.ok()) return then(notes.status());
    for (const env::ObjectInfo& note : *notes) {
      // A note that remains is harmless: readers ask for the one that they need.
      if (note.name != name) store.Delete(note.name, [](const absl::Status& /*status*/) {});
    }
    if (std::ranges::contains(*notes, name, &env::ObjectInfo::name)) return then(absl::OkStatus());

    store.Put(name, {}, env::PutMode::kCreate,
              [put_done = std::move(then)](const absl::StatusOr<env::PutResult>& put) mutable {
                put_done(absl::IsAlreadyExists(put.status()) ? absl::OkStatus() : put.status());
              });
  };
  store.List(folder, "", env::kMaxListedObjects, std::move(on_listed));
}

void FindNameNote(env::ObjectStore& store, const std::string& folder, const std::string& prefix,
                  env::ObjectStore::Done<std::optional<std::string>> done) {
  store.List(folder + prefix, "", 2,
             [size = folder.size(), then = std::move(done)](
                 const absl::StatusOr<std::vector<env::ObjectInfo>>& notes) mutable {
               if (!notes.ok()) return then(notes.status());
               if (notes->size() != 1) return then(std::nullopt);
               then(notes->front().name.substr(size));
             });
}

}  // namespace cairn::archive
