// The file system as cairn needs it: positional files, directories, and what makes each durable.
//
// Two implementations: PosixFileSystem (posix.h) and SimFileSystem (sim_file_system.h),
// which forgets, tears and reorders whatever was not synced.
//
// Durability contract, the weakest of what ext4, XFS and POSIX allow:
//   * bytes written are durable once File::Sync has returned OK after the write;
//   * a file created, renamed or removed stays so once FileSystem::SyncDir of its directory
//     has returned OK;
//   * what was not synced may survive a crash wholly, partly, in any order, or not at all.
// After a failed Sync nothing is known about the file: do not retry, do not trust its cached pages.
//
// Errors, by status code: NOT_FOUND (ENOENT), ALREADY_EXISTS (EEXIST), PERMISSION_DENIED (EACCES,
// EPERM), RESOURCE_EXHAUSTED (ENOSPC, EDQUOT: the disk is full), UNAVAILABLE with the reason
// OUT_OF_DESCRIPTORS (EMFILE, ENFILE), FAILED_PRECONDITION (ENOTDIR, EISDIR, ENOTEMPTY), INTERNAL
// (EIO, EROFS and the rest: the disk failed). Messages name the path and the operation.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace cairn::env {

// An open file. ReadAt may be called by any thread beside anything else; the other calls by one
// thread at a time. Closed by the destructor, which makes nothing durable.
class File {
 public:
  virtual ~File() = default;

  // Fills `into` from `position`; returns the bytes read, fewer than asked only at the end of the
  // file.
  virtual absl::StatusOr<size_t> ReadAt(uint64_t position, std::span<char> into) const = 0;

  // As ReadAt, but from the disk itself, and without a change of the page cache. Where the file
  // system cannot do that, it is ReadAt. Any thread.
  virtual absl::StatusOr<size_t> ReadUncachedAt(uint64_t position, std::span<char> into) const {
    return ReadAt(position, into);
  }
  // Drops the file's clean pages from the page cache, so that ReadAt sees what the disk holds. Any
  // thread.
  virtual absl::Status DropCachedPages() const { return absl::OkStatus(); }

  // Writes the buffers one behind the other at `position`, growing the file as needed. On an error
  // an unknown part was written.
  virtual absl::Status WriteAt(uint64_t position, std::span<const std::string_view> buffers) = 0;

  // The same for what may be lost without harm. A file with such writes counts as synced to whoever
  // looks for one to close (LimitedFileSystem).
  virtual absl::Status WriteBehind(uint64_t position, std::span<const std::string_view> buffers) {
    return WriteAt(position, buffers);
  }

  // fdatasync: the file's bytes and its length. Blocking. See the contract above for a failure.
  virtual absl::Status Sync() = 0;

  // Cuts or extends (with zeros, without space) to `size_bytes`.
  virtual absl::Status Truncate(uint64_t size_bytes) = 0;

  virtual absl::StatusOr<uint64_t> Size() const = 0;
};

// Held while it lives; released by the destructor and by the end of the process, however it ends.
class FileLock {
 public:
  virtual ~FileLock() = default;
};

enum class OpenMode {
  kReadOnly,       // NOT_FOUND when absent
  kReadWrite,      // NOT_FOUND when absent
  kCreate,         // read-write; ALREADY_EXISTS when present
  kCreatePrivate,  // the same, and nobody but the owner may read it (mode 0600)
};

struct FileInfo {
  bool is_directory = false;
  uint64_t size_bytes = 0;  // 0 for a directory
};

struct DirectoryEntry {
  std::string name;  // without the directory
  bool is_directory = false;
  bool is_link = false;
};

// Thread-safe. Paths are separated by '/'.
class FileSystem {
 public:
  virtual ~FileSystem() = default;

  virtual absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) = 0;

  // Syncs every file, all at once where the platform can (one after the other, 64 files cost 40
  // times as much on ext4). results[i] is the outcome of files[i]. Blocking. The spans have the
  // same length.
  virtual void SyncAll(std::span<File* const> files, std::span<absl::Status> results) = 0;

  virtual absl::StatusOr<FileInfo> Stat(const std::string& path) = 0;
  // Sorted by name, without "." and "..". A symbolic link is an entry that is no directory.
  virtual absl::StatusOr<std::vector<DirectoryEntry>> List(const std::string& directory) = 0;
  virtual absl::Status CreateDir(const std::string& path) = 0;
  virtual absl::Status RemoveFile(const std::string& path) = 0;
  // The directory must be empty.
  virtual absl::Status RemoveDir(const std::string& path) = 0;
  // Replaces `to` when it is a file. Atomic: after a crash `to` is the old or the new one.
  virtual absl::Status Rename(const std::string& from, const std::string& to) = 0;
  // Makes creations, renames and removals in `directory` durable. Blocking.
  virtual absl::Status SyncDir(const std::string& directory) = 0;

  // Takes an exclusive lock on `path`, creating the file. Errors: FAILED_PRECONDITION when another
  // open FileLock, of this process or another, holds it (with the holder's process id when it is
  // known).
  virtual absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) = 0;

  // Whether the lock on `path` is held; changes nothing, and needs no right to write. A file that
  // is not there is not locked. Errors: FAILED_PRECONDITION as Lock has it when it is held; those
  // of opening.
  virtual absl::Status CheckUnlocked(const std::string& path) = 0;

  // Bytes an unprivileged process may still write to the file system that holds `path`.
  virtual absl::StatusOr<uint64_t> FreeBytes(const std::string& path) = 0;
  // Bytes of that file system that are in use, by anybody.
  virtual absl::StatusOr<uint64_t> UsedBytes(const std::string& path) = 0;

  // How much the calling thread has read from disks so far. Reads from the page cache do not count.
  // It stays 0 where the system does not tell.
  virtual uint64_t ThreadReadBytes() const { return 0; }
};

}  // namespace cairn::env
