#include "env/file_reaper.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>

namespace cairn::env {
namespace {

// Each pending file holds a descriptor.
constexpr rlim_t kDescriptorsPerReapedFile = 128;
constexpr rlim_t kMaxReapedFiles = 1024;
// A file system with a journal discards at its next commit, so a step itself may take no time.
constexpr std::chrono::milliseconds kLeastReaperPause{4};

// The kernel grants a write lease only to a file's sole user. SIGURG is ignored by default.
bool IsSoleUser(int descriptor) {
  return ::fcntl(descriptor, F_SETSIG, SIGURG) == 0 &&
         ::fcntl(descriptor, F_SETLEASE, F_WRLCK) == 0 &&
         ::fcntl(descriptor, F_SETLEASE, F_UNLCK) == 0;
}

}  // namespace

FileReaper::FileReaper(Options options) : options_(options) {}

FileReaper::~FileReaper() {
  {
    const base::MutexLock lock(mutex_);
    stopping_ = true;
  }
  changed_.NotifyAll();
  if (thread_.joinable()) thread_.join();
}

size_t FileReaper::pending() const {
  const base::MutexLock lock(mutex_);
  return files_.size();
}

// Other file systems, such as NFS, may keep a name for a removed file that is open.
bool FileReaper::MayPace(int descriptor) const {
  struct statfs disk {};
  return ::fstatfs(descriptor, &disk) == 0 &&
         (disk.f_type == EXT4_SUPER_MAGIC || disk.f_type == XFS_SUPER_MAGIC) &&
         disk.f_bavail >= disk.f_blocks / 10 &&
         disk.f_bavail * static_cast<uint64_t>(disk.f_bsize) >= options_.ample_free_bytes;
}

int FileReaper::Unlink(const std::string& path) {
  struct stat info {};
  rlimit limit{};
  int descriptor = -1;
  if (::lstat(path.c_str(), &info) == 0 && S_ISREG(info.st_mode) &&
      info.st_size > 2 * options_.step_bytes && ::getrlimit(RLIMIT_NOFILE, &limit) == 0 &&
      pending() < std::min(limit.rlim_cur / kDescriptorsPerReapedFile, kMaxReapedFiles)) {
    descriptor = ::open(path.c_str(), O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  }
  if (descriptor >= 0 && !MayPace(descriptor)) {
    ::close(descriptor);
    descriptor = -1;
  }
  const int error = ::unlink(path.c_str()) == 0 ? 0 : errno;
  if (descriptor < 0) return error;
  const base::MutexLock lock(mutex_);
  files_.push_back({descriptor, std::chrono::steady_clock::now() + options_.grace});
  if (!thread_.joinable()) thread_ = std::thread([this] { Run(); });
  changed_.NotifyAll();
  return error;
}

void FileReaper::Run() {
  ::pthread_setname_np(::pthread_self(), "cairn-reaper");
  while (true) {
    Removed file{};
    {
      const base::MutexLock lock(mutex_);
      while (files_.empty() && !stopping_) changed_.Wait(mutex_);
      if (files_.empty()) return;
      file = files_.front();
    }
    if (SleepUntil(file.due)) Shrink(file.descriptor);
    ::close(file.descriptor);
    const base::MutexLock lock(mutex_);
    files_.pop_front();
  }
}

// After an error, closing the file frees the rest.
void FileReaper::Shrink(int descriptor) {
  struct stat info {};
  if (::fstat(descriptor, &info) != 0 || info.st_nlink != 0 || !IsSoleUser(descriptor)) return;
  for (int64_t size = info.st_size; size > 0 && MayPace(descriptor);) {
    size = (size - 1) / options_.step_bytes * options_.step_bytes;
    const Time began = std::chrono::steady_clock::now();
    if (::ftruncate(descriptor, size) != 0) return;
    const Time ended = std::chrono::steady_clock::now();
    if (!SleepUntil(ended + std::max<Time::duration>(ended - began, kLeastReaperPause))) return;
  }
}

bool FileReaper::SleepUntil(Time time) {
  const base::MutexLock lock(mutex_);
  while (!stopping_) {
    const auto left = time - std::chrono::steady_clock::now();
    if (left.count() <= 0) return true;
    changed_.WaitFor(mutex_, std::chrono::ceil<std::chrono::milliseconds>(left));
  }
  return false;
}

}  // namespace cairn::env
