// Random lookups and single-record reads in one segment: through the index cache, by system calls,
// and with a memory-mapped index as the floor (docs/adr/0052).
//
//   build/test/bin/index_bench      writes 256 MiB to the current directory
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <exception>
#include <functional>
#include <print>
#include <random>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/malloc_tuning.h"
#include "env/files.h"
#include "env/posix.h"
#include "log/index_cache.h"
#include "log/index_entry_codec.h"
#include "log/records.h"
#include "log/segment.h"

namespace cairn::log {
namespace {

constexpr char kDirectory[] = "index_bench.tmp";
constexpr uint64_t kRecords = 240'000;
constexpr int kRuns = 5;
constexpr int kLookups = 100'000;

std::shared_ptr<Segment> FilledSegment(env::FileSystem& fs) {
  CAIRN_CHECK(env::RemoveTree(fs, kDirectory).ok() && env::CreateDirs(fs, kDirectory).ok(),
              "the directory can be created");
  StoreHeader header;
  header.base_index = Index(1);
  auto segment = Segment::Create(fs, kDirectory, header).value();
  BatchBuilder builder;
  builder.Add(std::nullopt, std::string(1'000, 'x'), 1);
  Entry entry = MakeBatchEntry(builder.Take(), Index(1), Term(1), Offset(0));
  for (uint64_t i = 0; i < kRecords; ++i) {
    entry.header.index = Index(i + 1);
    entry.header.base_offset = Offset(i);
    CAIRN_CHECK(segment->Write({&entry, 1}).ok(), "the segment can be written");
  }
  CAIRN_CHECK(segment->Sync().ok(), "the segment can be synced");
  return segment;
}

// A plain binary search in the mapped file, without checks.
class MappedIndex {
 public:
  explicit MappedIndex(const Segment& segment) : count_(segment.index().entry_count()) {
    const int file = open(env::JoinPath(kDirectory, IndexFileName(Offset(0))).c_str(), O_RDONLY);
    CAIRN_CHECK(file >= 0, "the index can be opened");
    void* const bytes = mmap(nullptr, IndexPage::kBytes + count_ * kIndexEntryBytes, PROT_READ,
                             MAP_SHARED, file, 0);
    CAIRN_CHECK(bytes != MAP_FAILED && close(file) == 0, "the index can be mapped");
    entries_ = static_cast<const char*>(bytes) + IndexPage::kBytes;
  }

  uint32_t PositionOf(Offset offset) const {
    size_t low = 0;
    for (size_t high = count_; high - low > 1;) {
      const size_t middle = (low + high) / 2;
      (Field(middle, 0) <= offset.value() ? low : high) = middle;
    }
    return Field(low, 8);
  }

 private:
  uint32_t Field(size_t entry, size_t at) const {
    return base::LoadLittleEndian<uint32_t>(entries_ + entry * kIndexEntryBytes + at);
  }

  const size_t count_;
  const char* entries_;
};

struct Case {
  const char* name;
  std::function<uint64_t(Offset)> run;
  std::vector<double> micros = {};
};

// Runs the cases in turn, and prints their medians.
void Compare(std::vector<Case> cases) {
  std::mt19937_64 random(1);
  for (int run = 0; run < kRuns; ++run) {
    for (Case& one : cases) {
      uint64_t sum = 0;
      const auto start = std::chrono::steady_clock::now();
      for (int i = 0; i < kLookups; ++i) sum += one.run(Offset(random() % kRecords));
      const std::chrono::duration<double, std::micro> took =
          std::chrono::steady_clock::now() - start;
      CAIRN_CHECK(sum > 0, "the lookups find something");
      one.micros.push_back(took.count() / kLookups);
    }
  }
  for (Case& one : cases) {
    std::ranges::sort(one.micros);
    std::println("{:44} {:7.2f} us", one.name, one.micros[kRuns / 2]);
  }
}

void Run() {
  const auto fs = env::NewPosixFileSystem();
  const auto segment = FilledSegment(*fs);
  const MappedIndex mapped(*segment);
  IndexCache cache(16 << 20);
  const auto lookup = [&](IndexCache* with) {
    return [&segment, with](Offset at) { return segment->index().FloorOffset(at, with)->position; };
  };
  const auto read = [&](IndexCache* with) {
    return [&segment, with](Offset at) {
      std::vector<Entry> entries;
      const absl::Status status = segment->Read({.from_offset = at,
                                                 .limit_offset = Offset(kRecords),
                                                 .max_bytes = 1,
                                                 .index_cache = with},
                                                entries);
      return status.ok() ? entries.size() : 0;
    };
  };
  std::string buffer(kIndexIntervalBytes, '\0');
  Compare({{"lookup, mapped index", [&](Offset at) { return mapped.PositionOf(at); }},
           {"lookup, index cache", lookup(&cache)},
           {"lookup, system calls", lookup(nullptr)},
           {"read, mapped index and a bare pread",
            [&](Offset at) {
              return segment->store_file().ReadAt(mapped.PositionOf(at), buffer).value();
            }},
           {"read with CRCs, index cache", read(&cache)},
           {"read with CRCs, system calls", read(nullptr)}});
  CAIRN_CHECK(env::RemoveTree(*fs, kDirectory).ok(), "the directory can be removed");
}

}  // namespace
}  // namespace cairn::log

int main() try {
  cairn::base::TuneMalloc();  // as the server does
  cairn::log::Run();
} catch (const std::exception& error) {
  std::fputs(error.what(), stderr);
  return 1;
}
