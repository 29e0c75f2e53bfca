#include "mirror/group_follower.h"

#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "mirror/source/source_logs.h"

namespace cairn::mirror {
namespace {

// Idle groups are compared with the destination only this often.
constexpr int64_t kSettledMs = 60'000;
constexpr int64_t kAwaitCopyPollMs = 20;

}  // namespace

GroupFollower::GroupFollower(const Context& context, Notes& notes, const TopicSelection& selection,
                             PendingCommits pending, CopiedEnd copied_end)
    : context_(context),
      notes_(notes),
      selection_(selection),
      copied_end_(std::move(copied_end)),
      kafka_(context.source),
      source_(SourceGroups(kafka_, pending)),
      mirror_(TargetGroups(context.target)),
      sync_(*source_, *mirror_, Direction::kToMirror, context.source.clock) {}

absl::Status GroupFollower::Run(MirrorEpochs epochs) {
  GroupSnapshot snapshot = sync_.Take(std::move(epochs));
  for (const std::string& line : snapshot.warnings) notes_.Once("warning: " + line);
  if (snapshot.groups.empty() ||
      (snapshot == settled_ && context_.NowMs() - settled_ms_ < kSettledMs)) {
    return snapshot.status;
  }
  settled_ = {};
  CAIRN_ASSIGN_OR_RETURN(auto ends, ReadEnds());
  CAIRN_RETURN_IF_ERROR(AwaitCopy(ends));
  report_ = sync_.Store(snapshot, UpTo(std::move(ends)));
  for (const std::string& line : sync_.Remarks(report_)) notes_.Once(line);
  if (report_.status.ok() && report_.differences.empty()) {
    settled_ = std::move(snapshot);
    settled_ms_ = context_.NowMs();
  }
  return report_.status;
}

// The metadata is read after the offsets, because results may be in a new topic or partition.
absl::StatusOr<std::map<Place, uint64_t>> GroupFollower::ReadEnds() {
  CAIRN_ASSIGN_OR_RETURN(SourceMetadata metadata,
                         ReadMetadata(kafka_, selection_.metadata_request()));
  std::erase_if(metadata.topics, [this](const auto& topic) {
    if (!selection_.Matches(topic.first)) return true;
    const auto copied = copied_end_({topic.first, 0});
    return copied.ok() && !*copied;
  });
  return ReadSourceEnds(kafka_, metadata);
}

absl::Status GroupFollower::AwaitCopy(std::map<Place, uint64_t> ends) const {
  uint64_t last_left = 0;
  int64_t moved_ms = context_.NowMs();
  do {
    uint64_t left = 0;
    absl::Status why;
    std::erase_if(ends, [&](const auto& entry) {
      const auto& [place, end] = entry;
      const auto copied = copied_end_(place);
      if (copied.ok() && copied->value_or(end) >= end) return true;
      left += end - (copied.ok() ? copied->value_or(0) : 0);
      if (!why.ok()) return false;
      why = About(base::StrCat("the group offsets wait until ", place.first, "/", place.second,
                               " is copied up to offset ", end),
                  copied.ok() ? Waiting("an open transaction may hold it back") : copied.status());
      return false;
    });
    if (std::exchange(last_left, left) != left) moved_ms = context_.NowMs();
    if (!IsRetriable(why) || context_.NowMs() - moved_ms >= context_.source.timeout_ms) return why;
  } while (context_.stop().Pause(kAwaitCopyPollMs));
  return absl::CancelledError("interrupted");
}

}  // namespace cairn::mirror
