#include "mirror/promote.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "mirror/group_sync.h"
#include "mirror/tail_check.h"
#include "mirror/topic_selection.h"

namespace cairn::mirror {
namespace {

// The end offset of each partition, by topic.
using EndOffsets = std::map<std::string, std::vector<uint64_t>>;

absl::Status NotYet(std::string_view subject, std::string_view why) {
  return absl::UnavailableError(base::StrCat(subject, ": ", why));
}

absl::StatusOr<EndOffsets> ReadMirrorEnds(const Context& context,
                                          const std::vector<broker::TopicInfo>& topics) {
  EndOffsets ends;
  for (const broker::TopicInfo& topic : topics) {
    for (const auto& range : context.target.Ranges(topic)) {
      CAIRN_RETURN_IF_ERROR(About(topic.name, range.status()));
      ends[topic.name].push_back(range->end);
    }
  }
  return ends;
}

// Waits for the moment at which a promotion loses nothing.
class CutOver {
 public:
  CutOver(const Context& context, const std::vector<broker::TopicInfo>& topics, int64_t quiet_ms)
      : context_(context), topics_(topics), quiet_ms_(quiet_ms), kafka_(context.source) {}

  absl::StatusOr<EndOffsets> Await() {
    // An unreachable source is reported at once.
    CAIRN_RETURN_IF_ERROR(ReadMetadata(kafka_, NamesOf(topics_)).status());
    const int64_t deadline_ms = context_.NowMs() + quiet_ms_ + context_.source.timeout_ms;
    while (true) {
      absl::Status status = Try();
      if (status.ok()) return ends_;
      if (!IsRetriable(status)) return status;
      if (context_.NowMs() >= deadline_ms) {
        return Stopped(base::StrCat("nothing was promoted: ", status.message()));
      }
      if (!context_.stop().Pause(kPollMs)) return absl::CancelledError("interrupted");
    }
  }

 private:
  static constexpr int64_t kPollMs = 100;  // adds to the producers' pause

  absl::Status Try() {
    CAIRN_ASSIGN_OR_RETURN(const SourceMetadata metadata, ReadMetadata(kafka_, NamesOf(topics_)));
    CAIRN_RETURN_IF_ERROR(ObserveSource(metadata));
    // The checks of the tails overlap with the quiet time.
    if (!is_complete_) CAIRN_RETURN_IF_ERROR(CheckComplete(metadata));
    is_complete_ = true;
    if (context_.NowMs() - moved_ms_ < quiet_ms_) {
      return NotYet(moved_topic_, "producers still write to the source");
    }
    CAIRN_RETURN_IF_ERROR(CopyGroupOffsets());
    CAIRN_RETURN_IF_ERROR(ObserveSource(metadata));
    if (!is_complete_) return NotYet(moved_topic_, "producers still write to the source");
    for (const std::string& line : warnings_) context_.note(line);
    return absl::OkStatus();
  }

  absl::Status ObserveSource(const SourceMetadata& metadata) {
    std::vector<const Route*> routes;
    for (const broker::TopicInfo& topic : topics_) {
      const auto source = FindSourceTopic(metadata, topic);
      CAIRN_RETURN_IF_ERROR(About(topic.name, source.status()));
      for (const Route& route : (*source)->partitions) routes.push_back(&route);
    }
    const auto ranges = ReadSourceRanges(kafka_, routes);
    EndOffsets ends;
    absl::Status open_transaction;
    for (size_t i = 0; i < routes.size(); ++i) {
      CAIRN_RETURN_IF_ERROR(About(routes[i]->name(), ranges[i].status()));
      ends[routes[i]->topic].push_back(ranges[i]->end);
      if (ranges[i]->stable_end < ranges[i]->end) {
        open_transaction = NotYet(routes[i]->name(), "the source has an open transaction");
      }
    }
    for (const auto& [topic, offsets] : ends) {
      if (std::exchange(ends_[topic], offsets) == offsets) continue;
      moved_ms_ = context_.NowMs();
      moved_topic_ = topic;
      is_complete_ = false;
    }
    return open_transaction;
  }

