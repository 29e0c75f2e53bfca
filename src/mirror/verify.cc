#include "mirror/verify.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "mirror/back/back_log.h"
#include "mirror/compare.h"
#include "mirror/group_sync.h"
#include "mirror/record_cursor.h"
#include "mirror/source/source_logs.h"
#include "mirror/topic_selection.h"

namespace cairn::mirror {
namespace {

// A running mirror copies the group offsets at least once within this time.
constexpr int64_t kGroupCatchUpMs = GroupSync::kIntervalMs * 3 / 2;

// A promoted topic owes its source records only once `cairn mirror back` has run.
bool GoesBack(const broker::TopicInfo& topic) {
  return topic.settings.mirror->back_producer_id >= 0;
}

class Verifier {
 public:
  Verifier(const Context& context, Retention retention, VerifyProgress& progress)
      : context_(context), retention_(retention), progress_(progress), kafka_(context.source) {}

  absl::StatusOr<Verification> Run(const std::vector<broker::TopicInfo>& topics) && {
    CAIRN_ASSIGN_OR_RETURN(const SourceMetadata metadata, ReadMetadata(kafka_, NamesOf(topics)));
    std::vector<broker::TopicInfo> read_only;
    std::vector<broker::TopicInfo> going_back;
    for (const broker::TopicInfo& topic : topics) {
      for (const auto& range : context_.target.Ranges(topic)) {
        if (range.ok()) progress_.total += range->end - range->start;
      }
    }
    for (const broker::TopicInfo& topic : topics) {
      const absl::Status found = FindSourceTopic(metadata, topic).status();
      if (IsStopped(found)) {
        Differs(topic.name, base::StdView(found.message()));
        continue;
      }
      CAIRN_RETURN_IF_ERROR(VerifyTopic(topic));
      if (topic.settings.mirror.is_read_only()) read_only.push_back(topic);
      if (GoesBack(topic)) going_back.push_back(topic);
    }
    CAIRN_RETURN_IF_ERROR(AwaitBacklogs());
    for (const auto* list : {&read_only, &going_back}) {
      for (const broker::TopicInfo& topic : *list) {
        CAIRN_RETURN_IF_ERROR(
            About(topic.name, context_.Retry([&] { return VerifyConfigs(topic); })));
      }
    }
    CAIRN_RETURN_IF_ERROR(VerifyGroups(read_only, Direction::kToMirror));
    CAIRN_RETURN_IF_ERROR(VerifyGroups(going_back, Direction::kBack));
    result_.warnings.assign(warnings_.begin(), warnings_.end());
    return std::move(result_);
  }

 private:
  struct Backlog {
    const broker::TopicInfo* topic;
    int32_t partition;
    uint64_t goal;
    std::string name;
    std::optional<uint64_t> lacking = std::nullopt;
  };
  // Of the topic that was last asked for. The backlogs of a topic are adjacent.
  struct Ends {
    const broker::TopicInfo* topic = nullptr;
    std::vector<absl::StatusOr<Range>> here;
  };
  struct CopiedBack {
    const broker::TopicInfo* topic = nullptr;
    Route route;
    BackPosition position;
  };

  void Warn(std::string_view subject, std::string_view what) {
    warnings_.insert(base::StrCat(subject, ": ", what));
  }

  void Differs(std::string_view subject, std::string_view how) {
    result_.differences.push_back(base::StrCat(subject, ": ", how));
  }

  absl::Status VerifyTopic(const broker::TopicInfo& topic) {
    absl::StatusOr<SourceTopic> source = absl::UnavailableError("not read yet");
    int32_t partition = 0;
    do {
      const absl::Status status = context_.Retry([&]() -> absl::Status {
        if (!source.ok()) source = ReadSourceTopic(kafka_, topic);
        CAIRN_RETURN_IF_ERROR(source.status());
        absl::Status verified =
            VerifyPartition(topic, source->partitions[static_cast<size_t>(partition)]);
        if (!verified.ok()) source = verified;  // the leader may have changed
        return verified;
      });
      CAIRN_RETURN_IF_ERROR(About(base::StrCat(topic.name, "/", partition), status));
      ++partition;
    } while (partition < topic.partition_count &&
             std::cmp_less(partition, source->partitions.size()));
    if (std::cmp_not_equal(topic.partition_count, source->partitions.size())) {
      Differs(topic.name, base::StrCat("the source has ", source->partitions.size(),
                                       " partitions, and the mirror ", topic.partition_count));
    }
    return absl::OkStatus();
  }

