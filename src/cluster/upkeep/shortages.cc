#include "cluster/upkeep/shortages.h"

#include <algorithm>
#include <utility>

namespace cairn::cluster {

void Shortages::Take(NodeId node, std::string what, int64_t now_ms) {
  if (what.size() > kMaxShortageBytes) what.resize(kMaxShortageBytes);
  // It may be printed to a terminal.
  std::replace_if(
      what.begin(), what.end(),
      [](unsigned char byte) { return (byte < ' ' && byte != '\n') || byte > '~'; }, '?');
  base::MutexLock lock(mutex_);
  said_[node] = {.what = std::move(what), .at_ms = now_ms};
}

int64_t Shortages::LastReportMs(NodeId node) const {
  const base::MutexLock lock(mutex_);
  const auto said = said_.find(node);
  return said == said_.end() ? INT64_MIN : said->second.at_ms;
}

std::map<NodeId, std::string> Shortages::Now(int64_t now_ms) const {
  std::map<NodeId, std::string> now;
  base::MutexLock lock(mutex_);
  for (const auto& [node, said] : said_) {
    if (!said.what.empty() && now_ms - said.at_ms <= kFreshMs) now[node] = said.what;
  }
  return now;
}

}  // namespace cairn::cluster
