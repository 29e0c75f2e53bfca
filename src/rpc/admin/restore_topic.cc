#include "rpc/admin/restore_topic.h"

#include <utility>

#include "archive/object_names.h"
#include "base/strings.h"
#include "base/uuid.h"
#include "cluster/archive/archive_report.h"
#include "rpc/topic_codec.h"

namespace cairn::rpc {
namespace {

void Restore(const ServiceContext& context, const v1::CreateTopicRequest& request,
             broker::TopicPast past, broker::Broker::TopicCallback done) {
  auto settings = ReadTopicSettings(context.node, request);
  if (!settings.ok()) return done(settings.status());
  context.broker.RestoreTopic(request.name(), std::move(past), request.replication_factor(),
                              *std::move(settings), std::move(done));
}

}  // namespace

void StartRestoreTopic(const ServiceContext& context, const v1::CreateTopicRequest& request,
                       broker::Broker::TopicCallback done) {
  const int size = request.first_offsets_size();
  if (request.partition_count() != 0 && request.partition_count() != size) {
    return done(absl::InvalidArgumentError(base::StrCat(
        "there are ", request.partition_count(), " partitions and ", size, " first offsets")));
  }
  broker::TopicPast past;
  for (const uint64_t offset : request.first_offsets()) past.first_offsets.emplace_back(offset);
  if (!request.has_past()) return Restore(context, request, std::move(past), std::move(done));

  const auto id = base::Uuid::Parse(request.past().id());
  const std::string& folder = request.past().restored_from();
  if (!id.ok() || !archive::IsTopicFolder(folder)) {
    return done(absl::InvalidArgumentError("the restore source is not an archived topic"));
  }
  past.id = *id;
  past.restored_from = folder;
  for (const uint64_t offset : request.past().deleted_before()) {
    past.deleted_before.emplace_back(offset);
  }
  past.foreign_producers_end = request.past().foreign_producers_end();
  context.node.reports().Ask(
      context.node.id(),
      cluster::InquiryAboutArchive({.deed = cluster::ArchiveQuestion::Deed::kNeed,
                                    .topic = archive::RestoredDirectory(request.name(), *id)}),
      [&context, &request, past = std::move(past),
       done = std::move(done)](const absl::StatusOr<std::string>& answer) mutable {
        if (!answer.ok()) return done(answer.status());
        Restore(context, request, std::move(past), std::move(done));
      });
}

}  // namespace cairn::rpc
