// OutputQueue: the body of an answer on its way out, taken piece by piece as the client has room.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "env/slice.h"

namespace cairn::http2 {

// Not thread-safe.
class OutputQueue {
 public:
  void Append(std::string_view bytes) {
    tail_.append(bytes);
    size_bytes_ += bytes.size();
  }
  void Append(env::Slice slice) {
    if (slice.size() < env::SliceBuffer::kCopyBelowBytes) return Append(slice.view());
    size_bytes_ += slice.size();
    if (!tail_.empty()) slices_.emplace_back(std::exchange(tail_, {}));
    slices_.push_back(std::move(slice));
  }

  size_t size_bytes() const { return size_bytes_; }

  // Moves the next `size_bytes` to `to`; there are so many. What was taken is released, although
  // the queue of a slow client never becomes empty.
  void Take(size_t size_bytes, env::SliceBuffer& to) {
    size_bytes_ -= size_bytes;
    size_t sent_slices = 0;
    while (size_bytes > 0 && sent_slices < slices_.size()) {
      env::Slice& slice = slices_[sent_slices];
      const size_t part = std::min(size_bytes, slice.size() - taken_);
      to.Append(slice.Part(taken_, part));
      taken_ += part;
      size_bytes -= part;
      if (taken_ < slice.size()) break;
      taken_ = 0;
      ++sent_slices;
    }
    slices_.erase(slices_.begin(), slices_.begin() + static_cast<std::ptrdiff_t>(sent_slices));
    if (size_bytes == 0) return;

    to.Append(std::string_view(tail_).substr(taken_, size_bytes));
    taken_ += size_bytes;
    if (taken_ >= tail_.size() / 2) tail_.erase(0, std::exchange(taken_, 0));
    if (tail_.empty() && tail_.capacity() > kIdleBytes) std::string().swap(tail_);
  }

  // The memory that it owns itself, beside the buffers of its slices.
  size_t capacity_bytes() const { return tail_.capacity(); }

 private:
  // What an empty queue may keep for its next bytes.
  static constexpr size_t kIdleBytes = 4 << 10;

  std::vector<env::Slice> slices_;
  std::string tail_;  // behind them
  size_t taken_ = 0;  // of what comes next
  size_t size_bytes_ = 0;
};

}  // namespace cairn::http2
