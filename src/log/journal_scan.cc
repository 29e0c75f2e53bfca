#include "log/journal_scan.h"

#include <utility>

#include "base/crc32c.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"

namespace cairn::log {
namespace {

constexpr size_t kJournalScanBytes = 256 << 10;  // at a time; whole blocks

struct ScannedFrame {
  JournalFrameHead head;
  uint64_t bytes_position = 0;
};
using ScannedFrames = std::map<uint64_t, ScannedFrame>;  // by number

// Looks at every block, so that a corrupt frame does not hide the frames after it.
absl::StatusOr<ScannedFrames> FindFrames(const env::File& file, uint64_t salt) {
  ScannedFrames frames;
  CAIRN_ASSIGN_OR_RETURN(const uint64_t size, file.Size());
  for (uint64_t begin = kJournalHeaderBytes; begin < size; begin += kJournalScanBytes) {
    CAIRN_ASSIGN_OR_RETURN(const std::string chunk, env::ReadRange(file, begin, kJournalScanBytes));
    for (size_t at = 0; at < chunk.size(); at += kJournalBlockBytes) {
      const auto head_bytes = PeekJournalHead(std::string_view(chunk).substr(at), salt);
      if (!head_bytes) continue;
      const uint64_t position = begin + at;
      CAIRN_ASSIGN_OR_RETURN(const std::string bytes, env::ReadRange(file, position, *head_bytes));
      if (auto head = DecodeJournalHead(bytes, salt, position)) {
        ScannedFrame& frame = frames[head->number];
        frame = {*std::move(head), position + *head_bytes};
      }
    }
  }
  return frames;
}

}  // namespace

absl::StatusOr<std::optional<std::string>> ScannedRow::Read() const {
  if (file == nullptr) return std::nullopt;
  CAIRN_ASSIGN_OR_RETURN(std::string bytes, env::ReadRange(*file, file_position, row.length));
  if (bytes.size() != row.length || base::Crc32c(bytes) != row.crc) return std::nullopt;
  return bytes;
}

absl::StatusOr<JournalScan> ScanJournal(env::FileSystem& fs, const std::string& path) {
  auto opened = fs.Open(path, env::OpenMode::kReadOnly);
  if (absl::IsNotFound(opened.status())) {
    return absl::DataLossError(base::StrCat(path, " is missing"));
  }
  CAIRN_ASSIGN_OR_RETURN(const std::shared_ptr<const env::File> file, std::move(opened));
  CAIRN_ASSIGN_OR_RETURN(const std::string blocks, env::ReadRange(*file, 0, kJournalHeaderBytes));
  const auto header = DecodeJournalHeader(blocks);
  if (!header.ok()) {
    return absl::Status(header.status().code(),
                        base::StrCat(path, ": ", header.status().message()));
  }
  CAIRN_ASSIGN_OR_RETURN(const ScannedFrames frames, FindFrames(*file, header->salt));
  JournalScan scan;
  scan.node = header->node;
  if (frames.empty()) return scan;

  const JournalFrameHead& last = frames.rbegin()->second.head;
  uint64_t expected = last.oldest_needed;
  for (auto found = frames.lower_bound(expected); found != frames.end(); ++found) {
    const auto& [number, frame] = *found;
    if (number > expected + 1) {
      scan.completeness.Update(absl::DataLossError(
          base::StrCat(path, ": frames ", expected, " to ", number - 1, " are corrupt")));
    }
    if (number > expected) {
      for (const JournalRow& row : frame.head.previous_rows) {
        scan.rows[row.group].push_back({.row = row, .file = nullptr});
      }
    }
    uint64_t position = frame.bytes_position;
    for (const JournalRow& row : frame.head.rows) {
      scan.rows[row.group].push_back({row, file, position, number == last.number});
      position += row.length;
    }
    expected = number + 1;
  }
  return scan;
}

}  // namespace cairn::log