  absl::Status LocateBack(const broker::TopicInfo& topic, const Route& route) {
    CAIRN_ASSIGN_OR_RETURN(const SourceRange range, ReadSourceRanges(kafka_, {&route})[0]);
    CAIRN_ASSIGN_OR_RETURN(const BackPosition position,
                           BackLog(kafka_, route, topic).Locate(range));
    back_[{topic.name, route.partition}] = {&topic, route, position};
    return absl::OkStatus();
  }

  absl::StatusOr<Comparison> Compare(const broker::TopicInfo& topic, const Route& route) {
    const auto count = [this](uint64_t offsets) { progress_.compared += offsets; };
    if (!GoesBack(topic)) return ComparePartition(context_, kafka_, route, topic, count);
    const absl::Status located = LocateBack(topic, route);
    if (IsStopped(located)) {
      Differs(route.name(),
              "the source has had another writer since the promotion, or has lost records");
      return ComparePartition(context_, kafka_, route, topic, count);
    }
    CAIRN_RETURN_IF_ERROR(located);
    const BackPosition& position = back_.at({topic.name, route.partition}).position;
    if (!position.is_shifted) return ComparePartition(context_, kafka_, route, topic, count);
    Warn(topic.name, "records have other offsets at the source; only group offsets are translated");
    const BackLog log(kafka_, route, topic);
    CAIRN_ASSIGN_OR_RETURN(const ComparedLog source, log.Unshifted(position));
    return CompareWithMirror(context_, source, topic, route.partition, count);
  }

  absl::Status VerifyPartition(const broker::TopicInfo& topic, const Route& route) {
    const auto index = static_cast<size_t>(route.partition);
    const auto compared = Compare(topic, route);
    // Retention has moved a log start meanwhile.
    if (absl::IsOutOfRange(compared.status()))
      return absl::AbortedError(compared.status().message());
    CAIRN_RETURN_IF_ERROR(compared.status());
    // The side that is written to is read last, so that the other cannot overtake it.
    const std::vector<uint64_t>& promoted = topic.settings.mirror->promoted_ends;
    auto mirror = context_.target.Ranges(topic)[index];
    CAIRN_ASSIGN_OR_RETURN(const SourceRange source, ReadSourceRanges(kafka_, {&route})[0]);
    if (!promoted.empty()) mirror = context_.target.Ranges(topic)[index];
    CAIRN_RETURN_IF_ERROR(mirror.status());

    const std::optional<Difference>& difference = compared->difference;
    // The comparison ends at an open transaction of the source, as the mirror did.
    const uint64_t compared_end = std::min(source.stable_end, mirror->end);
    const bool differs_after_promotion =
        index < promoted.size() && !back_.contains({topic.name, route.partition}) &&
        (difference ? difference->offset >= promoted[index]
                    : source.end > std::max(compared_end, promoted[index]));
    if (differs_after_promotion) {
      Differs(
          route.name(),
          base::StrCat("the source's offsets ",
                       difference ? difference->offset : std::max(compared_end, promoted[index]),
                       " to ", source.end - 1, " were never copied; the topic was promoted at ",
                       promoted[index]));
    } else if (difference) {
      Differs(route.name(), difference->ToString());
    } else if (promoted.empty() && source.end < mirror->end) {
      Differs(route.name(), base::StrCat("the source ends at offset ", source.end,
                                         ", but the mirror at ", mirror->end));
    }
    if (promoted.empty() && source.start < mirror->start) {
      Differs(route.name(), base::StrCat("the mirror has deleted offsets ", source.start, " to ",
                                         mirror->start - 1, ", which the source still has"));
    }
    if (GoesBack(topic) && mirror->start > source.start && source.start < source.end) {
      Warn(topic.name, "the source may still have records that were deleted here");
    }
    const bool is_copied = promoted.empty() || back_.contains({topic.name, route.partition});
    if (is_copied && !difference && !differs_after_promotion) {
      backlogs_.push_back({&topic, route.partition,
                           promoted.empty() ? source.stable_end : mirror->end, route.name()});
    }
    result_.partitions.push_back({topic.name, route.partition, compared->range, compared->records});
    return absl::OkStatus();
  }

