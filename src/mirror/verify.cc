#include "mirror/verify.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "mirror/compare.h"
#include "mirror/group_sync.h"
#include "mirror/record_cursor.h"
#include "mirror/source/source_logs.h"
#include "mirror/status.h"
#include "mirror/topic_selection.h"

namespace cairn::mirror {
namespace {

// A running mirror copies the group offsets at least once within this time.
constexpr int64_t kGroupCatchUpMs = GroupSync::kIntervalMs * 3 / 2;

class Verifier {
 public:
  Verifier(const Context& context, Retention retention, VerifyProgress& progress)
      : context_(context), retention_(retention), progress_(progress), kafka_(context.source) {}

  absl::StatusOr<Verification> Run(const std::vector<broker::TopicInfo>& topics) && {
    CAIRN_ASSIGN_OR_RETURN(const SourceMetadata metadata, ReadMetadata(kafka_, NamesOf(topics)));
    std::vector<broker::TopicInfo> read_only;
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
    }
    CAIRN_RETURN_IF_ERROR(AwaitBacklogs());
    // After the promotion, configs and groups change independently.
    for (const broker::TopicInfo& topic : read_only) {
      CAIRN_RETURN_IF_ERROR(
          About(topic.name, context_.Retry([&] { return VerifyConfigs(topic); })));
    }
    if (!read_only.empty()) CAIRN_RETURN_IF_ERROR(VerifyGroups(read_only));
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
    std::vector<absl::StatusOr<SourceRange>> there;
  };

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

  absl::Status VerifyPartition(const broker::TopicInfo& topic, const Route& route) {
    const auto index = static_cast<size_t>(route.partition);
    const auto compared =
        ComparePartition(context_, kafka_, route, topic,
                         [this](uint64_t offsets) { progress_.compared += offsets; });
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
    const bool differs_after_promotion =
        index < promoted.size() &&
        (difference ? difference->offset >= promoted[index] : source.end > mirror->end);
    if (differs_after_promotion) {
      Differs(route.name(),
              base::StrCat("the source's offsets ", difference ? difference->offset : mirror->end,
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
    // A promoted topic owes its source records only once `cairn mirror back` has run.
    const bool is_copied = promoted.empty() || topic.settings.mirror->back_producer_id >= 0;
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
    const bool goes_back = topic.settings.mirror->is_promoted();
    if (std::exchange(ends.topic, &topic) != &topic) {
      ends.here = context_.target.Ranges(topic);
      if (goes_back) {
        CAIRN_ASSIGN_OR_RETURN(const SourceTopic source, ReadSourceTopic(kafka_, topic));
        ends.there = ReadSourceRanges(kafka_, source);
      }
    }
    CAIRN_ASSIGN_OR_RETURN(const Range here, ends.here[index]);
    if (goes_back && index >= ends.there.size()) return uint64_t{0};
    if (goes_back) CAIRN_RETURN_IF_ERROR(ends.there[index].status());
    const uint64_t copied = goes_back ? ends.there[index]->end : here.end;
    if (copied >= backlog.goal) return std::nullopt;
    if (!goes_back || copied < here.start ||
        here.open_transaction.value_or(backlog.goal) < backlog.goal)
      return copied;
    // Transaction markers at the end are not copied back.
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
    CAIRN_ASSIGN_OR_RETURN(const Configs source, ReadConfigs(kafka_, {topic.name}).at(topic.name));
    for (const auto& [name, value] :
         MissingConfigs(SelectConfigs(source, retention_).configs, topic)) {
      Differs(topic.name,
              base::StrCat("the source has ", name, "=", value, ", but not the mirror"));
    }
    return absl::OkStatus();
  }

  // An active group is always a little ahead at the source. So the mirror has a few seconds to
  // reach the offsets that the source had at first, as far as their records are copied.
  absl::Status VerifyGroups(const std::vector<broker::TopicInfo>& topics) {
    std::vector<GroupStatus> behind;
    CAIRN_RETURN_IF_ERROR(context_.Retry([&] {
      behind.clear();
      return ReadGroupStatus(context_, kafka_, topics, behind);
    }));
    for (GroupStatus& row : behind) {
      const auto verified = std::ranges::find_if(result_.partitions, [&](const auto& partition) {
        return partition.partition == row.partition && partition.topic == row.topic;
      });
      if (verified == result_.partitions.end()) continue;
      row.source_offset = std::min(row.source_offset, verified->range.end);
    }
    const int64_t deadline_ms = context_.NowMs() + kGroupCatchUpMs;
    while (true) {
      std::erase_if(behind,
                    [](const GroupStatus& row) { return row.mirror_offset && row.lag() == 0; });
      if (behind.empty() || context_.NowMs() >= deadline_ms) break;
      if (!context_.stop().Pause(Context::kRetryPauseMs))
        return absl::CancelledError("interrupted");
      CAIRN_RETURN_IF_ERROR(context_.Retry([&] { return ReadMirrorOffsets(behind); }));
    }
    for (const GroupStatus& row : behind) {
      Differs(base::StrCat("group ", row.group),
              base::StrCat("has reached offset ", row.source_offset, " of ", row.topic, "/",
                           row.partition, " at the source, but ",
                           row.mirror_offset ? base::StrCat(*row.mirror_offset) : "none", " here"));
    }
    return absl::OkStatus();
  }

  // The rows of a group are adjacent.
  absl::Status ReadMirrorOffsets(std::vector<GroupStatus>& rows) const {
    GroupOffsets offsets;
    for (size_t i = 0; i < rows.size(); ++i) {
      if (i == 0 || rows[i].group != rows[i - 1].group) {
        CAIRN_ASSIGN_OR_RETURN(offsets, context_.target.FetchOffsets(rows[i].group));
      }
      const auto found = offsets.find({rows[i].topic, rows[i].partition});
      if (found != offsets.end()) rows[i].mirror_offset = found->second.offset;
    }
    return absl::OkStatus();
  }

  const Context& context_;
  const Retention retention_;
  VerifyProgress& progress_;
  KafkaClient kafka_;
  std::vector<Backlog> backlogs_;
  Verification result_;
};

}  // namespace

absl::StatusOr<Verification> Verify(const Context& context,
                                    const std::vector<broker::TopicInfo>& topics,
                                    Retention retention, VerifyProgress& progress) {
  return Verifier(context, retention, progress).Run(topics);
}

}  // namespace cairn::mirror
