#include "env/posix_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <memory>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/uninitialized.h"
#include "env/posix_error.h"

namespace cairn::env {
namespace {

// IOV_MAX, the most buffers that one pwritev takes on Linux.
constexpr size_t kMaxBuffersPerCall = 1024;
// A larger write starts its writeback at once, so that the disk works while the next files are
// written. Smaller ones may gather in the page cache, because the journal makes them durable.
constexpr size_t kMaxLazyWriteBytes = 64 << 10;
// O_DIRECT requires whole logical blocks, at aligned addresses. This is a multiple of common sizes.
constexpr size_t kDirectBlockBytes = 4096;

}  // namespace

PosixFile::PosixFile(int descriptor, std::string path)
    : descriptor_(descriptor), path_(std::move(path)) {}

// The outcome of close says nothing about durability; whoever needs that has called Sync.
PosixFile::~PosixFile() { ::close(descriptor_); }

absl::StatusOr<size_t> PosixFile::ReadAt(uint64_t position, std::span<char> into) const {
  size_t done = 0;
  while (done < into.size()) {
    const ssize_t got = ::pread(descriptor_, into.data() + done, into.size() - done,
                                static_cast<off_t>(position + done));
    if (got > 0) {
      done += static_cast<size_t>(got);
    } else if (got == 0) {
      break;
    } else if (errno != EINTR) {
      return PosixError(errno, "read", path_);
    }
  }
  return done;
}

// O_DIRECT would apply to all users of a descriptor, so the read opens its own. The link in /proc
// leads to this file even after a rename.
absl::StatusOr<size_t> PosixFile::ReadUncachedAt(uint64_t position, std::span<char> into) const {
  const std::string link = base::StrCat("/proc/self/fd/", descriptor_);
  const int direct = ::open(link.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC);
  if (direct < 0) return ReadAt(position, into);
  const PosixFile closes_direct(direct, path_);

  const size_t skipped = position % kDirectBlockBytes;
  const size_t blocks = (skipped + into.size() + kDirectBlockBytes - 1) / kDirectBlockBytes;
  const size_t size = blocks * kDirectBlockBytes;
  size_t room = size + kDirectBlockBytes;
  std::string buffer = base::UninitializedString(room);
  void* aligned = buffer.data();
  char* const start = static_cast<char*>(std::align(kDirectBlockBytes, size, aligned, room));

  // Only the end of the file leaves a partial block.
  size_t done = 0;
  while (done < size && done % kDirectBlockBytes == 0) {
    const ssize_t got =
        ::pread(direct, start + done, size - done, static_cast<off_t>(position - skipped + done));
    if (got > 0) {
      done += static_cast<size_t>(got);
    } else if (got == 0) {
      break;
    } else if (errno == EINVAL) {
      return ReadAt(position, into);  // the file system needs another alignment
    } else if (errno != EINTR) {
      return PosixError(errno, "read", path_);
    }
  }

  const size_t bytes = std::min(into.size(), done - std::min(done, skipped));
  std::copy_n(start + skipped, bytes, into.data());
  return bytes;
}

absl::Status PosixFile::DropCachedPages() const {
  const int error = ::posix_fadvise(descriptor_, 0, 0, POSIX_FADV_DONTNEED);
  return error == 0 ? absl::OkStatus() : PosixError(error, "fadvise", path_);
}

absl::Status PosixFile::WriteAt(uint64_t position, std::span<const std::string_view> buffers) {
  CAIRN_RETURN_IF_ERROR(WriteBehind(position, buffers));
  size_t size = 0;
  for (const std::string_view buffer : buffers) size += buffer.size();
  // This does not wait, so Sync still reports a failed writeback. Sandboxes may refuse the call.
  if (size > kMaxLazyWriteBytes &&
      ::sync_file_range(descriptor_, static_cast<off_t>(position), static_cast<off_t>(size),
                        SYNC_FILE_RANGE_WRITE) != 0 &&
      (errno == EIO || errno == ENOSPC || errno == EDQUOT)) {
    return PosixError(errno, "write", path_);
  }
  return absl::OkStatus();
}

absl::Status PosixFile::WriteBehind(uint64_t position, std::span<const std::string_view> buffers) {
  absl::InlinedVector<iovec, 16> pieces;
  pieces.reserve(buffers.size());
  for (const std::string_view buffer : buffers) {
    if (!buffer.empty()) pieces.push_back({const_cast<char*>(buffer.data()), buffer.size()});
  }
  iovec* next = pieces.data();
  iovec* const end = next + pieces.size();
  while (next != end) {
    const int count = static_cast<int>(std::min<size_t>(end - next, kMaxBuffersPerCall));
    const ssize_t wrote = ::pwritev(descriptor_, next, count, static_cast<off_t>(position));
    if (wrote < 0) {
      if (errno == EINTR) continue;
      return PosixError(errno, "write", path_);
    }
    // Zero bytes of a non-empty request means that no progress is possible; going on would spin.
    if (wrote == 0) return PosixError(EIO, "write", path_);
    position += static_cast<uint64_t>(wrote);
    auto rest = static_cast<size_t>(wrote);
    while (next != end && rest >= next->iov_len) {
      rest -= next->iov_len;
      ++next;
    }
    if (rest > 0) {
      next->iov_base = static_cast<char*>(next->iov_base) + rest;
      next->iov_len -= rest;
    }
  }
  return absl::OkStatus();
}

absl::Status PosixFile::Sync() {
  // EINTR reports no I/O error, so this is the one failure after which asking again is sound.
  while (::fdatasync(descriptor_) != 0) {
    if (errno != EINTR) return PosixError(errno, "fdatasync", path_);
  }
  return absl::OkStatus();
}

absl::Status PosixFile::Truncate(uint64_t size_bytes) {
  while (::ftruncate(descriptor_, static_cast<off_t>(size_bytes)) != 0) {
    if (errno != EINTR) return PosixError(errno, "truncate", path_);
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> PosixFile::Size() const {
  struct stat info;
  if (::fstat(descriptor_, &info) != 0) return PosixError(errno, "stat", path_);
  return static_cast<uint64_t>(info.st_size);
}

}  // namespace cairn::env
