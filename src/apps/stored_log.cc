#include "apps/stored_log.h"

#include <algorithm>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "log/log.h"
#include "log/segment.h"

namespace cairn::apps {
namespace {

// Topics, partitions: a data directory is no deeper.
constexpr int kMaxDepth = 3;

absl::Status Collect(env::FileSystem& fs, const std::string& path, int depth,
                     std::vector<StoredLog>& logs) {
  CAIRN_ASSIGN_OR_RETURN(const auto entries, env::ListThroughLinks(fs, path));
  if (depth > 0 && std::ranges::contains(entries, "cairn.json", &env::DirectoryEntry::name)) {
    return absl::InvalidArgumentError(
        base::StrCat(path, " is a data directory; name it instead of a directory above it"));
  }
  StoredLog found{.directory = path, .segments = {}, .whole = true};
  const bool is_log = std::ranges::any_of(entries, [](const env::DirectoryEntry& entry) {
    return entry.name == "log-start" && !entry.is_directory;
  });
  for (const env::DirectoryEntry& entry : entries) {
    const std::string child = env::JoinPath(path, entry.name);
    if (entry.is_directory) {
      // A start removes the unfinished files of a repair or a compaction.
      const bool is_staging =
          is_log && (entry.name == log::kRepairDirectory || entry.name == log::kCleaningDirectory);
      if (depth < kMaxDepth && entry.name[0] != '~' && !is_staging) {
        CAIRN_RETURN_IF_ERROR(Collect(fs, child, depth + 1, logs));
      }
    } else if (const auto base = log::ParseStoreFileName(entry.name)) {
      found.segments.push_back({.path = child, .base_offset = *base});
    }
  }
  if (!is_log && found.segments.empty()) return absl::OkStatus();
  std::sort(found.segments.begin(), found.segments.end(),
            [](const auto& a, const auto& b) { return a.base_offset < b.base_offset; });
  logs.push_back(std::move(found));
  return absl::OkStatus();
}

// Whether a server holds the data directory. Writes nothing: it may be a copy on a read-only disk.
absl::Status CheckNotInUse(env::FileSystem& fs, const std::string& path) {
  const absl::Status unlocked = fs.CheckUnlocked(env::JoinPath(path, "LOCK"));
  if (!absl::IsFailedPrecondition(unlocked)) return absl::OkStatus();
  return absl::FailedPreconditionError(base::StrCat(
      base::StdView(unlocked.message()),
      "; stop the server first: the end of a log that is being written can appear corrupt"));
}

}  // namespace

absl::StatusOr<std::vector<StoredLog>> FindStoredLogs(env::FileSystem& fs,
                                                      const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(const env::FileInfo info, fs.Stat(path));
  std::vector<StoredLog> logs;
  if (!info.is_directory) {
    const size_t slash = path.rfind('/');
    const auto base =
        log::ParseStoreFileName(slash == std::string::npos ? path : path.substr(slash + 1));
    if (!base) {
      return absl::NotFoundError(base::StrCat(
          path, " is not a store file: its name must be 20 digits followed by .store"));
    }
    logs.push_back({.directory = env::DirName(path),
                    .segments = {{.path = path, .base_offset = *base}},
                    .whole = false});
    return logs;
  }
  CAIRN_RETURN_IF_ERROR(CheckNotInUse(fs, path));
  CAIRN_RETURN_IF_ERROR(Collect(fs, path, 0, logs));
  if (logs.empty()) {
    return absl::NotFoundError(
        base::StrCat("no log found under ", path,
                     ": expected a data directory, a partition directory or a store file"));
  }
  return logs;
}

absl::StatusOr<OpenStore> OpenStoreFile(env::FileSystem& fs, const std::string& path,
                                        const JournalOverlay& journal) {
  OpenStore store;
  CAIRN_ASSIGN_OR_RETURN(store.file, fs.Open(path, env::OpenMode::kReadOnly));
  CAIRN_ASSIGN_OR_RETURN(const std::string block,
                         env::ReadRange(*store.file, 0, log::kStoreHeaderBytes));
  CAIRN_ASSIGN_OR_RETURN(store.header, log::DecodeStoreHeader(block));
  CAIRN_ASSIGN_OR_RETURN(store.journaled_bytes, journal.Apply(block, store.file));
  CAIRN_ASSIGN_OR_RETURN(store.size_bytes, store.file->Size());
  return store;
}

absl::StatusOr<std::string> ReadBody(const env::File& file, const log::StoreScanner::Step& step) {
  std::string body(step.header.body_bytes, '\0');
  CAIRN_ASSIGN_OR_RETURN(const size_t got,
                         file.ReadAt(step.position + log::kEntryHeaderBytes, body));
  if (got != body.size()) return absl::DataLossError("the file ends within an entry");
  return body;
}

}  // namespace cairn::apps
