// RefusalLog: says in the node's log whom it turned away and why, though somebody may try again and
// again.
//
// At warn, each cause at once and then every ten seconds at most, with the number of clients that
// had no line. Limits are raised by those who read this; the client may be of a protocol that has
// no words for it.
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
  // `message` is that of each line; `logger` outlives this.
  RefusalLog(Logger& logger, LogModule module, std::string_view message)
      : logger_(logger), module_(module), message_(message) {}

  void Tell(std::string_view peer, std::string_view why);

 private:
  static constexpr int64_t kSayEveryNs = 10'000'000'000;
  // Some causes have a certificate's name in them. When there are more, all are forgotten.
  static constexpr size_t kMaxCauses = 64;

  std::shared_ptr<LogGate> GateOf(std::string_view why);

  Logger& logger_;
  const LogModule module_;
  const std::string message_;
  base::Mutex mutex_;
  std::map<std::string, std::shared_ptr<LogGate>, std::less<>> gates_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::monitoring
