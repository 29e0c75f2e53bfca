// Repeats a reading call until the client's timeout. Blocking.
#pragma once

#include <thread>

#include "absl/status/status.h"
#include "apps/report.h"
#include "client/client_impl.h"

namespace cairn::apps {

// The client does not repeat every call that fails while a node starts or a leader is elected.
template <typename Read>
auto WhileUnavailable(const Client& client, const Read& read) {
  const double timeout_s = static_cast<double>(client.impl().options().timeout_ms) / 1000;
  const Stopwatch watch;
  for (int attempt = 0;; ++attempt) {
    auto result = read();
    if (!absl::IsUnavailable(result.status()) || watch.seconds() > timeout_s) return result;
    std::this_thread::sleep_for(client::BackOff(attempt));
  }
}

}  // namespace cairn::apps
