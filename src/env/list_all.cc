#include "env/list_all.h"

#include <utility>
#include <vector>

namespace cairn::env {

void ListAll(ObjectStore& store, const std::string& prefix, std::string after,
             absl::AnyInvocable<bool(const ObjectInfo&)> each,
             absl::AnyInvocable<void(absl::Status)> done) {
  store.List(prefix, std::move(after), kMaxListedObjects,
             [&store, prefix, take = std::move(each),
              then = std::move(done)](const absl::StatusOr<std::vector<ObjectInfo>>& page) mutable {
               if (!page.ok()) return then(page.status());
               for (const ObjectInfo& object : *page) {
                 if (!take(object)) return then(absl::OkStatus());
               }
               if (page->size() < kMaxListedObjects) return then(absl::OkStatus());
               ListAll(store, prefix, page->back().name, std::move(take), std::move(then));
             });
}

}  // namespace cairn::env
