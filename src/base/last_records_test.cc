#include "base/last_records.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <random>
#include <vector>

namespace cairn::base {
namespace {

struct Searched {
  uint64_t offset = 0;
  int windows = 0;
};

Searched SearchLast(uint64_t count, uint64_t start, uint64_t end,
                    const std::vector<uint64_t>& readable) {
  LastRecordsSearch search(count, start, end);
  int windows = 0;
  for (; !search.result(); ++windows) {
    for (const uint64_t offset : readable) search.Add(offset, offset + 1);
    search.EndWindow();
  }
  return {*search.result(), windows};
}

TEST(LastRecordsSearchTest, LeavesExactlyTheWantedRecordsAmongRandomGaps) {
  for (uint32_t seed = 0; seed < 2'000; ++seed) {
    std::mt19937 random(seed);
    const uint64_t start = random() % 50;
    const uint64_t end = start + random() % 200;
    const uint64_t density = random() % 11;
    std::vector<uint64_t> readable;
    for (uint64_t offset = start; offset < end; ++offset) {
      if (random() % 10 < density) readable.push_back(offset);
    }

    const uint64_t count = 1 + random() % 60;
    const uint64_t first = SearchLast(count, start, end, readable).offset;
    const auto kept = std::ranges::count_if(readable, [&](uint64_t one) { return one >= first; });
    EXPECT_EQ(static_cast<uint64_t>(kept), std::min<uint64_t>(count, readable.size())) << seed;
    EXPECT_GE(first, start) << seed;
  }
}

TEST(LastRecordsSearchTest, CrossesALongGapInFewWindows) {
  const Searched found = SearchLast(2, 0, uint64_t{1} << 40, {5, 6, 7});
  EXPECT_EQ(found.offset, 6u);
  EXPECT_LE(found.windows, 42);
}

TEST(LastRecordsSearchTest, FindsItsRecordWithinARun) {
  LastRecordsSearch search(10, 0, 1'000);
  while (!search.result()) {
    search.Add(0, 900);
    search.EndWindow();
  }
  EXPECT_EQ(search.result(), 890u);
}

}  // namespace
}  // namespace cairn::base