  // The offset at which the copy lacks a record before the goal; nullopt if it lacks none.
  absl::StatusOr<std::optional<uint64_t>> FindFirstLacking(const Backlog& backlog, Ends& ends) {
    const broker::TopicInfo& topic = *backlog.topic;
    const auto index = static_cast<size_t>(backlog.partition);
    if (std::exchange(ends.topic, &topic) != &topic) ends.here = context_.target.Ranges(topic);
    CAIRN_ASSIGN_OR_RETURN(const Range here, ends.here[index]);
    if (!GoesBack(topic)) return here.end < backlog.goal ? std::optional(here.end) : std::nullopt;
    const CopiedBack& back = back_.at({topic.name, backlog.partition});
    if (back.position.next < backlog.goal) CAIRN_RETURN_IF_ERROR(LocateBack(topic, back.route));
    const uint64_t copied = std::max(back.position.next, here.start);
    if (copied >= backlog.goal) return std::nullopt;
    if (here.open_transaction.value_or(backlog.goal) < backlog.goal) return copied;
    // A gap at the end need not be copied back.
    RecordCursor cursor(TargetReader(context_.target, topic, backlog.partition),
                        {copied, backlog.goal});
    CAIRN_ASSIGN_OR_RETURN(const bool has_record, cursor.Next());
    return has_record ? std::optional(copied) : std::nullopt;
  }

  // A copy is always a little behind its producers, so it has a few seconds to reach the end that
  // the original had when it was compared.
  absl::Status AwaitBacklogs() {
    const int64_t deadline_ms = context_.NowMs() + kGroupCatchUpMs;
    while (true) {
      CAIRN_RETURN_IF_ERROR(context_.Retry([&]() -> absl::Status {
        Ends ends;
        for (Backlog& backlog : backlogs_) {
          CAIRN_ASSIGN_OR_RETURN(backlog.lacking, FindFirstLacking(backlog, ends));
        }
        return absl::OkStatus();
      }));
      std::erase_if(backlogs_, [](const Backlog& backlog) { return !backlog.lacking; });
      if (backlogs_.empty() || context_.NowMs() >= deadline_ms) break;
      if (!context_.stop().Pause(Context::kRetryPauseMs))
        return absl::CancelledError("interrupted");
    }
    for (const Backlog& backlog : backlogs_) {
      Differs(
          backlog.name,
          base::StrCat("offsets ", *backlog.lacking, " to ", backlog.goal - 1, " are not copied",
                       backlog.topic->settings.mirror->is_promoted() ? " back" : "", " yet"));
    }
    return absl::OkStatus();
  }

  absl::Status VerifyConfigs(const broker::TopicInfo& topic) {
    const absl::StatusOr<Configs> source = ReadConfigs(kafka_, {topic.name}).at(topic.name);
    if (absl::IsPermissionDenied(source.status())) {
      result_.unchecked.push_back(
          base::StrCat(topic.name, ": its configs were not checked: ", source.status().message()));
      return absl::OkStatus();
    }
    CAIRN_RETURN_IF_ERROR(source.status());
    const MirroredConfigs wanted =
        SelectConfigs(*source, topic.settings.mirror->keeps_all ? Retention::kKeepAll : retention_);
    for (const std::string& why : wanted.rejected) Warn(topic.name, why);
    for (const auto& [name, value] : MissingConfigs(wanted.configs, topic)) {
      const std::string line =
          base::StrCat("the source has ", name, "=", value, ", but not the mirror");
      if (GoesBack(topic)) {
        Warn(topic.name, line + "; configs are not copied back");
      } else {
        Differs(topic.name, line);
      }
    }
    return absl::OkStatus();
  }

