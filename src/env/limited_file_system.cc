#include "env/limited_file_system.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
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
  ~SharedFile() override {
    owner_.Remove(*this);
    const base::MutexLock lock(mutex_);  // another thread may be closing it
  }
  SharedFile(const SharedFile&) = delete;
  SharedFile& operator=(const SharedFile&) = delete;

  absl::StatusOr<size_t> ReadAt(uint64_t position, std::span<char> into) const override {
    CAIRN_ASSIGN_OR_RETURN(const auto file, Use(false));
    return file->ReadAt(position, into);
  }
  absl::StatusOr<size_t> ReadUncachedAt(uint64_t position, std::span<char> into) const override {
    CAIRN_ASSIGN_OR_RETURN(const auto file, Use(false));
    return file->ReadUncachedAt(position, into);
  }
  absl::Status DropCachedPages() const override {
    CAIRN_ASSIGN_OR_RETURN(const auto file, Use(false));
    return file->DropCachedPages();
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
    {
      base::MutexLock lock(mutex_);
      unsynced_ = false;
      if (!std::exchange(set_aside_, false)) return;
    }
    owner_.NoteSynced(*this);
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

  enum class Closing : uint8_t { kClosed, kSpared, kUnsynced };
  // Spares a file that is in use, and with `spares_recent` one that was used since the last call.
  Closing CloseIfSynced(bool spares_recent) {
    base::MutexLock lock(mutex_);
    if (nameless || file_.use_count() > 1) return Closing::kSpared;
    if (std::exchange(used_, false) && spares_recent) return Closing::kSpared;
    set_aside_ = unsynced_;
    if (unsynced_) return Closing::kUnsynced;
    file_.reset();
    return Closing::kClosed;
  }
  // Returns false if it is in use. Its users wait from `before_sync` on, so none of their syncs can
  // miss an error that this one takes.
  bool SyncAndClose(absl::FunctionRef<void()> before_sync) {
    base::MutexLock lock(mutex_);
    if (nameless || file_.use_count() > 1) return false;
    before_sync();
    if (std::exchange(unsynced_, false)) lost_.Update(file_->Sync());
    set_aside_ = false;
    file_.reset();
    return true;
  }

  OpenMode mode() const { return mode_; }

  // Guarded by the owner's mutex.
  Names::iterator name;
  std::list<SharedFile*>* list = nullptr;  // null: it is closed
  std::list<SharedFile*>::iterator place;
  bool nameless = false;  // removed: it cannot be opened again

 private:
  LimitedFileSystem& owner_;
  const OpenMode mode_;
  mutable base::Mutex mutex_;
  std::shared_ptr<File> file_ CAIRN_GUARDED_BY(mutex_);  // shared with the calls that use it
  mutable bool used_ CAIRN_GUARDED_BY(mutex_) = true;    // since it was last looked at
  mutable bool unsynced_ CAIRN_GUARDED_BY(mutex_) = false;
  bool set_aside_ CAIRN_GUARDED_BY(mutex_) = false;  // the owner has found it unsynced
  absl::Status lost_ CAIRN_GUARDED_BY(mutex_);       // how the sync before a closing failed
};

LimitedFileSystem::LimitedFileSystem(FileSystem& base, size_t max_open)
    : base_(base), max_open_(max_open) {
  CAIRN_CHECK(max_open > 0, "a file that is used is open");
}

LimitedFileSystem::~LimitedFileSystem() { CAIRN_CHECK(names_.empty(), "a file outlives this"); }

size_t LimitedFileSystem::open_count() const {
  base::MutexLock lock(mutex_);
  return open_.size() + unsynced_.size();
}

absl::StatusOr<std::unique_ptr<File>> LimitedFileSystem::Open(const std::string& path,
                                                              OpenMode mode) {
  base::MutexLock lock(mutex_);
  MakeRoom();
  CAIRN_ASSIGN_OR_RETURN(auto opened, OpenBase(path, mode));
  auto file = std::make_unique<SharedFile>(*this, mode);
  file->Take(std::move(opened));
  file->name = names_.emplace(path, file.get());
  Place(*file, &open_);
  return file;
}

void LimitedFileSystem::Remove(SharedFile& file) {
  base::MutexLock lock(mutex_);
  names_.erase(file.name);
  Place(file, nullptr);
}

void LimitedFileSystem::Place(SharedFile& file, std::list<SharedFile*>* list) {
  if (file.list != nullptr) file.list->erase(file.place);
  file.list = list;
  if (list != nullptr) file.place = list->insert(list->end(), &file);
}

void LimitedFileSystem::NoteSynced(SharedFile& file) {
  base::MutexLock lock(mutex_);
  if (file.list == &unsynced_) Place(file, &open_);
}

void LimitedFileSystem::MakeRoom() {
  while (open_.size() + unsynced_.size() >= max_open_ &&
         (CloseSynced() || CloseUnsynced(WhileSyncing::kReleaseMutex))) {
  }
}

absl::StatusOr<std::unique_ptr<File>> LimitedFileSystem::OpenBase(const std::string& path,
                                                                  OpenMode mode) {
  while (true) {
    auto opened = base_.Open(path, mode);
    // Others of the process may need more descriptors than was thought.
    if (opened.ok() || !OutOfDescriptors(opened.status())) return opened;
    if (!CloseSynced() && !CloseUnsynced(WhileSyncing::kHoldMutex)) return opened;
  }
}

absl::Status LimitedFileSystem::GiveDescriptor(SharedFile& file) {
  CAIRN_ASSIGN_OR_RETURN(auto opened, OpenBase(file.name->first, file.mode()));
  file.Take(std::move(opened));
  Place(file, &open_);
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<File>> LimitedFileSystem::Reopen(SharedFile& file, bool writes) {
  base::MutexLock lock(mutex_);
  MakeRoom();
  if (auto opened = file.UseIfOpen(writes)) return opened;  // another thread was faster
  CAIRN_RETURN_IF_ERROR(GiveDescriptor(file));
  return file.UseIfOpen(writes);
}

bool LimitedFileSystem::CloseSynced() {
  for (const bool spares_recent : {true, false}) {
    for (size_t left = open_.size(); left > 0; --left) {
      SharedFile& file = *open_.front();
      const SharedFile::Closing result = file.CloseIfSynced(spares_recent);
      if (result == SharedFile::Closing::kClosed) {
        Place(file, nullptr);
        return true;
      }
      Place(file, result == SharedFile::Closing::kUnsynced ? &unsynced_ : &open_);
    }
  }
  return false;
}

// The analysis cannot follow a mutex that is released while a later one is held.
bool LimitedFileSystem::CloseUnsynced(WhileSyncing how)
    CAIRN_THREAD_ANNOTATION(no_thread_safety_analysis) {
  for (size_t left = unsynced_.size(); left > 0; --left) {
    SharedFile& file = *unsynced_.front();
    Place(file, nullptr);
    const auto release = [&]() CAIRN_THREAD_ANNOTATION(no_thread_safety_analysis) {
      if (how == WhileSyncing::kReleaseMutex) mutex_.unlock();
    };
    if (file.SyncAndClose(release)) {
      if (how == WhileSyncing::kReleaseMutex) mutex_.lock();
      return true;
    }
    Place(file, &unsynced_);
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
    if (file.list == nullptr) CAIRN_RETURN_IF_ERROR(GiveDescriptor(file));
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
