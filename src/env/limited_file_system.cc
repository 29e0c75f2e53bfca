#include "env/limited_file_system.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/error_info.h"
#include "base/status_macros.h"

namespace cairn::env {
namespace {

bool OutOfDescriptors(const absl::Status& status) {
  const auto info = base::GetErrorInfo(status);
  return info && info->reason == base::reason::kOutOfDescriptors;
}

}  // namespace

class LimitedFileSystem::SharedFile final : public File {
 public:
  SharedFile(LimitedFileSystem& owner, OpenMode mode)
      : owner_(owner),
        mode_(mode == OpenMode::kReadOnly ? OpenMode::kReadOnly : OpenMode::kReadWrite) {}
  ~SharedFile() override { owner_.Remove(*this); }
  SharedFile(const SharedFile&) = delete;
  SharedFile& operator=(const SharedFile&) = delete;

  absl::StatusOr<size_t> ReadAt(uint64_t position, std::span<char> into) const override {
    CAIRN_ASSIGN_OR_RETURN(const auto file, Use(false));
    return file->ReadAt(position, into);
  }
  absl::Status WriteAt(uint64_t position, std::span<const std::string_view> buffers) override {
    CAIRN_ASSIGN_OR_RETURN(const auto file, Use(true));
    return file->WriteAt(position, buffers);
  }
  absl::Status WriteBehind(uint64_t position, std::span<const std::string_view> buffers) override {
    CAIRN_ASSIGN_OR_RETURN(const auto file, Use(false));
    return file->WriteBehind(position, buffers);
  }
  absl::Status Sync() override {
    CAIRN_ASSIGN_OR_RETURN(const auto file, ToSync());
    absl::Status status = file->Sync();
    if (status.ok()) NoteSynced();
    return status;
  }
  absl::Status Truncate(uint64_t size_bytes) override {
    CAIRN_ASSIGN_OR_RETURN(const auto file, Use(true));
    return file->Truncate(size_bytes);
  }
  absl::StatusOr<uint64_t> Size() const override {
    CAIRN_ASSIGN_OR_RETURN(const auto file, Use(false));
    return file->Size();
  }

  absl::StatusOr<std::shared_ptr<File>> ToSync() {
    {
      base::MutexLock lock(mutex_);
      if (!lost_.ok()) return lost_;
    }
    return Use(false);
  }
  void NoteSynced() {
    base::MutexLock lock(mutex_);
    unsynced_ = false;
  }

  // The open file; it is not closed while somebody holds it.
  absl::StatusOr<std::shared_ptr<File>> Use(bool writes) const {
    if (auto file = UseIfOpen(writes)) return file;
    return owner_.Reopen(const_cast<SharedFile&>(*this), writes);
  }
  std::shared_ptr<File> UseIfOpen(bool writes) const {
    base::MutexLock lock(mutex_);
    if (file_ == nullptr) return nullptr;
    used_ = true;
    unsynced_ = unsynced_ || writes;
    return file_;
  }
  void Take(std::unique_ptr<File> file) {
    base::MutexLock lock(mutex_);
    file_ = std::move(file);
    used_ = true;
  }

  // `round` is how often nobody could be closed: at first whoever was used lately and whoever would
  // have to be synced is spared, then only the latter, then neither.
  bool TryClose(size_t round) {
    base::MutexLock lock(mutex_);
    if (nameless || file_.use_count() > 1) return false;
    if (round == 0 && std::exchange(used_, false)) return false;
    if (unsynced_) {
      if (round < 2) return false;
      lost_.Update(file_->Sync());
      unsynced_ = false;
    }
    file_.reset();
    return true;
  }

  OpenMode mode() const { return mode_; }

  // Guarded by the owner's mutex.
  Names::iterator name;
  std::optional<std::list<SharedFile*>::iterator> place;  // in open_
  bool nameless = false;                                  // removed: it cannot be opened again

