#include "apps/storage/journal_overlay.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/data_directory.h"
#include "env/files.h"
#include "log/store_header.h"

namespace cairn::apps {
namespace {

constexpr int kLevelsAboveLog = 3;  // DATA/topics/TOPIC/PARTITION

class PatchedFile final : public env::File {
 public:
  PatchedFile(std::unique_ptr<env::File> file, uint64_t size)
      : file_(std::move(file)), size_(size) {}

  // Patches that overlap have the same bytes there.
  void Patch(uint64_t position, std::string bytes) {
    size_ = std::max(size_, position + bytes.size());
    longest_ = std::max<uint64_t>(longest_, bytes.size());
    patches_.emplace(position, std::move(bytes));
  }

  absl::StatusOr<size_t> ReadAt(uint64_t position, std::span<char> into) const override {
    if (position >= size_) return 0;
    into = into.first(std::min<uint64_t>(into.size(), size_ - position));
    std::fill(into.begin(), into.end(), '\0');
    CAIRN_RETURN_IF_ERROR(file_->ReadAt(position, into).status());
    const uint64_t end = position + into.size();
    for (auto patch = patches_.lower_bound(position - std::min(position, longest_));
         patch != patches_.end() && patch->first < end; ++patch) {
      const auto& [at, bytes] = *patch;
      const uint64_t from = std::max(position, at);
      if (from < at + bytes.size()) bytes.copy(&into[from - position], end - from, from - at);
    }
    return into.size();
  }
  absl::StatusOr<uint64_t> Size() const override { return size_; }

  absl::Status WriteAt(uint64_t, std::span<const std::string_view>) override { return ReadOnly(); }
  absl::Status Sync() override { return ReadOnly(); }
  absl::Status Truncate(uint64_t) override { return ReadOnly(); }

 private:
  static absl::Status ReadOnly() { return absl::PermissionDeniedError("the file is read-only"); }

  const std::unique_ptr<env::File> file_;
  uint64_t size_;
  uint64_t longest_ = 0;
  std::multimap<uint64_t, std::string> patches_;
};

}  // namespace

absl::StatusOr<JournalOverlay> JournalOverlay::Find(env::FileSystem& fs,
                                                    const std::string& directory) {
  JournalOverlay overlay;
  std::vector<std::string> above;
  std::string dotted = directory;
  for (int level = 0; level <= kLevelsAboveLog; ++level, dotted += "/..") {
    // The two differ if the path leads through a symbolic link.
    above.push_back(std::filesystem::path(dotted).lexically_normal());
    above.push_back(dotted);
  }
  for (const std::string& path : above) {
    if (!fs.Stat(env::JoinPath(path, "cairn.json")).ok()) continue;
    // The store files of a running node are complete, and its journal changes.
    if (!absl::IsFailedPrecondition(fs.CheckUnlocked(env::JoinPath(path, "LOCK")))) {
      CAIRN_RETURN_IF_ERROR(overlay.Load(fs, path));
    }
    break;
  }
  return overlay;
}

absl::Status JournalOverlay::Load(env::FileSystem& fs, const std::string& data_directory) {
  const auto note = [this](const std::string& file, const absl::Status& status) {
    if (!absl::IsDataLoss(status) && !absl::IsUnimplemented(status)) return status;
    damage_[file] = status;
    return absl::OkStatus();
  };
  const auto files = broker::DataDirectory::JournalFilesOf(fs, data_directory);
  if (!files.ok()) return note(env::JoinPath(data_directory, "cairn.json"), files.status());
  for (uint32_t file = 0; file < *files; ++file) {
    const std::string path =
        env::JoinPath(data_directory, base::StrCat(log::kJournalDirectory, "/", file));
    const auto scan = log::ScanJournal(fs, path);
    CAIRN_RETURN_IF_ERROR(note(path, scan.ok() ? scan->completeness : scan.status()));
    if (!scan.ok()) continue;
    for (const auto& [group, rows] : scan->rows) {
      for (const log::ScannedRow& one : rows) rows_[one.row.stamp].push_back(one);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> JournalOverlay::Apply(std::string_view block,
                                               std::unique_ptr<env::File>& store) const {
  const log::StoreStamps stamps = log::DecodeStoreStamps(block);
  auto rows = rows_.find(stamps[0].value_or(0));
  if (rows == rows_.end()) rows = rows_.find(stamps[1].value_or(0));
  if (rows == rows_.end()) return 0;
  CAIRN_ASSIGN_OR_RETURN(const uint64_t size, store->Size());
  auto patched = std::make_unique<PatchedFile>(std::move(store), size);
  uint64_t acknowledged = 0;
  for (const log::ScannedRow& one : rows->second) {
    CAIRN_ASSIGN_OR_RETURN(auto bytes, one.Read());
    if (!bytes && one.in_last_frame) continue;
    acknowledged = std::max<uint64_t>(acknowledged, one.row.end());
    if (bytes) patched->Patch(one.row.position, *std::move(bytes));
  }
  store = std::move(patched);
  return acknowledged;
}

}  // namespace cairn::apps
