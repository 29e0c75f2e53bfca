// Finds a position in a folder of numbered objects without listing the whole folder
// (docs/adr/0069).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "env/object_store.h"

namespace cairn::archive {

inline constexpr size_t kPageObjects = 256;

// An object whose name is ObjectName(folder, first).
struct NumberedObject {
  Offset first;
  uint64_t size_bytes = 0;
  uint32_t part = 0;  // in a ListedChain, the index of its folder
};

// Consecutive objects of a folder. Objects with other names are ignored.
struct FolderPage {
  std::vector<NumberedObject> objects;
  bool is_full = false;  // more objects may follow
};

// The page to find: it has the last object that begins at or before `offset`, and that object's
// successor, if any. If all objects begin after `offset`, it is the first page.
struct PageTarget {
  // `object_records` estimates the number of offsets in an object.
  static PageTarget At(Offset offset, uint64_t object_records = 1);
  // `hint` estimates where the chain ends.
  static PageTarget Last(Offset hint) { return {Offset(UINT64_MAX), At(hint).guess}; }

  Offset offset;
  Offset guess;  // where the first listing begins
};

// Runs on the store's executor, and the store must exist until then. Errors: those of the store.
using PageDone = absl::AnyInvocable<void(absl::StatusOr<FolderPage>)>;

// Lists up to `limit` objects that begin at or after `from`.
void ListPage(env::ObjectStore& store, const std::string& folder, Offset from, size_t limit,
              PageDone done);

// The number of requests is logarithmic in the error of the guess.
void FindPage(env::ObjectStore& store, std::string folder, PageTarget target, PageDone done);

}  // namespace cairn::archive
