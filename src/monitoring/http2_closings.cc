#include "monitoring/http2_closings.h"

#include <cstddef>
#include <string>

#include "base/strings.h"

namespace cairn::monitoring {

void Http2Closings::Tell(std::string_view peer, http2::CloseReason reason, std::string_view why) {
  counters_[static_cast<size_t>(reason)].Add(1);

  const std::string cause = base::StrCat(http2::NameOf(reason), ": ", why);
  if (reason != http2::CloseReason::kIdle) return log_.Tell(peer, cause);
  // No call fails because of it.
  logger_.Log(LogModule::kRpc, LogLevel::kDebug, kMessage,
              {{"peer", std::string(peer)}, {"why", cause}});
}

void Http2Closings::AddTo(telemetry::Samples& samples) const {
  for (size_t i = 0; i < counters_.size(); ++i) {
    samples.Add(telemetry::Metric::kHttp2ConnectionsClosed, counters_[i].value(),
                {http2::kCloseReasonNames[i]});
  }
}

}  // namespace cairn::monitoring
