#include "monitoring/process_metrics.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdlib>

#include "base/mutex.h"

namespace cairn::monitoring {
namespace {

using telemetry::Metric;

#if defined(__clang__)
constexpr char kCompiler[] = "clang " __clang_version__;
#else
constexpr char kCompiler[] = "gcc " __VERSION__;
#endif

double Seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) * 1e-6;
}

// Keeps files of /proc open, so that they can be read when no descriptor is left.
class ProcFiles {
 public:
  uint64_t Descriptors() { return EntriesOf(descriptors_); }
  uint64_t Threads() { return EntriesOf(tasks_); }
  uint64_t ResidentBytes() {
    char text[128] = {};
    if (::pread(memory_, text, sizeof(text) - 1, 0) <= 0) return 0;
    char* resident = nullptr;
    (void)std::strtoull(text, &resident, 10);  // the whole address space
    return std::strtoull(resident, nullptr, 10) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  }

 private:
  // Returns 0 without /proc.
  uint64_t EntriesOf(DIR* directory) {
    if (directory == nullptr) return 0;
    base::MutexLock lock(mutex_);
    ::rewinddir(directory);
    uint64_t count = 0;
    while (const dirent* entry = ::readdir(directory)) {
      if (entry->d_name[0] != '.') ++count;
    }
    return count;
  }

  base::Mutex mutex_;  // serialises the reads of a directory
  DIR* const descriptors_ = ::opendir("/proc/self/fd");
  DIR* const tasks_ = ::opendir("/proc/self/task");
  const int memory_ = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
};

// One instance that lives as long as the process.
ProcFiles& Proc() {
  static ProcFiles& files = *new ProcFiles;
  return files;
}

}  // namespace

ProcessUse UseOfProcess() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return {.cpu_seconds = Seconds(usage.ru_utime) + Seconds(usage.ru_stime),
          .resident_bytes = Proc().ResidentBytes(),
          .descriptors = Proc().Descriptors(),
          .threads = Proc().Threads()};
}

std::string_view Compiler() { return kCompiler; }

void AddProcessMetrics(telemetry::Samples& samples, int64_t start_ms) {
  const ProcessUse use = UseOfProcess();
  rlimit descriptors{};
  getrlimit(RLIMIT_NOFILE, &descriptors);
  samples.Add(Metric::kProcessCpu, use.cpu_seconds);
  samples.Add(Metric::kProcessMemory, use.resident_bytes);
  samples.Add(Metric::kProcessDescriptors, use.descriptors);
  samples.Add(Metric::kProcessMaxDescriptors, uint64_t{descriptors.rlim_cur});
  samples.Add(Metric::kProcessThreads, use.threads);
  samples.Add(Metric::kProcessStart, static_cast<double>(start_ms) / 1000);
  samples.Add(Metric::kBuildInfo, 1.0, {CAIRN_VERSION, kCompiler});
}

}  // namespace cairn::monitoring
