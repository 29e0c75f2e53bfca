// TopicCatalog: what groups know of the cluster's topics.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "base/uuid.h"

namespace cairn::groups {

struct KnownTopic {
  base::Uuid id;
  int32_t partitions = 0;

  friend bool operator==(const KnownTopic&, const KnownTopic&) = default;
};

// The existing topics.
class TopicCatalog {
 public:
  virtual ~TopicCatalog() = default;
  virtual std::optional<KnownTopic> Find(std::string_view name) const = 0;
  // The topic's broker::TopicMirror::epoch; 0 if it has none.
  virtual int32_t MirrorEpochOf(std::string_view /*name*/) const { return 0; }
  // Whether a restore keeps groups away from the topic. No member has a position in it then.
  virtual bool IsHeld(std::string_view /*name*/) const { return false; }
  // Whether it is held, and every coordinator knows that its groups rebalance when the hold ends.
  virtual bool IsWithheld(std::string_view /*name*/) const { return false; }
  // Whether the leader epoch proves that a position was read from an earlier topic of this name.
  virtual bool IsEpochOfEarlierTopic(std::string_view /*name*/, int32_t /*partition*/,
                                     int32_t /*epoch*/) const {
    return false;
  }
  // Whether the leader epoch proves that a position was not read from a later topic than `id`.
  virtual bool IsEpochOfTopic(std::string_view /*name*/, const base::Uuid& /*id*/,
                              int32_t /*partition*/, int32_t /*epoch*/) const {
    return false;
  }
  // Changes whenever a topic may have changed.
  virtual int64_t version() const = 0;
  // Calls `done`, on any thread, with a version that includes every change before this call. May
  // wait without a limit.
  virtual void Confirm(absl::AnyInvocable<void(int64_t version)> done) const { done(version()); }
};

}  // namespace cairn::groups
