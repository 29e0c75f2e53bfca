#include "backup/object_sequence.h"

#include <algorithm>
#include <utility>

#include "archive/chain_end.h"
#include "archive/concurrent_requests.h"
#include "archive/object_check.h"
#include "base/status_macros.h"
#include "env/waiting.h"

namespace cairn::backup {

env::ByteRange ObjectSequence::RangeOf(size_t index) const {
  return extent_ == Extent::kWhole ? env::ByteRange() : archive::LikelyTailRange(objects_[index]);
}

uint64_t ObjectSequence::BytesOf(size_t index) const {
  return std::min(RangeOf(index).size_bytes, objects_[index].size_bytes);
}

absl::StatusOr<std::string> ObjectSequence::NextBytes() {
  const size_t end = std::min(objects_.size(), next_ + archive::kConcurrentRequests);
  for (size_t i = next_ + downloads_.size(); i < end; ++i) {
    if (i > next_ && download_bytes_ + BytesOf(i) > archive::kReadAheadBytes) break;
    download_bytes_ += BytesOf(i);
    std::promise<absl::StatusOr<std::string>> promise;
    downloads_.push_back(promise.get_future());
    // The callback may outlive the sequence.
    store_.Get(objects_[i].name, RangeOf(i),
               [result = std::move(promise)](absl::StatusOr<std::string> bytes) mutable {
                 result.set_value(std::move(bytes));
               });
  }
  auto bytes = downloads_.front().get();
  downloads_.pop_front();
  download_bytes_ -= BytesOf(next_++);
  return bytes;
}

absl::StatusOr<archive::ObjectTail> ObjectSequence::NextTail() {
  const env::ObjectInfo& object = objects_[next_];
  CAIRN_ASSIGN_OR_RETURN(const std::string bytes, NextBytes());
  if (extent_ == Extent::kWhole) return archive::CheckObject(bytes);
  if (auto tail = archive::DecodeTailIn(bytes, object.size_bytes); tail.ok()) return tail;
  // The tail is unusually long, or corrupt.
  return env::Await<absl::StatusOr<archive::ObjectTail>>(
      [&](auto done) { archive::ReadTail(store_, object, std::move(done)); });
}

absl::Status DeleteObjects(env::ObjectStore& store, std::span<const env::ObjectInfo> objects) {
  const auto remove = [&](size_t i, archive::RequestDone done) {
    store.Delete(objects[i].name, std::move(done));
  };
  return env::Await<absl::Status>(
      [&](auto done) { archive::RequestEach(objects.size(), remove, std::move(done)); });
}

}  // namespace cairn::backup
