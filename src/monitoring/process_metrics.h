// The resources that the process uses, as the operating system reports them.
#pragma once

#include <cstdint>
#include <string_view>

#include "telemetry/samples.h"

namespace cairn::monitoring {

struct ProcessUse {
  double cpu_seconds = 0;  // user and system
  uint64_t resident_bytes = 0;
  uint64_t descriptors = 0;
  uint64_t threads = 0;
};
// Reads /proc. The first call opens the files; later calls need no new descriptor.
ProcessUse UseOfProcess();

// The compiler that built this program.
std::string_view Compiler();

// CPU, memory, descriptors, threads, `start_ms` (since 1970), version and compiler. Reads /proc.
void AddProcessMetrics(telemetry::Samples& samples, int64_t start_ms);

}  // namespace cairn::monitoring
