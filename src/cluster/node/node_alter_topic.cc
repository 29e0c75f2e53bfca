// Node::AlterTopic. Before a topic becomes compacted, its leaders must confirm that their disks
// have all its records, because a compacted topic is never read from the archive.
// TopicSettings::was_trimmed alone cannot tell: releases before 0.3 did not set it.
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/restore_release.h"
#include "cluster/archive/archive_report.h"
#include "cluster/node/node.h"
#include "cluster/node/reports.h"

namespace cairn::cluster {
namespace {

struct PartitionToCompact {
  GroupId group;
  std::string name;
  Offset deleted_before;
};
using PartitionsByLeader = std::map<NodeId, std::vector<PartitionToCompact>>;

absl::Status CheckAllOnDisk(const absl::StatusOr<std::string>& answer,
                            const std::vector<PartitionToCompact>& partitions) {
  CAIRN_RETURN_IF_ERROR(answer.status());
  CAIRN_ASSIGN_OR_RETURN(const ArchiveReport report, DecodeArchiveReport(*answer));
  for (const PartitionToCompact& partition : partitions) {
    const auto row =
        std::ranges::find(report.partitions, partition.group, &PartitionArchive::group);
    const bool reported = row != report.partitions.end();
    const bool has_all_on_disk =
        reported && (row->log_start <= partition.deleted_before || row->archived.end == Offset());
    if (has_all_on_disk) continue;

    if (!reported || !row->archived.start) {
      return absl::UnavailableError(
          base::StrCat("the leader of ", partition.name,
                       " does not know yet which records are only in the archive; try again"));
    }
    if (*row->archived.start >= row->log_start) continue;
    return absl::InvalidArgumentError(base::StrCat(
        "the records of ", partition.name, " before offset ", row->log_start.value(),
        " are only in the archive, so the topic cannot be compacted; delete those records first, "
        "or use `cairn restore --copy --as` to create a topic that has them on disk"));
  }
  return absl::OkStatus();
}

// The archive of a topic that was compacted has records whose tombstones the disks have dropped,
// and its bases replace old objects. So readers cannot be served from it.
absl::Status CheckMayTrim(const broker::TopicSettings& before, const broker::TopicSettings& after) {
  const bool begins = broker::HasLocalRetention(after) && !broker::HasLocalRetention(before);
  if (!begins || !broker::MayLackRecords(before) || broker::IsCompacted(after)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "a topic that has been compacted cannot have local retention, because readers of its archive "
      "could see deleted keys; use `cairn restore --copy --as` to create a topic that can");
}

// Asks one leader after the other.
void AskLeadersToCompact(Reports& reports, PartitionsByLeader leaders,
                         absl::AnyInvocable<void(absl::Status)> done) {
  if (leaders.empty()) return done(absl::OkStatus());
  const NodeId leader = leaders.begin()->first;
  reports.Ask(leader, InquiryAboutArchive({}),
              [&reports, rest = std::move(leaders),
               then = std::move(done)](const absl::StatusOr<std::string>& answer) mutable {
                absl::Status status = CheckAllOnDisk(answer, rest.begin()->second);
                if (!status.ok()) return then(std::move(status));
                rest.erase(rest.begin());
                AskLeadersToCompact(reports, std::move(rest), std::move(then));
              });
}

}  // namespace

void Node::AlterTopic(std::string name, TopicChange change, const CommitOptions& options,
                      TopicCallback done) {
  broker::TopicSettingsChange& settings = change.settings;
  const auto view = metadata();
  const Topic* const topic = view->metadata.FindTopic(name);
  if (topic != nullptr) {
    const broker::TopicConfigChange::Context context{
        .replicas = view->metadata.ReplicationFactor(*topic),
        .has_archive = archive_reads() != nullptr};
    absl::Status added = broker::AddRealSettings(topic->settings, broker_options().default_settings,
                                                 context, settings);
    if (!added.ok()) return done(std::move(added));

    const auto filled = broker::FillResets(settings, broker_options().default_settings);
    absl::Status may = CheckMayTrim(topic->settings, broker::Apply(topic->settings, filled));
    if (!may.ok()) return done(std::move(may));
  }

  PartitionsByLeader leaders;
  const bool begins_compaction = topic != nullptr && !broker::IsCompacted(topic->settings) &&
                                 broker::IsCompacted(broker::Apply(topic->settings, settings));
  // Disks are trimmed only once the cluster has named its store.
  if (begins_compaction && !view->metadata.archive_store.is_nil()) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const GroupId group = topic->group(i);
      leaders[LeaderOf(group)].push_back({.group = group,
                                          .name = view->metadata.GroupText(group),
                                          .deleted_before = topic->partitions[i].deleted_before});
    }
  }

  AskLeadersToCompact(*reports_, std::move(leaders),
                      [this, altered = std::move(name), wanted = std::move(change), options,
                       then = std::move(done)](absl::Status status) mutable {
                        if (!status.ok()) return then(std::move(status));
                        topics_.AlterTopic(std::move(altered), std::move(wanted), options,
                                           std::move(then));
                      });
}

}  // namespace cairn::cluster
