#include "rpc/mirror_rules.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "operations/topic_changes.h"

namespace cairn::rpc {
namespace {

void WriteMirrorState(const cluster::Node& node, const cluster::Topic& topic, v1::Mirror& to) {
  using broker::TopicMirror;
  const TopicMirror& mirror = *topic.settings.mirror;
  to.set_topic(topic.name);
  to.set_source_address(mirror.source_address);
  to.set_source_cluster_id(mirror.source_cluster_id);
  to.set_promoted(mirror.is_promoted());
  if (mirror.scope != 0) {
    to.mutable_scope()->set_access((mirror.scope & TopicMirror::kCopiesAccess) != 0);
    to.mutable_scope()->set_password_verifiers((mirror.scope & TopicMirror::kCopiesVerifiers) != 0);
    to.mutable_scope()->set_delete_access((mirror.scope & TopicMirror::kDeletesAccess) != 0);
  }
  if (const auto lag = node.mirror_lags().Find(topic)) {
    to.mutable_lag()->set_offsets(lag->offsets);
    to.mutable_lag()->set_ms(lag->ms);
    to.mutable_lag()->set_stopped(lag->stopped);
    to.mutable_lag()->set_age_ms(lag->age_ms);
  }
}

int32_t ReadMirrorScope(const v1::MirrorScope& scope) {
  using broker::TopicMirror;
  if (!scope.access()) return TopicMirror::kHasScope;
  return TopicMirror::kHasScope | TopicMirror::kCopiesAccess |
         (scope.password_verifiers() ? TopicMirror::kCopiesVerifiers : 0) |
         (scope.delete_access() ? TopicMirror::kDeletesAccess : 0);
}

}  // namespace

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

void MirrorsService::AddTo(Methods& methods) {
  AddUnary(methods, context_, "/cairn.v1.Mirrors/ListMirrors", operations::kListTopics, this,
           &MirrorsService::List);
  AddUnary(methods, context_, "/cairn.v1.Mirrors/SetMirrorScope", operations::kAlterTopic, this,
           &MirrorsService::SetScope);
  AddUnary(methods, context_, "/cairn.v1.Mirrors/ReportMirrorLag", operations::kDiscover, this,
           &MirrorsService::ReportLag);
}

void MirrorsService::List(UnaryCall* call, const v1::ListMirrorsRequest* request,
                          v1::ListMirrorsResponse* response) {
  // As with DescribeTopic, one topic can be looked at without a controller.
  if (request->topic().empty() && !call->HasCaughtUp(context_.node)) return;
  const auto view = context_.node.metadata();
  response->set_cluster_id(view->metadata.cluster_id.ToString());
  const auto add = [&](const std::string& name) {
    const cluster::Topic* const topic = view->metadata.FindTopic(name);
    if (topic != nullptr && topic->settings.mirror &&
        call->report().May(operations::kListTopics, name))
      WriteMirrorState(context_.node, *topic, *response->add_mirrors());
  };
  if (request->topic().empty()) {
    for (const broker::TopicInfo& topic : context_.broker.ListTopics()) add(topic.name);
  } else {
    add(request->topic());
  }
  call->End(absl::OkStatus());
}

void MirrorsService::SetScope(UnaryCall* call, const v1::SetMirrorScopeRequest* request,
                              v1::SetMirrorScopeResponse* /*response*/) {
  call->report().SetPartition(request->topic(), 0);
  // The scope makes later commands change users and ACL rules.
  if (absl::Status may = call->report().Require(operations::kChangeAcls, {}); !may.ok())
    return call->End(std::move(may));
  const auto decode = [&]() -> absl::StatusOr<operations::Alteration> {
    CAIRN_ASSIGN_OR_RETURN(const auto topic, context_.broker.DescribeTopic(request->topic()));
    // Without an epoch, the change could undo a concurrent promotion.
    if (!topic.settings.mirror.is_read_only() || topic.settings.mirror->epoch == 0) {
      return base::MakeError(absl::StatusCode::kFailedPrecondition,
                             base::StrCat("topic \"", topic.name,
                                          "\" is not a read-only mirror topic of 0.5 or later"),
                             base::reason::kNotAMirror);
    }
    broker::TopicMirror mirror = *topic.settings.mirror;
    mirror.scope = ReadMirrorScope(request->scope());
    operations::Alteration alteration;
    alteration.change.settings.mirror = broker::SharedMirror(std::move(mirror));
    return alteration;
  };
  operations::AlterTopic(
      call->report().ForChange(), request->topic(), operations::Alters::kLayout, decode,
      [call](const absl::StatusOr<broker::TopicInfo>& topic) { call->End(topic.status()); });
}

void MirrorsService::ReportLag(UnaryCall* call, const v1::ReportMirrorLagRequest* request,
                               v1::ReportMirrorLagResponse* /*response*/) {
  const auto view = context_.node.metadata();
  std::map<std::string, broker::MirrorLag> lags;
  for (const auto& one : request->topics()) {
    if (view->metadata.FindTopic(one.first) == nullptr ||
        !call->report().May(operations::kProduceAsMirror, one.first))
      continue;
    lags[one.first] = {one.second.offsets(), std::max<int64_t>(one.second.ms(), 0),
                       one.second.stopped()};
  }
  context_.node.mirror_lags().Report(view->metadata, lags);
  call->End(absl::OkStatus());
}

}  // namespace cairn::rpc
