#include "cluster/loss/loss_archive.h"

#include <algorithm>

#include "base/strings.h"
#include "cluster/archive/archive_folder.h"
#include "cluster/archive/archive_reads.h"

namespace cairn::cluster {

absl::StatusOr<std::pair<std::shared_ptr<ArchiveReads>, std::string>> LossArchive::Locate(
    GroupId group) const {
  const auto view = core_.metadata();
  const Metadata& metadata = view->metadata;
  const Topic* const topic = metadata.FindTopic(TopicOf(group));
  const bool has_no_archive = !core_.options.has_archive && metadata.archive_store.is_nil();
  if (topic == nullptr || has_no_archive) return absl::NotFoundError("the group has no archive");
  if (!core_.options.has_archive) return NoArchive(topic->name);

  auto reads = core_.archive_reads();
  if (reads == nullptr) return absl::UnavailableError("the archive is not open yet");
  return std::pair(std::move(reads),
                   ArchiveFolder(metadata.cluster_id, {.topic = ToTopicInfo(metadata, *topic),
                                                       .partition = PartitionOf(group),
                                                       .group = group}));
}

void LossArchive::FindRange(GroupId group, Offset log_end, RangeDone done) const {
  // The operator's request must not time out first.
  constexpr int64_t kTimeoutNs = 10'000'000'000;
  const auto chain = Locate(group);
  if (absl::IsNotFound(chain.status())) return core_.scope.Bind(std::move(done))(Range());
  if (!chain.ok()) return core_.scope.Bind(std::move(done))(chain.status());

  const auto once =
      [pending = std::make_shared<RangeDone>(std::move(done))](absl::StatusOr<Range> range) {
        if (!*pending) return;
        RangeDone respond = std::exchange(*pending, nullptr);
        respond(std::move(range));
      };
  core_.scope.After(kTimeoutNs, [once] {
    once(absl::DeadlineExceededError("the object store does not respond"));
  });

  const bool may_have_base =
      broker::MayLackRecords(core_.metadata()->metadata.FindTopic(TopicOf(group))->settings);
  const auto on_last = [=, this](const absl::StatusOr<std::optional<archive::LastObject>>& last) {
    if (!last.ok()) return once(last.status());
    if (!*last) return once(Range());
    const archive::ChainEnd end = (*last)->tail.summary.end;
    const auto on_note = [=](const absl::StatusOr<std::optional<Offset>>& noted) {
      if (!noted.ok()) return once(noted.status());
      const Offset start = noted->value_or(Offset());
      if (!may_have_base) return once(Range{std::max(start, end.log_start), end});
      // The marker of a base does not prove that the log's own records are obsolete.
      if (start <= std::max(log_end, end.log_start)) return once(Range{end.log_start, end});
      once(absl::OutOfRangeError(
          base::StrCat("it has only a compacted copy of the records before offset ", start.value(),
                       "; save them first with `cairn restore --copy --as`")));
    };
    chain->first->FindStart(chain->second, core_.scope.Bind(on_note));
  };
  chain->first->FindLastObject(chain->second, log_end, core_.scope.Bind(on_last));
}

void LossArchive::ReadObject(GroupId group, Offset offset, archive::EntriesDone done) const {
  const auto chain = Locate(group);
  if (!chain.ok()) return core_.scope.Bind(std::move(done))(chain.status());
  chain->first->ReadEntries(
      chain->second,
      {.offset = offset, .from = Index(), .limit = Index(UINT64_MAX), .reads_ahead = true},
      core_.scope.Bind(std::move(done)));
}

}  // namespace cairn::cluster
