#include "monitoring/refusal_log.h"

namespace cairn::monitoring {

std::shared_ptr<LogGate> RefusalLog::GateOf(std::string_view why) {
  const base::MutexLock lock(mutex_);
  const auto found = gates_.find(why);
  if (found != gates_.end()) return found->second;
  if (gates_.size() >= kMaxCauses) gates_.clear();
  return gates_.emplace(why, std::make_shared<LogGate>(kSayEveryNs)).first->second;
}

void RefusalLog::Tell(std::string_view peer, std::string_view why) {
  if (!logger_.Enabled(module_, LogLevel::kWarn)) return;
  const int64_t held_back = GateOf(why)->Pass();
  if (held_back < 0) return;
  logger_.Log(
      module_, LogLevel::kWarn, message_,
      {{"peer", std::string(peer)}, {"error", std::string(why)}, {"not_logged", held_back}});
}

}  // namespace cairn::monitoring
