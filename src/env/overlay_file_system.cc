#include "env/overlay_file_system.h"

#include <algorithm>
#include <cerrno>
#include <map>
#include <optional>
#include <utility>

#include "base/mutex.h"
#include "base/status_macros.h"
#include "env/files.h"
#include "env/posix_error.h"

namespace cairn::env {
namespace {

constexpr uint64_t kOverlayPageBytes = 4096;

struct OverlayNode {
  // Shared with open files. Null: the entry is in the base, and was not looked at yet.
  using Entries = std::map<std::string, std::shared_ptr<OverlayNode>>;

  OverlayNode(std::string path, const FileInfo& info)
      : base_path(std::move(path)),
        is_directory(info.is_directory),
        size(info.size_bytes),
        base_bytes(info.size_bytes) {}

  const std::string base_path;  // empty: created in the overlay
  const bool is_directory;
  std::optional<Entries> entries;

  base::Mutex mutex;
  uint64_t size CAIRN_GUARDED_BY(mutex);
  uint64_t base_bytes CAIRN_GUARDED_BY(mutex);                    // that were never truncated
  std::map<uint64_t, std::string> pages CAIRN_GUARDED_BY(mutex);  // by position
};

class OverlayFile final : public File {
 public:
  OverlayFile(std::shared_ptr<OverlayNode> node, std::unique_ptr<File> below)
      : owner_(std::move(node)), node_(*owner_), base_(std::move(below)) {}

  absl::StatusOr<size_t> ReadAt(uint64_t position, std::span<char> into) const override {
    const base::MutexLock lock(node_.mutex);
    if (position >= node_.size) return 0;
    into = into.first(std::min<uint64_t>(into.size(), node_.size - position));
    CAIRN_RETURN_IF_ERROR(ReadBase(position, into));
    const uint64_t end = position + into.size();
    for (auto page = node_.pages.lower_bound(PageOf(position));
         page != node_.pages.end() && page->first < end; ++page) {
      const uint64_t from = std::max(position, page->first);
      page->second.copy(into.data() + (from - position), end - from, from - page->first);
    }
    return into.size();
  }

  absl::Status WriteAt(uint64_t position, std::span<const std::string_view> buffers) override {
    const base::MutexLock lock(node_.mutex);
    for (std::string_view rest : buffers) {
      while (!rest.empty()) {
        const uint64_t begin = PageOf(position);
        if (!node_.pages.contains(begin)) {
          std::string page(kOverlayPageBytes, '\0');
          CAIRN_RETURN_IF_ERROR(ReadBase(begin, page));
          node_.pages.emplace(begin, std::move(page));
        }
        const size_t at = position - begin;
        const size_t copied = rest.copy(&node_.pages[begin][at], kOverlayPageBytes - at);
        rest.remove_prefix(copied);
        position += copied;
        node_.size = std::max(node_.size, position);
      }
    }
    return absl::OkStatus();
  }

  absl::Status Truncate(uint64_t size_bytes) override {
    const base::MutexLock lock(node_.mutex);
    node_.size = size_bytes;
    node_.base_bytes = std::min(node_.base_bytes, size_bytes);
    node_.pages.erase(node_.pages.lower_bound(size_bytes), node_.pages.end());
    if (const auto last = node_.pages.find(PageOf(size_bytes)); last != node_.pages.end()) {
      last->second.resize(size_bytes - last->first);
      last->second.resize(kOverlayPageBytes);
    }
    return absl::OkStatus();
  }

  absl::StatusOr<uint64_t> Size() const override {
    const base::MutexLock lock(node_.mutex);
    return node_.size;
  }
  absl::Status Sync() override { return absl::OkStatus(); }

 private:
  static uint64_t PageOf(uint64_t position) { return position - position % kOverlayPageBytes; }

  absl::Status ReadBase(uint64_t position, std::span<char> into) const CAIRN_REQUIRES(node_.mutex) {
    std::fill(into.begin(), into.end(), '\0');
    if (position >= node_.base_bytes) return absl::OkStatus();
    const size_t visible = std::min<uint64_t>(into.size(), node_.base_bytes - position);
    return base_->ReadAt(position, into.first(visible)).status();
  }

  const std::shared_ptr<OverlayNode> owner_;
  OverlayNode& node_;
  const std::unique_ptr<File> base_;  // null for a new file
};

class OverlayFileSystem final : public FileSystem {
 public:
  OverlayFileSystem(FileSystem& below, std::string directory)
      : base_(below),
        prefix_(JoinPath(directory, "")),
        root_(std::make_shared<OverlayNode>(std::move(directory), FileInfo{true, 0})) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    if (mode == OpenMode::kCreate || mode == OpenMode::kCreatePrivate) {
      CAIRN_RETURN_IF_ERROR(Add(path, {.is_directory = false}));
    }
    CAIRN_ASSIGN_OR_RETURN(auto node, Find(path));
    if (node->is_directory) return PosixError(EISDIR, "open", path);
    std::unique_ptr<File> below;
    if (!node->base_path.empty()) {
      CAIRN_ASSIGN_OR_RETURN(below, base_.Open(node->base_path, OpenMode::kReadOnly));
    }
    return std::make_unique<OverlayFile>(std::move(node), std::move(below));
  }

