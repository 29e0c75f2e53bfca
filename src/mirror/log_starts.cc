#include "mirror/log_starts.h"

#include <algorithm>

#include "base/strings.h"

namespace cairn::mirror {

absl::Status FollowLogStarts(const Context& context, const broker::TopicInfo& topic,
                             const LogStarts& starts) {
  if (starts.empty() || !broker::CheckMayDeleteRecords(topic).ok()) return absl::OkStatus();
  const auto ranges = context.target.Ranges(topic);
  absl::Status first;
  for (const auto& [partition, start] : starts) {
    if (context.stop().is_set()) return absl::CancelledError("interrupted");
    const auto& range = ranges[static_cast<size_t>(partition)];
    absl::Status status = range.status();
    if (status.ok() && std::min(start, range->end) > range->start) {
      status = context.target.DeleteBefore(topic.name, partition, std::min(start, range->end));
    }
    first.Update(
        About(base::StrCat(topic.name, "/", partition, ": cannot follow the log start"), status));
  }
  return first;
}

}  // namespace cairn::mirror
