#include "mirror/verify.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "mirror/compare.h"
#include "mirror/group_sync.h"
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
    // After the promotion, configs and groups change independently.
    for (const broker::TopicInfo& topic : read_only) {
      CAIRN_RETURN_IF_ERROR(
          About(topic.name, context_.Retry([&] { return VerifyConfigs(topic); })));
    }
    if (!read_only.empty()) CAIRN_RETURN_IF_ERROR(VerifyGroups(read_only));
    return std::move(result_);
  }

 private:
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
    result_.partitions.push_back({topic.name, route.partition, compared->range, compared->records});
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
  Verification result_;
};

}  // namespace

absl::StatusOr<Verification> Verify(const Context& context,
                                    const std::vector<broker::TopicInfo>& topics,
                                    Retention retention, VerifyProgress& progress) {
  return Verifier(context, retention, progress).Run(topics);
}

}  // namespace cairn::mirror
