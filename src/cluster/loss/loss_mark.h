// The mark that an accepted loss leaves in the stable store of each surviving replica. Pure.
#pragma once

#include "cluster/plan/metadata.h"
#include "consensus/raft/stable_store.h"
#include "log/loss_gap.h"

namespace cairn::cluster {

// False for the controller's group, and for a mirror topic, whose offsets belong to its source.
inline bool TakesLossGap(const Metadata& metadata, GroupId group) {
  const Topic* const topic = metadata.FindTopic(TopicOf(group));
  return topic != nullptr && !topic->settings.mirror.is_read_only();
}

// The group continues in `term` or a later one, from a log that ends at `end`.
inline consensus::StableStore::AcceptedLoss LossMark(Term term, Offset end, bool leaves_gap) {
  return {.term = term, .gap_end = leaves_gap ? end + log::kLossGapOffsets : Offset()};
}

}  // namespace cairn::cluster
