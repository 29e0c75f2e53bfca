#include "env/directory_store.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/new_name.h"
#include "env/posix.h"

namespace cairn::env {
namespace {

constexpr size_t kThreads = 16;  // a shared directory may be as slow as a bucket
constexpr size_t kMaxQueued = 10'000;
constexpr std::string_view kUploads = ".uploads";

// As a sort sees it: what is in a directory has its name and a slash in common.
std::string SortedBy(const DirectoryEntry& entry) {
  return entry.is_directory ? entry.name + "/" : entry.name;
}

}  // namespace

DirectoryStore::DirectoryStore(std::string directory, Executor& executor, Random& random,
                               MountFiles mounts)
    : directory_(std::move(directory)),
      executor_(executor),
      random_(random),
      mounts_(std::move(mounts)),
      fs_(NewPosixFileSystem()),
      workers_("cairn-store", kThreads, kMaxQueued) {}

template <typename Result, typename Work, typename Callback>
void DirectoryStore::Run(Work work, Callback done) {
  // Shared with the job, which is lost when there are too many.
  const auto callback = std::make_shared<Callback>(std::move(done));
  const auto answer = [&executor = executor_, callback](Result result) {
    executor.Post(
        [callback, result = std::move(result)]() mutable { (*callback)(std::move(result)); });
  };
  if (workers_.Submit([work = std::move(work), answer]() mutable { answer(work()); })) return;
  answer(absl::UnavailableError("too many requests are waiting for the directory"));
}

std::string DirectoryStore::PathOf(const std::string& name) const {
  return JoinPath(directory_, name);
}

void DirectoryStore::Put(std::string name, std::vector<Slice> content, PutMode mode,
                         Done<PutResult> done) {
  Run<absl::StatusOr<PutResult>>(
      [this, name = std::move(name), content = std::move(content),
       mode]() -> absl::StatusOr<PutResult> {
        CAIRN_RETURN_IF_ERROR(ValidateObjectName(name));
        CAIRN_RETURN_IF_ERROR(Write(name, content, mode));
        return PutResult{};
      },
      std::move(done));
}

absl::Status DirectoryStore::Write(const std::string& name, const std::vector<Slice>& content,
                                   PutMode mode) {
  CAIRN_RETURN_IF_ERROR(CheckMounted(directory_, mounts_));
  const std::string uploads = PathOf(std::string(kUploads));
  const std::string path = PathOf(name);
  CAIRN_RETURN_IF_ERROR(CreateDirs(*fs_, uploads));
  CAIRN_RETURN_IF_ERROR(CreateDirs(*fs_, DirName(path)));
  const uint64_t suffix = random_.Next();
  const std::string upload = JoinPath(uploads, base::StrCat(random_.Next(), "-", suffix));
  absl::Status status;
  {
    CAIRN_ASSIGN_OR_RETURN(const auto file, fs_->Open(upload, OpenMode::kCreate));
    std::vector<std::string_view> views;
    views.reserve(content.size());
    for (const Slice& slice : content) views.push_back(slice.view());
    status = file->WriteAt(0, views);
    if (status.ok()) status = file->Sync();
  }
  if (status.ok() && mode == PutMode::kReplace) {
    status = fs_->Rename(upload, path);
    if (status.ok()) return fs_->SyncDir(DirName(path));
  }
  if (status.ok()) status = GiveNewName(upload, path);
  if (status.ok()) status = fs_->SyncDir(DirName(path));
  absl::Status removed = fs_->RemoveFile(upload);
  if (absl::IsNotFound(removed)) removed = absl::OkStatus();  // it was renamed
  return status.ok() ? removed : status;
}

void DirectoryStore::Get(std::string name, ByteRange range, Done<std::string> done) {
  Run<absl::StatusOr<std::string>>(
      [this, name = std::move(name), range]() -> absl::StatusOr<std::string> {
        CAIRN_RETURN_IF_ERROR(ValidateObjectName(name));
        return Read(name, range);
      },
      std::move(done));
}

absl::StatusOr<std::string> DirectoryStore::Read(const std::string& name, const ByteRange& range) {
  auto opened = fs_->Open(PathOf(name), OpenMode::kReadOnly);
  if (absl::IsNotFound(opened.status())) CAIRN_RETURN_IF_ERROR(CheckMounted(directory_, mounts_));
  CAIRN_ASSIGN_OR_RETURN(const auto file, std::move(opened));
  CAIRN_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  if (!range.is_whole() && range.first >= size) {
    return absl::OutOfRangeError(
        base::StrCat("read ", PathOf(name), " from ", range.first, " on: it has ", size, " bytes"));
  }
  std::string content(std::min(range.size_bytes, size - range.first), '\0');
  CAIRN_ASSIGN_OR_RETURN(const size_t read, file->ReadAt(range.first, std::span<char>(content)));
  if (read != content.size()) {
    return absl::DataLossError(
        base::StrCat("read ", PathOf(name), ": got ", read, " of ", content.size(), " bytes"));
  }
  return content;
}

void DirectoryStore::List(std::string prefix, std::string after, size_t limit,
                          Done<std::vector<ObjectInfo>> done) {
  Run<absl::StatusOr<std::vector<ObjectInfo>>>(
      [this, prefix = std::move(prefix), after = std::move(after),
       limit]() -> absl::StatusOr<std::vector<ObjectInfo>> {
        std::vector<ObjectInfo> found;
        CAIRN_RETURN_IF_ERROR(
            Collect("", prefix, after, std::min(limit, kMaxListedObjects), found));
        if (found.empty()) CAIRN_RETURN_IF_ERROR(CheckMounted(directory_, mounts_));
        return found;
      },
      std::move(done));
}

absl::Status DirectoryStore::Collect(const std::string& path, const std::string& prefix,
                                     const std::string& after, size_t limit,
                                     std::vector<ObjectInfo>& found) {
  auto entries = ListThroughLinks(*fs_, path.empty() ? directory_ : PathOf(path));
  // Nothing was written yet, or it has gone since the directory above was read.
  if (absl::IsNotFound(entries.status())) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(entries.status());
  std::ranges::sort(*entries, {}, SortedBy);
  for (const DirectoryEntry& entry : *entries) {
    if (found.size() >= limit) break;
    if (path.empty() && entry.name == kUploads) continue;
    const std::string name = path + SortedBy(entry);
    if (entry.is_directory) {
      const bool may_match = name.starts_with(prefix) || prefix.starts_with(name);
      const bool all_before = name <= after && !after.starts_with(name);
      if (may_match && !all_before) {
        if (entry.is_link && absl::IsNotFound(fs_->Stat(PathOf(name)).status())) {
          return absl::UnavailableError(
              base::StrCat("the target of the link ", PathOf(name), " is missing"));
        }
        CAIRN_RETURN_IF_ERROR(Collect(name, prefix, after, limit, found));
      }
      continue;
    }
    if (!name.starts_with(prefix) || name <= after) continue;
    const auto info = fs_->Stat(PathOf(name));
    if (absl::IsNotFound(info.status())) continue;  // deleted meanwhile
    CAIRN_RETURN_IF_ERROR(info.status());
    found.push_back({.name = name, .size_bytes = info->size_bytes});
  }
  return absl::OkStatus();
}

void DirectoryStore::Delete(std::string name, DeleteDone done) {
  Run<absl::Status>(
      [this, name = std::move(name)]() -> absl::Status {
        CAIRN_RETURN_IF_ERROR(ValidateObjectName(name));
        const absl::Status removed = fs_->RemoveFile(PathOf(name));
        if (absl::IsNotFound(removed)) return absl::OkStatus();
        CAIRN_RETURN_IF_ERROR(removed);
        return fs_->SyncDir(DirName(PathOf(name)));
      },
      std::move(done));
}

}  // namespace cairn::env
