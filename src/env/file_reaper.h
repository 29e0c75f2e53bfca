// FileReaper: frees the blocks of large removed files in small steps, on its own thread. Internal
// to env.
//
// Freeing a segment at once takes ext4 and XFS hundreds of milliseconds with online discard, and
// delays the syncs of other files. A file that is still open or linked elsewhere is never
// truncated.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <thread>

#include "base/mutex.h"

namespace cairn::env {

// Thread-safe.
class FileReaper {
 public:
  struct Options {
    int64_t step_bytes = 4 << 20;  // a file of up to two steps is freed at once
    // With less free space, or less than a tenth of the disk, files are freed at once.
    uint64_t ample_free_bytes = uint64_t{4} << 30;
    std::chrono::milliseconds grace{1'000};  // for the file's readers to close it
  };

  explicit FileReaper(Options options);
  // Frees the rest at once.
  ~FileReaper();
  FileReaper(const FileReaper&) = delete;
  FileReaper& operator=(const FileReaper&) = delete;

  // As unlink(2), but returns errno or 0.
  int Unlink(const std::string& path);
  size_t pending() const;

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Removed {
    int descriptor;
    Time due;
  };

  bool MayPace(int descriptor) const;
  void Run();
  void Shrink(int descriptor);
  // False when the reaper stops.
  bool SleepUntil(Time time);

  const Options options_;
  mutable base::Mutex mutex_;
  base::CondVar changed_;
  std::deque<Removed> files_ CAIRN_GUARDED_BY(mutex_);
  bool stopping_ CAIRN_GUARDED_BY(mutex_) = false;
  std::thread thread_;  // started under the mutex, with the first file
};

}  // namespace cairn::env
