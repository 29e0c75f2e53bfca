#include "rpc/mirror_rules.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/batch_rules.h"
#include "operations/schema_topic_access.h"
#include "rpc/produce_codec.h"

namespace cairn::rpc {

absl::StatusOr<broker::SharedMirror> ReadMirror(const v1::TopicMirror& mirror) {
  if (std::max({mirror.source_address().size(), mirror.source_cluster_id().size(),
                mirror.source_topic_id().size()}) > broker::kMaxMirrorTextBytes) {
    return absl::InvalidArgumentError(
        base::StrCat("a field of `mirror` is longer than ", broker::kMaxMirrorTextBytes, " bytes"));
  }
  const auto too_large = [](uint64_t end) { return end > uint64_t{cluster::kMaxFirstOffset}; };
  if (mirror.promoted_ends_size() > broker::kMaxPartitionsPerTopic ||
      std::ranges::any_of(mirror.promoted_ends(), too_large) || mirror.back_producer_id() < 0 ||
      mirror.epoch() < 0) {
    return absl::InvalidArgumentError(
        "`promoted_ends`, `back_producer_id` or `epoch` is out of range");
  }
  return broker::SharedMirror(
      {.source_address = mirror.source_address(),
       .source_cluster_id = mirror.source_cluster_id(),
       .source_topic_id = mirror.source_topic_id(),
       .promoted_ends = {mirror.promoted_ends().begin(), mirror.promoted_ends().end()},
       .back_producer_id = mirror.has_back_producer_id() ? mirror.back_producer_id() : -1,
       .epoch = mirror.epoch(),
       .keeps_all = mirror.keeps_all()});
}

void WriteMirror(const broker::TopicMirror& mirror, v1::TopicMirror& to) {
  to.set_source_address(mirror.source_address);
  to.set_source_cluster_id(mirror.source_cluster_id);
  to.set_source_topic_id(mirror.source_topic_id);
  to.mutable_promoted_ends()->Add(mirror.promoted_ends.begin(), mirror.promoted_ends.end());
  if (mirror.back_producer_id >= 0) to.set_back_producer_id(mirror.back_producer_id);
  to.set_epoch(mirror.epoch);
  to.set_keeps_all(mirror.keeps_all);
}

absl::Status CheckMirrorAppend(const ServiceContext& context, const CallReport& report,
                               const logapi::v1::ProduceRequest& request) {
  const std::string_view name = TopicName(request.topic());
  if (request.mirror().empty()) {
    using operations::Appender;
    CAIRN_RETURN_IF_ERROR(AuthorizeSchemaTopicAppend(
        context.node, report, name,
        request.has_expected_offset() ? Appender::kCopier : Appender::kProducer));
    if (!request.has_expected_offset()) return absl::OkStatus();
  }
  const auto view = context.node.metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(name);
  if (topic == nullptr) return absl::UnavailableError("the topic has just changed; try again");
  const bool read_only = topic->settings.mirror.is_read_only();
  if (request.mirror().empty()) return read_only ? broker::TopicIsMirror() : absl::OkStatus();
  // Only a denial belongs in the audit log: a mirror sends many requests.
  CAIRN_RETURN_IF_ERROR(report.Require(operations::kProduceAsMirror, {.name = name}));
  if (read_only && request.mirror() == topic->id.ToString()) return absl::OkStatus();
  return base::MakeError(
      absl::StatusCode::kFailedPrecondition,
      base::StrCat("topic \"", name, "\" ",
                   read_only ? "was deleted and created again" : "is not a read-only mirror topic"),
      base::reason::kNotAMirror);
}

}  // namespace cairn::rpc
