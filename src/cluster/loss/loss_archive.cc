#include "cluster/loss/loss_archive.h"

#include "cluster/archive/archive_folder.h"
#include "cluster/archive/archive_reads.h"

namespace cairn::cluster {

absl::StatusOr<std::pair<std::shared_ptr<ArchiveReads>, std::string>> LossArchive::Locate(
    GroupId group) const {
  const auto view = core_.metadata();
  const Metadata& metadata = view->metadata;
  const Topic* const topic = metadata.FindTopic(TopicOf(group));
  if (topic == nullptr || (!core_.options.has_archive && metadata.archive_store.is_nil()))
    return absl::NotFoundError("the group has no archive");
  if (!core_.options.has_archive) return NoArchive(topic->name);
  auto reads = core_.archive_reads();
  if (reads == nullptr) return absl::UnavailableError("the archive is not open yet");
  return std::pair(std::move(reads),
                   ArchiveFolder(metadata.cluster_id, {.topic = ToTopicInfo(metadata, *topic),
                                                       .partition = PartitionOf(group),
                                                       .group = group}));
}

void LossArchive::FindEnd(GroupId group, Offset hint,
                          absl::AnyInvocable<void(absl::StatusOr<archive::ChainEnd>)> done) const {
  // The operator's request must not time out first.
  constexpr int64_t kTimeoutNs = 10'000'000'000;
  const auto chain = Locate(group);
  if (absl::IsNotFound(chain.status()))
    return core_.scope.Bind(std::move(done))(archive::ChainEnd());
  if (!chain.ok()) return core_.scope.Bind(std::move(done))(chain.status());
  const auto once = [pending = std::make_shared<decltype(done)>(std::move(done))](
                        absl::StatusOr<archive::ChainEnd> end) {
    if (*pending) std::exchange(*pending, nullptr)(std::move(end));
  };
  core_.scope.After(kTimeoutNs, [once] {
    once(absl::DeadlineExceededError("the object store does not respond"));
  });
  chain->first->FindLastObject(
      chain->second, hint,
      core_.scope.Bind([once](const absl::StatusOr<std::optional<archive::LastObject>>& last) {
        if (!last.ok()) return once(last.status());
        once(*last ? (*last)->tail.summary.end : archive::ChainEnd());
      }));
}

void LossArchive::ReadObject(GroupId group, Offset offset, archive::EntriesDone done) const {
  const auto chain = Locate(group);
  if (!chain.ok()) return core_.scope.Bind(std::move(done))(chain.status());
  chain->first->ReadEntries(chain->second,
                            {.offset = offset, .from = Index(), .limit = Index(UINT64_MAX)},
                            core_.scope.Bind(std::move(done)));
}

}  // namespace cairn::cluster
