// Bytes on their way into a gathering write: owned, or a range of a buffer that others share.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"

namespace cairn::env {

// A value; the views it gives are valid until it is moved or dies.
class Slice {
 public:
  explicit Slice(std::string owned) : owned_(std::move(owned)) {}
  // [position, position + size_bytes) of `buffer`, which is kept alive and never copied.
  Slice(std::shared_ptr<const std::string> buffer, size_t position, size_t size_bytes)
      : shared_(std::move(buffer)), position_(position), size_bytes_(size_bytes) {
    CAIRN_CHECK(position <= shared_->size() && size_bytes <= shared_->size() - position,
                "a slice lies within its buffer");
  }

  std::string_view view() const {
    return shared_ ? std::string_view(*shared_).substr(position_, size_bytes_) : owned_;
  }
  size_t size() const { return shared_ ? size_bytes_ : owned_.size(); }

  // A part of it. What it owns is shared from now on.
  Slice Part(size_t position, size_t size_bytes) {
    if (!shared_) {
      size_bytes_ = owned_.size();
      shared_ = std::make_shared<const std::string>(std::move(owned_));
    }
    Slice part(shared_, position_ + position, size_bytes);
    part.held_ = held_;
    return part;
  }

  // Keeps `held` alive as long as this slice and its parts.
  void Hold(std::shared_ptr<void> held) { held_ = std::move(held); }
  const std::shared_ptr<void>& held() const { return held_; }

 private:
  std::string owned_;
  std::shared_ptr<const std::string> shared_;  // shared with whoever else sends or caches it
  std::shared_ptr<void> held_;
  size_t position_ = 0;
  size_t size_bytes_ = 0;
};

// Collects what one gathering write sends: small pieces run together in one string, large shared
// ones stay where they are. Not thread-safe.
class SliceBuffer {
 public:
  // Below this a copy costs less than an element of the system call's vector and the count of a
  // shared pointer.
  static constexpr size_t kCopyBelowBytes = 4096;

  // Returns `size_bytes` new bytes to be filled at once: valid until the next call.
  char* Extend(size_t size_bytes) {
    const size_t at = tail_.size();
    tail_.resize(at + size_bytes);
    size_bytes_ += size_bytes;
    return tail_.data() + at;
  }
  void Append(std::string_view bytes) {
    tail_.append(bytes);
    size_bytes_ += bytes.size();
  }
  void Append(std::shared_ptr<const std::string> buffer, size_t position, size_t size_bytes) {
    if (size_bytes < kCopyBelowBytes) {
      return Append(std::string_view(*buffer).substr(position, size_bytes));
    }
    FlushTail();
    slices_.emplace_back(std::move(buffer), position, size_bytes);
    size_bytes_ += size_bytes;
  }

  void Append(Slice slice) {
    if (slice.size() < kCopyBelowBytes) return Append(slice.view());
    FlushTail();
    size_bytes_ += slice.size();
    slices_.push_back(std::move(slice));
  }

  size_t size_bytes() const { return size_bytes_; }
  bool empty() const { return size_bytes_ == 0; }

  // Everything so far, in order; leaves the buffer empty.
  std::vector<Slice> Take() {
    FlushTail();
    size_bytes_ = 0;
    return std::exchange(slices_, {});
  }

 private:
  void FlushTail() {
    if (!tail_.empty()) slices_.emplace_back(std::exchange(tail_, {}));
  }

  std::vector<Slice> slices_;
  std::string tail_;  // what follows the slices
  size_t size_bytes_ = 0;
};

// Keeps `held`, such as a share of a memory pool, alive until `message` is written or dropped. Only
// a slice that is too large to be copied can keep it, so a short message keeps nothing.
inline void HoldUntilSent(std::vector<Slice>& message, std::shared_ptr<void> held) {
  for (auto slice = message.rbegin(); slice != message.rend(); ++slice) {
    if (slice->size() >= SliceBuffer::kCopyBelowBytes) return slice->Hold(std::move(held));
  }
}

}  // namespace cairn::env