  absl::Status CheckComplete(const SourceMetadata& metadata) {
    warnings_.clear();
    for (const broker::TopicInfo& topic : topics_) {
      const std::vector<uint64_t>& ends = ends_.at(topic.name);
      if (std::cmp_not_equal(ends.size(), topic.partition_count)) {
        return Stopped(base::StrCat(topic.name, ": the source has ", ends.size(),
                                    " partitions, and the mirror ", topic.partition_count,
                                    "; try again when `cairn mirror run` has added them"));
      }
      const auto tails = CheckTails(context_, kafka_, metadata.topics.at(topic.name), topic);
      for (size_t i = 0; i < tails.size(); ++i) {
        const std::string name = base::StrCat(topic.name, "/", i);
        CAIRN_RETURN_IF_ERROR(About(name, tails[i].status()));
        if (tails[i]->mirror.end == ends[i]) continue;
        return NotYet(name,
                      base::StrCat("the mirror ends at offset ", tails[i]->mirror.end,
                                   ", and the source at ", tails[i]->source.end,
                                   "; stop the producers, and keep `cairn mirror run` running"));
      }
      if (std::ranges::any_of(tails, [](const auto& tail) { return tail->ends_with_gap; })) {
        warnings_.push_back(
            base::StrCat(topic.name,
                         ": seems to be written in transactions; `cairn mirror back` cannot copy "
                         "past the first one after the promotion"));
      }
    }
    return absl::OkStatus();
  }

  absl::Status CopyGroupOffsets() {
    const auto from = SourceGroups(kafka_, PendingCommits::kReject);
    const auto to = TargetGroups(context_.target);
    GroupSync sync(*from, *to, context_.source.clock);
    CAIRN_RETURN_IF_ERROR(
        sync.Run([this](const std::string& topic, int32_t partition) -> std::optional<uint64_t> {
          const auto ends = ends_.find(topic);
          const auto index = static_cast<size_t>(partition);
          if (ends == ends_.end() || index >= ends->second.size()) return std::nullopt;
          return ends->second[index];
        }));
    for (const std::string& group : sync.groups_in_use()) {
      warnings_.push_back(base::StrCat(
          "group ", group, ": is ahead at the source, but has members here; its offsets are kept"));
    }
    return absl::OkStatus();
  }

  const Context& context_;
  const std::vector<broker::TopicInfo>& topics_;
  const int64_t quiet_ms_;
  KafkaClient kafka_;
  EndOffsets ends_;  // of the source
  int64_t moved_ms_ = 0;
  std::string moved_topic_;
  bool is_complete_ = false;  // the mirror has everything before ends_
  std::vector<std::string> warnings_;
};

// A leader that has not heard of the promotion would reject the first producers.
absl::Status AwaitLeaders(const Context& context, const std::string& topic) {
  return context.Retry([&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const bool known, context.target.IsPromotedEverywhere(topic));
    return known ? absl::OkStatus() : NotYet(topic, "is promoted, but not all leaders know it yet");
  });
}

}  // namespace

absl::StatusOr<std::vector<broker::TopicInfo>> Promote(const Context& context,
                                                       std::vector<broker::TopicInfo> topics,
                                                       const PromoteOptions& options) {
  std::vector<broker::TopicInfo> waiting = topics;
  std::erase_if(waiting, [](const auto& topic) { return topic.settings.mirror->is_promoted(); });
  absl::StatusOr<EndOffsets> ends = EndOffsets();
  if (options.force) {
    CAIRN_RETURN_IF_ERROR(
        context.Retry([&] { return (ends = ReadMirrorEnds(context, waiting)).status(); }));
  } else if (!waiting.empty()) {
    ends = CutOver(context, waiting, options.quiet_ms).Await();
  }
  CAIRN_RETURN_IF_ERROR(ends.status());
  for (broker::TopicInfo& topic : topics) {
    if (topic.settings.mirror->is_promoted()) continue;
    broker::TopicMirror mirror = *topic.settings.mirror;
    mirror.promoted_ends = ends->at(topic.name);
    const absl::Status status = context.Retry([&]() -> absl::Status {
      CAIRN_ASSIGN_OR_RETURN(topic, context.target.AlterTopic(topic.name, {.mirror = mirror}));
      return absl::OkStatus();
    });
    CAIRN_RETURN_IF_ERROR(
        About(base::StrCat("cannot promote ", topic.name, "; repeat the command"), status));
  }
  for (const broker::TopicInfo& topic : topics) {
    CAIRN_RETURN_IF_ERROR(AwaitLeaders(context, topic.name));
  }
  return topics;
}

}  // namespace cairn::mirror
