// BackCopier: the rounds in which it copies the group offsets (mirror/group_sync.h).
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "mirror/back/back_copier.h"

namespace cairn::mirror {

absl::StatusOr<BackCopier::GroupRound> BackCopier::BeginRound() {
  MirrorEpochs epochs;
  for (const auto& [name, topic] : topics_) epochs[name] = topic.info.settings.mirror->epoch;
  const int64_t began_ms = context_.NowMs();
  GroupRound round{.snapshot = groups_.Take(std::move(epochs)), .began_ms = began_ms};
  if (round.snapshot.groups.empty()) return round;
  CAIRN_RETURN_IF_ERROR(FollowPartitionCounts());
  for (const auto& [name, topic] : topics_) {
    int32_t partition = 0;
    for (const auto& range : context_.target.Ranges(topic.info)) {
      CAIRN_RETURN_IF_ERROR(About(name, range.status()));
      round.ends[{name, partition++}] = range->end;
    }
  }
  return round;
}

absl::Status BackCopier::CheckCopied(GroupRound& round) const {
  for (; !round.ends.empty(); round.ends.erase(round.ends.begin())) {
    const auto& [place, end] = *round.ends.begin();
    const Topic& topic = topics_.at(place.first);
    const auto index = static_cast<size_t>(place.second);
    const bool is_known = index < topic.partitions.size();
    if (is_known && topic.partitions[index].is_located && topic.partitions[index].copied >= end)
      continue;
    const std::string why = base::StrCat("the group offsets wait until ", place.first, "/",
                                         place.second, " is copied back");
    const bool is_stopped =
        IsStopped(topic.error) || (is_known && !topic.partitions[index].stopped.ok());
    return is_stopped ? Stopped(why) : Waiting(why);
  }
  return absl::OkStatus();
}

GroupReport BackCopier::Store(const GroupRound& round) {
  GroupReport report = groups_.Store(
      round.snapshot, [this](const Place& place, uint64_t offset) -> absl::StatusOr<uint64_t> {
        const Topic& topic = topics_.at(place.first);
        const auto index = static_cast<size_t>(place.second);
        if (!topic.source || index >= topic.partitions.size() ||
            !topic.partitions[index].is_located) {
          return Waiting(base::StrCat(place.first, " cannot be copied at present"));
        }
        return BackLog(kafka_, topic.source->partitions[index], topic.info)
            .Translate(topic.partitions[index].position, offset);
      });
  for (const std::string& line : groups_.Remarks(report)) notes_.Once(line);
  if (report.status.ok()) groups_synced_ms_ = round.began_ms;
  return report;
}

void BackCopier::FollowGroups() {
  if (!round_) {
    if (context_.NowMs() < groups_due_ms_) return;
    groups_due_ms_ = context_.NowMs() + GroupSync::kIntervalMs;
    auto round = BeginRound();
    if (!round.ok()) return notes_.Retrying("consumer groups", round.status());
    round_ = *std::move(round);
  }
  absl::Status status = CheckCopied(*round_);
  if (status.ok()) {
    status = Store(*round_).status;
    round_.reset();
  } else if (context_.NowMs() - round_->began_ms < context_.source.timeout_ms) {
    return;
  }
  if (!status.ok()) notes_.Retrying("consumer groups", status);
}

absl::Status BackCopier::SyncGroupsNow() {
  return context_.Retry([this]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(GroupRound round, BeginRound());
    CAIRN_RETURN_IF_ERROR(context_.Retry([&] {
      // Each attempt copies for a while, so that the pauses between them cost little.
      const int64_t until_ms = context_.NowMs() + GroupSync::kIntervalMs;
      bool goes_on = true;
      while (goes_on)
        goes_on = CopyOnce() && IsRetriable(CheckCopied(round)) && context_.NowMs() < until_ms;
      return CheckCopied(round);
    }));
    const GroupReport report = Store(round);
    for (const GroupDifference& one : report.differences) {
      if (one.state == GroupDifference::State::kHasMembers) return Waiting(groups_.Describe(one));
    }
    return report.status;
  });
}

}  // namespace cairn::mirror