 private:
  LimitedFileSystem& owner_;
  const OpenMode mode_;
  mutable base::Mutex mutex_;
  std::shared_ptr<File> file_ CAIRN_GUARDED_BY(mutex_);  // shared with the calls that use it
  mutable bool used_ CAIRN_GUARDED_BY(mutex_) = true;    // since it was last looked at
  mutable bool unsynced_ CAIRN_GUARDED_BY(mutex_) = false;
  absl::Status lost_ CAIRN_GUARDED_BY(mutex_);  // how the sync before a closing failed
};

LimitedFileSystem::LimitedFileSystem(FileSystem& base, size_t max_open)
    : base_(base), max_open_(max_open) {
  CAIRN_CHECK(max_open > 0, "a file that is used is open");
}

LimitedFileSystem::~LimitedFileSystem() { CAIRN_CHECK(names_.empty(), "a file outlives this"); }

size_t LimitedFileSystem::open_count() const {
  base::MutexLock lock(mutex_);
  return open_.size();
}

absl::StatusOr<std::unique_ptr<File>> LimitedFileSystem::Open(const std::string& path,
                                                              OpenMode mode) {
  base::MutexLock lock(mutex_);
  CAIRN_ASSIGN_OR_RETURN(auto opened, OpenBase(path, mode));
  auto file = std::make_unique<SharedFile>(*this, mode);
  file->Take(std::move(opened));
  file->name = names_.emplace(path, file.get());
  file->place = open_.insert(open_.end(), file.get());
  return file;
}

void LimitedFileSystem::Remove(SharedFile& file) {
  base::MutexLock lock(mutex_);
  names_.erase(file.name);
  if (file.place) open_.erase(*file.place);
}

// Opens it, with room made before.
absl::StatusOr<std::unique_ptr<File>> LimitedFileSystem::OpenBase(const std::string& path,
                                                                  OpenMode mode) {
  while (open_.size() >= max_open_ && CloseOne()) {
  }
  while (true) {
    auto opened = base_.Open(path, mode);
    // Others of the process may need more descriptors than was thought.
    if (opened.ok() || !OutOfDescriptors(opened.status()) || !CloseOne()) return opened;
  }
}

absl::Status LimitedFileSystem::GiveDescriptor(SharedFile& file) {
  CAIRN_ASSIGN_OR_RETURN(auto opened, OpenBase(file.name->first, file.mode()));
  file.Take(std::move(opened));
  file.place = open_.insert(open_.end(), &file);
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<File>> LimitedFileSystem::Reopen(SharedFile& file, bool writes) {
  base::MutexLock lock(mutex_);
  if (auto opened = file.UseIfOpen(writes)) return opened;  // another thread was faster
  CAIRN_RETURN_IF_ERROR(GiveDescriptor(file));
  return file.UseIfOpen(writes);
}

bool LimitedFileSystem::CloseOne() {
  constexpr size_t kRounds = 3;
  const size_t count = open_.size();
  for (size_t looked_at = 0; looked_at < kRounds * count; ++looked_at) {
    SharedFile* const file = open_.front();
    if (file->TryClose(looked_at / count)) {
      open_.pop_front();
      file->place.reset();
      return true;
    }
    open_.splice(open_.end(), open_, open_.begin());
  }
  return false;
}

void LimitedFileSystem::SyncAll(std::span<File* const> files, std::span<absl::Status> results) {
  // All of a part are open at the same time.
  const size_t part = std::max<size_t>(1, max_open_ / 2);
  std::vector<std::shared_ptr<File>> open;
  std::vector<File*> bases;
  std::vector<size_t> places;
  std::vector<absl::Status> synced;
  for (size_t begin = 0; begin < files.size(); begin += part) {
    open.clear();
    bases.clear();
    places.clear();
    for (size_t i = begin; i < std::min(files.size(), begin + part); ++i) {
      auto file = static_cast<SharedFile*>(files[i])->ToSync();
      results[i] = file.status();
      if (!file.ok()) continue;
      bases.push_back(file->get());
      open.push_back(*std::move(file));
      places.push_back(i);
    }
    synced.assign(bases.size(), absl::OkStatus());
    if (!bases.empty()) base_.SyncAll(bases, synced);
    for (size_t i = 0; i < places.size(); ++i) {
      if (synced[i].ok()) static_cast<SharedFile*>(files[places[i]])->NoteSynced();
      results[places[i]] = std::move(synced[i]);
    }
  }
}

// For those who use the file that `path` names now, and soon will not.
absl::Status LimitedFileSystem::KeepOpen(const std::string& path) {
  for (auto [name, end] = names_.equal_range(path); name != end; ++name) {
    SharedFile& file = *name->second;
    if (!file.place) CAIRN_RETURN_IF_ERROR(GiveDescriptor(file));
    file.nameless = true;
  }
  return absl::OkStatus();
}

absl::Status LimitedFileSystem::RemoveFile(const std::string& path) {
  {
    base::MutexLock lock(mutex_);
    CAIRN_RETURN_IF_ERROR(KeepOpen(path));
  }
  return base_.RemoveFile(path);  // may take long: not under the mutex
}

absl::Status LimitedFileSystem::Rename(const std::string& from, const std::string& to) {
  base::MutexLock lock(mutex_);
  CAIRN_RETURN_IF_ERROR(KeepOpen(to));
  CAIRN_RETURN_IF_ERROR(base_.Rename(from, to));
  const std::string inside = from + "/";
  std::vector<Names::iterator> moved;
  for (auto [name, end] = names_.equal_range(from); name != end; ++name) moved.push_back(name);
  for (auto name = names_.lower_bound(inside);
       name != names_.end() && name->first.starts_with(inside); ++name) {
    moved.push_back(name);
  }
  for (const auto name : moved) MoveName(name, to + name->first.substr(from.size()));
  return absl::OkStatus();
}

void LimitedFileSystem::MoveName(Names::iterator name, std::string path) {
  auto node = names_.extract(name);
  node.key() = std::move(path);
  SharedFile& file = *node.mapped();
  file.name = names_.insert(std::move(node));
}

}  // namespace cairn::env
