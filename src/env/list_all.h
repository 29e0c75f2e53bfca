// Lists all objects under a prefix of an object store, page by page.
#pragma once

#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "env/object_store.h"

namespace cairn::env {

// Calls `each` for the objects after the name `after`, in the order of their names, until it
// returns false. Both callbacks run on the store's executor. Errors: those of ObjectStore::List.
void ListAll(ObjectStore& store, const std::string& prefix, std::string after,
             absl::AnyInvocable<bool(const ObjectInfo&)> each,
             absl::AnyInvocable<void(absl::Status)> done);

}  // namespace cairn::env
