// CheckStore: tests whether a store has the guarantees that an archive needs. Documentation is not
// enough: some stores ignore conditional writes in versioned buckets, or under concurrency.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "env/object_store.h"

namespace cairn::archive {

struct CheckedRequest {
  std::string what;     // "create an object"
  absl::Status status;  // OK if the check passed
  // False for an optional capability.
  bool needed = true;
};

using CheckDone = absl::AnyInvocable<void(std::vector<CheckedRequest>)>;

// Writes a few small objects below "check/ID/", and deletes them. Stops if the first write fails.
// `done` runs on the store's executor.
void CheckStore(env::ObjectStore& store, const std::string& id, CheckDone done);

// True if all required checks passed.
bool IsUsable(const std::vector<CheckedRequest>& requests);

// True if the store lacks at most conditional writes, which a backup does not need.
bool CanHoldBackup(const std::vector<CheckedRequest>& requests);

// The result of the deletion check.
absl::Status DeletionOf(const std::vector<CheckedRequest>& requests);

}  // namespace cairn::archive
