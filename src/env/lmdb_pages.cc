#include "env/lmdb_pages.h"

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"

namespace cairn::env {
namespace {

// Data version 1 of LMDB, on 64-bit little-endian machines. Positions are within a page.
namespace lmdb_layout {
constexpr uint64_t kMagicAndVersion = 0x1'BEEFC0DE;
constexpr size_t kFlagsAt = 10;
constexpr size_t kPointersEndAt = 12;
constexpr size_t kHeaderBytes = 16;
constexpr size_t kPageSizeAt = 40;
constexpr size_t kRootsAt[] = {80, 128};  // of the free list, and of the table
constexpr size_t kCommitAt = 144;
constexpr size_t kMetaBytes = 152;
constexpr uint32_t kMaxPageBytes = 64 << 10;
constexpr uint16_t kBranchPage = 1;
constexpr uint16_t kLeafPage = 2;
// A node: value size (4), flags (2), key size (2), key, value. In a branch, the first 6 bytes are
// the child.
constexpr size_t kNodeBytes = 8;
constexpr uint16_t kValueElsewhere = 1;

template <typename T>
T Field(std::string_view page, size_t at) {
  return at + sizeof(T) <= page.size() ? base::LoadLittleEndian<T>(page.data() + at) : 0;
}

// Adds the children of a branch to `children`. False if the page is damaged.
bool TakePage(std::string_view page, uint64_t file_bytes, std::vector<uint64_t>& children) {
  const auto flags = Field<uint16_t>(page, kFlagsAt);
  const size_t end = Field<uint16_t>(page, kPointersEndAt);
  if ((flags & (kBranchPage | kLeafPage)) == 0 || end <= kHeaderBytes) return false;
  for (size_t pointer = kHeaderBytes; pointer < end; pointer += sizeof(uint16_t)) {
    const size_t node = Field<uint16_t>(page, pointer);
    if (node < end) return false;
    if ((flags & kBranchPage) != 0) {
      children.push_back(Field<uint64_t>(page, node) & 0xFFFF'FFFF'FFFF);
      continue;
    }
    const uint64_t value_bytes = Field<uint32_t>(page, node);
    const size_t key_bytes = Field<uint16_t>(page, node + 6);
    const size_t value = node + kNodeBytes + key_bytes;
    const bool fits =
        (Field<uint16_t>(page, node + 4) & kValueElsewhere) != 0
            ? Field<uint64_t>(page, value) * page.size() + kHeaderBytes + value_bytes <= file_bytes
            : value + value_bytes <= page.size();
    if (key_bytes == 0 || !fits) return false;
  }
  return true;
}
}  // namespace lmdb_layout

}  // namespace

absl::Status CheckLmdbPages(FileSystem& fs, const std::string& path) {
  namespace layout = lmdb_layout;
  using layout::Field;
  const auto file = fs.Open(path, OpenMode::kReadOnly);
  if (!file.ok()) return absl::IsNotFound(file.status()) ? absl::OkStatus() : file.status();
  CAIRN_ASSIGN_OR_RETURN(const uint64_t file_bytes, (*file)->Size());
  CAIRN_ASSIGN_OR_RETURN(std::string meta, ReadRange(**file, 0, layout::kMetaBytes));
  if (Field<uint64_t>(meta, layout::kHeaderBytes) != layout::kMagicAndVersion) {
    return absl::OkStatus();
  }
  const auto damaged = [&path](uint64_t page) {
    return absl::DataLossError(base::StrCat(path, ": page ", page, " is missing or corrupt"));
  };
  const auto page_bytes = Field<uint32_t>(meta, layout::kPageSizeAt);
  if (page_bytes < layout::kMetaBytes || page_bytes > layout::kMaxPageBytes) return damaged(0);
  CAIRN_ASSIGN_OR_RETURN(const auto second, ReadRange(**file, page_bytes, layout::kMetaBytes));
  if (Field<uint64_t>(second, layout::kCommitAt) > Field<uint64_t>(meta, layout::kCommitAt)) {
    meta = second;
  }
  std::vector<uint64_t> pages;
  for (const size_t at : layout::kRootsAt) {
    if (const auto root = Field<uint64_t>(meta, at); root != UINT64_MAX) pages.push_back(root);
  }
  const uint64_t page_count = file_bytes / page_bytes;
  for (size_t i = 0; i < pages.size(); ++i) {
    const uint64_t number = pages[i];
    // More pages than the file has can only come from a cycle.
    if (number >= page_count || pages.size() > page_count) return damaged(number);
    CAIRN_ASSIGN_OR_RETURN(const auto page, ReadRange(**file, number * page_bytes, page_bytes));
    if (Field<uint64_t>(page, 0) != number || !layout::TakePage(page, file_bytes, pages)) {
      return damaged(number);
    }
  }
  return absl::OkStatus();
}

}  // namespace cairn::env
