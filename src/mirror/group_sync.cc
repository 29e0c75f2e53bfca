#include "mirror/group_sync.h"

#include <algorithm>
#include <utility>

#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "mirror/errors.h"

namespace cairn::mirror {
namespace {

// Unchanged offsets are committed again, because groups without members expire after a week.
constexpr int64_t kGroupRefreshMs = int64_t{24} * 3600 * 1000;

}  // namespace

absl::Status GroupSync::Run(const CopiedEnd& copied_end) {
  std::set<std::string> groups;
  absl::Status status = from_.List(groups);
  if (status.ok()) {
    std::erase_if(synced_, [&](const auto& known) { return !groups.contains(known.first); });
  }
  in_use_.clear();
  const auto is_copied = [&](const std::string& topic, int32_t partition) {
    return copied_end(topic, partition).has_value();
  };
  for (const auto& [group, offsets] : from_.ReadAll(groups, is_copied)) {
    status.Update(About(base::StrCat("group ", base::EscapeName(group)),
                        offsets.ok() ? SyncGroup(group, *offsets, copied_end) : offsets.status()));
  }
  return status;
}

absl::Status GroupSync::SyncGroup(const std::string& group, const GroupOffsets& original,
                                  const CopiedEnd& copied_end) {
  GroupOffsets wanted;
  for (const auto& [place, committed] : original) {
    if (const auto end = copied_end(place.first, place.second)) {
      wanted[place] = {std::min(committed.offset, *end), committed.metadata};
    }
  }
  if (wanted.empty()) return absl::OkStatus();
  const int64_t now_ms = clock_.MonotonicNs() / 1'000'000;
  const auto known = synced_.find(group);
  const bool refresh =
      known == synced_.end() || now_ms - known->second.refreshed_ms >= kGroupRefreshMs;
  if (!refresh && known->second.offsets == wanted) return absl::OkStatus();

  CAIRN_ASSIGN_OR_RETURN(const GroupOffsets present, to_.Read(group));
  GroupOffsets changes;
  bool advances = false;
  for (const auto& [place, committed] : wanted) {
    const auto old = present.find(place);
    const bool is_ahead = old == present.end() || committed.offset > old->second.offset;
    const bool is_level = !is_ahead && committed.offset == old->second.offset;
    if (is_ahead || (is_level && (refresh || committed != old->second))) changes[place] = committed;
    advances = advances || is_ahead;
  }
  if (!changes.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const bool committed, to_.Commit(group, changes));
    if (!committed && advances) {
      in_use_.insert(group);
      return absl::OkStatus();
    }
  }
  Synced& synced = synced_[group];
  synced.offsets = std::move(wanted);
  if (refresh) synced.refreshed_ms = now_ms;
  return absl::OkStatus();
}

}  // namespace cairn::mirror
