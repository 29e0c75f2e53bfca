// MirrorLags: the lag that `cairn mirror run` has last reported to this node. Obsolete entries are
// dropped whenever the table has doubled. Thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "broker/topic_mirror.h"
#include "cluster/plan/metadata.h"
#include "env/clock.h"

namespace cairn::cluster {

class MirrorLags {
 public:
  explicit MirrorLags(const env::Clock& clock) : clock_(clock) {}

  // Ignores the names of topics that are no read-only mirror topics.
  void Report(const Metadata& metadata, const std::map<std::string, broker::MirrorLag>& lags) {
    const base::MutexLock lock(mutex_);
    for (const auto& [name, lag] : lags) {
      const Topic* const topic = metadata.FindTopic(name);
      if (topic == nullptr || !topic->settings.mirror.is_read_only()) continue;
      const bool is_new =
          entries_
              .insert_or_assign(name, Entry{topic->id, topic->settings.mirror->epoch, lag, NowMs()})
              .second;
      if (is_new && entries_.size() > 2 * pruned_size_) Prune(metadata);
    }
  }

  std::optional<broker::MirrorLag> Find(const Topic& topic) const {
    const base::MutexLock lock(mutex_);
    const auto entry = entries_.find(topic.name);
    if (entry == entries_.end() || !entry->second.IsOf(&topic)) return std::nullopt;
    broker::MirrorLag lag = entry->second.lag;
    lag.age_ms = NowMs() - entry->second.reported_ms;
    return lag;
  }

 private:
  struct Entry {
    base::Uuid topic_id;
    int32_t epoch;
    broker::MirrorLag lag;
    int64_t reported_ms;

    bool IsOf(const Topic* topic) const {
      return topic != nullptr && topic->id == topic_id && topic->settings.mirror.is_read_only() &&
             topic->settings.mirror->epoch == epoch;
    }
  };

  int64_t NowMs() const { return clock_.MonotonicNs() / 1'000'000; }
  void Prune(const Metadata& metadata) CAIRN_REQUIRES(mutex_) {
    std::erase_if(entries_,
                  [&](const auto& one) { return !one.second.IsOf(metadata.FindTopic(one.first)); });
    pruned_size_ = entries_.size();
  }

  const env::Clock& clock_;
  mutable base::Mutex mutex_;
  std::map<std::string, Entry> entries_ CAIRN_GUARDED_BY(mutex_);
  size_t pruned_size_ CAIRN_GUARDED_BY(mutex_) = 0;
};

}  // namespace cairn::cluster