  absl::StatusOr<uint64_t> OffsetInCopy(const Place& place, uint64_t offset) {
    const auto back = back_.find(place);
    if (back == back_.end()) {
      const auto end = source_ends_.find(place);
      return end == source_ends_.end() ? offset : std::min(offset, end->second);
    }
    const CopiedBack& copy = back->second;
    if (offset > copy.position.next) CAIRN_RETURN_IF_ERROR(LocateBack(*copy.topic, copy.route));
    return BackLog(kafka_, copy.route, *copy.topic).Translate(copy.position, offset);
  }

  // An active group is always a little ahead of its copy. So the copy has a few seconds to reach
  // the offsets that the group had at first.
  absl::Status VerifyGroups(const std::vector<broker::TopicInfo>& topics, Direction direction) {
    if (topics.empty()) return absl::OkStatus();
    const auto source = SourceGroups(kafka_, PendingCommits::kIgnore);
    const auto mirror = TargetGroups(context_.target);
    GroupSync sync(*source, *mirror, direction, context_.source.clock);
    GroupSnapshot snapshot;
    CAIRN_RETURN_IF_ERROR(
        context_.Retry([&] { return (snapshot = sync.Take(EpochsOf(topics))).status; }));
    for (const std::string& line : snapshot.warnings) {
      // In this direction, each one names something that could not be read.
      if (direction == Direction::kToMirror) {
        result_.unchecked.push_back(line);
      } else {
        warnings_.insert(line);
      }
    }
    if (direction == Direction::kToMirror && !snapshot.groups.empty()) {
      CAIRN_RETURN_IF_ERROR(context_.Retry([&] { return ReadEnds(topics); }));
    }
    const auto locate = [this](const Place& place, uint64_t offset) {
      return OffsetInCopy(place, offset);
    };
    // The offsets wait for the next round, and then for their records.
    const int64_t deadline_ms = context_.NowMs() + kGroupCatchUpMs + GroupSync::kIntervalMs;
    GroupReport report;
    do {
      CAIRN_RETURN_IF_ERROR(
          context_.Retry([&] { return (report = sync.Compare(snapshot, locate)).status; }));
    } while ((!report.other_settings.empty() ||
              std::ranges::count(report.differences, GroupDifference::State::kNotCopied,
                                 &GroupDifference::state) > 0) &&
             context_.NowMs() < deadline_ms && context_.stop().Pause(Context::kRetryPauseMs));
    warnings_.merge(sync.Remarks(report));
    for (const std::string& line : report.other_settings) result_.differences.push_back(line);
    for (const GroupDifference& one : report.differences) {
      // A group that has moved here is ahead of the source.
      if (one.state != GroupDifference::State::kMoved || one.is_conflict()) {
        result_.differences.push_back(sync.Describe(one));
      }
    }
    return absl::OkStatus();
  }

  absl::Status ReadEnds(const std::vector<broker::TopicInfo>& topics) {
    CAIRN_ASSIGN_OR_RETURN(const SourceMetadata metadata, ReadMetadata(kafka_, NamesOf(topics)));
    CAIRN_ASSIGN_OR_RETURN(source_ends_, ReadSourceEnds(kafka_, metadata));
    return absl::OkStatus();
  }

  const Context& context_;
  const Retention retention_;
  VerifyProgress& progress_;
  KafkaClient kafka_;
  std::vector<Backlog> backlogs_;
  std::map<Place, uint64_t> source_ends_;  // of read-only topics
  std::map<Place, CopiedBack> back_;
  std::set<std::string> warnings_;
  Verification result_;
};

}  // namespace

absl::StatusOr<Verification> Verify(const Context& context,
                                    const std::vector<broker::TopicInfo>& topics,
                                    Retention retention, VerifyProgress& progress) {
  return Verifier(context, retention, progress).Run(topics);
}

}  // namespace cairn::mirror
