// ObjectSequence: reads objects in order for a caller that blocks, and downloads the next small
// ones meanwhile.
//
// It reads up to archive::kReadAheadBytes ahead. A larger object is downloaded only when the caller
// asks for it. Thread-compatible.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <future>
#include <span>
#include <string>

#include "absl/status/statusor.h"
#include "archive/object_tail.h"
#include "env/object_store.h"

namespace cairn::backup {

class ObjectSequence {
 public:
  enum class Extent : uint8_t { kTail, kWhole };

  // `store` and `objects` outlive the sequence.
  ObjectSequence(env::ObjectStore& store, std::span<const env::ObjectInfo> objects, Extent extent)
      : store_(store), objects_(objects), extent_(extent) {}

  // Call one of these two for each object. Errors: those of the store.
  absl::StatusOr<std::string> NextBytes();
  // With kWhole, it verifies all entries, too. Errors: also DATA_LOSS and UNIMPLEMENTED.
  absl::StatusOr<archive::ObjectTail> NextTail();

 private:
  env::ByteRange RangeOf(size_t index) const;
  uint64_t BytesOf(size_t index) const;

  env::ObjectStore& store_;
  const std::span<const env::ObjectInfo> objects_;
  const Extent extent_;
  size_t next_ = 0;
  std::deque<std::future<absl::StatusOr<std::string>>> downloads_;  // from next_ on
  uint64_t download_bytes_ = 0;
};

// Deletes objects concurrently. Blocking. Errors: those of the store, after which any of the
// objects may remain.
absl::Status DeleteObjects(env::ObjectStore& store, std::span<const env::ObjectInfo> objects);

}  // namespace cairn::backup
