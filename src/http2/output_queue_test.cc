#include "http2/output_queue.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace cairn::http2 {
namespace {

std::string TakeFrom(OutputQueue& queue, size_t size_bytes) {
  env::SliceBuffer buffer;
  queue.Take(size_bytes, buffer);
  std::string taken;
  for (const env::Slice& slice : buffer.Take()) taken.append(slice.view());
  return taken;
}

TEST(OutputQueueTest, BytesLeaveInOrderWhateverTheirPieces) {
  OutputQueue queue;
  std::string appended;
  std::string taken;
  for (size_t i = 0; i < 500; ++i) {
    const std::string piece(i % 7 == 0 ? 5'000 + i : i, static_cast<char>('a' + i % 26));
    queue.Append(env::Slice(std::string(piece)));
    appended += piece;
    taken += TakeFrom(queue, queue.size_bytes() * (i % 5) / 4);
  }
  taken += TakeFrom(queue, queue.size_bytes());
  EXPECT_TRUE(taken == appended);
}

TEST(OutputQueueTest, AQueueThatIsNeverEmptyDropsItsSentBytes) {
  OutputQueue queue;
  queue.Append(std::string(1'000, 'x'));
  for (int i = 0; i < 10'000; ++i) {
    queue.Append(std::string(100, 'x'));
    TakeFrom(queue, 100);
  }
  EXPECT_LT(queue.capacity_bytes(), 10'000u);
}

TEST(OutputQueueTest, AQueueThatIsNeverEmptyReleasesItsSentSlices) {
  OutputQueue queue;
  const auto memory = std::make_shared<int>();
  for (int i = 0; i < 10; ++i) {
    env::Slice slice(std::string(10'000, 'x'));
    slice.Hold(memory);
    queue.Append(std::move(slice));
    TakeFrom(queue, queue.size_bytes() - 1);
  }
  EXPECT_EQ(memory.use_count(), 2);
}

}  // namespace
}  // namespace cairn::http2