  absl::StatusOr<FileInfo> Stat(const std::string& path) override {
    CAIRN_ASSIGN_OR_RETURN(const auto node, Find(path));
    const base::MutexLock lock(node->mutex);
    return FileInfo{node->is_directory, node->size};
  }

  absl::StatusOr<std::vector<DirectoryEntry>> List(const std::string& directory) override {
    CAIRN_ASSIGN_OR_RETURN(const auto node, FindDirectory(directory));
    std::vector<DirectoryEntry> list;
    for (const auto& entry : *node->entries) {
      const auto child = Find(JoinPath(directory, entry.first));
      // A dangling link is listed, but not found.
      if (!absl::IsNotFound(child.status())) CAIRN_RETURN_IF_ERROR(child.status());
      list.push_back({entry.first, child.ok() && (*child)->is_directory, !child.ok()});
    }
    return list;
  }

  absl::Status CreateDir(const std::string& path) override {
    return Add(path, {.is_directory = true});
  }
  absl::Status RemoveFile(const std::string& path) override {
    const auto node = Find(path);
    return node.ok() && (*node)->is_directory ? PosixError(EISDIR, "remove", path) : Erase(path);
  }
  absl::Status RemoveDir(const std::string& path) override {
    CAIRN_ASSIGN_OR_RETURN(const auto node, FindDirectory(path));
    return node->entries->empty() ? Erase(path) : PosixError(ENOTEMPTY, "remove directory", path);
  }
  absl::Status Rename(const std::string& from, const std::string& to) override {
    CAIRN_ASSIGN_OR_RETURN(auto node, Find(from));
    CAIRN_ASSIGN_OR_RETURN(const auto parent, FindParent(to));
    CAIRN_RETURN_IF_ERROR(Erase(from));
    (*parent->entries)[NameOf(to)] = std::move(node);
    return absl::OkStatus();
  }

  void SyncAll(std::span<File* const> /*files*/, std::span<absl::Status> results) override {
    std::fill(results.begin(), results.end(), absl::OkStatus());
  }
  absl::Status SyncDir(const std::string& /*directory*/) override { return absl::OkStatus(); }
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    CAIRN_RETURN_IF_ERROR(CheckUnlocked(path));
    return std::make_unique<FileLock>();
  }
  absl::Status CheckUnlocked(const std::string& path) override { return base_.CheckUnlocked(path); }
  absl::StatusOr<uint64_t> FreeBytes(const std::string& /*path*/) override { return UINT64_MAX; }
  absl::StatusOr<uint64_t> UsedBytes(const std::string& /*path*/) override {
    return base_.UsedBytes(root_->base_path);
  }

 private:
  using Found = absl::StatusOr<std::shared_ptr<OverlayNode>>;

  static std::string NameOf(const std::string& path) { return path.substr(path.rfind('/') + 1); }

  Found FromBase(const std::string& path) {
    CAIRN_ASSIGN_OR_RETURN(const FileInfo info, base_.Stat(path));
    return std::make_shared<OverlayNode>(path, info);
  }

  Found Find(const std::string& path) {
    if (path == prefix_ || path + "/" == prefix_) return root_;
    if (!path.starts_with(prefix_)) return FromBase(path);
    CAIRN_ASSIGN_OR_RETURN(const auto parent, FindParent(path));
    const auto entry = parent->entries->find(NameOf(path));
    if (entry == parent->entries->end()) return PosixError(ENOENT, "open", path);
    if (entry->second == nullptr) {
      CAIRN_ASSIGN_OR_RETURN(entry->second, FromBase(JoinPath(parent->base_path, entry->first)));
    }
    return entry->second;
  }

  // With its entries.
  Found FindDirectory(const std::string& path) {
    CAIRN_ASSIGN_OR_RETURN(auto node, Find(path));
    if (!node->is_directory) return PosixError(ENOTDIR, "list", path);
    if (node->entries) return node;
    OverlayNode::Entries entries;
    if (!node->base_path.empty()) {
      CAIRN_ASSIGN_OR_RETURN(const auto listed, base_.List(node->base_path));
      for (const DirectoryEntry& entry : listed) entries.emplace(entry.name, nullptr);
    }
    node->entries = std::move(entries);
    return node;
  }

  Found FindParent(const std::string& path) {
    if (!path.starts_with(prefix_)) return PosixError(EACCES, "change", path);
    return FindDirectory(DirName(path));
  }

  absl::Status Add(const std::string& path, const FileInfo& info) {
    CAIRN_ASSIGN_OR_RETURN(const auto parent, FindParent(path));
    const auto node = std::make_shared<OverlayNode>("", info);
    const bool added = parent->entries->emplace(NameOf(path), node).second;
    return added ? absl::OkStatus() : PosixError(EEXIST, "create", path);
  }

  absl::Status Erase(const std::string& path) {
    CAIRN_ASSIGN_OR_RETURN(const auto parent, FindParent(path));
    const bool erased = parent->entries->erase(NameOf(path)) > 0;
    return erased ? absl::OkStatus() : PosixError(ENOENT, "remove", path);
  }

  FileSystem& base_;
  const std::string prefix_;
  const std::shared_ptr<OverlayNode> root_;
};

}  // namespace

std::unique_ptr<FileSystem> NewOverlayFileSystem(FileSystem& base, std::string directory) {
  return std::make_unique<OverlayFileSystem>(base, std::move(directory));
}

}  // namespace cairn::env
