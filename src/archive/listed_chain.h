// ListedChain: the objects of a chain, with those that a restored partition has in the chains of
// others.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "archive/folder_page.h"
#include "archive/object_tail.h"
#include "env/object_store.h"

namespace cairn::archive {

// A cluster that was lost, and its heir, and its heir. More are objects that name each other.
inline constexpr int kMaxLinks = 64;

struct ListedChain {
  static constexpr Offset kNoEnd{UINT64_MAX};

  // A folder that has some of the objects. Of one that is linked only what is before `end` belongs
  // to the chain.
  struct Part {
    std::string folder;
    Offset end = kNoEnd;
    std::optional<int64_t> max_timestamp_ms = std::nullopt;  // of all records before `end`
    env::ObjectInfo link = {};                               // which says so; "": none does
  };
  using Object = NumberedObject;

  std::vector<Part> parts;  // the chain's own folder first
  std::vector<Object> objects;
  bool has_more = false;  // a page of the chain, after which more objects may follow

  // The last object that begins at or before `offset`, or null.
  const Object* Find(Offset offset) const;
  // Where the next listed object begins, or kNoEnd.
  Offset NextAfter(const Object& object) const {
    return &object == &objects.back() ? kNoEnd : (&object + 1)->first;
  }
  // True if Find gives the same result for this page as for the whole chain.
  bool Covers(Offset offset) const {
    return !objects.empty() && objects.front().first <= offset && offset <= objects.back().first;
  }

  const Part& PartOf(const Object& object) const { return parts[object.part]; }
  env::ObjectInfo InfoOf(const Object& object) const;
  // Leaves out the objects that have only records before `start`, but for the last one.
  void DropBefore(Offset start);
  // Takes from the end of an object what does not belong to the chain.
  void Cut(const Object& object, ChainEnd& end) const;
};

// Lists the chain in `folder`. `done` runs on the store's executor; `store` outlives that. Errors:
// of the store; DATA_LOSS for links without end.
using ListedChainDone = absl::AnyInvocable<void(absl::StatusOr<ListedChain>)>;
void ListChain(env::ObjectStore& store, std::string folder, ListedChainDone done);
// As ListChain, but lists only the page of `target`.
void ListChainPage(env::ObjectStore& store, std::string folder, PageTarget target,
                   ListedChainDone done);

// The link that the chain in `folder` begins with; nullopt when it does not. Otherwise as
// ListChain.
using LinkDone = absl::AnyInvocable<void(absl::StatusOr<std::optional<ObjectTail>>)>;
void FindLink(env::ObjectStore& store, const std::string& folder, LinkDone done);

}  // namespace cairn::archive
