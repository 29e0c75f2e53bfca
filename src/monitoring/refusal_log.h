// RefusalLog: logs refused clients and the cause, at a limited rate, because clients may retry
// without end.
//
// Each cause is logged at level warn at once, and then at most every ten seconds, with the number
// of skipped clients. Operators need these lines to raise a limit, because the client's protocol
// may have no way to name it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "monitoring/log_gate.h"
#include "monitoring/logger.h"

namespace cairn::monitoring {

// Thread-safe.
class RefusalLog {
 public:
  // `message` is the text of each line. `logger` outlives this object.
  RefusalLog(Logger& logger, LogModule module, std::string_view message)
      : logger_(logger), module_(module), message_(message) {}

  void Tell(std::string_view peer, std::string_view why);

 private:
  static constexpr int64_t kSayEveryNs = 10'000'000'000;
  // Some causes contain a certificate's name. Beyond this limit, all causes are forgotten.
  static constexpr size_t kMaxCauses = 64;

  std::shared_ptr<LogGate> GateOf(std::string_view why);

  Logger& logger_;
  const LogModule module_;
  const std::string message_;
  base::Mutex mutex_;
  std::map<std::string, std::shared_ptr<LogGate>, std::less<>> gates_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::monitoring
