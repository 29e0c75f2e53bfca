#include "mirror/promote.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "mirror/back/back_log.h"
#include "mirror/group_sync.h"
#include "mirror/log_starts.h"
#include "mirror/mirrored_configs.h"
#include "mirror/tail_check.h"
#include "mirror/topic_selection.h"

namespace cairn::mirror {
namespace {

// The end offset of each partition, by topic.
using EndOffsets = std::map<std::string, std::vector<uint64_t>>;

absl::Status NotYet(std::string_view subject, std::string_view why) {
  return Waiting(base::StrCat(subject, ": ", why));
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
  CutOver(const Context& context, std::vector<broker::TopicInfo> topics, int64_t quiet_ms)
      : context_(context),
        topics_(std::move(topics)),
        quiet_ms_(quiet_ms),
        kafka_(context.source) {}

  absl::StatusOr<EndOffsets> Await() {
    // An unreachable source is reported at once.
    CAIRN_RETURN_IF_ERROR(ReadMetadata(kafka_, NamesOf(topics_)).status());
    const int64_t deadline_ms = context_.NowMs() + quiet_ms_ + context_.source.timeout_ms;
    while (true) {
      absl::Status status = Try();
      if (status.ok()) return ends_;
      if (!IsRetriable(status)) return About("nothing was promoted", status);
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
    warnings_.clear();
    CAIRN_RETURN_IF_ERROR(CopyGroupOffsets());
    CAIRN_RETURN_IF_ERROR(CopyConfigsAndLogStarts());
    CAIRN_RETURN_IF_ERROR(ObserveSource(metadata));
    if (!is_complete_) return NotYet(moved_topic_, "producers still write to the source");
    for (const std::string& line : warnings_) context_.note("warning: " + line);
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
      source_starts_[routes[i]->topic][routes[i]->partition] = ranges[i]->start;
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

  absl::Status CheckPartitionCount(broker::TopicInfo& topic, size_t at_source) const {
    if (std::cmp_equal(at_source, topic.partition_count)) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(const auto listed, context_.target.ListTopics());
    const auto now = std::ranges::find(listed, topic.id, &broker::TopicInfo::id);
    if (now != listed.end()) topic.partition_count = now->partition_count;
    if (std::cmp_equal(at_source, topic.partition_count)) return absl::OkStatus();
    return NotYet(topic.name,
                  base::StrCat("the source has ", at_source, " partitions, and the mirror ",
                               topic.partition_count, "; `cairn mirror run` adds them"));
  }

  absl::Status CheckComplete(const SourceMetadata& metadata) {
    for (broker::TopicInfo& topic : topics_) {
      const std::vector<uint64_t>& ends = ends_.at(topic.name);
      CAIRN_RETURN_IF_ERROR(CheckPartitionCount(topic, ends.size()));
      const auto tails = CheckTails(context_, kafka_, metadata.topics.at(topic.name), topic);
      for (size_t i = 0; i < tails.size(); ++i) {
        const std::string name = base::StrCat(topic.name, "/", i);
        CAIRN_RETURN_IF_ERROR(About(name, tails[i].status()));
        mirror_starts_[topic.name][static_cast<int32_t>(i)] = tails[i]->mirror.start;
        if (tails[i]->mirror.end == ends[i]) continue;
        return NotYet(name,
                      base::StrCat("the mirror ends at offset ", tails[i]->mirror.end,
                                   ", and the source at ", tails[i]->source.end,
                                   "; stop the producers, and keep `cairn mirror run` running"));
      }
    }
    return absl::OkStatus();
  }

  absl::Status CopyGroupOffsets() {
    const auto source = SourceGroups(kafka_, PendingCommits::kReject);
    const auto mirror = TargetGroups(context_.target);
    GroupSync sync(*source, *mirror, Direction::kToMirror, context_.source.clock);
    std::map<Place, uint64_t> ends;
    for (const auto& [topic, offsets] : ends_) {
      for (size_t i = 0; i < offsets.size(); ++i)
        ends[{topic, static_cast<int32_t>(i)}] = offsets[i];
    }
    const GroupSync::Locate locate = UpTo(std::move(ends));
    const GroupSnapshot snapshot = sync.Take(EpochsOf(topics_));
    warnings_.insert(snapshot.warnings.begin(), snapshot.warnings.end());
    CAIRN_RETURN_IF_ERROR(CheckUnreadRecords(snapshot));
    const GroupReport report = sync.StoreFinally(snapshot, locate);
    CAIRN_RETURN_IF_ERROR(report.status);
    CAIRN_RETURN_IF_ERROR(sync.CheckNoConflict(report, context_.target));
    warnings_.merge(sync.Remarks(report));
    // Members that have never committed here may be left over from a site that failed.
    const auto settled = [&](const GroupReport& of, GroupDifference::State blocking) {
      for (const GroupDifference& one : of.differences) {
        if (one.state == blocking && snapshot.epochs.at(one.place.first) != 0) {
          return Waiting(sync.Describe(one));
        }
      }
      return of.status;
    };
    CAIRN_RETURN_IF_ERROR(settled(report, GroupDifference::State::kHasMembers));
    if (report.differences.empty()) return absl::OkStatus();
    // A commit has no effect if the running mirror has changed the offset at the same moment.
    return settled(sync.Compare(snapshot, locate), GroupDifference::State::kNotCopied);
  }

  // An adopted topic may have deleted records that its source still has.
  absl::Status CheckUnreadRecords(const GroupSnapshot& snapshot) {
    for (const auto& [group, offsets] : snapshot.groups) {
      for (const auto& [place, committed] : offsets) {
        const uint64_t next = std::max(committed.offset, source_starts_[place.first][place.second]);
        const uint64_t start = mirror_starts_[place.first][place.second];
        if (next >= start) continue;
        return Stopped(base::StrCat(place.first, "/", place.second,
                                    ": the mirror has deleted offsets ", next, " to ", start - 1,
                                    ", which group ", base::EscapeName(group),
                                    " has yet to read; delete the topic to copy it again"));
      }
    }
    return absl::OkStatus();
  }

  // The running mirror follows these only from time to time.
  absl::Status CopyConfigsAndLogStarts() {
    const auto configs = ReadConfigs(kafka_, NamesOf(topics_));
    for (broker::TopicInfo topic : topics_) {
      const broker::TopicMirror mirror = *topic.settings.mirror;
      if (mirror.epoch == 0) {
        warnings_.insert(topic.name +
                         ": was mirrored by cairn 0.4, so its configs and log starts stay "
                         "as `cairn mirror run` left them");
        continue;
      }
      CAIRN_RETURN_IF_ERROR(CopyConfigs(configs.at(topic.name), topic));
      LogStarts starts;
      for (const auto& [partition, start] : source_starts_[topic.name]) {
        const uint64_t here = mirror_starts_[topic.name][partition];
        if (start > here && !mirror.keeps_all) starts[partition] = start;
        if (start < here)
          warnings_.insert(topic.name +
                           ": has deleted records that the source still has; save them before the "
                           "source is adopted as a mirror, unless they have expired");
      }
      CAIRN_RETURN_IF_ERROR(FollowLogStarts(context_, topic, starts));
    }
    return absl::OkStatus();
  }

  absl::Status CopyConfigs(const absl::StatusOr<Configs>& source, broker::TopicInfo& topic) {
    if (absl::IsPermissionDenied(source.status())) {
      warnings_.insert(
          base::StrCat(topic.name, ": its configs were not checked: ", source.status().message()));
      return absl::OkStatus();
    }
    CAIRN_RETURN_IF_ERROR(About(topic.name, source.status()));
    const Retention retention =
        topic.settings.mirror->keeps_all ? Retention::kKeepAll : Retention::kAsSource;
    const MirroredConfigs wanted = SelectConfigs(*source, retention);
    for (const std::string& why : wanted.rejected)
      warnings_.insert(base::StrCat(topic.name, ": ", why));
    const Configs missing = MissingConfigs(wanted.configs, topic);
    if (missing.empty()) return absl::OkStatus();
    auto altered = context_.target.AlterTopic(topic.name, {.kafka_configs = missing});
    CAIRN_RETURN_IF_ERROR(
        About(base::StrCat(topic.name, ": cannot set ", missing.begin()->first), altered.status()));
    topic = *std::move(altered);
    return absl::OkStatus();
  }

  const Context& context_;
  std::vector<broker::TopicInfo> topics_;
  const int64_t quiet_ms_;
  KafkaClient kafka_;
  EndOffsets ends_;  // of the source
  std::map<std::string, LogStarts> source_starts_;
  std::map<std::string, LogStarts> mirror_starts_;
  int64_t moved_ms_ = 0;
  std::string moved_topic_;
  bool is_complete_ = false;  // the mirror has everything before ends_
  std::set<std::string> warnings_;
};

// A leader that has not heard of the promotion would reject the first producers.
absl::Status AwaitLeaders(const Context& context, const std::string& topic) {
  return context.Retry([&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const bool known, context.target.IsPromotedEverywhere(topic));
    return known ? absl::OkStatus() : NotYet(topic, "is promoted, but not all leaders know it yet");
  });
}

// The source may have handed out schema IDs that were not copied. One command promotes the topic
// and adds the gap, so that no registration comes between them.
absl::StatusOr<broker::TopicInfo> PromoteWithIdGap(const Context& context,
                                                   const broker::TopicInfo& topic,
                                                   const broker::TopicMirror& mirror) {
  const Configs gap = {
      {std::string(broker::kSchemaGapsConfig),
       broker::WithSchemaIdGap(topic.settings.kept, context.source.clock.WallMs())}};
  auto promoted = context.target.AlterTopic(topic.name, {.kafka_configs = gap, .mirror = mirror});
  // Earlier releases do not know the config, and another registry does not read it.
  if (!absl::IsInvalidArgument(promoted.status()) || broker::HasRegistryConfig(topic.settings))
    return promoted;
  context.note(
      base::StrCat("warning: _schemas gets no gap in its IDs: ", promoted.status().message()));
  return context.target.AlterTopic(topic.name, {.mirror = mirror});
}

// Whether the source may still assign schema IDs for the records of other mirror topics.
absl::StatusOr<bool> HasReadOnlyTopics(const Context& context,
                                       const std::vector<broker::TopicInfo>& except) {
  CAIRN_ASSIGN_OR_RETURN(const auto topics, context.target.ListTopics());
  return std::ranges::any_of(topics, [&except](const broker::TopicInfo& topic) {
    return topic.settings.mirror.is_read_only() &&
           !std::ranges::contains(except, topic.name, &broker::TopicInfo::name);
  });
}

absl::Status CheckEarlierPromotions(const Context& context,
                                    const std::vector<broker::TopicInfo>& topics, bool has_others) {
  absl::StatusOr<std::vector<std::string>> outdated;
  CAIRN_RETURN_IF_ERROR(
      context.Retry([&] { return (outdated = FindOutdatedPromotions(context, topics)).status(); }));
  if (!outdated->empty() && !has_others)
    return Stopped("nothing was promoted: " + outdated->front());

  for (const std::string& line : *outdated) context.note("warning: " + line);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<std::string>> FindOutdatedPromotions(
    const Context& context, const std::vector<broker::TopicInfo>& topics) {
  std::vector<broker::TopicInfo> promoted = topics;
  std::erase_if(promoted, [](const auto& topic) { return !topic.settings.mirror->is_promoted(); });
  std::vector<std::string> lines;
  if (promoted.empty()) return lines;

  KafkaClient kafka(context.source);
  CAIRN_ASSIGN_OR_RETURN(const SourceMetadata metadata, ReadMetadata(kafka, NamesOf(promoted)));
  for (const broker::TopicInfo& topic : promoted) {
    const auto source = FindSourceTopic(metadata, topic);
    if (IsStopped(source.status())) continue;  // the source has deleted it
    CAIRN_RETURN_IF_ERROR(About(topic.name, source.status()));

    // This cluster is read last, because it may be the origin of the source's records.
    const auto there = ReadSourceRanges(kafka, **source);
    const auto here = context.target.Ranges(topic);
    for (size_t i = 0; i < std::min(there.size(), here.size()); ++i) {
      CAIRN_RETURN_IF_ERROR(About(topic.name, there[i].status()));
      CAIRN_RETURN_IF_ERROR(About(topic.name, here[i].status()));
      bool has_other_records = there[i]->end > here[i]->end;
      // After a shift, the source has fewer offsets for the same records.
      if (!has_other_records && topic.settings.mirror->back_producer_id >= 0) {
        const absl::Status located =
            BackLog(kafka, (*source)->partitions[i], topic).Locate(*there[i]).status();
        has_other_records = IsStopped(located);
        if (!has_other_records) CAIRN_RETURN_IF_ERROR(About(topic.name, located));
      }
      if (!has_other_records) continue;

      lines.push_back(
          base::StrCat(topic.name, "/", i,
                       ": was promoted earlier, and lacks newer records of the source; `cairn "
                       "mirror run --adopt --once` copies them, or says why it cannot"));
      break;
    }
  }
  return lines;
}

absl::StatusOr<std::vector<broker::TopicInfo>> Promote(const Context& context,
                                                       std::vector<broker::TopicInfo> topics,
                                                       const PromoteOptions& options) {
  std::vector<broker::TopicInfo> waiting = topics;
  std::erase_if(waiting, [](const auto& topic) { return topic.settings.mirror->is_promoted(); });
  absl::StatusOr<EndOffsets> ends = EndOffsets();
  if (options.force) {
    CAIRN_RETURN_IF_ERROR(
        context.Retry([&] { return (ends = ReadMirrorEnds(context, waiting)).status(); }));
  } else {
    CAIRN_RETURN_IF_ERROR(CheckEarlierPromotions(context, topics, !waiting.empty()));
    if (!waiting.empty()) ends = CutOver(context, waiting, options.quiet_ms).Await();
  }
  CAIRN_RETURN_IF_ERROR(ends.status());
  // Records that are still being mirrored may need newer schemas.
  std::stable_partition(topics.begin(), topics.end(),
                        [](const auto& topic) { return topic.name != broker::kSchemasTopic; });
  for (broker::TopicInfo& topic : topics) {
    if (topic.settings.mirror->is_promoted()) continue;
    broker::TopicMirror mirror = *topic.settings.mirror;
    mirror.promoted_ends = ends->at(topic.name);
    const absl::Status status = context.Retry([&]() -> absl::Status {
      bool needs_gap = topic.name == broker::kSchemasTopic;
      if (needs_gap && !options.force) {
        CAIRN_ASSIGN_OR_RETURN(const bool has_others, HasReadOnlyTopics(context, topics));
        needs_gap = has_others;
      }
      CAIRN_ASSIGN_OR_RETURN(topic,
                             needs_gap ? PromoteWithIdGap(context, topic, mirror)
                                       : context.target.AlterTopic(topic.name, {.mirror = mirror}));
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
