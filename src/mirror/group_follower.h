// GroupFollower: the rounds in which `cairn mirror run` copies the group offsets.
//
// Owned by one thread, which its calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "mirror/group_sync.h"
#include "mirror/notes.h"
#include "mirror/topic_selection.h"

namespace cairn::mirror {

class GroupFollower {
 public:
  // The offset up to which a partition is copied, or the reason why it does not advance: nullopt
  // for a topic that this process will not copy.
  using CopiedEnd = std::function<absl::StatusOr<std::optional<uint64_t>>(const Place&)>;

  // The referents outlive it.
  GroupFollower(const Context& context, Notes& notes, const TopicSelection& selection,
                PendingCommits pending, CopiedEnd copied_end);

  // Reads the offsets, waits until all records that the source has now are copied, and stores the
  // offsets. Errors: also UNAVAILABLE if that copy does not advance within the timeout.
  absl::Status Run(MirrorEpochs epochs);
  // As GroupSync::CheckNoConflict, for the last run that has stored offsets.
  absl::Status CheckNoConflict() const { return sync_.CheckNoConflict(report_, context_.target); }

 private:
  absl::StatusOr<std::map<Place, uint64_t>> ReadEnds();
  absl::Status AwaitCopy(std::map<Place, uint64_t> ends) const;

  const Context& context_;
  Notes& notes_;
  const TopicSelection& selection_;
  const CopiedEnd copied_end_;
  KafkaClient kafka_;
  const std::unique_ptr<GroupStore> source_;
  const std::unique_ptr<GroupStore> mirror_;
  GroupSync sync_;
  GroupSnapshot settled_;  // the last snapshot that needed no change
  int64_t settled_ms_ = 0;
  GroupReport report_;
};

}  // namespace cairn::mirror
