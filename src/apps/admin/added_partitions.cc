#include "apps/admin/added_partitions.h"

#include <algorithm>

#include "apps/state/cairn_state.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/admin.h"

namespace cairn::apps {

absl::Status CheckKeysMayMove(const std::shared_ptr<Client>& client, const std::string& topic,
                              int32_t count) {
  CAIRN_ASSIGN_OR_RETURN(const TopicInfo info, Admin(client).DescribeTopic(topic));
  const CleanupPolicy policy = info.settings.cleanup_policy.value_or(CleanupPolicy::kDelete);
  if (count <= info.partition_count || policy == CleanupPolicy::kDelete) return absl::OkStatus();

  CAIRN_ASSIGN_OR_RETURN(const auto ranges, ReadLeaderRanges(client, info));
  const auto is_empty = [](const auto& range) { return range.start == range.end; };
  if (std::ranges::all_of(ranges, is_empty)) return absl::OkStatus();
  return absl::FailedPreconditionError(base::StrCat(
      "topic ", topic,
      " is compacted and has records. With more partitions, keys would move, and neither new "
      "values nor tombstones would replace their old values; copy the records to a new topic, or "
      "add --move-keys"));
}

}  // namespace cairn::apps
